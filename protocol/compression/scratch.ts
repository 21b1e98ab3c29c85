import { BLOCK_DECODERS } from './block-decoders.ts'
import { compileWasm, createWasmMemory, instantiateWasm } from './webassembly.ts'

const SCRATCH_BYTES = 8 * 1024 * 1024
/** The largest block of an LZ4 frame. */
const MAX_BLOCK_BYTES = 4 * 1024 * 1024
/** The decoders read and write a little beyond their limits. */
const SLACK_BYTES = 64
/** The memory has the decompressed bytes at its start, and a compressed block here. */
const BLOCK_AT = SCRATCH_BYTES + SLACK_BYTES

/** The functions of block-decoders.wat. */
type Decoders = Record<'lz4' | 'snappy', (start: number, end: number, outStart: number, outEnd: number) => number>

/** Collects the decompressed pieces of one batch after another in the same memory (ADR 18). */
export class Scratch {
  readonly #memory: Buffer
  /** Undefined where WebAssembly is switched off, has no SIMD, or gets no address space. */
  readonly #decoders: Decoders | undefined
  #used = 0

  constructor() {
    try {
      const memory = createWasmMemory(BLOCK_AT + MAX_BLOCK_BYTES + SLACK_BYTES)
      const code = compileWasm(Buffer.from(BLOCK_DECODERS, 'base64'))
      this.#decoders = instantiateWasm(code, { scratch: { memory } }).exports as Decoders
      this.#memory = Buffer.from(memory.buffer)
    } catch {
      this.#memory = Buffer.allocUnsafeSlow(SCRATCH_BYTES)
    }
  }

  /** The pieces since `clear`. */
  get bytes(): Buffer {
    return this.#memory.subarray(0, this.#used)
  }

  clear(): void {
    this.#used = 0
  }

  /** Returns false if the piece does not fit. A result of `decode` is in its place already. */
  add(piece: Buffer): boolean {
    if (this.#used + piece.length > SCRATCH_BYTES) return false
    if (piece.buffer !== this.#memory.buffer) this.#memory.set(piece, this.#used)
    this.#used += piece.length
    return true
  }

  /**
   * Decodes a raw block to the place of the next piece. Returns undefined if it cannot: the codec's package then decodes
   * the block, or says what is wrong with it.
   */
  decode(codec: keyof Decoders, block: Buffer, maxBytes: number): Buffer | undefined {
    if (this.#decoders === undefined || block.length > MAX_BLOCK_BYTES) return undefined
    this.#memory.set(block, BLOCK_AT)
    const limit = Math.min(this.#used + maxBytes, SCRATCH_BYTES)
    const end = this.#decoders[codec](BLOCK_AT, BLOCK_AT + block.length, this.#used, limit)
    return end < 0 ? undefined : this.#memory.subarray(this.#used, end)
  }
}
