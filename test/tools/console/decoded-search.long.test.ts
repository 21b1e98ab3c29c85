// Needs: bundles
import t from 'tap'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import type { Found, Registered, Sample, ShownRecord, Subjects } from '../../../src/tools/console/answers.ts'
import { routesAt } from './routes.ts'

const ORDER = {
  type: 'record',
  name: 'Order',
  fields: [
    { name: 'id', type: 'long' },
    { name: 'status', type: { type: 'enum', name: 'Status', symbols: ['PLACED', 'SHIPPED'] } },
    { name: 'cents', type: 'int' },
    { name: 'at', type: { type: 'long', logicalType: 'timestamp-millis' }, default: 0 },
    { name: 'next', type: ['null', 'Order'], default: null },
    { name: 'either', type: ['int', 'long'], default: 0 },
    { name: 'tags', type: { type: 'array', items: { type: 'fixed', name: 'Tag', size: 2 } }, default: [] },
  ],
}
const PROTO = `syntax = "proto3"; import "google/protobuf/timestamp.proto";
  message Parcel { int64 grams = 1; Size size = 2; repeated Parcel inner = 3; google.protobuf.Timestamp at = 4;
    oneof to { string city = 5; bytes box = 6; } }
  enum Size { SMALL = 0; BULKY = 1; }`
const JSON_SCHEMA = {
  type: 'object',
  properties: { n: { type: 'integer', exclusiveMinimum: 4 }, kind: { enum: ['a'] }, self: { $ref: '#' } },
  required: ['n'],
}
const schemas = {
  'orders-value': { schema: JSON.stringify(ORDER) },
  'orders-key': { schema: '"long"' },
  parcels: { schema: PROTO, schemaType: 'PROTOBUF' },
  documents: { schema: JSON.stringify(JSON_SCHEMA), schemaType: 'JSON' },
} as const
const broker = await startBroker({ console: true, schemaRegistry: { schemas } })
t.teardown(() => broker.stop())
const { get, post, ok, refusal } = routesAt(broker.consoleUrl)

const search = (topic: string, criteria: object) =>
  post<Found>(`topics/${topic}/search`, { from: 'oldest', ...criteria })
const offsetsOf = async (topic: string, criteria: object) =>
  (await search(topic, criteria)).records.map(({ offset }) => offset)
const matchesOf = ({ records }: Found) => records.flatMap(({ marks }) => marks.map(({ pieces }) => pieces[1]))

await broker.produce(
  'orders',
  [
    { id: 4711, status: 'SHIPPED', cents: 900 },
    { id: 2, status: 'PLACED', cents: 10_001, at: '2026-01-31T18:30:00Z' },
    { id: 3, status: 'SHIPPED', cents: 25_000 },
  ].map((value) => ({
    key: 70 + value.id,
    keySubject: 'orders-key',
    value,
    valueSubject: 'orders-value',
    headers: { 'app.source': value.id === 3 ? 'checkout' : 'import' },
  })),
)

t.test(
  'a search finds the enum symbols, numbers, field names and dates that the console displays for Avro records',
  async (t) => {
    t.strictSame(await offsetsOf('orders', { text: 'shipped' }), [0, 2])
    t.strictSame(await offsetsOf('orders', { text: '4711' }), [0])
    t.strictSame(await offsetsOf('orders', { text: '"cents":25' }), [2])
    t.strictSame(await offsetsOf('orders', { text: '2026-01-31' }), [1])
    t.strictSame(await offsetsOf('orders', { key: '72' }), [1])
    t.strictSame(matchesOf(await search('orders', { text: 'placed' })), ['PLACED'])
  },
)

t.test('a search returns chosen fields of Avro and JSON records, named as in a filter', async (t) => {
  const cellsOf = async (topic: string, columns: string) =>
    (await search(topic, { columns })).records.map(({ cells }) => cells)
  t.strictSame((await cellsOf('orders', 'status,key, header.app.source , next, nothing'))[0], [
    'SHIPPED',
    '4781',
    'import',
    'null',
    null,
  ])
  const event = `{"pad":"${'x'.repeat(1000)}","a, b":12345678901234567890,"data":{"items":[{"n":1.50},{"n":2}]}}`
  const tooLarge = `{"pad":"${'x'.repeat(1_100_000)}"}`
  await post('topics', { name: 'events', configs: { 'max.message.bytes': '2000000' } })
  await broker.produce('events', [{ value: event }, { value: 'no JSON' }, { value: null }, { value: tooLarge }])
  const none = [null, null, null, null]
  t.strictSame(await cellsOf('events', 'pad, "a, b", data.items.n, data.items[1]'), [
    [`${'x'.repeat(300)}…`, '12345678901234567890', '1.50, 2', '{"n":2}'],
    none,
    none,
    none,
  ])
  t.strictSame((await search('events', { columns: ' a.b, "c d", ' })).columns, ['a.b', '"c d"'])
  const refusalOf = (columns: string) => refusal('POST', 'topics/events/search', { columns })
  t.match(await refusalOf('a b'), '400 The list of columns has a mistake at column 3: expected a comma')
  t.match(await refusalOf('a,'.repeat(11)), '400 The list of columns has 11 fields; the limit is 10.')
})

t.test(
  'a search can filter on Avro fields, Protobuf fields, keys and headers, and reports the field names that occur in no record',
  async (t) => {
    t.strictSame(await offsetsOf('orders', { where: 'cents > 10000' }), [1, 2])
    t.strictSame(await offsetsOf('orders', { where: 'key < 100', text: 'SHIPPED' }), [2])
    const found = await search('orders', { where: 'status = SHIPPED and header.app.source = checkout' })
    t.strictSame(matchesOf(found), ['"status":"SHIPPED"', 'checkout'])
    t.strictSame((await search('orders', { where: 'staus = x or id = 1' })).fields, [
      { name: 'staus', isFound: false },
      { name: 'id', isFound: true },
    ])
    const parcels = [{ grams: 5 }, { grams: 31_000, size: 'BULKY' }]
    await broker.produce(
      'parcels',
      parcels.map((value) => ({ value, valueSubject: 'parcels' })),
    )
    t.strictSame(await offsetsOf('parcels', { where: 'grams >= 6 and size = BULKY' }), [1])
    t.strictSame(await offsetsOf('parcels', { text: 'small' }), [0])
  },
)

t.test(
  'a search finds binary data by its hex digits, and finds a 4-byte or 8-byte integer by its decimal value',
  async (t) => {
    const int = Buffer.from([0, 0, 0x12, 0x67])
    const long = Buffer.concat([Buffer.alloc(4), int])
    await broker.produce('binary', [
      { key: int, value: null },
      { value: long },
      { value: Buffer.from([1, 0xff, 0xfe]) },
      { value: null, headers: { offset: long } },
    ])
    t.strictSame(await offsetsOf('binary', { text: '4711' }), [0, 1, 3])
    t.strictSame(await offsetsOf('binary', { key: '4711' }), [0])
    t.strictSame(await offsetsOf('binary', { where: 'value = 4711 or header.offset > 4710' }), [1, 3])
    t.match(await search('binary', { text: 'FF fe' }), { records: { length: 1 }, undecoded: { count: 0 } })
  },
)

t.test('a filter that does not parse is refused, but the same text is accepted in a plain text search', async (t) => {
  await broker.produce('plain', ['cents > (', 'other'])
  t.match(await refusal('POST', 'topics/plain/search', { where: 'cents > (' }), /^400 .* column 9: expected a value/)
  t.strictSame(await offsetsOf('plain', { text: 'cents > (' }), [0])
})

t.test(
  'a search reports how many records it could not decode, and counts none of them twice across its pages of results',
  async (t) => {
    const good = { value: { id: 1, status: 'SHIPPED', cents: 1 }, valueSubject: 'orders-value' }
    const bad = [[0, 0, 0, 9, 9, 1], [0, 0, 0, 0, 1, 0x80], Buffer.alloc(600_000)].map((bytes) => Buffer.from(bytes))
    await post('topics', { name: 'mixed', partitions: 2 })
    for (const partition of [0, 1])
      for (const value of bad)
        await broker.produce('mixed', [
          { ...good, partition },
          { value, partition },
        ])
    for (const criteria of [{ where: 'cents = 1' }, { text: 'SHIPPED' }])
      for (const from of ['oldest', 'newest']) {
        const total = { matches: 0, undecoded: 0 }
        for (let cursor: string | null | undefined; cursor !== null;) {
          const found: Found = await search('mixed', { ...criteria, from, cursor, limit: 2 })
          total.matches += found.records.length
          total.undecoded += found.undecoded.count
          cursor = found.cursor
        }
        t.strictSame(total, { matches: 6, undecoded: 6 })
      }
    t.match((await search('mixed', { where: 'id = 9' })).undecoded.example, {
      offset: 1,
      reason: /no schema .* id 2313/,
    })
  },
)

t.test(
  'a record search in the web console looks through all record headers, but returns only those named in the "headers" field of the request',
  async (t) => {
    const trace = `${'\tat a.b.C\n'.repeat(500)}Caused by: the end`
    await broker.produce('dead', [{ value: 'x', headers: { trace, reason: 'late' } }])
    const found = await search('dead', { text: 'caused by', headers: ['reason', 'absent'] })
    t.match(found, { headerNames: ['trace', 'reason'], records: [{ headers: { length: 1, 0: { key: 'reason' } } }] })
    t.match(found.records[0]!.marks, [{ header: 'trace', pieces: [/^…/, 'Caused by', ': the end'] }])
    const { headers } = await get<ShownRecord>('topics/dead/record?place=0:0&view=all')
    t.equal(Buffer.from(headers[0]!.value!.base64, 'base64').toString(), trace)
    t.match(await refusal('POST', 'topics/dead/search', { headers: [1] }), /^400 headers must be a list/)
  },
)

t.test(
  'the example value that the console generates for a schema subject can be written to a topic, and the record is then shown with that subject',
  async (t) => {
    await post('topics', { name: 'samples' })
    for (const [offset, name] of ['orders-value', 'parcels', 'documents'].entries()) {
      const { json } = await get<Sample>(`subject/sample?name=${name}`)
      const record = { key: '7', keySubject: 'orders-key', value: json, valueSubject: name }
      await post('topics/samples/records', { record })
      const { key, value } = await get<ShownRecord>(`topics/samples/record?place=0:${offset}`)
      t.match([key, value], [{ decoded: { json: '7' } }, { decoded: { subjects: [name] } }])
      t.strictSame(Object.keys(JSON.parse(value!.decoded!.json)), Object.keys(JSON.parse(json)))
    }
    t.match(await get('subject/sample?name=documents'), { json: '{"n":5,"kind":"a"}' })
  },
)

t.test(
  'the console registers, lists and deletes schemas, and shows the reason if the registry refuses a request',
  async (t) => {
    const register = (schema: string) => post<Registered>('subject', { name: 'a/b', schema })
    t.match(await register('"int"'), { version: 1, isNew: true })
    const { id } = await register('\ufeff"long"')
    t.match(await register('"int"'), { version: 1, isNew: false })
    t.match(await refusal('POST', 'subject', { name: 'a/b', schema: '"boolean"' }), /^400 .*incompatible/)
    t.strictSame(await get<Subjects>('subjects/latest?contains=A&limit=1'), {
      subjects: [{ name: 'a/b', type: 'AVRO', version: 2, id, compatibility: 'BACKWARD' }],
      total: 3,
    })
    await ok('DELETE', 'subject?name=a/b&version=2')
    t.match(await get('subject?name=a/b'), { versions: { length: 1 } })
    await ok('DELETE', 'subject?name=a/b')
    t.match(await refusal('DELETE', 'subject?name=a/b'), /^404 Subject a\/b does not exist/)
  },
)

t.test(
  'the console changes no schemas if it is read-only, if the registry requires a login, or if the user lacks ALTER on the cluster',
  async (t) => {
    const cases = [
      [{ 'odradek.console.read.only': true }, /^403 This console is read-only/],
      [{ 'odradek.schema.registry.users': 'ada:secret' }, /^403 The schema registry has a login/],
      [{ 'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer' }, /^403 .* needs ALTER/],
    ] as const
    for (const [config, message] of cases) {
      await using guarded = await startBroker({
        console: true,
        schemaRegistry: { schemas: { s: { schema: '"int"' } } },
        config,
      })
      const routes = routesAt(guarded.consoleUrl)
      t.match(await routes.refusal('POST', 'subject', { name: 's', schema: '"long"' }), message)
      t.match(await routes.refusal('DELETE', 'subject?name=s'), message)
      t.match(await guarded.messages('_schemas'), { length: 1 })
      if (!('authorizer.class.name' in config)) t.match(await routes.get('subject?name=s'), { versions: { length: 1 } })
    }
  },
)
