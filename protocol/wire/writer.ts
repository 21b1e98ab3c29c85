import { EncodeError } from '../errors.ts'
import type { Int64 } from '../records/integers.ts'
import { writeUuid } from './uuid.ts'

/**
 * A byte array of at least this size is added to the output by reference. Smaller arrays are copied, which is faster.
 */
export const BY_REFERENCE_BYTES = 1024
const FIRST_CHUNK_BYTES = 256
const MAX_CHUNK_BYTES = 65536
const MAX_INT16_LENGTH = 32767
/** Strings up to this length are encoded by a loop over their ASCII characters, which is faster than a native call. */
const SHORT_TEXT = 24
const TWO_POW_32 = 4294967296
/** A reused buffer for splitting a bigint into two 32-bit halves. It avoids bigint arithmetic, which allocates. */
const INT64 = new DataView(new ArrayBuffer(8))

/**
 * A placeholder for bytes that are not in memory, such as a range of a file. A `Writer` counts those bytes in the
 * message size, but outputs the placeholder instead of the bytes.
 */
export interface ExternalBytes {
  readonly length: number
  readonly isExternal: true
}

/** The value of a field of type bytes or records. It is either a single buffer or a list of consecutive parts. */
export type BytesInput = Uint8Array | readonly (Uint8Array | ExternalBytes)[]

/**
 * Writes Kafka's primitive types into a list of chunks, for a vectored write. Passing a value that is out of range for
 * its type is a bug in the calling code, so the methods throw an EncodeError for such a value.
 */
export class Writer {
  readonly #chunks: (Buffer | ExternalBytes)[] = []
  #hasExternal = false
  #chunkBytes = 0
  #buffer: Buffer
  /** Where the current chunk begins in the write buffer. Earlier bytes belong to finished chunks. */
  #start = 0
  #position = 0

  constructor(firstChunkBytes = FIRST_CHUNK_BYTES) {
    this.#buffer = Buffer.allocUnsafe(firstChunkBytes)
  }

  /** Bytes written so far. */
  get byteLength(): number {
    return this.#chunkBytes + this.#position - this.#start
  }

  /** Returns all chunks written, in order. The writer must not be used afterwards. */
  finish(): Buffer[] {
    if (this.#hasExternal) throw new EncodeError('external bytes cannot be returned as buffers')
    return this.finishWithExternal() as Buffer[]
  }

  /**
   * Returns all chunks written, in order, including placeholders for bytes that are not in memory, such as file ranges.
   * The writer must not be used afterwards.
   */
  finishWithExternal(): (Buffer | ExternalBytes)[] {
    this.#cut()
    return this.#chunks
  }

  /**
   * Returns all written bytes in one buffer. The bytes are copied if they are spread over several chunks. The writer
   * must not be used afterwards.
   */
  finishContiguous(): Buffer {
    const chunks = this.finish()
    return chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks)
  }

  int8(value: number): void {
    if (value !== (value << 24) >> 24) outOfRange('int8', value)
    this.#put8(value)
  }

  uint8(value: number): void {
    this.#put8(value)
  }

  int16(value: number): void {
    if (value !== (value << 16) >> 16) outOfRange('int16', value)
    this.#put16(value)
  }

  uint16(value: number): void {
    if (value !== (value & 0xffff)) outOfRange('uint16', value)
    this.#put16(value)
  }

  int32(value: number): void {
    if (value !== (value | 0)) outOfRange('int32', value)
    this.#put32(value)
  }

  uint32(value: number): void {
    if (value !== value >>> 0) outOfRange('uint32', value)
    this.#put32(value)
  }

  int64(value: bigint): void {
    if (typeof value !== 'bigint' || BigInt.asIntN(64, value) !== value) outOfRange('int64', value)
    INT64.setBigInt64(0, value)
    this.#put32(INT64.getInt32(0))
    this.#put32(INT64.getInt32(4))
  }

  /**
   * Writes an int64 that is given as a number or a bigint. JavaScript rounds Long.MAX_VALUE up to 2^63, so the number
   * 2^63 is written as Long.MAX_VALUE.
   */
  int53(value: Int64): void {
    if (typeof value === 'bigint') this.int64(value)
    else if (Number.isSafeInteger(value)) {
      const high = Math.floor(value / TWO_POW_32)
      this.#put32(high)
      this.#put32(value - high * TWO_POW_32)
    } else if (value === 2 ** 63) this.int64(0x7fffffffffffffffn)
    else if (Number.isInteger(value)) this.int64(BigInt(value))
    else outOfRange('int53', value)
  }

  exactInt53(value: Int64): void {
    this.int53(value)
  }

  float64(value: number): void {
    if (typeof value !== 'number') outOfRange('float64', value)
    const at = this.#take(8)
    this.#buffer.writeDoubleBE(value, at)
  }

  boolean(value: boolean): void {
    if (typeof value !== 'boolean') outOfRange('boolean', value)
    this.#put8(value ? 1 : 0)
  }

  uuid(value: string): void {
    const at = this.#take(16)
    if (typeof value !== 'string' || !writeUuid(value, this.#buffer, at)) outOfRange('uuid', value)
  }

  uvarint(value: number): void {
    let rest = value >>> 0
    if (rest !== value) outOfRange('uvarint', value)
    while (rest > 0x7f) {
      this.#put8((rest & 0x7f) | 0x80)
      rest >>>= 7
    }
    this.#put8(rest)
  }

  varint(value: number): void {
    if (value !== (value | 0)) outOfRange('varint', value)
    this.uvarint(((value << 1) ^ (value >> 31)) >>> 0)
  }

  varlong(value: bigint): void {
    let rest = BigInt.asUintN(64, (value << 1n) ^ (value >> 63n))
    while (rest > 0x7fn) {
      this.uint8(Number(rest & 0x7fn) | 0x80)
      rest >>= 7n
    }
    this.uint8(Number(rest))
  }

  string(value: string): void {
    const size = stringSize(value)
    this.#put16(size)
    this.#text(value, size)
  }

  nullableString(value: string | null): void {
    if (value === null) this.#put16(-1)
    else this.string(value)
  }

  /**
   * Writes a compact string. As in Apache Kafka, the string is limited to 32767 bytes, although the compact encoding
   * allows longer strings.
   */
  compactString(value: string): void {
    const size = stringSize(value)
    this.uvarint(size + 1)
    this.#text(value, size)
  }

  compactNullableString(value: string | null): void {
    if (value === null) this.uvarint(0)
    else this.compactString(value)
  }

  bytes(value: BytesInput): void {
    this.int32(bytesSize(value))
    this.#body(value)
  }

  nullableBytes(value: BytesInput | null): void {
    if (value === null) this.#put32(-1)
    else this.bytes(value)
  }

  compactBytes(value: BytesInput): void {
    this.uvarint(bytesSize(value) + 1)
    this.#body(value)
  }

  compactNullableBytes(value: BytesInput | null): void {
    if (value === null) this.uvarint(0)
    else this.compactBytes(value)
  }

  /** Writes the length that precedes the elements of an array. The length of a null array is -1. */
  arrayLength(length: number): void {
    this.#put32(length)
  }

  compactArrayLength(length: number): void {
    this.uvarint(length + 1)
  }

  /** Writes bytes without a length. Large values are not copied. */
  raw(value: Uint8Array): void {
    if (value.length < BY_REFERENCE_BYTES) {
      const at = this.#take(value.length)
      this.#buffer.set(value, at)
      return
    }
    this.#cut()
    this.#push(Buffer.isBuffer(value) ? value : Buffer.from(value.buffer, value.byteOffset, value.length))
  }

  /**
   * Writes a tagged field (KIP-482), which consists of the tag, the size and the bytes of `content`. The writer
   * `content` must not be used afterwards.
   */
  tagged(tag: number, content: Writer): void {
    this.uvarint(tag)
    this.uvarint(content.byteLength)
    for (const chunk of content.finish()) this.raw(chunk)
  }

  // In the methods below, the call to `#take` is a separate statement because it may replace `#buffer`. The expression
  // `this.#buffer[this.#take(1)]` could refer to the old buffer.

  #put8(value: number): void {
    const at = this.#take(1)
    this.#buffer[at] = value
  }

  #put16(value: number): void {
    const at = this.#take(2)
    this.#buffer[at] = value >>> 8
    this.#buffer[at + 1] = value
  }

  #put32(value: number): void {
    const at = this.#take(4)
    const bytes = this.#buffer
    bytes[at] = value >>> 24
    bytes[at + 1] = value >>> 16
    bytes[at + 2] = value >>> 8
    bytes[at + 3] = value
  }

  #text(value: string, size: number): void {
    const at = this.#take(size)
    if (size > SHORT_TEXT || size !== value.length) {
      this.#buffer.write(value, at, size, 'utf8')
      return
    }
    for (let i = 0; i < size; i++) this.#buffer[at + i] = value.charCodeAt(i)
  }

  #body(value: BytesInput): void {
    if (value instanceof Uint8Array) this.raw(value)
    else for (const part of value) this.#part(part)
  }

  #part(part: Uint8Array | ExternalBytes): void {
    if (ArrayBuffer.isView(part)) {
      this.raw(part)
      return
    }
    this.#cut()
    this.#push(part)
    this.#hasExternal = true
  }

  /** Reserves `size` contiguous bytes and returns where they start. */
  #take(size: number): number {
    const at = this.#position
    if (at + size > this.#buffer.length) return this.#takeInNewChunk(size)
    this.#position = at + size
    return at
  }

  #takeInNewChunk(size: number): number {
    this.#cut()
    this.#buffer = Buffer.allocUnsafe(Math.max(size, Math.min(this.#buffer.length * 2, MAX_CHUNK_BYTES)))
    this.#start = 0
    this.#position = size
    return 0
  }

  #cut(): void {
    if (this.#position > this.#start) this.#push(this.#buffer.subarray(this.#start, this.#position))
    this.#start = this.#position
  }

  #push(chunk: Buffer | ExternalBytes): void {
    this.#chunks.push(chunk)
    this.#chunkBytes += chunk.length
  }
}

function stringSize(value: string): number {
  const size = textSize(value)
  if (size > MAX_INT16_LENGTH) outOfRange('string length', size)
  return size
}

/** Returns the number of bytes that the string takes in UTF-8. */
function textSize(value: string): number {
  if (typeof value !== 'string') outOfRange('string', value)
  if (value.length > SHORT_TEXT) return Buffer.byteLength(value)
  for (let i = 0; i < value.length; i++) if (value.charCodeAt(i) > 0x7f) return Buffer.byteLength(value)
  return value.length
}

function bytesSize(value: BytesInput): number {
  if (value instanceof Uint8Array) return value.length
  if (!Array.isArray(value)) outOfRange('bytes', value)
  let size = 0
  for (const part of value) size += part.length
  return size
}

function outOfRange(type: string, value: unknown): never {
  throw new EncodeError(`${String(value)} is not a valid ${type}`)
}
