/**
 * These functions read and write big-endian integers. They are used instead of the methods of Buffer, which Node 20
 * does not inline. Speed matters here, because the header of each batch is read many times.
 */

/**
 * An exact int64 value. The value is a `number` if that type can hold it without rounding, and a `bigint` otherwise.
 */
export type Int64 = number | bigint

const HIGH = 2 ** 32
const MAX_INT64 = 2n ** 63n - 1n

function ensureWithin(buffer: Buffer, at: number, bytes: number): void {
  if (!(at >= 0 && at + bytes <= buffer.length)) throw new RangeError('an integer lies outside of its buffer')
}

export function readInt16(buffer: Buffer, at: number): number {
  ensureWithin(buffer, at, 2)
  return ((buffer[at]! << 24) >> 16) | buffer[at + 1]!
}

export function readInt32(buffer: Buffer, at: number): number {
  ensureWithin(buffer, at, 4)
  return (buffer[at]! << 24) | (buffer[at + 1]! << 16) | (buffer[at + 2]! << 8) | buffer[at + 3]!
}

/** Writes the lowest 32 bits of `value`. */
export function writeInt32(buffer: Buffer, value: number, at: number): void {
  ensureWithin(buffer, at, 4)
  buffer[at] = value >>> 24
  buffer[at + 1] = value >>> 16
  buffer[at + 2] = value >>> 8
  buffer[at + 3] = value
}

/** Reads a signed 64-bit integer. A value beyond ±2^53 is rounded to the nearest double. */
export function readInt64(buffer: Buffer, at: number): number {
  return readInt32(buffer, at) * HIGH + (readInt32(buffer, at + 4) >>> 0)
}

export const toInt64 = (value: bigint): Int64 => (Number.isSafeInteger(Number(value)) ? Number(value) : value)

export function writeInt64(buffer: Buffer, value: Int64, at: number): void {
  if (typeof value === 'number' && Number.isSafeInteger(value)) {
    writeInt32(buffer, Math.floor(value / HIGH), at)
    writeInt32(buffer, value, at + 4)
    return
  }
  buffer.writeBigInt64BE(toBigInt64(value), at)
}

/** `readInt64` rounds the very largest values up to 2^63, which does not fit in an int64. It becomes the largest int64. */
export function toBigInt64(value: Int64): bigint {
  const exact = BigInt(value)
  return exact > MAX_INT64 ? MAX_INT64 : exact
}

/** Advances a counter that is encoded as int32. After 2^31 - 1 it wraps to -2^31, as Apache Kafka's do. */
export const nextInt32 = (counter: number): number => (counter + 1) | 0
