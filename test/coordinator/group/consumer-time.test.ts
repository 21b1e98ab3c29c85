import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { writeBatchCrc } from '../../../protocol/records/batch.ts'
import { Harness, ORDERS_ID } from './harness.ts'

const config = { 'group.consumer.assignment.interval.ms': 0 }
const orders = (...partitions: number[]) => [{ topicId: ORDERS_ID, partitions }]
const memberIds = (g: Harness) => g.coordinator.consumers.describe('g').members.map(({ memberId }) => memberId)

t.test(
  'a member that stops sending heartbeats is removed after the session timeout, even if the coordinator has changed',
  async (t) => {
    const first = await Harness.start({ config })
    await first.now(first.beat('a', 0))
    await first.time.run(30_000)
    const g = await first.restart({ config })
    await g.time.run(44_999)
    t.same(memberIds(g), ['a'])
    g.log.failNext = ErrorCode.NOT_ENOUGH_REPLICAS
    await g.time.run(1)
    t.same(memberIds(g), ['a'], 'the removal could not be written')
    await g.time.run(500)
    t.same(memberIds(g), [], 'it is tried again')
    t.has(g.events.at(-1), { reason: 'member a sent no heartbeat for 45000 ms', isLate: true })
  },
)

t.test('a member that keeps revoked partitions is removed after its rebalance timeout', async (t) => {
  const g = await Harness.start({ config })
  await g.now(g.beat('a', 0))
  await g.now(g.beat('b', 0))
  t.match(await g.now(g.beat('a', 2)), { memberEpoch: 2, assignment: { topicPartitions: orders(0, 1) } })
  await g.time.run(19_999)
  t.match(await g.now(g.beat('a', 2, { topicPartitions: orders(0, 1, 2) })), { errorCode: ErrorCode.NONE })
  await g.time.run(1)
  t.match(await g.now(g.beat('b', 3)), { memberEpoch: 4, assignment: { topicPartitions: orders(0, 1, 2) } })
  t.match(await g.now(g.beat('a', 2)), { errorCode: ErrorCode.UNKNOWN_MEMBER_ID })
})

t.test(
  'if the target assignment returns a partition to a member that is still revoking it, the member regains the partition after finishing the revocation',
  async (t) => {
    const g = await Harness.start({ config })
    await g.now(g.beat('a', 0))
    await g.now(g.beat('b', 0))
    t.same((await g.now(g.beat('a', 2)))?.assignment, { topicPartitions: orders(0, 1) })
    await g.now(g.beat('b', -1))
    const confirmed = await g.now(g.beat('a', 2, { topicPartitions: orders(0, 1) }))
    t.same([confirmed?.memberEpoch, confirmed?.assignment], [4, { topicPartitions: orders(0, 1, 2) }])
  },
)

t.test('one new target assignment covers all members that join within the same assignment interval', async (t) => {
  const g = await Harness.start()
  for (const memberId of ['a', 'b', 'c']) await g.now(g.beat(memberId, 0))
  t.match(g.coordinator.consumers.describe('g'), { groupState: 'Assigning', groupEpoch: 4, assignmentEpoch: 2 })
  await g.time.run(1000)
  await g.now(g.beat('b', 2))
  t.match(g.coordinator.consumers.describe('g'), { groupState: 'Reconciling', assignmentEpoch: 4 })
})

t.test('a static member can join again after a lost response, and after it was fenced', async (t) => {
  const g = await Harness.start({ config })
  const instanceId = 'pod-0'
  const joined = { errorCode: ErrorCode.NONE, memberEpoch: 2, assignment: { topicPartitions: orders(0, 1, 2) } }
  await g.now(g.beat('a', 0, { instanceId }))
  t.match(await g.now(g.beat('a', 0, { instanceId })), joined)
  t.match(await g.now(g.beat('a', 9, { instanceId })), { errorCode: ErrorCode.FENCED_MEMBER_EPOCH })
  t.match(await g.now(g.beat('a', 0, { instanceId })), joined)
  t.match(await g.now(g.beat('b', 0, { instanceId })), { errorCode: ErrorCode.UNRELEASED_INSTANCE_ID })
})

t.test('a heartbeat interval in the group config is capped at the maximum that the broker allows', async (t) => {
  const g = await Harness.start()
  g.groupConfigs.set('consumer.heartbeat.interval.ms', '99000')
  t.equal((await g.now(g.beat('a', 0)))?.heartbeatIntervalMs, 15_000)
})

t.test('a regular expression matches only topics that the member may describe', async (t) => {
  const g = await Harness.start({ config })
  const subscription = { subscribedTopicNames: null, subscribedTopicRegex: '.*' }
  g.beat('a', 0, subscription, (topic) => topic === 'orders')
  await g.time.run(0)
  t.same((await g.now(g.beat('a', 1)))?.assignment, { topicPartitions: orders(0, 1, 2) })
  const huge = { subscribedTopicRegex: `(${'a?'.repeat(500)}){1000}` }
  t.match(await g.now(g.beat('a', 2, huge)), { errorCode: ErrorCode.INVALID_REGULAR_EXPRESSION })
  t.match(await g.now(g.beat('a', 2)), { errorCode: ErrorCode.NONE, memberEpoch: 2 }, 'the group goes on')
})

t.test('a stored regular expression that does not compile matches nothing, and the others still match', async (t) => {
  const first = await Harness.start({ config })
  await first.now(first.beat('a', 0, { subscribedTopicNames: null, subscribedTopicRegex: '(stored)' }))
  for (const batch of first.log.batches.get(0)!) {
    batch.write(batch.toString('latin1').replaceAll('(stored)', '(stored('), 'latin1')
    writeBatchCrc(batch, 0, batch.length)
  }
  const g = await first.restart({ config })
  const joined = await g.now(g.beat('b', 0, { subscribedTopicNames: null, subscribedTopicRegex: 'ord.*' }))
  await g.time.run(0)
  t.same((await g.now(g.beat('b', joined!.memberEpoch)))?.assignment, { topicPartitions: orders(0, 1, 2) })
  t.match(g.coordinator.consumers.describe('g').members, [
    { memberId: 'a', subscribedTopicRegex: '(stored(', assignment: { topicPartitions: { length: 0 } } },
    { memberId: 'b' },
  ])
})

t.test(
  'if a member switches to a regular expression that matches no topic, its partitions go to the other members',
  async (t) => {
    const g = await Harness.start({ config })
    const epochs = new Map<string, number>()
    const beat = async (memberId: string, input = {}) => {
      const answer = await g.now(g.beat(memberId, epochs.get(memberId) ?? 0, { topicPartitions: [], ...input }))
      epochs.set(memberId, answer!.memberEpoch)
    }
    await beat('a', { subscribedTopicNames: null, subscribedTopicRegex: 'orders' })
    await beat('b')
    await beat('a')
    await beat('a', { subscribedTopicRegex: 'nothing' })
    for (const memberId of ['a', 'a', 'b']) await beat(memberId)
    const { members } = g.coordinator.consumers.describe('g')
    t.match(members.find(({ memberId }) => memberId === 'b')?.assignment, { topicPartitions: orders(0, 1, 2) })
  },
)

t.test('a classic group stays classic if its conversion to a consumer group cannot be written', async (t) => {
  const g = await Harness.start({ config })
  const joined = g.join(3, {})
  await g.time.run(0)
  const { memberId } = joined.value!
  await g.now(g.sync(2, { memberId }))
  g.log.failNext = ErrorCode.NOT_ENOUGH_REPLICAS
  t.match(await g.now(g.beat('a', 0)), { errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE })
  t.match(await g.now(g.heartbeat(3, { memberId })), { errorCode: ErrorCode.NONE })
  await g.now(g.beat('a', 0))
  g.log.failNext = ErrorCode.NOT_ENOUGH_REPLICAS
  await g.now(g.beat('a', -1))
  t.same(memberIds(g), [memberId, 'a'], 'and so does the consumer group')
  await g.time.run(10_000)
  t.same(memberIds(g), ['a'], 'the classic member has its own session timeout')
})
