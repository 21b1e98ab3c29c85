import { compileWasm, instantiateWasm } from './compression/webassembly.ts'
import { CRC32C_FOLDING } from './crc32c-folding.ts'

/**
 * The input is shortened to this many bytes before its CRC is computed. That is done by XORing in a multiple of the
 * CRC-32C polynomial, which leaves the CRC unchanged.
 * The multiple is x^5275 + x^4508 + x^2751 + 1, the shortest one with four terms. Scaling all exponents by 8 gives
 * another multiple, so the code can work on bytes instead of bits.
 */
const DEGREE = 5275
/** The input is processed in chunks of this size, which is small enough to stay in the processor's cache. */
const CHUNK_BYTES = 32 * 1024
/**
 * Each chunk of input is copied to this address in the WebAssembly memory. The bytes just before this address hold the
 * tail of the previous chunk.
 */
const CHUNK_AT = 8 * 1024
const HISTORY_AT = CHUNK_AT - DEGREE
/** The address of the result in the WebAssembly memory. */
const RESULT_AT = 48 * 1024

/**
 * The exports of the WebAssembly module that runs the XOR loop of `Crc32cFolder`. The module's source is
 * crc32c-folding.wat.
 */
interface Folding {
  memory: { buffer: ArrayBuffer }
  fold(at: number, end: number, history: number): void
}

/**
 * Speeds up CRC-32C by reducing a large buffer to a short one, from which the same checksum can be computed. This takes
 * less time than checksumming the whole buffer natively (ADR 18).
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
   * Shrinks a long input to a buffer of a few kilobytes (DEGREE bytes), from which the input's CRC-32C can be computed
   * faster. To get the checksum, call `crc32c` on the returned buffer with the initial checksum 0xffffffff. The next
   * call to `shorten` overwrites the buffer.
   * @param bytes the input, at least DEGREE + 4 bytes long
   * @param sofar the checksum of the data that precedes the input, or 0
   */
  shorten(bytes: Buffer, sofar: number): Buffer {
    const memory = this.#memory
    // A CRC is the remainder of a polynomial division, so XORing a multiple of the divisor into the data does not
    // change the CRC. This method uses such XORs to turn all but the last DEGREE bytes into zeros.
    const cleared = bytes.length - DEGREE
    memory.fill(0, HISTORY_AT, CHUNK_AT)
    for (let at = 0; at < cleared; at += CHUNK_BYTES) {
      const length = bytes.copy(memory, CHUNK_AT, at, Math.min(at + CHUNK_BYTES, cleared))
      // Continue from `sofar`, the CRC of the preceding data. With a CRC, this can be done by XORing `~sofar` into the
      // first four bytes of the new data.
      if (at === 0) memory.writeInt32LE(memory.readInt32LE(CHUNK_AT) ^ ~sofar, CHUNK_AT)
      // Do a polynomial division, by XORing each byte with the bytes 767, 2524 and 5275 positions before it. The
      // divisor is a multiple of the CRC-32C polynomial, so the remainder has the same checksum as the data.
      this.#fold(CHUNK_AT, CHUNK_AT + length, HISTORY_AT)
      memory.copyWithin(HISTORY_AT, HISTORY_AT + length, CHUNK_AT + length)
    }
    // Zero the start of the chunk buffer. The last step of the CRC reads these bytes, and leftovers from the previous
    // chunk would corrupt the checksum.
    memory.fill(0, CHUNK_AT, CHUNK_AT + DEGREE)
    // Finish the polynomial division on a copy of the input's last DEGREE bytes. They become the remainder, from which
    // the caller computes the checksum.
    bytes.copy(memory, RESULT_AT, cleared)
    this.#fold(RESULT_AT, RESULT_AT + DEGREE, HISTORY_AT)
    // Return only the last DEGREE bytes. The bytes before them have been turned into zeros, which do not affect a CRC
    // whose internal state is 0. CRC-32C inverts its initial value, so the caller must pass 0xffffffff to get that
    // state.
    return memory.subarray(RESULT_AT, RESULT_AT + DEGREE)
  }
}
