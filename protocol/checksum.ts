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
const SHORTEN_FROM_BYTES = 12 * 1024

/** Node has `crc32c` from 26.14 on, and Bun and Deno lack it. It refuses a signed `sofar`. */
const nativeCrc32c = () => (zlib as { crc32c?: typeof zlib.crc32 }).crc32c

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
  const native = bytes.length >= NATIVE_FROM_BYTES ? nativeCrc32c() : undefined
  return native === undefined ? plainCrc32c.buf(bytes, sofar) >>> 0 : native(bytes, sofar >>> 0)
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
  return bytes.length >= NATIVE_FROM_BYTES ? zlib.crc32(bytes, sofar >>> 0) : plainCrc32.buf(bytes, sofar) >>> 0
}
