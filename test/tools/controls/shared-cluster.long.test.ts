import t, { type Test } from 'tap'
import { type ClusterOptions, type RunningCluster, startCluster } from '../../../src/entry/library/start-cluster.ts'
import { runCommand } from '../../entry/cli/command.ts'
import { clientOf, valuesOf } from './setup.ts'

const BROKERS = [1, 2, 3]
const AT_ONCE = { isr: BROKERS, timeoutMs: 0 }
const GROUPS = ['a', 'b', 'c']

async function start(t: Test, options: ClusterOptions = {}): Promise<RunningCluster> {
  const config = { 'min.insync.replicas': 2, 'offsets.topic.num.partitions': 3, 'num.partitions': 3 }
  const cluster = await startCluster({ topics: { orders: 3 }, config, ...options })
  t.teardown(() => cluster.stop())
  return cluster
}

/** Gives each broker a group to coordinate. */
const commitAll = ({ bootstrapServers }: RunningCluster) =>
  runCommand([
    'groups',
    'reset-offsets',
    ...GROUPS,
    '--topic=orders',
    '--to-latest',
    '--execute',
    '-b',
    bootstrapServers,
  ])

t.test('the line after start() finds the broker in sync', async (t) => {
  const cluster = await start(t, { controllers: 1 })
  await commitAll(cluster)
  for (const id of [2, 3]) await cluster.node(id).kill()
  await t.rejects(cluster.reset(), { message: /node 2 is down, node 3 is down; reset\(\{ nodes: true \}\)/ })
  await cluster.node(2).start()
  await cluster.produce('orders', ['a'])
  await cluster.node(3).start()
  t.notOk((await cluster.findings()).some(({ kind }) => kind === 'broker-down'))
  await cluster.reset()
  for (const id of BROKERS) {
    await cluster.node(id).stop()
    await cluster.produce('orders', [`${id}`])
    await cluster.node(id).start()
    await cluster.waitForPartition('orders', 0, AT_ONCE)
  }
  t.same(valuesOf(await cluster.messages('orders')), ['1', '2', '3'])

  await t.test('so does the line after heal(), also for the topics of a reset without that broker', async (t) => {
    await cluster.node(3).stop()
    await cluster.reset()
    cluster.node(3).isolate()
    const starting = cluster.node(3).start()
    await cluster.node(3).heal()
    t.ok(await cluster.waitForPartition('orders', 0, AT_ONCE))
    await starting
  })
})

t.test('a cluster whose brokers are its controllers', async (t) => {
  const cluster = await start(t)

  await t.test('keeps all groups in a snapshot that follows the kill of a coordinator', async (t) => {
    await cluster.produce('orders', ['a'])
    await commitAll(cluster)
    await cluster.node(2).kill()
    await cluster.snapshot()
    await cluster.node(2).start()
    await cluster.restore()
    for (const groupId of GROUPS)
      t.match(await cluster.waitForNoLag(groupId, { timeoutMs: 0 }), [{ offset: 1 }, { offset: 0 }, { offset: 0 }])
  })

  await t.test('starts again node by node, and cleared records do not return', async (t) => {
    await cluster.clear()
    await cluster.produce('orders', ['b'])
    for (const id of BROKERS) await cluster.node(id).kill()
    for (const id of BROKERS) await cluster.node(id).start()
    await cluster.waitForPartition('orders', 0, AT_ONCE)
    t.same(valuesOf(await cluster.messages('orders')), ['b'])
  })

  await t.test('gets back its isolated and dead nodes with reset({ nodes: true })', async (t) => {
    cluster.node(1).isolate()
    await cluster.node(2).kill()
    await cluster.reset({ nodes: true })
    for (const partition of [0, 1, 2]) t.ok(await cluster.waitForPartition('orders', partition, AT_ONCE))
  })

  await t.test('has one member for a kafkajs consumer after each reset', async (t) => {
    const consumer = clientOf(cluster).consumer({ groupId: 'billing' })
    t.teardown(() => consumer.disconnect())
    await consumer.subscribe({ topic: 'orders' })
    await consumer.run({ eachMessage: async () => {} })
    await cluster.waitForGroup('billing')
    for (let round = 0; round < 10; round++) {
      await cluster.reset()
      t.equal((await cluster.waitForGroup('billing')).members.length, 1)
      await cluster.produce(
        'orders',
        [0, 1, 2].map((partition) => ({ partition, value: 'a' })),
      )
      t.equal((await cluster.waitForNoLag('billing')).length, 3)
    }
  })
})

/** Restarts broker 3 so that it lacks records of `orders`, and returns a function that takes the new warnings. */
async function restartBehind(t: Test, cluster: RunningCluster): Promise<() => string> {
  const written = t.capture(process.stderr, 'write', () => true)
  const warnings = () =>
    written()
      .map(({ args }) => String(args[0]))
      .join('')
  await cluster.node(3).stop()
  // A throttle lets one batch through in each quota window.
  for (let batch = 0; batch < 30; batch++) await cluster.produce('orders', ['x'.repeat(1000)])
  await cluster.node(3).start()
  t.match(warnings(), 'node 3 has not caught up after 1000 ms')
  return warnings
}

const REPLACEMENTS: Record<string, (cluster: RunningCluster) => Promise<void>> = {
  'restore()': (cluster) => cluster.restore(),
  'reset()': (cluster) => cluster.reset(),
  'reset({ nodes: true })': (cluster) => cluster.reset({ nodes: true }),
}

for (const [name, replace] of Object.entries(REPLACEMENTS)) {
  t.test(`a throttled follower holds up neither start() nor ${name}`, async (t) => {
    const config = { 'follower.replication.throttled.rate': 1, 'replica.fetch.max.bytes': 1 }
    const orders = { config: { 'follower.replication.throttled.replicas': '0:3' } }
    const cluster = await start(t, { controllers: 1, topics: { orders, other: {} }, config })
    await cluster.snapshot()
    const warnings = await restartBehind(t, cluster)
    await cluster.waitForPartition('other', 0, AT_ONCE)
    await replace(cluster)
    t.notMatch(warnings(), 'is not in sync for orders-0')
    t.ok(await cluster.waitForPartition('orders', 0, AT_ONCE))
  })
}

t.test('a fault in the fetches of a follower does not hold up start()', async (t) => {
  const cluster = await start(t, { controllers: 1 })
  cluster.faults.error('Fetch', 'KAFKA_STORAGE_ERROR', { clientId: 'broker-3-fetcher' })
  await restartBehind(t, cluster)
})

t.test('moveLeader() to the present leader resolves when all brokers know it as the preferred one', async (t) => {
  const cluster = await start(t, { controllers: 1 })
  await cluster.node(3).stop()
  await cluster.node(3).start()
  cluster.faults.delay('Fetch', 100, { clientId: 'raft-client-3' })
  for (const partition of [0, 1, 2]) {
    const { leader } = await cluster.waitForPartition('orders', partition)
    await cluster.moveLeader('orders', partition, leader)
    t.equal((await cluster.waitForPartition('orders', partition, { leader, timeoutMs: 0 })).replicas[0], leader)
  }
})
