import t from 'tap'
import { ErrorCode } from '../../protocol/errors.ts'
import { directoryId, MemoryLog, staticVoter, type TestNode, voter } from './cluster.ts'
import { begin, end, inTopic, partitionOf, request, requestVersion, type Vote, vote } from './request-helpers.ts'
import { Simulation } from './simulation.ts'

const NOW = { epoch: 1, offset: 1 }

/**
 * Starts one voter of a quorum of three, cut off from the other two. The voter is in epoch 3, and its log has one
 * record from epoch 1.
 */
function isolatedVoter({ leaderId = -1 } = {}): { sim: Simulation; node: TestNode } {
  const sim = new Simulation(3)
  const log = new MemoryLog()
  log.append({ epoch: 1, value: 'a' })
  const staticVoters = [1, 2, 3].map(staticVoter)
  const node = sim.add({ id: 1, log, staticVoters, stored: { epoch: 3, leaderId, votedKey: undefined } })
  return { sim, node }
}

const votes = (sim: Simulation, node: TestNode, asked: Vote) => partitionOf(request(sim, node, 52, vote(asked)))

t.test(
  'the checks of a Vote request run in the same order as in Apache Kafka, and the response has the error of the first check that fails',
  async (t) => {
    const { sim, node } = isolatedVoter()
    t.match(request(sim, node, 52, { ...vote({ id: 2, epoch: 9, last: NOW }), clusterId: 'other' }), {
      errorCode: ErrorCode.INCONSISTENT_CLUSTER_ID,
      topics: [],
    })
    t.match(request(sim, node, 52, { voterId: -1, ...inTopic({}, 'other') }), { errorCode: ErrorCode.INVALID_REQUEST })
    t.match(request(sim, node, 52, { voterId: -1, topics: [] }), { errorCode: ErrorCode.INVALID_REQUEST })
    const invalid = { errorCode: ErrorCode.INVALID_REQUEST, voteGranted: false, leaderEpoch: 3, leaderId: -1 }
    t.match(votes(sim, node, { id: 2, epoch: 1, last: { epoch: 0, offset: -1 } }), invalid, 'checked before the epoch')
    t.match(votes(sim, node, { id: 2, epoch: 4, last: { epoch: -1, offset: 1 } }), invalid)
    t.match(
      votes(sim, node, { id: 2, epoch: 4, last: { epoch: 4, offset: 1 } }),
      invalid,
      'the last epoch must be below the epoch of the election',
    )
    t.match(votes(sim, node, { id: 2, epoch: 2, last: NOW }), { errorCode: ErrorCode.FENCED_LEADER_EPOCH })
    t.match(votes(sim, node, { id: -5, epoch: 9, last: NOW }), invalid)
    t.equal(node.raft.leadership.epoch, 3, 'invalid requests do not change the epoch')
    const other = { id: 2, directoryId: directoryId(2) }
    t.match(votes(sim, node, { id: 2, epoch: 4, last: NOW, voter: other }), { errorCode: ErrorCode.INVALID_VOTER_KEY })
    t.equal(node.raft.leadership.epoch, 4, 'the higher epoch is taken over')
    const elsewhere = { id: 1, directoryId: directoryId(77) }
    t.match(votes(sim, node, { id: 2, epoch: 4, last: NOW, voter: elsewhere }), {
      errorCode: ErrorCode.INVALID_VOTER_KEY,
    })
    const own = { id: 1, directoryId: directoryId(1) }
    t.match(votes(sim, node, { id: 2, epoch: 4, last: NOW, voter: own }), { errorCode: 0, voteGranted: true })
  },
)

t.test(
  'a voter grants one vote per epoch, and only to a candidate whose log is at least as complete as its own',
  async (t) => {
    const { sim, node } = isolatedVoter()
    const short = { epoch: 1, offset: 0 }
    t.match(votes(sim, node, { id: 2, epoch: 5, last: short }), { voteGranted: false, leaderEpoch: 5 })
    t.match(node.stored, { epoch: 5, votedKey: undefined }, 'the epoch is stored')
    t.match(votes(sim, node, { id: 3, epoch: 5, last: NOW }), { voteGranted: true })
    t.match(node.stored, { epoch: 5, votedKey: { id: 3, directoryId: directoryId(3) } })
    t.match(votes(sim, node, { id: 2, epoch: 5, last: { epoch: 4, offset: 9 } }), { voteGranted: false })
    t.match(
      votes(sim, node, { id: 3, epoch: 5, last: short }),
      { voteGranted: true },
      'the same candidate gets it again',
    )
    t.match(
      votes(sim, node, { id: 2, epoch: 6, last: { epoch: 2, offset: 0 } }),
      { voteGranted: true },
      'a new vote in the next epoch',
    )
  },
)

t.test('a voter that grants a pre-vote stores no vote, but adopts a higher epoch from the request', async (t) => {
  const { sim, node } = isolatedVoter()
  t.match(votes(sim, node, { id: 2, epoch: 3, last: { epoch: 3, offset: 5 }, preVote: true }), { voteGranted: true })
  t.match(
    votes(sim, node, { id: 3, epoch: 3, last: NOW, preVote: true }),
    { voteGranted: true },
    'granted to another node too',
  )
  t.match(votes(sim, node, { id: 3, epoch: 3, last: { epoch: 1, offset: 0 }, preVote: true }), { voteGranted: false })
  t.match(node.stored, { epoch: 3, leaderId: -1, votedKey: undefined })
  t.match(votes(sim, node, { id: 2, epoch: 3, last: { epoch: 4, offset: 1 }, preVote: true }), {
    errorCode: ErrorCode.INVALID_REQUEST,
  })
  t.match(votes(sim, node, { id: 2, epoch: 8, last: NOW, preVote: true }), { voteGranted: true, leaderEpoch: 8 })
  t.match(node.stored, { epoch: 8, votedKey: undefined })
})

t.test('the leader refuses votes and pre-votes, and so does a follower that has fetched from the leader', async (t) => {
  const sim = Simulation.of(5, { count: 3, kraftVersion: 0 })
  sim.settle()
  const leader = sim.leader!
  const follower = sim.nodes.find((node) => node !== leader)!
  const { epoch } = leader.raft.leadership
  const last = { epoch, offset: 99 }
  const older = { epoch: 0, offset: 0 }
  for (const node of [leader, follower]) {
    const known = { errorCode: 0, voteGranted: false, leaderId: leader.id, leaderEpoch: epoch }
    t.match(votes(sim, node, { id: 7, epoch, last: older }), known, 'vote')
    t.match(votes(sim, node, { id: 7, epoch, last, preVote: true }), known, 'pre-vote while the leader responds')
  }
  const fresh = isolatedVoter()
  t.match(partitionOf(request(fresh.sim, fresh.node, 53, begin(2, 3))), { errorCode: 0, leaderId: 2, leaderEpoch: 3 })
  t.equal(fresh.node.raft.leadership.role, 'follower')
  t.match(
    votes(fresh.sim, fresh.node, { id: 3, epoch: 3, last: NOW, preVote: true }),
    { voteGranted: true },
    'granted before the first successful fetch',
  )
  t.match(votes(fresh.sim, fresh.node, { id: 3, epoch: 3, last: NOW }), { voteGranted: false })
})

t.test("a Vote response gives the leader's endpoint for the listener on which the Vote request arrived", async (t) => {
  const { sim, node } = isolatedVoter()
  request(sim, node, 53, begin(2, 3))
  const asked = vote({ id: 3, epoch: 3, last: NOW })
  t.match(request(sim, node, 52, asked), { nodeEndpoints: [{ nodeId: 2, host: 'node', port: 2 }] })
  t.match(requestVersion(sim, node, 52, 0, asked), { nodeEndpoints: [] }, 'not in version 0')
})

t.test(
  'if a voter does not support pre-votes, the node that asked for a pre-vote becomes a candidate and starts a real election',
  async (t) => {
    const { sim, node } = isolatedVoter()
    sim.until('an election', () => node.raft.leadership.role === 'prospective')
    t.equal(node.raft.leadership.epoch, 3)
    node.refuse(52, ErrorCode.UNSUPPORTED_VERSION)
    t.match(node.raft.leadership, { role: 'candidate', epoch: 4 })
    t.match(node.stored, { epoch: 4, votedKey: { id: 1 } })
  },
)

t.test(
  'a node that receives a BeginQuorumEpoch request becomes a follower, unless the request is invalid',
  async (t) => {
    const { sim, node } = isolatedVoter()
    const error = (body: object) => partitionOf(request(sim, node, 53, body)).errorCode
    t.equal(error(begin(2, 2)), ErrorCode.FENCED_LEADER_EPOCH)
    t.equal(error(begin(-1, 4)), ErrorCode.INVALID_REQUEST)
    t.equal(error(begin(1, 4)), ErrorCode.INVALID_REQUEST, 'the leader cannot be this node')
    t.equal(node.raft.leadership.epoch, 3)
    t.equal(error(begin(2, 4, { voterId: 3 })), ErrorCode.INVALID_VOTER_KEY)
    t.match(node.raft.leadership, { role: 'follower', epoch: 4, leaderId: 2 }, 'checked after following')
    t.equal(error(begin(3, 4)), ErrorCode.INVALID_REQUEST, 'an epoch has one leader')
    t.equal(node.raft.leadership.leaderId, 2)
    t.equal(error(begin(3, 5, { leaderEndpoints: [] })), ErrorCode.NONE)
    t.match(
      node.raft.leadership,
      { leaderId: 3, endpoints: voter(3).endpoints },
      'version 0: endpoints of the voter set',
    )
    t.equal(error(begin(8, 6, { leaderEndpoints: [] })), ErrorCode.NONE)
    t.match(
      node.raft.leadership,
      { role: 'unattached', epoch: 6, leaderId: 8 },
      'the endpoints of the leader are unknown',
    )
  },
)

t.test(
  'after the leader resigns, a follower delays its election according to its rank among the preferred successors',
  async (t) => {
    const electionAfterMs = (candidates: number[]) => {
      const { sim, node } = isolatedVoter()
      request(sim, node, 53, begin(2, 3))
      request(sim, node, 54, end(2, 3, candidates))
      const startMs = sim.time.monotonicMs()
      sim.until('an election', () => node.raft.leadership.role === 'prospective')
      return sim.time.monotonicMs() - startMs
    }
    t.equal(electionAfterMs([]), 0)
    t.equal(electionAfterMs([1, 3]), 0)
    t.equal(electionAfterMs([3, 1]), 500)
    t.equal(electionAfterMs([3, 4]), 1000)
    const { sim, node } = isolatedVoter()
    request(sim, node, 53, begin(2, 4))
    t.match(partitionOf(request(sim, node, 54, end(2, 3, []))), {
      errorCode: ErrorCode.FENCED_LEADER_EPOCH,
      leaderId: 2,
    })
    t.equal(node.raft.leadership.role, 'follower')
  },
)

t.test('an observer grants pre-votes once its leader is silent, since it may have become a voter', async (t) => {
  const sim = Simulation.of(5, { count: 3, kraftVersion: 1 })
  const observer = sim.add({ id: 4, log: new MemoryLog(), bootstrapServers: [1, 2, 3] })
  sim.settle()
  sim.run(100)
  const { epoch } = observer.raft.leadership
  const asked = { id: 2, epoch, last: { epoch, offset: 99 }, preVote: true }
  t.match(votes(sim, observer, asked), { voteGranted: false })
  for (const node of sim.nodes) if (node !== observer) node.crash()
  sim.run(5000)
  t.match(votes(sim, observer, asked), { voteGranted: true })
})

t.test('an observer grants votes but never starts an election', async (t) => {
  const sim = new Simulation(3)
  const log = new MemoryLog()
  const staticVoters = [2, 3].map(staticVoter)
  const node = sim.add({ id: 1, log, staticVoters, controllerRole: false })
  t.match(votes(sim, node, { id: 2, epoch: 2, last: { epoch: 0, offset: 0 } }), { voteGranted: true })
  sim.run(60_000)
  t.match(node.raft.leadership, { role: 'unattached', epoch: 2 })
})

t.test(
  'a resigned leader that is shutting down stops after the shutdown timeout if no new leader is elected',
  async (t) => {
    const { sim, node } = isolatedVoter({ leaderId: 1 })
    t.equal(node.raft.leadership.role, 'resigned')
    node.shutdown()
    t.notOk(node.raft.isShutDown, 'there is no new leader yet')
    sim.time.advance(5000)
    node.tick()
    t.ok(node.raft.isShutDown)
    t.equal(node.raft.nextDeadlineMs, Number.POSITIVE_INFINITY)
  },
)

t.test(
  'when asked to shut down, a node without a known leader stops immediately, and a resigned leader stops when a new election starts',
  async (t) => {
    const { sim, node } = isolatedVoter()
    node.shutdown()
    t.ok(node.raft.isShutDown, 'unattached')
    const candidate = isolatedVoter()
    candidate.sim.until('an election', () => candidate.node.raft.leadership.role === 'prospective')
    candidate.node.shutdown()
    t.ok(candidate.node.raft.isShutDown)
    const resigned = isolatedVoter({ leaderId: 1 })
    resigned.node.shutdown()
    t.match(votes(resigned.sim, resigned.node, { id: 2, epoch: 4, last: NOW }), { leaderEpoch: 4 })
    t.ok(resigned.node.raft.isShutDown, 'there is a candidate in the next epoch')
    t.equal(sim.time.monotonicMs(), 0)
  },
)

t.test('a voter that asks for pre-votes still grants only one vote, and none in an epoch with a leader', async (t) => {
  for (const leaderId of [-1, 3]) {
    const { sim, node } = isolatedVoter({ leaderId })
    sim.until('a pre-vote', () => node.raft.leadership.role === 'prospective')
    const grants = (id: number, last = NOW) => votes(sim, node, { id, epoch: 3, last }).voteGranted
    t.equal(grants(2, { epoch: 1, offset: 0 }), false)
    t.strictSame([grants(2), grants(3), grants(2)], [leaderId < 0, false, leaderId < 0])
    t.equal(node.stored?.votedKey?.id, leaderId < 0 ? 2 : undefined)
  }
})

t.test('a leader that has resigned grants no vote in its epoch', async (t) => {
  const { sim, node } = isolatedVoter({ leaderId: 1 })
  t.hasStrict(votes(sim, node, { id: 2, epoch: 3, last: NOW }), { errorCode: 0, voteGranted: false })
})

t.test("a request in the voter's own name, from a second leader or for no partition changes nothing", async (t) => {
  const { sim, node } = isolatedVoter({ leaderId: 2 })
  const invalid = { errorCode: ErrorCode.INVALID_REQUEST }
  t.hasStrict(votes(sim, node, { id: 1, epoch: 4, last: NOW }), { ...invalid, voteGranted: false })
  for (const body of [end(1, 4, []), end(3, 3, [])]) t.hasStrict(partitionOf(request(sim, node, 54, body)), invalid)
  for (const apiKey of [53, 54]) t.hasStrict(request(sim, node, apiKey, { topics: [] }), invalid)
  t.hasStrict(node.raft.leadership, { role: 'follower', epoch: 3, leaderId: 2 })
})

t.test('a follower grants pre-votes once its leader has resigned', async (t) => {
  const sim = Simulation.of(5, { count: 5, kraftVersion: 0 })
  sim.settle()
  const leader = sim.leader!
  const [follower, successor] = sim.nodes.filter((node) => node !== leader) as [TestNode, TestNode]
  const { epoch } = leader.raft.leadership
  const asked = { id: successor.id, epoch, last: { epoch, offset: 99 }, preVote: true }
  sim.isolate(follower.id)
  t.match(votes(sim, follower, asked), { voteGranted: false })
  request(sim, follower, 54, end(leader.id, epoch, [successor.id, follower.id]))
  t.equal(follower.raft.leadership.role, 'follower')
  t.match(votes(sim, follower, asked), { voteGranted: true })
})
