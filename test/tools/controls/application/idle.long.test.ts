import { Kafka, logLevel } from 'kafkajs'
import t from 'tap'
import { API_KEY } from '../../../../protocol/api/index.ts'
import { ComingWrites } from '../../../../src/api/activity/coming-writes.ts'
import { startCluster } from '../../../../src/index.ts'
import { ManualTime } from '../../../../src/testing/manual-time.ts'
import { Wire } from '../../../api/harness.ts'
import { runCommand } from '../../../entry/cli/command.ts'
import { until } from '../../../until.ts'
import { start, valuesOf } from '../setup.ts'
import { IN_VAIN, PATIENT, SOON, startShop } from './shop.ts'

t.test('a wait warns if it has checked no group, or none that reads the input', async (t) => {
  const { broker, service, send, sendOrder, warnings } = await startShop(t)
  await sendOrder()
  t.match(warnings(), /^waitForIdle has checked no group, since none reads a topic.*$/)
  await service('billing', { topics: ['refunds'] })
  for (const topic of ['orders', 'invoices']) {
    const write = () => (topic === 'orders' ? send(topic, 'paid') : broker.produce(topic, ['paid']))
    await broker.clear()
    await write()
    await broker.waitForIdle({ ignoreTopics: [topic] })
    t.equal(warnings(), '')
    await write()
    await broker.waitForIdle()
    t.match(warnings(), new RegExp(`^waitForIdle has checked no group that reads ${topic}.*$`))
  }
})

t.test('a write after a wait causes one warning, unless new input explains it', async (t) => {
  const { broker, service, send, order, warnings } = await startShop(t)
  await service('billing')
  for (let round = 0; round < 2; round++) {
    await send('orders', 'paid')
    await broker.waitForIdle()
    await order()
  }
  await broker.clock.advance(1000, { keepSessions: true })
  await send('invoices', 'reminder')
  t.equal(warnings(), '')
  for (let round = 0; round < 2; round++) {
    await order()
    await send('invoices', 'late')
  }
  t.match(warnings(), /^waitForIdle may have resolved early: client kafkajs wrote to invoices .* group billing, .*$/)
})

t.test('a topic that produce() has written counts as input after clear() too', async (t) => {
  const { broker, service, send, order, warnings } = await startShop(t)
  await service('billing')
  await order()
  await broker.clear()
  await send('orders', 'paid')
  t.equal(warnings(), '')
})

t.test('a wait outlasts the retries of a write that the handler has not awaited', async (t) => {
  const { broker, service, send, order } = await startShop(t)
  const { faults } = broker
  await service('billing', { handle: (value) => void send('invoices', value).catch(() => {}) })
  await order()
  for (const [inject, orders, groups] of [
    [() => faults.error('Produce', 'NOT_ENOUGH_REPLICAS', { times: 1 }), ['refused', 'second'], undefined],
    [() => faults.error('Produce', 'NOT_ENOUGH_REPLICAS', { times: 4 }), ['paid'], ['billing']],
    [() => faults.disconnect('Produce', { times: 1 }), ['paid'], undefined],
  ] as const) {
    await broker.clear()
    inject()
    await broker.produce('orders', orders)
    await broker.waitForIdle({ groups, ...PATIENT })
    t.same(valuesOf(await broker.messages('invoices')).sort(), orders)
  }
})

t.test('a wait expects a retry only after a retriable error, and not for ever', async (t) => {
  const { broker, kafka } = await startShop(t)
  const producer = kafka.producer({ retry: { retries: 0 } })
  await producer.connect()
  t.teardown(() => producer.disconnect())
  const send = () => producer.send({ topic: 'orders', messages: [{ value: 'a' }] })
  const look = () => broker.waitForIdle({ ...SOON, quietMs: 60_000 })
  const refuse = (error: 'MESSAGE_TOO_LARGE' | 'NOT_ENOUGH_REPLICAS') => {
    broker.faults.error('Produce', error, { times: 1 })
    return t.rejects(send())
  }
  await refuse('MESSAGE_TOO_LARGE')
  await t.rejects(look(), /there were no 60000 ms without writes/)
  await refuse('NOT_ENOUGH_REPLICAS')
  await t.rejects(look(), /client kafkajs may retry its write to orders, which failed with NOT_ENOUGH_REPLICAS/)
  await t.resolves(broker.waitForIdle())
})

t.test('a wait expects no retry that has succeeded after a wait for followers', async (t) => {
  const cluster = await startCluster({ brokers: 3, topics: { orders: 1 } })
  t.teardown(() => cluster.stop())
  const producer = new Kafka({ brokers: cluster.bootstrapServers.split(','), logLevel: logLevel.NOTHING }).producer()
  await producer.connect()
  t.teardown(() => producer.disconnect())
  for (const error of ['NOT_ENOUGH_REPLICAS', 'NOT_ENOUGH_REPLICAS_AFTER_APPEND'] as const) {
    cluster.faults.error('Produce', error, { times: 1 })
    await producer.send({ topic: 'orders', acks: -1, messages: [{ value: error }] })
    await t.rejects(cluster.waitForIdle({ ...SOON, quietMs: 60_000 }), /there were no 60000 ms without writes/)
  }
})

t.test('a write begins the quiet time again at once', async (t) => {
  const { broker } = await start(t, ['orders'])
  const failure = broker.waitForIdle({ groups: [], quietMs: 60_000, timeoutMs: 2000 }).catch(String)
  await t.rejects(broker.waitForIdle({ ...SOON, quietMs: 60_000 }), /without writes$/m)
  await broker.produce('orders', ['paid'])
  t.match(await failure, /without writes; the last went to orders-0/)
})

t.test('ignoreTopics leaves out a heartbeat that a group also reads', async (t) => {
  const { broker, service, send, warnings } = await startShop(t, { controls: 0 })
  await service('billing', { topics: ['orders', 'beats'], handle: (value) => value && send('invoices', value) })
  broker.faults.delay('Produce', 20, { topic: 'beats' })
  let isBeating = true
  const beating = (async () => {
    while (isBeating) await send('beats', '')
  })()
  t.teardown(() => {
    isBeating = false
    return beating
  })
  await t.rejects(broker.waitForIdle({ quietMs: 60_000, timeoutMs: 2000 }), /keeps writing to beats: .* ignoreTopics/)
  await broker.produce('orders', ['paid'])
  await broker.waitForIdle({ ignoreTopics: ['beats'] })
  t.same(valuesOf(await broker.messages('invoices')), ['paid'])
  const url = 'controlsUrl' in broker && broker.controlsUrl
  const { stderr } = await runCommand(['control', 'wait-for-idle', '--ignore-topics', 'beats,other', '--at', `${url}`])
  t.same([stderr, warnings()], ['', ''])
  await t.rejects(broker.waitForIdle({ ignoreTopics: 'beats' as never }), /ignoreTopics must be a list of names/)
})

t.test("a paused topic counts, unless it is the group's own changelog of Quix Streams", async (t) => {
  const { broker, service, order } = await startShop(t)
  const paused = ['changelog__billing--orders--default', 'refunds']
  const { consumer } = await service('billing', { topics: ['orders', ...paused] })
  consumer.pause(paused.map((topic) => ({ topic })))
  await order()
  await broker.produce(paused[0]!, ['state'])
  await order()
  await broker.produce('refunds', ['later'])
  await t.rejects(broker.waitForIdle(IN_VAIN), /it has not fetched offset 0 of refunds-0 \(no key\)/)
})

t.test('a timeout names a record that is received and not committed, with the setting of the library', async (t) => {
  const { broker, service } = await startShop(t)
  const { handled } = await service('billing', { autoCommit: false })
  await broker.produce('orders', [{ key: `\n${'k'.repeat(1000)}`, value: 'paid' }])
  await handled
  for (const wait of [() => broker.waitForIdle(SOON), () => broker.waitForNoLag('billing', SOON)]) {
    const message = await wait().catch(String)
    t.match(message, /\(key "\\nk{99}"…\) is received, not yet committed: .* in kafkajs, leave autoCommit on/)
    t.notMatch(message, /clear\(\)/)
  }
})

t.test('a timeout blames the handler, and no setting, for a record that is fetched again and again', async (t) => {
  const { broker, service } = await startShop(t)
  let attempts = 0
  await service('billing', { handle: () => Promise.reject(new Error(`attempt ${++attempts}`)) })
  await broker.produce('orders', ['paid'])
  await until(() => attempts >= 3)
  await t.rejects(broker.waitForIdle(SOON), /not yet committed, and fetched again and again/)
  await broker.clear()
})

t.test('a timeout names the missing topic of a client that has not joined', async (t) => {
  const { broker } = await startShop(t)
  const wire = await Wire.open(Number(broker.bootstrapServers.split(':')[1]))
  t.teardown(() => wire.close())
  await wire.send(API_KEY.METADATA, 9, { topics: [{ name: 'ordres' }], allowAutoTopicCreation: false })
  await t.rejects(broker.waitForGroup('billing', SOON), /joined it; client .* no topic ordres; did you mean orders\?/)
  await broker.produce('ordres', ['a'])
  await t.rejects(broker.waitForGroup('billing', SOON), /no consumer has joined it$/)
})

t.test('a wait after a send that has given up does not allow for its next backoff', async (t) => {
  const time = new ManualTime()
  const coming = new ComingWrites(time, () => undefined)
  const request = { acks: -1, topicData: [{ name: 'orders', partitionData: [{ index: 0, records: null }] }] }
  const refuseAfter = (pauseMs: number) => {
    time.advance(pauseMs)
    const exchange = { incoming: { header: { apiKey: API_KEY.PRODUCE } }, request, response: null, error: 19 }
    const link = { clientId: 'shop', connection: {} } as never
    coming.requested(link, exchange.incoming.header as never, request)
    coming.answered(link, exchange as never)
  }
  for (const isWatched of [false, true]) {
    if (isWatched) coming.beginWatch()
    for (const pauseMs of [10_000, 300, 600, 1200]) refuseAfter(pauseMs)
    time.advance(1)
    const sinceMs = coming.endWatch()
    t.equal(coming.awaitedRetries(1500, sinceMs).length, 1)
    time.advance(1500)
    t.equal(coming.awaitedRetries(1500, sinceMs).length, isWatched ? 1 : 0, 'unless the test has waited for the hits')
  }
})

t.test('a wait resolves after a send with three retries has failed', async (t) => {
  const { broker, kafka } = await startShop(t)
  const producer = kafka.producer({ retry: { retries: 3 } })
  await producer.connect()
  t.teardown(() => producer.disconnect())
  const fault = broker.faults.error('Produce', 'NOT_ENOUGH_REPLICAS')
  await t.rejects(producer.send({ topic: 'orders', messages: [{ value: 'a' }] }))
  await broker.waitForIdle()
  t.same([fault.hits, await broker.messages('orders')], [4, []])
})

t.test('a wait for records names the topic that a service writes or reads in place of the right one', async (t) => {
  const { broker, service, send, order, warnings } = await startShop(t, { controls: 0 })
  let output = 'invoice'
  await service('billing', { handle: (value) => send(output, value) })
  await order()
  const misspelt = /^topic invoices has 0 of 1 .*: client kafkajs has written to invoice, not to invoices$/m
  await t.rejects(broker.waitForMessages('invoices', 1, SOON), { message: misspelt })
  const response = await fetch(`${broker.controlsUrl}/topics/invoices/messages?count=1&timeoutMs=1`)
  t.match(await response.json(), { error: misspelt })
  await broker.clear()
  output = 'refunds'
  await order()
  await t.rejects(broker.waitForMessages('invoices', 1, SOON), /: clients have written only to refunds$/m)
  await broker.produce('order', ['paid'])
  await t.rejects(broker.waitForMessages('invoices', 1, SOON), /: group billing reads orders, not order$/m)
  await broker.waitForIdle()
  t.match(warnings(), /no group that reads order: group billing reads orders, not order$/)
})

t.test('the error of a control has the line of its caller', async (t) => {
  const { broker } = await startShop(t)
  const calls = [
    () => broker.waitForMessages('orders', 1, SOON),
    () => broker.waitForGroup('billing', SOON),
    () => broker.waitForNoLag('billing', SOON),
    () => broker.waitForIdle({ ...SOON, quietMs: 60_000 }),
    () => broker.waitForPartition('orders', 0, { ...SOON, leader: 7 }),
    () => broker.faults.delay('Fetch', 1).hit(1, SOON),
    () => broker.produce('orders', [{ value: 'a', partition: 7 }]),
  ]
  for (const call of calls) t.match(await call().catch(({ stack }) => stack), /\n +at .*idle\.long\.test/, `${call}`)
})
