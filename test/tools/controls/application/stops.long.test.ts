// A consumer that leaves on purpose fails no wait.
import t from 'tap'
import { valuesOf } from '../setup.ts'
import { BROKEN, IN_VAIN, PATIENT, startShop } from './shop.ts'

t.test('a test stops its service, writes, waits, and starts it again', async (t) => {
  const { broker, service, order } = await startShop(t)
  const [{ consumer }] = await Promise.all([service('billing'), service('audit', { handle() {} })])
  await order('first')
  await consumer.disconnect()
  await order('second')
  t.same(valuesOf(await broker.messages('invoices')), ['first'])
  await service('billing')
  await broker.waitForIdle()
  t.same(valuesOf(await broker.messages('invoices')), ['first', 'second'])
})

t.test('a service is stopped with records that precede its start, or that it has not fetched', async (t) => {
  const { broker, service } = await startShop(t)
  await broker.produce('refunds', ['old'])
  const { consumer, handled } = await service('billing', {
    topics: ['orders', 'refunds'],
    handle: (): void => consumer.pause([{ topic: 'orders' }]),
  })
  await broker.produce('orders', ['first'])
  await handled
  await broker.produce('orders', ['second'])
  await consumer.disconnect()
  await t.resolves(broker.waitForIdle())
  await broker.clear({ topics: ['orders'] })
  await t.resolves(broker.waitForNoLag('billing'))
})

t.test('a test stops its service, and rewinds or deletes its group', async (t) => {
  const { broker, kafka, service, order } = await startShop(t)
  const admin = kafka.admin()
  await admin.connect()
  t.teardown(() => admin.disconnect())
  const services = await Promise.all([service('billing'), service('audit')])
  await order()
  // The admin client of kafkajs also rewinds as a member.
  await services[0].consumer.commitOffsets([{ topic: 'orders', partition: 0, offset: '0' }])
  for (const { consumer } of services) await consumer.disconnect()
  await admin.deleteGroups(['audit'])
  await t.resolves(broker.waitForIdle())
})

t.test('a test opens a consumer to look at the output, with or without commits and waitForGroup', async (t) => {
  const { broker, service, order, warnings } = await startShop(t)
  await service('billing')
  for (const isNamed of [false, true]) {
    for (const autoCommit of [true, false]) {
      await broker.clear()
      const options = { topics: ['invoices'], isNamed, autoCommit, handle() {} }
      const { consumer, handled } = await service(`look-${isNamed}-${autoCommit}`, options)
      await broker.produce('orders', ['first'])
      await handled
      await consumer.disconnect()
      await order('second')
      t.same(valuesOf(await broker.messages('invoices')), ['first', 'second'])
      t.match(warnings(), autoCommit ? /^$/ : /^waitForIdle has not waited for group look-.* the option service.*$/)
    }
  }
})

t.test('a test opens its consumer of the output before it starts the service', async (t) => {
  const { broker, service } = await startShop(t)
  const { consumer, handled } = await service('look', { topics: ['invoices'], autoCommit: false, handle() {} })
  await service('billing')
  await broker.produce('orders', ['first'])
  await handled
  await consumer.disconnect()
  await t.resolves(broker.waitForIdle())
})

t.test('each test starts the service with a new group, and ends it before its commit', async (t) => {
  const { broker, service, order, warnings } = await startShop(t)
  const { consumer, handled } = await service('billing-1', { autoCommit: false })
  await broker.produce('orders', ['first'])
  await handled
  await consumer.disconnect()
  await broker.clear()
  await service('billing-2')
  await order('second')
  t.same([valuesOf(await broker.messages('invoices')), warnings()], [['second'], ''])
})

for (const control of ['clear', 'reset'] as const) {
  t.test(`a crash that a test has expected fails no wait after ${control}`, async (t) => {
    const { broker, service, sendOrder } = await startShop(t)
    const { crashed } = await service('billing')
    await broker.produce('orders', BROKEN)
    await crashed
    await broker[control]()
    await t.resolves(sendOrder())
  })
}

t.test('a test takes the first of three events with a consumer of its own', async (t) => {
  const { broker, service, send } = await startShop(t)
  for (const hasService of [false, true]) {
    if (hasService) await service('billing')
    const topic = hasService ? 'invoices' : 'refunds'
    const { consumer, handled } = await service(`look-${topic}`, { topics: [topic], autoCommit: false, handle() {} })
    for (const value of ['a', 'b', 'c']) await send(hasService ? 'orders' : topic, value)
    await handled
    await consumer.disconnect()
    await t.resolves(broker.waitForIdle())
  }
})

t.test('a reader without commits opens before clear, and leaves in a later test', async (t) => {
  const { broker, service, order } = await startShop(t)
  await service('billing')
  const { consumer, handled } = await service('look', { topics: ['invoices'], autoCommit: false, handle() {} })
  await broker.waitForIdle()
  await broker.clear()
  await broker.produce('orders', ['first'])
  await handled
  await consumer.disconnect()
  await t.resolves(order('second'))
})

for (const [who, autoCommit] of [
  ['stops its service within a batch', true],
  ['has a cache loader that reads without commits and leaves', false],
] as const) {
  t.test(`a test with another service and other topics follows one that ${who}`, async (t) => {
    const { broker, service, stopsWithinBatch } = await startShop(t)
    await stopsWithinBatch({ autoCommit })
    await service('refunding', { topics: ['refunds'] })
    await broker.produce('refunds', ['a'])
    await broker.waitForIdle(PATIENT)
    t.same(valuesOf(await broker.messages('invoices')), ['a'])
  })
}

for (const next of ['clear', 'another service'] as const) {
  t.test(`a process that was killed before its commit fails no wait after ${next}`, async (t) => {
    const { broker, service, dyingService, order, sendOrder } = await startShop(t)
    const program = await dyingService()
    await broker.produce('orders', BROKEN)
    await program.exited
    await t.rejects(broker.waitForIdle(IN_VAIN), /group billing/)
    await (next === 'clear' ? broker.clear() : service('billing-2'))
    await t.resolves(next === 'clear' ? sendOrder() : order())
  })
}

t.test('an application without a group waits with an empty list of groups, for its writes alone', async (t) => {
  const { broker, service, send, warnings } = await startShop(t, { controls: 0 })
  await service('look', { topics: ['invoices'], autoCommit: false, handle() {} })
  const fault = broker.faults.error('Produce', 'NOT_ENOUGH_REPLICAS', { times: 1 })
  const sent = send('invoices', 'a')
  await fault.hit()
  await broker.waitForIdle({ groups: [] })
  t.same([valuesOf(await broker.messages('invoices')), warnings()], [['a'], ''])
  t.equal((await fetch(`${broker.controlsUrl}/idle?groups=`)).status, 200)
  await sent
})

for (const isService of [false, true]) {
  const group = isService ? 'a service' : 'a named group'

  t.test(`a stop of ${group} within a batch equals a crash, until the test expects it`, async (t) => {
    const { broker, stopsWithinBatch, warnings } = await startShop(t)
    await stopsWithinBatch({ isService })
    await t.rejects(broker.waitForIdle(IN_VAIN), /it left with offset 1 of orders-0 .* call expectStop for billing/)
    await broker.expectStop('billing')
    await broker.waitForIdle(PATIENT)
    t.equal(warnings(), '')
  })

  t.test(`an expected crash of ${group} fails no wait, but the next one after its restart does`, async (t) => {
    const { broker, service, order } = await startShop(t)
    await service('billing', { isService })
    await broker.expectStop('billing')
    await t.resolves(order('broken'))
    await broker.clear()
    await t.resolves(order())
    await broker.clear()
    const { crashed } = await service('billing')
    await broker.produce('orders', BROKEN)
    await crashed
    await t.rejects(broker.waitForIdle(IN_VAIN), /billing.* it left with offset 2 of orders-0/)
  })

  t.test(`an expected death of the process of ${group} fails no wait`, async (t) => {
    const { broker, dyingService, order } = await startShop(t)
    await dyingService(isService)
    await broker.expectStop('billing')
    await t.resolves(order('broken'))
  })
}
