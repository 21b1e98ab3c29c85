import t from 'tap'
import { startCluster } from '../../../src/entry/library/start-cluster.ts'
import { clientRequests, groupEvents, seenClients } from '../../../src/tools/client/observations.ts'
import { examine } from '../../../src/tools/findings/examine.ts'
import { until } from '../../until.ts'
import { clientOf } from '../controls/setup.ts'
import { connect, consume, kindsOf, onlyFinding, producerOf, send, staysHealthy } from './setup.ts'

t.test('health check results, clients and rebalances are collected from all nodes of a cluster', async (t) => {
  const cluster = await startCluster({ topics: { orders: { partitions: 3 } } })
  t.teardown(() => cluster.stop())
  const kafka = clientOf(cluster)
  const client = await connect(t, cluster.node(1).port)
  const consumer = await consume(t, kafka, 'orders')
  const fetching = async () =>
    (await clientRequests(client, 'kafkajs')).items.filter(({ apis }) => apis.some(({ api }) => api === 'Fetch'))
  await until(async () => (await fetching()).length === 3)
  t.match((await groupEvents(client, 'billing')).items, [{ event: 'join' }, { event: 'rebalance', reason: /joined/ }])
  const { items, unchecked } = await seenClients(client)
  t.same(unchecked, [])
  t.same(
    [...new Set(items.map(({ clientId }) => clientId))].sort(),
    ['kafkajs', 'odradek-console'],
    'without the nodes',
  )
  t.match(
    items.find(({ clientId }) => clientId === 'odradek-console'),
    { software: 'test 1', user: 'User:ANONYMOUS' },
  )
  t.same(await examine(client), { findings: [], unchecked: [], failures: [] })
  await consumer.disconnect()

  const admin = kafka.admin()
  t.teardown(() => admin.disconnect())
  const configEntries = [{ name: 'min.insync.replicas', value: '3' }]
  await admin.createTopics({ topics: [{ topic: 'strict', replicationFactor: 3, configEntries }] })
  t.match(await onlyFinding(t, cluster), {
    kind: 'min-insync-replicas',
    topic: 'strict',
    advice: /^Lower the limit: .*replicas=2 -b \S+$/,
  })
  await admin.createTopics({ topics: [{ topic: 'single', replicaAssignment: [{ partition: 0, replicas: [3] }] }] })
  await admin.createTopics({ topics: [{ topic: 'strict' }] })
  const failures = (await clientRequests(client, 'kafkajs')).items.flatMap(({ failures }) => failures)
  t.match(
    failures.filter(({ api }) => api === 'CreateTopics'),
    [{ error: 'TOPIC_ALREADY_EXISTS' }],
  )

  await cluster.node(3).stop()
  await until(async () => (await kindsOf(cluster)).length === 4)
  t.same(await kindsOf(cluster), ['partition-offline', 'too-few-in-sync', 'broker-down', 'min-insync-replicas'])
})

t.test('no problems are reported after a rolling restart of a cluster with a running application', async (t) => {
  const cluster = await startCluster({ topics: { orders: 3 } })
  const kafka = clientOf(cluster)
  t.teardown(() => cluster.stop())
  const [producer] = await Promise.all([producerOf(t, kafka), consume(t, kafka, 'orders')])
  for (const id of [1, 2, 3]) {
    await cluster.node(id).stop()
    t.same(await kindsOf(cluster), ['broker-down'])
    await cluster.node(id).start()
    await send(producer, 'orders')
  }
  await cluster.waitForNoLag('billing', { timeoutMs: 100_000 })
  const client = await connect(t, cluster.node(1).port)
  await until(async () =>
    (await client.topics(null)).every(({ partitions }) => partitions.every(({ isrNodes }) => isrNodes.length === 3)),
  )
  await staysHealthy(t, cluster)
})
