import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { attemptSpreadMs } from '../../src/raft/arithmetic.ts'
import { seedsFor } from '../property-seed.ts'
import { CONFIG, type TestNode } from './cluster.ts'
import { partitionOf, request, vote } from './request-helpers.ts'
import { Simulation } from './simulation.ts'

/**
 * These tests check that a voter starts an election without waiting for the fetch timeout if its leader refuses
 * connections. See docs/adr/0010-early-election-after-a-refused-connection.md.
 */

const SEEDS = 100

function quorum({ seed = 7, count = 3, observers = 0 } = {}): { sim: Simulation; leader: TestNode } {
  const sim = Simulation.of(seed, { count, kraftVersion: 1, observers })
  sim.settle()
  return { sim, leader: sim.leader! }
}

const followersOf = (sim: Simulation): TestNode[] => sim.nodes.filter((node) => node.isUp && !node.leads)

for (const count of [3, 4, 5]) {
  // Scenario F12 in test/scenarios/README.md: the active controller is killed.
  t.test(`${count} voters replace a killed leader within the election timeout`, async (t) => {
    const late: string[] = []
    for (const seed of seedsFor(SEEDS)) {
      const { sim, leader } = quorum({ seed, count })
      sim.run(sim.random.below(1000))
      const atMs = sim.time.monotonicMs()
      leader.crash(leader.log.endOffset)
      sim.until('another leader', () => sim.leader !== undefined)
      const ms = sim.time.monotonicMs() - atMs
      if (ms > CONFIG.electionTimeoutMs) late.push(`seed ${seed}: ${ms} ms`)
    }
    t.same(late, [])
  })
}

// Scenario F12 in test/scenarios/README.md: the active controller is killed.
t.test(
  'if the leader and one follower in a quorum of five are killed, the remaining voters elect a new leader within the election timeout',
  async (t) => {
    const { sim, leader } = quorum({ count: 5 })
    const atMs = sim.time.monotonicMs()
    followersOf(sim)[0]!.crash()
    leader.crash()
    sim.until('another leader', () => sim.leader !== undefined)
    t.ok(sim.time.monotonicMs() - atMs <= CONFIG.electionTimeoutMs)
  },
)

t.test(
  'if the leader stops responding but does not refuse connections, its followers wait for the fetch timeout before they start an election',
  async (t) => {
    const { sim, leader } = quorum()
    sim.isolate(leader.id)
    leader.crash()
    sim.run(CONFIG.fetchTimeoutMs - 600)
    for (const follower of followersOf(sim)) t.equal(follower.raft.leadership.role, 'follower')
  },
)

t.test(
  'if a Fetch fails with a network error, a request timeout or an unsupported version, the follower starts no election before the fetch timeout',
  async (t) => {
    const { sim } = quorum()
    const [follower] = followersOf(sim) as [TestNode]
    for (const error of [ErrorCode.NETWORK_EXCEPTION, ErrorCode.REQUEST_TIMED_OUT, ErrorCode.UNSUPPORTED_VERSION]) {
      follower.refuse(API_KEY.FETCH, error)
      sim.run(2 * attemptSpreadMs(0))
      t.equal(follower.raft.leadership.role, 'follower', `error ${error}`)
    }
  },
)

t.test(
  'a follower does not start an election if the leader refuses one connection but answers the next Fetch',
  async (t) => {
    const { sim, leader } = quorum()
    const { epoch } = leader.raft.leadership
    for (const follower of followersOf(sim)) follower.refuse(API_KEY.FETCH, ErrorCode.BROKER_NOT_AVAILABLE)
    sim.run(60_000)
    t.match(leader.raft.leadership, { role: 'leader', epoch })
    for (const follower of followersOf(sim)) t.match(follower.raft.leadership, { role: 'follower', epoch })
  },
)

t.test(
  'if the leader refuses connections from only one voter, the leader stays in office, and that voter starts fewer than 40 pre-votes per minute',
  async (t) => {
    for (const count of [3, 5]) {
      const { sim, leader } = quorum({ count })
      const { epoch } = leader.raft.leadership
      const [refused, ...others] = followersOf(sim) as [TestNode, ...TestNode[]]
      sim.close(refused.id, leader.id)
      let elections = 0
      const { observe } = sim
      sim.observe = (node, ready) => {
        if (ready.leadership?.role === 'prospective') elections++
        observe.call(sim, node, ready)
      }
      sim.run(60_000)
      t.match(leader.raft.leadership, { role: 'leader', epoch })
      for (const other of others) t.match(other.raft.leadership, { role: 'follower', epoch })
      t.ok(elections > 5 && elections < 40, `${elections} elections in a minute`)
      sim.append()
      sim.heal()
      sim.settle()
      t.match(refused.raft.leadership, { role: 'follower', epoch })
      t.match(leader.raft.leadership, { role: 'leader', epoch })
      const atMs = sim.time.monotonicMs()
      sim.close(refused.id, leader.id)
      sim.until('an election', () => refused.raft.leadership.role === 'prospective')
      t.ok(sim.time.monotonicMs() - atMs < 600 + attemptSpreadMs(0), 'earlier attempts no longer count')
    }
  },
)

t.test(
  'a follower that gets "connection refused" from its leader suspects that the leader is down, and therefore grants pre-votes to other voters',
  async (t) => {
    const { sim, leader } = quorum()
    const [one, other] = followersOf(sim) as [TestNode, TestNode]
    const { epoch } = leader.raft.leadership
    const asked = vote({ id: other.id, epoch, last: { epoch, offset: one.log.endOffset }, preVote: true })
    const granted = () => partitionOf(request(sim, one, 52, asked)).voteGranted
    t.equal(granted(), false)
    one.refuse(API_KEY.FETCH, ErrorCode.BROKER_NOT_AVAILABLE)
    t.equal(granted(), true)
    sim.until('it still follows the leader', () => granted() === false)
    t.match(one.raft.leadership, { role: 'follower', epoch })
  },
)

t.test(
  'if the leader crashes just after one follower has lost a pre-vote, the other follower becomes leader within the election timeout',
  async (t) => {
    const { sim, leader } = quorum()
    const [one, other] = followersOf(sim) as [TestNode, TestNode]
    const { epoch } = leader.raft.leadership
    sim.close(one.id, leader.id)
    sim.run(400)
    t.match(other.raft.leadership, { role: 'follower', epoch }, 'it still follows the leader')
    const atMs = sim.time.monotonicMs()
    sim.append()
    sim.run(30)
    leader.crash(leader.log.endOffset)
    sim.until('another leader', () => sim.leader !== undefined)
    t.ok(sim.time.monotonicMs() - atMs <= CONFIG.electionTimeoutMs)
    t.equal(sim.leader, other, 'whose log is longer')
  },
)

t.test(
  "an observer that can connect to every voter except the leader still knows the leader's id and epoch",
  async (t) => {
    const { sim, leader } = quorum({ observers: 1 })
    const observer = sim.node(4)
    const { epoch } = leader.raft.leadership
    sim.close(observer.id, leader.id)
    sim.run(10_000)
    t.match(observer.raft.leadership, { role: 'follower', epoch, leaderId: leader.id })
  },
)

t.test('the range of the random delay before an election doubles with each attempt, up to a limit', async (t) => {
  t.same([0, 1, 2, 3].map(attemptSpreadMs), [150, 300, 600, 1200])
  t.ok(attemptSpreadMs(2000) < 10 ** 6)
})

t.test(
  'a voter that cannot reach the leader and is denied a pre-vote asks again before the election timeout',
  async (t) => {
    const { sim, leader } = quorum()
    const [refused] = followersOf(sim) as [TestNode]
    sim.close(refused.id, leader.id)
    const startsMs: number[] = []
    const { observe } = sim
    sim.observe = (node, ready) => {
      if (ready.leadership?.role === 'prospective') startsMs.push(sim.time.monotonicMs())
      observe.call(sim, node, ready)
    }
    sim.until('a second pre-vote', () => startsMs.length >= 2)
    t.ok(startsMs[1]! - startsMs[0]! < CONFIG.electionTimeoutMs, `at ${startsMs}`)
  },
)
