import { dirname, join } from 'node:path'
import * as zlib from 'node:zlib'
import { failedToLoad, loadPackage, readPackageFile, resolvePackage } from './packages.ts'
import { compileWasm, instantiateWasm } from './webassembly.ts'
import { type ZlibStream, zlibStream } from './zlib-stream.ts'

/** The zstd function of `node:zlib`, which exists from Node 22.15 on. */
interface ZlibZstd {
  zstdCompressSync?: (data: Buffer, options: { params: Record<number, number> }) => Buffer
}

/**
 * The C functions of libzstd that the npm package exports. Their pointer arguments are addresses in the WebAssembly
 * memory.
 */
interface Zstd {
  /** The memory of the WebAssembly instance; undefined before `init`. */
  HEAPU8: Uint8Array | undefined
  init(): void
  instantiateWasm: (imports: object, receive: (instance: object) => unknown) => unknown
  _malloc(bytes: number): number
  _free(address: number): void
  _ZSTD_isError(result: number): number
  _ZSTD_compressBound(bytes: number): number
  _ZSTD_compress(to: number, room: number, from: number, bytes: number, level: number): number
}

const PACKAGE = '@bokuweb/zstd-wasm'
const PARAMETER_LEVEL = 100

/** The flush mode `ZSTD_e_end`. The next call begins a new frame. */
const END_FRAME = 2
/** A new encoder costs a small batch as much as its compression. Beyond these limits, a kept one takes much memory. */
const MAX_KEPT_BYTES = 1024 * 1024
const MAX_KEPT_LEVEL = 4
const MAX_KEPT_STREAMS = 2
/** More than zstd adds to MAX_KEPT_BYTES that it cannot compress. */
const FRAME_SLACK_BYTES = 8 * 1024

let current: Zstd | undefined
let canKeep: boolean | undefined
const keptStreams = new Map<number, ZlibStream>()
let keptOutput: Buffer | undefined

/** Returns one zstd frame (RFC 8878). */
export function compressZstd(data: Buffer, level: number): Buffer {
  const { zstdCompressSync } = zlib as ZlibZstd
  if (zstdCompressSync === undefined) return compressZstdWasm(data, level)
  const compressPublicly = (input: Buffer) => zstdCompressSync(input, { params: { [PARAMETER_LEVEL]: level } })
  // In Node 26, a stream that has ended a frame writes none for empty input.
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

/**
 * Initializes the zstd package synchronously, through its `instantiateWasm` hook. Without that hook, the package would
 * initialize itself asynchronously.
 */
function start(): Zstd {
  try {
    const folder = dirname(resolvePackage(PACKAGE))
    const zstd = loadPackage<{ Module: Zstd }>('zstd', join(folder, 'zstd.js')).Module
    // The package may be initialized already, if the process has loaded a second copy of Odradek.
    if (zstd.HEAPU8 !== undefined) return zstd
    const module = compileWasm(readPackageFile(join(folder, 'zstd.wasm')))
    zstd.instantiateWasm = (imports, receive) => receive(instantiateWasm(module, imports))
    zstd.init()
    return zstd
  } catch (cause) {
    throw failedToLoad('zstd', PACKAGE, cause)
  }
}

export function compressZstdWasm(data: Buffer, level: number): Buffer {
  current ??= start()
  const zstd = current
  const room = zstd._ZSTD_compressBound(data.length)
  const from = zstd._malloc(data.length + 1)
  const to = zstd._malloc(room)
  try {
    if (from === 0 || to === 0) throw new Error(`no memory to compress ${data.length} bytes with zstd`)
    zstd.HEAPU8!.set(data, from)
    const result = zstd._ZSTD_compress(to, room, from, data.length, level)
    if (zstd._ZSTD_isError(result) !== 0) throw new Error(`zstd compression failed with error ${-(result | 0)}`)
    return Buffer.from(zstd.HEAPU8!.subarray(to, to + result))
  } finally {
    zstd._free(to)
    zstd._free(from)
  }
}
