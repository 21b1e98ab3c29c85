import { compileWasm, instantiateWasm } from './compression/webassembly.ts'
import { CRC32C_FOLDING } from './crc32c-folding.ts'

/**
 * A large input is reduced to this many bytes, which have the same CRC-32C. The reduction uses a four-term multiple of
 * the CRC-32C polynomial. The lowest-degree such multiple is x^5275 + x^4508 + x^2751 + 1, hence this number.
 */
const DEGREE = 5275
/** The input is processed in chunks of this size, which is small enough to stay in the processor's cache. */
const CHUNK_BYTES = 32 * 1024
/**
 * The address in the WebAssembly memory to which each chunk of input is copied. The end of the previous chunk is kept
 * directly before this address.
 */
const CHUNK_AT = 8 * 1024
const HISTORY_AT = CHUNK_AT - DEGREE
/** The address of the result in the WebAssembly memory. */
const RESULT_AT = 48 * 1024

/** The exports of the WebAssembly module that runs the XOR loop of `Crc32cFolder`. Its source is crc32c-folding.wat. */
interface Folding {
  memory: { buffer: ArrayBuffer }
  fold(at: number, end: number, history: number): void
}

/**
 * Reduces a large buffer to 5,275 bytes that have the same CRC-32C. This takes about 40% less time than checksumming
 * the whole buffer with the native package (ADR 18). A CRC is the remainder of a polynomial division, so XORing a
 * multiple of the divisor into the data does not change the CRC. This class uses such XORs to turn all but the last
 * 5,275 bytes into zeros, which can be dropped.
 */
export class Crc32cFolder {
  readonly #fold: Folding['fold']
  readonly #memory: Buffer

  /**
   * Instantiates the WebAssembly module. Throws if WebAssembly is switched off, lacks SIMD instructions, or cannot
   * allocate its memory.
   */
  constructor() {
    const { memory, fold } = instantiateWasm(compileWasm(Buffer.from(CRC32C_FOLDING, 'base64')), {}).exports as Folding
    this.#fold = fold
    this.#memory = Buffer.from(memory.buffer)
  }

  /**
   * Returns 5,275 bytes that have the same CRC-32C as `bytes`. The caller must checksum them with 0xffffffff as the
   * previous checksum, because that value starts the CRC with an all-zero state. The next call overwrites the result.
   *
   * @param bytes the data to checksum, at least 5,279 bytes
   * @param sofar the checksum of the data before `bytes`, which is merged into the result
   */
  shorten(bytes: Buffer, sofar: number): Buffer {
    const memory = this.#memory
    const cleared = bytes.length - DEGREE
    memory.fill(0, HISTORY_AT, CHUNK_AT)
    for (let at = 0; at < cleared; at += CHUNK_BYTES) {
      const length = bytes.copy(memory, CHUNK_AT, at, Math.min(at + CHUNK_BYTES, cleared))
      // Merge the checksum of the preceding data into the input. Continuing a CRC is equivalent to XORing the inverted
      // checksum into the next four bytes.
      if (at === 0) memory.writeInt32LE(memory.readInt32LE(CHUNK_AT) ^ ~sofar, CHUNK_AT)
      // Folding a byte means XORing it into three later bytes, after which it counts as zero. The three distances come
      // from x^5275 + x^4508 + x^2751 + 1, a multiple of the CRC polynomial: 767 (5275 - 4508), 2524 (5275 - 2751) and
      // 5275. They can be taken as bytes instead of bits, because squaring a binary polynomial only doubles its
      // exponents. Squaring three times thus gives another multiple, with exponents eight times as large.
      this.#fold(CHUNK_AT, CHUNK_AT + length, HISTORY_AT)
      memory.copyWithin(HISTORY_AT, HISTORY_AT + length, CHUNK_AT + length)
    }
    // The last 5,275 bytes of the input become the result. Earlier bytes must be XORed into them, but they must not be
    // XORed into each other. `#fold` reads its source bytes from HISTORY_AT on, and continues past CHUNK_AT. So put
    // zeros at CHUNK_AT, and copy the last bytes to a separate area.
    memory.fill(0, CHUNK_AT, CHUNK_AT + DEGREE)
    bytes.copy(memory, RESULT_AT, cleared)
    this.#fold(RESULT_AT, RESULT_AT + DEGREE, HISTORY_AT)
    return memory.subarray(RESULT_AT, RESULT_AT + DEGREE)
  }
}
