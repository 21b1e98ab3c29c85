import t from 'tap'
import { ErrorCode } from '../../protocol/errors.ts'
import { MemoryLog, staticVoter, type TestNode } from './cluster.ts'
import { inTopic, partitionOf, request, type Vote, vote } from './request-helpers.ts'
import { Simulation } from './simulation.ts'

/**
 * Starts a voter with an empty log in a static quorum. The voter cannot tell whether it is new or its disk was
 * replaced, so it assumes that it may have lost records.
 */
function emptyVoter() {
  const sim = new Simulation(5)
  const staticVoters = [1, 2, 3].map(staticVoter)
  const node = sim.add({ id: 1, log: new MemoryLog(), staticVoters, standing: { kind: 'new' } })
  const grants = (asked: Vote) => partitionOf(request(sim, node, 52, vote(asked))).voteGranted
  return { sim, node, grants }
}

t.test(
  'a voter that starts with an empty log, possibly because its disk was replaced, refuses to vote for a candidate whose log has records',
  async (t) => {
    const { node, grants } = emptyVoter()
    t.equal(grants({ id: 2, epoch: 4, last: { epoch: 3, offset: 100 } }), false)
    t.equal(node.raft.leadership.epoch, 4, 'the higher epoch is taken over')
    t.equal(node.standing.kind, 'forgetful')
  },
)

t.test(
  "a voter with an empty log does not assume a disk loss if it has voted in the cluster's first election",
  async (t) => {
    const { node, grants } = emptyVoter()
    t.equal(grants({ id: 2, epoch: 1, last: { epoch: 0, offset: 0 } }), true)
    t.equal(node.standing.kind, 'whole')
    t.equal(grants({ id: 2, epoch: 2, last: { epoch: 1, offset: 3 } }), true)
  },
)

t.test('an empty voter that has a majority founds a cluster only if the last voter agrees or is away', async (t) => {
  const answer = (voteGranted: boolean, errorCode: number = ErrorCode.NONE) => ({
    ...inTopic({ errorCode, leaderId: -1, leaderEpoch: 0, voteGranted }),
    errorCode,
    nodeEndpoints: [],
  })
  for (const [last, role, standing] of [
    [answer(true), 'candidate', 'new'],
    [ErrorCode.BROKER_NOT_AVAILABLE, 'candidate', 'new'],
    [ErrorCode.REQUEST_TIMED_OUT, 'prospective', 'new'],
    [answer(false), 'unattached', 'forgetful'],
    [answer(false, ErrorCode.INCONSISTENT_CLUSTER_ID), 'prospective', 'new'],
  ] as const) {
    const { sim, node } = emptyVoter()
    sim.until('a pre-vote', () => node.raft.leadership.role === 'prospective')
    node.answer(52, answer(true))
    t.equal(node.raft.leadership.role, 'prospective')
    if (typeof last === 'number') node.refuse(52, last)
    else node.answer(52, last)
    t.same([node.raft.leadership.role, node.standing.kind], [role, standing])
  }
})

for (const count of [2, 4]) {
  t.test(`${count} voters elect a leader with all records after one of them has lost its log`, async (t) => {
    const sim = Simulation.of(7, { count, kraftVersion: 0 })
    sim.until('a leader', () => sim.leader !== undefined)
    sim.leader!.append('kept')
    sim.until('commits', () => sim.committed.some(({ value }) => value === 'kept'))
    const [lost, ...others] = sim.nodes.toSorted((one, other) => Number(one.leads) - Number(other.leads))
    for (const node of sim.nodes) node.crash()
    sim.nodes.splice(sim.nodes.indexOf(lost!), 1)
    const staticVoters = [lost!, ...others].map(({ id }) => staticVoter(id))
    sim.add({ id: lost!.id, log: new MemoryLog(), staticVoters, standing: { kind: 'new' } })
    for (const node of others) node.start()
    sim.until('a leader again', () => sim.leader !== undefined)
    t.ok(sim.leader!.log.entries.some(({ value }) => value === 'kept'))
  })
}

/**
 * Returns a simulated quorum of three static voters. The voter `leader` has all committed records. The voter `behind`
 * is down and has missed the newest records. The voter `replaced` has lost its disk and is still refetching the log.
 */
function quorumDuringRefetch() {
  const sim = Simulation.of(7, { count: 3, kraftVersion: 0 })
  sim.until('a leader', () => sim.leader !== undefined)
  const leader = sim.leader!
  const [lost, behind] = sim.nodes.filter((node) => node !== leader) as [TestNode, TestNode]
  sim.until('the first records', () => behind.highWatermark === leader.log.endOffset)
  // Crash one follower, so that the next records reach only the leader and the follower that will lose its disk.
  behind.crash()
  for (let i = 0; i < 50; i++) sim.append()
  leader.append('kept')
  sim.until('commits', () => sim.committed.some(({ value }) => value === 'kept'))
  lost.crash()
  sim.nodes.splice(sim.nodes.indexOf(lost), 1)
  const replaced = sim.add({
    ...lost.options,
    log: new MemoryLog(),
    config: { fetchMaxBytes: 1 },
    standing: { kind: 'new' },
  })
  // Stop before the voter with the new disk has refetched the whole log.
  sim.until('a part of the log', () => replaced.log.endOffset >= behind.log.endOffset)
  return { sim, leader, behind, replaced }
}

for (const end of ['crash', 'shutdown'] as const) {
  t.test(
    `after a ${end} of the leader, a voter that is still refetching its lost log does not start an election`,
    async (t) => {
      const { sim, leader, behind, replaced } = quorumDuringRefetch()
      leader[end]()
      behind.start()
      sim.run(20_000)
      t.equal(sim.leader?.id, undefined)
      t.equal(replaced.standing.kind, 'forgetful')
      leader.crash()
      leader.start()
      sim.until('the whole log', () => replaced.standing.kind === 'whole')
      t.ok(replaced.log.entries.some(({ value }) => value === 'kept'))
    },
  )
}

t.test('a voter that has lost its log can be elected once it has caught up', async (t) => {
  const { sim, leader, behind, replaced } = quorumDuringRefetch()
  sim.until('the whole log', () => replaced.standing.kind === 'whole')
  leader.crash()
  behind.start()
  sim.until('a leader again', () => sim.leader !== undefined)
  t.equal(sim.leader!.id, replaced.id)
})

t.test('a new cluster elects its first leader, and a voter that joins late helps to elect the next one', async (t) => {
  const sim = new Simulation(5)
  const staticVoters = [1, 2, 3].map(staticVoter)
  const start = (id: number) => sim.add({ id, log: new MemoryLog(), staticVoters, standing: { kind: 'new' } })
  for (const id of [1, 2]) start(id)
  sim.until('a leader', () => sim.leader !== undefined)
  const first = sim.leader!
  const late = start(3)
  sim.until('the whole log', () => late.standing.kind === 'whole')
  first.crash()
  sim.until('a leader again', () => sim.leader !== undefined)
  t.not(sim.leader!.id, first.id)
})

t.test(
  'a voter that has lost records votes only for a log that is sure to have them, and a recovered one for none',
  async (t) => {
    const formerEnd = { epoch: 2, endOffset: 5 }
    for (const [standing, ids, offset, expected] of [
      [{ kind: 'forgetful', formerEnd }, [1, 2, 3], 4, false],
      [{ kind: 'forgetful', formerEnd }, [1, 2, 3], 5, true],
      [{ kind: 'forgetful' }, [1, 2], 0, false],
      [{ kind: 'forgetful' }, [1, 2], 1, true],
      [{ kind: 'recovered' }, [1, 2], 5, false],
    ] as const) {
      const sim = new Simulation(5)
      const node = sim.add({ id: 1, log: new MemoryLog(), staticVoters: ids.map(staticVoter), standing })
      const asked = vote({ id: 2, epoch: 4, last: { epoch: 2, offset } })
      t.equal(partitionOf(request(sim, node, 52, asked)).voteGranted, expected)
    }
  },
)
