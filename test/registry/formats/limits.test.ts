import t from 'tap'
import { parseSchema } from '../../../src/registry/formats/parse.ts'
import { SCHEMA_TYPES } from '../../../src/registry/formats/schema.ts'
import { avro, hex, jsonSchema, problems, protobuf } from './helpers.ts'

const times = <T>(count: number, item: (index: number) => T) => Array.from({ length: count }, (_, index) => item(index))

t.test('a schema of 10 MB is refused before it is parsed', async (t) => {
  for (const schemaType of SCHEMA_TYPES) {
    const message = 'the schema has 10000000 bytes; the limit is 1000000'
    t.throws(() => parseSchema({ schemaType, schema: '['.repeat(10_000_000) }), {
      name: 'SchemaTooLargeError',
      message,
    })
  }
})

t.test('a schema that is nested 1,000 levels deep is refused', async (t) => {
  const nested = (open: string, inner: string, close: string) => open.repeat(1000) + inner + close.repeat(1000)
  t.throws(() => avro(nested('{"type":"array","items":', '"int"', '}')), /nests more than 200 levels deep/)
  t.throws(() => jsonSchema(nested('{"items":', '{}', '}')), /nests more than 200 levels deep/)
  t.throws(() => protobuf(nested('message M {', '', '}')), /messages nest more than 32 levels deep/)
  t.throws(() => protobuf(`option features = ${nested('{a', '{}', '}')};`), /nests more than 200 levels deep/)
})

t.test('a schema with more than 10,000 declarations is refused', async (t) => {
  const tooMany = { name: 'SchemaTooLargeError', message: /more than 10000 declarations/ }
  t.throws(() => avro({ type: 'enum', name: 'E', symbols: times(10_001, (n) => `s${n}`) }), tooMany)
  t.throws(() => jsonSchema({ allOf: times(10_001, () => true) }), tooMany)
  t.throws(() => protobuf(`enum E { ${times(10_001, (n) => `c${n} = ${n};`).join('')} }`), tooMany)
  t.throws(() => protobuf(hex('22 00'.repeat(100_000)).toString('base64')), tooMany)
})

t.test(
  'a schema is refused if a reference is missing, is circular or has another schema type, or if there are too many references',
  async (t) => {
    const referring = (subject: string) => ({ schema: '"int"', references: [{ name: 'N', subject, version: 1 }] })
    t.throws(() => parseSchema(referring('a')), /the reference N names version 1 of subject a, which does not exist/)
    t.throws(
      () => parseSchema(referring('a'), ({ subject }) => referring(subject === 'a' ? 'b' : 'a')),
      /a cycle: version 1 of subject a -> version 1 of subject b -> version 1 of subject a/,
    )
    t.throws(() => parseSchema(referring('a'), ({ subject }) => referring(`${subject}a`)), /more than 200 schemas/)
    t.throws(() => parseSchema(referring('a'), () => ({ schemaType: 'JSON', schema: '{}' })), /not of type AVRO/)
    t.throws(() => avro('"A"', { A: '{' }), /in the reference A: the schema is not JSON/)
  },
)

t.test(
  'a schema comparison or a value validation that would take exponential time stops at a complexity limit',
  async (t) => {
    const choices = jsonSchema({
      type: 'string',
      allOf: times(40, (n) => ({ anyOf: [{ minLength: n }, { maxLength: n }] })),
    })
    t.same(problems(jsonSchema({ maxLength: 1 }), choices), ['TOO_COMPLEX schema'])
    const twice = (n: number) => (n === 40 ? {} : { allOf: times(2, () => ({ $ref: `#/definitions/${n + 1}` })) })
    const doubling = jsonSchema({ $ref: '#/definitions/0', definitions: { ...times(41, twice) } })
    t.throws(() => doubling.encode(1), /the value takes more than 1000000 steps/)
    t.throws(() => jsonSchema({ anyOf: [{ $ref: '#' }] }).encode(1), /leads more than 600 levels deep/)
  },
)

t.test(
  'Protobuf decoding refuses a payload that exceeds the limit on decoding work, or whose messages are nested too deeply',
  async (t) => {
    const wide = protobuf(
      `syntax = "proto3"; message M { repeated M m = 1; ${times(500, (n) => `bool f${n} = ${n + 2};`).join('')} }`,
    )
    t.throws(() => wide.decode(hex(`00 ${'0a 00'.repeat(5000)}`)), /takes more than 1000000 steps/)
    t.throws(() => wide.decode(hex(`00 ${'c3 3e'.repeat(5000)}`)), /nest more than 100 levels deep/)
  },
)

t.test('an Avro schema and a JSON Schema are incompatible with each other', async (t) => {
  t.same(problems(avro('"string"'), jsonSchema({ type: 'string' })), ['SCHEMA_TYPE_CHANGED schemaType'])
})
