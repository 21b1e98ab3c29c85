import t from 'tap'
import { clientOf, QUICK, start } from '../../tools/controls/setup.ts'
import { until } from '../../until.ts'
import { node, openFixture, PATIENT } from './setup.ts'

t.test('the report has the message of a crash whose nested error is long', async (t) => {
  const crashing = `process.on('SIGUSR2', () => {
    const fields = Object.fromEntries(Array.from({ length: 1000 }, (_, at) => ['field' + at, 'x'.repeat(30)]))
    class MultipleErrors extends Error { name = 'MultipleErrors' }
    console.error(Object.assign(new MultipleErrors('the outbox is locked'), fields))
    process.stderr.write('', () => process.exit(1))
  })
  console.log('ready', setInterval(() => {}, 1000) > 0)`
  const ready = ({ output }: { output: string }) => output.includes('ready')
  const { run } = await openFixture(t, { services: { stock: { command: node(crashing), ready, groups: [] } } })
  const failed = await run((broker, { stock }) => {
    process.kill((stock!.instance as { pid: number }).pid, 'SIGUSR2')
    return broker.waitForMessages('invoices', 1, PATIENT)
  })
  t.match(failed?.report, /Output of stock:\n {2}MultipleErrors: the outbox is locked/)
})

t.test("the test's own faults are marked, and are no likely cause", async (t) => {
  const { broker, kafka } = await start(t, ['orders'])
  const producer = kafka.producer({ retry: { retries: 0 } })
  await producer.connect()
  const send = () => t.rejects(producer.send({ topic: 'orders', messages: [{ value: 'a' }] }))
  broker.faults.error('Produce', 'NOT_ENOUGH_REPLICAS', { times: 1 })
  await send()
  broker.faults.disconnect('Produce', { handled: true, times: 1 })
  await send()
  await producer.disconnect()
  const report = await broker.report()
  t.match(report, /got NOT_ENOUGH_REPLICAS for Produce of orders: an injected fault/)
  t.match(report, /got connection closed for Produce: an injected fault/)
  t.notMatch(report, /Likely cause|broker's log/)
})

t.test('a wait names the setting of a consumer that has begun again at the end of the log', async (t) => {
  const { broker } = await start(t, ['orders'])
  let received = 0
  const consume = async () => {
    const consumer = clientOf(broker).consumer({ groupId: 'billing', ...QUICK })
    await consumer.subscribe({ topic: 'orders' })
    await consumer.run({ autoCommit: false, eachMessage: async () => void received++ })
    await broker.waitForGroup('billing', PATIENT)
    return consumer
  }
  const first = await consume()
  await broker.produce('orders', ['a'])
  await until(() => received > 0)
  await first.disconnect()
  const second = await consume()
  await t.rejects(broker.waitForNoLag('billing', { timeoutMs: 300 }), /began again at 1.*fromBeginning: true/)
  await second.disconnect()
})
