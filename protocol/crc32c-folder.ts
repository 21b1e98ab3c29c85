import { compileWasm, instantiateWasm } from './compression/webassembly.ts'
import { CRC32C_FOLDING } from './crc32c-folding.ts'

/** The degree of x^5275 + x^4508 + x^2751 + 1, the lowest multiple of the CRC-32C polynomial that has four terms. */
const DEGREE = 5275
/** The input is folded in chunks that stay in the processor's cache. */
const CHUNK_BYTES = 32 * 1024
/** The address of the chunk in the WebAssembly memory. The DEGREE bytes before it hold the end of the previous chunk. */
const CHUNK_AT = 8 * 1024
const HISTORY_AT = CHUNK_AT - DEGREE
/** The address of the result in the WebAssembly memory. */
const RESULT_AT = 48 * 1024

/** The exports of crc32c-folding.wat. */
interface Folding {
  memory: { buffer: ArrayBuffer }
  fold(at: number, end: number, history: number): void
}

/**
 * Shortens data to 5,275 bytes with the same CRC-32C, about twice as fast as the checksum package reads it (ADR 18).
 *
 * A CRC is the remainder of a division of polynomials, so adding a multiple of the divisor does not change it. The
 * eighth power of the multiple above has the same distances between its terms in bytes instead of bits. Adding that
 * power clears one byte of the data, and XORs that byte into the bytes 767, 2,524 and 5,275 positions later.
 */
export class Crc32cFolder {
  readonly #fold: Folding['fold']
  readonly #memory: Buffer

  /** @throws if WebAssembly is switched off, lacks SIMD instructions, or cannot allocate its memory */
  constructor() {
    const { memory, fold } = instantiateWasm(compileWasm(Buffer.from(CRC32C_FOLDING, 'base64')), {}).exports as Folding
    this.#fold = fold
    this.#memory = Buffer.from(memory.buffer)
  }

  /**
   * Returns bytes whose checksum, continued from 0xffffffff, is the checksum of `bytes` continued from `sofar`. The next
   * call overwrites the result. `bytes` must be longer than the result by at least 4.
   */
  shorten(bytes: Buffer, sofar: number): Buffer {
    const memory = this.#memory
    const cleared = bytes.length - DEGREE
    memory.fill(0, HISTORY_AT, CHUNK_AT)
    for (let at = 0; at < cleared; at += CHUNK_BYTES) {
      const length = bytes.copy(memory, CHUNK_AT, at, Math.min(at + CHUNK_BYTES, cleared))
      // The state of a CRC is the inverted checksum so far, and acts like an XOR with the next four bytes.
      if (at === 0) memory.writeInt32LE(memory.readInt32LE(CHUNK_AT) ^ ~sofar, CHUNK_AT)
      this.#fold(CHUNK_AT, CHUNK_AT + length, HISTORY_AT)
      memory.copyWithin(HISTORY_AT, HISTORY_AT + length, CHUNK_AT + length)
    }
    // The last DEGREE bytes become the result. They receive the XORs of earlier bytes, but must not be XORed into each
    // other. So the area from which `#fold` would read them is filled with zeros.
    memory.fill(0, CHUNK_AT, CHUNK_AT + DEGREE)
    bytes.copy(memory, RESULT_AT, cleared)
    this.#fold(RESULT_AT, RESULT_AT + DEGREE, HISTORY_AT)
    return memory.subarray(RESULT_AT, RESULT_AT + DEGREE)
  }
}
