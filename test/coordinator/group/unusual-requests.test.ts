import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { commitOf, Harness, subscription } from './harness.ts'

t.test('a follower that joins again starts a rebalance exactly if its protocols have changed', async (t) => {
  const range = { name: 'range', metadata: subscription('orders') }
  for (const [protocols, expected] of [
    [[range], ErrorCode.NONE],
    [[range, { ...range, name: 'sticky' }], ErrorCode.REBALANCE_IN_PROGRESS],
    [[{ ...range, metadata: subscription('payments') }], ErrorCode.REBALANCE_IN_PROGRESS],
  ] as const) {
    const g = await Harness.start()
    const { ids, generationId } = await g.stable('a', 'b')
    await g.now(g.join(3, { memberId: ids[1]!, protocols: [...protocols] }, 'b'))
    t.equal((await g.now(g.heartbeat(2, { memberId: ids[0]!, generationId })))?.errorCode, expected)
  }
})

t.test('a group of Kafka Connect is not read as a group of consumers, even if its metadata looks alike', async (t) => {
  const g = await Harness.start({
    config: { 'offsets.retention.minutes': 1, 'offsets.retention.check.interval.ms': 10_000 },
  })
  const joined = g.join(3, { protocolType: 'connect', sessionTimeoutMs: 300_000 })
  await g.time.run(0)
  const { memberId } = joined.value!
  await g.now(g.sync(2, { memberId }))
  t.match(await g.now(g.beat('a', 0)), { errorCode: ErrorCode.GROUP_ID_NOT_FOUND, errorMessage: /embedded protocol/ })
  const topics = [{ name: 'payments', partitions: [commitOf(0, 5)] }]
  await g.now(g.commit(8, { groupId: 'g', memberId, generationIdOrMemberEpoch: 1, topics }))
  t.match(g.newRecords().at(-1), { type: 'offset' })
  await g.time.run(120_000)
  t.strictSame(g.newRecords(), [], 'no offset expires for lack of a subscription')
})

t.test('LeaveGroup for strangers does not disturb a consumer group', async (t) => {
  const g = await Harness.start()
  await g.now(g.beat('a', 0))
  g.newRecords()
  const left = await g.now(g.leave(4, { members: [{ memberId: 'stranger', groupInstanceId: null }] }))
  t.match(left, { members: [{ errorCode: ErrorCode.UNKNOWN_MEMBER_ID }] })
  t.strictSame(g.newRecords(), [])
})

t.test('a group with an expensive regular expression need not wait for a search that has ended', async (t) => {
  const g = await Harness.start()
  for (const groupId of ['g', 'h']) {
    g.beat('a', 0, {
      groupId,
      subscribedTopicNames: null,
      subscribedTopicRegex: `orders|${groupId}{1000}x{1000}y{1000}`,
    })
    await g.time.run(100)
    t.ok(
      g.newRecords().some((record) => 'regex' in record),
      groupId,
    )
  }
})

t.test('an offset committed after a restart wins over that of an older open transaction', async (t) => {
  const topics = (offset: number) => [{ name: 'orders', partitions: [commitOf(0, offset)] }]
  const first = await Harness.start()
  for (const offset of [1, 2, 3]) await first.now(first.commitInTransaction(3, { topics: topics(offset) }))
  const g = await first.restart()
  await g.now(g.commit(8, { groupId: 'g', topics: topics(9) }))
  await g.now(g.endTransaction(true))
  const fetched = await g.now(g.fetch(7, { groupId: 'g', topics: null }))
  t.match(fetched, { topics: [{ partitions: [{ committedOffset: 9 }] }] })
})

t.test('a settled member that switches to a regular expression without matches starts a group epoch', async (t) => {
  const g = await Harness.start({ config: { 'group.consumer.assignment.interval.ms': 0 } })
  let epoch = 0
  const beat = async (subscribedTopicRegex: string) => {
    epoch = (await g.now(g.beat('a', epoch, { subscribedTopicNames: null, subscribedTopicRegex })))!.memberEpoch
    await g.time.run(11_000)
  }
  await beat('orders')
  await beat('orders')
  const { groupEpoch } = g.coordinator.consumers.describe('g')
  await beat('nothing')
  t.equal(g.coordinator.consumers.describe('g').groupEpoch, groupEpoch + 1)
})
