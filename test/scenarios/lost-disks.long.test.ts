import t from 'tap'
import { ELECTION_TYPE } from '../../protocol/api/43-elect-leaders.ts'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { DiskError } from '../../src/base/disk.ts'
import { MemoryDisk } from '../../src/testing/memory-disk.ts'
import { type ScenarioCluster, scenario } from './cluster.ts'

const produced = async (c: ScenarioCluster, id: number, value: string, topic = 't') =>
  (await c.outcome(c.produce(id, [value], { topic }))).errorCode

/** Makes broker 1 the last in-sync replica of topic `t`, with a record that broker 2 lacks, and then stops broker 1. */
async function onlyOnOne(c: ScenarioCluster): Promise<void> {
  await c.until(() => c.partition().leader === 1, 'broker 1 leads')
  for (const value of ['both', 'two']) t.equal(await produced(c, 1, value), ErrorCode.NONE)
  await c.allInSync()
  c.node(2).kill('written')
  await c.until(() => c.partition().isr.length === 1, 'broker 2 is out of sync')
  t.equal(await produced(c, 1, 'only on 1'), ErrorCode.NONE)
  await c.stop(1)
  t.equal(c.partition().leader, -1)
}

const spec = {
  brokers: 2,
  controllers: 1,
  topics: { solo: { replicas: [[1]] }, t: { replicas: [[1, 2]] } },
  // The cluster's invariants are not checked, because the first test of this file forces an unclean election. That
  // election loses committed records, which violates the invariants.
  isChecked: false,
}

const elect = async (c: ScenarioCluster, topic: string): Promise<number> => {
  const topicPartitions = [{ topic, partitions: [0] }]
  const body = { electionType: ELECTION_TYPE.UNCLEAN, topicPartitions, timeoutMs: 10_000 }
  const { replicaElectionResults } = await c.ask(2, API_KEY.ELECT_LEADERS, body)
  return replicaElectionResults[0]!.partitionResult[0]!.errorCode
}

t.test(
  'the last in-sync replica does not become leader if it returns with an empty disk, and the followers keep their records',
  async (t) => {
    const c = await scenario(t, { ...spec, config: { 'min.insync.replicas': '1' } })
    t.equal(await produced(c, 1, 'alone', 'solo'), ErrorCode.NONE)
    await onlyOnOne(c)
    const before = c.bytes(2)
    c.node(1).disk = new MemoryDisk({ wallMs: () => c.world.time.wallMs() })
    await Promise.all([c.boot(1), c.boot(2)])
    await c.run(30_000)
    t.equal(c.partition().leader, -1)
    t.equal(c.partition('solo').leader, -1)
    t.equal(c.bytes(2), before)
    t.equal(await produced(c, 1, 'refused'), ErrorCode.KAFKA_STORAGE_ERROR)

    t.equal(await elect(c, 't'), ErrorCode.NONE)
    await c.until(() => c.partition().isr.length === 2, 'broker 1 has copied the log')
    t.equal(c.partition().leader, 2)
    t.strictSame(await c.read(2), ['both', 'two'])
    t.equal(c.bytes(1), c.bytes(2))

    t.equal(await elect(c, 'solo'), ErrorCode.NONE, 'a partition without another replica starts empty')
    await c.until(() => c.components(1).broker!.replicas.partition('solo', 0)?.state === 'leader', 'broker 1 leads')
    t.equal(await produced(c, 1, 'anew', 'solo'), ErrorCode.NONE)
    t.strictSame(await c.read(1, 'solo'), ['anew'])
  },
)

t.test(
  'a log directory that could not be opened at one start of the broker still has all its records at the next start',
  async (t) => {
    const config = { 'min.insync.replicas': '1', 'log.dirs': '/data,/more' }
    const c = await scenario(t, { ...spec, config })
    await onlyOnOne(c)
    const { disk } = c.node(1)
    t.ok(disk.exists('/more/t-0'), 'the replica is not in the metadata directory, without which a node does not start')
    disk.hook = ({ path }) => (path.startsWith('/more') ? new DiskError('EACCES', 'no') : undefined)
    await Promise.all([c.boot(1), c.boot(2)])
    await c.run(30_000)
    t.equal(c.partition().leader, -1)
    t.strictSame(
      disk.list('/data').filter(({ name }) => name.startsWith('t-')),
      [],
    )
    await c.stop(1)
    disk.hook = undefined
    await c.boot(1)
    await c.until(() => c.partition().isr.length === 2, 'both are in sync')
    t.strictSame(await c.read(1), ['both', 'two', 'only on 1'])
  },
)
