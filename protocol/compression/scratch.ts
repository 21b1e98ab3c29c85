import { BLOCK_DECODERS } from './block-decoders.ts'
import { compileWasm, createWasmMemory, instantiateWasm } from './webassembly.ts'

const SCRATCH_BYTES = 8 * 1024 * 1024
/** The maximum size of a block in an LZ4 frame. */
const MAX_BLOCK_BYTES = 4 * 1024 * 1024
/**
 * The number of spare bytes after the input area and after the output area. This padding is needed because the
 * WebAssembly decoders read and write a little beyond the end of each area.
 */
const SLACK_BYTES = 64
/**
 * The address of the compressed input block in the WebAssembly memory. The block comes after the output area, which
 * starts at address 0.
 */
const BLOCK_AT = SCRATCH_BYTES + SLACK_BYTES

/** The WebAssembly functions that decompress one LZ4 or snappy block. Their source is block-decoders.wat. */
type Decoders = Record<'lz4' | 'snappy', (start: number, end: number, outStart: number, outEnd: number) => number>

/** Decodes a block, or returns undefined to leave that to the codec's npm package. */
export type BlockDecoder = Pick<Scratch, 'decode'> & Partial<Pick<Scratch, 'space'>>

/** A buffer that collects the decompressed records of a batch, and is reused for the next batch. */
export class Scratch {
  readonly #memory: Buffer
  /**
   * The WebAssembly block decoders. Undefined if WebAssembly is switched off, lacks SIMD instructions, or cannot
   * allocate its memory.
   */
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

  /** The bytes that were added since the last `clear`. */
  get bytes(): Buffer {
    return this.#memory.subarray(0, this.#used)
  }

  clear(): void {
    this.#used = 0
  }

  /** Returns the next free bytes, for a codec to decode into, or undefined if fewer are left. */
  space(bytes: number): Buffer | undefined {
    return this.#used + bytes > SCRATCH_BYTES ? undefined : this.#memory.subarray(this.#used, this.#used + bytes)
  }

  /**
   * Appends decompressed bytes to the scratch buffer, or returns false if they do not fit. The output of `decode`, and
   * a piece in `space`, are already in the right place, so they are not copied.
   */
  add(piece: Buffer): boolean {
    if (this.#used + piece.length > SCRATCH_BYTES) return false
    if (piece.buffer !== this.#memory.buffer) this.#memory.set(piece, this.#used)
    this.#used += piece.length
    return true
  }

  /**
   * Decompresses one LZ4 or snappy block into this buffer's free space, and returns the decompressed bytes. Returns
   * undefined on failure. The caller then falls back on the codec's npm package, which decodes the block or explains
   * the error.
   */
  decode(codec: keyof Decoders, block: Buffer, maxBytes: number): Buffer | undefined {
    if (this.#decoders === undefined || block.length > MAX_BLOCK_BYTES) return undefined
    this.#memory.set(block, BLOCK_AT)
    const limit = Math.min(this.#used + maxBytes, SCRATCH_BYTES)
    const end = this.#decoders[codec](BLOCK_AT, BLOCK_AT + block.length, this.#used, limit)
    return end < 0 ? undefined : this.#memory.subarray(this.#used, end)
  }
}
