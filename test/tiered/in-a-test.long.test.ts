import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import type { Found } from '../../src/tools/console/answers.ts'
import { TestBroker } from '../api/harness.ts'
import { ShareConsumer, SMALL_STATE, setGroupConfigs, TOPIC } from '../api/share-harness.ts'
import { livePaths } from '../live-paths.ts'
import { temporaryDir } from '../temporary-dir.ts'
import { routesAt } from '../tools/console/routes.ts'

const store = temporaryDir()
const storedLogs = () => livePaths(store).filter((name) => name.endsWith('.log'))

t.test(
  'the clock moves records to the store, where the controls, a share group and the console read them',
  async (t) => {
    const test = await TestBroker.start(t, {
      tieredStorage: store,
      console: true,
      topics: { [TOPIC]: { config: { 'remote.storage.enable': true, 'local.retention.ms': 60_000 } } },
      config: { ...SMALL_STATE, 'rlmm.config.remote.log.metadata.topic.num.partitions': 1 },
    })
    const { broker, wire } = test
    const text = async () => (await broker.messages(TOPIC)).map(({ value }) => value).join()
    // One batch lies across two blocks of the cache.
    const written = ['first', 'x'.repeat(900_000), 'y'.repeat(900_000), 'z'.repeat(900_000), 'last']
    for (const value of written) await broker.produce(TOPIC, [value])
    await broker.clock.advance('1h')
    const topics = [{ name: TOPIC, partitions: [{ partitionIndex: 0, timestamp: -4n }] }]
    const localStart = await wire.send(API_KEY.LIST_OFFSETS, 8, { replicaId: -1, isolationLevel: 0, topics })
    t.equal(localStart.topics[0]!.partitions[0]!.offset, written.length)
    t.ok((await text()) === written.join())

    await setGroupConfigs(wire, { 'share.auto.offset.reset': 'earliest' })
    const consumer = await new ShareConsumer(await test.connect(), 'a').join()
    let acquired = ''
    while (acquired === '') acquired = await consumer.fetch({ maxRecords: 1, maxWaitMs: 100 })
    t.match(acquired, /^0/)
    const found: Found = await routesAt(broker.consoleUrl).post(`topics/${TOPIC}/search`, {})
    t.ok(found.records.length > 0)

    await broker.snapshot('tiered')
    await broker.reset()
    await broker.clock.advance('1s')
    t.same(storedLogs(), [], 'a reset removes the objects')
    await broker.restore('tiered')
    await broker.clock.advance('1h')
    t.equal(storedLogs().length, 1)
    t.ok((await text()) === written.join())
    await broker.clock.advance('8d')
    t.same([await text(), storedLogs()], ['', []])
  },
)
