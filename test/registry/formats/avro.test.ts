import t from 'tap'
import type { Json } from '../../../src/registry/formats/json.ts'
import { avro, hex, problems } from './helpers.ts'

const record = (name: string, fields: Record<string, unknown>, more = {}) => ({
  type: 'record',
  name,
  fields: Object.entries(fields).map(([field, type]) => ({ name: field, type })),
  ...more,
})

t.test('a schema is printed as Apache Avro prints it, with defaults, properties and exact numbers', async (t) => {
  const schema = avro(`\uFEFF{ "fields": [\r\n
    {"type": {"type": "long"}, "x": 1, "name": "id", "default": 9223372036854775807, "order": "ascending"},
    {"name": "next", "type": ["null", "shop.Order"], "aliases": ["b", "a"]},
    {"name": "at", "type": {"logicalType": "timestamp-millis", "type": "long", "a": {"z": 1, "y": 2}}}
  ], "name": "shop.Order", "doc": "An order", "type": "record" }`)
  const printed = (aliases: string, properties: string) =>
    '{"type":"record","name":"Order","namespace":"shop","doc":"An order","fields":[' +
    '{"name":"id","type":"long","default":9223372036854775807,"x":1},' +
    `{"name":"next","type":["null","Order"],"aliases":[${aliases}]},{"name":"at","type":{"type":"long",${properties}}}]}`
  t.equal(schema.text, printed('"b","a"', '"logicalType":"timestamp-millis","a":{"z":1,"y":2}'))
  t.equal(schema.normalText(), printed('"a","b"', '"a":{"y":2,"z":1},"logicalType":"timestamp-millis"'))
  t.equal(avro(schema.text).text, schema.text)
})

t.test('a type from a referenced schema is printed by its name, and is not inlined', async (t) => {
  const schema = avro(record('Order', { by: 'shop.Customer' }), {
    'shop.Customer': record('shop.Customer', { id: 'int' }),
  })
  t.equal(schema.text, '{"type":"record","name":"Order","fields":[{"name":"by","type":"shop.Customer"}]}')
  t.same(schema.decode(hex('02')), { by: { id: 1 } })
})

t.test('a type name is printed in full if its short form would refer to another type', async (t) => {
  const fixed = (name: string) => ({ type: 'fixed', name, size: 1 })
  const cases: [unknown, Record<string, unknown>, string][] = [
    [record('a.Foo', { x: fixed('.Foo'), y: '.Foo' }), {}, '.Foo'],
    [record('a.Bar', { x: fixed('.Foo'), y: '.Foo' }), { 'a.Foo': record('a.Foo', {}) }, '.Foo'],
    [record('a.Bar', { x: fixed('.Foo'), y: '.Foo' }), {}, 'Foo'],
    [record('a.Bar', { x: fixed('a.int'), y: 'a.int' }), {}, 'a.int'],
  ]
  for (const [schema, referred, name] of cases) {
    const { text } = avro(schema, referred)
    t.equal(JSON.parse(text).fields[1].type, name)
    t.same(avro(text, referred).decode(hex('61 62')), { x: 'a', y: 'b' })
  }
})

t.test('an invalid schema is refused with the location and the cause of the error', async (t) => {
  const cases: [unknown, RegExp][] = [
    ['{"type":', /the schema is not JSON/],
    ['7', /a type is a name, an object or an array, got 7/],
    [record('A', { b: record('B', { c: 'strnig' }) }), /^A\.b\.c: the type "strnig" is unknown/],
    [record('A', { b: record('A', {}) }), /A\.b: the type A is declared twice/],
    [record('A', { 'a-b': 'int' }), /"a-b" is not a name/],
    [record('A', { u: ['int', 'int'] }), /A\.u: a union has two branches of type int/],
    [['int', ['long']], /a union has a union/],
    [{ type: 'record', name: 'A' }, /no array "fields"/],
    [{ type: 'enum', name: 'E', symbols: ['A'], default: 'B' }, /the default "B" is not a symbol/],
    [{ type: 'fixed', name: 'F', size: -1 }, /"size" of F/],
    [{ type: 'map' }, /the map has no "values"/],
  ]
  for (const [schema, message] of cases) t.throws(() => avro(schema), { name: 'SchemaError', message })
})

t.test(
  'the report of an incompatible schema change gives the path of the field and the reason for the incompatibility',
  async (t) => {
    const order = (item: Record<string, unknown>) =>
      avro(record('Order', { items: { type: 'array', items: record('Item', item) } }))
    t.same(order({ n: 'long', sku: 'string' }).incompatibilities(order({ n: 'int' })), [
      {
        code: 'READER_FIELD_MISSING_DEFAULT_VALUE',
        path: 'Order.items[].sku',
        reason: "the reader's field has no default, and the writer does not have the field",
      },
    ])
    t.same(problems(order({ n: 'int' }), order({ n: 'long' })), ['TYPE_MISMATCH Order.items[].n'])
    t.same(problems(order({ n: ['null', 'int'] }), order({ n: ['null', 'string'] })), [
      'MISSING_UNION_BRANCH Order.items[].n',
    ])
    t.same(problems(avro(record('a.A', {})), avro(record('b.A', {}))), [], 'names match without their namespace')
    t.same(problems(avro(record('B', {})), avro(record('A', {}))), ['NAME_MISMATCH B'])
    t.same(problems(avro(record('B', {}, { aliases: ['A'] })), avro(record('A', {}))), [])
    const colour = (symbols: string[], more = {}) => avro({ type: 'enum', name: 'Colour', symbols, ...more })
    t.same(problems(colour(['A']), colour(['A', 'B'])), ['MISSING_ENUM_SYMBOLS Colour'])
    t.same(problems(colour(['A'], { default: 'A' }), colour(['A', 'B'])), [])
    const list = avro(record('List', { next: ['null', 'List'] }))
    t.same(problems(list, list), [])
  },
)

t.test('values are encoded as the Avro specification says', async (t) => {
  const decimal = { logicalType: 'decimal', precision: 5, scale: 2 }
  const cases: [unknown, Json, string][] = [
    ['"long"', -64, '7f'],
    ['"long"', 64, '80 01'],
    ['"long"', 2n ** 63n - 1n, 'fe ff ff ff ff ff ff ff ff 01'],
    ['"long"', -(2n ** 63n), 'ff ff ff ff ff ff ff ff ff 01'],
    ['"float"', 0.1, 'cd cc cc 3d'],
    ['"double"', '-Infinity', '00 00 00 00 00 00 f0 ff'],
    ['"bytes"', '\u00ff\u0000', 'ff 00'],
    [['bytes'], '\u00ff\u0000', '00 04 ff 00'],
    [record('R', { a: 'long', b: 'string' }), { a: 27, b: 'foo' }, '36 06 66 6f 6f'],
    [{ type: 'array', items: 'long' }, [3, 27], '04 06 36 00'],
    [{ type: 'map', values: 'boolean' }, JSON.parse('{"__proto__":true}'), '02 12 5f5f70726f746f5f5f 01 00'],
    [['null', 'string'], 'a', '02 02 61'],
    [['null', 'int', 'long'], { long: 1 }, '04 02'],
    [['string', 'float'], { float: 'Infinity' }, '02 00 00 80 7f'],
    [{ type: 'bytes', ...decimal }, '-1.29', 'ff 7f'],
    [[{ type: 'bytes', ...decimal }], '1.28', '00 04 00 80'],
    [{ type: 'fixed', name: 'F', size: 3, ...decimal }, '0.05', '00 00 05'],
  ]
  for (const [schema, value, bytes] of cases) {
    t.strictSame(avro(schema).encode(value), hex(bytes), bytes)
    t.strictSame(avro(schema).decode(hex(bytes)), value, bytes)
  }
  t.same(avro({ type: 'array', items: 'int' }).decode(hex('03 04 02 04 00')), [1, 2], 'a block with its size')
  t.same(avro(['null', 'string']).encode({ string: 'a' }), hex('02 02 61'), "Avro's own JSON for a union")
  const withDefault = avro({ type: 'record', name: 'R', fields: [{ name: 'constructor', type: 'int', default: 1 }] })
  t.same(withDefault.encode({}), hex('02'))
})

t.test(
  'a union value is encoded with the correct branch and decodes back unchanged, even if it looks like a value of another branch',
  async (t) => {
    const map = (values: unknown) => ({ type: 'map', values })
    const date = { type: 'int', logicalType: 'date' }
    const cases: [unknown, Json, number][] = [
      [['double', map('string')], { double: 'NaN' }, 0],
      [['double', map('string')], { map: { double: 'NaN' } }, 1],
      [['double', map('string')], { double: 'other' }, 1],
      [['double', map('double')], { double: 1 }, 1],
      [['double', map(map('string'))], { map: { map: { double: 'NaN' } } }, 1],
      [['double', record('R', { double: 'string' })], { R: { double: 'NaN' } }, 1],
      [['double', 'string'], 'NaN', 1],
      [[date, 'string', map('string')], { int: '2024-02-29' }, 0],
      [[date, 'string', map('string')], { int: 'other' }, 2],
    ]
    for (const [union, value, branch] of cases) {
      const bytes = avro(union).encode(value)
      t.equal(bytes[0], 2 * branch, JSON.stringify(value))
      t.strictSame(avro(union).decode(bytes, { timesAsText: true }), value)
    }
  },
)

t.test('a value that does not match the schema is refused with the path of the mismatch', async (t) => {
  const order = avro(record('Order', { id: 'int', by: ['null', record('Customer', { name: 'string' })] }))
  const refuses = (run: () => unknown, message: string) => t.throws(run, { name: 'ValueError', message })
  refuses(() => order.encode({ id: 2 ** 31, by: null }), 'Order.id: expected an int, got 2147483648')
  refuses(() => order.encode({ id: 1 }), 'Order.by: the field is missing, and has no default')
  refuses(() => order.encode({ id: 1, by: { name: 5 } }), 'Order.by.name: expected a string, got 5')
  refuses(() => order.encode({ id: 1, by: { nmae: '' } }), 'the schema has no field "nmae"; did you mean "name"?')
  refuses(() => order.encode({ id: 1, by: 3 }), 'Order.by: expected null or Customer, got 3')
  refuses(() => order.decode(hex('02 02 08 61')), 'Order.by.name: the value is cut short')
  refuses(() => order.decode(hex('02 04')), 'Order.by: 2 does not stand for a branch of the union')
  refuses(() => order.decode(hex('02 00 00')), 'Order: 1 byte follows the end of the value')
})

t.test('a tiny payload cannot make the decoder do unbounded work', async (t) => {
  const nulls = avro({ type: 'array', items: 'null' })
  t.throws(() => nulls.decode(hex('fe ff ff ff 0f 00')), /takes more than 1000000 steps/)
  t.throws(() => avro(record('Loop', { next: 'Loop' })).decode(hex('')), /leads more than 600 levels deep/)
})

t.test('as in Apache Avro for Java, a schema may have comments and may use a type before it declares it', async (t) => {
  const commented = '/* licence */ {"type":"record", // a "record"\r\n"name":"A","doc":"// /* */","fields":[]} // end'
  t.equal(avro(commented).text, '{"type":"record","name":"A","doc":"// /* */","fields":[]}')
  const b = record('B', { a: ['null', 'A'] })
  t.equal(avro(record('n.A', { x: 'B', y: b })).text, avro(record('n.A', { x: b, y: 'B' })).text)
  t.throws(() => avro(record('A', { x: 'B', y: b, z: b })), /the type B is declared twice/)
  const chain = Array.from({ length: 300 }, (_, at) => record(`R${at}`, at < 299 ? { next: `R${at + 1}` } : {}))
  t.throws(() => avro(chain), /nest more than 200 levels deep/)
})

t.test(
  'the error for an invalid Avro schema gives the line number, or suggests setting schemaType if the text looks like Protobuf or JSON Schema',
  async (t) => {
    t.throws(
      () => avro('{"type":"record","name":"A","fields":[\n{"name":"a","type":"int"},\n{"name":"b","type":"lnog"}]}'),
      /^line 3: A\.b: /,
    )
    t.throws(() => avro('{"type":"record",\n"name":"A"\n"fields":[]}'), /expected "," or "}".*\(line 3, column 1\)/)
    t.throws(() => avro('// orders\nsyntax = "proto3";'), /looks like PROTOBUF: set schemaType to PROTOBUF/)
    t.throws(() => avro({ type: 'object' }), /set schemaType to JSON/)
  },
)

t.test('dates, times and timestamps can be encoded from text, and can optionally be decoded to text', async (t) => {
  const logical = (type: string, logicalType: string) => ({ type, logicalType })
  const date = logical('int', 'date')
  const cases: [unknown, string, Json][] = [
    [date, '2024-02-29', 19782],
    [['null', date], '1969-12-31', -1],
    [logical('int', 'time-millis'), '18:30:00.250', 66_600_250],
    [logical('long', 'time-micros'), '00:00:01.000001', 1_000_001],
    [logical('long', 'timestamp-millis'), '1969-12-31T23:59:59.999Z', -1],
    [logical('long', 'timestamp-nanos'), '2026-01-31T18:30:00.123456789Z', 1_769_884_200_123_456_789n],
    [logical('long', 'local-timestamp-micros'), '1970-01-02T00:00:00.000000', 86_400_000_000],
  ]
  for (const [type, text, count] of cases) {
    const bytes = avro(type).encode(text)
    t.strictSame([avro(type).decode(bytes), avro(type).decode(bytes, { timesAsText: true })], [count, text])
  }
  const instant = avro(logical('long', 'timestamp-millis'))
  t.equal(instant.decode(instant.encode('1970-01-01 01:00+01:00')), 0)
  for (const text of ['2026-01-31T18:30:00', '2026-01-31T18:30:00.0001Z', '2026-02-30T00:00Z', '2026-01-31'])
    t.throws(
      () => instant.encode(text),
      /expected a long or text such as "2026-01-31T18:30:00Z" with up to 3 digits/,
      text,
    )
  const dateOrString = avro([date, 'string'])
  t.equal(dateOrString.encode('2024-02-29')[0], 2, 'a string stays a string')
  t.same(dateOrString.decode(hex('00 00'), { timesAsText: true }), { int: '1970-01-01' })
  t.equal(instant.decode(instant.encode(2 ** 52), { timesAsText: true }), 2 ** 52, 'a year above 9999 stays a number')
})

t.test('a string with half of a surrogate pair is refused', async (t) => {
  t.throws(() => avro('"string"').encode('\ud800'), /surrogate/)
  t.throws(() => avro({ type: 'map', values: 'int' }).encode({ '\ud800': 1 }), /surrogate/)
})

t.test('a union takes an object for bytes only if it is a printed Buffer', async (t) => {
  const schema = avro(
    JSON.stringify([record('Raw', { data: 'bytes' }), record('Named', { data: { type: 'map', values: 'string' } })]),
  )
  t.same(schema.encode({ data: {} }), hex('02 00'))
  t.same(schema.encode({ data: { type: 'Buffer', data: [5] } }), hex('00 02 05'))
  t.throws(() => schema.encode({ data: { 0: 5 } }), { name: 'ValueError' })
})
