import { compileWasm, instantiateWasm } from './compression/webassembly.ts'
import { CRC32C_FOLDING } from './crc32c-folding.ts'

/**
 * The degree of x^5275 + x^4508 + x^2751 + 1, the shortest multiple of the CRC-32C polynomial that has four terms.
 * XORing this multiple into data flips four bits, and leaves the CRC unchanged. The last three lie 767 (5275 - 4508),
 * 2524 (5275 - 2751) and 5275 positions after the first.
 *
 * `Crc32cFolder` uses the same distances in bytes. That is valid because the multiple's eighth power has the same terms
 * with eight times the exponents.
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
 * Speeds up CRC-32C by reducing a large buffer to a short one, from which the same checksum can be computed. This takes
 * about 40% less time than checksumming the whole buffer with the native package (ADR 18).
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
   * Reduces `bytes` to a short buffer `short`, such that `crc32c(short, 0, short.length, 0xffffffff)` is the checksum
   * of the original data. The next call overwrites `short`.
   *
   * @param bytes the data to checksum, which must be at least 4 bytes longer than the result (DEGREE bytes)
   * @param sofar the checksum of any data before `bytes`, or 0. It is merged into the result.
   */
  shorten(bytes: Buffer, sofar: number): Buffer {
    const memory = this.#memory
    // A CRC is the remainder of a polynomial division, so XORing a multiple of the divisor into the data does not
    // change the CRC. This method uses such XORs to turn all but the last DEGREE bytes into zeros.
    const cleared = bytes.length - DEGREE
    memory.fill(0, HISTORY_AT, CHUNK_AT)
    for (let at = 0; at < cleared; at += CHUNK_BYTES) {
      const length = bytes.copy(memory, CHUNK_AT, at, Math.min(at + CHUNK_BYTES, cleared))
      // Merge the checksum of the preceding data into the input. Continuing a CRC is equivalent to XORing the inverted
      // checksum into the next four bytes.
      if (at === 0) memory.writeInt32LE(memory.readInt32LE(CHUNK_AT) ^ ~sofar, CHUNK_AT)
      // The CRC stays the same if a byte is set to zero and its value is XORed into three later bytes. Do those XORs
      // for this chunk. The distances to the later bytes are explained at `DEGREE`.
      this.#fold(CHUNK_AT, CHUNK_AT + length, HISTORY_AT)
      memory.copyWithin(HISTORY_AT, HISTORY_AT + length, CHUNK_AT + length)
    }
    // `#fold` takes the bytes that it XORs in from the address HISTORY_AT onwards. The last call below reads on into
    // the chunk buffer, which follows at CHUNK_AT. Fill that buffer with zeros, so that its stale bytes have no effect.
    memory.fill(0, CHUNK_AT, CHUNK_AT + DEGREE)
    // The result is the last DEGREE bytes of the input, with the values of the earlier bytes XORed into them.
    bytes.copy(memory, RESULT_AT, cleared)
    this.#fold(RESULT_AT, RESULT_AT + DEGREE, HISTORY_AT)
    // All earlier bytes now count as zeros. Leading zeros can be dropped if the CRC starts with a state of zero.
    // CRC-32C inverts its initial value, so the caller must start with 0xffffffff.
    return memory.subarray(RESULT_AT, RESULT_AT + DEGREE)
  }
}
