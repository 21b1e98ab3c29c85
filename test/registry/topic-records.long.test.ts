// Needs: own process
import t from 'tap'
import { fingerprintOf } from '../../src/registry/content.ts'
import type { SchemaType } from '../../src/registry/formats/schema.ts'
import { record, startRegistry } from './setup.ts'

let { broker, ask, codeOf, register } = {} as Awaited<ReturnType<typeof startRegistry>>
// A reset would not begin the ids at 1 again.
t.beforeEach(async (t) => {
  ;({ broker, ask, codeOf, register } = await startRegistry(t))
})

const schemaKey = (subject: string, version: number) =>
  `{"keytype":"SCHEMA","subject":"${subject}","version":${version},"magic":1}`

t.test('the records in _schemas have the format that other registries read', async (t) => {
  const { guid } = await register('a', '"int"')
  await ask('PUT /config', { compatibility: 'FULL' })
  await ask('PUT /mode/b', { mode: 'IMPORT' })
  await ask('DELETE /subjects/a')
  await ask('DELETE /subjects/a?permanent=true')
  t.same(
    (await broker.messages('_schemas')).map(({ key, value }) => [key, value]),
    [
      [
        schemaKey('a', 1),
        `{"subject":"a","version":1,"id":1,"guid":"${guid}","schema":"\\"int\\"","deleted":false,"odradekFormat":2}`,
      ],
      ['{"keytype":"CONFIG","subject":null,"magic":0}', '{"compatibilityLevel":"FULL"}'],
      ['{"keytype":"MODE","subject":"b","magic":0}', '{"mode":"IMPORT"}'],
      ['{"keytype":"DELETE_SUBJECT","subject":"a","magic":0}', '{"subject":"a","version":1}'],
      ['{"keytype":"NOOP","subject":"odradek.highest.id","magic":0}', '{"id":1}'],
      [schemaKey('a', 1), null],
    ],
  )
})

t.test('a _schemas topic that another registry wrote is loaded, even if it holds unknown records', async (t) => {
  const spaced = JSON.stringify(JSON.parse(record('Order', 'id')), null, 1)
  const version = (subject: string, number: number, id: number, schema: string, more = {}) => ({
    key: schemaKey(subject, number),
    value: { subject, version: number, id, schema, deleted: false, ...more },
  })
  await broker.produce('_schemas', [
    { key: '{"keytype":"NOOP","magic":0}', value: null },
    version('orders', 1, 41, spaced, { ts: 7, references: null }),
    version('gone', 1, 42, '"int"'),
    { key: '{"keytype":"DELETE_SUBJECT","subject":"gone","magic":0}', value: { subject: 'gone', version: 1 } },
    { key: '{"keytype":"CLEAR_SUBJECT","subject":"gone","magic":0}', value: { subject: 'gone' } },
    { key: 'no JSON', value: 'x' },
    { key: schemaKey('damaged', 1), value: { id: 'many' } },
    version(':.other:orders', 1, 41, '"long"'),
    version('invalid', 1, 43, '{'),
    { key: '{"keytype":"CONFIG","subject":"orders","magic":0}', value: { compatibilityLevel: 'FULL', alias: null } },
  ])
  t.same(await ask('GET /subjects'), [':.other:orders', 'invalid', 'orders'])
  t.same(await ask('GET /schemas/ids/41'), { schema: spaced })
  t.same(await ask('GET /schemas/ids/41?subject=:.other:'), { schema: '"long"' })
  t.same(await ask('GET /config/orders'), { compatibilityLevel: 'FULL' })
  t.match(await register('orders', record('Order', 'id')), { id: 41, version: 1 }, 'it prints schemas otherwise')
  t.match(await register('orders', record('Order', 'id', 'note?')), { id: 44, version: 2 })
  t.match(await register('invalid', '"int"'), { error_code: 409, message: /version 1 cannot be compared/ })
  await ask('DELETE /subjects/orders/versions/1')
  t.match(JSON.parse((await broker.messages('_schemas')).at(-1)!.value!), { ts: 7, deleted: true })
  t.equal(await codeOf('GET /subjects/damaged/versions'), 40401)
})

/** Returns the `_schemas` record for version 1 of a subject, as another schema registry would write it. */
const foreign = (subject: string, id: number, schemaType: SchemaType, schema: string) => ({
  key: schemaKey(subject, 1),
  value: { subject, version: 1, id, schemaType, schema, deleted: false },
})

/**
 * Returns the `_schemas` record for version 1 of a subject, as earlier Odradek releases wrote it: with a `guid`, but
 * without the field `odradekFormat`.
 */
function withoutFormat(...args: Parameters<typeof foreign>) {
  const { key, value } = foreign(...args)
  return { key, value: { ...value, guid: fingerprintOf({ ...value, references: [] }) } }
}

t.test('a _schemas record with an empty value, as Karapace writes it, is read as a deletion', async (t) => {
  const deleted = [
    foreign('s', 1, 'AVRO', '"int"'),
    { key: '{"keytype":"CONFIG","subject":"s","magic":0}', value: { compatibilityLevel: 'NONE' } },
    { key: '{"keytype":"MODE","subject":"s","magic":0}', value: { mode: 'READONLY' } },
  ]
  await broker.produce('_schemas', [...deleted, ...deleted.map(({ key }) => ({ key, value: '' }))])
  const codes = await Promise.all(['/schemas/ids/1', '/config/s', '/mode/s'].map((path) => codeOf(`GET ${path}`)))
  t.same(codes, [40403, 40408, 40409])
})

t.test(
  "a tombstone in _schemas has exactly the key of the deleted record, even if the key's JSON fields are in an unusual order",
  async (t) => {
    await broker.produce('_schemas', [
      { ...foreign('old', 7, 'AVRO', '"string"'), key: '{"subject":"old","version":1,"magic":0,"keytype":"SCHEMA"}' },
      { key: '{"subject":"old","magic":0,"keytype":"MODE"}', value: { mode: 'READWRITE' } },
      { key: '{"keytype":"CONFIG","magic":0}', value: { compatibilityLevel: 'NONE' } },
    ])
    for (const path of ['/subjects/old/versions/1', '/subjects/old/versions/1?permanent=true', '/config'])
      await ask(`DELETE ${path}`)
    const compacted = new Map((await broker.messages('_schemas')).map(({ key, value }) => [key, value]))
    t.same([...compacted.values()].filter(Boolean), ['{"id":7}'])
  },
)

t.test(
  'a lookup finds a schema even if Karapace stored the schema with its JSON properties or Protobuf declarations in another order',
  async (t) => {
    const proto = (body: string) => `syntax = "proto3"; message M { ${body} }`
    const [oneof, field, nested, map] = [
      'oneof o { int32 a = 1; }',
      'int32 b = 2;',
      'message N {}',
      'map<bool, bool> c = 3;',
    ]
    await broker.produce('_schemas', [
      foreign('j', 1, 'JSON', '{"properties":{"a":{"minimum":0.5},"b":{}},"type":"object"}'),
      foreign('p', 2, 'PROTOBUF', proto(field + map + oneof + nested)),
      withoutFormat('own', 3, 'JSON', '{"title":"a","type":"object"}'),
    ])
    const find = (subject: string, schemaType: string, schema: string) =>
      ask(`POST /subjects/${subject}`, { schemaType, schema })
    t.match(await find('j', 'JSON', '{"type":"object","properties":{"b":{},"a":{"minimum":0.50}}}'), { id: 1 })
    t.match(await find('p', 'PROTOBUF', proto(nested + oneof + field + map)), { id: 2 })
    t.match(await find('p', 'PROTOBUF', proto(nested + oneof + field)), { error_code: 40403 })
    t.match(
      await find('own', 'JSON', '{"type":"object","title":"a"}'),
      { error_code: 40403 },
      "Odradek's own records keep their order",
    )
  },
)

t.test(
  'registering a JSON schema again returns the same id, even if an earlier Odradek release changed the value 1.0 to 1 in the stored schema',
  async (t) => {
    const schema = (number: string, keys = '"b":{},"404":{}') => `{"maximum":${number},"properties":{${keys}}}`
    const add = (subject: string, text: string) => register(subject, text, { schemaType: 'JSON' })
    const rounded = schema('1', '"404":{},"b":{}')
    await broker.produce('_schemas', [withoutFormat('a', 1, 'JSON', rounded)])
    for (const subject of ['a', 'b', 'b'])
      t.match(await add(subject, schema('1.0')), { id: 1, version: 1, schema: rounded })
    t.match(await ask('POST /subjects/a?normalize=true', { schema: schema('1.0'), schemaType: 'JSON' }), { id: 1 })
    t.match(await add('c', '{"maximum":2}'), { id: 2 })
    t.match(
      await add('c', '{"maximum":2.0}'),
      { id: 3, schema: '{"maximum":2.0}' },
      'new schemas differ by their spelling',
    )
  },
)

t.test(
  "registering an Avro schema again returns the same id, even if an earlier Odradek release reordered the schema's JSON keys",
  async (t) => {
    await broker.produce('_schemas', [withoutFormat('a', 1, 'AVRO', '{"7":"x","type":"int"}')])
    for (const subject of ['a', 'a', 'b', 'b'])
      t.match(await register(subject, '{"type":"int","7":"x"}'), { id: 1, version: 1 })
  },
)

t.test(
  'a schema that protoc refuses cannot be newly registered, but stays usable if it is already stored',
  async (t) => {
    const schema = (name: string) => `syntax = "proto3";\n\nmessage ${name} {\n  reserved 1, 1;\n}\n`
    const add = (subject: string, text: string) => register(subject, text, { schemaType: 'PROTOBUF' })
    await broker.produce('_schemas', [withoutFormat('a', 1, 'PROTOBUF', schema('A'))])
    for (const subject of ['a', 'b']) t.match(await add(subject, schema('A')), { id: 1 })
    t.match(await add('a', 'syntax = "proto3"; message A {}'), { version: 2 })
    const refusal = { error_code: 42201, message: 'line 3: B: the number 1 is in two ranges' }
    t.match(await add('c', schema('B')), refusal)
    t.match(
      await ask('POST /compatibility/subjects/c/versions', { schema: schema('B'), schemaType: 'PROTOBUF' }),
      refusal,
    )
  },
)

t.test(
  'the default context prefix ":.:" is stripped from a subject name, unless the _schemas topic already holds a subject under the prefixed name',
  async (t) => {
    await broker.produce('_schemas', [withoutFormat(':.:literal', 1, 'AVRO', '"int"')])
    t.match(await register(':.:orders', record('Order')), { subject: 'orders' })
    t.match(await ask('GET /subjects/:.:literal/versions/1'), { id: 1 })
    const references = [{ name: 'Order', subject: ':.:orders', version: 1 }]
    t.match(await register(':.other:list', '["Order"]', { references }), { references: [{ subject: 'orders' }] })
    await ask('PUT /config/:.:orders', { compatibility: 'FULL' })
    t.same(await ask('GET /config/orders'), { compatibilityLevel: 'FULL' })
    t.same(await ask('GET /subjects?subjectPrefix=:.:'), [':.:literal', 'orders'])
  },
)
