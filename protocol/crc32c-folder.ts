import { compileWasm, instantiateWasm } from './compression/webassembly.ts'
import { CRC32C_FOLDING } from './crc32c-folding.ts'

/**
 * The degree of x^5275 + x^4508 + x^2751 + 1, the polynomial with which this file shortens the input of a CRC-32C. No
 * other four-term multiple of the CRC-32C polynomial has a lower degree.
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

/** The exports of the WebAssembly module that shortens the input of a CRC-32C. Its source is crc32c-folding.wat. */
interface Folding {
  memory: { buffer: ArrayBuffer }
  fold(at: number, end: number, history: number): void
}

/**
 * Reduces a large buffer to 5,275 bytes that have the same CRC-32C. This is about twice as fast as computing the
 * checksum with the native package (ADR 18). A CRC is the remainder of a polynomial division, so adding a multiple of
 * the divisor to the data does not change it. The multiple used here is x^5275 + x^4508 + x^2751 + 1, raised to the
 * eighth power so that its terms lie whole bytes apart. Each addition sets one byte of the data to zero, and XORs its
 * value into the bytes 767, 2,524 and 5,275 positions later.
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
   * Returns a buffer of DEGREE bytes that can replace `bytes` as the input of a CRC-32C. `bytes` must have at least
   * DEGREE + 4 bytes. `sofar` is the checksum of the data before `bytes`. The result already includes the effect of
   * `sofar`, so the caller must checksum the result with 0xffffffff as the previous checksum. The next call of this
   * method overwrites the result.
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
      this.#fold(CHUNK_AT, CHUNK_AT + length, HISTORY_AT)
      memory.copyWithin(HISTORY_AT, HISTORY_AT + length, CHUNK_AT + length)
    }
    // The last DEGREE bytes of the input become the result. Earlier bytes must still be XORed into the result, but no
    // byte of the result may be XORed into a later one. `#fold` would read such bytes from CHUNK_AT, so that area is
    // filled with zeros.
    memory.fill(0, CHUNK_AT, CHUNK_AT + DEGREE)
    bytes.copy(memory, RESULT_AT, cleared)
    this.#fold(RESULT_AT, RESULT_AT + DEGREE, HISTORY_AT)
    return memory.subarray(RESULT_AT, RESULT_AT + DEGREE)
  }
}
