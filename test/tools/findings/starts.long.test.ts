import type { Kafka } from 'kafkajs'
import t, { type Test } from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { startCluster } from '../../../src/index.ts'
import type { TestControls } from '../../../src/tools/controls/controls.ts'
import { Wire } from '../../api/harness.ts'
import { runCommand } from '../../entry/cli/command.ts'
import { until } from '../../until.ts'
import { clientOf, start } from '../controls/setup.ts'
import { consume, doctor, findingOf, KEEP_SESSIONS, kindsOf, onlyFinding, producerOf, send, values } from './setup.ts'

const AT_END = { fromBeginning: false }
const summariesOf = async (broker: TestControls) => (await broker.findings()).map(({ summary }) => summary)
const missed = (groupId: string) => `Group ${groupId} began at the end of topic orders, and missed 3 records.`

/** Starts a consumer, and resolves when its first Fetch has been answered. */
async function begin(t: Test, kafka: Kafka, options: Parameters<typeof consume>[3], topic = 'orders') {
  const consumer = await consume(t, kafka, topic, options)
  await new Promise((resolve) => consumer.on(consumer.events.FETCH, resolve))
  return consumer
}

/** Reads a topic as `odradek consume` and kafka-console-consumer do. */
async function look(t: Test, broker: TestControls & { bootstrapServers: string }, topic = 'orders'): Promise<void> {
  t.match(await runCommand(['consume', topic, '--exit', '-b', broker.bootstrapServers]), { stdout: /x/ })
  const options = { groupId: 'console-consumer-4711', autoCommit: false }
  await (await begin(t, clientOf(broker, 'console-consumer'), options, topic)).disconnect()
}

for (const profile of ['development', 'production'] as const)
  t.test(`a look before or after a group's start does not hide its missed records, in ${profile}`, async (t) => {
    const { broker, kafka } = await start(t, { orders: { seed: values(3) } }, { profile })
    await look(t, broker)
    await begin(t, kafka, AT_END)
    t.same(await summariesOf(broker), [missed('billing')])
    await look(t, broker)
    t.same(await summariesOf(broker), [missed('billing')])
  })

for (const [clientId, summaries] of [
  ['archiver', []],
  ['kcat', [missed('billing')]],
  ['rdkafka', [missed('billing')]],
  ['kafdrop-consumer', [missed('billing')]],
  ['kafka-ui-consumer-1700000000000', [missed('billing')]],
  ['kafbat-ui-consumer-1700000000000', [missed('billing')]],
  ['redpanda-console', [missed('billing')]],
  ['kafka-ui-consumer-archive', []],
] as const)
  t.test(`a reader outside of groups counts only if it is an application: ${clientId}`, async (t) => {
    const { broker, kafka } = await start(t, { orders: { seed: values(3) } })
    const wire = await Wire.open(broker.port)
    t.teardown(() => wire.close())
    const topics = [{ topic: 'orders', partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1000 }] }]
    await wire.send(API_KEY.FETCH, 12, { maxWaitMs: 0, minBytes: 0, topics, forgottenTopicsData: [] }, { clientId })
    await begin(t, kafka, AT_END)
    t.same(await summariesOf(broker), summaries)
  })

t.test('a look neither hides a misspelled topic, nor causes a finding', async (t) => {
  const { broker, kafka } = await start(t, { orders: { seed: values(3) } })
  await begin(t, kafka, { ...AT_END, groupId: 'console-consumer-1' })
  await send(await producerOf(t, kafka), 'oredrs')
  await look(t, broker, 'oredrs')
  await broker.clock.advance('15s', KEEP_SESSIONS)
  t.same(await kindsOf(broker), ['twin-topic'])
})

t.test('two groups with one client id are both named, whether they start together or in turn', async (t) => {
  const { broker, kafka } = await start(t, { orders: { seed: values(3) } })
  await Promise.all(['audit', 'billing'].map((groupId) => begin(t, kafka, { ...AT_END, groupId })))
  await begin(t, kafka, { ...AT_END, groupId: 'mail' })
  t.same(await summariesOf(broker), ['audit', 'billing', 'mail'].map(missed))
})

t.test('a reader that may be of either of two groups gets both named', async (t) => {
  const { broker, kafka } = await start(t, { orders: { seed: values(3) }, users: {} })
  const wire = await Wire.open(broker.port)
  t.teardown(() => wire.close())
  for (const groupId of ['audit', 'billing']) {
    await begin(t, kafka, { groupId }, 'users')
    await wire.send(API_KEY.OFFSET_FETCH, 7, { groupId, topics: [{ name: 'orders', partitionIndexes: [0] }] })
  }
  const topics = [{ topic: 'orders', partitions: [{ partition: 0, fetchOffset: 3, partitionMaxBytes: 1000 }] }]
  await wire.send(API_KEY.FETCH, 12, { maxWaitMs: 0, minBytes: 0, topics, forgottenTopicsData: [] })
  const { summary, groupId } = await onlyFinding(t, broker)
  t.equal(summary, 'One of the groups audit, billing began at the end of topic orders, and missed 3 records.')
  t.equal(groupId, undefined)
})

t.test('a group is named when other brokers lead its partitions, until it has read the records', async (t) => {
  const cluster = await startCluster({ brokers: 3, topics: { orders: 3 } })
  t.teardown(() => cluster.stop())
  await cluster.produce(
    'orders',
    [0, 1, 2].map((partition) => ({ value: 'x', partition })),
  )
  const consumer = await begin(t, clientOf(cluster), AT_END)
  await until(async () => (await summariesOf(cluster)).includes(missed('billing')))
  for (const partition of [0, 1, 2]) consumer.seek({ topic: 'orders', partition, offset: '0' })
  await until(async () => (await kindsOf(cluster)).length === 0)
  t.pass()
})

/** Runs a consumer that never commits, until it has handled three new records and asked for more. */
async function readThree(t: Test, kafka: Kafka, broker: TestControls): Promise<void> {
  let handled = 0
  const consumer = await begin(t, kafka, { ...AT_END, autoCommit: false, eachMessage: async () => void handled++ })
  await broker.produce('orders', values(3))
  await until(() => handled === 3)
  await new Promise((resolve) => consumer.on(consumer.events.FETCH, resolve))
  await consumer.disconnect()
}

t.test('a group that never commits is named when it begins at the end again, behind new records', async (t) => {
  const { broker, kafka } = await start(t, { orders: {} })
  await begin(t, kafka, { groupId: 'audit' })
  await readThree(t, kafka, broker)
  await broker.produce('orders', values(3))
  await readThree(t, kafka, broker)
  t.match(await findingOf(broker, 'missed-records'), {
    summary: 'Group billing began at the end of topic orders again, and missed 3 records.',
    evidence: [/has never committed/, 'It skipped offsets 3 to 5 of orders-0.'],
    advice: /^Commit the offsets/,
  })
})

for (const profile of ['development', 'production'] as const)
  t.test(`a group that never commits, and misses nothing between its runs, is not named in ${profile}`, async (t) => {
    const { broker, kafka } = await start(t, { orders: {} }, { profile })
    for (const _ of [1, 2, 3]) await readThree(t, kafka, broker)
    t.equal((await doctor(broker.bootstrapServers)).stdout, 'No findings.\n')
  })

async function reload(t: Test, kafka: Kafka, broker: TestControls, members: number) {
  await broker.clock.advance('2s', KEEP_SESSIONS)
  const consumer = await consume(t, kafka, 'orders')
  await broker.waitForGroup('billing', { members })
  return consumer
}

t.test('consumers that reloads have left connected are named at once', async (t) => {
  const { broker, kafka } = await start(t, { orders: {} })
  for (const members of [1, 2, 3]) await reload(t, kafka, broker, members)
  t.match(await onlyFinding(t, broker), {
    kind: 'idle-members',
    evidence: [/^2 members/, /orders/, /^3 members with the client id kafkajs on \S+ joined one after another/],
    advice: /^A reload or an earlier test may have left/,
  })
})

t.test('such consumers are undecided if each has a partition', async (t) => {
  const { broker, kafka } = await start(t, { orders: 3 })
  for (const members of [1, 2]) await reload(t, kafka, broker, members)
  const stdout = /^Undecided:\n {2}- In group billing, 2 members .* A reload or an earlier test/
  t.match(await doctor(broker.bootstrapServers), { code: 0, stdout })
  t.equal((await doctor(broker.bootstrapServers, '--ignore', 'idle-members')).stdout, 'No findings.\n')
})

t.test('reloads that disconnect, and instances with ids of their own, are not named', async (t) => {
  const { broker, kafka } = await start(t, { orders: {} })
  for (const _ of [1, 2]) await (await reload(t, kafka, broker, 1)).disconnect()
  await reload(t, kafka, broker, 1)
  await reload(t, clientOf(broker, 'standby'), broker, 2)
  t.equal((await doctor(broker.bootstrapServers)).stdout, 'No findings.\n')
})

t.test('missed records are counted without markers and aborted ones, and many are an upper bound', async (t) => {
  const { broker, kafka } = await start(t, { orders: 2 })
  const producer = await producerOf(t, kafka, { transactionalId: 'shop' })
  for (const end of ['commit', 'abort', 'commit', 'commit'] as const) {
    const transaction = await producer.transaction()
    await send(transaction, 'orders', { partition: 1 })
    await transaction[end]()
  }
  await broker.waitForMessages('orders', 3)
  await (await begin(t, kafka, AT_END)).disconnect()
  t.equal((await findingOf(broker, 'missed-records')).summary, missed('billing'))
  await broker.produce(
    'orders',
    values(1000).map((value) => ({ value, partition: 0 })),
  )
  await begin(t, kafka, { ...AT_END, groupId: 'audit' })
  t.match(
    (await broker.findings()).find(({ groupId }) => groupId === 'audit'),
    { summary: /missed up to 1,008 records/ },
  )
})

t.test('missed records are counted without those that compaction has removed', async (t) => {
  const seed = values(1001).map((value, at) => ({ key: `${at % 3}`, value }))
  const config = { 'cleanup.policy': 'compact', 'max.compaction.lag.ms': 1000 }
  const { broker, kafka } = await start(t, { orders: { seed, config } })
  await broker.clock.advance('2s')
  await begin(t, kafka, AT_END)
  t.same(await summariesOf(broker), [missed('billing')])
})
