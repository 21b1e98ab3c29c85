// A single broker has no replica to repair from, so every part that reads a damaged log must fail at the damage.
import { mkdtempSync } from 'node:fs'
import { join } from 'node:path'
import t, { type Test } from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { TestBroker } from '../api/harness.ts'
import { GROUP, ShareConsumer, SMALL_STATE, setGroupConfigs, TOPIC } from '../api/share-harness.ts'
import { type Damage, damage, flippedLength, flippedValue, middle, zeros } from '../soak/damage/files.ts'
import { temporaryDir } from '../temporary-dir.ts'
import { routesAt } from '../tools/console/routes.ts'
import { until } from '../until.ts'

const home = temporaryDir()
const config = { ...SMALL_STATE, 'odradek.profile': 'production', 'transaction.state.log.num.partitions': 1 }
const DAMAGES = { 'a flipped value': flippedValue, 'a flipped length': flippedLength, zeros: zeros(40) }

/** Writes nine batches of one record, runs `prepare`, and restarts the broker with damage in the middle of `topics`. */
async function damaged(t: Test, topics: string[], change: Damage, prepare?: (test: TestBroker) => Promise<void>) {
  const dataDir = mkdtempSync(join(home, 'data-'))
  const before = await TestBroker.start(t, { dataDir, config })
  await before.createTopic(TOPIC)
  await setGroupConfigs(before.wire, { 'share.auto.offset.reset': 'earliest' })
  for (let n = 0; n < 9; n++) await before.broker.produce(TOPIC, [{ value: `job ${n}` }])
  await prepare?.(before)
  await before.stop()
  for (const topic of topics) damage(join(dataDir, `${topic}-0`, `${'0'.repeat(20)}.log`), middle, change)
  return TestBroker.start(t, { dataDir, config, console: true })
}

const initProducer = (test: TestBroker, transactionalId: string) =>
  test.send(API_KEY.INIT_PRODUCER_ID, 4, { transactionalId, transactionTimeoutMs: 1000 })

async function useCoordinators(test: TestBroker): Promise<void> {
  const consumer = await new ShareConsumer(test.wire, 'a').join()
  await consumer.fetch()
  await test.send(API_KEY.FIND_COORDINATOR, 3, { key: 'writer', keyType: 1 })
  for (let n = 0; n < 5; n++) {
    await consumer.acknowledge(`${n}-${n}:1`)
    await until(async () => (await initProducer(test, `writer-${n}`)).errorCode === ErrorCode.NONE)
  }
  await consumer.leave()
}

for (const [name, change] of Object.entries(DAMAGES)) {
  t.test(`share consumers, test controls and the console stop at ${name}, which is a finding`, async (t) => {
    const { broker, wire } = await damaged(t, [TOPIC], change)
    const consumer = await new ShareConsumer(wire, 'a').join()
    t.equal(await consumer.fetch(), '0-3x1')
    t.equal(await consumer.acknowledge('0-3:1'), 'NONE')
    t.equal(await consumer.fetch(), 'CORRUPT_MESSAGE')
    await t.rejects(broker.messages(TOPIC), /damaged/)
    t.match(await routesAt(broker.consoleUrl!).post(`topics/${TOPIC}/search`, {}), { problems: [/CORRUPT_MESSAGE/] })
    t.match(await broker.findings(), [
      {
        kind: 'log-damaged',
        severity: 'error',
        evidence: [/^Offset 4 in .*0\.log: /],
        advice: /^There is no other replica.*accept-loss --data-dir .* --topic jobs --partition 0/,
      },
    ])
  })

  t.test(`coordinators serve nothing from a log with ${name}`, async (t) => {
    const internal = ['__consumer_offsets', '__share_group_state', '__transaction_state']
    const test = await damaged(t, internal, change, useCoordinators)
    const { topicId } = (await test.send(API_KEY.METADATA, 12, { topics: [{ name: TOPIC }] })).topics[0]!
    const share = { groupId: GROUP, topics: [{ topicId, partitions: [{ partition: 0, leaderEpoch: -1 }] }] }
    const answers = {
      ListGroups: await test.send(API_KEY.LIST_GROUPS, 4, {}),
      OffsetFetch: await test.send(API_KEY.OFFSET_FETCH, 7, { groupId: 'other', topics: null }),
      ListTransactions: await test.send(API_KEY.LIST_TRANSACTIONS, 0, { stateFilters: [], producerIdFilters: [] }),
      InitProducerId: await initProducer(test, 'writer-4'),
      ReadShareGroupState: (await test.send(API_KEY.READ_SHARE_GROUP_STATE, 0, share)).results[0]!.partitions[0]!,
    }
    const unavailable: number[] = [
      ErrorCode.COORDINATOR_NOT_AVAILABLE,
      ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
      ErrorCode.NOT_COORDINATOR,
    ]
    for (const [api, { errorCode }] of Object.entries(answers))
      t.ok(unavailable.includes(errorCode), api, { errorCode })
  })
}
