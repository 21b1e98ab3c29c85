import t, { type Test } from 'tap'
import { attach } from '../../../src/entry/runners/failures.ts'
import { Fixture, type Options } from '../../../src/entry/runners/fixture.ts'
import type { ServiceControls } from '../../../src/entry/runners/fixture-types.ts'
import { type RunningBroker, startBroker } from '../../../src/index.ts'
import { clientOf, QUICK, valuesOf } from '../../tools/controls/setup.ts'
import { until } from '../../until.ts'

type Body = (broker: RunningBroker, services: Record<string, ServiceControls>) => unknown

/** Opens a fixture with the service billing, whose handler fails as the value of an order says. */
async function open(t: Test, { retries = 20, ...options }: Options & { retries?: number } = {}) {
  t.capture(process.stderr, 'write', () => true)
  const log: string[] = []
  let hasFailedOnce = false
  const billing = async (broker: { bootstrapServers: string }) => {
    log.push('start')
    const kafka = clientOf(broker, 'billing')
    const [consumer, producer] = [
      kafka.consumer({
        groupId: 'billing',
        ...QUICK,
        retry: { initialRetryTime: 200, retries, maxRetryTime: 400 },
      }),
      kafka.producer(),
    ]
    await Promise.all([producer.connect(), consumer.subscribe({ topic: 'orders' })])
    await consumer.run({
      async eachMessage({ message }) {
        const value = String(message.value)
        if (value === 'retries') throw new Error(value)
        if (value === 'fails once' && !hasFailedOnce) {
          hasFailedOnce = true
          throw new Error(value)
        }
        await producer.send({ topic: 'invoices', messages: [{ value }] })
        if (value === 'crash') throw new TypeError(value)
      },
    })
    return () => Promise.all([consumer.disconnect(), producer.disconnect()]).then(() => log.push('stop'))
  }
  const fixture = new Fixture(
    { name: 'broker', start: startBroker },
    { topics: ['orders', 'invoices'], services: { billing }, waitTimeoutMs: 60_000, ...options },
  )
  t.teardown(() => fixture.close())
  await fixture.open()
  const run = async (body: Body, limitMs?: number) => {
    const { context, end } = await fixture.begin(() => limitMs)
    let error: Error | undefined
    try {
      await body(context.broker as RunningBroker, context.services as never)
    } catch (thrown) {
      error = thrown as Error
    }
    const verdict = await end(error !== undefined)
    return verdict && { error, ...verdict }
  }
  const nextPasses = async () => {
    const verdict = await run(async (broker) => {
      await broker.produce('orders', ['paid'])
      await broker.waitForIdle()
      t.same(valuesOf(await broker.messages('invoices')), ['paid'])
    })
    t.equal(verdict, undefined, 'the next test passes')
  }
  return { fixture, run, nextPasses, log }
}

t.test('a service runs through tests that pass, and stops before the broker', async (t) => {
  const { fixture, nextPasses, log } = await open(t)
  await nextPasses()
  await nextPasses()
  await fixture.close()
  t.same(log, ['start', 'stop'])
  t.throws(() => fixture.running, /runs only from the first hook to the last/)
})

for (const [order, report] of [
  ['crash', /Likely cause:\n +service billing is gone: it left with offset 0 of orders-0/],
  // The service uses up its retries within the limit, and its restart skips the record.
  ['retries', /Likely cause:\n.*received offset 0 of orders-0.*did not commit it, and began again at 1/],
] as const) {
  t.test(`a test without a wait fails alone if its order is "${order}"`, async (t) => {
    const { run, nextPasses, log } = await open(t)
    t.match(await run((broker) => broker.produce('orders', [order])), { crash: /^service billing has crashed/, report })
    await nextPasses()
    t.same(log, ['start', 'stop', 'start'])
  })
}

t.test('a wait for a handler that retries fails before the limit of its test, and the next test passes', async (t) => {
  // 20 retries would end just when the fixture stops the service, and kafkajs cannot be stopped during its restart.
  const { run, nextPasses } = await open(t, { retries: 1000 })
  const verdict = await run((broker) => broker.produce('orders', ['retries']).then(() => broker.waitForIdle()), 2000)
  t.match(verdict, { error: { message: /near the time limit of the test/ }, report: /Likely cause:\n.*group billing/ })
  await nextPasses()
})

t.test('no healthy service counts as crashed', async (t) => {
  const { run, nextPasses } = await open(t)
  const bodies: Record<string, Body> = {
    'its handler fails once': (broker) => broker.produce('orders', ['fails once']),
    'its session ends': (broker) => broker.clock.advance('1h'),
    'the test resets': (broker) => broker.reset(),
    'the test stops it, and resets': (broker, { billing }) => billing!.stop().then(() => broker.reset()),
    'the test stops it': (_, { billing }) => billing!.stop(),
    'the test stops and starts it': (_, { billing }) => billing!.stop().then(billing!.start),
    'the test expects its crash': (broker) =>
      broker.expectStop('billing').then(() => broker.produce('orders', ['crash'])),
    'the test leaves a fault': async (broker) => {
      const fault = broker.faults.error('Produce', 'NOT_ENOUGH_REPLICAS')
      await broker.produce('orders', ['refused'])
      await fault.hit()
    },
  }
  for (const [title, body] of Object.entries(bodies)) {
    t.equal(await run(body), undefined, title)
    await nextPasses()
  }
})

t.test('a reset in a test hides no crash, before or after it', async (t) => {
  const { run, nextPasses } = await open(t)
  const crash = async (broker: RunningBroker) => {
    await broker.waitForGroup('billing')
    await broker.produce('orders', ['crash'])
    await until(() => broker.activity.requests({ api: 'LeaveGroup' }).length > 0)
  }
  for (const body of [
    (one) => one.reset().then(() => crash(one)),
    (one) => crash(one).then(() => one.reset()),
  ] as Body[])
    t.match(await run(body), { crash: /^service billing has crashed/ })
  await nextPasses()
})

t.test('a forgotten await does not reach into the next test', async (t) => {
  const { run, nextPasses } = await open(t)
  for (let round = 0; round < 3; round++) {
    await run((broker) => void broker.topic('orders').produce([{ value: 'forgotten' }]))
    await nextPasses()
  }
  let outcome: Promise<unknown> | undefined
  await run((broker) => {
    outcome = broker.waitForMessages('invoices', 5).catch(String)
  })
  t.match(await outcome, /topic invoices has 0 of 5 records at the end of the test, which may lack an await/)
})

t.test('with reset, each test gets the seed and a new service', async (t) => {
  const { run, log } = await open(t, { topics: { orders: 1, invoices: 1, prices: { seed: ['5'] } }, between: 'reset' })
  for (let test = 0; test < 2; test++)
    await run(async (broker) => t.same(await broker.produce('prices', ['6']), [{ partition: 0, offset: 1 }]))
  t.same(log, ['start', 'stop', 'start'])
})

t.test('tests run concurrently only if nothing happens between them', async (t) => {
  const refusing = (await open(t, { services: {} })).fixture
  const first = await refusing.begin(() => undefined)
  await t.rejects(
    refusing.begin(() => undefined),
    /cannot run concurrently.* between: 'nothing'/,
  )
  await first.end(false)
  const { run, fixture } = await open(t, { services: {}, between: 'nothing' })
  await Promise.all([
    run((broker) => broker.waitForMessages('orders', 1)),
    run((broker) => broker.produce('orders', ['a'])),
  ])
  await fixture.prepare()
  t.same(valuesOf(await fixture.running.messages('orders')), ['a'])
})

t.test('a failed start leaves nothing running', async (t) => {
  for (const [second, message] of [
    [() => Promise.reject(new Error('no database')), /no database/],
    [() => undefined, /services: second must return a function that stops it/],
  ] as const) {
    const stopped: string[] = []
    const start = async () => {
      const broker = await startBroker()
      return { ...broker, stop: () => broker.stop().then(() => void stopped.push('broker')) }
    }
    const fixture = new Fixture(
      { name: 'broker', start },
      { services: { first: { start: () => {}, stop: () => stopped.push('first') }, second: second as never } },
    )
    await t.rejects(fixture.open(), message)
    await fixture.close()
    t.same(stopped, ['first', 'broker'])
  }
  const starter = { name: 'broker', start: startBroker } as const
  t.throws(() => new Fixture(starter, { between: 'never' as never }), /choose one of clear, reset, nothing/)
  t.throws(() => new Fixture(starter, { services: ['billing'] as never }), /services must map group ids to functions/)
})

t.test('the report goes into the message and the stack of an error, before its frames', async (t) => {
  const verdict = { crash: undefined, report: 'REPORT' }
  const error = new Error('wrong')
  t.ok(attach(error, verdict))
  t.match([error.message, error.stack], [/^wrong\n\nREPORT\n$/, /^Error: wrong\n\nREPORT\n\n +at /])
  t.same(
    [attach('text', verdict), attach(undefined, verdict), attach(Object.freeze(new Error()), verdict)],
    [false, false, false],
  )
})
