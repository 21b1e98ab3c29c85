// A consumer that leaves on purpose fails no wait. Earlier releases pass these tests too.
import t from 'tap'
import { valuesOf } from '../setup.ts'
import { BROKEN, startShop } from './shop.ts'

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
      if (autoCommit || !isNamed) t.equal(warnings(), '')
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
    const { broker, service, order } = await startShop(t)
    const { crashed } = await service('billing')
    await broker.produce('orders', BROKEN)
    await crashed
    await broker[control]()
    await t.resolves(order())
  })
}
