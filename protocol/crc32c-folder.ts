import { compileWasm, instantiateWasm } from './compression/webassembly.ts'
import { CRC32C_FOLDING } from './crc32c-folding.ts'

/**
 * The length in bytes to which `Crc32cFolder` shortens its input. It equals the largest distance over which a byte is
 * XORed into later bytes; see the explanation in `shorten`.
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
   * Returns a short buffer that stands in for `bytes`. To get the checksum, the caller computes the CRC-32C of that
   * buffer with 0xffffffff as the previous checksum. The next call overwrites the buffer.
   *
   * @param bytes the data to checksum, at least DEGREE + 4 bytes, since `sofar` is merged into the first four
   * @param sofar the checksum of the data before `bytes`, or 0 if there is none
   */
  shorten(bytes: Buffer, sofar: number): Buffer {
    const memory = this.#memory
    // A CRC is the remainder of a polynomial division, so XORing a multiple of the divisor into the data does not
    // change the CRC. This method uses such XORs to turn all but the last DEGREE bytes into zeros.
    //
    // The multiple is x^5275 + x^4508 + x^2751 + 1, the shortest one with four terms. Its first term clears one bit,
    // and the other terms flip the bits 767, 2524 and 5275 positions later. The same distances work for whole bytes,
    // because the multiple's eighth power has the same terms with eight times the exponents.
    //
    // The leading zeros can be dropped, because they do not change a CRC whose state is zero. The caller gets that
    // state by passing 0xffffffff, since CRC-32C inverts the previous checksum.
    const cleared = bytes.length - DEGREE
    memory.fill(0, HISTORY_AT, CHUNK_AT)
    for (let at = 0; at < cleared; at += CHUNK_BYTES) {
      const length = bytes.copy(memory, CHUNK_AT, at, Math.min(at + CHUNK_BYTES, cleared))
      // Merge the checksum of the preceding data into the input. Continuing a CRC is equivalent to XORing the inverted
      // checksum into the next four bytes.
      if (at === 0) memory.writeInt32LE(memory.readInt32LE(CHUNK_AT) ^ ~sofar, CHUNK_AT)
      // Eliminate each byte of the chunk by XORing it into the bytes 767, 2524 and 5275 positions later.
      this.#fold(CHUNK_AT, CHUNK_AT + length, HISTORY_AT)
      memory.copyWithin(HISTORY_AT, HISTORY_AT + length, CHUNK_AT + length)
    }
    // One more `#fold` call follows. It reads past the end of the previous chunk's bytes, into the area at CHUNK_AT.
    // Zero that area, so that reading it has no effect.
    memory.fill(0, CHUNK_AT, CHUNK_AT + DEGREE)
    // The last DEGREE bytes of the input are not eliminated. XOR the eliminated bytes into them to get the result.
    bytes.copy(memory, RESULT_AT, cleared)
    this.#fold(RESULT_AT, RESULT_AT + DEGREE, HISTORY_AT)
    return memory.subarray(RESULT_AT, RESULT_AT + DEGREE)
  }
}
