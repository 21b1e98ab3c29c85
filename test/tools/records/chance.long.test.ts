// Binary keys and numbers can begin like a schema id, and the rest can fit that schema.
import t from 'tap'
import { frame } from '../../../src/registry/records/framing.ts'
import { routesAt } from '../console/routes.ts'
import { start } from '../controls/setup.ts'

const fields = ['cents', 'account'].map((name) => ({ name, type: 'long' }))
const schemas = {
  'payments-value': { schema: { type: 'record', name: 'Payment', fields } },
  'users-key': { schema: '"string"' },
  'com.shop.Count': { schema: '"long"' },
  'files-value': { schema: '"bytes"' },
}
const { broker } = await start(t, {}, { schemaRegistry: { schemas }, console: true })
const [PAYMENT, USER, COUNT] = ['e8070e', '046162', '808001'].map((hex, at) => frame(at + 1, Buffer.from(hex, 'hex')))
const read = async (topic: string, key: Buffer | undefined, value: Buffer | string | undefined) => {
  await broker.produce(topic, [{ key: key ?? null, value: value! }])
  return (await broker.messages(topic, { decode: true })).at(-1)!
}

t.test('a binary key is not decoded by the schema of other data', async (t) => {
  for (const key of [PAYMENT, USER, COUNT, frame(4, Buffer.alloc(11))])
    t.equal((await read('ids', key, 'a')).key, (await broker.messages('ids')).at(-1)!.key)
})

t.test('a Long value that fits the schema of another topic fails, and the error names the way on', async (t) => {
  await t.rejects(read('totals', undefined, PAYMENT), /fits a schema of payments-value, but perhaps by chance.* format/)
})

t.test('short records of the topic, of a record name, and longer ones of another topic are decoded', async (t) => {
  t.same((await read('payments', undefined, PAYMENT)).value, { cents: 500, account: 7 })
  t.match(await read('users', USER, COUNT), { key: 'ab', value: 8192 })
  const [key, value] = [frame(2, Buffer.from('\x06abc')), frame(1, Buffer.of(2, 4))]
  t.match(await read('dead', key, value), { key: 'abc', value: { cents: 1, account: 2 } })
})

t.test('a search of the console follows the same rule', async (t) => {
  const found = async (topic: string) =>
    (await routesAt(broker.consoleUrl).post<{ records: unknown[] }>(`topics/${topic}/search`, { text: 'account' }))
      .records
  t.same([(await found('totals')).length, (await found('payments')).length], [0, 1])
})
