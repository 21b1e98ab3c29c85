import t from 'tap'
import { startBroker } from '../../../../src/index.ts'
import { startReader } from '../../../entry/runners/setup.ts'
import { clientOf } from '../setup.ts'
import { open, openWithdrawn, PASSED, services } from './setup.ts'

const STRICT = { between: 'clear', strict: true } as const
/** The end of a test then waits for its least time. */
const startImpatient = (options: object) => startBroker({ ...options, waitTimeoutMs: 1 })
const PATIENT = { timeoutMs: 60_000 }

for (const strict of [false, true])
  t.test(
    `a dead handler ${strict ? 'fails its strict test' : 'is a warning'}, and a later failure names the test`,
    async (t) => {
      const { remote, startBilling } = await open(t, startImpatient)
      let revive = (): void => {}
      const dead = new Promise<void>((resolve) => {
        revive = resolve
      })
      await startBilling((value) => value === 'dies' && dead)
      await remote.beginTest({ title: 'guilty', services, strict, ...PATIENT })
      await remote.produce('orders', ['dies'])
      const { failure, warnings } = await remote.endTest()
      t.match(strict ? failure : warnings[0], /service billing has not finished the records of the test "guilty"/)
      t.equal(strict ? warnings.length : failure, strict ? 0 : null)

      const stalled = /service billing has committed nothing since the test "guilty"/
      t.match((await remote.testSummary({ failed: true })).report, stalled)
      await t.rejects(remote.waitForMessages('invoices', 1, { timeoutMs: 1 }), stalled)
      revive()
      await remote.waitForNoLag('billing', PATIENT)
      t.notMatch(await remote.report(), stalled)
    },
  )

t.test('a service that never commits fails a strict test', async (t) => {
  const { remote, startBilling } = await open(t, startImpatient)
  await startBilling(undefined, { autoCommit: false })
  await remote.beginTest({ services, strict: true, ...PATIENT })
  await remote.produce('orders', ['tea'])
  t.match((await remote.endTest()).failure, /^strict: service billing has not finished .*reads orders without a commit/)
})

t.test('an undeclared group fails only the strict tests that give it records', async (t) => {
  const { broker, remote, stops } = await open(t)
  stops.push(await startReader(broker, 'mailer'))
  await remote.waitForGroup('mailer')
  const failureAfter = async (topic: string, options = {}) => {
    await remote.beginTest({ ...STRICT, ...options })
    await remote.produce(topic, ['tea'])
    await remote.waitForIdle({ ignoreTopics: ['invoices'] })
    return (await remote.endTest()).failure
  }
  t.equal(await failureAfter('invoices'), null)
  t.match(await failureAfter('orders'), /^strict: group mailer outlives tests.*add mailer to the services/)
  t.equal(await failureAfter('invoices'), null)
  t.equal(await failureAfter('orders', { strict: false }), null)
  t.same((await remote.testSummary()).warnings, [])
  t.equal(await failureAfter('orders', { services: ['mailer'] }), null)
})

t.test(
  'an undeclared group that is busy at the end of a test, and is there after the next, gets one warning',
  async (t) => {
    const { remote, startBilling } = await open(t)
    await startBilling(undefined, { autoCommit: false })
    await remote.waitForGroup('billing')
    for (const count of [0, 1, 0]) {
      await remote.beginTest({ between: 'clear' })
      await remote.produce('orders', ['tea'])
      const { failure, warnings } = await remote.endTest()
      t.same([failure, warnings.filter((text) => /^group billing outlives tests/.test(text)).length], [null, count])
    }
  },
)

t.test('a consumer of a test is no doubt, unless it is still there at the end of the next', async (t) => {
  const { broker, remote } = await open(t)
  const reads = async (title: string, closesInTest = false) => {
    await remote.beginTest({ title, ...STRICT })
    const stop = await startReader(broker, 'reader')
    await remote.waitForGroup('reader')
    await remote.produce('orders', ['tea'])
    if (closesInTest) await stop()
    t.same(await remote.endTest(), PASSED)
    return stop
  }
  await reads('closes it', true)
  for (const title of ['a late hook closes it', 'again']) await reads(title).then((stop) => stop())
  const stop = await reads('forgets it')
  await remote.beginTest(STRICT)
  t.match((await remote.endTest()).failure, /group reader outlives tests.*records of the test "forgets it"/)
  await stop()
})

t.test('a consumer that is opened before each test and closed after it gets no warning', async (t) => {
  const { remote, startBilling } = await open(t)
  for (const title of ['first', 'second']) {
    const stop = await startBilling(undefined, { autoCommit: false })
    await remote.waitForGroup('billing')
    await remote.beginTest({ title, between: 'clear' })
    await remote.produce('orders', ['tea'])
    t.same(await remote.endTest().finally(stop), PASSED)
  }
})

t.test('a group that one test has declared is not exempt in later ones, unless its stop is expected', async (t) => {
  const { broker, remote, stops } = await open(t)
  await remote.beginTest(STRICT)
  stops.push(await startReader(broker, 'mailer'))
  await remote.waitForGroup('mailer', { service: true })
  t.same(await remote.endTest(), PASSED)
  for (const isExcused of [false, true]) {
    await remote.beginTest(STRICT)
    await remote.produce('orders', ['tea'])
    if (isExcused) await remote.expectStop('mailer')
    t.equal(/group mailer outlives tests/.test(`${(await remote.endTest()).failure}`), !isExcused)
  }
})

t.test('a service that returns undeclared fails a strict test, unless that declares or excuses it', async (t) => {
  const { remote, startBilling } = await openWithdrawn(t)
  const failureAfter = async (act: () => unknown) => {
    await remote.beginTest(STRICT)
    const stop = await startBilling()
    await remote.waitForGroup('billing').then(act).then(stop)
    return (await remote.endTest()).failure
  }
  t.match(await failureAfter(() => {}), /^strict: group billing has joined again after expectStop/)
  t.equal(await failureAfter(() => remote.waitForGroup('billing', { service: true })), null)
  t.equal(await failureAfter(() => remote.expectStop('billing')), null)
  await remote.beginTest(STRICT)
  t.same(await remote.endTest(), PASSED)
})

t.test('the reset for an open transaction fails the next strict test, and names the one before it', async (t) => {
  const { broker, remote, stops } = await open(t)
  const producer = clientOf(broker).producer({ transactionalId: 'till' })
  stops.push(producer.disconnect)
  await producer.connect()
  await remote.beginTest({ title: 'guilty', ...STRICT })
  await (await producer.transaction()).send({ topic: 'orders', messages: [{ value: 'tea' }] })
  t.equal((await remote.endTest()).failure, null, 'a late hook may still abort it')
  await remote.beginTest(STRICT)
  t.match((await remote.endTest()).failure, /^strict: the fixture has reset .*"guilty".*transaction till is open/)
  await remote.beginTest(STRICT)
  t.equal((await remote.endTest()).failure, null)
})

t.test('a strict test that has failed keeps its own error, and gets the warning', async (t) => {
  const { broker, remote, stops } = await open(t)
  stops.push(await startReader(broker, 'mailer'))
  await remote.waitForGroup('mailer')
  await remote.beginTest(STRICT)
  await remote.produce('orders', ['tea'])
  t.match(await remote.endTest({ failed: true }), { failure: null, warnings: [/^group mailer outlives tests/] })
})
