import { dirname, join } from 'node:path'
import * as zlib from 'node:zlib'
import { failedToLoad, loadPackage, readPackageFile, resolvePackage } from './packages.ts'
import { compileWasm, instantiateWasm } from './webassembly.ts'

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

let current: Zstd | undefined

/** Returns one zstd frame (RFC 8878). */
export function compressZstd(data: Buffer, level: number): Buffer {
  const { zstdCompressSync } = zlib as ZlibZstd
  if (zstdCompressSync === undefined) return compressZstdWasm(data, level)
  return zstdCompressSync(data, { params: { [PARAMETER_LEVEL]: level } })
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
