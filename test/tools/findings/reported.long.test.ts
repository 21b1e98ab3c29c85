// Mistakes that users have reported in public, and healthy applications that resemble them.
import { AssignerProtocol, type PartitionAssigner } from 'kafkajs'
import t, { type Test } from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import type { TestControls } from '../../../src/tools/controls/controls.ts'
import { Wire } from '../../api/harness.ts'
import { until } from '../../until.ts'
import { clientOf, start } from '../controls/setup.ts'
import {
  committer,
  consume,
  every,
  impatient,
  KEEP_SESSIONS,
  kindsOf,
  producerOf,
  send,
  staysHealthy,
  values,
} from './setup.ts'

const NO_RESTART = { retry: { retries: 0, restartOnFailure: async () => false } }
const NO_AUTO_CREATION = { config: { 'auto.create.topics.enable': false } }

/** Asserts that the findings, each as its kind, summary and advice, match. */
async function says(t: Test, broker: TestControls, expected: RegExp): Promise<void> {
  const lines = (await broker.findings()).map(({ kind, summary, advice }) => `${kind}: ${summary} ${advice}`)
  t.match(lines.join('\n'), expected)
}

// https://github.com/apache/storm/issues/6389
t.test('a consumer that commits the offset of its last record, and not the next, is reported', async (t) => {
  const { broker, kafka } = await start(t, { orders: { seed: values(3) } })
  await (await committer(t, broker, kafka))(2)
  await broker.clock.advance('15m', KEEP_SESSIONS)
  await says(t, broker, /group-stuck: .*offset of the next record/)
})

// https://github.com/confluentinc/confluent-kafka-python/issues/1004
t.test('a consumer that assigns itself partitions and commits to a group with members is reported', async (t) => {
  const { broker } = await start(t, { orders: {}, retries: {} })
  // kafkajs has no assign(), so the test sends that consumer's commits. Both have one client id, as by default.
  const wire = await Wire.open(broker.port)
  t.teardown(() => wire.close())
  await wire.send(API_KEY.API_VERSIONS, 0, {})
  const commit = await committer(t, broker, clientOf(broker, broker.activity.requests().at(-1)!.clientId!))
  const topics = [{ name: 'retries', partitions: [{ partitionIndex: 0, committedOffset: 0n, committedMetadata: '' }] }]
  await every(broker, '10s', 10, async () => {
    await wire.send(API_KEY.OFFSET_COMMIT, 7, {
      groupId: 'billing',
      generationIdOrMemberEpoch: -1,
      memberId: '',
      topics,
    })
    await commit(0)
  })
  await says(t, broker, /client-refused: .*UNKNOWN_MEMBER_ID.*assign\(\)/)
})

// https://github.com/dpkp/kafka-python/issues/837
t.test('a consumer whose session timeout the broker does not allow is reported', async (t) => {
  const { broker, kafka } = await start(t, { orders: {} })
  await every(broker, '10s', 3, () => consume(t, kafka, 'orders', { sessionTimeout: 3_600_000, ...NO_RESTART }))
  await says(t, broker, /client-refused: .*INVALID_SESSION_TIMEOUT/)
})

// https://github.com/tulios/kafkajs/pull/256
t.test('a consumer that lacks the codec of a topic, and crashes at each start, is reported', async (t) => {
  const { broker, kafka } = await start(t, { orders: { config: { 'compression.type': 'snappy' } } })
  await send(await producerOf(t, kafka), 'orders')
  await every(broker, '2m', 8, async (at) => {
    await consume(t, kafka, 'orders', NO_RESTART)
    await until(() => broker.activity.requests({ api: 'LeaveGroup' }).length > at)
  })
  await broker.clock.advance('2m')
  await says(t, broker, /group-stuck: .*offset 0 of orders-0/)
  await broker.clock.advance('10m')
  t.same(await kindsOf(broker), [], 'it has been stopped')
})

// https://github.com/tulios/kafkajs/issues/1176
t.test('a consumer that fails at a missing topic before it joins its group is reported', async (t) => {
  const { broker } = await start(t, {}, NO_AUTO_CREATION)
  await every(broker, '10s', 10, () => t.rejects(consume(t, impatient(broker), 'orders')))
  await says(t, broker, /client-refused: .*UNKNOWN_TOPIC_OR_PARTITION for topic orders/)
})

// https://github.com/confluentinc/librdkafka/issues/1558
t.test('a committed offset beyond the end of the log is reported', async (t) => {
  const { broker, kafka } = await start(t, { orders: { seed: values(3) } })
  await (await committer(t, broker, kafka))(500)
  await broker.clock.advance('15m', KEEP_SESSIONS)
  await says(t, broker, /offset-beyond-end: .*offset 500 of orders-0/)
})

// https://github.com/tulios/kafkajs/issues/186
t.test('an assignor that leaves out a partition is reported', async (t) => {
  const { broker, kafka } = await start(t, { orders: 2 })
  const common = { version: 0, userData: Buffer.alloc(0) }
  const oneEach: PartitionAssigner = () => ({
    name: 'one-each',
    version: 0,
    protocol: ({ topics }) => ({
      name: 'one-each',
      metadata: AssignerProtocol.MemberMetadata.encode({ ...common, topics }),
    }),
    assign: async ({ members }) =>
      members.map(({ memberId }, at) => ({
        memberId,
        memberAssignment: AssignerProtocol.MemberAssignment.encode({ ...common, assignment: { orders: [at] } }),
      })),
  })
  await consume(t, kafka, 'orders', { partitionAssigners: [oneEach] })
  await broker.clock.advance('11m', KEEP_SESSIONS)
  await broker.produce('orders', [{ value: 'x', partition: 1 }])
  t.same(await kindsOf(broker), [], 'the record has only just come, whatever its timestamp')
  await broker.clock.advance('11m', KEEP_SESSIONS)
  await says(t, broker, /unread-partitions: .*orders-1/)
})

// https://github.com/tulios/kafkajs/issues/1481
t.test('a consumer that never finds its coordinator is reported', async (t) => {
  const { broker } = await start(
    t,
    { orders: {} },
    { profile: 'production', config: { 'offsets.topic.replication.factor': 3 } },
  )
  await every(broker, '10s', 10, () => consume(t, impatient(broker), 'orders', NO_RESTART))
  await says(t, broker, /client-refused: .*COORDINATOR_NOT_AVAILABLE.*internal topic/)
})

// https://github.com/confluentinc/confluent-kafka-go/issues/195
t.test('handlers that run in parallel and commit out of order are reported', async (t) => {
  const { broker, kafka } = await start(t, { orders: { seed: values(31) } })
  const commit = await committer(t, broker, kafka)
  await every(broker, '10s', 10, async (at) => {
    for (const done of [3, 1, 2]) await commit(3 * at + done)
  })
  await commit(31)
  await says(t, broker, /commits-out-of-order: .*orders-0/)
})

// https://github.com/confluentinc/confluent-kafka-python/issues/796
t.test('a consumer that never commits is not reported, since it may keep its offsets elsewhere', async (t) => {
  const { broker, kafka } = await start(t, { orders: { seed: values(3) } })
  await consume(t, kafka, 'orders', { autoCommit: false })
  await until(() => broker.activity.requests({ api: 'Fetch' }).length > 2)
  await staysHealthy(t, broker)
})

t.test('a service that creates its topic before each job is not reported', async (t) => {
  const { broker, kafka } = await start(t)
  const admin = kafka.admin()
  t.teardown(() => admin.disconnect())
  await every(broker, '10s', 12, () => admin.createTopics({ topics: [{ topic: 'orders' }] }))
  await says(t, broker, /^$/)
})

t.test('a producer that keeps checking whether an optional topic exists is not reported', async (t) => {
  const { broker } = await start(t, { orders: {} }, NO_AUTO_CREATION)
  const [producer, admin] = [await producerOf(t, impatient(broker)), impatient(broker).admin()]
  t.teardown(() => admin.disconnect())
  await every(broker, '10s', 12, async () => {
    await t.rejects(admin.fetchTopicMetadata({ topics: ['audit'] }))
    await send(producer, 'orders')
  })
  await says(t, broker, /^$/)
})

t.test('a consumer that handles each record five minutes late on purpose is not reported', async (t) => {
  const { broker, kafka } = await start(t, { orders: {} })
  const commit = await committer(t, broker, kafka)
  await every(broker, '1m', 13, async (minute) => {
    await broker.produce('orders', values(50))
    await commit(50 * Math.max(0, minute - 4))
  })
  await says(t, broker, /^$/)
})

t.test('a consumer that works off a nightly import is not reported', async (t) => {
  const { broker, kafka } = await start(t, { orders: { seed: values(30) } })
  const commit = await committer(t, broker, kafka)
  await every(broker, '1m', 13, async (minute) => {
    await broker.produce('orders', values(minute < 8 ? 10 : 200))
    await commit(10 * minute)
  })
  await says(t, broker, /^$/)
})

t.test('a consumer that goes back once to replay its topic is not reported', async (t) => {
  const { broker, kafka } = await start(t, { orders: { seed: values(30) } })
  let handled = 0
  const consumer = await consume(t, kafka, 'orders', { eachMessage: async () => void handled++ })
  await broker.waitForNoLag('billing')
  consumer.seek({ topic: 'orders', partition: 0, offset: '0' })
  await until(() => handled >= 60)
  await broker.waitForNoLag('billing')
  await staysHealthy(t, broker)
})
