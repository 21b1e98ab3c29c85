import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { setTimeout as work } from 'node:timers/promises'
import t from 'tap'
import { Fixture } from '../../../src/entry/runners/fixture.ts'
import type { Running, RunningBroker } from '../../../src/index.ts'
import { clientOf, QUICK, valuesOf } from '../../tools/controls/setup.ts'
import { until } from '../../until.ts'
import { type Body, BROKER, billingWith, openFixture, startReader } from './setup.ts'

const waitTimeoutMs = 60_000

/** Commits each order at once, and sends its invoice from an outbox, which it reads twice a second. */
async function startOutbox(broker: Running) {
  const kafka = clientOf(broker, 'billing')
  const [consumer, producer] = [kafka.consumer({ groupId: 'billing', ...QUICK }), kafka.producer()]
  const outbox: string[] = []
  let isOver = false
  await Promise.all([producer.connect(), consumer.subscribe({ topic: 'orders' })])
  await consumer.run({ eachMessage: async ({ message }) => void outbox.push(String(message.value)) })
  const relay = (async () => {
    for (; !isOver; await work(500))
      for (; outbox.length > 0; outbox.shift())
        await producer.send({ topic: 'invoices', messages: [{ value: outbox[0]! }] })
  })()
  const stop = async () => {
    isOver = true
    await Promise.all([consumer.disconnect(), relay.then(() => producer.disconnect())])
  }
  return { outbox, [Symbol.asyncDispose]: stop }
}

const billing = { start: startOutbox, idle: ({ outbox }: { outbox: string[] }) => outbox.length === 0 }

const bills =
  (order: string): Body =>
  async (broker) => {
    await broker.produce('orders', [order])
    await broker.waitForIdle()
    assert.deepEqual(valuesOf(await broker.messages('invoices')), [order])
  }

for (const between of ['clear', 'reset'] as const)
  t.test(`waitForIdle and the end of a test wait for an outbox, with between: '${between}'`, async (t) => {
    const { run, stderr } = await openFixture(t, { services: { billing }, waitTimeoutMs, between })
    const leavesWork: Body = (broker) => broker.produce('orders', ['left'])
    const fillsOutbox: Body = (_, { billing }) => (billing!.instance as { outbox: string[] }).outbox.push('by HTTP')
    t.same([await run(fillsOutbox, { isPlain: true }), await run(bills('a'))], [undefined, undefined])
    t.same([await run(leavesWork), await run(bills('b'))], [undefined, undefined])
    t.notMatch(stderr(), / warn /)
  })

t.test('a test that ends during a pause or after a restart leaves nothing to the next', async (t) => {
  const { run } = await openFixture(t, { services: { billing }, waitTimeoutMs })
  for (const control of ['pause', 'restart'] as const) {
    const interrupts: Body = async (broker) => {
      await broker.produce('orders', ['left'])
      // kafkajs repeats a commit that a restart has cut off only with its next record.
      if (control === 'restart') await broker.waitForNoLag('billing')
      await (broker as RunningBroker)[control]()
    }
    t.same([await run(interrupts), await run(bills(control))], [undefined, undefined])
  }
})

t.test('there is a quiet time only beside a service or a group that has no idle', async (t) => {
  const exact = { billing: { start: billingWith().billing, idle: true } } as const
  const isQuiet: Body = (broker) => broker.waitForIdle({ timeoutMs: 0 })
  const { run } = await openFixture(t, { services: exact, waitTimeoutMs })
  t.same([await run(bills('a')), await run(bills('b'))], [undefined, undefined])
  await run(async (broker) => {
    await broker.waitForIdle()
    await t.resolves(isQuiet(broker, {}) as Promise<void>, 'the first look is enough')
    const stop = await startReader(broker, 'audit')
    await broker.waitForGroup('audit')
    await t.rejects(broker.waitForIdle({ timeoutMs: 0 }), /no 100 ms without writes|has just connected/)
    await stop()
  })
  const mixed = await openFixture(t, { services: { ...exact, shop: { start: () => {} } } })
  t.match((await mixed.run(isQuiet))?.error?.message, /no 100 ms without writes|has just connected/)
})

t.test('the function that start returns stops a service with idle, unless it has parameters', async (t) => {
  const calls: string[] = []
  const rest = { idle: true, groups: [] } as const
  const services = {
    stops: { start: () => () => calls.push('stop'), ...rest },
    express: { start: () => (request: unknown) => calls.push(`request ${request}`), ...rest },
    unchanged: { start: () => () => calls.push('without idle') },
  }
  await (await openFixture(t, { services })).fixture.close()
  t.same(calls, ['stop'])
})

t.test(
  'a wait and a test fail with the name of a service whose idle is false, throws, hangs or is wrong',
  async (t) => {
    let idle: () => unknown = () => true
    const shop = { start: () => () => {}, groups: [], idle: () => idle() as boolean }
    const { run } = await openFixture(t, { services: { shop }, waitTimeoutMs: 300 })
    const cases = [
      [() => false, /the application is not idle after 300 ms: service shop says that it is not idle/],
      [() => Promise.reject(new Error('no such table')), /the idle of service shop has failed: no such table/],
      [() => 0, /the idle of service shop must return true or false, got 0/],
      [() => new Promise(() => {}), /the idle of service shop has not answered/],
    ] as const
    for (const [broken, message] of cases)
      await run(async (broker) => {
        idle = broken
        await t.rejects(broker.waitForIdle(), message)
        idle = () => true
      })
    t.match((await run(() => (idle = cases[1][0])))?.crash, cases[1][1])
    t.match(
      (await run(() => (idle = cases[0][0])))?.crash,
      /service shop is not idle 7000 ms after .*, and is replaced/,
    )
    t.equal(await run((_, services) => services.shop!.stop()), undefined, 'a stopped service is not asked')
  },
)

t.test('a URL says 200 or 503, and any other status fails', async (t) => {
  const statuses = [503, 503, 200]
  const server = createServer((_, response) =>
    response.writeHead(statuses.length > 1 ? statuses.shift()! : statuses[0]!).end(),
  )
  await once(server.listen(0, '127.0.0.1'), 'listening')
  t.teardown(() => server.close())
  const idle = `http://127.0.0.1:${(server.address() as AddressInfo).port}/idle`
  const { run } = await openFixture(t, { services: { shop: { start: () => {}, groups: [], idle } }, waitTimeoutMs })
  t.same([await run((broker) => broker.waitForIdle()), statuses], [undefined, [200]])
  statuses[0] = 404
  t.match((await run(() => {}))?.crash, /the idle of service shop has failed: .* answers with the status 404/)
  t.throws(() => new Fixture(BROKER, { services: { shop: { command: 'x', idle: false as never } } }), /idle must be/)
})

for (const [option, advice] of [
  [{ groups: ['billing'] }, 'give its service the option idle'],
  [{ idle: true }, 'the idle of service billing was true too early'],
] as const)
  t.test(`the report and the warning of a late write say: ${advice}`, async (t) => {
    const { run, stderr } = await openFixture(t, {
      services: { billing: { start: startOutbox, ...option } },
      waitTimeoutMs,
    })
    await run(async (broker, services) => {
      const { outbox } = services.billing!.instance as { outbox: string[] }
      // The order reaches the outbox only after the wait.
      outbox.push = () => 0
      await broker.produce('orders', ['a'])
      await broker.waitForIdle()
      t.match(await broker.report(), `as from an outbox, ${advice}`)
      outbox[0] = 'a'
      await until(() => stderr().includes('may have resolved early'))
    })
    t.match(stderr(), new RegExp(`work of group billing, (it commits too soon: )?${advice}`))
  })
