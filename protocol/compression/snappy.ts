import { MAX_DECOMPRESSED_BYTES, reasonOf, tooLarge, undecodable } from './failures.ts'
import { asBuffer, loadPackage } from './packages.ts'
import type { BlockDecoder } from './scratch.ts'

interface SnappyPackage {
  compressSync(data: Buffer, options: { copyOutputData: boolean }): Buffer
  uncompressSync(data: Buffer, options: { copyOutputData: boolean }): Buffer
}

/**
 * This option makes the native snappy package return a copy of its output. That is several times faster than returning
 * external memory, which V8 must free through a finalizer.
 */
const COPY = { copyOutputData: true }

/**
 * The magic bytes that begin a stream in the format of the Java library snappy-java, also known as the xerial format.
 * The stream's header is followed by length-prefixed raw snappy blocks.
 */
const XERIAL_MAGIC = Buffer.from([0x82, 0x53, 0x4e, 0x41, 0x50, 0x50, 0x59, 0x00])
const XERIAL_HEADER_BYTES = 16
const XERIAL_VERSION = 1
const XERIAL_BLOCK_BYTES = 32 * 1024
/**
 * A snappy block that claims to expand by more than this factor is rejected as corrupt. Valid data stays below the
 * limit: at best, 3 bytes expand to 64, a factor of about 21.
 */
const MAX_EXPANSION = 32

/**
 * The WebAssembly package that is used if the native snappy package is missing. The two packages are builds of the same
 * snappy implementation.
 */
const FALLBACK = {
  packageName: 'snappy-wasm',
  adapt: (wasm: Record<'compress_raw' | 'decompress_raw', (data: Uint8Array) => Uint8Array>): SnappyPackage => ({
    compressSync: (data) => asBuffer(wasm.compress_raw(data)),
    uncompressSync: (data) => asBuffer(wasm.decompress_raw(data)),
  }),
}

const snappyPackage = (): SnappyPackage => loadPackage('snappy', 'snappy', FALLBACK)

/** Compresses one stream in the format of the Java library snappy-java: a header, then length-prefixed blocks. */
export class SnappyEncoder {
  #hasHeader = false

  encode(data: Buffer): Buffer[] {
    const { compressSync } = snappyPackage()
    const parts: Buffer[] = this.#hasHeader ? [] : [xerialHeader()]
    this.#hasHeader = true
    for (let start = 0; start < data.length; start += XERIAL_BLOCK_BYTES) {
      const block = compressSync(data.subarray(start, start + XERIAL_BLOCK_BYTES), COPY)
      const length = Buffer.allocUnsafe(4)
      length.writeInt32BE(block.length)
      parts.push(length, block)
    }
    return parts
  }
}

function xerialHeader(): Buffer {
  const header = Buffer.alloc(XERIAL_HEADER_BYTES)
  XERIAL_MAGIC.copy(header)
  header.writeInt32BE(XERIAL_VERSION, 8)
  header.writeInt32BE(XERIAL_VERSION, 12)
  return header
}

/**
 * Decompresses data in the block format of the Java library snappy-java. The data may also be a single raw snappy
 * block, which some clients send.
 */
export function* snappyBlocks(data: Buffer, strict: boolean, decoder?: BlockDecoder): Generator<Buffer, void, void> {
  if (isXerial(data)) yield* xerialBlocks(data, strict, decoder)
  else yield decompressBlock(data, decoder)
}

function isXerial(data: Buffer): boolean {
  return data.length >= XERIAL_HEADER_BYTES && data.compare(XERIAL_MAGIC, 0, 8, 0, 8) === 0
}

function* xerialBlocks(
  data: Buffer,
  strict: boolean,
  decoder: BlockDecoder | undefined,
): Generator<Buffer, void, void> {
  let at = XERIAL_HEADER_BYTES
  while (at < data.length) {
    if (isXerial(data.subarray(at))) {
      // This is the header of a second, concatenated snappy stream. The Java client ignores the version in the first
      // header but checks it in later ones, so `strict` mode does too.
      const version = data.readInt32BE(at + XERIAL_MAGIC.length)
      if (strict && version < XERIAL_VERSION) throw undecodable('snappy', `unsupported framing version ${version}`)
      at += XERIAL_HEADER_BYTES
      continue
    }
    if (data.length - at < 4) throw undecodable('snappy', 'truncated block length')
    const length = data.readInt32BE(at)
    at += 4
    if (length < 0 || length > data.length - at) throw undecodable('snappy', `truncated block of ${length} bytes`)
    yield decompressBlock(data.subarray(at, at + length), decoder)
    at += length
  }
}

function decompressBlock(block: Buffer, decoder: BlockDecoder | undefined): Buffer {
  const { length, elementsAt } = readPreamble(block)
  if (length > MAX_DECOMPRESSED_BYTES) throw tooLarge('snappy', MAX_DECOMPRESSED_BYTES)
  if (length > block.length * MAX_EXPANSION) throw undecodable('snappy', `impossible decompressed length ${length}`)
  const decoded = decoder?.decode('snappy', block.subarray(elementsAt), length)
  if (decoded?.length === length) return decoded
  const { uncompressSync } = snappyPackage()
  try {
    return uncompressSync(block, COPY)
  } catch (error) {
    throw undecodable('snappy', reasonOf(error), error)
  }
}

/**
 * Reads the preamble of a raw snappy block, which is the decompressed length as an unsigned 32-bit varint. Returns the
 * length and the position after the preamble.
 */
function readPreamble(block: Buffer): { length: number; elementsAt: number } {
  let length = 0
  for (let index = 0; index < 5; index++) {
    const byte = block[index]
    if (byte === undefined) break
    length += (byte & 0x7f) * 2 ** (7 * index)
    if (byte < 0x80) return { length, elementsAt: index + 1 }
  }
  throw undecodable('snappy', 'invalid decompressed length')
}
