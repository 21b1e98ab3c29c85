import { Kafka, logLevel } from 'kafkajs'
import t from 'tap'
import { startCluster } from '../../src/library/start-cluster.ts'

t.test('faults, clock and state are those of all nodes, also of one that starts later', async (t) => {
  const cluster = await startCluster({ topics: { orders: 3 } })
  t.teardown(() => cluster.stop())
  const kafka = new Kafka({
    brokers: cluster.bootstrapServers.split(','),
    logLevel: logLevel.NOTHING,
    retry: { initialRetryTime: 10, retries: 20 },
  })
  const [producer, admin, consumer] = [
    kafka.producer(),
    kafka.admin(),
    kafka.consumer({ groupId: 'readers', maxWaitTimeInMs: 100 }),
  ]
  await Promise.all([producer.connect(), admin.connect(), consumer.connect()])
  const send = async () => {
    // With several partitions in one request, kafkajs loses a record whose leader has moved.
    for (const partition of [0, 1, 2]) {
      await producer.send({ topic: 'orders', messages: [{ partition, value: `to ${partition}` }] })
    }
  }

  const forClients = cluster.faults.disconnect('Fetch')
  const ofFollower = cluster.faults.delay('Fetch', 1, { clientId: 'broker-2-fetcher' })
  const fault = cluster.faults.error('Produce', 'NOT_LEADER_OR_FOLLOWER', { times: 3 })
  await send()
  t.equal(fault.hits, 3)
  t.equal(forClients.hits, 0, 'followers are not concerned')
  await ofFollower.hit()
  cluster.faults.clear()
  t.same((await cluster.waitForMessages('orders', 3)).map(({ value }) => value).sort(), ['to 0', 'to 1', 'to 2'])

  await consumer.subscribe({ topic: 'orders' })
  await consumer.run({ eachMessage: async () => {} })
  t.match(await cluster.waitForGroup('readers'), { state: 'Stable', members: [{ clientId: 'kafkajs' }] })
  await consumer.disconnect()

  await cluster.node(3).stop()
  await cluster.clock.advance('8d')
  await cluster.node(3).start()
  t.same(await cluster.messages('orders'), [], 'a week of retention has passed on every leader')
  await send()
  await cluster.clock.advance('1h')
  t.equal((await cluster.waitForMessages('orders', 3)).length, 3, 'new records are not a week old')

  await cluster.reset()
  t.same(await cluster.messages('orders'), [])
  t.same((await admin.listGroups()).groups, [])
  await send()
  t.same(
    (await cluster.waitForMessages('orders', 3)).map(({ offset }) => offset),
    [0, 0, 0],
  )

  await cluster.snapshot()
  await send()
  await cluster.restore()
  t.equal((await cluster.messages('orders')).length, 3)
  for (const leader of [3, 1]) {
    await cluster.moveLeader('orders', 0, leader)
    const { topics } = await admin.fetchTopicMetadata({ topics: ['orders'] })
    t.equal(topics[0]!.partitions.find(({ partitionId }) => partitionId === 0)!.leader, leader)
  }
  await send()
  t.equal((await cluster.waitForMessages('orders', 6)).length, 6)
  await Promise.all([producer.disconnect(), admin.disconnect()])
})

t.test('a follower whose fetches fail leaves the ISR, and returns', async (t) => {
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
  t.same(await isr(), [1, 3], 'acks=all has waited for it')
  fault.remove()
  while ((await isr()).length < 3) await new Promise((resolve) => setTimeout(resolve, 10))
  await Promise.all([producer.disconnect(), admin.disconnect()])
})
