import { join } from 'node:path'
import * as fc from 'fast-check'
import kafkajs from 'kafkajs'
import t from 'tap'
import { parseExactJson } from '../../../src/base/json/parse.ts'
import { printJson } from '../../../src/base/json/value.ts'
import { loadFormats } from '../../../src/tools/initial-data/load-formats.ts'
import type { PlainFormat } from '../../../src/tools/records/format-types.ts'
import { PLAIN } from '../../../src/tools/records/plain-formats.ts'
import { partitionOf, statedOf } from '../../../src/tools/records/stated-formats.ts'

const SHOP = 'test/fixtures/formats/shop/shop.proto'
const load = (formats: unknown) => loadFormats(formats, 'formats', () => {})
const json = (text: string) => parseExactJson(text, { maxDepth: 9, fail: (problem) => new Error(problem) })

t.test('a topic has what its name states, and the rest from the nearest names with a star', async (t) => {
  const formats = load({
    'shop.orders': { key: 'long' },
    'shop.*': { key: 'text', value: 'json' },
    'shop.old.*': { value: 'msgpack' },
    '*': { partitioner: 'crc32' },
  })
  t.same(statedOf(formats, 'shop.orders'), { key: 'long', value: 'json', partitioner: 'crc32' })
  t.same(statedOf(formats, 'shop.old.carts'), { key: 'text', value: 'msgpack', partitioner: 'crc32' })
  t.same(statedOf(formats, 'shopping'), { partitioner: 'crc32' })
  t.same(statedOf(formats, '_schemas'), {})
})

t.test('a wrong entry is refused by its topic and its field', async (t) => {
  const refusals: [unknown, RegExp][] = [
    [[], /^formats: expected an object/],
    [new Map(), /^formats: expected an object/],
    [{ 'a*b': {} }, /"a\*b" is not the name of a topic/],
    [{ 'orders ': {} }, /"orders " is not the name of a topic/],
    [{ orders: 'json' }, /topic orders: expected an object such as/],
    [{ orders: { Value: 'json' } }, /topic orders: there is no field "Value"; did you mean "value"/],
    [{ orders: { key: 'string' } }, /topic orders, key: "string" is not known; did you mean "text"/],
    [{ orders: { key: null } }, /topic orders, key: null is not known/],
    [{ orders: { value: 'avro' } }, /topic orders, value: write {"file"/],
    [{ orders: { partitioner: 'sticky' } }, /topic orders, partitioner: .*murmur2, crc32, fnv1a/],
    [{ orders: { value: {} } }, /topic orders, value: give either subject or file/],
    [{ orders: { value: { subject: 's', version: '2' } } }, /version must be a whole number/],
    [{ orders: { value: { file: 'no.proto' } } }, /topic orders, value: no.proto: there is no file/],
    [{ orders: { value: { file: SHOP } } }, /name the message, one of shop.CartItem, shop.Address/],
    [{ orders: { value: { file: SHOP, message: 'Ordr' } } }, /no message "Ordr"; did you mean "Order"/],
    [{ orders: { value: { file: 'package.json' } } }, /neither Protobuf nor Avro/],
    ['{"a":{"key":"int"},"a":{}}', /has the key "a" twice/],
    ['no.json', /^formats no.json: there is no such file/],
  ]
  for (const [formats, message] of refusals) t.throws(() => load(formats), { name: 'ConfigError', message })
})

t.test('imports are found beside a file, above it, and in the named folders', async (t) => {
  const formats = load('test/fixtures/formats/formats.json')
  t.match(statedOf(formats, 'orders').value, {
    message: 'shop.Order',
    texts: { dependencies: [{ name: 'shop/money.proto' }] },
  })
  t.match(statedOf(formats, 'payments').value, {
    file: 'payment.avsc',
    texts: { dependencies: [{ name: 'money.avsc' }] },
  })
  const file = join(
    t.testdir({ 'a.proto': 'syntax = "proto3"; import "shop/money.proto"; message A { shop.Money m = 1; }' }),
    'a.proto',
  )
  t.throws(() => load({ a: { value: { file } } }), /the import shop\/money.proto is not beside the file/)
  t.match(statedOf(load({ a: { value: { file, imports: ['test/fixtures/formats'] } } }), 'a').value, { message: 'A' })
})

t.test('each plain format has the bytes of its serializers', async (t) => {
  const values: [PlainFormat, string, string][] = [
    ['text', '"Müller"', '4dc3bc6c6c6572'],
    ['json', '[1.0]', '5b312e305d'],
    ['bytes', '"AP8="', '00ff'],
    ['int', '-2', 'fffffffe'],
    ['long', '200', '00000000000000c8'],
    ['long', '1234567890123456789', '112210f47de98115'],
    ['double', '19.99', '4033fd70a3d70a3d'],
    ['double', '"-Infinity"', 'fff0000000000000'],
    ['uuid', '"123e4567-e89b-12d3-a456-426614174000"', '123e4567e89b12d3a456426614174000'],
    ['msgpack', '{"a":[1,19.99,null]}', '81a1619301cb4033fd70a3d70a3dc0'],
    ['msgpack', '[4294967296,-1234567890123456789]', '92cf0000000100000000d3eeddef0b82167eeb'],
    ['msgpack', '{"$base64":"AP8="}', 'c40200ff'],
    ['msgpack', '{"$time":"1970-01-01T00:00:01.000000001Z"}', 'd7ff0000000400000001'],
    ['msgpack', '{"$ext":5,"$base64":"AQ=="}', 'd40501'],
    ['msgpack', '{"$float":"Infinity"}', 'cb7ff0000000000000'],
  ]
  for (const [format, text, hex] of values) {
    t.equal(PLAIN[format].encode(json(text)).toString('hex'), hex)
    t.equal(printJson(PLAIN[format].decode(Buffer.from(hex, 'hex'))), text)
  }
})

t.test('a plain format refuses what it would change', async (t) => {
  const values: [PlainFormat, string][] = [
    ['int', '2147483648'],
    ['long', '1.5'],
    ['long', '9223372036854775808'],
    ['double', '1234567890123456789'],
    ['uuid', '"17"'],
    ['bytes', '"a b"'],
    ['msgpack', '[18446744073709551617]'],
  ]
  for (const [format, text] of values) t.throws(() => PLAIN[format].encode(json(text)), { name: 'ValueError' })
  const stored: [PlainFormat, string, RegExp][] = [
    ['long', '00c8', /it has 2 bytes, and a long has 8/],
    ['text', 'fc', /not UTF-8/],
    ['uuid', Buffer.from('123e4567-e89b-12d3-a456-426614174000').toString('hex'), /has the format "text"/],
    ['msgpack', 'dd00ffffff'.repeat(100), /cut short/],
    ['msgpack', '91'.repeat(999), /levels deep/],
    ['msgpack', 'a1fc', /not UTF-8/],
    ['msgpack', '0101', /follow the end/],
    ['msgpack', 'c1', /0xc1/],
  ]
  for (const [format, hex, message] of stored)
    t.throws(() => PLAIN[format].decode(Buffer.from(hex, 'hex')), { name: 'ValueError', message })
})

t.test('each partitioner has the hash of its client', async (t) => {
  const of = (partitioner: 'crc32' | 'fnv1a' | 'murmur2' | 'platformatic', key: string) =>
    partitionOf({ partitioner }, Buffer.from(key), 1000)
  t.equal(of('crc32', '123456789'), 0xcbf43926 % 1000)
  t.equal(of('fnv1a', 'foobar'), (2 ** 32 - 0xbf9cf968) % 1000)
  t.equal(of('fnv1a', 'ab'), 0x4d2505ca % 1000)
  // The murmur2 of foobar is -790332482.
  t.same(
    [of('murmur2', 'foobar'), of('platformatic', 'foobar')],
    [(2 ** 31 - 790332482) % 1000, (2 ** 32 - 790332482) % 1000],
  )
})

t.test("kafkajs-legacy places each key as kafkajs's LegacyPartitioner does", async (t) => {
  const theirs = kafkajs.Partitioners.LegacyPartitioner()
  const partitionMetadata = Array(997).fill({ leader: 1 })
  const property = fc.property(fc.uint8Array({ maxLength: 40, size: 'max' }), (bytes) => {
    const key = Buffer.from(bytes)
    const expected = theirs({ topic: 'a', partitionMetadata, message: { key, value: null } })
    return partitionOf({ partitioner: 'kafkajs-legacy' }, key, 997) === expected
  })
  await t.resolves(fc.assert(property, { numRuns: 500 }))
})
