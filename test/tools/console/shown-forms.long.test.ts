// Needs: bundles
import t from 'tap'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import type { Found, ShownRecord, Written } from '../../../src/tools/console/answers.ts'
import { look } from '../../entry/cli/watch/setup.ts'
import { routesAt } from './routes.ts'

const record = (name: string, fields: Record<string, unknown>, namespace = 'shop') => ({
  type: 'record',
  name,
  namespace,
  fields: Object.entries(fields).map(([field, type]) => ({ name: field, type })),
})
const DECIMAL = record('VariableScaleDecimal', { scale: 'int', value: 'bytes' }, 'io.debezium.data')
const AVRO = {
  string: 'string',
  id: record('Id', { id: 'long' }),
  event: record('Event', {
    at: { type: 'long', logicalType: 'timestamp-millis' },
    day: { type: 'int', logicalType: 'date' },
  }),
  row: record('Row', { price: ['null', DECIMAL] }),
  rating: record('Rating', { scale: 'int', value: 'string' }),
}
const schemas = Object.fromEntries(Object.entries(AVRO).map(([name, one]) => [name, { schema: JSON.stringify(one) }]))
const broker = await startBroker({ console: true, schemaRegistry: { schemas }, topics: { six: 6 } })
t.teardown(() => broker.stop())
const { get, post } = routesAt(broker.consoleUrl)
const DECODE = ['--schema-registry', broker.schemaRegistryUrl!]

const search = (topic: string, criteria: object = {}) =>
  post<Found>(`topics/${topic}/search`, { from: 'oldest', ...criteria })
const offsetsOf = async (topic: string, criteria: object) =>
  (await search(topic, criteria)).records.map(({ offset }) => offset)
const traced = async (...args: string[]) =>
  (await look(broker, 'trace', ...args)).lines.map((line) => line.split('  ')[0]).sort()

t.test('a search finds the characters that JSON has escaped, and shows them', async (t) => {
  const values = [
    String.raw`{"name":"M\u00fcller \"Max\"","city":"\u6771\u4EAC","face":"\ud83d\ude00"}`,
    String.raw`{"firm":"A \u0026 B","url":"http:\/\/shop\/cart"}`,
    '{"name":"Müller"}',
  ]
  for (const value of values) await broker.produce('escaped', [{ value }])
  const found = { MÜLLER: [0, 2], 東京: [0], '😀': [0], 'a & b': [1], '//shop/': [1], u00fc: [0], Möller: [] }
  for (const [text, offsets] of Object.entries({ ...found, 'üller "Max"': [0], 'üller \\"Max': [0] }))
    t.strictSame(await offsetsOf('escaped', { text }), offsets, text)
  t.strictSame(await offsetsOf('escaped', { where: 'value contains Müller' }), [0, 2])
  t.equal((await search('escaped', { text: 'müller' })).records[0]!.marks[0]!.pieces[1], 'Müller')
  t.match((await look(broker, 'trace', '--contains', '東京', '--records')).lines, [/"Müller .*"東京"/])
})

t.test('an Avro time is found by its stored number, and a text in JSON is not', async (t) => {
  const times = ['2026-01-31T18:30:00Z', '2020-01-01T00:00:00Z']
  await broker.produce('times', [
    ...times.map((at) => ({ value: { at, day: at.slice(0, 10) }, valueSubject: 'event' })),
    { value: { at: '2026-01-31T18:30:00.000Z' } },
  ])
  for (const where of ['at = 1769884200000', 'at > 1700000000000', 'day = 20484'])
    t.strictSame(await offsetsOf('times', { where }), [0], where)
  t.strictSame(await offsetsOf('times', { text: '1769884200000' }), [0])
  t.strictSame(await offsetsOf('times', { where: 'at = 2026-01-31T19:30+01:00' }), [0, 2])
})

t.test('a key is found as JSON in any spelling, and a trace follows it from one format to the next', async (t) => {
  await broker.produce('pay', [
    { key: { id: 1001 }, keySubject: 'id', value: null },
    { key: 'order-14', keySubject: 'string', value: null },
  ])
  await broker.produce('ship', [
    { key: '{ "id": 1001 }', value: null },
    { key: 'order-14', value: null },
    { key: '{"id":1002}', value: null },
    { key: '{"schema":{"type":"struct"},"payload":{"id":1001}}', value: null },
  ])
  t.strictSame(await offsetsOf('pay', { key: '{"id": 1001}' }), [0])
  t.strictSame(await offsetsOf('ship', { key: '{"id": 1001}' }), [0, 3])
  for (const topic of ['pay', 'ship'])
    t.strictSame(await traced('--topic', topic, '--offset', '1', ...DECODE), ['pay-0, offset 1', 'ship-0, offset 1'])
  t.strictSame(await traced('--topic', 'pay', '--offset', '0', ...DECODE), [
    'pay-0, offset 0',
    'ship-0, offset 0',
    'ship-0, offset 3',
  ])
  await broker.produce('windows', [{ key: Buffer.alloc(16), value: null }])
  const fromPlace = await look(broker, 'trace', '--topic', 'pay', '--offset', '0', ...DECODE)
  t.match(fromPlace, { code: 0, stderr: /windows-0/ }, 'a key that cannot be decoded is only named')
})

t.test('a trace names --decode if it has passed a schema id, but not for small integers', async (t) => {
  await broker.produce('framed', [{ value: 'plain' }, { key: 'order-15', keySubject: 'string', value: 'v' }])
  await broker.produce('counts', [{ key: Buffer.from([0, 0, 0, 0, 0, 0, 0, 7]), value: 'v' }])
  const topics = ['--topic', 'framed', '--topic', 'counts']
  for (const wanted of [['order-15'], ['--contains', '4711']])
    t.match(await look(broker, 'trace', ...wanted, ...topics), { code: 0, stderr: /of framed seem .* Add --decode/ })
  t.hasStrict(await look(broker, 'trace', 'order-15', ...topics, ...DECODE), { code: 0, stderr: '' })
})

t.test('a dead letter is found by a binary header, and returns to its original partition', async (t) => {
  const dead = (partition: number) => ({
    key: 'user-3',
    value: 'v',
    headers: {
      'kafka_dlt-original-topic': 'six',
      'kafka_dlt-original-partition': Buffer.from([0, 0, 0, partition]),
      'kafka_dlt-original-offset': Buffer.from([0, 0, 0, 0, 0, 0, 0, partition]),
    },
  })
  await broker.produce('six-dlt', [dead(0), dead(6)])
  t.strictSame(await traced('--header', 'kafka_dlt-original-offset=0'), ['six-dlt-0, offset 0'])
  const replayed = async (place: string) =>
    (await post<Written>('topics/six-dlt/replay', { place, to: 'six' })).partition
  t.strictSame([await replayed('0:0'), await replayed('0:1')], [0, 5], 'the topic has no partition 6')
})

t.test("a list shows the payload of Kafka Connect's JSON", async (t) => {
  const schema = { type: 'struct', name: 'x'.repeat(500) }
  await broker.produce('connect', [
    { value: { schema, payload: { id: 7 } } },
    { value: { schema, payload: 1, more: 2 } },
  ])
  const { records } = await search('connect')
  t.strictSame(
    records.map(({ value }) => value!.plainer),
    [{ kind: 'payload', json: '{"id":7}', isCut: false }, null],
  )
  t.equal((await get<ShownRecord>('topics/connect/record?place=0:0')).value!.plainer, null)
})

t.test("Debezium's VariableScaleDecimal is shown and found as its number, and a lookalike is not", async (t) => {
  await broker.produce('rows', [
    { value: { price: { scale: 2, value: '09' } }, valueSubject: 'row' },
    { value: { scale: 2, value: '09' }, valueSubject: 'rating' },
  ])
  const { records } = await search('rows', { columns: 'price, price.scale' })
  t.match(records, [
    {
      value: { plainer: { json: '{"price":123.45}' }, decoded: { json: '{"price":{"scale":2,"value":"09"}}' } },
      cells: ['123.45', '2'],
    },
    { value: { plainer: null } },
  ])
  for (const criteria of [{ where: 'price > 123.4' }, { where: 'price.scale = 2' }, { text: '123.45' }])
    t.strictSame(await offsetsOf('rows', criteria), [0])
})

t.test('an Avro record of nearly 1 MB is listed, searched and opened', async (t) => {
  await broker.produce('large', [{ value: `${'x'.repeat(1_000_000)}end`, valueSubject: 'string' }])
  const decoded = { value: { problem: null, decoded: { json: /^"xxx/, isCut: true } } }
  t.match(await search('large', { where: 'value contains xend' }), { records: [decoded], undecoded: { count: 0 } })
  t.match(await get('topics/large/record?place=0:0'), decoded)
  t.match(await look(broker, 'trace', '--contains', 'xend', '--records', ...DECODE), { lines: [/"xxx/] })
})
