import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { scenario } from './cluster.ts'

t.test("a topic that a broker creates gets that broker's settings, and CreateTopics the controller's", async (t) => {
  const settings = {
    1: { 'num.partitions': '4', 'default.replication.factor': '2' },
    101: { 'num.partitions': '5', 'default.replication.factor': '1' },
  }
  const config = { 'auto.create.topics.enable': 'true' }
  const c = await scenario(t, { controllers: 1, config, topics: {}, nodeConfig: (id) => settings[id as 1] ?? {} })
  for (const id of [1, 2]) await c.ask(id, API_KEY.METADATA, { topics: [{ name: `by-${id}` }] })
  await c.createTopic('asked', { partitions: -1 })
  const shapeOf = (name: string) => `${c.topic(name).partitions.size} x ${c.partition(name).replicas.length}`
  t.same(['by-1', 'by-2', 'asked'].map(shapeOf), ['4 x 2', '5 x 3', '5 x 1'])
})

t.test('a broker that starts cordoned gets no replica, not at once and not from rebalancing', async (t) => {
  const c = await scenario(t, {
    brokers: 4,
    controllers: 1,
    config: { 'odradek.rebalance.enable': 'true', 'odradek.rebalance.delay.ms': '1000' },
    nodeConfig: (id) => (id === 4 ? { 'cordoned.log.dirs': '*' } : {}),
    topics: { t: { partitions: 6, replicationFactor: 2 } },
  })
  const holders = () => [...new Set([...c.topic().partitions.values()].flatMap(({ replicas }) => replicas))].sort()
  t.same(holders(), [1, 2, 3])
  c.node(3).kill('written')
  await c.until(() => !holders().includes(3), 'broker 3 is drained', 120_000)
  t.same(holders(), [1, 2])
})

t.test('Metadata v0 leaves out a replica that is down, and a refused election names it', async (t) => {
  const c = await scenario(t, { controllers: 1, topics: { t: { replicas: [[3, 1, 2]] } } })
  c.node(3).kill('written')
  await c.until(() => c.partition().leader === 1, 'broker 1 leads', 120_000)
  const topicPartitions = [
    { topic: 't', partitions: [0, 7] },
    { topic: 'missing', partitions: [0] },
    { topic: 'x'.repeat(3000), partitions: [0] },
  ]
  const elections = await c.ask(1, API_KEY.ELECT_LEADERS, { electionType: 0, topicPartitions, timeoutMs: 5000 })
  t.same(
    elections.replicaElectionResults.flatMap(({ partitionResult }) => partitionResult.map((one) => one.errorMessage)),
    [
      'the preferred replica of t-0, on broker 3, is offline or shutting down',
      'topic t has no partition 7',
      'topic missing does not exist',
      `topic ${'x'.repeat(64)}... does not exist`,
    ],
  )
  await c.createTopic('later', { replicas: [[1]] })
  const shown = async (version: number) => {
    const { topics } = await c.ask(1, API_KEY.METADATA, { topics: [{ name: 't' }] }, { version })
    const { errorCode, replicaNodes } = topics[0]!.partitions[0]!
    return [errorCode, replicaNodes]
  }
  t.same(await shown(0), [ErrorCode.REPLICA_NOT_AVAILABLE, [1, 2]])
  t.same(await shown(1), [ErrorCode.NONE, [3, 1, 2]])
})
