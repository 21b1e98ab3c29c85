import t from 'tap'
import { startCluster } from '../../../../src/index.ts'
import { clientOf, valuesOf } from '../setup.ts'
import { open, PASSED, services } from './setup.ts'

async function openWithProducer(t: Parameters<typeof open>[0]) {
  const { broker, remote, stops } = await open(t)
  const producer = clientOf(broker, 'shop').producer()
  stops.push(producer.disconnect)
  await producer.connect()
  const send = async () => (await producer.send({ topic: 'orders', messages: [{ value: 'tea' }] }))[0]!.baseOffset
  return { remote, producer, send }
}

for (const [between, offsets] of [
  ['clear', ['0', '1']],
  ['reset', ['0', '0']],
] as const)
  t.test(`a ${between} that was asked for is no doubt beside a connected client`, async (t) => {
    const { remote, send } = await openWithProducer(t)
    for (const offset of offsets) {
      await remote.beginTest({ between, strict: true })
      t.same([await send(), valuesOf(await remote.messages('orders'))], [offset, ['tea']])
      t.same(await remote.endTest(), PASSED)
    }
  })

t.test('an unasked reset beside a connected client warns once, and is refused to a strict test', async (t) => {
  const { remote, producer, send } = await openWithProducer(t)
  for (const count of [1, 0]) {
    await remote.beginTest()
    t.equal(await send(), '0')
    const { warnings } = await remote.endTest()
    t.equal(warnings.filter((text) => /although client shop is connected.*between to clear/.test(text)).length, count)
  }
  await t.rejects(remote.beginTest({ strict: true }), /^strict: .*although client shop is connected/)
  t.equal((await remote.messages('orders')).length, 1, 'nothing is deleted')
  await producer.disconnect()
  await remote.beginTest({ strict: true })
  t.same(await remote.endTest(), PASSED)
})

t.test('an unasked reset names a connected group', async (t) => {
  const { remote, startBilling } = await open(t)
  await startBilling()
  await remote.waitForGroup('billing')
  await t.rejects(remote.beginTest({ strict: true }), /although group billing is connected/)
})

t.test('with a reset, a declared service has joined again when the test begins', async (t) => {
  const { remote, startBilling } = await open(t)
  await startBilling()
  for (const value of ['tea', 'milk']) {
    await remote.beginTest({ services, between: 'reset', strict: true })
    t.same(await remote.produce('orders', [value]), [{ partition: 0, offset: 0 }])
    t.match(await remote.endTest(), { failure: null })
    t.same(valuesOf(await remote.messages('invoices')), [value])
  }
})

t.test('an unasked reset brings back a cluster that has no running broker', async (t) => {
  const { remote } = await open(t, (options) => startCluster({ ...options, brokers: 1, controllers: 1 }))
  for (const strict of [false, true]) {
    await remote.node(1).kill()
    await remote.beginTest({ strict })
    t.same(await remote.produce('orders', ['tea']), [{ partition: 0, offset: 0 }])
    await remote.endTest()
  }
})

t.test('an unknown step between tests is refused', async (t) => {
  const { remote } = await open(t)
  await t.rejects(remote.beginTest({ between: 'nothing' as never }), /between must be one of clear, reset/)
})
