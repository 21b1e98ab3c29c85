import type { Consumer, EachMessageHandler, Kafka } from 'kafkajs'
import t, { type Test } from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { Wire } from '../../api/harness.ts'
import { runCommand } from '../../entry/cli/command.ts'
import { look } from '../../entry/cli/watch/setup.ts'
import { QUICK, start, valuesOf } from './setup.ts'

const SOON = { timeoutMs: 1 }
const TRANSACTIONAL = { transactionalId: 'payments', idempotent: true, maxInFlightRequests: 1 }

/** Runs a consumer that begins at the end of its topic, and returns the values that it has received. */
async function service(t: Test, kafka: Kafka, groupId: string, topic: string, handle?: EachMessageHandler) {
  const consumer: Consumer = kafka.consumer({ groupId, ...QUICK })
  t.teardown(() => consumer.disconnect())
  const received: string[] = []
  await consumer.subscribe({ topic })
  await consumer.run({
    eachMessage: async (payload) => {
      received.push(String(payload.message.value))
      await handle?.(payload)
    },
  })
  return { consumer, received }
}

t.test(
  'a record that is written after waitForGroup arrives, also if another group has the same client id',
  async (t) => {
    const { broker, kafka } = await start(t, { orders: 2 })
    broker.faults.delay('ListOffsets', 200)
    for (const groupId of ['billing', 'shipping']) {
      const { received } = await service(t, kafka, groupId, 'orders')
      await broker.waitForGroup(groupId)
      await broker.produce('orders', [groupId])
      await broker.waitForIdle()
      t.same(received, [groupId])
    }
  },
)

t.test('waitForGroup resolves for a member that is paused, whatever its time limit', async (t) => {
  const { broker, kafka } = await start(t, { orders: 1 })
  const consumer = kafka.consumer({ groupId: 'billing', ...QUICK })
  t.teardown(() => consumer.disconnect())
  consumer.on('consumer.group_join', () => consumer.pause([{ topic: 'orders' }]))
  await consumer.subscribe({ topic: 'orders' })
  await consumer.run({ eachMessage: async () => {} })
  for (const options of [SOON, {}]) t.match(await broker.waitForGroup('billing', options), { state: 'Stable' })
  t.same(broker.activity.requests({ api: 'Fetch' }), [])
})

t.test('clear removes records, faults and activity, and keeps topics, schemas and offsets', async (t) => {
  const stock = { config: { 'cleanup.policy': 'compact' }, seed: [{ key: 'book', value: '2' }] }
  const { broker } = await start(t, { orders: { seed: ['a'] }, stock }, { schemaRegistry: true })
  const headers = { 'content-type': 'application/json' }
  const body = JSON.stringify({ schema: '"string"' })
  await fetch(`${broker.schemaRegistryUrl}/subjects/orders-value/versions`, { method: 'POST', headers, body })
  const schemas = await broker.messages('_schemas')
  await broker.clear({ topics: ['stock'] })
  t.same([await broker.messages('stock'), valuesOf(await broker.messages('orders'))], [[], ['a']])
  broker.faults.delay('Produce', 1)
  await t.rejects(broker.clear({ topics: ['orders', 'ordres'] }), { message: /^there is no topic ordres/ })
  await t.rejects(broker.clear({ topics: ['_schemas'] }), { message: /^_schemas belongs to the broker/ })
  await t.rejects(broker.clear({ topics: [] }), { message: /^topics must be a list of names/ })
  await t.rejects(broker.clear(['orders'] as never), { message: /^the options are an object with any of topics/ })
  await t.rejects(broker.clear(null as never), { message: /^the options are an object with any of topics/ })
  await t.rejects(broker.clear({ topic: 'orders' } as never), { message: /^there is no option topic/ })
  t.same([broker.faults.list().length, (await broker.messages('orders')).length], [1, 1], 'a refusal changes nothing')
  await broker.clear()
  t.same([await broker.messages('orders'), broker.faults.list(), await broker.activity.events()], [[], [], []])
  t.same([await broker.messages('_schemas'), schemas.length > 0], [schemas, true])
  t.same(await broker.produce('orders', ['b']), [{ partition: 0, offset: 1 }])
  for (const context of [t, Object.assign(() => {}, { task: {} })]) {
    await broker.produce('orders', ['c'])
    await broker.clear(context as never)
    t.same(await broker.messages('orders'), [], "a test runner's context is no options")
  }
})

t.test('waitForIdle suggests clear for records that precede a consumer, and clear ends their finding', async (t) => {
  const { broker, kafka } = await start(t, { orders: { seed: ['a'] }, other: {} })
  await service(t, kafka, 'billing', 'orders')
  await broker.waitForGroup('billing')
  await t.rejects(broker.waitForIdle(SOON), { message: /no offset in orders-0, .* clear\(\) removes them/ })
  t.match(await broker.findings(), [{ kind: 'missed-records' }])
  await broker.clear({ topics: ['other'] })
  t.same(await broker.findings(), [])
  await broker.clear()
  await t.resolves(broker.waitForIdle({ quietMs: 0 }))
})

t.test('a consumer that was paused or stopped during clear gets the next record, and causes no finding', async (t) => {
  const { broker, kafka } = await start(t, { orders: 1 })
  const [paused, stopped] = [await service(t, kafka, 'paused', 'orders'), await service(t, kafka, 'stopped', 'orders')]
  await Promise.all([broker.waitForGroup('paused'), broker.waitForGroup('stopped')])
  await broker.produce('orders', ['first'])
  await broker.waitForIdle()
  paused.consumer.pause([{ topic: 'orders' }])
  await stopped.consumer.disconnect()
  await broker.produce('orders', ['a', 'b', 'c'])
  await broker.clear()
  t.same(await broker.findings(), [])
  await broker.produce('orders', ['next'])
  paused.consumer.resume([{ topic: 'orders' }])
  const restarted = await service(t, kafka, 'stopped', 'orders')
  await broker.waitForIdle()
  t.same([paused.received, restarted.received], [['first', 'next'], ['next']])
  t.same([broker.activity.groupEvents('paused'), await broker.findings()], [[], []])
  const reads = await broker.activity.events({ kind: 'received' })
  t.same([...new Set(reads.map(({ start, end }) => `${start} to ${end}`))], ['4 to 5'])
  t.equal(new Set(reads.map(({ connection }) => connection)).size, 2, 'the journal has the reads of both')
  t.same(await broker.activity.events({ groupId: 'paused', kind: 'began' }), [], 'reading on is no seek')
})

t.test('a read after clear has its group at once, and watch has the events of all tests', async (t) => {
  const { broker, kafka } = await start(t, { orders: 1 })
  const consumer = kafka.consumer({ groupId: 'billing', heartbeatInterval: 60_000, sessionTimeout: 120_000 })
  t.teardown(() => consumer.disconnect())
  await consumer.subscribe({ topic: 'orders', fromBeginning: true })
  await consumer.run({ eachMessage: async () => {} })
  for (const start of [0, 1, 2]) {
    await broker.clear()
    await broker.produce('orders', ['a'])
    await broker.waitForNoLag('billing')
    t.match(await broker.activity.events({ groupId: 'billing', kind: 'received' }), [{ start }])
  }
  const { lines } = await look(broker, 'watch', '--exit', '--json')
  const countOf = (kind: string) => lines.filter((line) => JSON.parse(line).kind === kind).length
  t.same(['cleared', 'wrote', 'received', 'began', 'assigned', 'gap'].map(countOf), [3, 3, 3, 1, 1, 0])
})

t.test('clear divides the events at its call, also around a restore that sets the clock back', async (t) => {
  const { broker } = await start(t, { orders: 1 })
  const writes = async () => (await broker.activity.events({ kind: 'wrote' })).length
  await broker.snapshot()
  await broker.clock.advance('8d')
  await broker.clear()
  await broker.restore()
  await broker.produce('orders', ['a'])
  t.equal(await writes(), 1, 'an earlier clear hides no later write')
  await broker.restore()
  t.equal(await writes(), 1, 'a restore that leaves the clock keeps the events')
  await broker.clock.advance('8d')
  await broker.produce('orders', ['b'])
  await broker.restore()
  await broker.clear()
  t.same(await broker.activity.events(), [])
})

t.test('a client that connects and never writes does not fail waitForIdle with a long quietMs', async (t) => {
  const { broker, kafka } = await start(t, { orders: 1 })
  const producer = kafka.producer()
  await producer.connect()
  t.teardown(() => producer.disconnect())
  await t.resolves(broker.waitForIdle({ quietMs: 2000, timeoutMs: 20_000 }))
})

t.test('a fetch session reads on after clear, although its next request names no offset', async (t) => {
  const { broker } = await start(t, { orders: 1 })
  const wire = await Wire.open(broker.port)
  t.teardown(() => wire.close())
  const request = { maxWaitMs: 0, minBytes: 0, forgottenTopicsData: [] }
  const topics = [{ topic: 'orders', partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1000 }] }]
  const { sessionId } = await wire.send(API_KEY.FETCH, 12, { ...request, sessionEpoch: 0, topics })
  await broker.produce('orders', ['cleared'])
  await broker.clear()
  await broker.produce('orders', ['next'])
  const { responses } = await wire.send(API_KEY.FETCH, 12, { ...request, sessionId, sessionEpoch: 1, topics: [] })
  t.same(String(responses[0]!.partitions[0]!.records).match(/cleared|next/g), ['next'])
  t.match(await broker.activity.events({ kind: 'received' }), [{ start: 1, end: 2 }])
})

t.test('clear and waitForIdle wait for an open transaction, and then name it', async (t) => {
  const { broker, kafka } = await start(t, { orders: 1 })
  const producer = kafka.producer(TRANSACTIONAL)
  await producer.connect()
  t.teardown(() => producer.disconnect())
  for (const end of ['commit', 'abort'] as const) {
    const transaction = await producer.transaction()
    await transaction.send({ topic: 'orders', messages: [{ value: 'a' }] })
    await t.rejects(broker.clear(SOON), { name: 'WaitTimeout', message: /transaction payments is open in orders-0/ })
    await t.rejects(broker.waitForIdle(SOON), { name: 'WaitTimeout', message: /transaction payments is open/ })
    await Promise.all([broker.clear(), transaction[end]()])
    await broker.waitForIdle()
    t.same(await broker.messages('orders'), [])
  }
})

t.test('waitForIdle follows a loop, outlasts a write after the commit, and names a group that lags', async (t) => {
  const { broker, kafka } = await start(t, ['orders', 'retries', 'invoices'], { controls: 0 })
  const producer = kafka.producer()
  await producer.connect()
  t.teardown(() => producer.disconnect())
  const send = async (topic: string, value: number) =>
    void (await producer.send({ topic, messages: [{ value: `${value}` }] }))
  await service(t, kafka, 'retrying', 'retries', ({ message }) => send('orders', Number(message.value) - 1))
  const billing = await service(t, kafka, 'billing', 'orders', async ({ message }) => {
    if (Number(message.value) > 0) return send('retries', Number(message.value))
    broker.faults.delay('Produce', 600, { times: 1 })
    void send('invoices', 0)
  })
  await Promise.all([broker.waitForGroup('retrying'), broker.waitForGroup('billing')])
  await broker.produce('orders', ['5'])
  await broker.waitForIdle({ timeoutMs: 60_000 })
  t.same([billing.received.join(''), valuesOf(await broker.messages('invoices'))], ['543210', ['0']])

  billing.consumer.pause([{ topic: 'orders' }])
  await broker.produce('orders', ['1'])
  await t.rejects(broker.waitForIdle(SOON), {
    message: /group billing .* offset 6 in orders-0, which ends at 7; .*billing committed/s,
  })
  await t.rejects(broker.waitForIdle({ ...SOON, groups: ['biling'] }), { message: /no consumer has joined it/ })
  await t.rejects(broker.waitForIdle({ quietMs: -1 }), { message: /^quietMs must be/ })
  const control = (...args: string[]) => runCommand(['control', ...args, '--at', broker.controlsUrl!])
  t.equal((await control('wait-for-idle', '--groups', 'retrying')).stderr, '')
  t.equal((await control('clear', '--topics', 'orders,retries')).stderr, '')
  t.same([await broker.messages('orders'), (await broker.messages('invoices')).length], [[], 1])
})

t.test('waitForIdle gives a producer that has just connected time for its first write', async (t) => {
  const { broker, kafka } = await start(t, { orders: 1 })
  const producer = kafka.producer({ idempotent: true })
  await producer.connect()
  t.teardown(() => producer.disconnect())
  const wait = () => broker.waitForIdle({ ...SOON, quietMs: 60_000 })
  await t.rejects(wait(), { message: /client kafkajs has just connected/ })
  await producer.send({ topic: 'orders', messages: [{ value: 'a' }] })
  await t.rejects(wait(), { message: /there were no 60000 ms without writes/ })
})

t.test('a running consumer cannot create a topic during reset or restore, and resumes from the snapshot', async (t) => {
  const { broker, kafka } = await start(t, { orders: { partitions: 3, seed: [{ partition: 2, value: 'seed' }] } })
  const { received } = await service(t, kafka, 'billing', 'orders')
  for (let round = 0; round < 5; round++) {
    await broker.waitForGroup('billing')
    await broker.reset()
    t.match(await broker.messages('orders'), [{ partition: 2 }])
  }
  await broker.waitForGroup('billing')
  await broker.produce('orders', [{ partition: 2, value: 'before' }])
  await broker.waitForIdle()
  await broker.snapshot()
  await broker.restore()
  await broker.produce('orders', [{ partition: 2, value: 'after' }])
  await broker.waitForNoLag('billing')
  t.same(received, ['before', 'after'])
})
