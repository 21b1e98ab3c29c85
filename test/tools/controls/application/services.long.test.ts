// A group that the test has declared as a service fails the waits while it is gone.
import t from 'tap'
import { runCommand } from '../../../entry/cli/command.ts'
import { valuesOf } from '../setup.ts'
import { BROKEN, checked, IN_VAIN, PATIENT, SOON, startShop } from './shop.ts'

const DECLARED = { isService: true }
const goneAt = (offset: number, topic = 'orders', groupId = 'billing') => ({
  name: 'WaitTimeout',
  message: new RegExp(
    `service ${groupId} is gone: it left with offset ${offset} of ${topic}-0 \\(key "17"\\) received`,
  ),
})

for (const isCluster of [false, true]) {
  t.test(
    `a crash fails each wait that judges groups, also after clear, ${isCluster ? 'on a cluster' : 'on a broker'}`,
    async (t) => {
      const { broker, service, order, warnings } = await startShop(t, {}, isCluster)
      const [{ crashed }] = await Promise.all([service('billing', DECLARED), service('audit', { handle() {} })])
      await broker.produce('orders', BROKEN)
      await crashed
      for (let test = 0; test < 2; test++) {
        for (const groups of [undefined, [], ['audit']])
          await t.rejects(broker.waitForIdle({ ...IN_VAIN, groups, ignoreTopics: ['orders'] }), goneAt(0))
        for (const groupId of ['billing', 'audit']) await t.rejects(broker.waitForNoLag(groupId, SOON), goneAt(0))
        await t.rejects(broker.waitForGroup('billing', SOON), /it left with offset 0 of orders-0/)
        await t.rejects(broker.waitForMessages('invoices', 1, SOON), goneAt(0))
        await broker.clear()
      }
      await service('billing')
      await order()
      t.same([valuesOf(await broker.messages('invoices')), warnings()], [['paid'], ''])
    },
  )
}

t.test('a service that throws after its output fails the next test, although no wait has seen it', async (t) => {
  const { broker, service, send } = await startShop(t)
  const { crashed } = await service('billing', {
    ...DECLARED,
    handle: (value) => send('invoices', value).then(() => checked(value)),
  })
  await broker.produce('orders', BROKEN)
  await Promise.all([broker.waitForMessages('invoices', 1), crashed])
  await broker.clear()
  await broker.produce('orders', ['cancelled'])
  await t.rejects(broker.waitForIdle(IN_VAIN), goneAt(0))
})

t.test('a crash after clear has removed its record is named by the offset', async (t) => {
  const { broker, service } = await startShop(t)
  const { crashed } = await service('billing', {
    ...DECLARED,
    handle: (value) => broker.clear().then(() => checked(value)),
  })
  await broker.produce('orders', BROKEN)
  await crashed
  await t.rejects(broker.waitForIdle(IN_VAIN), /service billing is gone: it left with offset 0 of orders-0 received/)
})

t.test('a crash of the second service of a chain fails the wait', async (t) => {
  const { broker, service, send } = await startShop(t)
  await service('billing', { ...DECLARED, handle: (value) => send('invoices', value) })
  const { crashed } = await service('shipping', { ...DECLARED, topics: ['invoices'], handle: checked })
  await broker.produce('orders', [{ key: '17', value: 'broken' }])
  await crashed
  await t.rejects(broker.waitForIdle(IN_VAIN), /service shipping is gone: it left with offset 0 of invoices-0/)
})

t.test('a crash before another service starts fails the wait', async (t) => {
  const { broker, service } = await startShop(t)
  const { crashed } = await service('billing', DECLARED)
  await broker.produce('orders', BROKEN)
  await crashed
  await service('refunding', { ...DECLARED, topics: ['refunds'] })
  await t.rejects(broker.waitForIdle(IN_VAIN), goneAt(0))
})

t.test("a crash at a record of the test's own producer fails the wait", async (t) => {
  const { broker, service, send } = await startShop(t)
  const { crashed } = await service('billing', DECLARED)
  await send('orders', 'broken')
  await crashed
  await t.rejects(broker.waitForIdle(IN_VAIN), /service billing is gone: it left with offset 0 of orders-0/)
})

t.test('a service that commits the failed record as it closes fails the wait', async (t) => {
  const { broker, service } = await startShop(t)
  const { consumer, handled } = await service('billing', { ...DECLARED, handle() {} })
  await broker.produce('orders', BROKEN)
  await handled
  await consumer.disconnect()
  await t.rejects(broker.waitForIdle(IN_VAIN), /is gone: it left after offset 0 of orders-0 \(key "17"\)/)
})

t.test('a process that dies is gone before and after its session ends', async (t) => {
  const { broker, dyingService } = await startShop(t)
  const program = await dyingService(true)
  await broker.produce('orders', BROKEN)
  await program.exited
  await t.rejects(broker.waitForIdle(IN_VAIN), goneAt(0))
  for (const passed of ['1s', '1m'] as const) {
    await broker.clear()
    await broker.clock.advance(passed)
    await t.rejects(broker.waitForIdle(IN_VAIN), goneAt(0))
  }
})

t.test('a wait outlasts the restart of a service, and the end of its session', async (t) => {
  const { broker, service, order } = await startShop(t)
  await (await service('billing', DECLARED)).consumer.disconnect()
  const first = order('first')
  await service('billing', { isNamed: false })
  await first
  await broker.clock.advance('1h')
  await order('second')
  // The removed member may handle the record too, and cannot commit it.
  t.same([...new Set(valuesOf(await broker.messages('invoices')))], ['first', 'second'])
})

t.test('a service is not gone while one of its members runs', async (t) => {
  const { broker, service, order } = await startShop(t)
  const [{ consumer }] = await Promise.all([service('billing', DECLARED), service('billing')])
  await consumer.disconnect()
  await broker.waitForGroup('billing', PATIENT)
  await t.resolves(order())
})

t.test('the command line declares and excuses a service, and reset ends the declaration', async (t) => {
  const { broker, service } = await startShop(t, { controls: 0 })
  const control = (...words: string[]) => runCommand(['control', ...words, '--at', `${broker.controlsUrl}`])
  for (const end of [() => control('expect-stop', 'billing'), () => broker.reset()]) {
    const { consumer } = await service('billing', { isNamed: false })
    await control('wait-for-group', 'billing', '--service')
    await consumer.disconnect()
    await t.rejects(broker.waitForIdle(IN_VAIN), /service billing is gone: it has left, and has not come back/)
    await end()
    await t.resolves(broker.waitForIdle())
  }
  await t.rejects(broker.waitForGroup('billing', { service: 'yes' as never }), /service must be true or false/)
  await t.rejects(broker.expectStop({ groupId: 'billing' } as never), /a group id is a string/)
})
