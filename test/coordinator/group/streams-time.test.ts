import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { tasksOf } from '../../api/streams-commands.ts'
import { Harness } from './harness.ts'
import { beat, described } from './streams-client.ts'

const config = { 'group.streams.assignment.interval.ms': 0, 'group.streams.initial.rebalance.delay.ms': 0 }
const owning = (active: string) => ({ activeTasks: tasksOf(active), standbyTasks: [], warmupTasks: [] })
const memberIds = (g: Harness) => described(g).members.map(({ memberId }) => memberId)

t.test(
  'a joining member gets no tasks until the initial rebalance delay and the minimum interval between two assignments have passed',
  async (t) => {
    const g = await Harness.start()
    const delayed = (statusDetail: RegExp) => [{ statusCode: 5, statusDetail }]
    t.match(await beat(g, 'a', 0), { memberEpoch: 1, status: delayed(/initial rebalance delay/) })
    await g.time.run(2999)
    await beat(g, 'b', 0)
    t.match(described(g), { groupState: 'Assigning', groupEpoch: 3, assignmentEpoch: 1 })
    await g.time.run(1)
    t.same((await beat(g, 'a', 1)).activeTasks, tasksOf('0:0,2'))
    t.match(await beat(g, 'c', 0), { memberEpoch: 3, status: delayed(/assignment interval/) })
    await g.time.run(1000)
    const { memberEpoch, status } = await beat(g, 'c', 3)
    t.same([memberEpoch, status], [4, []])
  },
)

t.test(
  'after a coordinator restart, a streams group is restored unchanged, and a member that sends no heartbeats still expires',
  async (t) => {
    const first = await Harness.start({ config })
    await beat(first, 'a', 0, { instanceId: 'i' })
    await beat(first, 'b', 0)
    await beat(first, 'a', 2, { instanceId: 'i' })
    const before = described(first)
    const g = await first.restart({ config })
    t.strictSame(described(g), before)
    await beat(g, 'a', 2, owning('0:0,1'))
    t.equal(described(g).groupEpoch, 3, 'no rebalance')
    await g.time.run(44_000)
    await beat(g, 'a', 3)
    await g.time.run(1000)
    t.same(memberIds(g), ['a'])
    t.has(g.events.at(-1), { reason: 'member b sent no heartbeat for 45000 ms', isLate: true })
  },
)

t.test('a static member can join again if its join response was lost or if it was fenced', async (t) => {
  const g = await Harness.start({ config })
  const instanceId = 'pod-0'
  const joined = { errorCode: ErrorCode.NONE, memberEpoch: 2, activeTasks: tasksOf('0:0,1,2') }
  await beat(g, 'a', 0, { instanceId })
  t.match(await beat(g, 'a', 0, { instanceId }), joined)
  t.match(await beat(g, 'a', 9, { instanceId }), { errorCode: ErrorCode.FENCED_MEMBER_EPOCH })
  t.match(await beat(g, 'a', 0, { instanceId }), joined)
  t.match(await beat(g, 'b', 0, { instanceId }), { errorCode: ErrorCode.UNRELEASED_INSTANCE_ID })
})

t.test(
  'if the removal of an expired member is appended but later fails to commit, the coordinator retries the removal',
  async (t) => {
    const g = await Harness.start({ config })
    await beat(g, 'a', 0)
    g.log.isHeld = true
    await g.time.run(47_000)
    g.log.isHeld = false
    g.log.rejectNext(ErrorCode.NOT_ENOUGH_REPLICAS)
    await g.time.run(0)
    t.same(memberIds(g), ['a'])
    await g.time.run(1000)
    t.same(memberIds(g), [])
  },
)

t.test(
  'a member gets a new epoch when it confirms that it has given up a revoked task, even if the coordinator then revokes another task',
  async (t) => {
    const g = await Harness.start({ config })
    await beat(g, 'a', 0)
    await beat(g, 'b', 0)
    const first = await beat(g, 'a', 2)
    t.same([first.memberEpoch, first.activeTasks], [2, tasksOf('0:0,1')])
    await beat(g, 'c', 0)
    const second = await beat(g, 'a', 2, owning('0:0,1'))
    t.same([second.memberEpoch, second.activeTasks], [3, tasksOf('0:0')])
  },
)

t.test('a member that keeps a revoked task is removed after its rebalance timeout', async (t) => {
  const g = await Harness.start({ config })
  await beat(g, 'a', 0, { rebalanceTimeoutMs: 20_000 })
  await beat(g, 'b', 0)
  await beat(g, 'a', 2)
  await g.time.run(19_999)
  t.equal((await beat(g, 'a', 2, owning('0:0,1,2'))).errorCode, ErrorCode.NONE)
  await g.time.run(1)
  t.same((await beat(g, 'b', 3)).activeTasks, tasksOf('0:0,1,2'))
  t.equal((await beat(g, 'a', 2)).errorCode, ErrorCode.UNKNOWN_MEMBER_ID)
})

t.test(
  'if the heartbeat response that assigns tasks to a member is lost, the next heartbeat response repeats the assignment',
  async (t) => {
    const g = await Harness.start({ config })
    await beat(g, 'a', 0)
    await beat(g, 'b', 0)
    await beat(g, 'a', -1)
    await beat(g, 'b', 3)
    t.match(await beat(g, 'b', 3, owning('')), { memberEpoch: 4, activeTasks: tasksOf('0:0,1,2') })
    t.notOk((await beat(g, 'b', 4, owning('0:0,1,2'))).activeTasks)
  },
)

t.test('a member that has missed the loss of a task which it had yet to start gets its assignment again', async (t) => {
  const g = await Harness.start({ config })
  const { memberEpoch } = await beat(g, 'a', 0)
  await beat(g, 'b', 0)
  const { activeTasks } = await beat(g, 'a', memberEpoch, owning(''))
  t.notSame(activeTasks, tasksOf('0:0,1,2'))
  t.same((await beat(g, 'a', memberEpoch, { ...owning(''), activeTasks })).activeTasks, activeTasks)
})

t.test(
  'if the write to __consumer_offsets fails when the first member joins a streams group, neither the group nor its topology is created',
  async (t) => {
    const g = await Harness.start({ config })
    g.log.failNext = ErrorCode.NOT_ENOUGH_REPLICAS
    t.equal((await beat(g, 'a', 0)).errorCode, ErrorCode.COORDINATOR_NOT_AVAILABLE)
    t.equal(described(g).errorCode, ErrorCode.GROUP_ID_NOT_FOUND)
    t.same((await beat(g, 'b', 0, {}, '0:payments')).activeTasks, tasksOf('0:0'))
  },
)

t.test(
  'the shutdownApplication flag of a member that joins a streams group has no effect if the join cannot be written to __consumer_offsets',
  async (t) => {
    const g = await Harness.start({ config })
    await beat(g, 'a', 0)
    await beat(g, 'a', -1)
    const clientTags = Array.from({ length: 40 }, (_, i) => ({ key: `${i}`, value: 'x'.repeat(30_000) }))
    const taskOffsets = [{ subtopologyId: '0', partition: 0, offset: 5n }]
    const { errorCode } = await beat(g, 'b', 0, { clientTags, taskOffsets, shutdownApplication: true })
    t.equal(errorCode, ErrorCode.UNKNOWN_SERVER_ERROR)
    t.same((await beat(g, 'b', 0)).status, [])
    t.same(described(g).members[0]!.taskOffsets, [])
  },
)

t.test(
  'a transactional offset commit with an old member epoch is accepted only for tasks that the member has owned ever since that epoch',
  async (t) => {
    const g = await Harness.start({ config })
    await beat(g, 'a', 0)
    await beat(g, 'b', 0)
    await beat(g, 'a', 2, owning('0:0,1'))
    const commit = async (version: number, partitionIndex: number) => {
      const topics = [{ name: 'orders', partitions: [{ partitionIndex, committedOffset: 5, committedMetadata: '' }] }]
      return g.now(g.commitInTransaction(version, { memberId: 'a', generationIdOrMemberEpoch: 2, topics }))
    }
    t.match(await commit(5, 1), [{ errorCode: ErrorCode.NONE }])
    t.match(await commit(5, 2), [{ errorCode: ErrorCode.ILLEGAL_GENERATION }])
  },
)

t.test('the state filter of ListGroups accepts both NotReady and not_ready', async (t) => {
  const g = await Harness.start({ config })
  await beat(g, 'a', 0, {}, '0:missing')
  for (const state of ['NotReady', 'not_ready']) {
    t.match(await g.now(g.list(5, { statesFilter: [state], typesFilter: ['Streams'] })), { groups: [{ groupId: 'g' }] })
  }
})

t.test(
  'the first assignment of a streams group includes partitions that were added to a topic during the initial rebalance delay',
  async (t) => {
    const g = await Harness.start()
    await beat(g, 'a', 0)
    g.setTopic('orders', 5)
    await g.time.run(3000)
    t.match(described(g), { groupEpoch: 2, assignmentEpoch: 1 })
    const { memberEpoch, activeTasks } = await beat(g, 'a', 1)
    t.same([memberEpoch, activeTasks], [3, tasksOf('0:0,1,2,3,4')])
  },
)
