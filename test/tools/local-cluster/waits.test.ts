import t from 'tap'
import { ManualTime } from '../../../src/testing/manual-time.ts'
import { Waits, WaitTimeout } from '../../../src/tools/local-cluster/waits.ts'
import { QUICK, start, valuesOf } from '../controls/setup.ts'

const SOON = { timeoutMs: 1 }
const TRANSACTIONAL = { transactionalId: 't', idempotent: true, maxInFlightRequests: 1 }

t.test(
  'a call such as waitForMessages logs one warning if it waits too long or is still waiting when the test ends',
  async (t) => {
    const time = new ManualTime()
    const reports: string[] = []
    const waits = new Waits(time, (text) => reports.push(text))
    const never = new Promise(() => {})
    const slow = waits.for(never, () => ['no record', 'a cause'], {}, 10_000)
    const patient = waits.for(never, () => 'no group', { timeoutMs: 60_000 })
    time.advance(4999)
    t.same(reports, ['no record: a cause'])
    waits.reportPending()
    t.same(reports, ['no record: a cause', 'no group'])
    time.advance(5001)
    await t.rejects(slow, new WaitTimeout('no record after 10000 ms: a cause'))
    waits.abort()
    await t.rejects(patient, { message: 'no group at the stop of the broker' })
  },
)

t.test('when waitForMessages or waitForGroup times out, the error names the likely cause', async (t) => {
  const { broker, kafka } = await start(t, { orders: 1 })
  await t.rejects(broker.waitForMessages('ordres', 1, SOON), { message: /did you mean orders\?$/m })
  await t.rejects(broker.waitForMessages('orders', 1, SOON), { message: /no client has sent a Produce request$/m })
  await t.rejects(broker.waitForGroup('g', SOON), { message: /no consumer has joined it$/m })
  const fault = broker.faults.delay('Produce', 1, { topic: 'other' })
  const producer = kafka.producer(TRANSACTIONAL)
  await producer.connect()
  await (await producer.transaction()).send({ topic: 'orders', messages: [{ value: 'a' }] })
  await t.rejects(broker.waitForMessages('orders', 1, SOON), { message: /an open transaction holds back/ })
  await t.rejects(fault.hit(SOON), { name: 'WaitTimeout', message: /1 Produce requests did not match it/ })
  fault.remove()
  await producer.disconnect()
})

t.test('a test can wait until certain records exist, and until a group has committed their offsets', async (t) => {
  const { broker, kafka } = await start(t, { orders: 2 })
  const waiting = broker.waitForMessages('orders', ({ value }) => value !== 'b', { count: 2 })
  await broker.produce('orders', ['a', 'b'])
  const producer = kafka.producer(TRANSACTIONAL)
  await producer.connect()
  const transaction = await producer.transaction()
  await transaction.send({ topic: 'orders', messages: [{ value: 'c', partition: 1 }] })
  await transaction.commit()
  t.same(valuesOf(await waiting), ['a', 'c'])
  await t.rejects(broker.waitForNoLag('g', { ...SOON, topics: ['orders'] }), { message: /no offset in orders-0/ })
  const consumer = kafka.consumer({ groupId: 'g', ...QUICK })
  await consumer.subscribe({ topic: 'orders', fromBeginning: true })
  let handled = 0
  const caughtUp = broker.waitForNoLag('g').then(() => handled)
  await consumer.run({ eachMessage: async () => void handled++ })
  t.equal(await caughtUp, 3)
  await Promise.all([consumer.disconnect(), producer.disconnect()])
})

t.test(
  'advancing the clock with keepSessions times out transactions, but not the sessions of group members',
  async (t) => {
    const { broker, kafka } = await start(t, { orders: 1 })
    const [producer, consumer] = [kafka.producer(TRANSACTIONAL), kafka.consumer({ groupId: 'g', ...QUICK })]
    await producer.connect()
    await consumer.subscribe({ topic: 'orders' })
    await consumer.run({ eachMessage: async () => {} })
    const group = await broker.waitForGroup('g')
    await (await producer.transaction()).send({ topic: 'orders', messages: [{ value: 'a' }] })
    await broker.clock.advance('2m', { keepSessions: true })
    t.match(broker.activity.transactions(), [{ state: 'CompleteAbort' }])
    t.same(await broker.waitForGroup('g'), group)
    await Promise.all([consumer.disconnect(), producer.disconnect()])
  },
)

t.test(
  'after a transaction fails to commit with an injected PRODUCER_FENCED error, waitForMessages still sees later records',
  async (t) => {
    const { broker, kafka } = await start(t, { orders: 1 })
    const [fenced, next] = [kafka.producer(TRANSACTIONAL), kafka.producer(TRANSACTIONAL)]
    await fenced.connect()
    const transaction = await fenced.transaction()
    await transaction.send({ topic: 'orders', messages: [{ value: 'lost' }] })
    broker.faults.error('EndTxn', 'PRODUCER_FENCED', { times: 1 })
    const error = await transaction.commit().catch((cause) => cause)
    t.equal(error.type, 'INVALID_PRODUCER_EPOCH', 'EndTxn v1 has no PRODUCER_FENCED')
    await broker.produce('orders', ['later'])
    t.same(valuesOf(await broker.waitForMessages('orders', 1)), ['later'])
    await broker.reset()
    t.same(broker.activity.transactions(), [])
    await next.connect()
    await next.transaction()
    t.match(broker.activity.transactions(), [{ transactionalId: 't' }])
    await Promise.all([fenced.disconnect(), next.disconnect()])
  },
)

t.test("frequent fetches and heartbeats do not push a client's other requests out of the request log", async (t) => {
  const { broker, kafka } = await start(t, { orders: 1 })
  const [producer, admin] = [kafka.producer(), kafka.admin()]
  await Promise.all([producer.connect(), admin.connect()])
  await producer.send({ topic: 'orders', messages: [{ value: 'a' }] })
  await Promise.all(
    Array.from({ length: 110 }, () =>
      admin.describeConfigs({
        includeSynonyms: false,
        resources: [{ type: 2, name: 'orders', configNames: ['retention.ms'] }],
      }),
    ),
  )
  t.equal(broker.activity.requests({ api: 'Produce' }).length, 1)
  t.equal(broker.activity.requests({ api: 'DescribeConfigs' }).length, 100)
  await Promise.all([producer.disconnect(), admin.disconnect()])
})

t.test('faults.delay() throws if its topic or partition option could never match a request', async (t) => {
  const { faults } = (await start(t)).broker
  t.throws(() => faults.delay('Heartbeat', 1, { topic: 'a' }), { message: /^Heartbeat requests name no topic/ })
  t.throws(() => faults.delay('CreateTopics', 1, { topic: 'a', partition: 0 }), { message: /name no partition/ })
  t.throws(() => faults.delay('Fetch', 1, { topic: /a/ as never }), { message: /^topic must be a string/ })
  for (const api of ['Produce', 'Fetch', 'ListOffsets', 'OffsetCommit', 'OffsetFetch', 'AddPartitionsToTxn'])
    t.doesNotThrow(() => faults.delay(api, 1, { topic: 'a', partition: 0 }).remove(), api)
})

t.test(
  'compaction removes the old value of a key once broker.clock.advance() has made the active segment older than segment.ms',
  async (t) => {
    const seed = ['old', 'new'].map((value) => ({ key: 'k', value }))
    const { broker } = await start(t, { a: { config: { 'cleanup.policy': 'compact' }, seed } })
    await broker.clock.advance('1h')
    t.same(valuesOf(await broker.messages('a')), ['old', 'new'], 'the active segment is younger than segment.ms')
    await broker.clock.advance('9d')
    t.same(valuesOf(await broker.messages('a')), ['new'])
  },
)
