// Needs: bundles
import { dirname, join } from 'node:path'
import t from 'tap'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import type { Example, Found, Proposals, Written } from '../../../src/tools/console/answers.ts'
import { look } from '../../entry/cli/watch/setup.ts'
import { temporaryDir } from '../../temporary-dir.ts'
import { routesAt } from './routes.ts'

const PROTO = 'syntax = "proto3"; package shop; message Item { string sku = 1; } message Order { int32 cents = 1; }'
const file = join(temporaryDir({ 'shop.proto': PROTO }), 'shop.proto')
const formats = {
  orders: { key: 'long', value: { file, message: 'Order' } },
  users: { key: 'text', value: 'json', partitioner: 'crc32' },
  framed: { value: { subject: 'events', message: 'shop.Order' } },
} as const
const schemas = { events: { schema: PROTO, schemaType: 'PROTOBUF' }, 'fresh-value': { schema: '"int"' } } as const
const topics = { orders: 1, users: 6, framed: 1, fresh: 1, named: 1 }
const broker = await startBroker({ console: true, formats, topics, schemaRegistry: { schemas } })
t.teardown(() => broker.stop())
const { get, post, refusal } = routesAt(broker.consoleUrl)
const FORMATS = ['--formats', JSON.stringify({ orders: formats.orders })]

const search = (topic: string, criteria: object = {}) =>
  post<Found>(`topics/${topic}/search`, { from: 'oldest', ...criteria })
const offsetsOf = async (topic: string, criteria: object) =>
  (await search(topic, criteria)).records.map(({ offset }) => offset)
const write = (topic: string, record: object) => post<Written>(`topics/${topic}/records`, { record })

await write('orders', { key: '200', value: '{"cents":5}' })
await write('orders', { key: 'odd', keyFormat: 'text', value: '/w==', valueEncoding: 'base64' })
await write('orders', { key: '201', value: '{"cents":700}' })

t.test('stated formats decode a list, its columns and a search, and a misfit hides no other record', async (t) => {
  const found = await search('orders', { columns: 'cents, key' })
  t.match(found.records, [
    { key: { format: 'long' }, value: { base64: 'CAU=', decoded: { file: /^shop.proto$/ } }, cells: ['5', '200'] },
    { key: { problem: /format long/ }, value: { problem: /format shop.proto/ }, cells: [null, null] },
    { cells: ['700', '201'] },
  ])
  t.notMatch(JSON.stringify([found, await get('topics/orders/formats')]), dirname(file))
  for (const criteria of [{ where: 'cents > 100' }, { key: '201' }, { text: '"cents":7' }])
    t.match(await search('orders', criteria), {
      records: [{ offset: 2 }],
      undecoded: { count: 1, example: { offset: 1 } },
    })
})

t.test('a request may choose a plain format for its view, but no file', async (t) => {
  t.strictSame(await offsetsOf('orders', { valueFormat: 'bytes', text: '08 05' }), [0])
  t.strictSame(await offsetsOf('orders', { keyFormat: 'bytes', key: '6f 64 64' }), [1])
  t.strictSame(await offsetsOf('orders', { keyFormat: 'bytes', key: '200' }), [])
  t.match(await get('topics/orders/record?place=0:1&keyFormat=text'), { key: { format: 'text', problem: null } })
  for (const valueFormat of [file, 'file', { file }])
    t.match(await refusal('POST', 'topics/orders/search', { valueFormat }), /^400 /)
  t.match(await refusal('GET', `topics/orders/example?part=value&format=${file}`), /^400 /)
  t.match(await refusal('GET', 'topics/users/example?part=value'), /^400 The formats name no file/)
})

t.test("a key goes where the topic's partitioner puts it, and a value must fit", async (t) => {
  t.match(await write('users', { key: 'user-3', value: null }), { partition: 0 })
  t.match(await refusal('POST', 'topics/users/records', { record: { value: '{"a":' } }), /^400 .*format json/)
})

t.test('a record without a schema id does not fit a stated subject', async (t) => {
  await write('framed', { value: '{"cents":5}' })
  await write('framed', { value: '{"cents":5}', valueFormat: 'text' })
  t.match(await search('framed', { where: 'cents = 5' }), {
    records: [{ value: { decoded: { message: 'shop.Order' } } }],
    undecoded: { example: { offset: 1, reason: /no schema id/ } },
  })
})

t.test("the stated format is proposed, or else the newest record's subject, or else the usual one", async (t) => {
  await write('named', { value: '{"cents":5}', valueSubject: 'events', valueMessage: 'Order' })
  await write('named', { key: 'k', value: null })
  const proposed = async (topic: string) => (await get<Proposals>(`topics/${topic}/formats`)).value
  t.hasStrict(await proposed('orders'), { format: 'file', file: 'shop.proto', message: 'shop.Order', isStated: true })
  t.hasStrict(await proposed('named'), { subject: 'events', message: 'shop.Order', isStated: false })
  t.hasStrict(await proposed('fresh'), { subject: 'fresh-value', message: null })
  t.strictSame(await get<Example>('topics/orders/example?part=value&message=shop.Item'), {
    json: '{"sku":""}',
    messages: ['shop.Item', 'shop.Order'],
  })
})

t.test('trace and watch read by --formats without a registry, and name a record that does not fit', async (t) => {
  t.match(await look(broker, 'trace', '--where', 'cents = 700', '--topic', 'orders', '--records', ...FORMATS), {
    code: 3,
    lines: [/offset 2 {2}201 .*\{"cents":700\}$/],
    stderr: /offset 1 of orders-0: it does not fit the format shop.proto/,
  })
  const { stdout } = await look(broker, 'watch', 'orders', '--exit', '--records', '--tools', ...FORMATS)
  t.match(stdout, /0 {2}200 {2}\{"cents":5\}\n/)
  t.match(stdout, /1 {2}odd \(not decoded: it does not fit the format long/)
})
