import t, { type Test } from 'tap'
import { type Running, startBroker } from '../../../../src/index.ts'
import { openFixture } from '../../../entry/runners/setup.ts'
import { clientOf, QUICK } from '../setup.ts'
import { open, services } from './setup.ts'

const PATIENT = { timeoutMs: 60_000 }

/** Starts a service that fetches its record again every 300 ms while `fails` holds. */
async function startRetrying(broker: Running, fails: (topic: string) => boolean, topics = ['orders']) {
  const retry = { initialRetryTime: 300, maxRetryTime: 300, retries: 1000 }
  const consumer = clientOf(broker, 'billing').consumer({ groupId: 'billing', ...QUICK, retry })
  await consumer.subscribe({ topics })
  await consumer.run({
    partitionsConsumedConcurrently: topics.length,
    eachMessage: async ({ topic }) => (fails(topic) ? Promise.reject(new Error('try again')) : undefined),
  })
  return () => consumer.disconnect()
}

for (const between of ['clear', 'reset'] as const)
  t.test(`a service that retries for 5 seconds has not crashed, with a ${between}`, async (t: Test) => {
    let attempts = 0
    const billing = (broker: Running) => startRetrying(broker, () => ++attempts <= 17)
    const { run } = await openFixture(t, { services: { billing }, between, strict: true, waitTimeoutMs: 60_000 })
    t.same([await run((broker) => broker.produce('orders', ['flaky'])), attempts], [undefined, 18])
  })

t.test('a poison pill fails its test, although the group commits in another topic', async (t) => {
  const { broker, remote, stops } = await open(t, (options) => startBroker({ ...options, waitTimeoutMs: 1 }))
  stops.push(await startRetrying(broker, (topic) => topic === 'orders', ['orders', 'invoices']))
  await remote.beginTest({ services, ...PATIENT })
  await remote.produce('orders', ['poison'])
  const ticks = setInterval(() => broker.produce('invoices', ['tick']), 20)
  t.match(await remote.endTest().finally(() => clearInterval(ticks)), { crashed: services })
})

t.test('a poison pill fails its test at the limit, and a commit lets the tests go on', async (t) => {
  const { broker, remote, stops } = await open(t, (options) => startBroker({ ...options, waitTimeoutMs: 1 }))
  let isPoison = true
  stops.push(await startRetrying(broker, () => isPoison))
  await remote.beginTest({ title: 'guilty', services, ...PATIENT })
  await remote.produce('orders', ['poison'])
  t.match(await remote.endTest(), { crashed: services, report: /fetched again and again/ })
  await t.rejects(remote.beginTest(), /has crashed during the test "guilty"/)
  isPoison = false
  await remote.waitForNoLag('billing', PATIENT)
  await t.resolves(remote.beginTest(PATIENT))
})
