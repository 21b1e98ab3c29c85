// Crashes of groups that the test has not declared as services.
import t from 'tap'
import { valuesOf } from '../setup.ts'
import { BROKEN, checked, IN_VAIN, SOON, startShop } from './shop.ts'

const leftAt = (offset: number, topic = 'orders') => ({
  name: 'WaitTimeout',
  message: new RegExp(`group billing .*: it left with offset ${offset} of ${topic}-0 \\(key "17"\\) received and not`),
})

for (const [where, config, isCluster] of [
  ['on a broker', {}, false],
  ['without traffic in the journal', { 'odradek.journal.traffic.enable': false }, false],
  ['on a cluster', {}, true],
] as const) {
  t.test(`a crash at the first record fails every wait for its group until clear, ${where}`, async (t) => {
    const { broker, service, order, sendOrder, warnings } = await startShop(t, { config }, isCluster)
    await broker.produce('orders', ['before its start'])
    const { crashed } = await service('billing')
    await broker.produce('orders', BROKEN)
    await crashed
    await t.rejects(broker.waitForIdle(IN_VAIN), leftAt(1))
    await t.rejects(broker.waitForIdle({ ...SOON, groups: ['billing'] }), leftAt(1))
    await t.rejects(broker.waitForNoLag('billing', SOON), leftAt(1))
    await t.rejects(broker.waitForNoLag('billing', { ...SOON, topics: ['orders'] }), leftAt(1))
    await t.rejects(broker.waitForGroup('billing', SOON), leftAt(1))

    await t.rejects(broker.waitForMessages('invoices', 1, SOON), /Group billing has left, and no longer reads orders/)

    await broker.clear()
    await t.resolves(sendOrder(), 'whatever the earlier waits have seen')
    t.match(warnings(), /^waitForIdle has checked no group.*$/)

    await broker.clear()
    await service('billing')
    await order()
    t.same([valuesOf(await broker.messages('invoices')), warnings()], [['paid'], ''])
  })
}

t.test('a wait goes on over a crash, and resolves when the restarted service has finished', async (t) => {
  const { broker, service, send, order } = await startShop(t)
  const { crashed } = await service('billing')
  await order()
  const invoices = order('broken').then(() => broker.messages('invoices'))
  await crashed
  await t.rejects(broker.waitForIdle(IN_VAIN), /it left with offset 1 of orders-0 \(no key\)/)
  await service('billing', { handle: () => send('invoices', 'mended') })
  t.same(valuesOf(await invoices), ['paid', 'mended'])
})

t.test('a crash counts in a topic without commits, also after the group has come back without it', async (t) => {
  const { broker, service, order } = await startShop(t)
  const { crashed } = await service('billing', { topics: ['orders', 'refunds'] })
  await order()
  await broker.produce('refunds', BROKEN)
  await crashed
  for (const isBack of [false, true]) {
    if (isBack) await service('billing')
    await t.rejects(broker.waitForNoLag('billing', SOON), leftAt(0, 'refunds'))
    await t.rejects(broker.waitForIdle(IN_VAIN), leftAt(0, 'refunds'))
    await t.resolves(broker.waitForNoLag('billing', { topics: ['orders'] }))
    await t.resolves(broker.waitForIdle({ ignoreTopics: ['refunds'] }))
  }
})

t.test('a crash counts beside a healthy group with the same topic and client id', async (t) => {
  const { broker, service } = await startShop(t)
  const [{ crashed }] = await Promise.all([service('billing'), service('audit', { handle() {} })])
  await broker.produce('orders', ['paid', ...BROKEN])
  await Promise.all([crashed, broker.waitForNoLag('audit')])
  await t.rejects(broker.waitForIdle(IN_VAIN), leftAt(1))
  await t.rejects(broker.waitForIdle(SOON), /If the test expects that, call expectStop for billing/)
  await t.resolves(broker.waitForIdle({ groups: ['audit'] }))
})

t.test('a crash of the second service of a chain causes one warning', async (t) => {
  const { broker, service, send, warnings } = await startShop(t)
  await service('billing', { handle: (value) => send('invoices', value) })
  const { crashed } = await service('shipping', { topics: ['invoices'], handle: checked })
  await broker.produce('orders', BROKEN)
  await Promise.all([crashed, broker.waitForNoLag('billing')])
  await broker.waitForIdle()
  t.match(warnings(), /^.* group shipping: it left with offset 0 of invoices-0 .* the option service.*$/)
  await broker.waitForIdle()
  t.equal(warnings(), '')
})

t.test('a crash counts although a transaction has sent its offset, whether that is open or aborted', async (t) => {
  const { broker, kafka, service } = await startShop(t)
  const producer = kafka.producer({ transactionalId: 'billing' })
  await producer.connect()
  t.teardown(() => producer.disconnect())
  const transaction = await producer.transaction()
  const { crashed } = await service('billing', {
    autoCommit: false,
    async handle(value) {
      const topics = [{ topic: 'orders', partitions: [{ partition: 0, offset: '1' }] }]
      await transaction.sendOffsets({ consumerGroupId: 'billing', topics })
      checked(value)
    },
  })
  await broker.produce('orders', BROKEN)
  await crashed
  await t.rejects(broker.waitForIdle(IN_VAIN), leftAt(0))
  await transaction.abort()
  await t.rejects(broker.waitForIdle(IN_VAIN), leftAt(0))
})

t.test('a process that dies in its handler is gone before and after its session ends', async (t) => {
  const { broker, dyingService } = await startShop(t)
  const program = await dyingService()
  await broker.produce('orders', BROKEN)
  await program.exited
  await t.rejects(broker.waitForIdle(IN_VAIN), leftAt(0))
  await t.rejects(broker.waitForGroup('billing', SOON), leftAt(0))
  await broker.clock.advance('1m')
  await t.rejects(broker.waitForIdle(IN_VAIN), leftAt(0))
})

t.test('a restart that begins past the failed record is named as the cause', async (t) => {
  const { broker, service } = await startShop(t)
  const { crashed } = await service('billing')
  await broker.produce('orders', BROKEN)
  await crashed
  await service('billing')
  await t.rejects(broker.waitForIdle(IN_VAIN), /\(key "17"\), did not commit it, and began again at 1/)
})

t.test('a crash of a group that the test has not named causes a warning', async (t) => {
  const { broker, service, warnings } = await startShop(t)
  const { crashed } = await service('billing', { isNamed: false })
  await broker.produce('orders', BROKEN)
  await crashed
  await broker.waitForIdle()
  t.match(warnings(), /^waitForIdle has not waited for group billing: it left with .*"17".* call waitForGroup.*$/)
})

t.test('a test that writes for a stopped group gets one warning', async (t) => {
  const { broker, service, order, warnings } = await startShop(t)
  await Promise.all([
    service('billing').then(({ consumer }) => consumer.disconnect()),
    service('audit', { topics: ['refunds'] }),
  ])
  await order()
  await order()
  t.match(warnings(), /^waitForIdle has checked no group that reads orders: group billing has left.*$/)
  await t.rejects(broker.waitForNoLag('billing', SOON), /its members have left/)
})
