import t from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { startCluster } from '../../../src/entry/library/start-cluster.ts'
import { eventually } from '../../until.ts'
import { ask, cluster, consume, partition, produce } from './wire-cluster.ts'

t.test('a cluster needs at least one broker', async (t) => {
  await t.rejects(startCluster({ brokers: 0 }), { name: 'RangeError', message: 'brokers must be at least 1, got 0' })
})

t.test('a cluster waits for no election timeout, at its first start and at its next', async (t) => {
  const hour = '3600000'
  const config = { 'controller.quorum.election.timeout.ms': hour, 'controller.quorum.fetch.timeout.ms': hour }
  const root = t.testdir()
  for (const controllers of [0, 3]) {
    for (const written of [1, 2]) {
      const dataDir = `${root}/with-${controllers}`
      const started = await startCluster({ controllers, config, dataDir, topics: { orders: 1 } })
      await started.produce('orders', [{ value: 'paid' }])
      t.equal((await started.waitForMessages('orders', written)).length, written)
      await started.stop()
    }
  }
})

t.test('topics have three replicas, and all three nodes return the same metadata', async (t) => {
  const { bootstrapServers, node } = await cluster(t, { topics: { orders: { partitions: 3 } } })
  t.equal(bootstrapServers.split(',').length, 3)
  await t.rejects(node(2).start(), { message: 'node 2 runs already' })
  for (const id of [1, 2, 3]) {
    const { topics, brokers } = await ask(node(id).port, (wire) => wire.send(API_KEY.METADATA, 9, { topics: null }))
    t.strictSame(
      brokers.map(({ nodeId }) => nodeId),
      [1, 2, 3],
    )
    const partitions = topics.find(({ name }) => name === 'orders')!.partitions
    t.strictSame(
      partitions.map(({ replicaNodes }) => replicaNodes.length),
      [3, 3, 3],
    )
    t.strictSame(partitions.map(({ leaderId }) => leaderId).sort(), [1, 2, 3], 'each leads one')
  }
})

// Scenario F1 in test/scenarios/README.md: a leader is killed under load.
t.test('after a leader is killed, the new leader has all acknowledged records', async (t) => {
  const { node } = await cluster(t, { config: { 'min.insync.replicas': '2' }, topics: { orders: { partitions: 1 } } })
  const before = await partition(node(1).port, 'orders')
  const leader = node(before.leaderId)
  t.equal((await produce(leader.port, 'orders', ['a', 'b'])).errorCode, ErrorCode.NONE)
  await leader.kill()
  const other = node(before.replicaNodes.find((id) => id !== leader.id)!)
  const after = await eventually(
    () => partition(other.port, 'orders'),
    ({ leaderId }) => leaderId !== leader.id && leaderId >= 0,
  )
  t.equal(after.leaderEpoch, before.leaderEpoch + 1)
  t.notOk(after.isrNodes.includes(leader.id))
  const next = node(after.leaderId)
  t.equal((await produce(next.port, 'orders', ['c'])).errorCode, ErrorCode.NONE)
  t.strictSame(await consume(next.port, 'orders'), ['a', 'b', 'c'])
  await leader.start()
  await eventually(
    () => partition(next.port, 'orders'),
    ({ isrNodes }) => isrNodes.length === 3,
  )
})

// Scenario F3 in test/scenarios/README.md: two of three replicas are stopped.
t.test(
  'a leader that has lost all its followers fails writes with acks=all, and consumers do not see the records written with acks=1',
  async (t) => {
    const config = {
      'min.insync.replicas': '2',
      'broker.session.timeout.ms': '60000',
      'replica.lag.time.max.ms': '1000',
    }
    const { node } = await cluster(t, { config, topics: { orders: { partitions: 1 } } })
    const { leaderId } = await partition(node(1).port, 'orders')
    const followers = [1, 2, 3].filter((id) => id !== leaderId)
    t.equal((await produce(node(leaderId).port, 'orders', ['committed'])).errorCode, ErrorCode.NONE)
    for (const id of followers) node(id).isolate()
    for (const id of followers) await node(id).kill()
    t.pass(`nodes ${followers} are dead`)
    const alone = node(leaderId).port
    t.not((await produce(alone, 'orders', ['lost?'])).errorCode, ErrorCode.NONE, 'not acknowledged')
    t.equal((await produce(alone, 'orders', ['one'], 1)).errorCode, ErrorCode.NONE)
    t.strictSame(await consume(alone, 'orders'), ['committed'])
  },
)

t.test('brokers forward CreateTopics to the active controller', async (t) => {
  const { node } = await cluster(t)
  const creations = [1, 2, 3].map((id) =>
    ask(node(id).port, (wire) =>
      wire.send(API_KEY.CREATE_TOPICS, 5, {
        topics: [{ name: `topic-${id}`, numPartitions: 1, replicationFactor: 3, assignments: [], configs: [] }],
        timeoutMs: 10_000,
        validateOnly: false,
      }),
    ),
  )
  for (const { topics } of await Promise.all(creations)) t.match(topics, [{ errorCode: ErrorCode.NONE }])
})

t.test('a node that stops cleanly hands over leadership, and joins the ISR after its restart', async (t) => {
  const { node } = await cluster(t, { topics: { orders: { partitions: 1 } } })
  const { leaderId } = await partition(node(1).port, 'orders')
  await produce(node(leaderId).port, 'orders', ['kept'])
  await node(leaderId).stop()
  const other = node(leaderId === 1 ? 2 : 1)
  const { leaderId: next } = await partition(other.port, 'orders')
  t.not(next, leaderId)
  // Retry the read: after a leader change, the new leader does not know the high watermark until a follower has sent a
  // fetch request.
  const seen = await eventually(
    () => consume(node(next).port, 'orders'),
    ({ length }) => length > 0,
  )
  t.strictSame(seen, ['kept'])
  await node(leaderId).start()
  await eventually(
    () => partition(other.port, 'orders'),
    ({ isrNodes }) => isrNodes.length === 3,
  )
})
