// This file decompresses a single zstd frame with the native libzstd in `node:zlib` (ADR 22).
import * as zlib from 'node:zlib'
import type { BlockDecoder } from './scratch.ts'
import { type ZlibStream, zlibStream } from './zlib-stream.ts'
import { INPUT_BYTES, isOneFrame, KEEP_MEMORY_BYTES, outputBytesAt, PIECE_BYTES } from './zstd-frame.ts'

/**
 * The value of the flush mode `ZSTD_e_continue`. It tells Node that more input may follow, so the stream stays open.
 */
const CONTINUE = 0
/**
 * The text "ok", compressed with zstd. The decoder is tested on this sample before handling real data, because the
 * decoder relies on private properties of Node's zlib streams.
 */
const SAMPLE_FRAME = '28b52ffd20021100006f6b'

let isUsable: boolean | undefined
let idleStream: ZlibStream | undefined
let idleOutput: Buffer | undefined

/**
 * Returns whether Node's native zstd decoder can be used for this data. The data must be exactly one frame of at most
 * INPUT_BYTES, and this version of Node must have a working decoder.
 */
export function canDecodeNatively(data: Buffer): boolean {
  isUsable ??= decodesSample()
  return isUsable && data.length <= INPUT_BYTES && isOneFrame(data)
}

/** Decodes a sample frame twice, to test whether this runtime's native zstd stream can be reused. */
function decodesSample(): boolean {
  const decodes = () => Array.from(nativePieces(Buffer.from(SAMPLE_FRAME, 'hex'), true), String).join() === 'ok'
  try {
    return decodes() && decodes()
  } catch {
    return false
  }
}

/**
 * Decompresses one frame piece by piece. Each yielded piece overwrites the previous one, unless `decoder` has space for it.
 * @returns undefined on success, or the number of bytes yielded before libzstd reported an error
 */
export function* nativePieces(
  frame: Buffer,
  strict: boolean,
  decoder?: BlockDecoder,
): Generator<Buffer, number | undefined, void> {
  const stream = idleStream ?? zlibStream(zlib.createZstdDecompress())
  let own = idleOutput
  idleStream = undefined
  idleOutput = undefined
  let [read, yielded] = [0, 0]
  try {
    // No final flush is needed after this loop: libzstd does not consume a frame's last byte until it has returned all
    // of the output.
    for (let room = strict ? outputBytesAt(frame, 0) : PIECE_BYTES; read < frame.length; room = PIECE_BYTES) {
      let output = decoder?.space?.(room)
      output ??= own ??= Buffer.allocUnsafeSlow(PIECE_BYTES)
      stream._handle.writeSync(CONTINUE, frame, read, frame.length - read, output, 0, room)
      const [bytes, readNow] = [room - stream._writeState[0]!, frame.length - stream._writeState[1]!]
      if (stream.destroyed || (bytes === 0 && readNow === read)) return yielded
      read = readNow
      yielded += bytes
      yield output.subarray(0, bytes)
    }
    return undefined
  } finally {
    idleOutput = own
    // Keep the stream for reuse only if the stream has read the whole frame and the output was small. After a large
    // output, the stream may still hold an internal buffer as large as that output.
    if (read === frame.length && yielded <= KEEP_MEMORY_BYTES) idleStream = stream
    else stream.destroy()
  }
}
