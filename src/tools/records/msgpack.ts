// Converts between JSON and MessagePack. What JSON lacks becomes an object with `$base64`, `$ext`, `$time` or `$float`.
import { isUtf8 } from 'node:buffer'
import { createRequire } from 'node:module'
import type * as Library from '@msgpack/msgpack'
import { fitsDouble, narrowed } from '../../base/json/numbers.ts'
import {
  isList,
  isNumber,
  isObject,
  type Json,
  type JsonNumber,
  type JsonObject,
  objectOf,
} from '../../base/json/value.ts'
import { timeCount, timeText } from '../../registry/formats/avro/times.ts'
import { bufferOf, shortened, shown } from '../../registry/formats/json.ts'
import { MAX_DEPTH } from '../../registry/formats/limits.ts'
import { ValueError } from '../../registry/formats/schema.ts'
import { valueBudget } from '../../registry/formats/tasks.ts'
import { fromBase64 } from './record-json.ts'

const NANOS = { form: 'instant', digits: 9 } as const
const BILLION = 1_000_000_000n

let library: typeof Library | undefined

function msgpack(): typeof Library {
  library ??= createRequire(import.meta.url)('@msgpack/msgpack')
  return library!
}

/** Leaves extensions as they are. The library's own codec would round a timestamp to milliseconds. */
const extensionCodec: Library.ExtensionCodecType<undefined> = {
  tryToEncode: (value) => (value instanceof msgpack().ExtData ? value : null),
  decode: (data, type) => new (msgpack().ExtData)(type, data),
}

function asValueError<T>(convert: () => T): T {
  try {
    return convert()
  } catch (cause) {
    throw cause instanceof ValueError ? cause : new ValueError(shortened((cause as Error).message, 200), { cause })
  }
}

export function decodeMsgpack(bytes: Buffer): Json {
  walkMsgpack(bytes)
  const mapKeyConverter = (key: unknown) => (typeof key === 'object' ? JSON.stringify(jsonOf(key)) : String(key))
  return asValueError(() => jsonOf(msgpack().decode(bytes, { useBigInt64: true, extensionCodec, mapKeyConverter })))
}

export const encodeMsgpack = (json: Json): Buffer =>
  asValueError(() =>
    Buffer.from(msgpack().encode(dataOf(json), { useBigInt64: true, extensionCodec, maxDepth: MAX_DEPTH + 1 })),
  )

function jsonOf(data: unknown): Json {
  if (typeof data === 'bigint') return narrowed(data)
  if (typeof data === 'number') return Number.isFinite(data) ? data : { $float: String(data) }
  if (typeof data !== 'object' || data === null) return data as Json
  if (Array.isArray(data)) return data.map(jsonOf)
  if (ArrayBuffer.isView(data)) return { $base64: Buffer.from(data as Uint8Array).toString('base64') }
  if (!(data instanceof msgpack().ExtData))
    return objectOf(Object.entries(data).map(([key, one]) => [key, jsonOf(one)]))
  const bytes = data.data as Uint8Array
  const time = data.type === msgpack().EXT_TIMESTAMP ? msgpack().decodeTimestampToTimeSpec(bytes) : undefined
  const $time = time && timeText(BigInt(time.sec) * BILLION + BigInt(time.nsec), NANOS)
  return $time ? { $time } : { $ext: data.type, ...(jsonOf(bytes) as JsonObject) }
}

function dataOf(json: Json): unknown {
  if (isNumber(json)) return numberOf(json)
  if (isList(json)) return json.map(dataOf)
  if (typeof json === 'string' && !json.isWellFormed())
    throw new ValueError(`${shown(json)} has half of a surrogate pair, which UTF-8 cannot hold`)
  if (!isObject(json)) return json
  return specialOf(json) ?? Object.fromEntries(Object.entries(json).map(([key, one]) => [key, dataOf(one)]))
}

/** The library writes a whole number beyond 32 bits as a float, unless it is a bigint. */
function numberOf(json: JsonNumber): number | bigint {
  const isWhole = /^-?\d+$/.test(String(json))
  if (isWhole && Number(json) >= -(2 ** 31) && Number(json) < 2 ** 32) return Number(json)
  const whole = isWhole ? BigInt(String(json)) : undefined
  if (whole !== undefined && whole >= -(2n ** 63n) && whole < 2n ** 64n) return whole
  if (fitsDouble(json)) return Number(json)
  throw new ValueError(`the number ${shown(json)} would lose digits`)
}

/** Returns what an object stands for, unless it is a map. */
export function specialOf(json: JsonObject): unknown {
  const form = Object.keys(json).sort().join()
  const bytes = fromBase64(json.$base64)
  if (form === '$base64') return bytes
  if (form === 'data,type') return bufferOf(json)
  if (form === '$float' && /^(?:NaN|-?Infinity)$/.test(String(json.$float))) return Number(json.$float)
  if (form === '$base64,$ext' && bytes && (Number(json.$ext) << 24) >> 24 === json.$ext)
    return new (msgpack().ExtData)(json.$ext, bytes)
  const nanos = form === '$time' ? timeCount(String(json.$time), NANOS) : undefined
  if (nanos === undefined) return undefined
  const nsec = ((nanos % BILLION) + BILLION) % BILLION
  const time = { sec: Number((nanos - nsec) / BILLION), nsec: Number(nsec) }
  return new (msgpack().ExtData)(msgpack().EXT_TIMESTAMP, msgpack().encodeTimeSpecToTimestamp(time))
}

export type Kind = 'bytes' | 'string' | 'array' | 'map'

const withLength = (kind: Kind, sizes: readonly number[], more = 0) =>
  sizes.map((lengthBytes) => ({ kind, lengthBytes, more }))
const fixed = (...sizes: number[]) => sizes.map((more) => ({ kind: 'bytes' as Kind, lengthBytes: 0, more }))

/** The types whose first byte is 0xc4 to 0xdf: bin, ext, float, uint, int, fixext, str, array and map. */
const HEADS = [
  ...withLength('bytes', [1, 2, 4]),
  ...withLength('bytes', [1, 2, 4], 1),
  ...fixed(4, 8),
  ...fixed(1, 2, 4, 8),
  ...fixed(1, 2, 4, 8),
  ...fixed(2, 3, 5, 9, 17),
  ...withLength('string', [1, 2, 4]),
  ...withLength('array', [2, 4]),
  ...withLength('map', [2, 4]),
]

/**
 * The library allocates an array as long as its head claims, at any depth, and accepts strings that are not UTF-8. So the
 * value is walked once before.
 *
 * @param onValue gets each value after its items, with their number: two for each entry of a map
 */
export function walkMsgpack(bytes: Buffer, onValue?: (bytes: Buffer, kind: Kind, items: number) => void): void {
  const budget = valueBudget()
  let at = 0
  const skip = (length: number): number => {
    if (length > bytes.length - at) throw new ValueError('the value is cut short')
    at += length
    return at - length
  }
  const headOf = (first: number): [kind: Kind, length: number] => {
    if (first >= 0x80 && first < 0xc0)
      return first >= 0xa0 ? ['string', first & 31] : [first < 0x90 ? 'map' : 'array', first & 15]
    const { lengthBytes = 0, more = 0, kind = 'bytes' } = HEADS[first - 0xc4] ?? {}
    return [kind, more + (lengthBytes && bytes.readUIntBE(skip(lengthBytes), lengthBytes))]
  }
  const walk = (depth: number): void => {
    budget.spend()
    if (depth > MAX_DEPTH) throw new ValueError(`the value nests more than ${MAX_DEPTH} levels deep`)
    const start = skip(1)
    const [kind, length] = headOf(bytes[start]!)
    const items = kind === 'map' ? 2 * length : kind === 'array' ? length : 0
    for (let left = items; left > 0; left--) walk(depth + 1)
    if (kind === 'bytes') skip(length)
    if (kind === 'string' && !isUtf8(bytes.subarray(skip(length), at))) throw new ValueError('a string is not UTF-8')
    onValue?.(bytes.subarray(start, at), kind, items)
  }
  walk(0)
  if (at < bytes.length) throw new ValueError(`${bytes.length - at} of its bytes follow the end of the value`)
}
