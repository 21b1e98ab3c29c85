import t from 'tap'
import { connect } from '../../../src/entry/library/connect.ts'
import { defineTopic } from '../../../src/tools/controls/define-topic.ts'
import { start, valuesOf } from './setup.ts'

const COMPACT = { 'cleanup.policy': 'compact' }
const stock = defineTopic('stock', { partitions: 2, config: COMPACT, tombstones: true })

for (const isRemote of [false, true])
  t.test(`latest reads a topic as a table${isRemote ? ', through connect' : ''}`, async (t) => {
    const { broker: own } = await start(t, [stock, 'notes'], { controls: 0 })
    const broker = isRemote ? connect(own.controlsUrl) : own
    const put = (key: string, count: number | null) =>
      broker.topic(stock).produce([{ key, value: count === null ? null : { count }, partition: 0 }])
    for (const [key, count] of [
      ['lamp', 1],
      ['desk', 2],
      ['lamp', 3],
      ['desk', null],
    ] as const)
      await put(key, count)
    t.match(await broker.topic(stock).messages({ latest: true }), [{ key: 'lamp', value: { count: 3 }, offset: 2 }])
    t.match(await broker.topic('stock').messages({ latest: true }), [{ value: { count: 3 } }])
    t.same(valuesOf(await broker.messages('stock', { latest: true })), ['{"count":3}'])
    t.equal((await broker.messages('stock', { latest: false })).length, 4)

    const [once, latest] = [{ timeoutMs: 0, latest: true }, { latest: true }]
    await t.rejects(broker.waitForMessages('stock', 2, once), /has 1 of 2 latest records/)
    await t.rejects(
      broker.waitForMessages('stock', ({ value }) => value === '{"count":1}', once),
      /0 of 1 latest/,
    )
    const two = broker.waitForMessages('stock', 2, latest)
    const large = broker.waitForMessages('stock', ({ value }) => JSON.parse(value!).count > 3, { ...latest, count: 2 })
    for (const [key, count] of [
      ['lamp', 4],
      ['lamp', 5],
      ['sofa', 6],
    ] as const)
      await put(key, count)
    for (const found of [two, large]) t.same(valuesOf(await found), ['{"count":5}', '{"count":6}'])

    await broker.produce('notes', ['no key', { key: 'a', value: 'b' }])
    t.same(valuesOf(await broker.messages('notes', latest)), ['b'])
    await t.rejects(broker.messages('notes', { latest: 'yes' as never }), /latest must be true or false, got yes/)
  })

t.test('a key in two partitions appears twice, and the report names that for a compacted topic', async (t) => {
  const { broker } = await start(t, [stock, 'orders:2'])
  const records = [0, 1].map((partition) => ({ key: 'lamp', value: 'x', partition }))
  await broker.produce('orders', records)
  t.notMatch(await broker.report(), 'Likely cause')
  await broker.produce('stock', records)
  t.match(await broker.messages('stock', { latest: true }), [{ partition: 0 }, { partition: 1 }])
  await broker.produce('stock', [{ key: 'lamp', value: null, partition: 1 }])
  t.match(await broker.messages('stock', { latest: true }), [{ partition: 0 }])
  t.match(await broker.report(), /Likely cause:\n {2}key "lamp" lies in stock-0 and in stock-1/)
})

t.test('the report names an aborted transaction as the likely cause only if a wait misses a record', async (t) => {
  const { broker, kafka } = await start(t, ['invoices'])
  const producer = kafka.producer({ transactionalId: 'billing' })
  await producer.connect()
  const transaction = await producer.transaction()
  await transaction.send({ topic: 'invoices', messages: [{ key: '17', value: 'x' }] })
  await transaction.abort()
  await producer.disconnect()
  t.same(await broker.messages('invoices', { latest: true }), [])
  const line = 'the transaction that wrote offset 0 of invoices-0 (key "17") was aborted'
  t.match(await broker.report(), `Also seen:\n  ${line}`)
  await t.rejects(broker.waitForMessages('invoices', 1, { timeoutMs: 0 }))
  t.match(await broker.report(), `Likely cause:\n  ${line}`)
})
