import t from 'tap'
import { RemoteReplica } from '../../../src/replica/isr/remote-replica.ts'

function follower() {
  const remote = new RemoteReplica(2, 0)
  /** Returns the time at which the follower was last caught up. */
  const fetch = (nowMs: number, fetchOffset: number, leaderEndOffset: number) => {
    remote.update({ nowMs, fetchOffset, leaderEndOffset, logStartOffset: 0, brokerEpoch: 1 })
    return remote.lastCaughtUpMs
  }
  return { remote, fetch }
}

t.test('a follower that has all that the leader had at its previous fetch was caught up then', async (t) => {
  const { fetch } = follower()
  t.equal(fetch(100, 0, 10), 0)
  t.equal(fetch(200, 10, 20), 100)
  t.equal(fetch(300, 19, 30), 100, 'one record less does not suffice')
  t.equal(fetch(400, 35, 40), 300)
  t.equal(fetch(500, 40, 40), 500)
})

t.test('in a new leader epoch, only progress in that epoch counts', async (t) => {
  const inNewEpoch = (caughtUpMs: number) => {
    const one = follower()
    one.fetch(100, 10, 10)
    one.remote.newEpoch(caughtUpMs, 20)
    return one
  }
  t.equal(inNewEpoch(500).remote.lastCaughtUpMs, 500, 'a member of the ISR begins as caught up')
  t.equal(inNewEpoch(-Infinity).fetch(600, 20, 30), -Infinity, 'another follower does not')
  for (const [fetchOffset, caughtUpMs] of [
    [19, 0],
    [20, 500],
  ] as const) {
    const { remote, fetch } = inNewEpoch(500)
    remote.lastCaughtUpMs = 0
    t.equal(fetch(600, fetchOffset, 30), caughtUpMs, `at offset ${fetchOffset}`)
  }
})

t.test('the fetches of a session that pass over a partition still count after that has ended', async (t) => {
  const { remote, fetch } = follower()
  fetch(100, 10, 10)
  remote.beginQuiet({ lastFetchMs: 900, makeDue() {} })
  remote.endQuiet()
  t.same([remote.lastCaughtUpMs, remote.hasFetchedSince(900), remote.hasFetchedSince(901)], [900, true, false])
})
