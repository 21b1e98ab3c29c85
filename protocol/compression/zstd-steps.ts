// Writes one zstd frame in steps, with the libzstd of `node:zlib` (ADR 22).
import * as zlib from 'node:zlib'
import { type ZlibStream, zlibStream } from './zlib-stream.ts'
import { wasmPieces } from './zstd-decoder.ts'

/** The flush modes `ZSTD_e_continue` and `ZSTD_e_end`. */
const [CONTINUE, END_FRAME] = [0, 2]
const OUTPUT_BYTES = 256 * 1024
/** The magic number, a descriptor without flags, and the window size. A content size of 8 bytes may follow. */
const [DESCRIPTOR_AT, SIZE_AT, SIZE_BYTES, FLAG_SIZE] = [4, 6, 8, 0xc0]

let isUsable: boolean | undefined

/** Uses libzstd's default level, since higher ones take hundreds of megabytes for input of unknown size. */
export class ZstdSteps {
  readonly #stream: ZlibStream = zlibStream(zlib.createZstdCompress())
  readonly #output = Buffer.allocUnsafe(OUTPUT_BYTES)
  #inputBytes = 0
  #hasHeader = false

  /** The first call must not be the last. */
  encode(data: Buffer, isLast: boolean): Buffer[] {
    const [stream, output] = [this.#stream, this.#output]
    const parts: Buffer[] = []
    for (let [room, left] = [0, data.length]; room === 0 || left > 0;) {
      stream._handle.writeSync(isLast ? END_FRAME : CONTINUE, data, data.length - left, left, output, 0, output.length)
      if (stream.destroyed) throw new Error('zstd compression failed')
      ;[room, left] = [stream._writeState[0]!, stream._writeState[1]!]
      if (room < output.length) parts.push(this.#copyOf(output.subarray(0, output.length - room)))
    }
    this.#inputBytes += data.length
    if (isLast) stream.destroy()
    return parts
  }

  #copyOf(part: Buffer): Buffer {
    if (this.#hasHeader) return Buffer.from(part)
    this.#hasHeader = true
    return Buffer.concat([part.subarray(0, SIZE_AT), Buffer.alloc(SIZE_BYTES), part.subarray(SIZE_AT)])
  }

  /** Writes the content size into the joined parts. Without it, kafka-python refuses a frame of more than 1 MiB. */
  complete(frame: Buffer): void {
    frame[DESCRIPTOR_AT]! |= FLAG_SIZE
    frame.writeBigUInt64LE(BigInt(this.#inputBytes), SIZE_AT)
  }
}

/** Tries a sample, since the steps rely on private properties of Node's zlib streams. */
export function hasZstdSteps(): boolean {
  isUsable ??= encodesSample()
  return isUsable
}

function encodesSample(): boolean {
  try {
    const steps = new ZstdSteps()
    const frame = Buffer.concat([...steps.encode(Buffer.from('o'), false), ...steps.encode(Buffer.from('k'), true)])
    steps.complete(frame)
    return Array.from(wasmPieces(frame, true), String).join('') === 'ok'
  } catch {
    return false
  }
}
