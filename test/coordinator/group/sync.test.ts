import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { Harness, summaryOf } from './harness.ts'

/** Returns a group with three members in CompletingRebalance. The first member is the leader. */
async function completing(config = {}) {
  const g = await Harness.start({ config })
  const joins = ['a', 'b', 'c'].map((name) => g.join(3, {}, name))
  await g.time.run(0)
  g.newRecords()
  const [leader, b, c] = joins.map(({ value }) => value!.memberId) as [string, string, string]
  return { g, leader, b, c }
}

t.test(
  "group members get their SyncGroup responses only after the group leader's assignment has been committed to __consumer_offsets",
  async (t) => {
    const { g, leader, b, c } = await completing()
    g.log.isHeld = true
    const early = g.sync(5, { memberId: b })
    t.equal(await g.now(early), undefined)
    const assignments = [
      { memberId: leader, assignment: Buffer.from('A') },
      { memberId: b, assignment: Buffer.from('B') },
      { memberId: 'stranger', assignment: Buffer.from('X') },
    ]
    const own = g.sync(5, { memberId: leader, assignments })
    t.equal(await g.now(own), undefined)
    t.match(await g.now(g.describe(5, 'g')), { groups: [{ groupState: 'CompletingRebalance' }] })
    t.same(g.newRecords().map(summaryOf), ['group g gen=1 type=consumer [a:A,b:B,c:]'])
    g.log.commitNext()
    t.match(await g.now(own), {
      errorCode: 0,
      protocolType: 'consumer',
      protocolName: 'range',
      assignment: Buffer.from('A'),
    })
    t.match(early.value, { errorCode: 0, assignment: Buffer.from('B') })
    t.match(await g.now(g.sync(5, { memberId: c })), { errorCode: 0, assignment: Buffer.alloc(0) })
    t.match(await g.now(g.describe(5, 'g')), { groups: [{ groupState: 'Stable' }] })
  },
)

t.test('the group record has the members with their timeouts, subscriptions and assignments', async (t) => {
  const g = await Harness.start()
  const { ids } = await g.stable('a')
  const [record] = g.newRecords().slice(-1)
  t.match(record, {
    type: 'group',
    groupId: 'g',
    value: {
      protocolType: 'consumer',
      generation: 1,
      protocol: 'range',
      leader: ids[0],
      currentStateTimestamp: g.time.wallMs(),
      members: [
        {
          memberId: ids[0],
          groupInstanceId: null,
          clientId: 'a',
          clientHost: '/127.0.0.1',
          rebalanceTimeout: 60_000,
          sessionTimeout: 10_000,
          assignment: Buffer.from('a'),
        },
      ],
    },
  })
})

t.test('SyncGroup checks the member id first, then the generation, and then the protocol', async (t) => {
  const { g, leader, b } = await completing()
  const code = async (version: number, input: object) => (await g.now(g.sync(version, input)))?.errorCode
  t.equal(await code(5, { groupId: '', memberId: b }), ErrorCode.INVALID_GROUP_ID)
  t.equal(await code(5, { memberId: b, protocolType: null }), ErrorCode.INCONSISTENT_GROUP_PROTOCOL)
  t.equal(await code(5, { memberId: b, protocolName: null }), ErrorCode.INCONSISTENT_GROUP_PROTOCOL)
  t.equal(await code(5, { groupId: 'other', memberId: b }), ErrorCode.UNKNOWN_MEMBER_ID)
  t.equal(await code(5, { memberId: 'stranger', generationId: 9 }), ErrorCode.UNKNOWN_MEMBER_ID)
  t.equal(await code(5, { memberId: b, generationId: 9, protocolName: 'x' }), ErrorCode.ILLEGAL_GENERATION)
  t.equal(await code(5, { memberId: b, protocolName: 'x' }), ErrorCode.INCONSISTENT_GROUP_PROTOCOL)
  t.equal(await code(5, { memberId: b, protocolType: 'x' }), ErrorCode.INCONSISTENT_GROUP_PROTOCOL)
  g.join(3, {}, 'd')
  await g.time.settle()
  t.equal(await code(5, { memberId: leader }), ErrorCode.REBALANCE_IN_PROGRESS)
})

t.test('members that do not send SyncGroup within the rebalance timeout are removed', async (t) => {
  const { g, leader, b, c } = await completing()
  g.sync(3, { memberId: leader })
  g.sync(3, { memberId: b })
  await g.time.settle()
  for (let ms = 0; ms < 60_000; ms += 5000) {
    for (const memberId of [leader, b, c]) {
      t.match(await g.now(g.heartbeat(3, { memberId })), { errorCode: 0 })
    }
    await g.time.run(5000)
  }
  t.match(await g.now(g.heartbeat(3, { memberId: c })), { errorCode: ErrorCode.UNKNOWN_MEMBER_ID })
  t.match(await g.now(g.heartbeat(3, { memberId: b })), { errorCode: ErrorCode.REBALANCE_IN_PROGRESS })
})

t.test('a leader that sends no assignment is removed', async (t) => {
  const { g, leader, b, c } = await completing()
  const waiting = [g.sync(3, { memberId: b }), g.sync(3, { memberId: c })]
  for (let ms = 0; ms < 60_000; ms += 5000) {
    t.same([await g.now(waiting[0]!), waiting[1]!.value], [undefined, undefined])
    g.heartbeat(3, { memberId: leader })
    await g.time.run(5000)
  }
  t.match(
    waiting.map(({ value }) => value),
    [{ errorCode: ErrorCode.REBALANCE_IN_PROGRESS }, { errorCode: ErrorCode.REBALANCE_IN_PROGRESS }],
  )
  const again = [g.join(3, { memberId: b }), g.join(3, { memberId: c })]
  t.match(await g.now(again[0]!), { generationId: 2, leader: b, members: [{ memberId: b }, { memberId: c }] })
})

t.test('the group rebalances if the assignment cannot be written', async (t) => {
  const { g, leader, b } = await completing()
  g.log.failNext = ErrorCode.NOT_ENOUGH_REPLICAS
  const follower = g.sync(3, { memberId: b })
  const own = g.sync(3, { memberId: leader, assignments: [{ memberId: b, assignment: Buffer.from('B') }] })
  t.match(await g.now(own), { errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE })
  t.match(follower.value, { errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE, assignment: Buffer.alloc(0) })
  t.match(await g.now(g.describe(5, 'g')), { groups: [{ groupState: 'PreparingRebalance' }] })
  t.match(await g.now(g.heartbeat(3, { memberId: b })), { errorCode: ErrorCode.REBALANCE_IN_PROGRESS })
})

t.test('the group rebalances if the assignment is not committed in time', async (t) => {
  const { g, leader } = await completing()
  g.log.isHeld = true
  const own = g.sync(3, { memberId: leader })
  await g.time.run(5000)
  t.match(own.value, { errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE })
  t.match(await g.now(g.heartbeat(3, { memberId: leader })), { errorCode: ErrorCode.REBALANCE_IN_PROGRESS })
})

t.test(
  'if the record of an assignment is committed only after the next rebalance has started, the outdated assignment does not make the group Stable',
  async (t) => {
    const { g, leader, b, c } = await completing()
    g.log.isHeld = true
    const own = g.sync(3, { memberId: leader, assignments: [{ memberId: b, assignment: Buffer.from('B') }] })
    await g.time.settle()
    g.leave(3, { members: [{ memberId: b }] })
    t.match(await g.now(own), { errorCode: ErrorCode.REBALANCE_IN_PROGRESS })
    const again = g.join(3, { memberId: leader })
    g.join(3, { memberId: c })
    t.match(await g.now(again), { generationId: 2 })
    g.log.commitNext()
    await g.time.settle()
    t.match(await g.now(g.describe(5, 'g')), { groups: [{ groupState: 'CompletingRebalance' }] })
  },
)

t.test(
  'a group assignment that exceeds the maximum batch size of __consumer_offsets is refused with UNKNOWN_SERVER_ERROR',
  async (t) => {
    const { g, leader, b } = await completing()
    const assignments = [{ memberId: b, assignment: Buffer.alloc(1048588) }]
    t.match(await g.now(g.sync(3, { memberId: leader, assignments })), { errorCode: ErrorCode.UNKNOWN_SERVER_ERROR })
  },
)

t.test('a heartbeat needs a known member and the current generation', async (t) => {
  const { g, leader } = await completing()
  const code = async (input: object) => (await g.now(g.heartbeat(4, input)))?.errorCode
  t.equal(await code({ groupId: '', memberId: leader }), ErrorCode.INVALID_GROUP_ID)
  t.equal(await code({ groupId: 'other', memberId: leader }), ErrorCode.UNKNOWN_MEMBER_ID)
  t.equal(await code({ memberId: 'stranger' }), ErrorCode.UNKNOWN_MEMBER_ID)
  t.equal(await code({ memberId: leader, generationId: 7 }), ErrorCode.ILLEGAL_GENERATION)
  t.equal(await code({ memberId: leader }), ErrorCode.NONE)
  g.sync(3, { memberId: leader })
  await g.time.settle()
  t.equal(await code({ memberId: leader }), ErrorCode.NONE)
})

t.test(
  'a member that sends no heartbeat within its session timeout is removed, and the other members rebalance',
  async (t) => {
    const g = await Harness.start()
    const { ids } = await g.stable('a', 'b')
    await g.time.run(6000)
    t.match(await g.now(g.heartbeat(3, { memberId: ids[0]! })), { errorCode: 0 })
    await g.time.run(3999)
    t.match(await g.now(g.heartbeat(3, { memberId: ids[0]! })), { errorCode: 0 })
    await g.time.run(1)
    t.match(await g.now(g.heartbeat(3, { memberId: ids[0]! })), { errorCode: ErrorCode.REBALANCE_IN_PROGRESS })
    t.match(await g.now(g.join(3, { memberId: ids[0]! })), { generationId: 2, members: [{ memberId: ids[0] }] })
  },
)

t.test('members do not expire while their JoinGroup or SyncGroup is waiting for its response', async (t) => {
  const g = await Harness.start()
  const { ids } = await g.stable('a', 'b')
  const parked = g.join(3, { memberId: ids[0]! })
  for (let ms = 0; ms < 50_000; ms += 5000) {
    t.match(await g.now(g.heartbeat(3, { memberId: ids[1]! })), { errorCode: ErrorCode.REBALANCE_IN_PROGRESS })
    await g.time.run(5000)
  }
  t.equal(parked.value, undefined)
  g.join(3, { memberId: ids[1]! })
  t.match(await g.now(parked), { generationId: 2, leader: ids[0], members: [{}, {}] })
  const waits = g.sync(3, { memberId: ids[1]!, generationId: 2 })
  for (let ms = 0; ms < 50_000; ms += 5000) {
    t.match(await g.now(g.heartbeat(3, { memberId: ids[0]!, generationId: 2 })), { errorCode: 0 })
    await g.time.run(5000)
  }
  t.equal(waits.value, undefined)
  g.sync(3, { memberId: ids[0]!, generationId: 2 })
  t.match(await g.now(waits), { errorCode: 0 })
})

t.test('LeaveGroup v0 to v2 removes a single member, and v3 and later can remove several members', async (t) => {
  const g = await Harness.start()
  t.match(await g.now(g.leave(0, { memberId: 'x' })), { errorCode: ErrorCode.UNKNOWN_MEMBER_ID })
  t.match(await g.now(g.leave(3, { members: [{ memberId: 'x' }] })), {
    errorCode: 0,
    members: [{ memberId: 'x', errorCode: ErrorCode.UNKNOWN_MEMBER_ID }],
  })
  t.match(await g.now(g.leave(3, { groupId: '', members: [{ memberId: 'x' }] })), {
    errorCode: ErrorCode.INVALID_GROUP_ID,
  })
  const { ids } = await g.stable('a', 'b')
  const { memberId } = (await g.now(g.join(4, {})))!
  g.newRecords()
  t.match(await g.now(g.leave(1, { memberId: ids[0]! })), { errorCode: 0 })
  t.match(await g.now(g.leave(4, { members: [{ memberId }, { memberId: ids[1]! }] })), {
    errorCode: 0,
    members: [{ errorCode: 0 }, { errorCode: 0 }],
  })
  t.same(g.newRecords().map(summaryOf), ['group g gen=2 type=consumer []'])
  t.equal(g.time.pending, 1, 'only the timer for offset expiry is left')
  t.match(await g.now(g.join(4, { memberId })), { errorCode: ErrorCode.UNKNOWN_MEMBER_ID })
})

t.test(
  'when a member leaves the group, its pending JoinGroup or SyncGroup request fails with UNKNOWN_MEMBER_ID',
  async (t) => {
    const { g, leader, b } = await completing()
    const parked = g.sync(3, { memberId: b })
    await g.time.settle()
    g.leave(3, { members: [{ memberId: b }] })
    t.match(await g.now(parked), { errorCode: ErrorCode.UNKNOWN_MEMBER_ID })
    const join = g.join(3, { memberId: leader })
    await g.time.settle()
    g.leave(3, { members: [{ memberId: leader }] })
    t.match(await g.now(join), { errorCode: ErrorCode.UNKNOWN_MEMBER_ID })
  },
)
