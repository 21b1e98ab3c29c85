import { DecodeError } from '../errors.ts'
import type { Int64 } from '../records/integers.ts'
import { uuidFromBytes } from './uuid.ts'

/**
 * The length limit for arrays of zero-byte elements. Normally the reader checks an array's length against the bytes
 * left in the buffer, but any number of zero-byte elements would pass that check.
 */
export const MAX_EMPTY_ELEMENTS = 1024

/** The maximum length of a string in Apache Kafka. The limit also applies to compact strings. */
export const MAX_STRING_BYTES = 0x7fff

const TWO_POW_32 = 4294967296
/** A reused buffer for building a bigint from two 32-bit halves. It avoids bigint arithmetic, which allocates. */
const INT64 = new DataView(new ArrayBuffer(8))

export interface ElementLimits {
  readonly elements: number
  /**
   * A large request is decoded piece by piece, for example one topic at a time. Decoding a piece blocks the event loop,
   * so a piece may have at most this many array elements.
   */
  readonly pieceElements: number
  /**
   * The limit on (array elements in a message) * (bytes in the message's longest string). A topic name may be copied
   * once per partition, so without this limit a request with a long name and many partitions could exhaust memory.
   */
  readonly elementTextBytes: number
}

export const tooManyInOnePiece = ({ pieceElements }: ElementLimits): DecodeError =>
  new DecodeError(`more than ${pieceElements} elements in arrays that are handled in one piece`)

/**
 * Reads Kafka's primitive types (protocol guide, "Protocol Primitive Types") from a range of a buffer. A read throws a
 * DecodeError if too few bytes remain. Byte arrays are returned as slices of the buffer, not as copies.
 */
export class Reader {
  readonly buffer: Buffer
  /** The position in the buffer of the next byte to be read. */
  position: number
  /** One past the last byte that may be read. */
  readonly end: number
  /** The number of tagged fields read so far, plus the sum of all array lengths read so far. */
  elements = 0
  /**
   * Limits on the number of array elements in the message. The reader checks them as soon as it has read an array's
   * length, before it reads the elements.
   */
  limits: ElementLimits | undefined
  /**
   * A large request is read in pieces, such as one topic at a time, and each piece may have only a limited number of
   * array elements. This field records how many elements had been read when the current piece began. Infinity turns the
   * limit off.
   */
  pieceStart = Number.POSITIVE_INFINITY
  #longestText = 0

  constructor(buffer: Buffer, position = 0, end = buffer.length) {
    this.buffer = buffer
    this.position = position
    this.end = end
  }

  get remaining(): number {
    return this.end - this.position
  }

  int8(): number {
    return (this.buffer[this.#take(1)]! << 24) >> 24
  }

  uint8(): number {
    return this.buffer[this.#take(1)]!
  }

  int16(): number {
    const at = this.#take(2)
    return ((this.buffer[at]! << 24) | (this.buffer[at + 1]! << 16)) >> 16
  }

  uint16(): number {
    const at = this.#take(2)
    return (this.buffer[at]! << 8) | this.buffer[at + 1]!
  }

  int32(): number {
    const at = this.#take(4)
    const bytes = this.buffer
    return (bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!
  }

  uint32(): number {
    return this.int32() >>> 0
  }

  int64(): bigint {
    if (this.remaining < 8) this.#underflow(8)
    INT64.setInt32(0, this.int32())
    INT64.setInt32(4, this.int32())
    return INT64.getBigInt64(0)
  }

  /**
   * Reads an int64 as a number. This is for offsets, timestamps and durations, which in practice stay below 2^53. If a
   * client sends a larger value, the value is rounded, but it still compares correctly with every realistic value.
   */
  int53(): number {
    return this.int32() * TWO_POW_32 + this.uint32()
  }

  /** Reads an int64 without rounding: as a number where that is exact, and otherwise as a bigint. */
  exactInt53(): Int64 {
    const value = this.int53()
    return Number.isSafeInteger(value) ? value : this.buffer.readBigInt64BE(this.position - 8)
  }

  float64(): number {
    return this.buffer.readDoubleBE(this.#take(8))
  }

  boolean(): boolean {
    return this.buffer[this.#take(1)]! !== 0
  }

  uuid(): string {
    return uuidFromBytes(this.buffer, this.#take(16))
  }

  /** Reads an unsigned 32-bit varint, at most five bytes. */
  uvarint(): number {
    let byte = this.uint8()
    if (byte < 0x80) return byte
    let value = byte & 0x7f
    for (let shift = 7; shift <= 28; shift += 7) {
      byte = this.uint8()
      value |= (byte & 0x7f) << shift
      if (byte < 0x80) return value >>> 0
    }
    throw new DecodeError('varint longer than five bytes')
  }

  /** Reads a zigzag 32-bit varint. */
  varint(): number {
    const value = this.uvarint()
    return (value >>> 1) ^ -(value & 1)
  }

  /** Reads a zigzag 64-bit varint, at most ten bytes. */
  varlong(): bigint {
    let value = 0n
    for (let shift = 0n; shift < 70n; shift += 7n) {
      const byte = this.uint8()
      value |= BigInt(byte & 0x7f) << shift
      if (byte < 0x80) {
        value = BigInt.asUintN(64, value)
        return BigInt.asIntN(64, (value >> 1n) ^ -(value & 1n))
      }
    }
    throw new DecodeError('varlong longer than ten bytes')
  }

  string(): string {
    return this.#text(this.#notNull(this.int16()))
  }

  nullableString(): string | null {
    const length = this.#nullable(this.int16())
    return length < 0 ? null : this.#text(length)
  }

  compactString(): string {
    return this.#compactText(this.#notNull(this.uvarint() - 1))
  }

  compactNullableString(): string | null {
    const length = this.uvarint() - 1
    return length < 0 ? null : this.#compactText(length)
  }

  bytes(): Buffer {
    return this.slice(this.#notNull(this.int32()))
  }

  nullableBytes(): Buffer | null {
    const length = this.#nullable(this.int32())
    return length < 0 ? null : this.slice(length)
  }

  compactBytes(): Buffer {
    return this.slice(this.#notNull(this.uvarint() - 1))
  }

  compactNullableBytes(): Buffer | null {
    const length = this.uvarint() - 1
    return length < 0 ? null : this.slice(length)
  }

  /** Reads the length of an array whose elements take at least `elementSize` bytes each. */
  arrayLength(elementSize: number): number {
    return this.#elements(this.#notNull(this.int32()), elementSize)
  }

  /**
   * Reads the length of a nullable array whose elements take at least `elementSize` bytes each. Returns -1 if the array
   * is null.
   */
  nullableArrayLength(elementSize: number): number {
    return this.#elements(this.#nullable(this.int32()), elementSize)
  }

  compactArrayLength(elementSize: number): number {
    return this.#elements(this.#notNull(this.uvarint() - 1), elementSize)
  }

  compactNullableArrayLength(elementSize: number): number {
    return this.#elements(this.uvarint() - 1, elementSize)
  }

  /**
   * Reads the marker byte of a nullable struct, and returns whether the struct follows. The marker is 1 if it does, and
   * -1 or 0 if the struct is null.
   */
  present(): boolean {
    return this.int8() > 0
  }

  /** Returns the next `length` bytes without copying them. */
  slice(length: number): Buffer {
    const at = this.#take(length)
    return this.buffer.subarray(at, at + length)
  }

  /** Reads the size of a tagged field. Returns the position where the field ends, for `endTag`. */
  beginTag(): number {
    this.#count(1)
    const size = this.uvarint()
    if (size > this.end - this.position) this.#underflow(size)
    return this.position + size
  }

  endTag(end: number): void {
    if (this.position !== end) {
      throw new DecodeError(`tagged field ends at position ${this.position}, its declared size at ${end}`)
    }
  }

  /** Skips all tagged fields of a struct that defines none (KIP-482). */
  skipTags(): void {
    for (let count = this.uvarint(); count > 0; count--) {
      this.uvarint()
      this.position = this.beginTag()
    }
  }

  #take(size: number): number {
    const at = this.position
    if (size > this.end - at) this.#underflow(size)
    this.position = at + size
    return at
  }

  #underflow(size: number): never {
    throw new DecodeError(`expected ${size} more bytes, got ${this.end - this.position}`)
  }

  #notNull(length: number): number {
    if (length < 0) throw new DecodeError(`length ${length} in a field that is not nullable`)
    return length
  }

  #nullable(length: number): number {
    if (length < -1) throw new DecodeError(`invalid length ${length}`)
    return length
  }

  #elements(count: number, elementSize: number): number {
    const most = elementSize === 0 ? MAX_EMPTY_ELEMENTS : this.end - this.position
    if (count * (elementSize || 1) > most) {
      throw new DecodeError(`array of ${count} elements does not fit in ${this.end - this.position} bytes`)
    }
    if (count > 0) this.#count(count)
    return count
  }

  #count(elements: number): void {
    this.elements += elements
    const { limits } = this
    if (limits === undefined) return
    if (this.elements > limits.elements) throw new DecodeError(`more than ${limits.elements} elements in arrays`)
    if (this.elements - this.pieceStart > limits.pieceElements) throw tooManyInOnePiece(limits)
    if (this.elements * this.#longestText > limits.elementTextBytes) {
      const found = `${this.elements} elements in arrays and a string of ${this.#longestText} bytes`
      throw new DecodeError(`${found}; the limit for their product is ${limits.elementTextBytes}`)
    }
  }

  #text(length: number): string {
    const at = this.#take(length)
    if (length > this.#longestText) this.#longestText = length
    return length === 0 ? '' : this.buffer.toString('utf8', at, at + length)
  }

  /**
   * Reads a compact string of at most 32767 bytes. The compact encoding allows longer strings. The limit is needed
   * because the broker may later store the string in a record format that has only an int16 for the length.
   */
  #compactText(length: number): string {
    if (length > MAX_STRING_BYTES) throw new DecodeError(`string of ${length} bytes, the limit is ${MAX_STRING_BYTES}`)
    return this.#text(length)
  }
}
