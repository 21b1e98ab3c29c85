import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import t, { type Test } from 'tap'
import { loadFile } from '../../../src/registry/formats/protobuf/files.ts'
import { pb } from '../../../src/registry/formats/protobuf/library.ts'
import { loadFormats } from '../../../src/tools/initial-data/load-formats.ts'
import { recordsToWrite } from '../../../src/tools/records/given-records.ts'
import { Serdes } from '../../../src/tools/records/serdes.ts'

function project(t: Test, files: object) {
  const folder = t.testdir(files as never)
  const warnings: string[] = []
  const open = ({ file, imports = [], ...rest }: { file: string; message?: string; imports?: string[] }) => {
    const value = { file: join(folder, file), imports: imports.map((one) => join(folder, one)), ...rest }
    const formats = loadFormats({ a: { value } }, 'formats', (text) => warnings.push(text))
    const serdes = new Serdes(formats, undefined)
    return {
      hexOf: async (data: unknown) =>
        (await serdes.encodeRecords(recordsToWrite([{ value: data }], 'test'), 'a'))[0]!.value!.toString('hex'),
      read: async (hex: string) => (await serdes.read('a', 'value', Buffer.from(hex, 'hex'), []))!.json,
    }
  }
  return { folder, warnings, open }
}

const record = (name: string, fields: object) => ({
  type: 'record',
  name,
  namespace: 'shop',
  fields: Object.entries(fields).map(([name, type]) => ({ name, type })),
})
const avsc = (...args: Parameters<typeof record>) => JSON.stringify(record(...args))

t.test('message chooses a record of an Avro file that lists several, which is otherwise a union', async (t) => {
  const { open, warnings } = project(t, {
    'all.avsc': JSON.stringify([record('Shelf', { row: 'int' }), record('Stock', { count: 'int', shelf: 'Shelf' })]),
    'maybe.avsc': JSON.stringify(['null', record('Shelf', { row: 'int' })]),
  })
  const stock = { count: 7, shelf: { row: 9 } }
  for (const message of ['Stock', 'shop.Stock']) {
    t.equal(await open({ file: 'all.avsc', message }).hexOf(stock), '0e12')
    t.same(await open({ file: 'all.avsc', message }).read('0e12'), stock)
  }
  open({ file: 'maybe.avsc' })
  t.same(warnings, [])
  t.equal(await open({ file: 'all.avsc' }).hexOf(stock), '020e12')
  t.match(warnings, [/^formats: topic a, value: .*all.avsc: .*union of shop.Shelf, shop.Stock.*"message"/])
  t.throws(() => open({ file: 'all.avsc', message: 'Stok' }), /no type "Stok"; choose one of shop.Shelf, shop.Stock/)
})

t.test('an Avro type is found in a subfolder of imports, unless a nearer file has it', async (t) => {
  const { open } = project(t, {
    'stock.avsc': avsc('Stock', { shelf: 'Shelf', bin: 'Bin' }),
    types: {
      'shelf.avsc': avsc('Shelf', { row: 'int' }),
      old: { 'shelf.avsc': avsc('Shelf', { aisle: 'string' }), deep: { 'shelf.avsc': avsc('Bin', { id: 'int' }) } },
    },
  })
  t.same(await open({ file: 'stock.avsc', imports: ['types'] }).read('0204'), { shelf: { row: 1 }, bin: { id: 2 } })
  t.throws(
    () => open({ file: 'stock.avsc' }),
    /"Shelf" is unknown; declare it, or name the folder of its file in "imports"/,
  )
  t.throws(() => open({ file: 'stock.avsc', imports: ['.'] }), /both .*shelf.avsc and .*shelf.avsc declare the type/)
})

t.test('an Avro container and the single-object encoding are named', async (t) => {
  const { read } = project(t, { 'a.avsc': avsc('A', { name: 'string' }) }).open({ file: 'a.avsc' })
  await t.rejects(read('4f626a010204'), /is an Avro container file/)
  await t.rejects(read('c30101020304050607080261'), /has Avro's single-object encoding/)
})

t.test('a Uint8Array is written to a field of bytes, and an object like it still to a map', async (t) => {
  const { open } = project(t, {
    'a.proto': 'syntax = "proto3"; message A { bytes data = 1; }',
    'a.avsc': avsc('A', { data: 'bytes' }),
    'either.avsc': avsc('B', { data: ['bytes', { type: 'map', values: 'int' }] }),
  })
  t.equal(await open({ file: 'a.proto' }).hexOf({ data: Uint8Array.of(1, 255) }), '0a0201ff')
  t.equal(await open({ file: 'a.avsc' }).hexOf({ data: Uint8Array.of(1, 255) }), '0401ff')
  t.equal(await open({ file: 'a.avsc' }).hexOf({ data: new Uint8Array() }), '00')
  t.equal(await open({ file: 'either.avsc' }).hexOf({ data: {} }), '0200')
  t.equal(await open({ file: 'either.avsc' }).hexOf({ data: Buffer.of(1) }), '000201')
  await t.rejects(open({ file: 'a.avsc' }).hexOf({ data: { 1: 1 } }), /A.data/)
})

t.test('a .proto file loads without the imports that only its options and services need', async (t) => {
  const proto = (field: string) => `syntax = "proto2"; package shop;
    import "buf/validate/validate.proto"; import "gogoproto/gogo.proto"; import "google/protobuf/descriptor.proto";
    option (gogoproto.marshaler_all) = true;
    extend buf.validate.StringRules { optional bool sku = 1001; }
    extend google.protobuf.FieldOptions { optional buf.validate.Rule rule = 5000; }
    message Order { repeated int32 ids = 1 [packed = true, (buf.validate.field).repeated = { min_items: 1 }]; ${field} }
    service Shop { rpc Check(Order) returns (buf.validate.Violations); }`
  const { open } = project(t, { 'a.proto': proto(''), 'b.proto': proto('optional buf.validate.Violation why = 2;') })
  t.equal(await open({ file: 'a.proto' }).hexOf({ ids: [1, 2] }), '0a020102')
  t.throws(
    () => open({ file: 'b.proto' }),
    /line 6: shop.Order.why: the type buf.validate.Violation is unknown, and the imports buf\/validate\/validate.proto, /,
  )
})

t.test('the type of an Any is looked up in the whole descriptor set', async (t) => {
  const { folder, open } = project(t, {})
  const proto = (name: string, text: string) => ({ name, text: `syntax = "proto3"; package shop; ${text}` })
  const { registry } = loadFile('syntax = "proto3"; import "paid.proto"; import "odd.proto";', [
    proto(
      'envelope.proto',
      'import "google/protobuf/any.proto"; message Envelope { google.protobuf.Any event = 1; } enum Kind { A = 0; }',
    ),
    proto('paid.proto', 'import "envelope.proto"; message Paid { int32 cents = 1; Kind kind = 2; }'),
    proto('lost.proto', 'message Lost {}'),
    proto('odd.proto', 'import "lost.proto"; message Odd { Lost lost = 1; }'),
  ])
  // A file that lacks an import does not keep the others from loading.
  const file = [...registry.files]
    .map(({ proto }) => proto)
    .filter(({ name }) => !['default', 'lost.proto'].includes(name))
  writeFileSync(
    join(folder, 'set'),
    pb().toBinary(pb().FileDescriptorSetSchema, pb().create(pb().FileDescriptorSetSchema, { file })),
  )
  const { hexOf, read } = open({ file: 'set', message: 'Envelope' })
  const value = { event: { '@type': 'a/shop.Paid', cents: 5, kind: 'A' } }
  const hex = `0a110a0b${Buffer.from('a/shop.Paid').toString('hex')}12020805`
  t.same([await hexOf(value), await read(hex)], [hex, value])
})

t.test('a descriptor set is a file, whatever its name', async (t) => {
  const { folder, open } = project(t, { 'text.schema': '\n\nsyntax = "proto3"; import "a.proto"; message T {}' })
  const money = { name: 'money.proto', text: 'syntax = "proto3"; package common; message Money { int32 units = 1; }' }
  const { registry } = loadFile(
    'syntax = "proto3"; package shop; import "money.proto"; message Order { map<string, common.Money> costs = 1; }',
    [money],
  )
  const files = [...registry.files].map(({ proto }) => ({ ...proto, name: proto.name.replace('default', 'o.proto') }))
  const setOf = (file: typeof files) =>
    pb().toBinary(pb().FileDescriptorSetSchema, pb().create(pb().FileDescriptorSetSchema, { file }))
  const [whole, alone] = [setOf(files), setOf(files.slice(1))]
  for (const [name, bytes] of Object.entries({ whole, alone, cut: whole.subarray(0, -3) }))
    writeFileSync(join(folder, name), bytes)
  t.equal(await open({ file: 'whole', message: 'Order' }).hexOf({ costs: { a: { units: 5 } } }), '0a070a016112020805')
  t.same(await open({ file: 'whole', message: 'common.Money' }).read('0805'), { units: 5 })
  t.same(await open({ file: 'text.schema' }).read(''), {})
  t.throws(() => open({ file: 'whole' }), /name the message, one of shop.Order, common.Money/)
  t.throws(() => open({ file: 'whole', message: 'Ordr' }), /no message "Ordr"; did you mean "Order"/)
  t.throws(() => open({ file: 'alone' }), /money.proto is not in the descriptor set.*--include_imports/)
  t.throws(() => open({ file: 'cut' }), /damaged or cut short/)
})
