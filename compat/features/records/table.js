// The values that each way writes and reads. Keys and values are JSON text, so that no digit depends on a parser.
import { join } from 'node:path'
import { isLosslessNumber, parse } from 'lossless-json'

export const PROTOS = join(import.meta.dirname, '../../../test/fixtures/formats')
export const AVRO = join(import.meta.dirname, 'order.avsc')

const UUIDS = [
  '123e4567-e89b-12d3-a456-426614174000',
  '0e1e5000-7e10-4e99-8e00-00000000001e',
  '00000000-0000-0000-0000-000000000000',
]
const order = (id, amount, ref, name) =>
  `{"id":${id},"price":{"currency":"EUR","amount":${amount}},"ref":"${ref}","at":"2026-01-31T18:30:00.250Z","name":"${name}"}`
const ORDERS = [
  order('1234567890123456789', '19.99', UUIDS[0], 'Müller'),
  order('-9223372036854775807', '6.02e23', UUIDS[1], 'M\\u00fcller & 東京'),
  // A tombstone.
  'null',
]
const LONGS = ['200', '201', '9223372036854775807']
const rows = (keys, values) => keys.map((key, at) => ({ key, value: values[at] }))

/** The topics of a kind are named KIND.WAY. */
export const KINDS = {
  plain: { rows: rows(['"1.5"', `"${UUIDS[1]}"`, '"Müller"'], ORDERS) },
  json: { formats: { key: 'long', value: 'json' }, rows: rows(LONGS, ORDERS) },
  avro: { formats: { key: 'long', value: { subject: 'shop.Order' } }, rows: rows(LONGS, ORDERS) },
  proto: {
    formats: { key: 'long', value: { file: join(PROTOS, 'shop/shop.proto'), message: 'Order' } },
    rows: rows(LONGS, ORDERS),
  },
  msgpack: { formats: { key: 'int', value: 'msgpack' }, rows: rows(['200', '-1', '2147483647'], ORDERS) },
  numbers: {
    formats: { key: 'uuid', value: 'double' },
    rows: rows(
      UUIDS.map((one) => `"${one}"`),
      ['19.99', '-1e-7', 'null'],
    ),
  },
}

/** A repeated header around the Long 200. */
export const HEADERS = [
  { key: 'try', value: Buffer.from('1') },
  { key: 'offset', value: Buffer.from('00000000000000c8', 'hex') },
  { key: 'try', value: Buffer.from('2') },
]

/** Parses JSON as a program in Node would hold it, with bigints and dates. */
export const dataOf = (text) =>
  parse(
    text,
    (name, value) => (name === 'at' ? new Date(value) : value),
    (digits) => (/^-?\d{16,}$/.test(digits) ? BigInt(digits) : Number(digits)),
  )

/** Gives equal values one form. A time may be a number or text, and Protobuf's JSON has a 64-bit id as a string. */
export function normal(text, kind) {
  return parse(text, (name, value) => {
    if (name === 'at') return new Date(isLosslessNumber(value) ? Number(value) : value).toISOString()
    if (name === 'id' && kind === 'proto' && typeof value === 'string') return BigInt(value)
    if (!isLosslessNumber(value)) return value
    return /^-?\d{1,19}$/.test(value.value) ? BigInt(value.value) : Number(value.value)
  })
}
