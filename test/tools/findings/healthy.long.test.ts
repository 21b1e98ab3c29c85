import { once } from 'node:events'
import { createConnection } from 'node:net'
import t from 'tap'
import { clientRequests, seenClients } from '../../../src/tools/client/observations.ts'
import { until } from '../../until.ts'
import { start } from '../controls/setup.ts'
import {
  connect,
  consume,
  fetched,
  impatient,
  KEEP_SESSIONS,
  kindsOf,
  producerOf,
  send,
  staysHealthy,
} from './setup.ts'

t.test(
  "the health checks find no problem with a correctly working producer and consumer group, and the broker's client list shows which topics they use",
  async (t) => {
    const { broker, kafka } = await start(t, { orders: 2, users: 1 })
    const producer = await producerOf(t, kafka)
    for (let record = 0; record < 25; record++) await send(producer, 'orders')
    await producer.send({ topic: 'users', acks: 0, messages: [{ value: 'x' }] })
    await consume(t, kafka, 'orders')
    await consume(t, kafka, 'orders')
    await broker.waitForGroup('billing', { members: 2 })
    await broker.waitForNoLag('billing')
    await staysHealthy(t, broker)
    const { items } = await seenClients(await connect(t, broker.port))
    const { errors, writes, reads } = items.find(({ clientId }) => clientId === 'kafkajs')!
    t.same({ errors, writes, reads }, { errors: 0, writes: ['orders', 'users'], reads: ['orders'] })
  },
)

t.test(
  'the health checks do not warn about a consumer that skips existing records if the ignore option lists "missed-records"',
  async (t) => {
    const { broker, kafka } = await start(t, { orders: {} })
    await broker.produce('orders', ['a'])
    await consume(t, kafka, 'orders', { fromBeginning: false })
    await fetched(broker)
    await staysHealthy(t, broker, { ignore: ['missed-records'] })
  },
)

t.test(
  'the health checks do not suspect a typo in two similar topic names if both topics were created explicitly',
  async (t) => {
    const { broker, kafka } = await start(t, { 'order-picked': {}, 'order-packed': {} })
    await consume(t, kafka, 'order-packed')
    const producer = await producerOf(t, kafka)
    for (const topic of ['order-picked', 'audit']) await send(producer, topic)
    await staysHealthy(t, broker)
  },
)

t.test(
  'the health checks find no problem when a producer writes to auto-created topics that no consumer reads',
  async (t) => {
    const { broker, kafka } = await start(t)
    const producer = await producerOf(t, kafka)
    for (const topic of ['order-picked', 'order-packed']) await send(producer, topic)
    await staysHealthy(t, broker)
  },
)

t.test(
  'the health checks find no problem when several producers use the same transactional id one after another',
  async (t) => {
    const { broker, kafka } = await start(t, { orders: {} })
    await consume(t, kafka, 'orders')
    for (const end of ['commit', 'abort', 'commit'] as const) {
      const transaction = await (await producerOf(t, kafka, { transactionalId: 'checkout' })).transaction()
      await send(transaction, 'orders')
      await transaction[end]()
    }
    await broker.waitForNoLag('billing')
    await staysHealthy(t, broker)
  },
)

t.test('the health checks find no problem when two groups read different topics', async (t) => {
  const { broker, kafka } = await start(t, { orders: 2, users: 2 })
  await Promise.all([consume(t, kafka, 'orders'), consume(t, kafka, 'users', { groupId: 'mail' })])
  await staysHealthy(t, broker)
})

t.test(
  'if a consumer runs only occasionally, the health checks find no problem between its runs or when it starts again',
  async (t) => {
    const { broker, kafka } = await start(t, { orders: {} })
    await broker.produce('orders', ['a'])
    const job = await consume(t, kafka, 'orders')
    await broker.waitForNoLag('billing')
    await job.disconnect()
    await broker.produce('orders', ['b'])
    await staysHealthy(t, broker)
    let isChecked = false
    await consume(t, kafka, 'orders', { eachMessage: async () => void (await until(() => isChecked)) })
    t.same(await kindsOf(broker), [])
    isChecked = true
  },
)

t.test(
  'the health checks find no problem when retention deletes records that a consumer group has already read',
  async (t) => {
    const { broker, kafka } = await start(t, { orders: { config: { 'retention.ms': 60_000 } } })
    await broker.produce('orders', ['a', 'b', 'c'])
    const consumer = await consume(t, kafka, 'orders')
    await broker.waitForNoLag('billing')
    await consumer.disconnect()
    await staysHealthy(t, broker)
    t.same(await broker.messages('orders'), [])
  },
)

t.test(
  'errors caused by injected faults are listed among the failed requests of the client, but are not reported as a problem',
  async (t) => {
    const { broker } = await start(t, { orders: {} })
    const producer = await producerOf(t, impatient(broker))
    broker.faults.error('Produce', 'MESSAGE_TOO_LARGE', { times: 5 })
    for (let times = 0; times < 5; times++) await t.rejects(send(producer, 'orders'))
    await staysHealthy(t, broker)
    const { items } = await clientRequests(await connect(t, broker.port), 'shop')
    t.match(items[0]!.failures[0], { api: 'Produce', error: 'MESSAGE_TOO_LARGE', topic: 'orders' })
  },
)

t.test('a producer that splits its oversized batches and then succeeds is not reported', async (t) => {
  const { broker } = await start(t, { orders: { config: { 'max.message.bytes': 1000 } } })
  const producer = await producerOf(t, impatient(broker))
  for (const bytes of [8000, 4000, 2000, 1000])
    await t.rejects(send(producer, 'orders', { value: Buffer.alloc(bytes) }))
  await send(producer, 'orders', { value: Buffer.alloc(500) })
  await staysHealthy(t, broker)
})

t.test('a liveness probe that only opens and closes connections to a TLS port is not reported', async (t) => {
  const { broker } = await start(t, {}, { tls: true })
  for (let times = 0; times < 5; times++) await once(createConnection(broker.port, '127.0.0.1').end().resume(), 'close')
  await staysHealthy(t, broker)
})

t.test(
  'the health checks find no problem when a new consumer group skips old records by starting at the end of a topic',
  async (t) => {
    const { broker, kafka } = await start(t, { orders: {} })
    await broker.produce('orders', [{ value: 'a', timestamp: Date.now() - 2 * 3_600_000 }, 'b'])
    await consume(t, kafka, 'orders', { fromBeginning: false })
    await fetched(broker)
    t.same(await kindsOf(broker), [])
  },
)

t.test(
  'a group is not reported as stuck if it lags only by a transaction marker and a record that has just arrived',
  async (t) => {
    const { broker, kafka } = await start(t, { orders: {} })
    const producer = kafka.producer({ transactionalId: 'checkout' })
    t.teardown(() => producer.disconnect())
    await producer.connect()
    const transaction = await producer.transaction()
    await transaction.send({ topic: 'orders', messages: [{ value: 'a' }] })
    await transaction.commit()
    const consumer = await consume(t, kafka, 'orders')
    await broker.waitForNoLag('billing')
    consumer.pause([{ topic: 'orders' }])
    await consumer.commitOffsets([{ topic: 'orders', partition: 0, offset: '1' }])
    await broker.clock.advance('1h', KEEP_SESSIONS)
    await broker.produce('orders', [{ value: 'b', timestamp: 1 }])
    t.same(await kindsOf(broker), [])
  },
)

t.test(
  'a producer that commits every 200 seconds with a timeout of 15 minutes, like Flink, is not reported',
  async (t) => {
    const { broker, kafka } = await start(t, { orders: {} })
    await consume(t, kafka, 'orders')
    await fetched(broker)
    const producer = await producerOf(t, kafka, { transactionalId: 'sink', transactionTimeout: 900_000 })
    await send(await producer.transaction(), 'orders')
    await broker.clock.advance('200s', KEEP_SESSIONS)
    t.same(await kindsOf(broker), [])
  },
)

t.test("one key does not make a partition hot in a tool's topic, or at a low rate", async (t) => {
  const { broker } = await start(t, { '__debezium-heartbeat.shop': 3, status: 3 })
  const beats = (intervalMs: number) =>
    Array.from({ length: 1000 }, (_, at) => ({
      key: 'shop',
      value: 'x',
      timestamp: Date.now() - (1000 - at) * intervalMs,
    }))
  await broker.produce('__debezium-heartbeat.shop', beats(10))
  await broker.produce('status', beats(10_000))
  t.same(await kindsOf(broker), [])
})
