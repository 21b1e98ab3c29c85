import t from 'tap'
import { ElectionBackoff } from '../../src/raft/election-backoff.ts'
import { QuorumCluster } from '../quorum/cluster.ts'

const config = { 'controller.quorum.election.timeout.ms': 300, 'controller.quorum.retry.backoff.ms': 250 }

for (const [what, slowness] of Object.entries({ disks: { voteSyncMs: 600 }, links: { latencyMs: 350 } })) {
  t.test(`voters whose ${what} are slower than the election timeout elect a leader, and its successor`, async (t) => {
    const cluster = new QuorumCluster({ config })
    Object.assign(cluster, slowness)
    cluster.startAll()
    const first = await cluster.elected()
    first.kill()
    t.not((await cluster.elected()).id, first.id)
  })
}

t.test('the time for votes doubles from the second election on, up to a limit, until there is a leader', async (t) => {
  const backoff = new ElectionBackoff()
  const vote = () => {
    backoff.voting()
    return backoff.factor
  }
  t.same(Array.from({ length: 6 }, vote), [1, 2, 4, 8, 16, 16])
  backoff.reset()
  t.equal(vote(), 1)
})

t.test('late pre-votes double the time once, and voters that are down do not', async (t) => {
  const backoff = new ElectionBackoff()
  backoff.preVoteTimedOut([1, 2, 3])
  backoff.settled(1, false)
  t.equal(backoff.factor, 1)
  for (const id of [2, 3]) backoff.settled(id, true)
  t.equal(backoff.factor, 2)
})
