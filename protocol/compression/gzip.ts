import { constants, createGunzip, deflateRawSync, gunzipSync } from 'node:zlib'
import type * as Pako from 'pako'
import { crc32 } from '../checksum.ts'
import { reasonOf, undecodable } from './failures.ts'
import { loadPackage } from './packages.ts'
import { type ZlibStream, zlibStream } from './zlib-stream.ts'

/** The header that Java writes (RFC 1952): no time, no extra flags, operating system unknown. */
const HEADER = Buffer.from([0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 0xff])
const TRAILER_BYTES = 8
/**
 * Data that decompresses to at most this size is decompressed in one call to Node's zlib. Larger data is streamed
 * through the pako library, because zlib has no synchronous streaming API. Using pako takes three times as long.
 */
const MAX_BYTES_AT_ONCE = 16 * 1024 * 1024
const MAX_EXPANSION = 1032
const MIN_CHUNK_BYTES = 64
const PIECE_BYTES = 256 * 1024
/** The size of the output buffer that is kept. Most producers put at most 1 MiB of records into a batch. */
const REUSED_BYTES = 1024 * 1024 + 1
/** The value of zlib's `windowBits` that selects the gzip format with a window of 32 KiB. */
const GZIP_WINDOW_BITS = 31

/**
 * Gzip data may consist of several concatenated streams, called members. This byte pattern marks the end of an empty
 * member: its all-zero trailer, followed by the start of the next member's header.
 */
const AFTER_EMPTY_MEMBER = Buffer.concat([Buffer.alloc(TRAILER_BYTES), HEADER.subarray(0, 2)])
/**
 * The maximum number of empty members that strict decoding accepts. (Gzip data can consist of several concatenated
 * streams, called members.) The limit exists because Java's GZIPInputStream overflows its stack after a few thousand
 * empty members.
 */
const MAX_EMPTY_MEMBERS = 1000

let reusedStream: ZlibStream | undefined
let idleOutput: Buffer | undefined

/**
 * Compresses the data of all `encode` calls into a single gzip stream. One stream per call would not work, because
 * librdkafka reads only the first of several concatenated streams.
 */
export class GzipEncoder {
  readonly #level: number
  #crc = 0
  #bytes = 0

  constructor(level: number) {
    this.#level = level
  }

  encode(data: Buffer, isLast: boolean): Buffer[] {
    const parts: Buffer[] = this.#bytes === 0 ? [HEADER] : []
    // Every call of `encode` but the last uses Z_SYNC_FLUSH. This flush mode pads the output to a whole byte without
    // ending the stream, so that the output of the next call can be appended.
    const finishFlush = isLast ? constants.Z_FINISH : constants.Z_SYNC_FLUSH
    parts.push(deflateRawSync(data, { level: this.#level, finishFlush }))
    this.#crc = crc32(data, 0, data.length, this.#crc)
    this.#bytes += data.length
    if (!isLast) return parts
    const trailer = Buffer.allocUnsafe(TRAILER_BYTES)
    trailer.writeUInt32LE(this.#crc)
    trailer.writeUInt32LE(this.#bytes >>> 0, 4)
    return [...parts, trailer]
  }
}

/** Decompresses one or more concatenated gzip members. Each yielded buffer may overwrite the previous buffer. */
export function* gzipPieces(data: Buffer, strict: boolean): Generator<Buffer, void, void> {
  // Gzip data may consist of several concatenated streams, called members. Strict mode limits the number of empty
  // members, because too many overflow the Java client's stack. Node's zlib cannot count empty members, so use
  // `inflateInPieces` if the data may contain any.
  if (strict && data.includes(AFTER_EMPTY_MEMBER)) return yield* inflateInPieces(data, strict)
  // Take the shared buffer for exclusive use, so that another decompression cannot overwrite it while the caller is
  // still reading.
  const output = idleOutput ?? Buffer.allocUnsafeSlow(REUSED_BYTES)
  idleOutput = undefined
  try {
    const whole = inflateInto(output, data) ?? inflateAtOnce(data)
    if (whole !== undefined) yield whole
    else yield* inflateInPieces(data, strict)
  } finally {
    idleOutput = output
  }
}

/**
 * Returns the decompressed size that the last 4 bytes of gzip data declare. If the data consists of several
 * concatenated streams, this size covers only the final stream.
 */
function declaredBytes(data: Buffer): number {
  if (data.length < HEADER.length + TRAILER_BYTES) throw undecodable('gzip', 'truncated member')
  return data.readUInt32LE(data.length - 4)
}

/**
 * The fast path for small data: decompresses into `output` with a reused zlib stream. Returns undefined for anything
 * unusual, such as leftover input or a wrong size in the gzip trailer. The caller then takes a slower path.
 */
function inflateInto(output: Buffer, data: Buffer): Buffer | undefined {
  const declared = declaredBytes(data)
  if (declared >= output.length) return undefined
  if (reusedStream === undefined || reusedStream.destroyed) reusedStream = zlibStream(createGunzip())
  const stream = reusedStream
  if (typeof stream._handle?.writeSync !== 'function' || stream._writeState === undefined) return undefined
  stream.reset()
  // zlib must read the gzip trailer to verify the checksum, but may stop before the trailer if the output buffer is
  // full. The output limit is therefore one byte larger than the expected size.
  stream._handle.writeSync(constants.Z_FINISH, data, 0, data.length, output, 0, declared + 1)
  const [unusedOutput, unusedInput] = stream._writeState
  return !stream.destroyed && unusedOutput === 1 && unusedInput === 0 ? output.subarray(0, declared) : undefined
}

/**
 * Tries to decompress everything in one zlib call, into a buffer sized from the gzip trailer. Returns undefined if the
 * output is too large for a single call, or overflows that buffer.
 */
function inflateAtOnce(data: Buffer): Buffer | undefined {
  // The gzip trailer states the uncompressed size. The stated size may be wrong, but using it for the output buffer
  // usually lets zlib allocate just once.
  const declared = Math.min(declaredBytes(data), data.length * MAX_EXPANSION)
  if (declared > MAX_BYTES_AT_ONCE) return undefined
  const chunkSize = Math.max(declared + 1, MIN_CHUNK_BYTES)
  try {
    return gunzipSync(data, { maxOutputLength: chunkSize, chunkSize })
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ERR_BUFFER_TOO_LARGE') return undefined
    throw undecodable('gzip', reasonOf(error), error)
  }
}

function* inflateInPieces(data: Buffer, strict: boolean): Generator<Buffer, void, void> {
  const pako = loadPackage<typeof Pako>('gzip', 'pako')
  const stream = new pako.ZStream()
  const output = Buffer.allocUnsafeSlow(PIECE_BYTES)
  pako.zlibInflateInit2(stream, GZIP_WINDOW_BITS)
  stream.input = data
  stream.output = output
  let emptyMembers = 0
  for (;;) {
    stream.avail_in = Math.min(data.length - stream.next_in, PIECE_BYTES)
    stream.next_out = 0
    stream.avail_out = PIECE_BYTES
    const status = pako.zlibInflate(stream, pako.Z_NO_FLUSH)
    if (status !== pako.Z_OK && status !== pako.Z_STREAM_END)
      throw undecodable('gzip', stream.msg || 'unexpected end of file')
    yield output.subarray(0, stream.next_out)
    if (status === pako.Z_OK) continue
    if (strict && stream.total_out === 0 && ++emptyMembers > MAX_EMPTY_MEMBERS)
      throw undecodable('gzip', `more than ${MAX_EMPTY_MEMBERS} empty members`)
    // As in Node's zlib, zeros after the end of a gzip stream count as padding and are ignored.
    if (!data[stream.next_in]) return
    pako.zlibInflateReset(stream)
  }
}
