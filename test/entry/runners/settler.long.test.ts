import assert from 'node:assert/strict'
import t from 'tap'
import { type RunningCluster, startCluster } from '../../../src/index.ts'
import { clientOf, QUICK, valuesOf } from '../../tools/controls/setup.ts'
import { type Body, billingWith, openFixture, PATIENT } from './setup.ts'

/** The fixture then waits for its least time, and only warns. */
const SOON = { waitTimeoutMs: 1, strict: false }

const getsInvoice: Body = async (broker) => {
  await broker.produce('orders', ['paid'])
  assert.deepEqual(valuesOf(await broker.waitForMessages('invoices', 1, PATIENT)), ['paid'])
}

t.test('a service that commits seconds after its handler is awaited, and its setting is named once', async (t) => {
  let handled = 0
  const commit = () => consumers[0]!.commitOffsets([{ topic: 'orders', partition: 0, offset: String(++handled) }])
  const { billing, consumers } = billingWith(() => void setTimeout(commit, 5000), { autoCommit: false })
  const { run, stderr } = await openFixture(t, { services: { billing }, waitTimeoutMs: 60_000 })
  t.same([await run(getsInvoice), await run(getsInvoice)], [undefined, undefined])
  t.same([handled, consumers.length, stderr().match(/"a title".*leave autoCommit on/g)?.length], [2, 1, 1])
})

t.test('a service that never commits is awaited once, and not replaced', async (t) => {
  const { billing, consumers } = billingWith(undefined, { autoCommit: false })
  const { run, stderr } = await openFixture(t, { services: { billing }, ...SOON })
  t.same([await run(getsInvoice), await run(getsInvoice)], [undefined, undefined])
  t.same([consumers.length, stderr().match(/no longer waits for service billing.*between: 'reset'/g)?.length], [1, 1])
})

t.test('a service whose handler hangs at its first record is replaced, and a warning names the test', async (t) => {
  let release = (): void => {}
  const hanging = new Promise<void>((resolve) => {
    release = resolve
  })
  const { billing, consumers } = billingWith((value) => value === 'hangs' && hanging)
  const { run, stderr } = await openFixture(t, { services: { billing }, ...SOON })
  t.equal(await run((broker) => broker.produce('orders', ['hangs'])), undefined)
  t.match(
    stderr(),
    /billing has not finished the records of the test "a title" in time, and is replaced.*between: 'reset'/,
  )
  t.same([await run(getsInvoice), consumers.length], [undefined, 2])
  release()
  await consumers[0]!.disconnect()
})

t.test('a service that stays one offset behind is awaited only twice', async (t) => {
  let offset = 0
  const commit = () => consumers.at(-1)!.commitOffsets([{ topic: 'orders', partition: 0, offset: `${offset++}` }])
  const { billing, consumers } = billingWith(undefined, { autoCommit: false })
  const { run, stderr } = await openFixture(t, { services: { billing }, ...SOON })
  for (let count = 0; count < 4; count++)
    t.equal(await run((broker, services) => Promise.resolve(getsInvoice(broker, services)).then(commit)), undefined)
  t.ok(consumers.length <= 3)
  t.equal(stderr().match(/no longer waits for service billing/g)?.length, 1)
})

t.test('a seed is not awaited, outlasts a plain test that only reads, and is removed with one warning', async (t) => {
  const topics = { orders: { seed: ['tea'] }, invoices: 1 }
  const { run, stderr } = await openFixture(t, {
    topics,
    between: 'clear',
    services: { billing: billingWith().billing },
  })
  const counts: number[] = []
  for (const isPlain of [true, false, false, false])
    await run(async (broker) => counts.push((await broker.messages('orders')).length), { isPlain })
  t.same(counts, [1, 1, 0, 0])
  t.match(stderr(), /^.*removed the seed of orders: without the option between.*\n$/)
})

t.test('start() replaces a service after a crash that the test expects', async (t) => {
  const { billing, consumers } = billingWith()
  const { run } = await openFixture(t, { services: { billing } })
  const failure = await run(async (broker, services) => {
    await broker.expectStop('billing')
    await consumers[0]!.disconnect()
    await services.billing!.start()
    await getsInvoice(broker, services)
  })
  t.same([failure, consumers.length], [undefined, 2])
})

t.test('the test after the loss of a node finds its service ready, also if the node was back before', async (t) => {
  // The default of kafkajs. With our 10 ms, a slow start of the node outlasts the consumer's retries. It then joins as a
  // new member, and waits 30 s for the session of the old one.
  const { billing, consumers } = billingWith(undefined, { retry: { initialRetryTime: 300 } })
  const options = { services: { billing }, waitTimeoutMs: 60_000 }
  const { run, fixture } = await openFixture(t, options, { name: 'cluster', start: startCluster })
  const cluster = fixture.running as RunningCluster
  for (const id of [1, 2, 3]) {
    const node = cluster.node(id)
    t.equal(await run(() => node.kill().then(() => (id === 3 ? node.start() : undefined))), undefined)
    t.same([await run(getsInvoice), consumers.length], [undefined, 1])
  }
})

t.test('a service that does not fetch after the loss of a node is replaced, and its member is removed', async (t) => {
  const { billing, consumers } = billingWith()
  const sizes: number[] = []
  const start = async (cluster: RunningCluster) => {
    const admin = clientOf(cluster).admin()
    sizes.push((await admin.describeGroups(['billing']).finally(admin.disconnect)).groups[0]!.members.length)
    const stop = await billing(cluster)
    t.teardown(stop)
    return async () => {
      cluster.faults.error('LeaveGroup', 'NOT_COORDINATOR', { times: 1 })
      await consumers.at(-1)!.stop()
    }
  }
  const options = { services: { billing: start as never }, waitTimeoutMs: 60_000 }
  const { run, fixture } = await openFixture(t, options, { name: 'cluster', start: startCluster })
  consumers[0]!.pause([{ topic: 'orders' }])
  await run(() => (fixture.running as RunningCluster).node(3).kill())
  t.same([await run(getsInvoice), sizes], [undefined, [0, 0]])
})

t.test('40 tests that only expect a wrong value get no cause, beside a group without topics', async (t) => {
  const emitter = async (broker: { bootstrapServers: string }) => {
    const consumer = clientOf(broker).consumer({ groupId: 'emitter', ...QUICK })
    await consumer.run({ eachMessage: async () => {} })
    return () => consumer.disconnect()
  }
  const { run } = await openFixture(t, { services: { billing: billingWith().billing, emitter } })
  for (let test = 0; test < 40; test++) {
    const failure = await run(async (broker, services) => {
      if (test % 2 === 1) await broker.produce('mails', ['that no group reads'])
      await getsInvoice(broker, services)
      assert.fail('a wrong value')
    })
    t.match(failure?.report, /^What the broker saw .*\nTopics:/)
  }
})

t.test('a plain test that misses the records of the plain test before it is told why', async (t) => {
  const { run, stderr } = await openFixture(t, {})
  const fail = () => Promise.reject(new Error('no records'))
  await run(fail, { isPlain: true })
  t.notMatch(stderr(), /has emptied/)
  await run((broker) => broker.produce('orders', ['tea']), { isPlain: true })
  await run(fail, { isPlain: true })
  t.match(stderr(), /has emptied the topics before the test "a title".*between: 'nothing'/)
})

t.test('inside a plain test, each test gets what its own hook has written', async (t) => {
  const { fixture, run } = await openFixture(t, {})
  const endParent = await fixture.enter()
  for (const value of ['tea', 'milk']) {
    const end = await fixture.enter()
    await fixture.running.produce('orders', [value])
    await run(async (broker) => t.match(await broker.messages('orders'), [{ value }]))
    await end(false)
  }
  await endParent(false)
})
