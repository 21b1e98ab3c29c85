import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { decodeAssignment, encodeAssignment } from '../../../src/coordinator/group/consumer/embedded-protocol.ts'
import { Harness, ORDERS_ID, subscription } from './harness.ts'

const ALL = { topicPartitions: [{ topicId: ORDERS_ID, partitions: [0, 1, 2] }] }
const UPGRADE_ONLY = { 'group.consumer.migration.policy': 'upgrade' }

const assignmentOf = (partitions: number[]): Buffer =>
  encodeAssignment({ topicNameOf: () => 'orders' } as never, new Map([[ORDERS_ID, partitions]]), subscription())

/** Starts a stable classic group of static members, with the partitions of each instance. */
async function classicGroup(owners: Record<string, number[]>, config = {}) {
  const g = await Harness.start({ config: { 'group.initial.rebalance.delay.ms': 1, ...config } })
  const instances = Object.keys(owners)
  const joins = instances.map((groupInstanceId) => g.join(5, { groupInstanceId }))
  await g.time.run(10)
  const ids = joins.map(({ value }) => value!.memberId)
  const assignments = ids.map((memberId, i) => ({ memberId, assignment: assignmentOf(owners[instances[i]!]!) }))
  for (const memberId of ids) await g.now(g.sync(3, { memberId, assignments }))
  return { g, ids }
}

/** Lets a classic member send a heartbeat, and join again if it is told to. Returns its new partitions, if any. */
async function follow(g: Harness, member: { memberId: string; generationId: number }) {
  if ((await g.now(g.heartbeat(3, member)))!.errorCode === ErrorCode.NONE) return undefined
  member.generationId = (await g.now(g.join(5, { memberId: member.memberId })))!.generationId
  const { assignment } = (await g.now(g.sync(3, member)))!
  return decodeAssignment(assignment)!.assignedPartitions.flatMap(({ partitions }) => partitions)
}

/** Returns a consumer group whose member of the consumer protocol has left, and its classic member. */
async function afterLastNewMember() {
  const { g, ids } = await classicGroup({ a: [0, 1], b: [2] }, UPGRADE_ONLY)
  await g.now(g.beat('new', 0, { instanceId: 'b' }))
  await g.now(g.beat('new', -1, { instanceId: 'b' }))
  return { g, member: { memberId: ids[0]!, generationId: 1 } }
}

t.test('a static member that restarts with the consumer protocol causes no rebalance of a stable group', async (t) => {
  const { g, ids } = await classicGroup({ a: [0, 1], b: [2] })
  t.match(await g.now(g.beat('new', 0, { instanceId: 'b' })), { memberEpoch: 1 })
  t.equal(await follow(g, { memberId: ids[0]!, generationId: 1 }), undefined)
})

t.test('an upgrade during a rebalance assigns the partitions of the member that has left', async (t) => {
  const { g } = await classicGroup({ a: [0, 1], b: [2] })
  await g.now(g.leave(3, { members: [{ memberId: '', groupInstanceId: 'b' }] }))
  t.same((await g.now(g.beat('new', 0, { instanceId: 'a' })))!.assignment, ALL)
})

t.test('an upgrade during a rebalance gives partitions to the member that has joined', async (t) => {
  const { g } = await classicGroup({ a: [0, 1, 2] })
  g.join(5, { groupInstanceId: 'b' })
  await g.time.settle()
  await g.now(g.beat('new', 0, { instanceId: 'a' }))
  const { members } = g.coordinator.consumers.describe('g')
  t.same(members.map(({ targetAssignment }) => targetAssignment.topicPartitions.length).sort(), [1, 1])
})

t.test('an upgrade assigns the new partitions that the classic leader has not noticed', async (t) => {
  const { g } = await classicGroup({ a: [0, 1] })
  t.same((await g.now(g.beat('new', 0, { instanceId: 'a' })))!.assignment, ALL)
})

t.test('a classic member gets the partitions of the last member of the consumer protocol', async (t) => {
  const { g, member } = await afterLastNewMember()
  t.same(await follow(g, member), [0, 1, 2])
  t.equal(await follow(g, member), undefined)
})

t.test('a classic member alone in a consumer group gets new partitions, after the assignment interval', async (t) => {
  const { g, member } = await afterLastNewMember()
  await follow(g, member)
  g.setTopic('orders', 4)
  t.equal(await follow(g, member), undefined)
  await g.time.run(1000)
  t.same(await follow(g, member), [0, 1, 2, 3])
})

t.test('the rebalance of a group that is classic again goes on at its next coordinator', async (t) => {
  const { g, ids } = await classicGroup({ a: [0, 1], b: [2] })
  const { memberEpoch } = (await g.now(g.beat('new', 0, { instanceId: 'b' })))!
  await g.now(g.beat('new', -1, { instanceId: 'b' }))
  const member = { memberId: ids[0]!, generationId: memberEpoch }
  const next = await g.restart()
  t.match(await next.now(next.heartbeat(3, member)), { errorCode: ErrorCode.REBALANCE_IN_PROGRESS })
  member.generationId = (await next.now(next.join(5, { memberId: member.memberId })))!.generationId
  const assignments = [{ memberId: member.memberId, assignment: assignmentOf([0, 1, 2]) }]
  await next.now(next.sync(3, { ...member, assignments }))
  t.equal(await follow(await next.restart(), member), undefined, 'once')
})

t.test('a group that is classic again without a rebalance stays stable at its next coordinator', async (t) => {
  const { g, ids } = await classicGroup({ a: [0, 1], b: [2] })
  const { memberEpoch } = (await g.now(g.beat('new', 0, { instanceId: 'b' })))!
  await g.now(g.beat('new', -2, { instanceId: 'b' }))
  await g.now(g.join(5, { groupInstanceId: 'b' }))
  const next = await g.restart()
  t.equal(await follow(next, { memberId: ids[0]!, generationId: memberEpoch }), undefined)
})

t.test('a classic group whose leader has left out a partition stays stable at its next coordinator', async (t) => {
  const { g, ids } = await classicGroup({ a: [0, 1] })
  t.equal(await follow(await g.restart(), { memberId: ids[0]!, generationId: 1 }), undefined)
})
