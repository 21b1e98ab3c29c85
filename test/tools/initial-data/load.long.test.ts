import { readdirSync, readFileSync, renameSync } from 'node:fs'
import { join } from 'node:path'
import t, { type Test } from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode, ProtocolError } from '../../../protocol/errors.ts'
import { BatchView } from '../../../protocol/records/batch.ts'
import { buildBatch } from '../../../protocol/records/build.ts'
import { buildMarker } from '../../../protocol/records/control.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { createSystem } from '../../../src/base/system/create-system.ts'
import { type BrokerOptions, startBroker } from '../../../src/entry/library/start-broker.ts'
import { startCluster } from '../../../src/entry/library/start-cluster.ts'
import { BrokerPart } from '../../../src/node/broker/broker-part.ts'
import { setUp } from '../../../src/node/config/options.ts'
import { instrumentedNode } from '../../../src/tools/controls/instrumented-node.ts'
import { Dump } from '../../../src/tools/dump/reader.ts'
import { unfinishedLoadFile } from '../../../src/tools/initial-data/backup.ts'
import { runCommand } from '../../entry/cli/command.ts'
import { ROOT } from '../../node/broker-process.ts'
import { until } from '../../until.ts'
import { QUICK, start } from '../controls/setup.ts'
import { batchAt, groupAt, makeDump, offsetsIn, pathsOf, positionsOf, rangesOf, schemaAt } from '../dump/setup.ts'

const ORDERS = { name: 'orders', partitions: [[batchAt([7, 9]), batchAt([41_207])], 5, 0] }
const DAY_MS = 86_400_000

const jsonAt = async (url: string) => (await fetch(url)).json()

/** Starts a broker, runs `use`, and stops the broker. */
async function withBroker<T>(
  options: BrokerOptions,
  use: (broker: Awaited<ReturnType<typeof startBroker>>) => Promise<T>,
) {
  const broker = await startBroker(options)
  return use(broker).finally(broker.stop)
}

/**
 * Creates a node without starting it. It will load `dump` at startup. Its warnings are collected in the returned
 * `warned` array.
 */
function nodeWith(t: Test, dump: Dump, dataDir: string) {
  const warned: string[] = []
  const warnings = { ...silentLogger, warn: (text: string) => void warned.push(text) }
  const setup = { ...setUp({ port: 0, dataDir }), backup: { dump } }
  return { warned, ...instrumentedNode(createSystem(), setup, { logger: silentLogger, warnings, onFatal: t.threw }) }
}

t.test(
  'a broker restores the record offsets, group offsets and schema ids from a dump when it starts, and again when broker.reset() is called',
  async (t) => {
    const more = {
      groups: [groupAt('billing', 'orders', 9)],
      schemas: [schemaAt(1, 'orders-value'), schemaAt(40, 'b', '"int"')],
    }
    const load = makeDump(pathsOf(t)('dump'), [ORDERS], more)
    const { broker } = await start(t, ['other'], { load, schemaRegistry: { schemas: { own: { schema: '"long"' } } } })
    const { bootstrapServers: servers, schemaRegistryUrl: url } = broker
    for (const round of ['start', 'reset']) {
      t.same(await offsetsIn(broker, 'orders'), [7, 9, 41_207], round)
      t.same(await rangesOf(servers, 'orders'), ['7..41208', '5..5', '0..0'])
      t.same(await positionsOf(servers, 'billing'), ['orders-0@9 note'])
      t.match(await jsonAt(`${url}/subjects/orders-value/versions/latest`), { id: 1, version: 3, schema: '"string"' })
      t.match(await jsonAt(`${url}/subjects/own/versions/1`), { id: 41 }, 'the schemas of the options get later ids')
      t.same(await broker.produce('orders', [{ value: 'new', partition: 1 }]), [{ partition: 1, offset: 5 }])
      await runCommand(['consume', 'orders', '-e', '-G', 'billing', '-b', servers])
      await broker.reset()
    }
  },
)

t.test(
  'the producer ids, transactions and leader epochs of the dumped cluster have no effect after the dump is loaded',
  async (t) => {
    const producer = { producerId: 0, producerEpoch: 5, leaderEpoch: 30 }
    const open = { ...producer, baseSequence: 70, isTransactional: true }
    const marker = buildMarker({
      ...producer,
      baseOffset: 2,
      isCommit: true,
      coordinatorEpoch: 9,
      timestamp: Date.now(),
    })
    const partitions = [[batchAt([0, 1], open), BatchView.at(marker), batchAt([3], open)]]
    const { broker, kafka } = await start(t, {}, { load: makeDump(pathsOf(t)('dump'), [{ name: 'a', partitions }]) })
    const first = kafka.producer({ idempotent: true })
    await first.connect()
    t.match(
      await first.send({ topic: 'a', messages: [{ value: 'x' }] }),
      [{ baseOffset: '4' }],
      'the new producer 0 writes',
    )
    await first.disconnect()
    t.same(await offsetsIn(broker, 'a'), [0, 1, 3, 4], 'no open transaction holds back read_committed')
  },
)

t.test(
  'a dumped log with offset gaps is loaded into all replicas, and a node that is killed and restarted still has the whole log',
  async (t) => {
    const path = pathsOf(t)
    const offsets = Array.from({ length: 24 }, (_, i) => 1000 * (i + 1))
    const partitions = [offsets.map((offset) => batchAt([offset], { padding: 200_000 })), 5]
    const configs = { 'segment.bytes': String(2 ** 20) }
    const topics = [
      { name: 'kept', configs, partitions },
      { name: 'compacted', configs: { ...configs, 'cleanup.policy': 'compact' }, partitions },
    ]
    const cluster = await startCluster({ load: makeDump(path('dump'), topics), dataDir: path('data') })
    t.teardown(() => cluster.stop())
    const logsOf = (id: number) =>
      topics.map(({ name }) => {
        const dir = path('data', `node-${id}`, `${name}-0`)
        return Buffer.concat(
          readdirSync(dir).flatMap((file) => (file.endsWith('.log') ? readFileSync(join(dir, file)) : [])),
        )
      })
    const bytes = offsets.length * 200_000
    for (const id of [1, 2, 3])
      t.ok(
        logsOf(id).every((log, at) => log.length >= bytes && log.equals(logsOf(1)[at]!)),
        `node ${id}`,
      )
    await cluster.node(3).kill()
    await cluster.node(3).start()
    for (const { name } of topics) {
      for (const partition of [0, 1]) await cluster.moveLeader(name, partition, 3)
      t.same(await offsetsIn(cluster, name), offsets)
      t.same(await rangesOf(cluster.bootstrapServers, name), ['1000..24001', '5..5'])
    }
    await cluster.stop()
    t.match(await runCommand(['dump-log', '--verify', ...[1, 2, 3].map((id) => path('data', `node-${id}`))]), {
      code: 0,
    })
  },
)

t.test(
  'cluster.reset() reloads the topic dump that the cluster was started with, even after the first node has been restarted',
  async (t) => {
    const partitions = [[batchAt([7], { timestamp: Date.now() - 30 * DAY_MS })]]
    const load = makeDump(pathsOf(t)('dump'), [{ name: 'old', partitions }])
    const cluster = await startCluster({ load, topics: ['old'], logLevel: 'error' })
    t.teardown(() => cluster.stop())
    await cluster.node(1).stop()
    await cluster.produce('old', ['new'])
    await cluster.node(1).start()
    await cluster.reset()
    t.same(await offsetsIn(cluster, 'old'), [7])
  },
)

t.test('kafkajs reaches the end of a loaded partition whose last offsets have no record', async (t) => {
  const empty = BatchView.at(buildBatch({ baseOffset: 5, lastOffsetDelta: 0, records: [] }))
  const load = makeDump(pathsOf(t)('dump'), [{ name: 'a', partitions: [[batchAt([0]), empty]] }])
  const { broker, kafka } = await start(t, {}, { load })
  const consumer = kafka.consumer({ groupId: 'idle', ...QUICK })
  const values: string[] = []
  let next = 0
  consumer.on(consumer.events.END_BATCH_PROCESS, ({ payload }) => {
    next = Number(payload.lastOffset) + 1
  })
  await consumer.connect()
  await consumer.subscribe({ topic: 'a', fromBeginning: true })
  await consumer.run({ eachMessage: async ({ message }) => void values.push(String(message.value)) })
  await until(() => next === 6)
  await consumer.disconnect()
  t.same(values, ['v0'])
  t.same(await rangesOf(broker.bootstrapServers, 'a'), ['0..6'])
})

t.test('a load repeats the commit of a group after retriable errors', async (t) => {
  const errors = [ErrorCode.COORDINATOR_NOT_AVAILABLE, ErrorCode.NOT_COORDINATOR, ErrorCode.REQUEST_TIMED_OUT]
  const { call } = BrokerPart.prototype
  t.capture(BrokerPart.prototype, 'call', function (this: BrokerPart, ...args: Parameters<typeof call>) {
    if (args[0] === API_KEY.OFFSET_COMMIT && errors.length > 0) throw new ProtocolError(errors.pop()!)
    return call.apply(this, args)
  })
  const load = makeDump(pathsOf(t)('dump'), [ORDERS], { groups: [groupAt('billing', 'orders', 9)] })
  const { broker } = await start(t, {}, { load })
  t.same(errors, [])
  t.same(await positionsOf(broker.bootstrapServers, 'billing'), ['orders-0@9 note'])
})

t.test('a restart on the same data directory does not load the dump again', async (t) => {
  const path = pathsOf(t)
  const options = {
    load: makeDump(path('dump'), [ORDERS, { name: 'gone', partitions: [[batchAt([1])]] }]),
    dataDir: path('data'),
  }
  await withBroker(options, async (broker) => {
    await broker.produce('orders', ['new'])
    await runCommand(['topics', 'delete', 'gone', '-b', broker.bootstrapServers])
  })
  await withBroker(options, async (broker) => {
    t.same(await offsetsIn(broker, 'orders'), [7, 9, 41_207, 41_208])
    await t.rejects(broker.messages('gone'), /there is no topic gone/)
  })
})

t.test(
  'a dump is refused, and nothing is loaded, if one of its topics already has records or one of its schema ids belongs to a different schema',
  async (t) => {
    const path = pathsOf(t)
    const options = { dataDir: path('data'), schemaRegistry: true }
    const own = { topics: { orders: { seed: ['mine'] } }, schemaRegistry: { schemas: { own: { schema: '"long"' } } } }
    await withBroker({ ...options, ...own }, async () => {})
    const fresh = { name: 'fresh', partitions: [[batchAt([1])]] }
    await t.rejects(
      startBroker({ ...options, load: makeDump(path('topic'), [fresh, ORDERS]) }),
      /orders-0 has records already/,
    )
    const load = makeDump(path('schema'), [fresh], { schemas: [schemaAt(9, 'a'), schemaAt(1, 'b', '"int"')] })
    await t.rejects(startBroker({ ...options, load }), /The id 1 belongs to another schema/)
    await withBroker(options, async (broker) => {
      t.match(await broker.messages('orders'), [{ offset: 0, value: 'mine' }])
      await t.rejects(broker.messages('fresh'), /there is no topic fresh/)
      t.same(await jsonAt(`${broker.schemaRegistryUrl}/subjects`), ['own'])
    })
  },
)

t.test('the topic settings in the start options override the topic settings in the dump', async (t) => {
  const configs = { 'max.message.bytes': '5000', 'segment.ms': '1000000' }
  const load = makeDump(pathsOf(t)('dump'), [{ ...ORDERS, configs }])
  const { broker } = await start(t, { orders: { config: { 'max.message.bytes': 7000 } } }, { load })
  const { stdout } = await runCommand(['configs', 'describe', 'topic', 'orders', '-b', broker.bootstrapServers])
  t.match(stdout, /max\.message\.bytes\W+7000.*segment\.ms\W+1000000/s)
  t.same(await rangesOf(broker.bootstrapServers, 'orders'), ['7..41208', '5..5', '0..0'])
})

t.test(
  'after an interrupted load of a dump, the broker refuses to start without the dump, and a start with the dump repeats the load',
  async (t) => {
    const path = pathsOf(t)
    const dataDir = path('data')
    const load = makeDump(path('dump'), [ORDERS, { name: 'late', partitions: [[batchAt([3])]] }])
    const { node } = nodeWith(t, await Dump.open(load), dataDir)
    renameSync(path('dump', 'late-0'), path('away'))
    await t.rejects(node.start(), /03\.log cannot be loaded/)
    renameSync(path('away'), path('dump', 'late-0'))
    await t.rejects(startBroker({ dataDir }), /interrupted while it loaded a dump.*same --load again/)
    await t.rejects(startBroker({ dataDir, load: makeDump(path('other'), []) }), /while it loaded another dump/)
    await withBroker({ dataDir, load, logLevel: 'error' }, async (broker) => {
      t.same([await offsetsIn(broker, 'orders'), await offsetsIn(broker, 'late')], [[7, 9, 41_207], [3]])
    })
    await withBroker({ dataDir }, async (broker) => t.same(await offsetsIn(broker, 'late'), [3]))
  },
)

for (const [where, topic, partition] of [
  ['behind loaded records', 'orders', 0],
  ['at an offset that the dump also has', 'late', 0],
  ['in a partition that is empty in the dump', 'orders', 2],
] as const) {
  t.test(
    `after an interrupted load of a dump, the broker refuses to repeat the load if a client has written a record (the record is ${where})`,
    async (t) => {
      const path = pathsOf(t)
      const dataDir = path('data')
      const load = makeDump(path('dump'), [ORDERS, { name: 'late', partitions: [[batchAt([0]), batchAt([1])]] }])
      const { node } = nodeWith(t, await Dump.open(load), dataDir)
      renameSync(path('dump', 'late-0'), path('away'))
      await t.rejects(node.start(), /cannot be loaded/)
      renameSync(path('away'), path('dump', 'late-0'))
      // A marker file says that the dump is only partly loaded. Move the marker aside, so that the broker can start
      // without finishing the load.
      const unfinished = unfinishedLoadFile(dataDir)
      renameSync(unfinished, path('aside'))
      // Imitate a cluster in which another node accepts a client's record while the dump is still being loaded.
      await withBroker({ dataDir }, (broker) => broker.produce(topic, [{ value: 'mine', partition }]))
      renameSync(path('aside'), unfinished)
      await t.rejects(
        withBroker({ dataDir, load }, async () => {}),
        new RegExp(`${topic}-${partition} has records that are not from the dump.*unfinished-load\\.json`),
      )
      renameSync(unfinished, path('aside'))
      const kept = await withBroker({ dataDir }, (broker) => broker.messages(topic))
      t.ok(kept.some(({ value }) => value === 'mine'))
    },
  )
}

t.test(
  'if a dump was loaded while the schema registry was disabled, the schemas of the dump are added at the first start that enables the registry',
  async (t) => {
    const path = pathsOf(t)
    const load = makeDump(path('dump'), [ORDERS], { schemas: [schemaAt(21, 'a')] })
    const options = { load, dataDir: path('data'), logLevel: 'error' } as const
    await withBroker(options, async () => {})
    const { dataDir } = options
    await withBroker({ dataDir }, async () => {})
    await t.rejects(
      withBroker({ dataDir, schemaRegistry: true }, async () => {}),
      { message: /could not decode its records: start with the same --load again/ },
    )
    await withBroker({ ...options, schemaRegistry: true }, async ({ schemaRegistryUrl: url }) => {
      t.match(await jsonAt(`${url}/subjects/a/versions/latest`), { id: 21 })
      for (const query of ['', '?permanent=true']) await fetch(`${url}/subjects/a${query}`, { method: 'DELETE' })
    })
    await withBroker({ dataDir, schemaRegistry: true }, async () => {})
    await withBroker({ ...options, schemaRegistry: true }, async ({ schemaRegistryUrl: url }) => {
      t.same(await jsonAt(`${url}/subjects`), [], 'a later start does not bring back a deleted subject')
    })
  },
)

t.test(
  'when the broker loads a dump, it keeps expired records, skips unusable configs, and warns in both cases',
  async (t) => {
    const path = pathsOf(t)
    const old = [[batchAt([7], { timestamp: Date.now() - 30 * DAY_MS }), batchAt([8])]]
    const foreign = {
      'confluent.value.schema.validation': 'true',
      'remote.storage.enable': 'true',
      'segment.bytes': '14',
    }
    const strict = { 'min.insync.replicas': '2', 'message.timestamp.before.max.ms': '1000', 'max.message.bytes': '70' }
    const topics = [
      { name: 'old', partitions: old, configs: { ...foreign, ...strict } },
      { name: 'large', partitions: [[batchAt([1])]], configs: { 'retention.bytes': '0' } },
      { name: 'young', partitions: [[batchAt([1])]], configs: { 'retention.ms': String(DAY_MS) } },
    ]
    const dump = await Dump.open(makeDump(path('dump'), topics, { schemas: [schemaAt(1, 'a')] }))
    const { node, controls, warned, stop } = nodeWith(t, dump, path('data'))
    await node.start()
    t.match(warned, [
      /topic old is loaded without .*: confluent\.value\.schema\.validation=true, remote\.storage\.enable=true, segment\.bytes=14$/,
      /schemas of the dump are not loaded.*--schema-registry/,
      /topic old is loaded with retention\.ms=-1, because retention\.ms=604800000 would remove/,
      /topic large is loaded with retention\.bytes=-1/,
    ])
    t.equal(warned.length, 4)
    await controls.clock.advance(2 * DAY_MS)
    t.same(await Promise.all(topics.map(({ name }) => offsetsIn(controls, name))), [[7, 8], [1], []])
    const tiny = { value: '', timestamp: Date.now() + 2 * DAY_MS + 60_000 }
    t.match(
      await controls.produce('old', [tiny]),
      [{ offset: 9 }],
      'one node takes acks=all despite min.insync.replicas=2',
    )
    await stop()
  },
)

// The fixture was written by the first release that had `odradek dump`. It must never be changed.
t.test('the broker can load a dump that was written in version 1 of the dump format', async (t) => {
  const { broker } = await start(t, {}, { load: join(ROOT, 'test/fixtures/dump-format-1'), schemaRegistry: true })
  t.match(await broker.messages('orders', { decode: true }), [
    { partition: 0, offset: 7, key: 'a', timestamp: new Date(1_700_000_007_000), value: { total: { cents: 7 } } },
    { partition: 0, offset: 9, key: 'b', headers: { trace: 'x' }, value: { total: { cents: 9 } } },
  ])
  t.same(await rangesOf(broker.bootstrapServers, 'orders'), ['7..12', '4..4'])
  t.same(await positionsOf(broker.bootstrapServers, 'billing'), ['orders-0@9 note'])
  t.match(await jsonAt(`${broker.schemaRegistryUrl}/subjects/orders-value/versions/latest`), { id: 21, version: 2 })
})
