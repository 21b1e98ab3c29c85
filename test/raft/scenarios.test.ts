import t from 'tap'
import { ErrorCode } from '../../protocol/errors.ts'
import type { ElectionState } from '../../src/raft/types.ts'
import { directoryId, MemoryLog, type TestNode, voter } from './cluster.ts'
import { addition, end, partitionOf, removal, request, vote } from './request-helpers.ts'
import { Simulation } from './simulation.ts'

const quorum = (count: number, kraftVersion: 0 | 1 = 1) => {
  const sim = Simulation.of(7, { count, kraftVersion })
  sim.settle()
  return sim
}

// Scenario F13 in test/scenarios/README.md: the active controller is isolated.
t.test('an isolated leader resigns, and its uncommitted records are truncated', async (t) => {
  const sim = quorum(3)
  const old = sim.leader!
  sim.isolate(old.id)
  old.append('alone')
  sim.run(3100)
  t.not(old.raft.leadership.role, 'leader', 'within 1.5 times the fetch timeout')
  sim.until('another leader', () => sim.leader !== undefined)
  sim.heal()
  sim.settle()
  t.notOk(old.log.entries.some(({ value }) => value === 'alone'))
  t.same(old.log.entries, sim.leader!.log.entries)
})

// Scenario F14 in test/scenarios/README.md: a crash right after a vote.
t.test('a voter remembers its vote after a crash', async (t) => {
  const sim = quorum(3)
  const [one, two, three] = sim.nodes as [TestNode, TestNode, TestNode]
  for (const node of [two, three]) node.crash()
  const last = { epoch: one.log.lastEpoch, offset: one.log.endOffset }
  const epoch = one.raft.leadership.epoch + 5
  t.match(partitionOf(request(sim, one, 52, vote({ id: 2, epoch, last }))), { errorCode: 0, voteGranted: true })
  one.crash()
  one.start()
  t.match(partitionOf(request(sim, one, 52, vote({ id: 3, epoch, last }))), { errorCode: 0, voteGranted: false })
  const again = partitionOf(request(sim, one, 52, vote({ id: 2, epoch, last: { epoch: 0, offset: 0 } })))
  t.match(again, { errorCode: 0, voteGranted: true }, 'the same candidate gets it again')
})

// Scenario F15 in test/scenarios/README.md: a candidate whose log is behind.
t.test('a voter whose log is behind loses the pre-vote and does not raise the epoch', async (t) => {
  const sim = quorum(3)
  const leader = sim.leader!
  const [behind, ahead] = sim.nodes.filter((node) => node !== leader) as [TestNode, TestNode]
  sim.isolate(behind.id)
  for (let count = 0; count < 3; count++) sim.append()
  sim.until('commit without it', () => ahead.highWatermark === leader.log.endOffset)
  const { epoch } = leader.raft.leadership
  leader.crash()
  sim.heal()
  request(sim, behind, 54, end(leader.id, epoch, []))
  t.equal(behind.raft.leadership.role, 'prospective', 'it starts the first election')
  sim.until('a leader', () => sim.leader !== undefined)
  t.equal(sim.leader, ahead)
  t.equal(ahead.raft.leadership.epoch, epoch + 1)
})

// Scenario F18 in test/scenarios/README.md: a voter's disk comes back empty.
t.test(
  'a node whose disk was replaced by an empty one does not count as a voter until the node is removed from the voter set and added again',
  async (t) => {
    const sim = quorum(3)
    const third = sim.nodes.find((node) => !node.leads)!
    third.crash()
    sim.nodes.splice(sim.nodes.indexOf(third), 1)
    const directory = directoryId(40)
    const wiped = sim.add({ ...third.options, directory, log: new MemoryLog(), stored: undefined })
    sim.settle()
    t.equal(wiped.raft.isVoter, false)
    const leader = sim.leader!
    const other = sim.nodes.find((node) => node !== wiped && node !== leader)!
    other.crash()
    const committed = leader.highWatermark
    sim.append()
    sim.run(1000)
    t.equal(leader.highWatermark, committed, 'the new directory does not count for the majority')
    other.start()
    sim.settle()
    const now = sim.leader!
    t.match(request(sim, now, 80, addition(third.id, directory)), { errorCode: ErrorCode.DUPLICATE_VOTER })
    t.match(request(sim, now, 81, removal(third.id), 2000), { errorCode: 0 })
    sim.run(100)
    t.match(request(sim, now, 80, addition(third.id, directory), 2000), { errorCode: 0 })
    sim.until('a voter again', () => wiped.raft.isVoter)
  },
)

// Scenario F19 in test/scenarios/README.md: voters are added and removed.
t.test('an observer becomes a voter, and a leader that removes itself resigns', async (t) => {
  const sim = quorum(3)
  const first = sim.leader!
  const fourth = sim.add({ id: 4, log: new MemoryLog(), bootstrapServers: [1, 2, 3] })
  sim.settle()
  sim.run(100)
  t.equal(fourth.raft.isVoter, false)
  t.match(request(sim, first, 80, addition(4), 2000), { errorCode: 0, errorMessage: null })
  t.ok(first.log.voterSet!.offset < first.highWatermark, 'the change is committed')
  t.match(request(sim, first, 81, removal(first.id), 2000), { errorCode: 0 })
  t.equal(first.raft.leadership.role, 'resigned')
  sim.until('another leader', () => sim.leader !== undefined)
  t.not(sim.leader, first)
  t.equal(fourth.raft.isVoter, true)
  for (const node of sim.nodes) if (node !== first && node !== fourth && !node.leads) node.crash()
  sim.until(
    'a leader with the vote of the new voter',
    () => sim.leader !== undefined && sim.leader.highWatermark === sim.leader.log.endOffset,
  )
})

// Scenario F20 in test/scenarios/README.md: a node of another cluster.
t.test(
  'requests from a node of another cluster are refused, and do not change the election state of the voters',
  async (t) => {
    const sim = quorum(3)
    const before = sim.nodes.map(({ stored }) => stored as ElectionState)
    const stranger = sim.add({ ...sim.node(1).options, id: 9, clusterId: 'other', log: new MemoryLog() })
    sim.run(10_000)
    t.same(
      sim.nodes.slice(0, 3).map(({ stored }) => stored),
      before,
    )
    t.equal(stranger.log.endOffset, 0)
    t.equal(stranger.raft.leadership.epoch, 0)
    for (const apiKey of [1, 52, 53, 54, 59, 80, 81, 82]) {
      const body = { clusterId: 'other', topics: [] }
      t.match(
        request(sim, sim.node(1), apiKey, body),
        { errorCode: ErrorCode.INCONSISTENT_CLUSTER_ID },
        `api ${apiKey}`,
      )
    }
  },
)

t.test('the only voter becomes leader at once, and after a restart leads again in the next epoch', async (t) => {
  const sim = Simulation.of(1, { count: 1, kraftVersion: 1 })
  const [node] = sim.nodes as [TestNode]
  t.equal(sim.time.monotonicMs(), 0)
  t.match(node.raft.leadership, { role: 'leader', epoch: 1 })
  node.crash(10)
  node.start()
  t.match(node.raft.leadership, { role: 'leader', epoch: 2 })
})

t.test('the Raft role in which a node starts is determined by its quorum-state and its log', async (t) => {
  const started = (stored: ElectionState | undefined, lastEpoch = 0) => {
    const sim = new Simulation(1)
    const voters = [1, 2, 3].map((id) => voter(id))
    const log = new MemoryLog(voters)
    if (lastEpoch > 0) log.append({ epoch: lastEpoch, value: 'old' })
    return sim.add({ id: 1, log, stored }).raft.leadership
  }
  const votedKey = (id: number) => ({ id, directoryId: directoryId(id) })
  t.match(started(undefined), { role: 'unattached', epoch: 0 })
  t.match(started({ epoch: 3, leaderId: 1, votedKey: undefined }), { role: 'resigned', epoch: 3 })
  t.match(started({ epoch: 3, leaderId: -1, votedKey: votedKey(1) }), { role: 'candidate', epoch: 3 })
  t.match(started({ epoch: 3, leaderId: 2, votedKey: votedKey(3) }), { role: 'follower', epoch: 3, leaderId: 2 })
  t.match(started({ epoch: 3, leaderId: -1, votedKey: votedKey(2) }), { role: 'unattached', epoch: 3 })
  t.match(started({ epoch: 3, leaderId: 8, votedKey: undefined }), { role: 'unattached', epoch: 3, leaderId: 8 })
  t.match(started({ epoch: 3, leaderId: 1, votedKey: undefined }, 5), { role: 'unattached', epoch: 5, leaderId: -1 })
})

t.test('an upgrade of kraft.version writes the statically configured voters into the log', async (t) => {
  const sim = quorum(3, 0)
  const leader = sim.leader!
  const { epoch } = leader.raft.leadership
  const upgrade = (level: number, validateOnly = false) => leader.upgrade({ epoch, level, validateOnly })
  t.equal(upgrade(0), ErrorCode.NONE)
  t.equal(upgrade(2), ErrorCode.INVALID_UPDATE_VERSION)
  t.equal(leader.upgrade({ epoch: epoch - 1, level: 1, validateOnly: false }), ErrorCode.NOT_CONTROLLER)
  sim.until('all voters reported', () => upgrade(1, true) === ErrorCode.NONE, 5000)
  t.equal(leader.log.kraftVersion, 0)
  t.equal(upgrade(1), ErrorCode.NONE)
  t.same(
    leader.raft.voters.map(({ directoryId }) => directoryId),
    [1, 2, 3].map((id) => directoryId(id)),
  )
  sim.settle()
  t.equal(upgrade(0), ErrorCode.INVALID_UPDATE_VERSION, 'a downgrade is refused')
})

t.test(
  'a controller with auto-join adds itself to the voters, and after a disk replacement it first removes its old directory id from the voters',
  async (t) => {
    const sim = quorum(2)
    const joining = sim.add({ id: 3, log: new MemoryLog(), bootstrapServers: [1, 2], config: { autoJoin: true } })
    sim.until('it is a voter', () => joining.raft.isVoter)
    sim.settle()
    joining.crash()
    sim.nodes.splice(sim.nodes.indexOf(joining), 1)
    const directory = directoryId(50)
    const back = sim.add({ ...joining.options, directory, log: new MemoryLog() })
    sim.until('it is a voter again', () => back.raft.isVoter)
    t.equal(back.raft.voters.length, 3)
  },
)
