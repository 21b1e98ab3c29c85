import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { Harness, subscription, summaryOf } from './harness.ts'

/** Returns a Stable group with two static members, of which the first leads. */
async function pair() {
  const g = await Harness.start()
  const a = g.join(9, { groupInstanceId: 'a' }, 'one')
  const b = g.join(9, { groupInstanceId: 'b' }, 'two')
  await g.time.run(0)
  const [idA, idB] = [a.value!.memberId, b.value!.memberId]
  g.sync(5, { memberId: idB, groupInstanceId: 'b' })
  const assignments = [
    { memberId: idA, assignment: Buffer.from('A') },
    { memberId: idB, assignment: Buffer.from('B') },
  ]
  g.sync(5, { memberId: idA, groupInstanceId: 'a', assignments })
  await g.time.settle()
  g.newRecords()
  return { g, idA, idB }
}

t.test('a static follower that restarts gets a new member id without a rebalance', async (t) => {
  const { g, idA, idB } = await pair()
  await g.time.run(5000)
  const back = await g.now(g.join(9, { groupInstanceId: 'b' }, 'two'))
  t.match(back, { errorCode: 0, generationId: 1, leader: idA, skipAssignment: false, members: [] })
  t.match(back!.memberId, /^b-/)
  t.not(back!.memberId, idB)
  t.same(g.newRecords().map(summaryOf), ['group g gen=1 type=consumer [one:A,two:B]'])
  t.match(await g.now(g.sync(5, { memberId: back!.memberId, groupInstanceId: 'b' })), { assignment: Buffer.from('B') })
  t.match(await g.now(g.heartbeat(4, { memberId: back!.memberId, groupInstanceId: 'b' })), { errorCode: 0 })
  t.match(await g.now(g.heartbeat(4, { memberId: idB, groupInstanceId: 'b' })), {
    errorCode: ErrorCode.FENCED_INSTANCE_ID,
  })
})

t.test(
  'when a static leader restarts, JoinGroup v9 tells it to skip the assignment, whereas older versions answer it as if it were a follower',
  async (t) => {
    const { g, idA } = await pair()
    const v9 = (await g.now(g.join(9, { groupInstanceId: 'a' })))!
    t.match(v9, { errorCode: 0, generationId: 1, leader: v9.memberId, skipAssignment: true, members: [{}, {}] })
    const v8 = (await g.now(g.join(8, { groupInstanceId: 'a' })))!
    t.match(v8, { errorCode: 0, generationId: 1, leader: v9.memberId, skipAssignment: false, members: [] })
    t.not(v8.memberId, v9.memberId)
    t.not(v9.memberId, idA)
  },
)

t.test(
  'when a static member restarts and gets a new member id, the waiting JoinGroup of its former member id fails with FENCED_INSTANCE_ID',
  async (t) => {
    const g = await Harness.start({ config: { 'group.initial.rebalance.delay.ms': 1000 } })
    const parked = g.join(9, { groupInstanceId: 'a' })
    await g.time.settle()
    const taken = g.join(9, { groupInstanceId: 'a' })
    t.match(await g.now(parked), { errorCode: ErrorCode.FENCED_INSTANCE_ID })
    await g.time.run(2000)
    t.match(taken.value, { errorCode: 0, generationId: 1, leader: taken.value!.memberId })
  },
)

t.test('a static member that restarts during CompletingRebalance starts a new rebalance', async (t) => {
  const g = await Harness.start()
  const a = g.join(9, { groupInstanceId: 'a' })
  const b = g.join(9, { groupInstanceId: 'b' })
  await g.time.run(0)
  const parked = g.sync(5, { memberId: b.value!.memberId, groupInstanceId: 'b' })
  const back = g.join(9, { groupInstanceId: 'b' })
  t.match(await g.now(parked), { errorCode: ErrorCode.FENCED_INSTANCE_ID })
  t.equal(back.value, undefined)
  g.join(9, { groupInstanceId: 'a', memberId: a.value!.memberId })
  t.match(await g.now(back), { errorCode: 0, generationId: 2, leader: a.value!.memberId })
})

t.test(
  'a static member can change its list of protocols only if the new list has a protocol that all other members support',
  async (t) => {
    const { g } = await pair()
    const metadata = subscription('orders')
    const back = g.join(9, {
      groupInstanceId: 'b',
      protocols: [
        { name: 'sticky', metadata },
        { name: 'range', metadata },
      ],
    })
    t.match(await g.now(back), { errorCode: 0, generationId: 1 }, 'the other member does not know sticky')
    const stickyOnly = g.join(9, { groupInstanceId: 'b', protocols: [{ name: 'sticky', metadata }] })
    t.match(await g.now(stickyOnly), { errorCode: ErrorCode.INCONSISTENT_GROUP_PROTOCOL })
  },
)

t.test('a static member keeps its former member id if the new member id cannot be written', async (t) => {
  const { g, idB } = await pair()
  g.log.failNext = ErrorCode.NOT_ENOUGH_REPLICAS
  t.match(await g.now(g.join(9, { groupInstanceId: 'b' })), { errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE })
  t.match(await g.now(g.heartbeat(4, { memberId: idB, groupInstanceId: 'b' })), { errorCode: 0 })
})

t.test('a request is refused if its group instance id does not belong to its member id', async (t) => {
  const { g, idA, idB } = await pair()
  t.match(await g.now(g.join(9, { memberId: idA, groupInstanceId: 'b' })), { errorCode: ErrorCode.FENCED_INSTANCE_ID })
  t.match(await g.now(g.join(9, { memberId: idA, groupInstanceId: 'c' })), { errorCode: ErrorCode.UNKNOWN_MEMBER_ID })
  t.match(await g.now(g.sync(5, { memberId: idA, groupInstanceId: 'b' })), { errorCode: ErrorCode.FENCED_INSTANCE_ID })
  const partitions = [{ partitionIndex: 0, committedOffset: 1, committedMetadata: null }]
  const commit = { groupId: 'g', generationIdOrMemberEpoch: 1, topics: [{ name: 'orders', partitions }] }
  t.match(await g.now(g.commit(7, { ...commit, memberId: idB, groupInstanceId: 'a' })), {
    topics: [{ partitions: [{ errorCode: ErrorCode.FENCED_INSTANCE_ID }] }],
  })
})

t.test('an admin client removes a static member by its instance id', async (t) => {
  const { g, idA, idB } = await pair()
  const members = [
    { memberId: '', groupInstanceId: 'b' },
    { memberId: '', groupInstanceId: 'unknown' },
    { memberId: idA, groupInstanceId: 'b' },
    { memberId: 'stranger', groupInstanceId: null },
  ]
  t.same((await g.now(g.leave(5, { members })))!.members, [
    { memberId: '', groupInstanceId: 'b', errorCode: ErrorCode.NONE },
    { memberId: '', groupInstanceId: 'unknown', errorCode: ErrorCode.UNKNOWN_MEMBER_ID },
    { memberId: idA, groupInstanceId: 'b', errorCode: ErrorCode.UNKNOWN_MEMBER_ID },
    { memberId: 'stranger', groupInstanceId: null, errorCode: ErrorCode.UNKNOWN_MEMBER_ID },
  ])
  t.match(await g.now(g.heartbeat(4, { memberId: idB })), { errorCode: ErrorCode.UNKNOWN_MEMBER_ID })
  t.match(await g.now(g.heartbeat(4, { memberId: idA })), { errorCode: ErrorCode.REBALANCE_IN_PROGRESS })
})
