import t from 'tap'
import { connect, type StandardSchema } from '../../../src/index.ts'
import { start, valuesOf } from './setup.ts'

const SOON = { timeoutMs: 1 }
const ORDER = { type: 'record', name: 'Order', fields: [{ name: 'cents', type: 'long' }] }

/** Answers later, as an asynchronous refinement does, and turns cents into euros. */
const PRICED: StandardSchema<{ cents: number }, { euros: number }> = {
  '~standard': {
    validate: async (value) => {
      const { cents } = value as { cents: unknown }
      return typeof cents === 'number'
        ? { value: { euros: cents / 100 } }
        : { issues: [{ message: 'no number', path: [{ key: 'cents' }] }] }
    },
  },
}

for (const where of ['in this process', 'through connect']) {
  const open = async (...args: Parameters<typeof start>) => {
    const { broker } = await start(args[0], args[1], { ...args[2], controls: 0 })
    return { broker, controls: where === 'through connect' ? connect(broker.controlsUrl) : broker }
  }

  t.test(`values are JSON without a subject, ${where}`, async (t) => {
    const { broker, controls } = await open(t, ['orders'])
    const orders = controls.topic('orders')
    const values = [{ cents: 5 }, 'text', '5', 5, [true], null]
    await orders.produce(values.map((value) => ({ key: '17', value })))
    t.same(valuesOf(await broker.messages('orders')), ['{"cents":5}', '"text"', '"5"', '5', '[true]', null])
    const messages = await orders.messages()
    t.strictSame(
      messages.map(({ value }) => value),
      values,
    )
    t.same([messages[0]!.key, String(messages[0]!.bytes.value)], ['17', '{"cents":5}'])
    t.match(await orders.waitForMessages(({ value }) => value === '5'), [{ offset: 2 }])
    await t.rejects(orders.produce([{ cents: 5 } as never]), /record 1: put the object under "value"/)
    await t.rejects(orders.produce([{ value: new Map() }]), /"value" has a Map/)
    await t.rejects(orders.waitForMessages(7, SOON), { name: 'WaitTimeout' })
    await broker.produce('orders', ['{"cents"'])
    for (const read of [() => orders.messages(), () => orders.waitForMessages(1)])
      await t.rejects(read(), /the value at offset 6 of orders-0 is not JSON: "{\\"cents\\""/)
  })

  t.test(`keys and values follow the subjects of their topic, ${where}`, async (t) => {
    const schemas = { 'orders-value': { schema: JSON.stringify(ORDER) }, 'orders-key': { schema: '"string"' } }
    const { broker, controls } = await open(t, ['orders', 'plain'], { schemaRegistry: { schemas } })
    const orders = controls.topic('orders')
    await orders.produce([
      { key: '17', value: { cents: 7 } },
      { key: '17', value: null },
    ])
    await broker.produce('orders', [{ value: '{"cents":9007199254740993}', valueSubject: 'orders-value' }])
    t.equal((await broker.messages('orders'))[0]!.bytes.value!.at(-1), 14)
    t.strictSame(
      (await orders.messages()).map(({ key, value }) => [key, value]),
      [
        ['17', { cents: 7 }],
        ['17', null],
        [null, { cents: 9007199254740993n }],
      ],
    )
    await t.rejects(orders.produce([{ value: { euros: 7 } }]), /cannot be encoded by orders-value/)
    await broker.produce('orders', [{ value: { cents: 1 } }])
    await t.rejects(orders.messages(), /offset 3 of orders-0 has no schema id/)
    await controls.topic('plain').produce([{ value: { cents: 1 } }])
    t.match(await controls.topic('plain').messages(), [{ value: { cents: 1 } }])
  })

  t.test(`a Standard Schema checks what is written, and checks and converts what is read, ${where}`, async (t) => {
    const { broker, controls } = await open(t, ['orders'])
    const orders = controls.topic('orders', PRICED)
    const wrong = { cents: '5' as never }
    await t.rejects(
      orders.produce([{ value: { cents: 1 } }, { value: wrong }]),
      /record 2: the value does not fit the schema: cents: no number/,
    )
    await orders.produce([{ value: { cents: 500 } }, { value: null }])
    t.same(
      (await orders.waitForMessages(2)).map(({ value }) => value),
      [{ euros: 5 }, null],
    )
    const [priced] = await orders.messages()
    await controls.topic('copies', PRICED).produce([priced as never])
    await controls.produce('copies', [priced as never])
    await controls.topic('copies').produce([priced!])
    const { value, headers } = priced!
    await t.rejects(controls.topic('copies', PRICED).produce([{ value, headers } as never]), /cents: no number/)
    t.same(valuesOf(await broker.messages('copies')), ['{"cents":500}', '{"cents":500}', '{"euros":5}'])
    await broker.produce('orders', [{ value: wrong }])
    await t.rejects(orders.messages(), /the value at offset 2 of orders-0 does not fit the schema: cents: no number/)
    t.throws(() => controls.topic('orders', {} as never), /is a Standard Schema/)
  })
}
