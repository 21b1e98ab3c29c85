import t from 'tap'
import { ErrorCode } from '../../protocol/errors.ts'
import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import { CONFIG, directoryId, MemoryLog, staticVoter, type TestNode } from './cluster.ts'
import {
  addition,
  fetch,
  fetchSnapshot,
  inTopic,
  type Position,
  partitionOf,
  removal,
  request,
  requestVersion,
  update,
} from './request-helpers.ts'
import { Simulation } from './simulation.ts'
import { API_VERSIONS } from './transcript.ts'

/** Starts three voters whose logs contain some records. The tests send their requests as an observer with id 9. */
function quorum(kraftVersion: 0 | 1 = 1) {
  const sim = Simulation.of(11, { count: 3, kraftVersion })
  sim.settle()
  sim.run(100)
  const leader = sim.leader!
  const { epoch } = leader.raft.leadership
  return { sim, leader, epoch, follower: sim.nodes.find((node) => node !== leader)! }
}

const fetches = (sim: Simulation, node: TestNode, position: Position) =>
  partitionOf(request(sim, node, 1, fetch(position)))

t.test(
  'the checks of a Fetch request run in the same order as in Apache Kafka, and the response has the error of the first check that fails',
  async (t) => {
    const { sim, leader, epoch, follower } = quorum()
    const valid = { epoch, offset: 0, lastEpoch: 0 }
    t.match(request(sim, leader, 1, { ...fetch(valid), topics: [], clusterId: 'x' }), {
      errorCode: ErrorCode.INCONSISTENT_CLUSTER_ID,
    })
    const byName = fetch(valid).topics.map((topic) => ({ ...topic, topic: '__cluster_metadata', topicId: ZERO_UUID }))
    t.match(request(sim, leader, 1, { ...fetch(valid), topics: byName }), { errorCode: ErrorCode.INVALID_REQUEST })
    const error = (position: Position, node = leader) => fetches(sim, node, position).errorCode
    t.equal(error({ ...valid, maxWaitMs: -1 }), ErrorCode.INVALID_REQUEST)
    t.equal(error({ ...valid, offset: -1 }), ErrorCode.INVALID_REQUEST)
    t.equal(error({ ...valid, lastEpoch: -1 }), ErrorCode.INVALID_REQUEST)
    t.equal(error({ ...valid, epoch: 0, lastEpoch: 1 }), ErrorCode.INVALID_REQUEST, 'checked before the epoch')
    t.equal(error({ ...valid, epoch: epoch - 1 }), ErrorCode.FENCED_LEADER_EPOCH)
    t.equal(error({ ...valid, epoch: epoch + 1 }), ErrorCode.UNKNOWN_LEADER_EPOCH)
    t.match(fetches(sim, follower, valid), {
      errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER,
      currentLeader: { leaderId: leader.id, leaderEpoch: epoch },
      highWatermark: -1,
      logStartOffset: -1,
    })
  },
)

t.test(
  "the leader answers a fetch with records, or with the diverging epoch if the follower's log has diverged",
  async (t) => {
    const { sim, leader, epoch } = quorum()
    const answer = request(sim, leader, 1, fetch({ epoch, offset: 0, lastEpoch: 0 }))
    t.match(answer, { errorCode: 0, nodeEndpoints: [{ nodeId: leader.id, port: leader.id, rack: null }] })
    t.match(partitionOf(answer), {
      errorCode: 0,
      highWatermark: leader.highWatermark,
      logStartOffset: 0,
      currentLeader: { leaderId: leader.id, leaderEpoch: epoch },
      divergingEpoch: { epoch: -1, endOffset: -1 },
      snapshotId: { epoch: -1, endOffset: -1 },
    })
    t.equal(JSON.parse(String(partitionOf(answer).records)).length, leader.log.endOffset)
    t.match(requestVersion(sim, leader, 1, 16, fetch({ epoch, offset: 0, lastEpoch: 0 })), { nodeEndpoints: [] })
    const ahead = fetches(sim, leader, { epoch, offset: 99, lastEpoch: epoch })
    t.match(ahead, { errorCode: 0, divergingEpoch: { epoch, endOffset: leader.log.endOffset } })
    t.equal((ahead.records as Buffer).length, 0)
  },
)

t.test('a fetch at the end of the log waits until new records are appended or the fetch times out', async (t) => {
  const { sim, leader, epoch } = quorum()
  const end = { epoch, offset: leader.log.endOffset, lastEpoch: epoch, maxWaitMs: 300 }
  t.match(fetches(sim, leader, { ...end, maxWaitMs: 0 }), { errorCode: 0 })
  t.match(
    fetches(sim, leader, { ...end, highWatermark: 0n }),
    { errorCode: 0 },
    'answered at once if it lacks the high watermark',
  )
  const waiting = (act: () => void) => {
    let answer: Record<string, unknown> | undefined
    leader.receive({ apiKey: 1, version: 18, body: { clusterId: null, ...fetch(end) } } as never, (response) => {
      answer = partitionOf(response as never)
    })
    t.equal(answer, undefined)
    act()
    return answer
  }
  const empty = waiting(() => sim.run(300))
  t.match(empty, { errorCode: 0, highWatermark: leader.highWatermark })
  t.equal((empty!.records as Buffer).length, 0)
  const woken = waiting(() => leader.append('new'))
  t.equal(JSON.parse(String(woken!.records))[0].value, 'new')
  sim.settle()
  sim.run(100)
  Object.assign(end, { offset: leader.log.endOffset })
  t.match(
    waiting(() => leader.resign()),
    { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER },
  )
})

/**
 * Returns two functions. `send` sends a replica's fetch to the leader. `after` advances the clock, and returns the ids
 * of the replicas whose fetches have been answered since the previous call of `after`.
 */
function parking(sim: Simulation, leader: TestNode, position: Position) {
  const answered: number[] = []
  const send = (id: number, more: Partial<Position> = {}) => {
    const body = { clusterId: null, ...fetch({ ...position, ...more, id }) }
    leader.receive({ apiKey: 1, version: 18, body } as never, () => answered.push(id))
  }
  const after = (ms: number) => {
    sim.run(ms)
    return answered.splice(0)
  }
  return { send, after }
}

t.test('a fetch waits at the leader for at most 5 seconds', async (t) => {
  const { sim, leader, epoch } = quorum()
  const { send, after } = parking(sim, leader, { epoch, offset: leader.log.endOffset, lastEpoch: epoch })
  send(9, { maxWaitMs: 0x7fffffff })
  t.strictSame(after(4999), [])
  t.strictSame(after(1), [9])
})

t.test(
  'a new fetch replaces the waiting fetch of the same replica, and voters are exempt from the limit on waiting fetches',
  async (t) => {
    const { sim, leader, epoch, follower } = quorum()
    const end = { epoch, offset: leader.log.endOffset, lastEpoch: epoch, maxWaitMs: 500 }
    const { send, after } = parking(sim, leader, end)
    follower.crash()
    send(9)
    t.strictSame(after(0), [])
    send(9)
    t.strictSame(after(0), [9], 'the second replaces the first')
    send(9, { directory: directoryId(10) })
    t.strictSame(after(0), [], 'another directory is another replica')
    for (let id = 100; id < 1100; id++) send(id)
    t.ok(after(0).length > 0, 'the number of parked fetches is limited')
    send(99)
    t.strictSame(after(0), [99], 'answered at once')
    send(follower.id)
    t.strictSame(after(0), [])
    send(follower.id)
    t.strictSame(after(0), [follower.id], 'the second replaces the first')
  },
)

t.test(
  "a follower throws if the leader's diverging epoch or snapshot ends below the follower's high watermark",
  async (t) => {
    const none = { epoch: -1, endOffset: -1 }
    const records = Buffer.alloc(0)
    for (const kind of ['snapshotId', 'divergingEpoch']) {
      const { leader, epoch, follower } = quorum()
      const { highWatermark } = follower
      const answerWith = (endOffset: number) => {
        const currentLeader = { leaderId: leader.id, leaderEpoch: epoch }
        const position = { divergingEpoch: none, snapshotId: none, [kind]: { epoch, endOffset } }
        const partition = { partitionIndex: 0, errorCode: 0, highWatermark, currentLeader, records, ...position }
        follower.answer(1, { errorCode: 0, responses: [{ partitions: [partition] }], nodeEndpoints: [] })
      }
      t.ok(highWatermark > 1)
      t.throws(() => answerWith(highWatermark - 1), /the leader lacks the offsets/, kind)
    }
  },
)

t.test('records of an older epoch are committed only together with a record of the current epoch', async (t) => {
  const sim = new Simulation(1)
  const options = sim.optionsFor(1, [1, 2, 3].map(staticVoter), 0)
  options.log.append({ epoch: 2, value: 'old' })
  const node = sim.add({ ...options, stored: { epoch: 4, leaderId: -1, votedKey: { id: 1, directoryId: ZERO_UUID } } })
  node.answer(52, {
    errorCode: 0,
    ...inTopic({ errorCode: 0, leaderId: -1, leaderEpoch: 4, voteGranted: true }),
    nodeEndpoints: [],
  })
  t.match(node.raft.leadership, { role: 'leader', epoch: 4 })
  sim.run(5)
  request(sim, node, 1, fetch({ id: 2, epoch: 4, offset: 1, lastEpoch: 2 }))
  t.equal(node.highWatermark, -1, 'a majority has only the old record')
  request(sim, node, 1, fetch({ id: 2, epoch: 4, offset: 2, lastEpoch: 4 }))
  t.equal(node.highWatermark, 2, 'a majority has the new record')
})

t.test(
  'FetchSnapshot returns the snapshot bytes from the requested position, or an error for an invalid request',
  async (t) => {
    const { sim, leader, epoch, follower } = quorum()
    const offset = leader.highWatermark
    const id = { offset, epoch }
    const error = (node: TestNode, body: object) => partitionOf(request(sim, node, 59, body)).errorCode
    t.equal(error(leader, fetchSnapshot(epoch, id, 0)), ErrorCode.SNAPSHOT_NOT_FOUND)
    t.equal(error(leader, fetchSnapshot(epoch, { offset: 0, epoch: 0 }, 0)), ErrorCode.SNAPSHOT_NOT_FOUND)
    leader.snapshot(offset)
    t.match(fetches(sim, leader, { epoch, offset: 0, lastEpoch: 0 }), { snapshotId: { endOffset: offset, epoch } })
    t.equal(error(follower, fetchSnapshot(epoch, id, 0)), ErrorCode.NOT_LEADER_OR_FOLLOWER)
    t.equal(error(leader, fetchSnapshot(epoch - 1, id, 0)), ErrorCode.FENCED_LEADER_EPOCH)
    t.equal(error(leader, fetchSnapshot(epoch + 1, id, 0)), ErrorCode.UNKNOWN_LEADER_EPOCH)
    t.equal(error(leader, fetchSnapshot(epoch, id, -1)), ErrorCode.POSITION_OUT_OF_RANGE)
    const size = leader.log.snapshotSize(id)!
    t.equal(error(leader, fetchSnapshot(epoch, id, size)), ErrorCode.POSITION_OUT_OF_RANGE)
    const part = partitionOf(request(sim, leader, 59, fetchSnapshot(epoch, id, size - 4)))
    t.match(part, { errorCode: 0, size, position: size - 4, snapshotId: { endOffset: offset, epoch } })
    t.equal((part.unalignedRecords as Buffer).length, 4)
    const other = fetchSnapshot(epoch, id, 0)
    other.topics[0]!.name = 'other'
    t.equal(error(leader, other), ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
    t.match(request(sim, leader, 59, { ...other, topics: [] }), { errorCode: ErrorCode.INVALID_REQUEST })
  },
)

t.test('DescribeQuorum lists voters and observers with their progress', async (t) => {
  const { sim, leader, epoch, follower } = quorum()
  t.match(request(sim, follower, 55, inTopic({})), { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER, topics: [] })
  t.match(partitionOf(request(sim, leader, 55, inTopic({}, 'other'))), {
    errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  })
  request(sim, leader, 1, fetch({ epoch, offset: leader.log.endOffset, lastEpoch: epoch }))
  const answer = request(sim, leader, 55, inTopic({}))
  const nowMs = sim.time.wallMs()
  const partition = partitionOf(answer) as { currentVoters: Record<string, unknown>[]; observers: unknown[] }
  t.match(partition, { leaderId: leader.id, leaderEpoch: epoch, highWatermark: leader.highWatermark })
  const [own, ...others] = partition.currentVoters
  t.match(own, {
    replicaId: leader.id,
    replicaDirectoryId: directoryId(leader.id),
    logEndOffset: leader.log.endOffset,
    lastFetchTimestamp: nowMs,
    lastCaughtUpTimestamp: nowMs,
  })
  t.equal(others.length, 2)
  t.ok(others.every(({ logEndOffset }) => logEndOffset === leader.log.endOffset))
  t.match(partition.observers, [{ replicaId: 9, lastFetchTimestamp: nowMs, lastCaughtUpTimestamp: nowMs }])
  t.match(
    answer.nodes,
    [1, 2, 3].map((nodeId) => ({ nodeId, listeners: [{ name: 'CONTROLLER', port: nodeId }] })),
  )
  const old = requestVersion(sim, leader, 55, 1, inTopic({}))
  t.match(old, { nodes: [] }, 'not in version 1')
  t.match(partitionOf(old).observers, [{ replicaDirectoryId: ZERO_UUID }])
  sim.run(300_000)
  t.same(partitionOf(request(sim, sim.leader!, 55, inTopic({}))).observers, [])
})

t.test('DescribeQuorum lists a leader that is removing itself as an observer', async (t) => {
  const { sim, leader } = quorum()
  sim.isolate(leader.id)
  leader.receive({ apiKey: 81, version: 0, body: { clusterId: null, ...removal(leader.id) } } as never, () => {})
  const described = partitionOf(request(sim, leader, 55, inTopic({})))
  const idsOf = (replicas: unknown) => (replicas as { replicaId: number }[]).map(({ replicaId }) => replicaId).sort()
  const others = [1, 2, 3].filter((id) => id !== leader.id)
  t.same([idsOf(described.currentVoters), idsOf(described.observers)], [others, [leader.id]])
})

t.test(
  'the checks of an AddRaftVoter request run in the same order as in Apache Kafka, and the response has the error of the first check that fails',
  async (t) => {
    const { sim, leader, follower } = quorum()
    const error = (body: object, node = leader, withinMs = 0) => request(sim, node, 80, body, withinMs).errorCode
    t.equal(error({ ...addition(4, ZERO_UUID), clusterId: 'x' }, follower), ErrorCode.INCONSISTENT_CLUSTER_ID)
    t.equal(error(addition(4, ZERO_UUID), follower), ErrorCode.NOT_LEADER_OR_FOLLOWER)
    t.equal(error(addition(4, ZERO_UUID)), ErrorCode.INVALID_REQUEST)
    t.equal(error({ ...addition(4), listeners: [{ name: 'OTHER', host: 'node', port: 4 }] }), ErrorCode.INVALID_REQUEST)
    t.equal(error(addition(2, directoryId(8))), ErrorCode.DUPLICATE_VOTER)
    t.equal(error(addition(4), leader, 2100), ErrorCode.REQUEST_TIMED_OUT, 'the new voter does not respond')
    const fourth = sim.add({ id: 4, log: new MemoryLog(), bootstrapServers: [1, 2, 3] })
    sim.cut(fourth.id, leader.id)
    t.equal(error(addition(4), leader, 2100), ErrorCode.REQUEST_TIMED_OUT, 'the new voter has not caught up')
    sim.heal()
    sim.settle()
    sim.run(100)
    const second = () => request(sim, leader, 80, addition(5)).errorCode
    leader.receive({ apiKey: 80, version: 1, body: { clusterId: null, ...addition(4) } } as never, () => {})
    t.equal(second(), ErrorCode.REQUEST_TIMED_OUT, 'one change at a time')
    sim.until('it is a voter', () => fourth.raft.isVoter)
    sim.run(100)
    t.equal(error(addition(4)), ErrorCode.DUPLICATE_VOTER)
  },
)

t.test('voters cannot be added to or removed from a static quorum', async (t) => {
  const { sim, leader } = quorum(0)
  const refusal = { errorCode: ErrorCode.UNSUPPORTED_VERSION, errorMessage: /while the feature kraft.version is 0$/ }
  t.match(request(sim, leader, 80, addition(4)), refusal)
  t.match(request(sim, leader, 81, removal(2)), refusal)
})

t.test(
  'when the leader refuses an AddRaftVoter or RemoveRaftVoter request, the error message of the response gives the reason',
  async (t) => {
    const { sim, leader, follower } = quorum()
    const message = (apiKey: 80 | 81, body: object, withinMs = 0) =>
      request(sim, leader, apiKey, body, withinMs).errorMessage
    t.match(message(80, { ...addition(4), clusterId: 'x' }), /^the request is for cluster x, but this is cluster /)
    t.match(message(80, addition(4, ZERO_UUID)), /needs the node id and the directory id/)
    t.match(message(80, { ...addition(4), listeners: [] }), /needs an endpoint for the listener CONTROLLER$/)
    t.equal(message(80, addition(2, directoryId(8))), `node 2 (directory ${directoryId(2)}) is a voter already`)
    t.match(message(80, addition(2)), /^nothing to change: node 2 .* is a voter already$/)
    t.match(
      message(81, { ...removal(2), voterDirectoryId: directoryId(8) }),
      /^cannot remove node 2 .*: the voters are 1 /,
    )
    t.match(message(81, { ...removal(2), voterId: 22 }), /^cannot remove node 22 /)
    t.match(message(81, removal(7)), /^nothing to change: cannot remove node 7 .*: the voters are 1 .*, 2 .*, 3 /)
    sim.add({ id: 4, log: new MemoryLog(), bootstrapServers: [] })
    t.match(message(80, addition(4), 2100), /^node 4 .* was not added: it has not caught up/)
    leader.receive({ apiKey: 81, version: 0, body: { clusterId: null, ...removal(follower.id) } } as never, () => {})
    t.match(message(80, addition(5)), /still handling another change of the voters; try again$/)
  },
)

t.test(
  'AddRaftVoter with ackWhenCommitted=false is answered once the new voter set is appended, before it is committed',
  async (t) => {
    const { sim, leader } = quorum()
    const fourth = sim.add({ id: 4, log: new MemoryLog(), bootstrapServers: [1, 2, 3] })
    sim.settle()
    sim.run(100)
    for (const node of sim.nodes) if (node !== leader && node !== fourth) sim.cut(leader.id, node.id)
    const answer = request(sim, leader, 80, { ...addition(4), ackWhenCommitted: false }, 500)
    t.match(answer, { errorCode: 0 })
    t.ok(leader.log.voterSet!.offset >= leader.highWatermark, 'not committed')
    t.match(
      request(sim, leader, 81, removal(4)),
      { errorCode: ErrorCode.REQUEST_TIMED_OUT },
      'the change is still pending',
    )
  },
)

t.test(
  'RemoveRaftVoter fails if the request is invalid, if the request times out, or if the leader resigns',
  async (t) => {
    const { sim, leader, follower } = quorum()
    const error = (body: object, node = leader) => request(sim, node, 81, body).errorCode
    t.equal(error(removal(2), follower), ErrorCode.NOT_LEADER_OR_FOLLOWER)
    t.equal(error(removal(2, ZERO_UUID)), ErrorCode.INVALID_REQUEST)
    t.equal(error(removal(7)), ErrorCode.VOTER_NOT_FOUND)
    t.equal(error(removal(2, directoryId(8))), ErrorCode.VOTER_NOT_FOUND)
    sim.isolate(leader.id)
    t.match(request(sim, leader, 81, removal(follower.id), 2100), { errorCode: ErrorCode.REQUEST_TIMED_OUT })
    const alone = Simulation.of(1, { count: 1, kraftVersion: 1 })
    alone.run(10)
    t.match(request(alone, alone.node(1), 81, removal(1)), { errorCode: ErrorCode.VOTER_NOT_FOUND }, 'the last voter')
    const other = quorum()
    other.sim.isolate(other.leader.id)
    let answer: unknown
    const body = { clusterId: null, ...removal(other.follower.id) }
    other.leader.receive({ apiKey: 81, version: 0, body } as never, (response) => {
      answer = response
    })
    other.leader.resign()
    t.match(answer, { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER })
  },
)

t.test(
  'UpdateRaftVoter writes a new voter set only if the request differs from what is stored about the voter',
  async (t) => {
    const { sim, leader, epoch, follower } = quorum()
    const error = (body: object, node = leader) => request(sim, node, 82, body).errorCode
    t.match(request(sim, follower, 82, update(2, epoch)), {
      errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER,
      currentLeader: { leaderId: leader.id, leaderEpoch: epoch, host: 'node', port: leader.id },
    })
    t.equal(error(update(2, epoch - 1)), ErrorCode.FENCED_LEADER_EPOCH)
    t.equal(error({ ...update(2, epoch), listeners: [] }), ErrorCode.INVALID_REQUEST)
    const broken = { minSupportedVersion: 2, maxSupportedVersion: 1 }
    t.equal(error({ ...update(2, epoch), kRaftVersionFeature: broken }), ErrorCode.INVALID_REQUEST)
    const tooOld = { minSupportedVersion: 0, maxSupportedVersion: 0 }
    t.equal(error({ ...update(2, epoch), kRaftVersionFeature: tooOld }), ErrorCode.INVALID_REQUEST)
    t.equal(error(update(7, epoch)), ErrorCode.VOTER_NOT_FOUND)
    const { endOffset } = leader.log
    t.equal(error(update(follower.id, epoch)), ErrorCode.NONE)
    t.equal(leader.log.endOffset, endOffset, 'unchanged voters are not written')
    t.equal(error(update(follower.id, epoch, 99)), ErrorCode.NONE)
    t.equal(leader.log.endOffset, endOffset + 1)
    t.equal(leader.raft.voters.find(({ id }) => id === follower.id)!.endpoints[0]!.port, 99)
    t.equal(error(update(follower.id, epoch, 98)), ErrorCode.REQUEST_TIMED_OUT, 'the last change is not committed')
  },
)

t.test('a leader backs off before it asks an unreachable new voter again', async (t) => {
  const { sim, leader } = quorum()
  const sent = t.capture(sim, 'request', sim.request)
  const asked = () => sent.args().filter(([, { apiKey }]) => apiKey === 18).length
  request(sim, leader, 80, addition(4), 2100)
  t.equal(asked(), 1)
  request(sim, leader, 80, addition(4))
  t.equal(asked(), 0)
  sim.run(CONFIG.retryBackoffMs)
  t.equal(asked(), 1)
})

t.test('a node is not added as a voter unless it reports support for the kraft.version', async (t) => {
  const upTo = (maxVersion: number) => [{ name: 'kraft.version', minVersion: 0, maxVersion }]
  for (const [errorCode, supportedFeatures, expected] of [
    [ErrorCode.NONE, [], ErrorCode.INVALID_REQUEST],
    [ErrorCode.NONE, upTo(0), ErrorCode.INVALID_REQUEST],
    [ErrorCode.UNSUPPORTED_VERSION, upTo(1), ErrorCode.REQUEST_TIMED_OUT],
  ] as const) {
    const { sim, leader, epoch } = quorum()
    fetches(sim, leader, { id: 4, epoch, offset: leader.log.endOffset, lastEpoch: epoch })
    const answers: unknown[] = []
    leader.receive({ apiKey: 80, version: 1, body: { clusterId: null, ...addition(4) } } as never, (answer) =>
      answers.push(answer),
    )
    leader.answer(18, { errorCode, supportedFeatures })
    t.hasStrict([leader.raft.voters.length, ...answers], [3, { errorCode: expected }])
  }
})

t.test('the late result of an abandoned addition does not decide the addition of another voter', async (t) => {
  for (const isFailure of [false, true]) {
    const { sim, leader, epoch } = quorum()
    const send = sim.request.bind(sim)
    sim.request = (from, sent, answer) => (sent.apiKey === 18 ? undefined : send(from, sent, answer))
    request(sim, leader, 80, addition(4), 2100)
    fetches(sim, leader, { id: 5, epoch, offset: leader.log.endOffset, lastEpoch: epoch })
    request(sim, leader, 80, addition(5))
    if (isFailure) leader.refuse(18, ErrorCode.REQUEST_TIMED_OUT)
    else leader.answer(18, API_VERSIONS)
    t.equal(leader.raft.voters.length, 3)
    leader.answer(18, API_VERSIONS)
    t.equal(leader.raft.voters.at(-1)!.id, 5)
  }
})

t.test(
  'the leader of a static quorum takes UpdateRaftVoter only from a voter, and after its first commit',
  async (t) => {
    const sim = Simulation.of(11, { count: 3, kraftVersion: 0 })
    sim.until('a leader', () => sim.leader !== undefined)
    const error = (id: number) => request(sim, sim.leader!, 82, update(id, sim.leader!.raft.leadership.epoch)).errorCode
    t.equal(error(2), ErrorCode.REQUEST_TIMED_OUT)
    sim.settle()
    t.strictSame([error(2), error(7)], [ErrorCode.NONE, ErrorCode.VOTER_NOT_FOUND])
  },
)
