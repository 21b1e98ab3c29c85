// Converts between JSON and the bytes of the formats that need no schema.
import { isUtf8 } from 'node:buffer'
import { fitsDouble, narrowed, wholeOf } from '../../base/json/numbers.ts'
import { parseExactJson } from '../../base/json/parse.ts'
import { isNumber, type Json, printJson } from '../../base/json/value.ts'
import { count } from '../../base/words.ts'
import { FLOAT_WORDS } from '../../registry/formats/avro/unions.ts'
import { uuidBytes, uuidText } from '../../registry/formats/avro/uuid.ts'
import { shown } from '../../registry/formats/json.ts'
import { ValueError } from '../../registry/formats/schema.ts'
import type { PlainFormat } from './format-types.ts'
import { decodeMsgpack, encodeMsgpack } from './msgpack.ts'
import { fromBase64, MAX_JSON_DEPTH } from './record-json.ts'

/** Both functions throw a ValueError for what does not fit. */
interface Plain {
  decode(bytes: Buffer): Json
  encode(json: Json): Buffer
  readonly sample: Json
}

const expected = (what: string, json: Json) => new ValueError(`expected ${what}, got ${shown(json)}`)

function textOf(bytes: Buffer): string {
  if (!isUtf8(bytes)) throw new ValueError('it is not UTF-8')
  return bytes.toString()
}

export const parseValue = (text: string): Json =>
  parseExactJson(text, { maxDepth: MAX_JSON_DEPTH, fail: (problem) => new ValueError(`it ${problem}`) })

function sized(bytes: Buffer, size: number, what: string): Buffer {
  if (bytes.length === size) return bytes
  throw new ValueError(`it has ${count(bytes.length, 'byte')}, and ${what} has ${size}`)
}

function integer(bits: 32 | 64, what: string): Plain {
  return {
    decode: (bytes) =>
      bits === 32 ? sized(bytes, 4, what).readInt32BE() : narrowed(sized(bytes, 8, what).readBigInt64BE()),
    encode: (json) => {
      // Protobuf's JSON and many APIs have large integers as strings.
      const whole = typeof json === 'string' && /^-?\d{1,20}$/.test(json) ? BigInt(json) : wholeOf(json)
      if (whole === undefined || BigInt.asIntN(bits, BigInt(whole)) !== BigInt(whole)) throw expected(what, json)
      const bytes = Buffer.alloc(8)
      bytes.writeBigInt64BE(BigInt(whole))
      return bytes.subarray(8 - bits / 8)
    },
    sample: 0,
  }
}

export const PLAIN: Readonly<Record<PlainFormat, Plain>> = {
  text: {
    decode: textOf,
    encode: (json) => {
      if (typeof json !== 'string') return Buffer.from(printJson(json))
      if (json.isWellFormed()) return Buffer.from(json)
      throw expected('a string without half of a surrogate pair', json)
    },
    sample: '',
  },
  json: {
    decode: (bytes) => parseValue(textOf(bytes).replace(/^\ufeff/, '')),
    encode: (json) => Buffer.from(printJson(json)),
    sample: {},
  },
  bytes: {
    decode: (bytes) => bytes.toString('base64'),
    encode: (json) => {
      const bytes = fromBase64(json)
      if (bytes === undefined) throw expected('bytes, or a string with Base64', json)
      return bytes
    },
    sample: '',
  },
  int: integer(32, 'an int'),
  long: integer(64, 'a long'),
  double: {
    decode: (bytes) => {
      const number = sized(bytes, 8, 'a double').readDoubleBE()
      return Number.isFinite(number) ? number : String(number)
    },
    encode: (json) => {
      if (isNumber(json) ? !fitsDouble(json) : !FLOAT_WORDS.includes(json as string))
        throw expected('a number that a double holds without losing digits', json)
      const bytes = Buffer.alloc(8)
      bytes.writeDoubleBE(Number(json))
      return bytes
    },
    sample: 0,
  },
  uuid: {
    decode: (bytes) => {
      if (uuidBytes(bytes.toString('latin1', 0, 37)))
        throw new ValueError('it is a UUID as text, which has the format "text"')
      return uuidText(sized(bytes, 16, 'a uuid'))
    },
    encode: (json) => {
      const bytes = typeof json === 'string' ? uuidBytes(json) : undefined
      if (bytes === undefined) throw expected('a UUID such as "123e4567-e89b-12d3-a456-426614174000"', json)
      return bytes
    },
    sample: '123e4567-e89b-12d3-a456-426614174000',
  },
  msgpack: { decode: decodeMsgpack, encode: encodeMsgpack, sample: {} },
}
