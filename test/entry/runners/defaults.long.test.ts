// A wrong test fails without any option, and the user whom a default could hurt has a way on.
import { join } from 'node:path'
import t from 'tap'
import { Fixture } from '../../../src/entry/runners/fixture.ts'
import { connect, type Running, startBroker, startCluster } from '../../../src/index.ts'
import { QUICK, start, valuesOf } from '../../tools/controls/setup.ts'
import { type Body, BROKER, billingWith, openFixture, PATIENT } from './setup.ts'

const SOON = { waitTimeoutMs: 1 }
const DUMP = 'test/fixtures/dump-format-1'
const SEEDED = { orders: 1, invoices: 1, prices: { seed: ['tea'] } }

const order =
  (value: string): Body =>
  async (broker) => {
    await broker.produce('orders', [value])
    await broker.waitForMessages('invoices', 1, PATIENT)
  }

/** Each of these waits 7 seconds for a commit. */
t.test('a service that hangs or never commits', async (t) => {
  t.jobs = 5
  const hanging = () => {
    let release = () => {}
    const gate = new Promise<void>((resolve) => {
      release = resolve
    })
    const { billing } = billingWith((value) => value === 'second' && gate)
    return async (broker: Running) => {
      const stop = await billing(broker)
      return () => Promise.all([release(), stop()])
    }
  }
  const twoOrders: Body = async (broker, services) => {
    await order('first')(broker, services)
    await broker.produce('orders', ['second'])
  }
  const judge = async (options: object, body: Body) => {
    const fixture = new Fixture(BROKER, { topics: ['orders', 'invoices'], logLevel: 'error', ...SOON, ...options })
    const { end } = await fixture.begin(() => 0)
    await body(fixture.running, {})
    return (await end(false, 'a title'))?.crash
  }
  const services = () => ({ billing: billingWith(undefined, { autoCommit: false }).billing })

  t.test('fails its test', async (t) => {
    t.match(await judge({ services: { billing: hanging() } }, twoOrders), /^strict: service billing has not finished/)
  })
  t.test('fails its test also if seeds make the fixture reset', async (t) => {
    t.match(await judge({ topics: SEEDED, services: { billing: hanging() } }, twoOrders), /has not finished/)
  })
  t.test('is told of both options', async (t) => {
    t.match(
      await judge({ services: services() }, order('a')),
      /with between: 'reset', or accept this with strict: false/,
    )
  })
  t.test('passes with either option', async (t) => {
    const options = [{ strict: false }, { between: 'reset' }, { between: 'nothing' }]
    const failures = await Promise.all(options.map((one) => judge({ services: services(), ...one }, order('a'))))
    t.same(failures, [undefined, undefined, undefined])
  })
  t.test('fails a test of another language too', async (t) => {
    const { broker } = await start(t, ['orders', 'invoices'], { controls: 0, logLevel: 'error', ...SOON })
    const remote = connect(broker.controlsUrl)
    const stop = await hanging()(broker)
    await remote.beginTest({ services: ['billing'] })
    await twoOrders(broker, {})
    t.match((await remote.endTest()).failure, /^strict: service billing has not finished.*strict set to false/)
    await stop()
  })
})

t.test('waitForIdle does not resolve while no group reads the record of the test', async (t) => {
  t.capture(process.stderr, 'write', () => true)
  const { broker, kafka } = await start(t, ['orders', 'invoices'])
  const briefly = { timeoutMs: 300, quietMs: 0 }
  const producer = kafka.producer()
  await producer.connect()
  await producer.send({ topic: 'invoices', messages: [{ value: 'a' }] }).finally(() => producer.disconnect())
  await t.resolves(broker.waitForIdle(PATIENT), 'a service that only produces')

  for (const remedy of [{ groups: [] }, { ignoreTopics: ['orders'] }]) {
    await broker.produce('orders', [{ key: 'k', value: 'a' }])
    await t.rejects(
      broker.waitForIdle(briefly),
      /no group reads orders, so offset 0 of orders-0 \(key "k"\) is unread.*groups: \[\]/,
    )
    await t.resolves(broker.waitForIdle({ ...PATIENT, ...remedy }))
  }

  await broker.produce('orders', ['late'])
  const idle = broker.waitForIdle(PATIENT)
  const [consumer, handled] = [kafka.consumer({ groupId: 'billing', ...QUICK }), [] as string[]]
  await consumer.subscribe({ topic: 'orders', fromBeginning: true })
  await consumer.run({ eachMessage: async ({ message }) => void handled.push(String(message.value)) })
  await idle
  t.equal(handled.at(-1), 'late', 'a service that joins late is awaited')
  await consumer.disconnect()
  await t.resolves(broker.waitForIdle(PATIENT), 'a group has read the records, and has left')
  await broker.produce('orders', ['after'])
  await t.rejects(broker.waitForIdle(briefly), /group billing has left/)
  await broker.expectStop('billing')
  await t.resolves(broker.waitForIdle(PATIENT))
})

t.test('beside a service, only a strict test waits for a topic that no client touches', async (t) => {
  const unread: Body = async (broker) => {
    await broker.produce('mails', ['a'])
    await broker.waitForIdle({ timeoutMs: 2000, quietMs: 0 })
  }
  for (const strict of [undefined, false])
    await t.test(`strict: ${strict}`, async (t) => {
      const { run } = await openFixture(t, {
        services: { billing: billingWith().billing },
        ...(strict === false && { strict }),
      })
      t.match(
        (await run(unread))?.error?.message ?? 'passes',
        (strict ?? true) ? /no group reads mails.*list mails in ignoreTopics/ : 'passes',
      )
      const preparesOutput: Body = async (broker) => {
        await broker.produce('invoices', ['earlier'])
        await broker.produce('orders', ['a'])
        await broker.waitForIdle(PATIENT)
      }
      t.equal(await run(preparesOutput), undefined)
    })
})

t.test('each test begins with the seeds', async (t) => {
  const seen: Body = async (broker, services) => {
    t.same(valuesOf(await broker.messages('prices')), ['tea'])
    t.same(await broker.messages('invoices'), [])
    await order('a')(broker, services)
  }
  for (const [title, instances, serviceOf] of [
    ['and a new instance of a service', 3, (start: (broker: Running) => unknown) => start],
    [
      'beside a service that cannot be restarted',
      1,
      (start: (broker: Running) => unknown) => ({ start, groups: ['billing'] }),
    ],
  ] as const)
    await t.test(title, async (t) => {
      const { billing, consumers } = billingWith()
      const stops: (() => unknown)[] = []
      t.teardown(() => Promise.all(stops.map((stop) => stop())))
      const started = async (broker: Running) => {
        stops.push(await billing(broker))
        return instances > 1 ? stops.pop() : {}
      }
      const { run, stderr } = await openFixture(t, {
        topics: SEEDED,
        services: { billing: serviceOf(started) as never },
      })
      for (const _ of [1, 2, 3]) t.equal(await run(seen), undefined)
      t.same([consumers.length, stderr()], [instances, ''])
      await stops.pop()?.()
    })
  await t.test('in another language, whose service keeps running', async (t) => {
    const { broker } = await start(t, SEEDED, { controls: 0 })
    const remote = connect(broker.controlsUrl)
    const stop = await billingWith().billing(broker)
    for (const _ of [1, 2]) {
      await remote.beginTest({ services: ['billing'] })
      await seen(broker, {})
      t.match(await remote.endTest(), { failure: null, warnings: [] })
    }
    await stop()
  })
})

t.test('each test begins with the records of load, unless it asks for a clear', async (t) => {
  for (const between of [undefined, 'clear'] as const)
    await t.test(`between: ${between}`, async (t) => {
      const { run, stderr } = await openFixture(t, { topics: [], load: DUMP, ...(between && { between }) })
      const counts: number[] = []
      for (const _ of [1, 2]) await run(async (broker) => counts.push((await broker.messages('orders')).length))
      t.ok(counts[0]! > 0)
      t.equal(counts[1], between ? 0 : counts[0])
      t.equal(stderr().includes('has removed the records of load'), between !== undefined)
    })
})

for (const [name, startIt] of [
  ['broker', startBroker],
  ['cluster', startCluster],
] as const)
  t.test(`the fixture of a ${name} refuses a directory with records, unless a fixture has created it`, async (t) => {
    const folder = t.testdir()
    const [own, scratch] = [join(folder, 'own'), join(folder, 'scratch')]
    const runOn = async (dataDir: string, options = {}) => {
      const fixture = new Fixture({ name, start: startIt }, { dataDir, topics: ['orders'], ...options })
      await fixture.open().finally(() => fixture.close())
    }
    await runWith(startIt({ dataDir: own }), (running) => running.produce('notes', ['mine']))
    await t.rejects(runOn(own), /the data directory .*own.* has records, and no fixture has created it/)
    await t.resolves(runOn(own, { between: 'nothing' }))
    await runWith(startIt({ dataDir: own, controls: 0 }), async (running) => {
      await t.rejects(connect(running.controlsUrl).beginTest(), /has records/)
      t.same(valuesOf(await running.messages('notes')), ['mine'])
    })
    for (const _ of [1, 2]) await t.resolves(runOn(scratch, { topics: { orders: { seed: ['a'] } } }))
  })

async function runWith(starting: Promise<Running>, use: (running: Running) => Promise<unknown>): Promise<void> {
  const running = await starting
  await use(running).finally(running.stop)
}
