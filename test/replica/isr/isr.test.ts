import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { clusterWithTopic, ROUNDS_MS } from '../cluster.ts'

t.test(
  'below min.insync.replicas, an append with acks=all is refused, and records appended with acks=1 stay uncommitted',
  async (t) => {
    const c = await clusterWithTopic()
    for (const id of [2, 3]) {
      c.kill(id)
      c.fence(id)
    }
    c.change({ isr: [1] })
    const partition = c.node(1).partition()
    t.equal((await c.settled(c.append(['a']))).errorCode, ErrorCode.NOT_ENOUGH_REPLICAS)
    t.equal(partition.log.logEndOffset, 0)
    t.match(await c.settled(c.append(['b'], { acks: 1 })), { errorCode: ErrorCode.NONE, baseOffset: 0 })
    t.same([partition.log.logEndOffset, partition.highWatermark], [1, 0])
    t.same((await c.read(c.node(1), 0)).records, [])
  },
)

// Scenario F4 in test/scenarios/README.md: the ISR shrinks while an acks=all write is waiting.
t.test('a waiting append with acks=all times out if the ISR shrinks below min.insync.replicas', async (t) => {
  const c = await clusterWithTopic()
  c.pause(2, 3)
  const waiting = c.append(['a'], { timeoutMs: 5_000 })
  await c.run(1_000)
  c.change({ isr: [1] })
  await c.run(5_000)
  t.equal((await waiting).errorCode, ErrorCode.REQUEST_TIMED_OUT, 'the high watermark does not advance')
  t.equal(c.node(1).partition().log.logEndOffset, 1, 'the record stays in the log')
})

// Scenario F5 in test/scenarios/README.md: a follower falls behind for a short or a long time.
t.test('a slow follower delays acks=all, and leaves the ISR after 30 to 45 seconds', async (t) => {
  const c = await clusterWithTopic()
  c.pause(3)
  let answered = 0
  const send = () => c.append(['x'], { timeoutMs: 120_000 }).then(() => answered++)
  send()
  await c.run(10_000)
  t.same([answered, c.registration().isr], [0, [1, 2, 3]])
  c.resume(3)
  await c.run(ROUNDS_MS)
  t.equal(answered, 1)
  c.pause(3)
  send()
  await c.run(28_000)
  t.same([answered, c.registration().isr], [1, [1, 2, 3]])
  await c.run(17_000 + 1_000)
  t.same([answered, c.registration().isr], [2, [1, 2]], 'after 30 s, at the latest after 45 s')
  t.equal(c.node(1).replicas.isr!.shrinks, 1)
  t.same(c.node(1).replicas.counts().underReplicatedPartitions, 1)
})

// Scenario F6 in test/scenarios/README.md: a follower catches up and rejoins the ISR.
t.test(
  'the leader adds a caught-up follower to the ISR with one AlterPartition request that includes the broker epochs',
  async (t) => {
    const c = await clusterWithTopic()
    c.pause(3)
    c.change({ isr: [1, 2] })
    for (let i = 0; i < 3; i++) await c.settled(c.append(['x'], { acks: 1 }))
    await c.run(ROUNDS_MS)
    c.controllerResponds = false
    c.resume(3)
    await c.run(ROUNDS_MS)
    const partition = c.node(1).partition()
    t.same(
      [partition.isr, partition.leaderState!.maximalIsr],
      [
        [1, 2],
        [1, 2, 3],
      ],
    )
    c.pause(3)
    const waiting = c.append(['y'], { timeoutMs: 60_000 })
    await c.run(ROUNDS_MS)
    t.same(
      [partition.log.logEndOffset, partition.highWatermark],
      [4, 3],
      'the follower counts as soon as it is proposed',
    )
    c.controllerResponds = true
    c.resume(3)
    await c.run(ROUNDS_MS)
    t.equal((await waiting).errorCode, ErrorCode.NONE)
    t.equal(c.alterRequests.length, 1)
    const [change] = c.alterRequests[0]!.topics[0]!.partitions
    const epochs = [1, 2, 3].map((id) => ({ brokerId: id, brokerEpoch: BigInt(c.node(id).epoch) }))
    t.same(change!.newIsrWithEpochs, epochs)
    t.same(c.registration().isr, [1, 2, 3])
    t.equal(c.node(1).replicas.isr!.expands, 1)
  },
)

// Scenario F7 in test/scenarios/README.md: a follower fetches with a stale broker epoch.
t.test('a fetch with an outdated broker epoch is refused and adds no replica to the ISR', async (t) => {
  const c = await clusterWithTopic()
  c.pause(3)
  c.change({ isr: [1, 2] })
  const old = c.node(3).epoch
  const fetch = (replicaEpoch: number) => c.read(c.node(1), 0, { replicaId: 3, replicaEpoch, currentLeaderEpoch: 0 })
  c.register(3)
  t.equal((await fetch(old)).errorCode, ErrorCode.NONE, 'a registered but fenced broker may fetch')
  await c.run(1_000)
  t.same([c.alterRequests.length, c.registration().isr], [0, [1, 2]], 'but is not added')
  c.fence(3, false)
  t.equal((await fetch(old)).errorCode, ErrorCode.NOT_LEADER_OR_FOLLOWER)
  await c.run(1_000)
  t.same([c.alterRequests.length, c.registration().isr], [0, [1, 2]])
  t.equal((await fetch(c.node(3).epoch)).errorCode, ErrorCode.NONE)
  await c.run(1_000)
  t.same(c.registration().isr, [1, 2, 3])
})

// Scenario F8 in test/scenarios/README.md: a fenced broker that still fetches.
t.test('a fenced follower that keeps fetching is added to the ISR once it is unfenced', async (t) => {
  const c = await clusterWithTopic()
  c.fence(3)
  c.change({ isr: [1, 2] })
  await c.run(5_000)
  t.same([c.alterRequests.length, c.registration().isr], [0, [1, 2]])
  c.fence(3, false)
  await c.run(1_000)
  t.same(c.registration().isr, [1, 2, 3])
})

// Scenario F9 in test/scenarios/README.md: AlterPartition with wrong epochs.
t.test(
  'if the controller refuses an ISR change because the leader has stale metadata, the change stays pending until the leader receives the current metadata',
  async (t) => {
    const c = await clusterWithTopic()
    const leader = c.node(1)
    leader.receivesMetadata = false
    c.pause(3)
    c.change({ isr: [1, 2, 3] })
    await c.settled(c.append(['a'], { acks: 1 }))
    await c.run(46_000)
    t.equal(c.alterRequests.length, 1)
    t.equal(leader.replicas.isr!.failures, 1, 'refused with INVALID_UPDATE_VERSION')
    t.equal(leader.partition().leaderState?.proposal?.kind, 'shrink', 'pending, so that no other change is proposed')
    leader.receivesMetadata = true
    leader.applyMetadata()
    t.equal(leader.partition().leaderState?.proposal, undefined)
    await c.run(15_000)
    t.same(c.registration().isr, [1, 2])
  },
)

// Scenario F28 in test/scenarios/README.md: a reassignment that removes the leader.
t.test(
  'if AlterPartition returns NEW_LEADER_ELECTED, the old leader keeps its ISR change pending until its metadata names the new leader',
  async (t) => {
    const c = await clusterWithTopic()
    c.pause(3)
    c.nextErrors.push({ partition: ErrorCode.NEW_LEADER_ELECTED })
    await c.settled(c.append(['a'], { acks: 1 }))
    await c.run(46_000)
    const partition = c.node(1).partition()
    t.same([c.alterRequests.length, partition.leaderState?.proposal?.kind], [1, 'shrink'])
    c.change({ leader: 2 })
    t.same([partition.isLeader, partition.leaderState?.proposal], [false, undefined])
  },
)

t.test(
  'after INELIGIBLE_REPLICA the leader falls back to the committed ISR, and later proposes the ISR change again',
  async (t) => {
    const c = await clusterWithTopic()
    c.change({ isr: [1, 2] })
    c.nextErrors.push({ partition: ErrorCode.INELIGIBLE_REPLICA })
    await c.run(500)
    t.equal(c.node(1).replicas.isr!.failures, 1)
    await c.run(1_000)
    t.same(c.registration().isr, [1, 2, 3])
  },
)

t.test('AlterPartition is retried after errors such as NOT_CONTROLLER and UNKNOWN_SERVER_ERROR', async (t) => {
  const c = await clusterWithTopic()
  c.change({ isr: [1, 2] })
  c.nextErrors.push({ topLevel: ErrorCode.NOT_CONTROLLER }, { partition: ErrorCode.UNKNOWN_SERVER_ERROR })
  await c.run(500)
  t.equal(c.alterRequests.length, 1)
  await c.run(2_000)
  t.equal(c.alterRequests.length, 3)
  t.same(c.registration().isr, [1, 2, 3])
})

t.test(
  'an AlterPartition request that fails with STALE_BROKER_EPOCH is retried with a backoff that grows to at most two seconds',
  async (t) => {
    const c = await clusterWithTopic()
    c.change({ isr: [1, 2] })
    const stale = Array.from({ length: 1000 }, () => ({ topLevel: ErrorCode.STALE_BROKER_EPOCH }))
    c.nextErrors.push(...stale)
    await c.run(20_000)
    t.ok(c.alterRequests.length > 10 && c.alterRequests.length < 20, `${c.alterRequests.length} requests in 20 s`)
    c.nextErrors.length = 0
    await c.run(2_100)
    t.same(c.registration().isr, [1, 2, 3])
    c.alterRequests.length = 0
    c.change({ isr: [1, 2] })
    c.nextErrors.push(...stale.slice(0, 3))
    await c.run(1_000)
    t.same(c.registration().isr, [1, 2, 3], 'the pauses start again at the minimum')
  },
)

t.test(
  'one AlterPartition request is in flight at a time, and the next request carries all changes queued meanwhile',
  async (t) => {
    const c = await clusterWithTopic()
    c.createTopic('u')
    c.createTopic('v')
    await c.run(ROUNDS_MS)
    const shrink = (topic: string) => c.change({ isr: [1, 2] }, topic)
    c.controllerResponds = false
    shrink('t')
    await c.run(ROUNDS_MS)
    for (const topic of ['u', 'v']) shrink(topic)
    await c.run(ROUNDS_MS)
    t.equal(c.alterRequests.length, 1, 'the second request waits for the first')
    c.controllerResponds = true
    c.release()
    await c.run(ROUNDS_MS)
    t.same(
      c.alterRequests.map(({ topics }) => topics.length),
      [1, 2],
    )
    for (const topic of ['t', 'u', 'v']) t.same(c.registration(topic).isr, [1, 2, 3])
  },
)

// Scenario F10 in test/scenarios/README.md: ListOffsets right after an election.
t.test(
  'a new leader does not report the latest offset until the high watermark reaches the start offset of its leader epoch',
  async (t) => {
    const c = await clusterWithTopic()
    for (let i = 0; i < 3; i++) await c.settled(c.append(['x'], { acks: 1 }))
    await c.time.settle()
    // Brokers 2 and 3 have the records, but not yet the high watermark.
    t.equal(c.node(2).partition().log.logEndOffset, 3)
    c.pause(3)
    c.kill(1)
    c.fence(1)
    c.change({ leader: 2, isr: [2, 3] })
    const list = async () => {
      const entry = { topic: 't', partition: 0, currentLeaderEpoch: -1, timestamp: -1 }
      const request = { replicaId: -1, isolationLevel: 0, apiVersion: 11 }
      const [result] = await c.node(2).replicas.listOffsets(request, [entry])
      return result!
    }
    t.ok(c.node(2).partition().highWatermark < 3, 'the high watermark is not known yet')
    t.match(await list(), { errorCode: ErrorCode.OFFSET_NOT_AVAILABLE })
    c.resume(3)
    await c.run(ROUNDS_MS)
    t.match(await list(), { errorCode: ErrorCode.NONE, offset: 3 })
  },
)

t.test(
  'a broker counts how many of the partitions that it leads are under-replicated, below min.insync.replicas or being reassigned',
  async (t) => {
    const c = await clusterWithTopic()
    t.match(c.node(1).replicas.counts(), {
      leaderCount: 1,
      partitionCount: 1,
      offlineReplicaCount: 0,
      underReplicatedPartitions: 0,
      underMinIsrPartitionCount: 0,
      atMinIsrPartitionCount: 0,
    })
    t.match(c.node(2).replicas.counts(), { leaderCount: 0, partitionCount: 1, underReplicatedPartitions: 0 })
    c.pause(2, 3)
    c.change({ isr: [1, 2] })
    t.match(c.node(1).replicas.counts(), { underReplicatedPartitions: 1, atMinIsrPartitionCount: 1 })
    c.change({ isr: [1] })
    t.match(c.node(1).replicas.counts(), { underMinIsrPartitionCount: 1, atMinIsrPartitionCount: 0 })
    c.change({ isr: [1], replicas: [1, 2, 3], addingReplicas: [2, 3] })
    t.match(c.node(1).replicas.counts(), { underReplicatedPartitions: 0, reassigningPartitions: 1 })
  },
)
