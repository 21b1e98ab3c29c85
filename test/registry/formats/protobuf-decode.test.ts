import { deepStrictEqual } from 'node:assert'
import * as fc from 'fast-check'
import t from 'tap'
import { shortestFloat } from '../../../src/base/json/numbers.ts'
import { decodeMessage } from '../../../src/registry/formats/protobuf/decode.ts'
import { loadFile } from '../../../src/registry/formats/protobuf/files.ts'
import { withFieldNumbers } from '../../../src/registry/formats/protobuf/json-numbers.ts'
import { pb } from '../../../src/registry/formats/protobuf/library.ts'
import { checkWire } from '../../../src/registry/formats/protobuf/wire.ts'
import { ValueError } from '../../../src/registry/formats/schema.ts'
import { valueBudget } from '../../../src/registry/formats/tasks.ts'
import { protobuf } from './helpers.ts'

const SCALARS =
  'bool int32 uint32 sint32 int64 uint64 sint64 Color fixed32 sfixed32 float fixed64 sfixed64 double string bytes'.split(
    ' ',
  )
const IMPORTS = ['any', 'timestamp', 'wrappers'].map((name) => `import "google/protobuf/${name}.proto";`).join(' ')
/** The number of a scalar field, modulo 20, tells its type. */
const ALL = `syntax = "proto3"; ${IMPORTS} enum Color { RED = 0; BLUE = 1; }
  message All {
    ${SCALARS.map((type, at) => `repeated ${type} many${at} = ${21 + at}; ${type} one${at} = ${1 + at}; optional ${type} maybe${at} = ${41 + at};`).join('\n')}
    All inner = 70; repeated All inners = 71; map<int32, All> by_number = 72; map<string, int64> by_name = 73;
    google.protobuf.Timestamp at = 74; google.protobuf.Int64Value wrapped = 75; google.protobuf.Any any = 76;
    oneof choice { int32 first = 62; All second = 77; }
  }`

const written = (write: (writer: InstanceType<ReturnType<typeof pb>['BinaryWriter']>) => unknown) => {
  const writer = new (pb().BinaryWriter)()
  write(writer)
  return Buffer.from(writer.finish())
}
const sized = (number: number, bytes: Uint8Array) => written((writer) => writer.tag(number, 2).bytes(bytes))
const varint = (number: number, value: bigint) => written((writer) => writer.tag(number, 0).int64(value))

t.test('a message is decoded as Protobuf-ES decodes it, also with repeated, packed and unknown fields', async (t) => {
  const { registry } = loadFile(ALL, [])
  const type = registry.getMessage('All')!
  const whole = fc.oneof(fc.bigInt(-3n, 3n), fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n))
  const of = (first: number, last: number) =>
    fc.tuple(fc.integer({ min: first, max: last }), fc.constantFrom(0, 20, 40)).map(([one, more]) => one + more)
  const bits = (wire: number, length: number, numbers: fc.Arbitrary<number>) =>
    fc
      .tuple(numbers, fc.uint8Array({ minLength: length, maxLength: length }))
      .map(([number, bytes]) => written((writer) => writer.tag(number, wire).raw(bytes)))
  const { message } = fc.letrec<{ message: Buffer; field: Buffer }>((tie) => ({
    message: fc.array(tie('field'), { maxLength: 5 }).map((fields) => Buffer.concat(fields)),
    field: fc.oneof(
      { maxDepth: 3 },
      fc.tuple(fc.oneof(of(1, 8), fc.constantFrom(62, 99)), whole).map(([number, value]) => varint(number, value)),
      bits(5, 4, of(9, 11)),
      bits(1, 8, of(12, 14)),
      fc.tuple(of(15, 16), fc.string({ unit: 'grapheme' })).map(([number, text]) => sized(number, Buffer.from(text))),
      fc
        .tuple(fc.integer({ min: 21, max: 28 }), fc.array(whole))
        .map(([number, values]) => sized(number, Buffer.concat(values.map((value) => varint(1, value).subarray(1))))),
      fc.tuple(fc.constantFrom(70, 71, 77, 98), tie('message')).map(([number, bytes]) => sized(number, bytes)),
      fc
        .tuple(fc.subarray([0, 1]), whole, tie('message'))
        .map(([parts, key, value]) =>
          sized(72, Buffer.concat(parts.map((at) => (at ? sized(2, value) : varint(1, key))))),
        ),
      fc
        .tuple(fc.constantFrom('a', '7', '__proto__'), whole)
        .map(([key, value]) => sized(73, Buffer.concat([sized(1, Buffer.from(key)), varint(2, value)]))),
      fc
        .tuple(fc.bigInt(-(10n ** 10n), 10n ** 11n), fc.constantFrom(0n, 1n, 1000n, 10n ** 6n, 5n * 10n ** 8n))
        .map(([seconds, nanos]) => sized(74, Buffer.concat([varint(1, seconds), varint(2, nanos)]))),
      whole.map((value) => sized(75, varint(1, value))),
      tie('message').map((bytes) => sized(76, Buffer.concat([sized(1, Buffer.from('a/All')), sized(2, bytes)]))),
    ),
  }))
  const property = fc.property(message, (bytes) => {
    checkWire(type, bytes, valueBudget(), registry)
    const options = { registry, useProtoFieldName: true, alwaysEmitImplicit: true }
    const json = pb().toJson(type, pb().fromBinary(type, bytes), options)
    const expected = withFieldNumbers(json, type, registry, (number, scalar) =>
      scalar === 'float' ? shortestFloat(Number(number)) : number,
    )
    deepStrictEqual(JSON.stringify(decodeMessage(type, registry, bytes)), JSON.stringify(expected))
  })
  await t.resolves(fc.assert(property, { numRuns: 200 }))
})

t.test('an Any of an unknown type and a Timestamp out of range spoil only their fields', async (t) => {
  const schema = protobuf(
    `syntax = "proto3"; ${IMPORTS} message Event { google.protobuf.Any data = 1; google.protobuf.Timestamp at = 2; }`,
  )
  const data = { '@type': 'type.googleapis.com/shop.Order', value: 'CAE=' }
  const bytes = Buffer.concat([
    Buffer.of(0),
    sized(1, Buffer.concat([sized(1, Buffer.from(data['@type'])), sized(2, Buffer.of(8, 1))])),
  ])
  t.same(schema.decode(bytes), { data })
  t.same(schema.encode({ data }), bytes)
  t.throws(() => schema.encode({ data: { '@type': 'a/shop.Order', id: 1 } }), ValueError)
  t.throws(() => schema.encode({ data: { '@type': 'a/google.protobuf.Duration', value: '1s' } }), ValueError)
  t.throws(() => schema.encode({ data: { '@type': 'a/Event', data } }), /inside another Any/)
  const late = varint(1, 10n ** 12n)
  const at = { '@type': 'type.googleapis.com/google.protobuf.Timestamp', value: late.toString('base64') }
  t.same(schema.decode(Buffer.concat([bytes, sized(2, late)])), { data, at })
})

t.test('validation refuses a payload without the indexes of its message, although it is decoded', async (t) => {
  const schema = protobuf('syntax = "proto3"; message Cart { string sku = 1; }')
  const bare = sized(1, Buffer.from('a'))
  t.same(schema.decode(bare), { sku: 'a' })
  t.throws(() => schema.validate(bare), ValueError)
  t.throws(() => schema.decode(sized(2, Buffer.from('a'))), ValueError)
})
