import { reasonOf, undecodable } from './failures.ts'
import { failedToLoad, readPackageFile, resolvePackage } from './packages.ts'
import type { BlockDecoder } from './scratch.ts'
import { compileWasm, instantiateWasm } from './webassembly.ts'
import { INPUT_BYTES, KEEP_MEMORY_BYTES, outputBytesAt, PIECE_BYTES } from './zstd-frame.ts'
import { canDecodeNatively, nativePieces } from './zstd-native.ts'

/**
 * Decompresses zstd with a WebAssembly build of libzstd, which works on every Node version. This decoder is used when
 * Node's native decoder (zstd-native.ts) is missing or fails, and also for large or concatenated frames.
 */

/** The C functions of libzstd. Their pointer arguments are addresses in `memory`. */
interface Libzstd {
  memory: { buffer: ArrayBuffer }
  malloc(bytes: number): number
  ZSTD_createDCtx(): number
  ZSTD_freeDCtx(context: number): number
  /** Returns 0 at the end of a frame, and a negative number for an error. */
  ZSTD_decompressStream(context: number, output: number, input: number): number
}

const PACKAGE = 'zstddec'
/** Byte offsets of the fields in the structs ZSTD_inBuffer and ZSTD_outBuffer. END is the size of such a struct. */
const Field = { ADDRESS: 0, SIZE: 4, POSITION: 8, END: 12 } as const

let compiled: object | undefined
let idle: Decoder | undefined

/**
 * Compiles libzstd's WebAssembly module from the base64 string in the npm package's source code. The package's own
 * loader is not used, because it is asynchronous and creates only one shared instance.
 */
function compile(): object {
  const source = readPackageFile(resolvePackage(`${PACKAGE}/stream`)).toString('latin1')
  return compileWasm(Buffer.from(/"(AGFzbQ[^"]+)"/.exec(source)![1]!, 'base64'))
}

class Decoder {
  readonly #zstd: Libzstd
  #memory: Buffer
  /**
   * These two fields hold the addresses of libzstd's input and output structs (ZSTD_inBuffer and ZSTD_outBuffer) in the
   * WebAssembly memory. Each struct is followed by the data that it describes.
   */
  readonly #input: number
  readonly #output: number
  #context = 0
  #isBetweenFrames = false

  constructor() {
    try {
      compiled ??= compile()
      const onGrowth = () => {
        this.#memory = Buffer.from(this.#zstd.memory.buffer)
      }
      this.#zstd = instantiateWasm(compiled, { env: { emscripten_notify_memory_growth: onGrowth } }).exports as Libzstd
    } catch (cause) {
      throw failedToLoad('zstd', PACKAGE, cause)
    }
    this.#memory = Buffer.from(this.#zstd.memory.buffer)
    this.#input = this.#zstd.malloc(Field.END + INPUT_BYTES)
    this.#output = this.#zstd.malloc(Field.END + PIECE_BYTES)
  }

  /** False after the WebAssembly code has trapped, which leaves its memory in an undefined state. */
  isSound = true

  get memoryBytes(): number {
    return this.#memory.length
  }

  /** Resets the decoder for new data, and discards any partly decoded zstd frame. */
  reset(): void {
    if (this.#isBetweenFrames) return
    this.#zstd.ZSTD_freeDCtx(this.#context)
    this.#context = this.#zstd.ZSTD_createDCtx()
    this.#isBetweenFrames = true
  }

  /** Passes the next compressed bytes to the decoder. `bytes` must not be longer than INPUT_BYTES. */
  feed(bytes: Buffer): void {
    this.#memory.set(bytes, this.#input + Field.END)
    this.#describe(this.#input, bytes.length)
  }

  get hasInput(): boolean {
    return this.#read(this.#input, Field.POSITION) < this.#read(this.#input, Field.SIZE)
  }

  get isBetweenFrames(): boolean {
    return this.#isBetweenFrames
  }

  /**
   * The size of the output buffer in strict mode. That mode must reject the same frames as the Java client, and a
   * buffer that is too large would let more frames through: libzstd does not check a frame's window size when the whole
   * output fits in the buffer.
   */
  get strictOutputBytes(): number {
    const inputAt = this.#input + Field.END + this.#read(this.#input, Field.POSITION)
    return this.#isBetweenFrames ? outputBytesAt(this.#memory, inputAt) : PIECE_BYTES
  }

  /** Returns up to `maxBytes` decompressed bytes, which the next call overwrites. */
  next(maxBytes: number): Buffer {
    this.#describe(this.#output, maxBytes)
    let result: number
    try {
      result = this.#zstd.ZSTD_decompressStream(this.#context, this.#output, this.#input)
    } catch (error) {
      this.isSound = false
      throw undecodable('zstd', reasonOf(error), error)
    }
    this.#isBetweenFrames = result === 0
    if (result < 0) throw undecodable('zstd', `error ${-result}`)
    const start = this.#output + Field.END
    return this.#memory.subarray(start, start + this.#read(this.#output, Field.POSITION))
  }

  #describe(buffer: number, size: number): void {
    this.#memory.writeUInt32LE(buffer + Field.END, buffer + Field.ADDRESS)
    this.#memory.writeUInt32LE(size, buffer + Field.SIZE)
    this.#memory.writeUInt32LE(0, buffer + Field.POSITION)
  }

  #read(buffer: number, field: number): number {
    return this.#memory.readUInt32LE(buffer + field)
  }
}

/** Decompresses one or more concatenated zstd frames. Each yielded buffer overwrites the previous buffer. */
export function* zstdPieces(data: Buffer, strict: boolean, decoder?: BlockDecoder): Generator<Buffer, void, void> {
  let skipped = canDecodeNatively(data) ? yield* nativePieces(data, strict, decoder) : 0
  if (skipped === undefined) return
  // Node's native decoder could not be used or has failed, which can happen even with valid data. Decode from the
  // beginning with the WebAssembly decoder, and skip any bytes that were already yielded.
  for (const piece of wasmPieces(data, strict)) {
    yield piece.subarray(skipped)
    skipped = Math.max(0, skipped - piece.length)
  }
}

/**
 * Decompresses one or more concatenated zstd frames with the WebAssembly decoder, without trying Node's native decoder
 * first.
 */
export function* wasmPieces(data: Buffer, strict: boolean): Generator<Buffer, void, void> {
  if (data.length === 0) throw undecodable('zstd', 'no data')
  const decoder = idle ?? new Decoder()
  idle = undefined
  try {
    decoder.reset()
    for (let at = 0; at < data.length; at += INPUT_BYTES) {
      decoder.feed(data.subarray(at, at + INPUT_BYTES))
      // No flush is needed after this loop, because libzstd returns all of a frame's output before it consumes the
      // frame's last byte.
      while (decoder.hasInput) yield decoder.next(strict ? decoder.strictOutputBytes : PIECE_BYTES)
    }
    if (!decoder.isBetweenFrames) throw undecodable('zstd', 'truncated frame')
  } finally {
    if (decoder.isSound && decoder.memoryBytes <= KEEP_MEMORY_BYTES) idle = decoder
  }
}
