import { join } from 'node:path'
import t, { type Test } from 'tap'
import type { BrokerOptions } from '../../../src/index.ts'
import { start } from '../../tools/controls/setup.ts'
import { runCommand, wordsOf } from './command.ts'

const FORMATS = '--formats test/fixtures/formats/formats.json'
const ORDER = '{"id":"1234567890123456789","price":{"currency":"EUR","amount":19.99},"ref":"","name":"Müller"}'
const customer = (field: object) => ({ schema: { type: 'record', name: 'Customer', fields: [field] } })

async function open(t: Test, options: BrokerOptions = {}) {
  const { broker } = await start(t, options.topics, options)
  const registry = broker.schemaRegistryUrl ? ['--schema-registry', broker.schemaRegistryUrl] : []
  const odradek = (line: string, input?: string) =>
    runCommand([...wordsOf(line), '-b', broker.bootstrapServers, ...registry], input)
  const stored = async (topic: string) => (await broker.messages(topic)).map(({ bytes }) => bytes)
  return { broker, odradek, stored }
}

t.test(
  'produce and consume follow the formats, and name a record that does not fit without hiding another',
  async (t) => {
    const { broker, odradek } = await open(t, { topics: { orders: 1 } })
    t.match(await odradek(`produce orders -K: ${FORMATS}`, `200:${ORDER}\n\n`), { code: 0 })
    await broker.produce('orders', [{ key: 'a', value: Buffer.from([255]) }])
    await odradek(`produce orders --key 201 -Z ${FORMATS}`, '\n')
    const { code, stdout, stderr } = await odradek(`consume orders -e -K: ${FORMATS}`)
    t.same([code, stdout], [1, `200:${ORDER}\na:\ufffd\n201:\n`])
    t.match(stderr, /the key at offset 1 of orders-0 cannot be decoded: it does not fit the format long/)
    t.match(stderr, /the value at offset 1 of orders-0 cannot be decoded: it does not fit the format shop.proto/)
    t.equal((await broker.messages('orders'))[2]!.value, null)
    t.match(await odradek(`produce orders ${FORMATS}`, '{"nmae":1}'), {
      code: 1,
      stderr: /line 1: the value cannot be encoded by shop.proto/,
    })
    t.match(await odradek(`consume orders --formats '{"orders":{"key":"lng"}}'`), {
      code: 1,
      stderr: /--formats: topic orders, key: .*"long"/,
    })
  },
)

t.test('an export is copied byte for byte under formats, decoded or not, and is a seed', async (t) => {
  const formats = `--formats '{"*":{"key":"long","value":"msgpack"}}'`
  const { odradek, stored } = await open(t, { topics: ['a', 'plain', 'decoded'] })
  await odradek(`produce a -K: ${formats}`, '1:49\n2:{"id":1234567890123456789}\n3:"5"\n')
  const exports = {
    plain: await odradek('consume a -e --json'),
    decoded: await odradek(`consume a -e --json ${formats}`),
  }
  t.match(exports.decoded.stdout, '"key":"1","keyFormat":"long","value":"49","valueFormat":"msgpack"')
  const folder = t.testdir({ plain: exports.plain.stdout, decoded: exports.decoded.stdout })
  const topics = { plain: { seed: join(folder, 'plain') }, decoded: { seed: join(folder, 'decoded') } }
  const seeded = await open(t, { topics, formats: { plain: { key: 'long', value: 'msgpack' } } })
  for (const [topic, { stdout }] of Object.entries(exports)) {
    await odradek(`produce ${topic} --json ${formats}`, stdout)
    t.same(await stored(topic), await stored('a'))
    t.same(await seeded.stored(topic), await stored('a'))
  }
})

t.test('a decoded export keeps an older schema version, and a schema id in a header', async (t) => {
  const schemas = {
    'a-value': [customer({ name: 'fax', type: 'string' }), customer({ name: 'mail', type: 'string', default: '' })],
    json: { schema: { type: 'object' }, schemaType: 'JSON' },
  } as const
  const { broker, odradek, stored } = await open(t, { topics: ['a', 'b'], schemaRegistry: { schemas } })
  await odradek('produce a --value-subject a-value --value-version 1', '{"fax":"1"}')
  await odradek('produce a --value-subject a-value', '{"mail":"m"}')
  await broker.produce('a', [{ value: '{"n":1}', headers: { __value_schema_id: Buffer.from([0, 0, 0, 0, 3]) } }])
  const { stdout } = await odradek('consume a -e --json --decode')
  t.same(
    stdout
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line).valueVersion),
    [1, undefined, undefined],
  )
  t.match(await odradek('produce b --json', stdout), { code: 0 })
  t.same(await stored('b'), await stored('a'))
})

t.test('produce writes lines as they are, and warns of indented JSON and of an unused subject', async (t) => {
  const schemas = { 'a-value': customer({ name: 'fax', type: 'string' }) }
  const { broker, odradek } = await open(t, { topics: ['a', 'b'], schemaRegistry: { schemas } })
  t.match(await odradek('produce b', '{\n  "a": 1\n}\n'), { code: 0, stderr: /indented JSON/ })
  t.match(await odradek('produce a', '{"fax":"1"}\n'), { code: 0, stderr: /give --value-subject a-value/ })
  t.notMatch((await odradek('produce b', '{"a":1}\n')).stderr, /indented|subject/)
  t.same([(await broker.messages('a'))[0]!.value, (await broker.messages('b')).length], ['{"fax":"1"}', 4])
})

t.test('control prints decoded records with every digit', async (t) => {
  const { broker } = await open(t, { controls: 0 })
  await broker.produce('a', ['{"id":1234567890123456789,"tags":[]}'])
  const { stdout } = await runCommand(['control', 'messages', 'a', '--format', 'decoded', '--at', broker.controlsUrl!])
  t.match(stdout, '"value": {\n      "id": 1234567890123456789,\n      "tags": []\n    },')
})
