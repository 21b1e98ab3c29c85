import * as fc from 'fast-check'
import t from 'tap'
import { parseJson, printJson } from '../../../src/registry/formats/json.ts'
import { type Schema, ValueError } from '../../../src/registry/formats/schema.ts'
import { avro, jsonSchema, problems, protobuf } from './helpers.ts'

const parsed = (text: string) => parseJson(text, (problem) => new ValueError(problem))

/**
 * Encodes JSON text with the schema, decodes it again, and returns the resulting JSON. Returns undefined if the text is
 * refused.
 */
function readBack(schema: Schema, text: string): string | undefined {
  try {
    return printJson(schema.decode(schema.encode(parsed(text))))
  } catch (error) {
    if (error instanceof ValueError) return undefined
    throw error
  }
}

/**
 * Parses a decimal number and returns it multiplied by 10^2000, as an exact integer. This helper does not use the
 * arithmetic code that is being tested.
 */
function exact(text: string): bigint {
  const [, whole, fraction = '', exponent = '0'] = /(-?\d+)(?:\.(\d+))?(?:e([+-]?\d+))?/i.exec(text)!
  return BigInt(whole + fraction) * 10n ** BigInt(2000 + Number(exponent) - fraction.length)
}

const digits = (most: number) =>
  fc
    .array(fc.constantFrom(...'0001234567899'), { minLength: 1, maxLength: most, size: 'max' })
    .map((all) => all.join(''))
const optional = (part: fc.Arbitrary<string>) => fc.oneof(fc.constant(''), part)
const exponent = fc.oneof(fc.integer({ min: -25, max: 25 }), fc.integer({ min: -400, max: 400 }))
const jsonNumber = fc
  .tuple(
    fc.constantFrom('', '-'),
    digits(22).map((text) => String(BigInt(text))),
    optional(digits(20).map((text) => `.${text}`)),
    optional(fc.tuple(fc.constantFrom('e', 'E'), exponent).map((parts) => parts.join(''))),
  )
  .map((parts) => parts.join(''))

t.test('any JSON number either keeps all its digits when it is encoded and decoded, or is refused', async (t) => {
  const field = (type: string) =>
    protobuf(`syntax = "proto3"; import "google/protobuf/struct.proto"; message M { optional ${type} n = 1; }`)
  const record = (type: unknown) => avro({ type: 'record', name: 'R', fields: [{ name: 'n', type }] })
  const decimal = { type: 'bytes', logicalType: 'decimal', precision: 40, scale: 15 }
  const sameText = (given: string, back: string) => back === `{"n":${given}}`
  const sameValue = (given: string, back: string) => exact(back) === exact(given)
  // Returns whether a number has survived a round trip through a double. The result `back` must equal the input
  // `given`, either exactly or after rounding to as many significant digits as the input has.
  const sameDouble = (given: string, back: string) => {
    const count = String(exact(given)).replace(/^-|0+$/g, '').length
    return sameValue(given, back) || exact(JSON.parse(back).n.toPrecision(count)) === exact(given)
  }
  const cases = [
    [jsonSchema({ properties: { n: { type: 'number' } } }), sameText],
    ...[record('int'), record('long'), record(decimal)].map((schema) => [schema, sameValue] as const),
    ...['int32', 'uint64', 'sfixed64'].map((type) => [field(type), sameValue] as const),
    ...[record('double'), field('double'), field('google.protobuf.Value')].map(
      (schema) => [schema, sameDouble] as const,
    ),
  ] as const
  const accepted = new Set<Schema>()
  const holds = fc.property(jsonNumber, (given) =>
    cases.every(([schema, isSame]) => {
      const back = readBack(schema, `{"n":${given}}`)
      if (back !== undefined) accepted.add(schema)
      return back === undefined || isSame(given, back)
    }),
  )
  await t.resolves(
    fc.assert(holds, {
      numRuns: Number(process.env.PROPERTY_RUNS ?? 300),
    }),
  )
  t.equal(accepted.size, cases.length, 'each schema has accepted some numbers')
})

t.test(
  'parsing and printing a schema preserves the order of keys and the notation of numbers, so 1.0 stays 1.0',
  async (t) => {
    const record = '{"type":"record","name":"A","fields":[{"name":"d","type":"double","default":-0.0,"z":1.0,"7":1e3}]}'
    t.equal(avro(record).text, record)
    const object = '{"maximum":99999999999999999.99,"properties":{"b":{},"404":{},"200":{}}}'
    t.equal(jsonSchema(object).text, object)
    t.equal(
      readBack(avro('{"type":"map","values":"long"}'), '{"b":1.0,"404":1e2,"200":3}'),
      '{"b":1,"404":100,"200":3}',
    )
  },
)

t.test('JSON Schema compares numbers by their exact values', async (t) => {
  const accepts = (schema: string, value: string) => readBack(jsonSchema(schema), value) !== undefined
  const bounded = '{"maximum":99999999999999999.99,"multipleOf":0.010}'
  t.same(
    ['99999999999999999.99', '100000000000000000', '1234567890123456.781'].map((value) => accepts(bounded, value)),
    [true, false, false],
  )
  t.ok(accepts('{"type":"integer","enum":[1e1]}', '10.0'))
  t.notOk(accepts('{"type":"integer"}', '1.00000000000000000001'))
  t.notOk(accepts('{"uniqueItems":true}', '[1,1.0]'))
  t.same(problems(jsonSchema('{"maximum":99999999999999999.98}'), jsonSchema('{"maximum":99999999999999999.99}')), [
    'MAXIMUM_DECREASED $',
  ])
  t.same(problems(jsonSchema('{"minimum":-1.0}'), jsonSchema('{"type":"integer","exclusiveMinimum":-1.5}')), [])
})

t.test(
  'a number in a Protobuf Struct is read back as a number, and a float is printed with the fewest digits that identify it',
  async (t) => {
    const schema =
      protobuf(`syntax = "proto3"; import "google/protobuf/struct.proto"; import "google/protobuf/wrappers.proto";
    message M { google.protobuf.Struct s = 1; float f = 2; map<string, float> m = 3; repeated google.protobuf.FloatValue w = 4; }`)
    const text = '{"s":{"n":10000000000000000},"f":0.1,"m":{"a":0.2},"w":[0.3]}'
    t.equal(readBack(schema, text), text)
    t.throws(() => schema.encode(parsed('{"s":{"n":10000000000000001}}')), /10000000000000001 would lose digits/)
  },
)

t.test(
  'a Protobuf double field accepts a number in a JSON string, such as "0.1", but refuses the number if digits would be lost',
  async (t) => {
    const schema = protobuf('syntax = "proto3"; message M { repeated double d = 1; string s = 2; }')
    const text = '{"d":["0.1","1E3","NaN"],"s":"1234567890123456.78"}'
    t.equal(readBack(schema, text), '{"d":[0.1,1000,"NaN"],"s":"1234567890123456.78"}')
    t.throws(() => schema.encode(parsed('{"d":["1234567890123456.78"]}')), /1234567890123456.78 would lose digits/)
  },
)
