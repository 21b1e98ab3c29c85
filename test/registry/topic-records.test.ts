import t from 'tap'
import { record, startRegistry } from './setup.ts'

const { broker, ask, codeOf, register } = await startRegistry(t)
t.beforeEach(() => broker.reset())

const schemaKey = (subject: string, version: number) =>
  `{"keytype":"SCHEMA","subject":"${subject}","version":${version},"magic":1}`

t.test('the topic has the records that other registries read', async (t) => {
  const { guid } = await register('a', '"int"')
  await ask('PUT /config', { compatibility: 'FULL' })
  await ask('PUT /mode/b', { mode: 'IMPORT' })
  await ask('DELETE /subjects/a')
  await ask('DELETE /subjects/a?permanent=true')
  t.same(
    (await broker.messages('_schemas')).map(({ key, value }) => [key, value]),
    [
      [schemaKey('a', 1), `{"subject":"a","version":1,"id":1,"guid":"${guid}","schema":"\\"int\\"","deleted":false}`],
      ['{"keytype":"CONFIG","subject":null,"magic":0}', '{"compatibilityLevel":"FULL"}'],
      ['{"keytype":"MODE","subject":"b","magic":0}', '{"mode":"IMPORT"}'],
      ['{"keytype":"DELETE_SUBJECT","subject":"a","magic":0}', '{"subject":"a","version":1}'],
      ['{"keytype":"NOOP","subject":"odradek.highest.id","magic":0}', '{"id":1}'],
      [schemaKey('a', 1), null],
    ],
  )
})

t.test('the topic of another registry opens, whatever else it holds', async (t) => {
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
