import t from 'tap'
import { hex, problems, protobuf } from './helpers.ts'
import { PROTOC_CASES } from './protoc-cases.ts'

const proto3 = (body: string, referred?: Record<string, string>) => protobuf(`syntax = "proto3"; ${body}`, referred)

const ORDER = `syntax = "proto3";
package shop;

import "google/protobuf/timestamp.proto";
import "confluent/meta.proto";

option java_package = "com.shop";

message Order {
  reserved 9, 11 to max;
  int64 id = 1 [(confluent.field_meta) = { doc: "Its \\"number\\"" tags: "PII" }];
  message Item {
    string sku = 1 [json_name = "SKU"];
  }
  map<string, Item> items_by_sku = 2;
  oneof payment {
    string card = 3;
    bool cash = 4;
  }
  optional State state = 5;
  google.protobuf.Timestamp created_at = 6;
  message Note {
    repeated sint32 marks = 1 [packed = false];
  }
}

message Empty {}

enum State {
  NEW = 0;
  PAID = 1;
}
`

t.test(
  'schema.text is the same whether the schema is parsed from a serialized descriptor or from a .proto file with comments and CRLF line ends',
  async (t) => {
    const schema = protobuf(ORDER)
    t.equal(schema.text, ORDER)
    t.equal(protobuf(schema.serialized()).text, ORDER)
    t.equal(protobuf(`\uFEFF/* a */${ORDER.replaceAll('\n', ' // b\r\n')}`).text, ORDER)
    t.equal(protobuf(ORDER.replace('optional State', 'optional .shop.State')).text, ORDER)
    t.match(schema.normalText(), /import "confluent\/meta.proto";\nimport "google.*map<string, \.shop\.Order\.Item>/s)
    t.equal(protobuf(schema.normalText()).normalText(), schema.normalText())
  },
)

t.test(
  'a schema can import standard files such as google/type/money.proto, and can import other schemas in text or serialized form',
  async (t) => {
    const customer = proto3(
      'package crm; import public "google/type/money.proto"; message Customer { string name = 1; }',
    )
    for (const form of [customer.text, customer.serialized()]) {
      const order = proto3('import "c.proto"; message Order { crm.Customer by = 1; google.type.Money sum = 2; }', {
        'c.proto': form,
      })
      t.same(order.decode(hex('00 0a 03 0a 01 61')), { by: { name: 'a' } })
    }
    const google =
      'calendar_period color date datetime dayofweek decimal expr fraction interval latlng localized_text money month phone_number postal_address quaternion timeofday'
    const paths = [
      ...google.split(' ').map((name) => `google/type/${name}`),
      'confluent/type/decimal',
      'google/protobuf/api',
    ]
    t.ok(proto3(paths.map((path) => `import "${path}.proto";`).join('')))
  },
)

t.test('a schema that protoc refuses is refused with the location and the cause of the error', async (t) => {
  const cases: [string, RegExp][] = [
    ['\nmessage A { int32 a = 1 }', /^line 2: expected ";", got "}"/],
    ['message A { int32 a = 1;', /expected "}", got the end of the text/],
    ['/* message', /a comment has no end/],
    ['message A { Strnig a = 1; }', /^line 1: A\.a: the type Strnig is unknown/],
    ['message A { int32 a = 1; int32 b = 1; }', /^line 1: A\.b: a has the number 1 too/],
    ['message A { int32 a = 1; int32 a = 2; }', /A\.a is declared twice/],
    ['message A { reserved 1 to 3; int32 a = 2; }', /the number 2 is reserved/],
    ['message A { required int32 a = 1; }', /proto3 has no required fields/],
    ['message A { map<double, int32> a = 1; }', /the key of a map/],
    ['message A { int32 a = 0; }', /0 is not within 1 to 536870911/],
    ['enum E { A = 1; }', /the first constant must be 0/],
    ['option (colour) = 1;', /the option \(colour\) is unknown/],
    ['option java_package = 1;', /the option java_package is not valid/],
    ['import "other.proto";', /the import "other.proto" is not built in, and no reference has this name/],
  ]
  for (const [body, message] of cases) t.throws(() => proto3(body), { name: 'SchemaError', message }, body)
  t.throws(() => protobuf('message A { int32 a = 1; }'), /does not begin with syntax = "proto3"/)
  t.throws(() => protobuf('garbage'), /neither .proto text nor a FileDescriptorProto/)
  t.throws(() => protobuf(' '), /the schema is empty/)
  t.throws(() => proto3('import "a";', { a: 'import "b";', b: 'import "a";' }), /a cycle: a -> b -> a/)
})

t.test('compatibility is decided by the numbers and types of fields', async (t) => {
  const judge = (before: string, after: string) =>
    problems(proto3(`message M { ${after} }`), proto3(`message M { ${before} }`))
  const cases: [before: string, after: string, problem?: string][] = [
    ['int32 a = 1;', 'string b = 2;'],
    ['int32 a = 1;', 'uint64 renamed = 1;'],
    ['int32 a = 1;', 'E a = 1; enum E { X = 0; }'],
    ['string a = 1;', 'repeated bytes a = 1;'],
    ['string a = 1;', 'optional string a = 1;'],
    ['string a = 1;', 'oneof o { string a = 1; int32 b = 2; }'],
    ['map<string, int32> a = 1;', 'map<string, int64> b = 1;'],
    ['map<string, int32> a = 1;', 'repeated P a = 1; message P { string k = 1; int32 v = 2; }'],
    ['int32 a = 1;', 'sint32 a = 1;', 'FIELD_SCALAR_KIND_CHANGED M.a'],
    ['map<string, int32> a = 1;', 'map<string, float> a = 1;', 'FIELD_SCALAR_KIND_CHANGED M.a'],
    ['int32 a = 1;', 'repeated int32 a = 1;', 'FIELD_NUMERIC_LABEL_CHANGED M.a'],
    ['string a = 1;', 'M a = 1;', 'FIELD_KIND_CHANGED M.a'],
    ['M a = 1;', 'N a = 1; message N {}', 'FIELD_NAMED_TYPE_CHANGED M.a'],
    ['message N {}', '', 'MESSAGE_REMOVED M.N'],
    ['oneof o { string a = 1; int32 b = 2; }', 'oneof o { string a = 1; }', 'ONEOF_FIELD_REMOVED M.b'],
    [
      'oneof o { string a = 1; } int32 b = 2;',
      'oneof o { string a = 1; int32 b = 2; }',
      'FIELD_MOVED_TO_EXISTING_ONEOF M.b',
    ],
    ['string a = 1; int32 b = 2;', 'oneof o { string a = 1; int32 b = 2; }', 'MULTIPLE_FIELDS_MOVED_TO_ONEOF M.o'],
  ]
  for (const [before, after, problem] of cases)
    t.same(judge(before, after), problem ? [problem] : [], `${before} -> ${after}`)
  t.same(problems(proto3('package a;'), proto3('package b;')), ['PACKAGE_CHANGED package'])
  const [none, required] = [protobuf('message M {}'), protobuf('message M { required int32 a = 1; }')]
  t.same(
    [problems(required, none), problems(none, required)],
    [['REQUIRED_FIELD_ADDED M.a'], ['REQUIRED_FIELD_REMOVED M.a']],
  )
  const using = (type: string) =>
    proto3('import "c"; message M { C c = 1; }', { c: `message C { optional ${type} a = 1; }` })
  t.same(problems(using('string'), using('int32')), ['FIELD_SCALAR_KIND_CHANGED C.a'], 'a change in a reference')
})

t.test('an encoded payload begins with the message indexes that identify its message type', async (t) => {
  const schema = protobuf(ORDER)
  t.same(schema.encode({ id: 2n ** 63n - 1n }), hex('00 08 ff ff ff ff ff ff ff ff 7f'))
  t.same(schema.encode({}, { message: 'Empty' }), hex('02 02'))
  t.same(schema.encode({ marks: [-1] }, { message: 'shop.Order.Note' }), hex('04 00 02 08 01'))
  t.same(schema.decode(hex('04 00 02 08 01')), { marks: [-1] })
  t.same(schema.decode(hex('04 00 04 0a 01 01')), { marks: [-1] }, 'as the client for Python counts, and packed')
  const value = {
    id: '7',
    items_by_sku: { a: { sku: 'a' } },
    cash: true,
    state: 'PAID',
    created_at: '2026-01-31T18:30:00Z',
  }
  t.same(schema.decode(schema.encode(value)), value)
})

t.test('a value that does not match the schema is refused with an error message that says what is wrong', async (t) => {
  const schema = protobuf(ORDER)
  const refuses = (run: () => unknown, message: RegExp) => t.throws(run, { name: 'ValueError', message })
  refuses(() => schema.encode({ di: 1 }), /key "di" is unknown/)
  refuses(() => schema.encode({ state: 'LOST' }), /shop\.State/)
  refuses(() => schema.encode({}, { message: 'Other' }), /the schema has no message "Other"/)
  refuses(() => schema.validate(hex('')), /cut short/)
  refuses(() => schema.validate(hex('02 0a')), /no message with the indexes \[5\]/)
  refuses(() => schema.validate(hex('00 1a 05 61')), /^Order\.card: the value is cut short/)
  refuses(() => schema.validate(hex('00 1a 01 ff')), /^Order\.card: a string is not UTF-8/)
  refuses(() => schema.validate(hex('00 0a 00')), /^Order\.id: the field has the wire type 2/)
  refuses(() => protobuf('message M { required int32 a = 1; }').validate(hex('00')), /the required field a is missing/)
  t.doesNotThrow(() => schema.validate(hex('00 50 01')), 'an unknown field is allowed')
})

t.test(
  "a schema may use the options of confluent/meta.proto without importing it, because Kafka Connect's converter omits the import",
  async (t) => {
    const schema = proto3(`import "confluent/type/decimal.proto";
    message V { int32 n = 1 [(confluent.field_meta) = { params: [{ key: "connect.type", value: "int16" }] }]; }`)
    t.match(
      schema.text,
      /^(?!.*meta\.proto).*\[\(confluent\.field_meta\) = \{ params:? \{ key: "connect\.type" value: "int16" \} \}\]/s,
    )
    t.equal(protobuf(schema.text).text, schema.text)
    t.equal(protobuf(schema.serialized()).text, schema.text)
    const option = 'message A { option (confluent.message_meta).doc = "a"; '
    t.ok(
      proto3(`import "b"; ${option} }`, { b: 'import "confluent/meta.proto";' }),
      'also if only an import has the file',
    )
    t.throws(
      () => proto3('message A { confluent.Meta m = 1 [(confluent.field_meta).doc = "a"]; }'),
      /the type confluent\.Meta is unknown/,
    )
  },
)

t.test('an error in a declaration or an import names the line', async (t) => {
  t.throws(
    () => proto3('package a.b;\nmessage A {\n  message B {\n    Strnig c = 1;\n  }\n}'),
    /^line 4: a\.b\.A\.B\.c: /,
  )
  t.throws(() => proto3('\nenum E {\n  A = 0;\n  B = 0;\n}'), /^line 4: E\.B: /)
  t.throws(() => proto3('\nmessage A {}\nmessage A {}'), /^line 3: A is declared twice/)
  t.throws(() => proto3('\nimport "a";'), /^line 2: the import "a"/)
  t.throws(() => proto3('import "a";', { a: '\n\nmessage A { optional X x = 1; }' }), /^in the reference a: line 3: /)
})

t.test(
  'a schema that breaks a rule of protoc can still be parsed, and the method objection() describes the broken rule',
  async (t) => {
    for (const [text, objection] of PROTOC_CASES) t.match(protobuf(text).objection!() ?? 'none', objection, text)
  },
)

t.test(
  'if a map field makes the message index in a payload ambiguous, decode() throws unless the `counting` option says how the message types are numbered',
  async (t) => {
    const schema = proto3(`message Order { map<string, string> notes = 1;
    message Tax { int32 rate = 1; } message Gift { bool wrapped = 1; } }`)
    t.ok(schema.hasShiftedIndexes)
    t.same(schema.decode(hex('04 00 02 08 07')), { rate: 7 }, 'no serializer writes 7 for a bool')
    const either = hex('04 00 02 08 01')
    t.same(schema.decode(either, { counting: 'withMapEntries' }), { rate: 1 })
    t.same(schema.decode(either, { counting: 'withoutMapEntries' }), { wrapped: true })
    t.throws(() => schema.decode(either), /ambiguous: it may be Order\.Tax or Order\.Gift/)
    t.doesNotThrow(() => schema.validate(either))
    t.same(schema.encode({ rate: 1 }, { message: 'Order.Tax', counting: 'withMapEntries' }), either)
    t.notOk(proto3('message Order { message Tax {} map<string, string> notes = 1; }').hasShiftedIndexes)
    const fromGo = proto3('message M { map<bool, bool> a = 1; map<bool, bool> b = 2; message N { int32 n = 1; } }')
    t.same(
      fromGo.decode(hex('04 00 02 08 07')),
      { n: 7 },
      'in the descriptor of the producer, N stands between the maps',
    )
  },
)
