import { setTimeout as work } from 'node:timers/promises'
import t from 'tap'
import { startCluster } from '../../../../src/index.ts'
import { PATIENT } from '../../../entry/runners/setup.ts'
import { valuesOf } from '../setup.ts'
import { open, openWithdrawn, PASSED, services } from './setup.ts'

t.test('a test gets no output of the test before it, or of what was written between them', async (t) => {
  const { remote, startBilling } = await open(t)
  await startBilling(() => work(200))
  for (const isBetween of [false, true, false]) {
    await remote.beginTest({ services })
    await remote.waitForIdle()
    t.same(await remote.messages('invoices'), [])
    await remote.produce('orders', ['tea', 'milk'])
    t.match(await remote.endTest(), { failure: null, needsRestart: false, report: null })
    t.same(valuesOf(await remote.messages('invoices')), ['tea', 'milk'])
    if (isBetween) await remote.produce('orders', ['salt', 'rice'])
  }
})

t.test('a crash fails its test, which later tests name until the service runs again', async (t) => {
  const { remote, startBilling } = await open(t)
  await startBilling((value) => Promise.reject(new TypeError(value)))
  await remote.beginTest({ title: 'guilty', services })
  await remote.produce('orders', ['broken'])
  t.match(await remote.endTest(), {
    failure: /^service billing has crashed during this test/,
    crashed: services,
    needsRestart: true,
    report: /service billing is gone: it left with offset 0 of orders-0/,
  })
  for (const title of ['second', 'third'])
    await t.rejects(
      remote.beginTest({ title }),
      /billing has crashed during the test "guilty", and has not been started/,
    )
  await remote.expectStop('billing')
  await t.rejects(remote.beginTest({ services, timeoutMs: 50 }), /"guilty": group billing/, 'a listed one is awaited')
  await startBilling()
  await remote.waitForGroup('billing')
  await remote.beginTest()
  t.same(await remote.endTest(), PASSED)
})

t.test('a service that a test has stopped on purpose is awaited once', async (t) => {
  const { remote, startBilling } = await open(t)
  const stop = await startBilling()
  await remote.beginTest({ title: 'stops', services })
  await remote.expectStop('billing').then(stop)
  t.same(await remote.endTest(), { ...PASSED, needsRestart: true })
  await t.rejects(remote.beginTest({ timeoutMs: 50 }), /was stopped during the test "stops": group billing/)
  await t.rejects(remote.beginTest(), /was stopped during the test "stops", and has not been started again/)
  await remote.expectStop('billing')
  await t.resolves(remote.beginTest(), 'it can still be withdrawn')
})

t.test('a service that is stopped on purpose between two tests is no longer awaited', async (t) => {
  const { remote } = await openWithdrawn(t)
  await remote.beginTest({ timeoutMs: 50 })
  t.same(await remote.endTest(), PASSED)
})

t.test('a withdrawn service is judged again once it runs between two tests', async (t) => {
  const { remote, startBilling } = await openWithdrawn(t)

  await remote.beginTest({ title: 'has its own consumer in the group' })
  const stopOwn = await startBilling()
  await remote.waitForGroup('billing', { service: true }).then(stopOwn)
  await remote.endTest()
  await remote.beginTest({ timeoutMs: 50 })
  await startBilling((value) => Promise.reject(new TypeError(value)))
  await remote.waitForGroup('billing')
  await remote.endTest()

  await remote.beginTest()
  await remote.produce('orders', ['broken'])
  t.same((await remote.endTest()).crashed, services)
})

t.test('another consumer in the group of a withdrawn service gets one warning, and fails no later test', async (t) => {
  const { remote, startBilling } = await openWithdrawn(t)
  await remote.beginTest()
  const stopOther = await startBilling()
  await remote.waitForGroup('billing')
  t.match((await remote.endTest()).warnings, [/^group billing has joined again after expectStop/])
  await remote.beginTest()
  t.same(await remote.endTest(), PASSED)
  await stopOther()
  await remote.beginTest({ timeoutMs: 50 })
  t.same(await remote.endTest(), PASSED)

  const stopDeclared = await startBilling()
  await remote.waitForGroup('billing', { service: true }).then(stopDeclared)
  await t.rejects(remote.beginTest({ timeoutMs: 50 }), /billing was not ready/, 'a declaration ends the withdrawal')
})

t.test('a consumer whose stop is expected does not bring back a withdrawn service', async (t) => {
  const { remote, startBilling } = await openWithdrawn(t)
  await remote.beginTest()
  const stopOther = await startBilling()
  await remote.waitForGroup('billing')
  await remote.expectStop('billing')
  await remote.endTest()
  await remote.beginTest().then(stopOther)
  t.match(await remote.endTest(), { ...PASSED, warnings: [/begins with a reset/] })
})

t.test('a returned service counts after a test has declared it, or has excused it in vain', async (t) => {
  const { remote, startBilling } = await openWithdrawn(t)
  await remote.beginTest()
  await startBilling((value) => Promise.reject(new TypeError(value)))
  await remote.waitForGroup('billing', { service: true })
  await remote.endTest()
  await remote.beginTest()
  await remote.expectStop('billing')
  t.match(await remote.endTest(), { needsRestart: true })
  await remote.beginTest()
  await remote.produce('orders', ['broken'])
  t.same((await remote.endTest()).crashed, services)
})

t.test('a withdrawn service that keeps running stays withdrawn', async (t) => {
  const { remote, startBilling } = await open(t)
  const stop = await startBilling()
  await remote.beginTest({ services })
  await remote.endTest()
  await remote.expectStop('billing')
  for (const act of [() => {}, stop]) {
    await remote.beginTest()
    await remote.waitForGroup('billing').then(act)
    const end = await remote.endTest()
    t.same({ ...end, warnings: end.warnings.filter((text) => !text.includes('begins with a reset')) }, PASSED)
  }
})

t.test('without services a test begins with a reset, also after one that has declared its own', async (t) => {
  const { remote, startBilling } = await open(t)
  for (const title of ['first', 'second']) {
    await remote.beginTest({ title })
    await t.rejects(remote.beginTest(), new RegExp(`the test "${title}" has not ended`))
    t.same(await remote.produce('orders', ['tea']), [{ partition: 0, offset: 0 }])
    const stop = await startBilling()
    await remote.waitForGroup('billing', { service: true }).then(stop)
    t.same(await remote.endTest(), PASSED)
  }
})

t.test('the test after the loss of a node finds all nodes and its service ready', async (t) => {
  const { remote, startBilling } = await open(t, startCluster)
  await startBilling()
  await remote.beginTest({ services })
  await remote.node((await remote.waitForPartition('orders', 0)).leader).kill()
  t.match(await remote.endTest(), { failure: null, needsRestart: false })
  await remote.beginTest()
  t.ok((await remote.nodes()).every(({ isRunning }) => isRunning))
  await remote.produce('orders', ['tea'])
  t.same(valuesOf(await remote.waitForMessages('invoices', 1, PATIENT)), ['tea'])
  await remote.endTest()
})

t.test('each warning is returned once, and only a failed test that has used the broker gets a report', async (t) => {
  const { remote } = await open(t)
  const nothing = { warnings: [], report: null }
  t.same(await remote.testSummary({ failed: true }), nothing)
  await remote.faults.error('Produce', 'NOT_ENOUGH_REPLICAS')
  t.match(await remote.endTest(), { warnings: [/^no request hit a fault: .*NOT_ENOUGH_REPLICAS/], report: null })
  for (const use of [
    () => remote.produce('orders', ['tea']),
    () => t.rejects(remote.waitForMessages('invoices', 1, { timeoutMs: 1 })),
  ]) {
    t.same(await remote.testSummary({ failed: true }), nothing)
    await use()
    t.match(await remote.testSummary({ failed: true }), { report: /orders: 1 record/ })
    t.same(await remote.testSummary(), nothing)
  }
})

t.test('clear() does not wait for a declared service, and warns once if that is busy', async (t) => {
  const { remote, startBilling } = await open(t)
  let release = (): void => {}
  const held = new Promise<void>((resolve) => {
    release = resolve
  })
  await remote.produce('orders', ['from before its start'])
  await startBilling(() => held)
  await remote.waitForGroup('billing', { service: true })
  for (const warnings of [[], [/^service billing has unfinished records at clear\(\).*use\(\) in Python/], []]) {
    await remote.clear()
    t.match(await remote.testSummary(), { warnings })
    await remote.produce('orders', ['tea'])
  }
  release()
})

t.test('without a registry, the format decoded parses JSON', async (t) => {
  const { broker } = await open(t)
  const read = async () => (await fetch(`${broker.controlsUrl}/topics/orders/messages?format=decoded`)).json()
  await broker.produce('orders', [{ key: '17', value: { cents: 5 } }, { value: null }])
  t.match(await read(), [{ key: '17', value: { cents: 5 } }, { value: null }])
  await broker.produce('orders', ['tea'])
  t.same(await read(), { error: 'the value at offset 2 of orders-0 is not JSON: "tea"' })
})
