import { invalidRecord } from './failures.ts'

/**
 * Reads the fields of records, whose integers are zigzag varints as in Protocol Buffers. Throws ProtocolError
 * INVALID_RECORD for malformed data.
 */
export class Cursor {
  buffer: Buffer
  end: number
  at: number

  constructor(buffer: Buffer, at: number, end: number) {
    this.buffer = buffer
    this.at = at
    this.end = end
  }

  byte(): number {
    if (this.at >= this.end) throw invalidRecord('truncated record')
    return this.buffer[this.at++]!
  }

  /** Reads a 32-bit zigzag varint, which has at most 5 bytes. */
  varint(): number {
    const { buffer, at } = this
    // This method decodes only varints of one or two bytes, the common case, and leaves the rest to `#anyVarint`. That
    // keeps the method short enough for V8 to inline.
    if (at + 2 > this.end) return this.#anyVarint()
    let raw = buffer[at]!
    if (raw < 0x80) {
      this.at = at + 1
    } else {
      raw = (raw & 0x7f) | (buffer[at + 1]! << 7)
      if (raw >= 0x4000) return this.#anyVarint()
      this.at = at + 2
    }
    return (raw >>> 1) ^ -(raw & 1)
  }

  #anyVarint(): number {
    let raw = 0
    for (let shift = 0; shift < 35; shift += 7) {
      const byte = this.byte()
      raw |= (byte & 0x7f) << shift
      if (byte < 0x80) return (raw >>> 1) ^ -(raw & 1)
    }
    throw invalidRecord('a varint of more than 5 bytes')
  }

  /** Reads a 64-bit zigzag varint, which has at most 10 bytes. A value beyond ±2^52 may be rounded. */
  varlong(): number {
    let raw = 0
    for (let shift = 0; shift < 28; shift += 7) {
      const byte = this.byte()
      raw |= (byte & 0x7f) << shift
      if (byte < 0x80) return (raw >>> 1) ^ -(raw & 1)
    }
    const odd = (raw & 1) === 1
    let scale = 2 ** 28
    for (let index = 4; index < 10; index++) {
      const byte = this.byte()
      // Only one bit of the tenth byte fits into 64 bits.
      raw += (index === 9 ? byte & 1 : byte & 0x7f) * scale
      if (byte < 0x80) return odd ? -(raw + 1) / 2 : raw / 2
      scale *= 128
    }
    throw invalidRecord('a varlong of more than 10 bytes')
  }

  /** Reads a varlong as a bigint, so that values beyond 2^53 are not rounded. */
  exactVarlong(): bigint {
    let raw = 0n
    for (let shift = 0n; shift < 70n; shift += 7n) {
      const byte = this.byte()
      raw = BigInt.asUintN(64, raw | (BigInt(byte & 0x7f) << shift))
      if (byte < 0x80) return (raw >> 1n) ^ -(raw & 1n)
    }
    throw invalidRecord('a varlong of more than 10 bytes')
  }

  skip(bytes: number): void {
    if (bytes > this.end - this.at) throw invalidRecord('truncated record')
    this.at += bytes
  }

  /** Reads the given number of bytes. The result shares memory with `buffer`. */
  slice(bytes: number): Buffer {
    const start = this.at
    this.skip(bytes)
    return this.buffer.subarray(start, this.at)
  }

  /** Reads a byte string with a length prefix. Returns null if the length is negative. */
  nullableBytes(): Buffer | null {
    const length = this.varint()
    return length < 0 ? null : this.slice(length)
  }

  /** Skips a byte string with a length prefix. Returns false if it is null. */
  skipNullableBytes(): boolean {
    const length = this.varint()
    if (length < 0) return false
    this.skip(length)
    return true
  }
}

export function sizeOfVarint(value: number): number {
  const raw = ((value << 1) ^ (value >> 31)) >>> 0
  return raw < 0x80 ? 1 : raw < 0x4000 ? 2 : raw < 0x200000 ? 3 : raw < 0x10000000 ? 4 : 5
}

export function sizeOfVarlong(value: number): number {
  let size = 1
  for (let raw = zigzag(value); raw >= 0x80; raw /= 0x80) size++
  return size
}

/** Writes a 32-bit zigzag varint at `at`, and returns the position after its last byte. */
export function writeVarint(buffer: Buffer, value: number, at: number): number {
  let raw = ((value << 1) ^ (value >> 31)) >>> 0
  let next = at
  while (raw >= 0x80) {
    buffer[next++] = (raw & 0x7f) | 0x80
    raw >>>= 7
  }
  buffer[next++] = raw
  return next
}

/** Writes a 64-bit zigzag varint at `at`, and returns the position after its last byte. */
export function writeVarlong(buffer: Buffer, value: number, at: number): number {
  if (value === (value | 0)) return writeVarint(buffer, value, at)
  let raw = zigzag(value)
  let next = at
  while (raw >= 0x80) {
    buffer[next++] = (raw % 0x80) | 0x80
    raw = Math.floor(raw / 0x80)
  }
  buffer[next++] = raw
  return next
}

/**
 * Writes a bigint as a 64-bit zigzag varint, and returns the position after the varint. Use this function for values
 * beyond 2^52, which `writeVarlong` cannot encode exactly.
 */
export function writeExactVarlong(buffer: Buffer, value: bigint, at: number): number {
  const signed = BigInt.asIntN(64, value)
  let raw = BigInt.asUintN(64, (signed << 1n) ^ (signed >> 63n))
  let next = at
  while (raw >= 0x80n) {
    buffer[next++] = Number(raw & 0x7fn) | 0x80
    raw >>= 7n
  }
  buffer[next++] = Number(raw)
  return next
}

const zigzag = (value: number) => (value < 0 ? -value * 2 - 1 : value * 2)
