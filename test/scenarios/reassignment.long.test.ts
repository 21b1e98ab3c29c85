import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { type ScenarioCluster, scenario } from './cluster.ts'

const TWO_REPLICAS = { t: { replicas: [[1, 2]], configs: { 'min.insync.replicas': '1' } } }
const TOPIC = 2
const BROKER = 4

/** Reassigns partition t-0; null cancels the reassignment. */
async function reassign(c: ScenarioCluster, replicas: number[] | null, via = 1): Promise<number> {
  const topics = [{ name: 't', partitions: [{ partitionIndex: 0, replicas }] }]
  const { errorCode, responses } = await c.ask(via, API_KEY.ALTER_PARTITION_REASSIGNMENTS, { topics })
  return errorCode || responses[0]!.partitions[0]!.errorCode
}

const isReassigning = (c: ScenarioCluster): boolean => c.partition().adding.length + c.partition().removing.length > 0

const hasFolder = (c: ScenarioCluster, id: number): boolean =>
  [...c.node(id).disk.files()].some(([path]) => path.startsWith('/data/t-0/'))

async function produceMany(c: ScenarioCluster, count: number, value: string): Promise<void> {
  const answers = await c.outcome(Promise.all(Array.from({ length: count }, () => c.produce(1, [value]))))
  for (const { errorCode } of answers) if (errorCode !== ErrorCode.NONE) throw new Error(`refused with ${errorCode}`)
}

// Scenario F27 in test/scenarios/README.md: a reassignment completes or is cancelled.
t.test(
  'a reassignment from brokers [1,2] to [3,1] completes when broker 3 is in sync, and broker 2 then deletes its log',
  async (t) => {
    const c = await scenario(t, { controllers: 1, topics: TWO_REPLICAS })
    await produceMany(c, 20, 'kept')
    const before = c.partition()
    const underWay = c.produce(1, ['during'])
    t.equal(await reassign(c, [3, 1]), ErrorCode.NONE)
    await c.until(() => !isReassigning(c), 'the reassignment is complete')
    t.match(c.partition(), { replicas: [3, 1], leader: 1, leaderEpoch: before.leaderEpoch + 1 })
    t.same([...c.partition().isr].sort(), [1, 3])
    t.equal((await c.outcome(underWay)).errorCode, ErrorCode.NONE)
    await c.until(() => !hasFolder(c, 2), 'b2 has deleted its log', 120_000)
    t.equal(c.replica(2), undefined)
    t.equal((await c.outcome(c.produce(1, ['after']))).errorCode, ErrorCode.NONE)
    await c.run(1_000)
    t.same((await c.read(1)).slice(-3), ['kept', 'during', 'after'])
    t.equal(c.replica(3).log.logEndOffset, 22)
    t.equal(c.bytes(3), c.bytes(1))
  },
)

// Scenario F27 in test/scenarios/README.md: a reassignment completes or is cancelled.
t.test('cancelling a reassignment restores the replica list that the partition had before', async (t) => {
  const c = await scenario(t, { controllers: 1, topics: TWO_REPLICAS })
  await produceMany(c, 5, 'kept')
  c.cut(3, [1])
  t.equal(await reassign(c, [3, 1]), ErrorCode.NONE)
  await c.run(5_000)
  t.match(c.partition(), { adding: [3], removing: [2] })
  t.same([...c.partition().isr].sort(), [1, 2], 'b3 is not in sync')
  t.equal(await reassign(c, null), ErrorCode.NONE)
  t.match(c.partition(), { replicas: [1, 2], adding: [], removing: [], leader: 1 })
  c.heal()
  await c.until(() => c.replica(3) === undefined && !hasFolder(c, 3), 'b3 has deleted its log', 120_000)
  t.equal((await c.outcome(c.produce(1, ['after']))).errorCode, ErrorCode.NONE)
  t.same((await c.read(1)).length, 6)
})

// Scenario F28 in test/scenarios/README.md: a reassignment that removes the leader.
t.test('if a reassignment removes the leader, leadership moves to one of the new replicas', async (t) => {
  const c = await scenario(t, { controllers: 1, topics: TWO_REPLICAS })
  await produceMany(c, 5, 'kept')
  const before = c.partition()
  t.equal(before.leader, 1)
  t.equal(await reassign(c, [2, 3], 2), ErrorCode.NONE)
  await c.until(() => !isReassigning(c), 'the reassignment is complete')
  t.match(c.partition(), { replicas: [2, 3], leader: 2 })
  t.ok(c.partition().leaderEpoch > before.leaderEpoch)
  await c.metadataApplied()
  await c.until(() => c.replica(1) === undefined, 'b1 has removed its replica')
  const lines = c.world.trace.tail().filter((line) => line.includes('n1 ') && line.includes('NEW_LEADER_ELECTED'))
  t.equal(lines.length, 1, 'an AlterPartition of b1 completed the reassignment')
  t.match(await c.outcome(c.produce(1, ['refused'])), { baseOffset: -1 })
  t.match(await c.outcome(c.produce(2, ['after'])), { errorCode: ErrorCode.NONE, baseOffset: 5 })
  t.same(await c.read(2), [...Array.from({ length: 5 }, () => 'kept'), 'after'])
})

// Scenario F29 in test/scenarios/README.md: a throttled reassignment.
t.test(
  'a throttled reassignment copies at about the configured rate, and does not delay appends with acks=all',
  async (t) => {
    const c = await scenario(t, {
      controllers: 1,
      topics: TWO_REPLICAS,
      config: { 'replica.fetch.max.bytes': '100000' },
    })
    const record = 'x'.repeat(100_000)
    await produceMany(c, 100, record)
    const rate = 1_000_000
    const rates = {
      'leader.replication.throttled.rate': String(rate),
      'follower.replication.throttled.rate': String(rate),
    }
    for (const id of [1, 2, 3]) t.equal(await c.configure(BROKER, String(id), rates, id), ErrorCode.NONE)
    const throttled = {
      'leader.replication.throttled.replicas': '0:1,0:2',
      'follower.replication.throttled.replicas': '0:3',
    }
    t.equal(await c.configure(TOPIC, 't', throttled), ErrorCode.NONE)
    await c.metadataApplied()
    t.equal(await reassign(c, [1, 2, 3]), ErrorCode.NONE)
    await c.run(4_000)
    const copied = c.replica(3).log.sizeBytes
    t.ok(copied > 2 * rate && copied < 8 * rate, `${copied} bytes in 4 s`)
    const startMs = c.world.time.monotonicMs()
    t.equal((await c.outcome(c.produce(1, [record]))).errorCode, ErrorCode.NONE)
    t.ok(c.world.time.monotonicMs() - startMs < 1_000, 'acks=all waits only for b2')
    t.same([...c.partition().isr].sort(), [1, 2])
    await c.until(() => !isReassigning(c), 'the reassignment is complete')
    t.same([...c.partition().isr].sort(), [1, 2, 3])
  },
)
