/**
 * An exact int64 value. The value is a `number` if that type can hold it without rounding, and a `bigint` otherwise.
 */
export type Int64 = number | bigint

const HIGH = 2 ** 32
const MAX_INT64 = 2n ** 63n - 1n

/** Reads a signed 64-bit integer. A value beyond ±2^53 is rounded to the nearest double. */
export function readInt64(buffer: Buffer, at: number): number {
  return buffer.readInt32BE(at) * HIGH + buffer.readUInt32BE(at + 4)
}

export const toInt64 = (value: bigint): Int64 => (Number.isSafeInteger(Number(value)) ? Number(value) : value)

export function writeInt64(buffer: Buffer, value: Int64, at: number): void {
  if (typeof value === 'number' && Number.isSafeInteger(value)) {
    buffer.writeInt32BE(Math.floor(value / HIGH), at)
    buffer.writeInt32BE(value | 0, at + 4)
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
