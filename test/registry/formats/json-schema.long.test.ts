import * as fc from 'fast-check'
import t from 'tap'
import type { Json } from '../../../src/registry/formats/json.ts'
import { interpret } from '../../../src/registry/formats/json-schema/pattern-interpreter.ts'
import { Budget } from '../../../src/registry/formats/limits.ts'
import { PROPERTY_SEED } from '../../property-seed.ts'
import { jsonSchema, problems } from './helpers.ts'
import { checkChanges, checkValidator } from './json-schema-pairs.ts'

const $schema = 'https://json-schema.org/draft/2020-12/schema'
const open = (properties: object, more = {}) => ({ type: 'object', properties, ...more })
const closed = (properties: object, more = {}) => open(properties, { additionalProperties: false, ...more })
const string = { type: 'string' }

t.test('a parsed schema keeps its keys in their original order, but normalText() sorts them', async (t) => {
  const schema = jsonSchema('\uFEFF{ "type": "integer",\r\n "maximum": 9223372036854775807 }')
  t.equal(schema.text, '{"type":"integer","maximum":9223372036854775807}')
  t.equal(schema.normalText(), '{"maximum":9223372036854775807,"type":"integer"}')
})

t.test('an invalid schema is refused with the location and the cause of the error', async (t) => {
  const cases: [unknown, RegExp][] = [
    ['{"type":', /the schema is not JSON/],
    ['[]', /a JSON Schema is an object, true or false/],
    [open({ a: { type: 'strnig' } }), /^#\/properties\/a\/type must be equal to one of the allowed values: array, /],
    [{ $schema, items: [] }, /#\/items .*draft 2020/],
    [{ $schema: 'http://json-schema.org/draft-04/schema#', minimum: 1, exclusiveMinimum: 1 }, /must be boolean/],
    [{ $schema: 'https://json-schema.org/draft/2019-09/schema', required: 'a' }, /#\/required must be array/],
    [{ $ref: '#/x/a', x: { a: { required: 1 } } }, /required must be array/],
    [{ pattern: '[' }, /the pattern "\[" is not valid/],
    [{ $ref: '#/definitions/a' }, /points to no schema/],
    [{ $ref: '#/definitions/a', definitions: { a: { $ref: '#' } } }, /leads only to itself/],
    [{ $ref: 'http://127.0.0.1:1/a.json' }, /names another schema; nothing is fetched/],
  ]
  for (const [schema, message] of cases) t.throws(() => jsonSchema(schema), { name: 'SchemaError', message })
})

t.test('a $ref can identify a referenced schema either by its reference name or by its $id', async (t) => {
  const referred = {
    'customer.json': { $id: 'https://example.com/crm/c.json', $defs: { name: string }, type: 'object' },
  }
  const fits = (schema: object, value: Json) => t.doesNotThrow(() => jsonSchema(schema, referred).encode(value))
  fits({ $ref: 'customer.json' }, {})
  fits({ $id: 'https://example.com/shop/order.json', allOf: [{ $ref: 'customer.json#/$defs/name' }] }, 'a')
  fits({ $id: 'https://example.com/shop/order.json', allOf: [{ $ref: '../crm/c.json' }] }, {})
  fits({ $schema, $ref: '#n', $defs: { 'a/b': { $anchor: 'n', $ref: '#/$defs/c~1d%20e' }, 'c/d e': string } }, 'a')
  t.throws(() => jsonSchema({ $ref: 'customer.json' }, referred).encode(1), /expected object, got 1/)
})

t.test('a change is compatible if the new schema accepts all values of the old one', async (t) => {
  const kind = (name: string, more = {}) => closed({ kind: { const: name }, ...more }, { required: ['kind'] })
  const only = (...names: string[]) => closed(Object.fromEntries(names.map((name) => [name, string])))
  const tree = (leaf: object) => closed({ leaf, children: { type: 'array', items: { $ref: '#' } } })
  const cases: [before: object, after: object, problem?: string][] = [
    [closed({}), closed({ a: string })],
    [open({ a: string }), open({})],
    [open({}), open({ a: {} })],
    [open({ a: string }, { required: ['a'], title: 'A' }), open({ a: { type: ['string', 'null'] } })],
    [
      { type: 'integer', exclusiveMinimum: 0 },
      { type: 'number', minimum: 1 },
    ],
    [{ multipleOf: 0.03 }, { multipleOf: 0.01 }],
    [{ enum: ['a'] }, { type: 'string', maxLength: 1 }],
    [string, { oneOf: [{ type: 'null' }, string] }],
    [{ oneOf: [kind('a'), kind('b')] }, { oneOf: [kind('c'), kind('b'), kind('a', { x: string })] }],
    [
      { oneOf: [open({ a: string }), open({ b: string })] },
      { oneOf: [open({ b: string }), open({ a: string }), string] },
    ],
    [tree({ type: 'integer' }), tree({ type: 'number' })],
    [
      { items: [string], additionalItems: false },
      { $schema, prefixItems: [string, string] },
    ],
    [open({}, { additionalProperties: string }), open({ a: string })],
    [{ oneOf: [only('a'), only('b')] }, { oneOf: [only('a'), only('b'), only('c')] }],
    [{ oneOf: [only('a'), only('b')] }, { oneOf: [only('a', 'z'), only('b')] }],
    [
      { oneOf: [only('id', 'a'), only('id', 'b')] },
      { oneOf: [only('id', 'a', 'z'), only('id', 'b'), only('id', 'c')] },
    ],
    [{ oneOf: [only('a'), only('b')] }, { oneOf: [only('a', 'b'), only('b')] }, 'SUM_TYPE_OVERLAPS $'],
    [{ oneOf: [only('a'), string] }, { oneOf: [only('a'), string, only('c')] }, 'SUM_TYPE_OVERLAPS $'],
    [open({}), open({ a: string }), 'PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL $.a'],
    [closed({ a: string }), closed({}), 'PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL $.a'],
    [open({}), closed({}), 'ADDITIONAL_PROPERTIES_NARROWED $'],
    [closed({}), closed({ a: string }, { required: ['a'] }), 'REQUIRED_ATTRIBUTE_ADDED $.a'],
    [tree({ type: 'number' }), tree({ type: 'integer' }), 'TYPE_NARROWED $.leaf'],
    [{ items: { enum: [1, 2] } }, { items: { enum: [1] } }, 'ENUM_ARRAY_NARROWED $[]'],
    [{ maximum: 2 }, { exclusiveMaximum: 2 }, 'MAXIMUM_DECREASED $'],
    [{ maxLength: 2 }, { maxLength: 1 }, 'MAX_LENGTH_DECREASED $'],
    [{ pattern: 'a' }, { pattern: 'b' }, 'PATTERN_CHANGED $'],
    [{ type: ['string', 'array'] }, { anyOf: [string] }, 'SUM_TYPE_NARROWED $'],
    [string, { oneOf: [string, { maxLength: 1 }] }, 'SUM_TYPE_OVERLAPS $'],
  ]
  for (const [before, after, problem] of cases)
    t.same(problems(jsonSchema(after), jsonSchema(before)), problem ? [problem] : [], JSON.stringify([before, after]))
})

t.test(
  'if a value does not match the schema, validate() throws an error with the path of the mismatch, but decode() accepts the value',
  async (t) => {
    const schema = jsonSchema(
      closed({ items: { items: open({ price: { multipleOf: 0.01 } }, { required: ['price'] }) } }),
    )
    const refuses = (text: string, message: string) =>
      t.throws(() => schema.validate(Buffer.from(text)), { name: 'ValueError', message })
    t.equal(String(schema.encode({ items: [{ price: 19.99 }] })), '{"items":[{"price":19.99}]}')
    refuses('{"items":[{"price":1},{}]}', '$.items[1].price: the required property is missing')
    refuses('{"constructor":1}', '$.constructor: the schema allows nothing here')
    refuses('{"items"', 'the value is not JSON')
    t.strictSame(schema.decode(Buffer.from('{"a":[12345678901234567890,"12345678901234567890"]}')), {
      a: [12345678901234567890n, '12345678901234567890'],
    })
  },
)

t.test('no regular expression in a schema takes exponential time to match', async (t) => {
  const text = `${'a'.repeat(5000)}!`
  t.throws(() => jsonSchema({ pattern: '^(a+)+$' }).encode(text), /does not match the pattern/)
  t.ok(jsonSchema({ pattern: '\\u00e4\\d' }).encode('-ä1-'))
  t.throws(() => jsonSchema({ pattern: '^(?=a)(a+)\\1$' }).encode(text), /cannot be checked: it has a backreference/)
  t.throws(
    () => jsonSchema({ pattern: '(.?){1000}(b?){1000}' }).encode(text),
    /cannot be checked|more than 1000000 steps/,
  )
})

t.test(
  'unevaluatedProperties and unevaluatedItems do not apply to properties and items that a matching subschema has evaluated',
  async (t) => {
    const branches = [{ properties: { a: string } }, { properties: { b: string } }]
    const object = jsonSchema({ $schema, anyOf: branches, unevaluatedProperties: false })
    t.ok(object.encode({ a: '', b: '' }))
    t.throws(() => object.encode({ a: '', b: 1 }), /\$\.b: the schema allows nothing here/)
    const list = jsonSchema({ $schema, allOf: [{ prefixItems: [true] }], contains: string, unevaluatedItems: false })
    t.ok(list.encode([1, 'a']))
    t.throws(() => list.encode([1, 'a', 2]), /\$\[2\]/)
  },
)

t.test(
  'if a random schema change is reported as compatible, JSON documents that were valid under the old schema are also valid under the new one',
  async (t) => {
    const { values, wrong } = checkChanges(PROPERTY_SEED, 100)
    t.same(wrong, [])
    t.ok(values > 100)
  },
)

t.test('the validator agrees with Ajv on random values', async (t) => t.same(checkValidator(PROPERTY_SEED, 20), []))

t.test("patterns support JavaScript's Unicode classes, lookaheads and lookbehinds", async (t) => {
  const cases: [pattern: string, matching: string, other: string][] = [
    ['^\\p{Letter}+$', 'é', '1'],
    ['^\\p{Script=Greek}\\p{digit}$', 'π৪', 'p4'],
    ['^\\s$', '\u00a0', '\u200b'],
    ['^\\S[^\\s-][\\S]$', 'a😀\u200b', 'a\u2003b'],
    ['^[\\u{1F600}-\\u{1F64F}]$', '😀', 'a'],
    ['^(?=.*\\d)(?!.*\\-\\-)[\\w\\-]{4,}$', 'a-1b', 'a--1'],
    ['^((?!ab).)*$', 'ba'.padEnd(5000, 'c'), 'cab'],
    ['(?i)(?<!a)b$', 'CB', 'AB'],
    ['^(?!b)(a+)+$', 'aa', `${'a'.repeat(200)}!`],
  ]
  for (const [pattern, matching, other] of cases) {
    t.ok(jsonSchema({ pattern }).encode(matching), pattern)
    t.throws(() => jsonSchema({ pattern }).encode(other), /does not match the pattern/, pattern)
  }
})

t.test("the registry's own regular expression interpreter gives the same results as RegExp", async (t) => {
  const { sequence } = fc.letrec<{ sequence: string; part: string }>((tie) => ({
    sequence: fc.array(tie('part'), { maxLength: 4 }).map((parts) => parts.join('')),
    part: fc.oneof(
      { maxDepth: 3 },
      fc.constantFrom('a', 'b', 'a*', '.', '[^a]+', 'b{2}', '.{1,2}?', '|', '^', '$', '\\b', '😀?'),
      fc.tuple(fc.constantFrom('(?=', '(?!', '(?<=', '(?<!'), tie('sequence')).map(([head, body]) => `${head}${body})`),
      fc.tuple(tie('sequence'), fc.constantFrom('', '*', '+', '?', '{2,}')).map(([body, count]) => `(${body})${count}`),
    ),
  }))
  const text = fc.string({ unit: fc.constantFrom('a', 'b', ' '), maxLength: 6 })
  const agrees = fc.property(sequence, text, (pattern, value) => {
    const budget = new Budget(1e7, (excess) => new Error(excess))
    return interpret(pattern, budget)(value, budget) === new RegExp(pattern, 'u').test(value)
  })
  await t.resolves(fc.assert(agrees, { numRuns: 300 }))
})

t.test('a $ref may point to the meta-schema of a JSON Schema draft', async (t) => {
  for (const draft of ['draft-04', 'draft-06', 'draft-07', 'draft/2019-09', 'draft/2020-12']) {
    const schema = jsonSchema({
      properties: { s: { $ref: `http${draft.includes('/') ? 's' : ''}://json-schema.org/${draft}/schema#` } },
    })
    t.ok(schema.encode({ s: { items: { minLength: 1 } } }), draft)
    t.throws(
      () => schema.encode({ s: { not: { minLength: -1 } } }),
      /\$\.s\.not\.minLength: expected at least 0/,
      draft,
    )
  }
  t.throws(() => jsonSchema({ $ref: 'http://json-schema.org/draft-03/schema' }), /nothing is fetched/)
})

t.test('an error in a multi-line schema names the line of the subschema that is invalid', async (t) => {
  for (const wrong of ['{"type":"strnig"}', '{"pattern":"["}', '{"$ref":"#/nowhere"}'])
    t.throws(() => jsonSchema(`{"properties":{\n"a":{},\n"b":${wrong}\n}}`), /^line 3: /, wrong)
  t.throws(() => jsonSchema({ type: 'array', items: 'string' }), /looks like AVRO/)
})
