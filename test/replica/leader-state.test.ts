import t from 'tap'
import { laggingMembers } from '../../src/replica/isr/isr.ts'
import { MAX_LAG_MS, registration, setUp } from './stub-partition.ts'

function leaderWith(isr: number[], minIsr = 1) {
  const stub = setUp(minIsr)
  stub.partition.apply(registration({ isr }))
  stub.append(10)
  return { ...stub, state: stub.partition.leaderState! }
}

t.test('a broker that is no longer a replica is no follower, and cannot join the ISR', async (t) => {
  const { partition, follower, state } = leaderWith([1, 2])
  follower(3, 10)
  partition.apply(registration({ replicas: [1, 2], isr: [1, 2], partitionEpoch: 1 }))
  t.same([state.remote(3), state.proposeExpansion(3)], [undefined, undefined])
  t.same(laggingMembers([1, 3], 1, new Map(), { leaderEndOffset: 0, nowMs: 0, maxLagMs: 1 }), [3])
})

t.test('a new leader epoch gives the members of the ISR the whole time to catch up', async (t) => {
  const { partition, world, state } = leaderWith([1, 2, 3])
  world.nowMs += MAX_LAG_MS + 1
  partition.apply(registration({ leaderEpoch: 1, partitionEpoch: 1 }))
  t.equal(state.proposeShrink(), undefined)
})

t.test('no shrink is proposed while another change is pending', async (t) => {
  const { world, state } = leaderWith([1, 2, 3])
  world.nowMs += MAX_LAG_MS + 1
  const first = state.proposeShrink()
  t.same([first?.isr, state.proposeShrink(), state.proposal === first], [[1], undefined, true])
})

t.test('a follower joins the ISR only without records that the leader has deleted', async (t) => {
  for (const [logStartOffset, joins] of [
    [0, false],
    [4, false],
    [5, true],
    [-1, true],
  ] as const) {
    const { log, follower, state } = leaderWith([1, 2])
    log.logStartOffset = 5
    follower(3, 10, { logStartOffset })
    t.equal(state.proposeExpansion(3) !== undefined, joins, `its log starts at ${logStartOffset}`)
  }
})

t.test('a follower that sends no broker epoch can join the ISR', async (t) => {
  const { follower, state } = leaderWith([1, 2])
  follower(3, 10, { brokerEpoch: -1 })
  t.ok(state.proposeExpansion(3))
})

t.test('a broker that has stepped back joins the ISR only where it is needed', async (t) => {
  for (const [isr, joins] of [
    [[1, 2], false],
    [[1], true],
  ] as const) {
    const { world, follower, state } = leaderWith([...isr], 2)
    world.steppedBack = 3
    follower(3, 10)
    t.equal(state.proposeExpansion(3) !== undefined, joins, `beside ${isr}`)
  }
})

t.test("a leader forgets where a follower's copy began only if another broker may have led meanwhile", async (t) => {
  const { partition, state } = leaderWith([1, 2])
  state.remote(3)!.copyBeganAt = { to: 5 } as never
  partition.apply(registration({ leaderEpoch: 1, partitionEpoch: 1 }))
  t.ok(state.remote(3)!.copyBeganAt)
  partition.apply(registration({ leaderEpoch: 3, partitionEpoch: 3 }))
  t.equal(state.remote(3)!.copyBeganAt, undefined)
})

/** A leader that is alone in the ISR with a minimum of 2, so that its high watermark stands still. */
function belowMinimum() {
  const stub = leaderWith([1], 2)
  stub.world.nowMs += MAX_LAG_MS + 1
  return stub
}

t.test('below the minimum, the follower of an idle partition joins the ISR with its first fetch', async (t) => {
  const { follower, state } = belowMinimum()
  follower(2, 10)
  t.same(state.proposeExpansion(2)?.isr, [1, 2])
})

t.test('below the minimum, a follower that keeps pace with a steady writer joins the ISR', async (t) => {
  const { follower, append, world, state } = belowMinimum()
  // Each fetch asks for what the leader had at the fetch before, and finds that there is more.
  for (const fetchOffset of [0, 10]) {
    follower(2, fetchOffset)
    append(10)
    world.nowMs += 100
  }
  t.same(state.proposeExpansion(2)?.isr, [1, 2])
})

t.test('a follower that has passed the high watermark stays out of the ISR while it lags', async (t) => {
  const { follower, world, partition, state } = belowMinimum()
  for (let fetchOffset = 1; fetchOffset < 10; fetchOffset++) {
    follower(2, fetchOffset)
    t.same([partition.highWatermark, state.proposeExpansion(2)], [0, undefined])
    world.nowMs += 100
  }
  follower(2, 10)
  t.same(state.proposeExpansion(2)?.isr, [1, 2])
})
