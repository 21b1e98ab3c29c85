import assert from 'node:assert/strict'
import { setTimeout as work } from 'node:timers/promises'
import t from 'tap'
import type { Running } from '../../../src/index.ts'
import { valuesOf } from '../../tools/controls/setup.ts'
import { type Body, billingWith, MAILER, openFixture, PATIENT } from './setup.ts'

const NAMED_MAILER = { ...MAILER, env: { MAILER_GROUP: 'mailer' }, groups: ['mailer'] }
const RANDOM_MAILER = {
  ...MAILER,
  ready: ({ pid }: { pid: number }, broker: Running) => broker.waitForGroup(`mailer-${pid}`),
}
const waitTimeoutMs = 60_000

const getsMail: Body = async (broker) => {
  await broker.produce('invoices', ['paid'])
  assert.equal((await broker.waitForMessages('mails', 1))[0]!.value, 'paid')
}

t.test('start() right after kill() waits for the member of the new process', async (t) => {
  const { run } = await openFixture(t, { services: { mailer: NAMED_MAILER }, waitTimeoutMs })
  const failure = await run(async (broker, services) => {
    const before = await broker.waitForGroup('mailer')
    await services.mailer!.kill()
    await services.mailer!.start()
    const after = await broker.waitForGroup('mailer', { timeoutMs: 0 })
    t.notSame(after.members, before.members)
    await getsMail(broker, services)
  })
  t.equal(failure, undefined)
})

for (const [shared, mailer] of Object.entries({ group: NAMED_MAILER, pattern: RANDOM_MAILER }))
  t.test(`the stop of one service does not excuse the crash of another with the same ${shared}`, async (t) => {
    const { run } = await openFixture(t, { services: { mailer, second: mailer }, waitTimeoutMs })
    const failure = await run(async (broker, services) => {
      await getsMail(broker, services)
      await broker.waitForIdle()
      await services.mailer!.stop()
      await broker.produce('invoices', ['fatal'])
      await broker.waitForMessages('mails', 3)
    })
    t.match(failure, { error: { message: /service second has exited with code 3/ } })
    const stopsBoth: Body = async (broker, services) => {
      await Promise.all([services.mailer!.stop(), services.second!.kill()])
      await broker.waitForIdle()
    }
    t.equal(await run(stopsBoth), undefined)
  })

t.test('a group gets what the next service writes at its start', async (t) => {
  const { billing } = billingWith()
  const slow = (broker: Running) => {
    const starting = work(200).then(() => billing(broker))
    return async () => (await starting)()
  }
  const shop = { start: (broker: Running) => broker.produce('orders', ['first']) }
  const { fixture } = await openFixture(t, { services: { billing: slow, shop } })
  t.same(valuesOf(await fixture.running.waitForMessages('invoices', 1, PATIENT)), ['first'])
})

t.test('a group may join only after the start of the next service', async (t) => {
  const services = { first: { start: () => {}, groups: ['billing'] }, second: billingAs({ groups: [] }) }
  await t.resolves(openFixture(t, { services, waitTimeoutMs }))
})

for (const [options, warnings] of [
  [{}, 1],
  [{ groups: [] }, undefined],
] as const)
  t.test(
    `a busy group that no service lists gets ${warnings ?? 'no'} warning with ${JSON.stringify(options)}`,
    async (t) => {
      const { run, stderr } = await openFixture(t, {
        services: { shop: billingAs(options) },
        strict: false,
        waitTimeoutMs,
      })
      for (const order of ['tea', 'milk'])
        await run((broker) => broker.waitForGroup('billing').then(() => broker.produce('orders', [order])))
      t.equal(stderr().match(/belongs to service shop, give that groups: \['billing'\]/g)?.length, warnings)
    },
  )

/** Returns a service in the group billing that never commits. */
function billingAs(options: { readonly groups?: readonly string[] }) {
  return {
    start: billingWith(undefined, { autoCommit: false }).billing,
    stop: (stop: () => unknown) => stop(),
    ...options,
  }
}

t.test('a group that no service lists fails a strict test, whatever the services say', async (t) => {
  const services = { shop: billingAs({ groups: [] }) }
  const { run, fixture } = await openFixture(t, { services, strict: true, waitTimeoutMs })
  await fixture.running.waitForGroup('billing')
  t.equal(await run((broker) => broker.produce('mails', ['that it does not read'])), undefined)
  const failure = await run((broker) => broker.produce('orders', ['tea']))
  t.match(failure, { crash: /^strict: group billing outlives tests.*list it in the option services/ })
})

t.test('strict is refused where tests share their records, or if it is no boolean', async (t) => {
  await t.rejects(openFixture(t, { strict: true, between: 'nothing' }), /strict needs between: 'clear' or 'reset'/)
  await t.rejects(openFixture(t, { strict: 'yes' as never }), /strict must be true or false/)
})

t.test("with between: 'reset', a group that stops with its service fails no strict test", async (t) => {
  const services = { shop: billingAs({ groups: [] }) }
  const { run } = await openFixture(t, { services, between: 'reset', strict: true, waitTimeoutMs })
  for (const order of ['tea', 'milk'])
    t.equal(
      await run((broker) => broker.waitForGroup('billing').then(() => broker.produce('orders', [order]))),
      undefined,
    )
})
