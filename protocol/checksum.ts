import { createRequire } from 'node:module'
import * as zlib from 'node:zlib'
import plainCrc32 from 'crc-32'
import plainCrc32c from 'crc-32/crc32c.js'
import { Crc32cFolder } from './crc32c-folder.ts'

/** Below this size plain JavaScript is faster than a call into native code. */
const NATIVE_FROM_BYTES = 400
/**
 * From this size on, it is faster to compute a checksum in two steps: `Crc32cFolder` reduces the input to a short
 * buffer that yields the same CRC-32C, and only that buffer is checksummed.
 */
const SHORTEN_FROM_BYTES = 32 * 1024
/**
 * The native checksum package is loaded only after the process has checksummed this many bytes. For fewer bytes,
 * computing the checksums in JavaScript takes less time than loading the package.
 */
const LOAD_NATIVE_AFTER_BYTES = 64 * 1024

/**
 * A function that adds `bytes` to a running checksum. `sofar` is the checksum of the preceding bytes, or 0 if there are
 * none. The result may be signed or unsigned.
 */
type Checksum = (bytes: Uint8Array, sofar: number) => number

interface NativeChecksums {
  crc32c: Checksum
  crc32: Checksum
}

let native: NativeChecksums | null | undefined
let bytesWithoutNative = 0

/**
 * Loads the native checksum package once the process has checksummed enough bytes to justify the load time. This keeps
 * start-up and small tests fast. Returns null until then, and on platforms without a binary.
 */
function nativeChecksums({ length }: Buffer): NativeChecksums | null {
  if (native === undefined) {
    bytesWithoutNative += length
    if (bytesWithoutNative < LOAD_NATIVE_AFTER_BYTES) return null
    try {
      native = createRequire(import.meta.url)('@node-rs/crc32') as NativeChecksums
    } catch {
      native = null
    }
  }
  return native
}

let folder: Crc32cFolder | null | undefined

/**
 * Returns the shared WebAssembly helper for fast checksums, or null if the helper cannot run in this process. The
 * helper "folds" a large buffer into a small one with the same CRC-32C.
 */
function crc32cFolder(): Crc32cFolder | null {
  if (folder === undefined) {
    try {
      folder = new Crc32cFolder()
    } catch {
      folder = null
    }
  }
  return folder
}

/**
 * Returns the CRC-32C (Castagnoli) of `buffer[start, end)` as an unsigned 32-bit number. Record batches of format v2
 * and producer snapshots use this checksum. If the data is spread over several buffers, pass the checksum of the
 * preceding bytes as `sofar`.
 */
export function crc32c(buffer: Buffer, start = 0, end = buffer.length, sofar = 0): number {
  const bytes = start === 0 && end === buffer.length ? buffer : buffer.subarray(start, end)
  const shortened = bytes.length >= SHORTEN_FROM_BYTES ? crc32cFolder()?.shorten(bytes, sofar) : undefined
  if (shortened !== undefined) return crc32c(shortened, 0, shortened.length, 0xffffffff)
  const checksums = bytes.length >= NATIVE_FROM_BYTES ? nativeChecksums(bytes) : null
  return (checksums === null ? plainCrc32c.buf(bytes, sofar) : checksums.crc32c(bytes, sofar)) >>> 0
}

/**
 * Returns the CRC-32C of the concatenated buffers. If other bytes precede the buffers, pass the checksum of those bytes
 * as `sofar`.
 */
export function crc32cOf(buffers: readonly Buffer[], sofar = 0): number {
  let crc = sofar
  for (const buffer of buffers) crc = crc32c(buffer, 0, buffer.length, crc)
  return crc
}

/**
 * Returns the CRC-32 (IEEE, as in gzip) of `buffer[start, end)` as an unsigned 32-bit number. Legacy messages (magic 0
 * and 1) use this checksum. To continue a checksum across buffers, pass the previous result as `sofar`.
 */
export function crc32(buffer: Buffer, start = 0, end = buffer.length, sofar = 0): number {
  const bytes = start === 0 && end === buffer.length ? buffer : buffer.subarray(start, end)
  if (bytes.length >= NATIVE_FROM_BYTES) {
    const zlibCrc32 = (zlib as { crc32?: Checksum }).crc32
    if (zlibCrc32 !== undefined) return zlibCrc32(bytes, sofar) >>> 0
    const checksums = nativeChecksums(bytes)
    if (checksums !== null) return checksums.crc32(bytes, sofar) >>> 0
  }
  return plainCrc32.buf(bytes, sofar) >>> 0
}
