import t from 'tap'
import { API_KEY, type ApiOf } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { CONTROLLER_PORT, type ScenarioCluster, scenario } from './cluster.ts'

const CONTROLLER = 101
const FETCH_TIMEOUT_MS = 30_000

/**
 * Sends records to broker 1 and does not wait for the response. Returns an object that gets the response's error code
 * and arrival time when the response arrives.
 */
function watched(c: ScenarioCluster, values: string[], timeoutMs = 120_000) {
  const answer: { errorCode?: number; atMs?: number } = {}
  c.produce(1, values, { timeoutMs }).then(({ errorCode }) => {
    answer.errorCode = errorCode
    answer.atMs = c.world.time.monotonicMs()
  })
  return answer
}

// Scenario F3 in test/scenarios/README.md: two of three replicas are stopped.
t.test(
  'while the ISR is smaller than min.insync.replicas, the leader refuses acks=all writes, and consumers do not see new acks=1 records',
  async (t) => {
    const c = await scenario(t, { controllers: 1 })
    t.equal((await c.outcome(c.produce(1, ['committed']))).errorCode, ErrorCode.NONE)
    for (const id of [2, 3]) c.node(id).kill('written')
    await c.until(() => c.partition().isr.length === 1, 'the ISR is b1')
    await c.metadataApplied()
    t.equal((await c.outcome(c.produce(1, ['refused']))).errorCode, ErrorCode.NOT_ENOUGH_REPLICAS)
    t.equal(c.replica(1).log.logEndOffset, 1)
    t.match(await c.outcome(c.produce(1, ['one'], { acks: 1 })), { errorCode: ErrorCode.NONE, baseOffset: 1 })
    await c.run(5_000)
    t.same([c.replica(1).log.logEndOffset, c.replica(1).highWatermark], [2, 1])
    t.same(await c.read(1), ['committed'])
    t.match(await c.fetch(1, 0), { highWatermark: 1 })
    for (const id of [2, 3]) await c.boot(id)
    await c.allInSync()
    t.same(await c.read(1), ['committed', 'one'])
  },
)

// Scenario F4 in test/scenarios/README.md: the ISR shrinks while an acks=all write is waiting.
t.test('a waiting append with acks=all fails if the ISR shrinks below min.insync.replicas', async (t) => {
  const c = await scenario(t, { controllers: 1 })
  c.node(2).kill('written')
  c.node(3).pause()
  const answer = watched(c, ['a'], FETCH_TIMEOUT_MS)
  await c.until(() => c.partition().isr.length === 1, 'the ISR is b1')
  t.equal(answer.errorCode, undefined, 'the request waits')
  await c.until(() => answer.errorCode !== undefined, 'an answer')
  const failures: unknown[] = [ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND, ErrorCode.REQUEST_TIMED_OUT]
  t.ok(failures.includes(answer.errorCode), `error ${answer.errorCode}`)
  t.equal(c.replica(1).log.logEndOffset, 1, 'the record stays')
  c.node(3).resume()
})

// Scenario F5 in test/scenarios/README.md: a follower falls behind for a short or a long time.
t.test('a slow follower delays acks=all until it catches up or leaves the ISR', async (t) => {
  const c = await scenario(t, { controllers: 1 })
  const now = () => c.world.time.monotonicMs()
  // Only the link to the leader is cut, so broker 3 stops fetching but keeps sending heartbeats. If the process of
  // broker 3 were paused for 10 s instead, the controller would fence the broker before the leader noticed the lag.
  c.cut(3, [1])
  const first = watched(c, ['a'])
  await c.run(10_000)
  t.same([first.errorCode, c.partition().isr], [undefined, [1, 2, 3]])
  c.heal()
  await c.until(() => first.errorCode !== undefined, 'an answer')
  t.equal(first.errorCode, ErrorCode.NONE)
  await c.run(2_000)
  const cutAtMs = now()
  c.cut(3, [1])
  const second = watched(c, ['b'])
  await c.until(() => c.partition().isr.length === 2, 'the ISR shrinks')
  const afterMs = now() - cutAtMs
  t.ok(afterMs > 28_000 && afterMs < 46_000, `after ${afterMs} ms`)
  t.same(c.partition().isr, [1, 2])
  await c.until(() => second.errorCode !== undefined, 'an answer')
  t.equal(second.errorCode, ErrorCode.NONE)
  t.ok(second.atMs! - cutAtMs < 46_000)
  t.equal((await c.outcome(c.produce(1, ['c']))).errorCode, ErrorCode.NONE)
  t.equal(c.components(1).broker!.replicas.counts().underReplicatedPartitions, 1)
  await c.run(60_000 - (now() - cutAtMs))
  c.heal()
  await c.allInSync()
})

// Scenario F6 in test/scenarios/README.md: a follower catches up and rejoins the ISR.
t.test('a follower that has caught up joins the ISR, and the partition epoch increases only once', async (t) => {
  const c = await scenario(t, { controllers: 1 })
  c.node(3).kill('written')
  await c.until(() => c.partition().isr.length === 2, 'b3 is out')
  await c.metadataApplied()
  for (let i = 0; i < 20; i++) t.equal((await c.outcome(c.produce(1, [`r${i}`]))).errorCode, ErrorCode.NONE)
  const before = c.partition().partitionEpoch
  await c.boot(3)
  await c.allInSync()
  t.match(c.partition(), { isr: [1, 2, 3], partitionEpoch: before + 1 })
  t.equal(c.replica(3).log.logEndOffset, 20, 'b3 has all records')
  t.equal(c.components(1).broker!.replicas.isr!.expands, 1)
  const last = c.partitionChanges.at(-1)!
  t.same(last.isr, [1, 2, 3])
})

// Scenario F6 in test/scenarios/README.md: a follower catches up and rejoins the ISR.
t.test(
  'an append with acks=all waits for a follower that the leader has proposed for the ISR, even before the controller has decided',
  async (t) => {
    const c = await scenario(t, { controllers: 1 })
    c.node(3).kill('written')
    await c.until(() => c.partition().isr.length === 2, 'b3 is out')
    t.equal((await c.outcome(c.produce(1, ['a']))).errorCode, ErrorCode.NONE)
    c.cut(3, [1, 2])
    await c.boot(3)
    await c.metadataApplied()
    c.cut(1, [CONTROLLER])
    c.world.network.heal('n1', 'n3')
    const leader = c.replica(1)
    await c.until(() => leader.leaderState!.maximalIsr.length === 3, 'b1 proposes b3')
    c.cut(3, [1])
    const answer = watched(c, ['b'])
    await c.run(3_000)
    t.same(c.partition().isr, [1, 2], 'the controller has not decided')
    t.same([c.replica(2).log.logEndOffset, leader.highWatermark, answer.errorCode], [2, 1, undefined])
    c.heal()
    await c.until(() => answer.errorCode !== undefined, 'an answer')
    t.equal(answer.errorCode, ErrorCode.NONE)
    t.equal(c.replica(3).log.logEndOffset, 2)
    await c.allInSync()
  },
)

// Scenario F7 in test/scenarios/README.md: a follower fetches with a stale broker epoch.
t.test(
  "a fetch with a broker epoch from before the broker's restart does not add the replica to the ISR",
  async (t) => {
    const c = await scenario(t, { controllers: 1 })
    const old = c.image.cluster.brokers.get(3)!.epoch
    c.node(3).kill('written')
    await c.until(() => c.partition().isr.length === 2, 'b3 is out')
    c.cut(3, [1, 2])
    c.node(3).boot()
    const broker = () => c.image.cluster.brokers.get(3)!
    while (broker().epoch === old) await c.run(0.1)
    c.cut(3, [CONTROLLER])
    const leaderKnows = () => c.until(() => c.components(1).loader.image.offset >= c.image.offset, 'b1 knows')
    await leaderKnows()
    const topicId = c.topic().id
    const fetch = async (replicaEpoch: number) => {
      const wanted = {
        partition: 0,
        fetchOffset: c.replica(1).log.logEndOffset,
        partitionMaxBytes: 1000,
        currentLeaderEpoch: c.partition().leaderEpoch,
      }
      const topics = [{ topicId, partitions: [wanted] }]
      const replicaState = { replicaId: 3, replicaEpoch: BigInt(replicaEpoch) }
      const body = { replicaState, maxWaitMs: 0, minBytes: 0, topics, forgottenTopicsData: [] }
      return (await c.ask(1, API_KEY.FETCH, body, { version: 17 })).responses[0]!.partitions[0]!.errorCode
    }
    t.equal(broker().fenced, true, 'the new run is registered and still fenced')
    t.equal(await fetch(old), ErrorCode.NONE)
    await c.run(2_000)
    t.same(
      [c.partition().isr, c.replica(1).leaderState!.maximalIsr],
      [
        [1, 2],
        [1, 2],
      ],
    )
    c.world.network.heal('n3', `n${CONTROLLER}`)
    await c.until(() => !broker().fenced, 'the new run is unfenced')
    await leaderKnows()
    t.equal(await fetch(old), ErrorCode.NOT_LEADER_OR_FOLLOWER)
    await c.run(2_000)
    t.same(c.partition().isr, [1, 2])
    t.equal(await fetch(broker().epoch), ErrorCode.NONE)
    await c.until(() => c.partition().isr.length === 3, 'b3 is added')
  },
)

// Scenario F8 in test/scenarios/README.md: a fenced broker that still fetches.
t.test('a fenced broker that keeps fetching joins the ISR only when it is unfenced', async (t) => {
  const c = await scenario(t, { controllers: 1 })
  c.cut(3, [CONTROLLER])
  await c.until(() => c.image.cluster.brokers.get(3)!.fenced, 'b3 is fenced')
  t.same(c.partition().isr, [1, 2])
  t.equal((await c.outcome(c.produce(1, ['a']))).errorCode, ErrorCode.NONE)
  await c.run(10_000)
  t.equal(c.replica(3).log.logEndOffset, 1, 'b3 has all records')
  t.same(c.partition().isr, [1, 2])
  c.heal()
  await c.until(() => c.partition().isr.length === 3, 'b3 is added')
  t.equal(c.node(3).bootCount, 1)
})

// Scenario F9 in test/scenarios/README.md: AlterPartition with wrong epochs.
t.test('AlterPartition is refused if its leader epoch or its partition epoch is not the current one', async (t) => {
  const c = await scenario(t)
  const before = c.partition()
  const epochOf = (brokerId: number) => ({
    brokerId,
    brokerEpoch: BigInt(c.image.cluster.brokers.get(brokerId)!.epoch),
  })
  const alter = async (epochs: { leaderEpoch: number; partitionEpoch: number }) => {
    const change = { partitionIndex: 0, newIsrWithEpochs: [1, 2].map(epochOf), ...epochs }
    const body: ApiOf<typeof API_KEY.ALTER_PARTITION>['request']['Input'] = {
      ...epochOf(1),
      topics: [{ topicId: c.topic().id, partitions: [change] }],
    }
    const answer = await c.ask(c.active.id, API_KEY.ALTER_PARTITION, body, { port: CONTROLLER_PORT, version: 3 })
    return answer.errorCode || answer.topics[0]!.partitions[0]!.errorCode
  }
  const { leaderEpoch, partitionEpoch } = before
  t.equal(await alter({ leaderEpoch, partitionEpoch: partitionEpoch - 1 }), ErrorCode.INVALID_UPDATE_VERSION)
  t.equal(await alter({ leaderEpoch: leaderEpoch - 1, partitionEpoch }), ErrorCode.FENCED_LEADER_EPOCH)
  t.equal(await alter({ leaderEpoch: leaderEpoch + 1, partitionEpoch }), ErrorCode.NOT_CONTROLLER)
  t.same(c.partition(), before)
})
