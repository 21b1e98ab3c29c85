import * as zlib from 'node:zlib'
import { type ZlibStream, zlibStream } from './zlib-stream.ts'

const PARAMETER_LEVEL = 100

/** The flush mode `ZSTD_e_end`. The next call begins a new frame. */
const END_FRAME = 2
/** A new encoder costs a small batch as much as its compression. Beyond these limits, a kept one takes much memory. */
const MAX_KEPT_BYTES = 1024 * 1024
const MAX_KEPT_LEVEL = 4
const MAX_KEPT_STREAMS = 2
/** More than zstd adds to MAX_KEPT_BYTES that it cannot compress. */
const FRAME_SLACK_BYTES = 8 * 1024

let canKeep: boolean | undefined
const keptStreams = new Map<number, ZlibStream>()
let keptOutput: Buffer | undefined

/** Returns one zstd frame (RFC 8878). */
export function compressZstd(data: Buffer, level: number): Buffer {
  const compressPublicly = (input: Buffer) => zlib.zstdCompressSync(input, { params: { [PARAMETER_LEVEL]: level } })
  // A stream that has ended a frame writes none for empty input.
  if (data.length === 0 || data.length > MAX_KEPT_BYTES || level > MAX_KEPT_LEVEL) return compressPublicly(data)
  canKeep ??= givesSameFrames(level, compressPublicly)
  return (canKeep && compressWithKept(data, level)) || compressPublicly(data)
}

/** Tries a sample twice, since a kept stream relies on private properties of Node's zlib streams (ADR 22). */
function givesSameFrames(level: number, compressPublicly: (data: Buffer) => Buffer): boolean {
  const sample = Buffer.alloc(100, 'sample')
  const isSame = () => compressWithKept(sample, level)?.equals(compressPublicly(sample)) === true
  try {
    return isSame() && isSame()
  } catch {
    return false
  }
}

/** Returns undefined if the stream has not written the whole frame. */
function compressWithKept(data: Buffer, level: number): Buffer | undefined {
  const stream = keptStreams.get(level) ?? zlibStream(zlib.createZstdCompress({ params: { [PARAMETER_LEVEL]: level } }))
  keptStreams.delete(level)
  keptOutput ??= Buffer.allocUnsafeSlow(MAX_KEPT_BYTES + FRAME_SLACK_BYTES)
  stream._handle.writeSync(END_FRAME, data, 0, data.length, keptOutput, 0, keptOutput.length)
  const [unusedOutput, unusedInput] = stream._writeState
  if (stream.destroyed || unusedOutput === 0 || unusedInput !== 0) return undefined
  if (keptStreams.size < MAX_KEPT_STREAMS) keptStreams.set(level, stream)
  else stream.destroy()
  return Buffer.from(keptOutput.subarray(0, keptOutput.length - unusedOutput!))
}
