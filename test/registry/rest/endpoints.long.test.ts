// Needs: own process
import t from 'tap'
import { record, startRegistry } from '../setup.ts'

let { url, send, ask, codeOf, register } = {} as Awaited<ReturnType<typeof startRegistry>>
// A reset would not begin the ids at 1 again.
t.beforeEach(async (t) => {
  ;({ url, send, ask, codeOf, register } = await startRegistry(t))
})

const ORDER = record('Order', 'id')
const ORDER_2 = record('Order', 'id', 'note?')

t.test(
  'a schema has the same id under all subjects, and registering the schema again under the same subject adds no version',
  async (t) => {
    const first = await register('a', ORDER)
    t.match(first, { id: 1, version: 1, guid: /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/ })
    t.same(await register('a', `\ufeff${JSON.stringify(JSON.parse(ORDER), null, 2).replaceAll('\n', '\r\n')}`), first)
    t.match(await register('a', ORDER_2), { id: 2, version: 2 })
    t.match(await register('b', ORDER), { id: 1, version: 1, guid: first.guid })
    t.same(await ask('GET /schemas/ids/1?subject=b&name=ignored'), { schema: ORDER })
    t.same(await ask(`GET /schemas/guids/${first.guid}`), { schema: ORDER })
    t.same(await ask('POST /subjects/a?normalize=False', { schema: ORDER, unknown: 1 }), first)
    t.same(await ask('GET /subjects/a/versions/1'), {
      subject: 'a',
      version: 1,
      id: 1,
      guid: first.guid,
      schema: ORDER,
    })
    for (const latest of ['latest', '-1']) t.match(await ask(`GET /subjects/a/versions/${latest}`), { version: 2 })
    t.same(await ask('GET /subjects/a/versions/2/schema'), JSON.parse(ORDER_2))
    t.same(await ask('GET /schemas/ids/1/subjects'), ['a', 'b'])
    t.same(await ask('GET /schemas/ids/2/versions'), [{ subject: 'a', version: 2 }])
    t.same(await ask('GET //subjects/?limit=-1'), ['a', 'b'])
    t.same(await ask('GET /subjects?offset=1&limit=1'), ['b'])
    t.match(await ask('GET /schemas?latestOnly=True&subjectPrefix=a'), { length: 1, 0: { version: 2 } })
  },
)

t.test('each error response has a code and a message, including the response for an unknown route', async (t) => {
  await register('a', ORDER)
  const fails = async (code: number, message: RegExp, ...request: Parameters<typeof send>) =>
    t.match(await send(...request), { status: Number(`${code}`.slice(0, 3)), json: { error_code: code, message } })
  await fails(404, /no route/, 'GET /associations/resources/-/orders')
  await fails(405, /supports GET/, 'PATCH /subjects')
  await fails(400, /URI malformed/, 'GET /subjects/%/versions')
  await fails(400, /must be a JSON object/, 'POST /subjects/a/versions', '{')
  await fails(40401, /^Subject 'b' not found/, 'GET /subjects/b/versions/1')
  await fails(40401, /^Subject 'b' not found/, 'POST /subjects/b', { schema: ORDER })
  await fails(40402, /^Version 2 not found/, 'GET /subjects/a/versions/2')
  await fails(40403, /^Schema 9 not found$/, 'GET /schemas/ids/9')
  await fails(40403, /^Schema not found$/, 'POST /subjects/a', { schema: ORDER_2 })
  await fails(40408, /subject-level/, 'GET /config/a')
  await fails(40409, /subject-level/, 'GET /mode/a')
  await fails(42202, /^The specified version '0' is not a valid version id/, 'GET /subjects/a/versions/0')
  await fails(42203, /^Invalid compatibility level/, 'PUT /config', { compatibility: 'SIDEWAYS' })
  await fails(42204, /^Invalid mode/, 'PUT /mode', {})
  await fails(42208, /control characters/, 'POST /subjects/a%00/versions', { schema: ORDER })
  const versions = 'POST /subjects/c/versions'
  const wrong = [{}, { schema: '{' }, { schema: {} }, { schema: ORDER, schemaType: 'XML' }, { references: [1] }]
  for (const body of wrong) await fails(42201, /^Invalid schema/, versions, body)
  await fails(42209, /at most 2500000 bytes/, versions, { schema: ' '.repeat(10_000_000) })
  await fails(42209, /the limit is 1000000/, versions, { schema: ORDER + ' '.repeat(1_000_000) })
  await fails(42201, /^Invalid schema/, versions, { schema: `${'['.repeat(1000)}${']'.repeat(1000)}` })
  await fails(422, /metadata/, versions, `{"metadata":{"a":${'['.repeat(90_000)}${']'.repeat(90_000)}}}`)
  t.same(await ask('GET /subjects'), ['a'])
})

t.test(
  'a subject name may have any printable characters, even HTML tags, but responses are never served as HTML',
  async (t) => {
    const subjects = ['100%', '<script>x</script>', '__proto__', 'a/b.proto', 'größe 😀']
    for (const subject of subjects) t.equal((await register(subject, ORDER)).subject, subject)
    t.same(await ask('GET /subjects'), subjects)
    const { headers } = await fetch(`${url}/subjects/%3Cb%3E/versions`)
    t.equal(headers.get('content-type'), 'application/vnd.schemaregistry.v1+json')
    t.equal(headers.get('x-content-type-options'), 'nosniff')
  },
)

t.test(
  'the compatibility level decides whether a schema is checked backward or forward, and against the latest version or all versions',
  async (t) => {
    const history = [record('R', 'a'), record('R', 'a?', 'b?')]
    const candidates = { needsB: record('R', 'a?', 'b'), lacksA: record('R', 'b?'), needsC: record('R', 'a?', 'c') }
    const accepted = {
      NONE: 'needsB lacksA needsC',
      BACKWARD: 'needsB lacksA',
      BACKWARD_TRANSITIVE: 'lacksA',
      FORWARD: 'needsB lacksA needsC',
      FORWARD_TRANSITIVE: 'needsB needsC',
      FULL: 'needsB lacksA',
      FULL_TRANSITIVE: '',
    }
    for (const schema of history) await register('r', schema)
    for (const [compatibility, expected] of Object.entries(accepted)) {
      t.same(await ask('PUT /config/r', { compatibility }), { compatibility })
      const names = []
      for (const [name, schema] of Object.entries(candidates))
        if ((await ask('POST /compatibility/subjects/r/versions', { schema })).is_compatible) names.push(name)
      t.equal(names.join(' '), expected, compatibility)
    }
    t.match(await register('r', candidates.needsC), {
      error_code: 409,
      message: /^Schema being registered is incompatible with an earlier schema.* of version 2: R\.c: /,
    })
    t.match(await ask('POST /compatibility/subjects/r/versions/1?verbose=true', { schema: candidates.lacksA }), {
      is_compatible: false,
      messages: [/^version 1 cannot read data of the new schema: R\.a: /],
    })
    t.same(await ask('POST /compatibility/subjects/new/versions/latest', { schema: ORDER }), { is_compatible: true })
    t.same(await ask('DELETE /config/r'), { compatibilityLevel: 'FULL_TRANSITIVE' })
    t.same(await ask('GET /config/r?defaultToGlobal=true'), { compatibilityLevel: 'BACKWARD' })
  },
)

t.test(
  'with normalize=true, schemas that differ only in the order of their properties count as the same schema',
  async (t) => {
    const [one, other] = ['{"type":"string","a":1,"b":2}', '{"b":2,"a":1,"type":"string"}']
    await register('a', other)
    t.equal(await codeOf('POST /subjects/a', { schema: one }), 40403)
    t.match(await ask('POST /subjects/a?normalize=true', { schema: one }), { id: 1 })
    await ask('PUT /config', { normalize: true })
    t.match(await register('a', one), { version: 1 })
  },
)

t.test(
  'a soft delete hides a version, and a permanent delete frees its version number but not its schema id',
  async (t) => {
    await register('a', ORDER)
    await register('a', ORDER_2)
    await ask('PUT /config/a', { compatibility: 'FULL' })
    t.equal(await codeOf('DELETE /subjects/a/versions/2?permanent=true'), 40407)
    t.equal(await ask('DELETE /subjects/a/versions/latest'), 2)
    t.equal(await codeOf('DELETE /subjects/a/versions/2'), 40406)
    t.same(await ask('GET /subjects/a/versions'), [1])
    t.match(await ask('GET /subjects/a/versions/2?deleted=true'), { id: 2, deleted: true })
    t.same(await ask('GET /schemas/ids/2'), { schema: ORDER_2 })
    t.match(await register('a', ORDER_2), { id: 2, version: 3 })
    t.equal(await codeOf('DELETE /subjects/a?permanent=true'), 40405)
    t.same(await ask('DELETE /subjects/a'), [1, 3])
    t.equal(await codeOf('DELETE /subjects/a'), 40404)
    t.same([await ask('GET /subjects'), await ask('GET /subjects?deleted=true')], [[], ['a']])
    t.same(await ask('GET /config/a'), { compatibilityLevel: 'FULL' })
    t.same(await ask('DELETE /subjects/a?permanent=true'), [1, 2, 3])
    t.same([await codeOf('GET /config/a'), await codeOf('GET /schemas/ids/1')], [40408, 40403])
    t.match(await register('a', ORDER), { id: 3, version: 1 })
  },
)

t.test('a version cannot be deleted while another version refers to it', async (t) => {
  const schema = '{"type":"record","name":"Invoice","fields":[{"name":"order","type":"Order"}]}'
  const references = [{ name: 'Order', subject: 'order', version: 1 }]
  t.match(await register('order', schema, { references }), { error_code: 42201, message: /does not exist/ })
  await register('order', ORDER)
  await register('invoice', schema, { references: [{ ...references[0], version: -1 }] })
  t.same(await ask('GET /schemas/ids/2'), { schema, references })
  t.same(await ask('GET /subjects/order/versions/1/referencedby'), [2])
  for (const path of ['order', 'order/versions/1']) t.equal(await codeOf(`DELETE /subjects/${path}`), 42206)
  await ask('DELETE /subjects/invoice')
  t.same(await ask('DELETE /subjects/order'), [1])
  t.match(await register('other', schema, { references }), { error_code: 42201, message: /is deleted/ })
  t.equal(await codeOf('DELETE /subjects/order?permanent=true'), 42206, 'the id of the invoice still resolves')
})

t.test('the read-only mode forbids changes, and the import mode lets a client choose ids and versions', async (t) => {
  await register('a', ORDER)
  t.equal((await register('b', ORDER, { id: 7 })).error_code, 42205)
  await ask('PUT /mode', { mode: 'READONLY' })
  t.equal((await register('a', ORDER)).id, 1)
  t.equal((await register('a', ORDER_2)).error_code, 42205)
  t.equal(await codeOf('DELETE /subjects/a'), 42205)
  t.equal(await codeOf('PUT /config', { compatibility: 'NONE' }), 42205)
  t.equal(await codeOf('PUT /mode/a', { mode: 'IMPORT' }), 42205)
  t.same(await ask('PUT /mode/a?force=true', { mode: 'IMPORT' }), { mode: 'IMPORT' })
  t.equal((await register('a', '"int"')).error_code, 42205)
  t.equal((await register('a', '"int"', { id: 1 })).error_code, 42205)
  t.equal((await register('a', ORDER, { id: 5, version: 1 })).error_code, 42207)
  t.match(await register('a', '"int"', { id: 100, version: 9 }), { id: 100, version: 9 })
  await register('a', '"long"', { id: 50, version: 4 })
  t.same(await ask('GET /subjects/a/versions'), [1, 4, 9])
  await ask('PUT /mode', { mode: 'READONLY_OVERRIDE' })
  t.equal((await register('a', '"float"', { id: 60 })).error_code, 42205)
  t.same([await ask('DELETE /mode/a'), await ask('DELETE /mode')], [{ mode: 'IMPORT' }, { mode: 'READONLY_OVERRIDE' }])
  t.match(await register('a', '"double"'), { id: 101, version: 10 })
})

t.test('metadata and rules are stored with a schema, and the next version inherits them', async (t) => {
  const metadata = { properties: { owner: 'sales', major: '1' } }
  const ruleSet = { domainRules: [{ name: 'check', kind: 'CONDITION', type: 'CEL', expr: 'true' }] }
  await register('a', ORDER, { metadata, ruleSet })
  t.same(await ask('GET /schemas/ids/1'), { schema: ORDER, metadata, ruleSet })
  t.match(await ask('POST /subjects/a', { schema: ORDER }), { id: 1 })
  t.match(await register('b', ORDER), { id: 2 })
  t.match(await register('a', ORDER_2), { version: 2, metadata, ruleSet })
  await ask('PUT /config/a', { compatibilityGroup: 'major', overrideMetadata: { properties: { owner: 'it' } } })
  const next = { metadata: { properties: { major: '2' } } }
  const merged = { properties: { major: '2', owner: 'it' } }
  t.match(await register('a', '"int"', next), { version: 3, metadata: merged }, 'another group is not compared')
  t.match(await register('a', '"int"', next), { version: 3 })
  t.match(await ask('GET /subjects/a/metadata?key=major&value=1&key=owner&value=sales'), { version: 2 })
  await ask('PUT /config/short', { alias: 'a' })
  t.same(await ask('GET /subjects/short/versions'), [1, 2, 3])
})

t.test(
  "a registration that has metadata but no schema adds a version that reuses the subject's latest schema",
  async (t) => {
    await register('a', ORDER)
    const metadata = { properties: { owner: 'sales' } }
    t.match(await ask('POST /subjects/a/versions', { metadata }), { version: 2, schema: ORDER, metadata })
  },
)
