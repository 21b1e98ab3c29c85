import { compileWasm, instantiateWasm } from './compression/webassembly.ts'
import { CRC32C_FOLDING } from './crc32c-folding.ts'

/**
 * The degree of P = x^5275 + x^4508 + x^2751 + 1, the shortest four-term multiple of the CRC-32C polynomial. P^8 is
 * also a multiple, and equals P with each exponent multiplied by 8. The terms of P^8 thus lie whole bytes apart, so
 * `Crc32cFolder` can XOR bytes instead of bits.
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
   * Reduces `bytes` to a buffer of DEGREE bytes, which the next call overwrites. To get the checksum, call `crc32c` on
   * the returned buffer with the initial checksum 0xffffffff.
   *
   * @param bytes the data to checksum, at least DEGREE + 4 bytes long
   * @param sofar the checksum of preceding data that the final checksum must also cover, or 0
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
      // XOR each byte with three earlier bytes, at distances of 767, 2524 and 5275. These distances come from the
      // polynomial described at `DEGREE`.
      this.#fold(CHUNK_AT, CHUNK_AT + length, HISTORY_AT)
      memory.copyWithin(HISTORY_AT, HISTORY_AT + length, CHUNK_AT + length)
    }
    // The `#fold` call below also reads up to DEGREE bytes at CHUNK_AT. Zero those bytes, so that they do not affect
    // the result.
    memory.fill(0, CHUNK_AT, CHUNK_AT + DEGREE)
    // Copy the last DEGREE bytes of the input, and XOR the already processed bytes into that copy.
    bytes.copy(memory, RESULT_AT, cleared)
    this.#fold(RESULT_AT, RESULT_AT + DEGREE, HISTORY_AT)
    // The result omits the leading bytes that were turned into zeros, because leading zeros do not change a CRC that
    // starts from 0. To start from 0, the caller passes the initial checksum 0xffffffff, which CRC-32C inverts.
    return memory.subarray(RESULT_AT, RESULT_AT + DEGREE)
  }
}
