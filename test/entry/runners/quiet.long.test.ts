import assert from 'node:assert/strict'
import { setTimeout as work } from 'node:timers/promises'
import t from 'tap'
import { Fixture } from '../../../src/entry/runners/fixture.ts'
import { testRuns } from '../../../src/tools/controls/test-run.ts'
import { clientOf, QUICK, start } from '../../tools/controls/setup.ts'
import { type Body, BROKER, billingWith, openFixture } from './setup.ts'

const shop = { start: () => {} }
const waitTimeoutMs = 60_000

const findsNothing: Body = async (broker) => {
  await broker.waitForIdle()
  assert.deepEqual(await broker.messages('invoices'), [])
}

for (const [delayMs, options] of [
  [10, {}],
  [300, { quietMs: 600 }],
] as const)
  t.test(
    `a write ${delayMs} ms after a test does not reach the next one, with ${JSON.stringify(options)}`,
    async (t) => {
      const services = { shop, billing: billingWith(() => work(50)).billing }
      const { run } = await openFixture(t, { services, waitTimeoutMs, ...options })
      const sendsLater: Body = (broker) => void work(delayMs).then(() => broker.produce('orders', ['late']))
      const awaitsSend: Body = async (broker) => {
        sendsLater(broker, {})
        await broker.waitForIdle()
        assert.equal((await broker.messages('invoices')).length, 1)
      }
      t.equal(await run(awaitsSend), undefined)
      for (const isPlain of [false, true])
        t.same([await run(sendsLater, { isPlain }), await run(findsNothing)], [undefined, undefined])
    },
  )

t.test('a test ends beside a service that writes without a pause', async (t) => {
  const { run, fixture } = await openFixture(t, { services: { shop } })
  let isOver = false
  const beats = (async () => {
    while (!isOver) await fixture.running.produce('mails', ['beat']).then(() => work(10))
  })()
  t.equal(await run(() => {}), undefined)
  isOver = true
  await beats
})

t.test('waitForIdle covers a new client that joins a group before its first write', async (t) => {
  const { broker, kafka } = await start(t, ['orders'])
  const [consumer, producer] = [kafka.consumer({ groupId: 'shop-client', ...QUICK }), clientOf(broker).producer()]
  const join = broker.faults.delay('JoinGroup', 800, { times: 1 })
  const sent = consumer
    .run({ eachMessage: async () => {} })
    .then(() => producer.connect())
    .then(() => producer.send({ topic: 'orders', messages: [{ value: 'tea' }] }))
  await join.hit()
  await broker.waitForIdle({ quietMs: 300, timeoutMs: waitTimeoutMs })
  t.equal((await broker.messages('orders')).length, 1)
  await sent.then(() => Promise.all([consumer.disconnect(), producer.disconnect()]))
})

t.test("with between: 'reset', retries without end do not reach the next test", async (t) => {
  const { billing } = billingWith((value) => work(100).then(() => fixture.running.produce('orders', [value])))
  const { run, fixture, stderr } = await openFixture(t, { services: { billing }, between: 'reset', waitTimeoutMs })
  const retries: Body = (broker) => broker.produce('orders', ['bad']).then(() => broker.waitForMessages('invoices', 2))
  t.same([await run(retries), await run(findsNothing)], [undefined, undefined])
  t.notMatch(stderr(), /no longer waits|has not finished/)
})

t.test("with between: 'reset', a first write is awaited only from a service that cannot stop", async (t) => {
  for (const service of [shop, { ...shop, stop: () => {} }]) {
    const { run, fixture } = await openFixture(t, { services: { service }, between: 'reset' })
    const { coming } = testRuns.get(fixture.running.faults)!.sources
    const looks = t.capture(coming, 'startingClient', coming.startingClient)
    t.equal(await run(() => {}), undefined)
    t.equal(looks().length > 0, service === shop)
  }
})

t.test('a wrong quietMs is refused', async (t) => {
  for (const quietMs of [-1, '100', Infinity])
    t.throws(() => new Fixture(BROKER, { quietMs: quietMs as number }), /quietMs must be a number of milliseconds/)
})
