import * as fc from 'fast-check'
import t from 'tap'
import { startBroker, startCluster } from '../../../src/index.ts'
import { safeLine, shownData } from '../../../src/tools/controls/report/lines.ts'
import { BROKEN, SOON, startShop } from './application/shop.ts'
import { start } from './setup.ts'

const causeOf = (report: string) => /^Likely cause:\n {2}(.*)/m.exec(report)?.[1]

t.test('the report of a healthy test names no cause, and has only what happened since clear', async (t) => {
  const { broker, service, order } = await startShop(t)
  await service('billing', { isService: true })
  await order('earlier')
  await broker.clear()
  await order('paid')
  t.same((await broker.report()).split('\n'), [
    'What the broker saw since the last clear()',
    'Topics:',
    '  orders: 1 record, by the test',
    '    orders-0 offset 1  key (none)  value paid',
    '  invoices: 1 record, by client kafkajs',
    '    invoices-0 offset 1  key (none)  value paid',
    '  empty: refunds',
    'Clients:',
    '  the test wrote 1 record to orders-0, offset 1',
    '  billing received orders-0, offset 1',
    '  client kafkajs wrote 1 record to invoices-0, offset 1',
    '  billing committed orders-0 at 2',
  ])
})

t.test('the report puts the likely cause first', async (t) => {
  const { broker, service, send, order } = await startShop(t)
  let [output, length] = ['invoice', 0]
  const handle = (value: string) =>
    value === 'broken' ? Promise.reject(new TypeError(value)) : send(output, value.padEnd(length)).catch(() => {})
  const { crashed } = await service('billing', { isService: true, handle })
  const causeAfter = async (work: () => Promise<unknown>) => {
    await broker.clear()
    await work()
    return causeOf(await broker.report())
  }
  t.match(await causeAfter(order), /^client kafkajs has written to invoice, and invoices is empty/)
  t.match(await causeAfter(() => broker.produce('order', ['a'])), /written to order, but group billing reads orders/)
  output = 'invoices'
  const refusing = () => {
    length = 2 ** 21
    return order()
  }
  t.match(await causeAfter(refusing), /got MESSAGE_TOO_LARGE for Produce of invoices/)
  t.match(
    await causeAfter(() => broker.produce('orders', BROKEN).then(() => crashed)),
    /^service billing is gone: .*"17"/,
  )
})

t.test('the report has the warnings of its test, and decodes records', async (t) => {
  t.capture(process.stderr, 'write', () => true)
  const { broker } = await start(t, ['orders'], {
    schemaRegistry: { schemas: { 'orders-value': { schema: '"string"' } } },
  })
  await broker.waitForIdle()
  await broker.topic('orders').produce([{ value: 'two books' }])
  t.match(await broker.report(), /value "two books"\n[\s\S]*Warnings:\n {2}waitForIdle has checked no group/)
  await broker.clear()
  t.notMatch(await broker.report(), /Warnings|_schemas/)
})

t.test('the report of 40 topics with large records fits a screen, and says what it leaves out', async (t) => {
  const topics = Array.from({ length: 40 }, (_, index) => `topic-${index}:3`)
  const { broker } = await start(t, topics)
  const records = Array.from({ length: 50 }, (_, key) => ({ key: `${key}\u001b[2J`, value: 'line\n'.repeat(1000) }))
  for (const topic of topics) await broker.produce(topic.split(':')[0]!, records)
  const lines = (await broker.report()).split('\n')
  t.ok(lines.length <= 40 && lines.every((line) => line.length <= 160), `${lines.length} lines`)
  t.match(
    lines.join('\n'),
    /50 records, by the test; the last 1\n[\s\S]*left out, with records: .* and 29 more[\s\S]*earlier, left out/,
  )
})

t.test('a cluster without a quorum, and one without a broker, still has a report', async (t) => {
  const cluster = await startCluster({ topics: ['orders'], logLevel: 'error' })
  t.teardown(() => cluster.stop())
  for (const ids of [[2, 3], [1]]) {
    for (const id of ids) await cluster.node(id).kill()
    t.match(causeOf(await cluster.report()), /2.*3/)
  }
})

t.test('any key or value is shown as short text that a terminal and XML take', async (t) => {
  const allowed = /^[\x20-\x7e\xa0-\ud7ff\ue000-\ufffd\u{10000}-\u{10ffff}]*$/u
  const texts = fc
    .array(fc.oneof(fc.string({ unit: 'binary' }), fc.constantFrom(']]>', '\uffff', '\ud800')))
    .map((parts) => parts.join(''))
  await fc.assert(
    fc.property(texts, fc.uint8Array(), (text, bytes) =>
      [safeLine(text, 20), shownData(Buffer.from(text), 20), shownData(bytes, 20)].every(
        (shown) => allowed.test(shown) && !shown.includes(']]>') && shown.length <= 20,
      ),
    ),
  )
  t.equal(shownData(Buffer.from('a\u001b[2J'), 20), 'a\\u001b[2J')
})

t.test('waitTimeoutMs is the time limit of each wait that has none, also over HTTP', async (t) => {
  const { broker } = await start(t, ['orders'], { waitTimeoutMs: 7, controls: 0 })
  for (const wait of [
    () => broker.waitForMessages('orders', 1),
    () => broker.topic('orders').waitForMessages(1),
    () => broker.waitForGroup('billing'),
    () => broker.faults.delay('Produce', 1).hit(),
    () => broker.waitForNoLag('billing'),
    () => broker.waitForIdle({ quietMs: 60_000 }),
    () => broker.waitForPartition('orders', 0, { leader: 7 }),
  ])
    await t.rejects(wait() as Promise<unknown>, /after 7 ms/)
  await t.rejects(broker.waitForMessages('orders', 1, SOON), /after 1 ms/)
  t.match(await (await fetch(`${broker.controlsUrl}/topics/orders/messages?count=1`)).text(), /after 7 ms/)
  await t.rejects(startBroker({ waitTimeoutMs: '5s' as never }), /waitTimeoutMs must be a number of milliseconds/)
})
