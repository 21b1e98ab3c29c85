import { ErrorCode, ProtocolError } from '../errors.ts'
import { Codec, createEncoder, type Encoder } from './index.ts'
import { hasZstdSteps, ZstdSteps } from './zstd-steps.ts'

/** A loop copies this many bytes faster than a call of `Buffer.copy`. */
const SHORT_BYTES = 64
/** Data is compressed in parts of this size, which is a multiple of the block sizes of snappy and LZ4. */
const PART_BYTES = 256 * 1024
/**
 * Up to this size, zstd gets all the input at once. Larger input is compressed in steps, or with gzip where the runtime cannot do
 * that. Splitting a batch into several frames is not an option, because some clients read only the first frame.
 */
const MAX_ZSTD_BYTES = 8 * 1024 * 1024

/** The input buffer of the last compressor that has finished. */
let idleBuffer: Buffer | undefined

export interface CompressorOptions {
  codec: Codec
  level?: number | undefined
  /**
   * The maximum size of the compressed output. If it is exceeded, `write` or `finish` throws a ProtocolError with
   * MESSAGE_TOO_LARGE. By default there is no limit.
   */
  maxBytes?: number | undefined
}

/**
 * Compresses the bytes that are passed to `write`, part by part. Only the current part of the input and the compressed
 * output are kept in memory.
 */
export class Compressor {
  #codec: Codec
  #encoder: Encoder
  readonly #firstBuffer = idleBuffer ?? Buffer.allocUnsafeSlow(PART_BYTES)
  #buffer = this.#firstBuffer
  #filled = 0
  readonly #parts: Buffer[] = []
  #roomBytes: number

  constructor({ codec, level, maxBytes = Number.POSITIVE_INFINITY }: CompressorOptions) {
    idleBuffer = undefined
    this.#roomBytes = maxBytes
    this.#codec = codec
    this.#encoder = createEncoder(codec, { level })
  }

  /** The codec with which the output is compressed. */
  get codec(): Codec {
    return this.#codec
  }

  write(bytes: Buffer, start: number, end: number): void {
    const buffer = this.#buffer
    if (end - start <= SHORT_BYTES && this.#filled + SHORT_BYTES <= buffer.length) {
      let filled = this.#filled
      for (let at = start; at < end; at++) buffer[filled++] = bytes[at]!
      this.#filled = filled
      return
    }
    for (let at = start; at < end;) {
      if (this.#filled === this.#buffer.length) this.#makeRoom()
      const copied = bytes.copy(this.#buffer, this.#filled, at, end)
      this.#filled += copied
      at += copied
    }
  }

  /** Compresses the remaining bytes, and returns the whole result after `headerBytes` zeros. Call it only once. */
  finish(headerBytes = 0): Buffer {
    const whole = Buffer.concat([Buffer.alloc(headerBytes), ...this.#parts, ...this.#encode(true)])
    if (this.#encoder instanceof ZstdSteps) this.#encoder.complete(whole.subarray(headerBytes))
    idleBuffer = this.#firstBuffer
    return whole
  }

  #makeRoom(): void {
    const needsAll = this.#codec === Codec.ZSTD && !(this.#encoder instanceof ZstdSteps)
    const maxBytes = needsAll ? MAX_ZSTD_BYTES : PART_BYTES
    if (this.#filled < maxBytes) {
      const larger = Buffer.allocUnsafe(Math.min(this.#filled * 4, maxBytes))
      this.#buffer.copy(larger)
      this.#buffer = larger
      return
    }
    if (needsAll && hasZstdSteps()) {
      this.#encoder = new ZstdSteps()
    } else if (needsAll) {
      this.#codec = Codec.GZIP
      this.#encoder = createEncoder(Codec.GZIP, { level: 1 })
    }
    // `concat` copies the bytes, so that the compressor can reuse its input buffer.
    this.#parts.push(Buffer.concat(this.#encode(false)))
    this.#buffer = this.#buffer.subarray(0, PART_BYTES)
  }

  #encode(isLast: boolean): Buffer[] {
    const parts = this.#encoder.encode(this.#buffer.subarray(0, this.#filled), isLast)
    this.#filled = 0
    for (const { length } of parts) this.#roomBytes -= length
    if (this.#roomBytes < 0)
      throw new ProtocolError(ErrorCode.MESSAGE_TOO_LARGE, 'the recompressed records are too large')
    return parts
  }
}
