import { Kafka, logLevel } from 'kafkajs'
import t from 'tap'
import { startCluster } from '../../../src/entry/library/start-cluster.ts'
import { runCommand } from '../../entry/cli/command.ts'
import { until } from '../../until.ts'
import { clientOf, QUICK, valuesOf } from './setup.ts'

t.test('the test control API of a cluster', async (t) => {
  const seed = [0, 1, 2].map((partition) => ({ partition, value: `to ${partition}` }))
  // The session timeout is long, so that no broker is fenced on a busy machine.
  const config = { 'broker.session.timeout.ms': 60_000 }
  const cluster = await startCluster({ topics: { orders: { seed } }, config, controls: 0 })
  const kafka = clientOf(cluster)
  const admin = kafka.admin()
  await admin.connect()
  t.teardown(() => admin.disconnect().then(cluster.stop))
  const values = async () => valuesOf(await cluster.messages('orders'))

  await t.test(
    'an injected fault applies on all nodes, but by default does not affect the fetches of followers',
    async (t) => {
      const forClients = cluster.faults.disconnect('Fetch')
      const ofFollower = cluster.faults.delay('Fetch', 1, { clientId: 'broker-2-fetcher' })
      const fault = cluster.faults.error('Produce', 'NOT_LEADER_OR_FOLLOWER', { times: 3 })
      const producer = kafka.producer()
      await producer.connect()
      // Send one record per request to work around a kafkajs bug. When a request spans several partitions and one of
      // them has changed leader, kafkajs loses that partition's record.
      for (const message of seed) await producer.send({ topic: 'orders', messages: [message] })
      await Promise.all([producer.disconnect(), ofFollower.hit()])
      t.same([fault.hits, forClients.hits], [3, 0])
      forClients.remove()
      t.equal((await values()).length, 6)
    },
  )

  await t.test('odradek groups list shows the groups of all brokers', async (t) => {
    const groups = ['a', 'b', 'c', 'd', 'e', 'f']
    const odradek = (...args: string[]) => runCommand(['groups', ...args, '-b', cluster.node(1).bootstrapServers])
    await odradek('reset-offsets', ...groups, '--topic', 'orders', '--to-earliest', '--execute')
    t.same((await odradek('list')).stdout.match(/^[a-f](?= +Empty)/gm), groups)
  })

  await t.test(
    'resetting the cluster deletes its groups, and restores the seed records that were passed to startCluster',
    async (t) => {
      const consumer = kafka.consumer({ groupId: 'readers', ...QUICK })
      await consumer.subscribe({ topic: 'orders', fromBeginning: true })
      await consumer.run({ eachMessage: async () => {} })
      t.equal((await cluster.waitForNoLag('readers')).length, 3)
      await consumer.disconnect()
      await cluster.reset()
      t.same(await values(), valuesOf(seed))
      t.same((await admin.listGroups()).groups, [])
    },
  )

  await t.test(
    'restoring a snapshot removes the records that were produced after the snapshot was taken',
    async (t) => {
      await cluster.snapshot()
      await cluster.produce('orders', seed)
      await cluster.restore()
      t.same(await values(), valuesOf(seed))
    },
  )

  await t.test(
    'a node that was down while the clock was advanced gets the new time when it restarts, so its new records do not look expired',
    async (t) => {
      await cluster.node(3).stop()
      await cluster.clock.advance('8d')
      await cluster.node(3).start()
      t.same(await values(), [], 'a week of retention has passed on every leader')
      await cluster.moveLeader('orders', 0, 3)
      await cluster.produce('orders', seed)
      await cluster.clock.advance('1h')
      t.equal((await values()).length, 3, 'new records are not a week old')
    },
  )

  await t.test('the HTTP control API can kill and start the node that serves it', async (t) => {
    const post = async (path: string) => (await fetch(cluster.controlsUrl + path, { method: 'POST' })).json()
    t.match(await post('/nodes/1/kill'), { id: 1, isRunning: false })
    t.equal((await fetch(`${cluster.controlsUrl}/health`)).status, 503)
    t.match(await post('/nodes/1/start'), { isRunning: true })
    t.equal((await fetch(`${cluster.controlsUrl}/health`)).status, 200)
    for (const action of ['isolate', 'heal']) t.match(await post(`/nodes/2/${action}`), { id: 2 })
    t.same(await post('/nodes/4/stop'), { error: 'there is no node 4; ids are 1 to 3' })
  })
})

t.test('a follower leaves the ISR while its fetches fail, and rejoins it afterwards', async (t) => {
  const cluster = await startCluster({ topics: { orders: 1 }, config: { 'replica.lag.time.max.ms': 500 } })
  t.teardown(() => cluster.stop())
  const kafka = new Kafka({ brokers: cluster.bootstrapServers.split(','), logLevel: logLevel.NOTHING })
  const [producer, admin] = [kafka.producer(), kafka.admin()]
  await Promise.all([producer.connect(), admin.connect()])
  await cluster.moveLeader('orders', 0, 1)
  const isr = async () => {
    const { topics } = await admin.fetchTopicMetadata({ topics: ['orders'] })
    return [...topics[0]!.partitions[0]!.isr].sort()
  }
  const fault = cluster.faults.disconnect('Fetch', { clientId: 'broker-2-fetcher' })
  await producer.send({ topic: 'orders', messages: [{ value: 'a' }] })
  // On a busy machine the other follower may lag for 500 ms too.
  t.notOk((await isr()).includes(2), 'acks=all has waited for it')
  fault.remove()
  await until(async () => (await isr()).length >= 3)
  await Promise.all([producer.disconnect(), admin.disconnect()])
})
