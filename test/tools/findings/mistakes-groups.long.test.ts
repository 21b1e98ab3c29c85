import { setImmediate } from 'node:timers/promises'
import kafkajs, { type PartitionAssigner } from 'kafkajs'
import t from 'tap'
import { until } from '../../until.ts'
import { start } from '../controls/setup.ts'
import { consume, findingOf, KEEP_SESSIONS, kindsOf, onlyFinding } from './setup.ts'

t.test(
  'if a group skips records by starting at the end of a topic, the health checks warn until another group reads those records',
  async (t) => {
    const { broker, kafka } = await start(t, { orders: {} })
    await broker.produce('orders', ['a', 'b', 'c'])
    await consume(t, kafka, 'orders', { fromBeginning: false })
    const finding = await onlyFinding(t, broker)
    t.match(finding, { kind: 'missed-records', groupId: 'billing', topic: 'orders', clientId: 'kafkajs' })
    t.equal(finding.summary, 'Group billing began at the end of topic orders, and missed 3 records.')
    await consume(t, kafka, 'orders', { groupId: 'archive' })
    await broker.waitForNoLag('archive')
    t.same(await kindsOf(broker), [])
  },
)

t.test(
  'a topic that was auto-created because a consumer misspelled a topic name is reported, and the report names the intended topic',
  async (t) => {
    const { broker, kafka } = await start(t, { orders: {} })
    await broker.produce('orders', ['a'])
    await consume(t, kafka, 'oredrs')
    await broker.clock.advance('15s', KEEP_SESSIONS)
    t.match(await onlyFinding(t, broker), { kind: 'twin-topic', topic: 'oredrs', summary: /records are in orders/ })
    await broker.produce('oredrs', ['b'])
    t.same(await kindsOf(broker), [])
  },
)

t.test(
  'the health checks warn about a request for a missing topic if the name looks like a misspelling of an existing topic, and not otherwise',
  async (t) => {
    const { broker, kafka } = await start(t, { 'order-events': {} })
    for (const topic of ['order_events', 'order-events-2'])
      await t.rejects(consume(t, kafka, topic, { allowAutoTopicCreation: false, retry: { retries: 0 } }))
    await broker.clock.advance('15s')
    t.match(await onlyFinding(t, broker), { kind: 'missing-topic', topic: 'order_events', advice: /Use order-events/ })
    await broker.reset()
    t.same(await kindsOf(broker), [], 'a reset forgets it')
  },
)

t.test('a subscription to a topic that does not exist is reported until the topic is created', async (t) => {
  const { broker, kafka } = await start(t, { orders: {} })
  // kafkajs refuses to subscribe to a missing topic, but the Java client allows it. To imitate the Java client, this
  // assigner adds the missing topic `refunds` to the member's subscription.
  const assigner: PartitionAssigner = (context) => {
    const { protocol, ...rest } = kafkajs.PartitionAssigners.roundRobin(context)
    return { ...rest, protocol: ({ topics }) => protocol.call(rest, { topics: [...topics, 'refunds'] }) }
  }
  await consume(t, kafka, 'orders', { partitionAssigners: [assigner] })
  await broker.clock.advance('15s', KEEP_SESSIONS)
  t.match(await onlyFinding(t, broker), {
    kind: 'missing-topic',
    groupId: 'billing',
    advice: /topics create refunds -b \S+$/,
  })
  await broker.produce('refunds', ['a'])
  t.same(await kindsOf(broker), [])
})

t.test(
  'a group is reported as rebalancing when the same running consumer leaves and rejoins it three times',
  async (t) => {
    const { broker, kafka } = await start(t, { orders: {} })
    const consumer = await consume(t, kafka, 'orders')
    for (let round = 0; round < 3; round++) {
      await consumer.stop()
      await broker.clock.advance('5m')
      await consumer.run({ eachMessage: async () => {} })
    }
    t.match(await onlyFinding(t, broker), {
      kind: 'group-rebalancing',
      evidence: [/10 minutes ago: client kafkajs left/, /kafkajs left/, /kafkajs left/],
    })
  },
)

t.test(
  'the health checks report a group that has more members than partitions, once the group has been stable for a while',
  async (t) => {
    const { broker, kafka } = await start(t, { orders: {} })
    await Promise.all([consume(t, kafka, 'orders'), consume(t, kafka, 'orders')])
    await broker.waitForGroup('billing', { members: 2 })
    await broker.clock.advance('2m', KEEP_SESSIONS)
    t.match(await onlyFinding(t, broker), {
      kind: 'idle-members',
      summary: 'Group billing has 2 members for 1 partition.',
    })
  },
)

t.test(
  "the health checks warn that a group keeps rebalancing after a member's session has timed out three times",
  async (t) => {
    const { broker, kafka } = await start(t, { orders: {} })
    await consume(t, kafka, 'orders', { heartbeatInterval: 20 })
    for (let round = 0; round < 3; round++) {
      t.same(await kindsOf(broker), [])
      await broker.clock.advance('31s')
      await broker.waitForGroup('billing')
    }
    const { kind, evidence } = await onlyFinding(t, broker)
    t.equal(kind, 'group-rebalancing')
    t.match(evidence, Array(3).fill(/ago: member kafkajs-.* sent no heartbeat for 30000 ms/))
    await broker.clock.advance('31m', KEEP_SESSIONS)
    t.same(await kindsOf(broker), [], 'the finding ends when the group has been calm')
  },
)

t.test(
  'if a consumer restarts every minute, the health checks stay silent at first, and report a rebalancing group after 20 minutes',
  async (t) => {
    const { broker, kafka } = await start(t, { orders: {} })
    for (let minute = 1; minute <= 20; minute++) {
      if (minute === 15) t.same(await kindsOf(broker), [])
      await (await consume(t, kafka, 'orders', { maxWaitTimeInMs: 1 })).disconnect()
      await broker.clock.advance('1m')
    }
    await consume(t, kafka, 'orders')
    t.match(await onlyFinding(t, broker), {
      kind: 'group-rebalancing',
      evidence: [/in 2\d of the last 30 minutes/, /^The last reason/],
    })
  },
)

t.test('a group that keeps failing at a record is reported as stuck, until it gets past the record', async (t) => {
  const { broker, kafka } = await start(t, { orders: {} })
  await broker.produce('orders', ['a', 'poison', 'c'])
  let isMended = false
  const eachMessage = async ({ message }: { message: { value: Buffer | null } }) => {
    if (String(message.value) === 'poison' && !isMended) throw new Error('cannot parse')
  }
  await consume(t, kafka, 'orders', { eachMessage, retry: { retries: 1000, initialRetryTime: 20, maxRetryTime: 20 } })
  await until(() => broker.activity.requests({ api: 'OffsetCommit' }).length)
  await broker.clock.advance('5m', KEEP_SESSIONS)
  t.same(await kindsOf(broker), [])
  await broker.clock.advance('7m', KEEP_SESSIONS)
  t.match(await onlyFinding(t, broker), {
    kind: 'group-stuck',
    summary: /billing is stuck at or near offset 1 of orders-0\./,
  })
  t.same(await broker.findings({ ignore: ['group-stuck'] }), [])
  t.match(await broker.findings({ ignore: ['idle-members'] }), [{ kind: 'group-stuck' }])
  await t.rejects(broker.findings({ ignored: [] } as never), {
    message: 'there is no option ignored; the options are ignore',
  })
  await t.rejects(broker.findings({ ignore: ['stuck'] } as never), {
    message: /no kind of finding stuck; the kinds are .*group-stuck/,
  })
  await t.rejects(broker.findings({ ignore: 'group-stuck' } as never), { message: /must be a list/ })
  isMended = true
  await broker.waitForNoLag('billing')
  t.same(await kindsOf(broker), [])
})

t.test(
  "the health checks warn of repeated rebalances when a consumer's message handler takes longer than the session timeout",
  async (t) => {
    const { broker, kafka } = await start(t, { orders: {} })
    await broker.produce('orders', ['a'])
    let calls = 0
    const eachMessage = async () => {
      if (++calls <= 3) await broker.clock.advance('31s')
    }
    await consume(t, kafka, 'orders', { eachMessage, heartbeatInterval: 1 })
    t.match(await findingOf(broker, 'group-rebalancing'), { groupId: 'billing', advice: /longer than sessionTimeout/ })
  },
)

t.test(
  'the health checks report unread partitions when two consumers share a group id but subscribe to different topics',
  async (t) => {
    const { broker, kafka } = await start(t, { orders: 2, users: 2 })
    await Promise.all([consume(t, kafka, 'orders'), consume(t, kafka, 'users')])
    await broker.waitForGroup('billing', { members: 2 })
    await broker.clock.advance('15s', KEEP_SESSIONS)
    const summary = /^Group billing has members with different topics, and no member reads \w+-\d, \w+-\d, \w+-\d\.$/
    t.match(await onlyFinding(t, broker), { kind: 'unread-partitions', severity: 'error', summary })
  },
)

t.test(
  'records that were deleted before a group read them are reported, even after the group has moved past them',
  async (t) => {
    const { broker, kafka } = await start(t, { orders: { config: { 'retention.ms': 3_600_000 } } })
    await broker.produce('orders', ['a'])
    const first = await consume(t, kafka, 'orders')
    await broker.waitForNoLag('billing')
    await first.disconnect()
    await broker.produce('orders', ['b', 'c', 'd'])
    await broker.clock.advance('2h')
    const expected = {
      kind: 'records-deleted',
      summary: 'Up to 3 records of topic orders were deleted before group billing read them.',
    }
    t.match(await onlyFinding(t, broker), expected)
    await broker.produce('orders', ['e'])
    await consume(t, kafka, 'orders')
    await broker.waitForNoLag('billing')
    t.match(await onlyFinding(t, broker), expected)
  },
)

t.test(
  'if a consumer keeps crashing at the same record, the health checks report its group as stuck throughout the restarts',
  async (t) => {
    const { broker, kafka } = await start(t, { orders: {} })
    await broker.produce('orders', ['ok', 'bad', 'ok'])
    const eachMessage = async ({ message }: { message: { value: Buffer | null } }) => {
      if (String(message.value) === 'bad') throw new Error('cannot parse')
    }
    let [crashes, mayRestart] = [0, true]
    const restartOnFailure = async (error: Error) => {
      // Count only the crashes that the bad record causes. With `retries: 1`, the consumer can also crash while it is
      // joining the group.
      if (!error.message.includes('cannot parse')) return true
      crashes++
      return mayRestart
    }
    const retry = { retries: 1, initialRetryTime: 30, maxRetryTime: 30, restartOnFailure }
    await consume(t, kafka, 'orders', { eachMessage, retry })
    await until(() => crashes >= 3)
    await broker.clock.advance('15m', KEEP_SESSIONS)
    await findingOf(broker, 'group-stuck')
    const seen = new Set<string>()
    for (const last = crashes + 3; crashes < last; await setImmediate()) seen.add((await kindsOf(broker)).join())
    t.same([...seen], ['group-stuck'])
    mayRestart = false
    const before = crashes
    await until(() => crashes > before)
    t.same(await kindsOf(broker), ['group-stuck'], 'the finding stays while the group has no member')
    await broker.clock.advance('2m')
    t.same(await kindsOf(broker), [], 'the finding ends when the consumer stays away')
  },
)

t.test(
  'the health checks report a group as stuck after 15 minutes without progress, and replacing its consumer does not restart the 15 minutes',
  async (t) => {
    const { broker, kafka } = await start(t, { orders: {} })
    await broker.produce('orders', ['a', 'b'])
    const first = await consume(t, kafka, 'orders', { heartbeatInterval: 20_000 })
    await broker.waitForNoLag('billing')
    first.pause([{ topic: 'orders' }])
    await first.commitOffsets([{ topic: 'orders', partition: 0, offset: '1' }])
    await broker.clock.advance('15m', KEEP_SESSIONS)
    await first.disconnect()
    await consume(t, kafka, 'orders', { eachMessage: () => Promise.reject(new Error('bad')), retry: { retries: 1000 } })
    t.same(await kindsOf(broker), ['group-stuck'])
  },
)
