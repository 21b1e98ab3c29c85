import type { Decoding, Magic } from './codec.ts'
import { reasonOf, undecodable } from './failures.ts'
import { asBuffer, loadPackage } from './packages.ts'
import type { BlockDecoder } from './scratch.ts'
import { xxhash32 } from './xxhash32.ts'

/**
 * The API of the npm package lz4-napi. Its compressed format is a 4-byte little-endian prefix with the decompressed
 * size, followed by a raw LZ4 block. `uncompressSync` treats the size as an upper limit, and may overwrite the prefix
 * in its input.
 */
interface Lz4Package {
  compressSync(data: Buffer): Buffer
  uncompressSync(data: Buffer): Buffer
}

const FRAME_MAGIC = 0x184d2204
const SIZE_PREFIX_BYTES = 4
const BLOCK_BYTES = 64 * 1024
/** The flags of the LZ4 frames that Odradek writes: version 1, independent blocks, no checksums and no content size. */
const FLAGS = 0x60
/** Declares in the frame header that a block has at most 64 KiB. */
const BLOCK_DESCRIPTOR = 0x40
const STORED_BLOCK = 0x80000000
/** An LZ4 block decompresses to at most 255 times its compressed size. */
const MAX_EXPANSION = 255
/** A safety margin in bytes, added to the estimated maximum size of a decompressed block. */
const EXPANSION_SLACK = 64
const MATCH_OFFSET_BYTES = 2
const MIN_MATCH_BYTES = 4
/** The LZ4 format requires that a block ends with at least this many literals, which are bytes stored uncompressed. */
const LAST_LITERALS = 5
/**
 * The LZ4 format requires that the last match (a copy of earlier output) begins at least this many bytes before the end
 * of the decompressed block.
 */
const LAST_MATCH_DISTANCE = 12

const FLAG_DICTIONARY = 0x01
const FLAG_RESERVED = 0x02
const FLAG_CONTENT_CHECKSUM = 0x04
const FLAG_CONTENT_SIZE = 0x08
const FLAG_BLOCK_CHECKSUM = 0x10
const FLAG_INDEPENDENT = 0x20

/**
 * The WebAssembly fallback for the native package lz4-napi. The fallback wraps an older release of the same LZ4
 * library, and that release must be told a block's exact decompressed size.
 */
const FALLBACK = {
  packageName: 'lz4-wasm-nodejs',
  adapt: (wasm: Record<'compress' | 'decompress', (data: Uint8Array) => Uint8Array>): Lz4Package => ({
    compressSync: (data) => asBuffer(wasm.compress(data)),
    uncompressSync: (data) => {
      data.writeUInt32LE(Math.min(data.readUInt32LE(), measure(data.subarray(SIZE_PREFIX_BYTES)).size))
      return asBuffer(wasm.decompress(data))
    },
  }),
}

/**
 * The decompressed size of an LZ4 block, and the position of its last match (a copy of earlier output). The position is
 * undefined if the block has no match.
 */
interface BlockLayout {
  size: number
  lastMatch: { start: number; end: number } | undefined
}

/**
 * Returns the decompressed size of an LZ4 block, and the position of its last match (a copy of earlier output). This
 * function only adds up the lengths in the block, without validating them.
 */
function measure(block: Buffer): BlockLayout {
  let at = 0
  const lengthFrom = (nibble: number) => {
    let length = nibble
    for (let more = nibble === 15; more && at < block.length; more = block[at++] === 255) length += block[at]!
    return length
  }
  let [size, start, end] = [0, 0, 0]
  while (at < block.length) {
    const token = block[at++]!
    const literals = lengthFrom(token >>> 4)
    size += literals
    at += literals
    if (at >= block.length) break
    at += MATCH_OFFSET_BYTES
    start = size
    size += MIN_MATCH_BYTES + lengthFrom(token & 15)
    end = size
  }
  return { size, lastMatch: end === 0 ? undefined : { start, end } }
}

/**
 * Throws if a back-reference (a "match") is too close to the end of an LZ4 block. liblz4 refuses such a block, but the
 * npm decoders in this file would accept it.
 */
function checkBlockEnd(block: Buffer, maxBytes: number): void {
  const { size, lastMatch } = measure(block)
  if (lastMatch === undefined) return
  if (size - lastMatch.end < LAST_LITERALS)
    throw undecodable('lz4', `a block has fewer than ${LAST_LITERALS} literals after its last match`)
  // In LZ4, no match (back-reference) may start in the last 12 bytes of a block. Like liblz4, check this against the
  // maximum block size, not the actual size.
  if (maxBytes - lastMatch.start < LAST_MATCH_DISTANCE)
    throw undecodable('lz4', `a match begins in the last ${LAST_MATCH_DISTANCE} bytes of a full block`)
}

const lz4Package = (): Lz4Package => loadPackage('lz4', 'lz4-napi', FALLBACK)

/** Writes one LZ4 frame as the Java client does. */
export class Lz4Encoder {
  #header: Buffer | undefined

  /**
   * For record format 0, the header checksum also covers the magic number of the LZ4 frame. That was a bug in Kafka's
   * first LZ4 implementation, and readers of this record format expect it.
   */
  constructor(magic: Magic) {
    const header = Buffer.allocUnsafe(7)
    header.writeUInt32LE(FRAME_MAGIC)
    header[4] = FLAGS
    header[5] = BLOCK_DESCRIPTOR
    header[6] = headerChecksum(header, magic === 0 ? 0 : 4, 6)
    this.#header = header
  }

  encode(data: Buffer, isLast: boolean): Buffer[] {
    const { compressSync } = lz4Package()
    const parts: Buffer[] = this.#header === undefined ? [] : [this.#header]
    this.#header = undefined
    for (let start = 0; start < data.length; start += BLOCK_BYTES) {
      const plain = data.subarray(start, start + BLOCK_BYTES)
      const block = compressSync(plain)
      const length = block.length - SIZE_PREFIX_BYTES
      if (length < plain.length) {
        // The LZ4 package starts `block` with 4 bytes that hold the decompressed size. In an LZ4 frame a block must
        // start with its compressed size, so those 4 bytes are overwritten.
        block.writeUInt32LE(length)
        parts.push(block)
      } else {
        const prefix = Buffer.allocUnsafe(4)
        prefix.writeUInt32LE((STORED_BLOCK | plain.length) >>> 0)
        parts.push(prefix, plain)
      }
    }
    if (isLast) parts.push(Buffer.alloc(4))
    return parts
  }
}

function headerChecksum(buffer: Buffer, start: number, end: number): number {
  return (xxhash32(buffer, start, end) >>> 8) & 0xff
}

/**
 * Decompresses one LZ4 frame, block by block. As in Apache Kafka, the values of the content size and the content
 * checksum are ignored, and so are bytes after the frame.
 */
export function* lz4Blocks(
  data: Buffer,
  { magic, strict }: Decoding,
  decoder?: BlockDecoder,
): Generator<Buffer, void, void> {
  const frame = readFrameHeader(data, magic)
  const { maxBlockBytes } = frame
  let hasEmptyBlock = false
  let at = frame.blocksAt
  for (;;) {
    if (data.length - at < 4) throw undecodable('lz4', 'the end mark is missing')
    const word = data.readUInt32LE(at)
    at += 4
    if (word === 0) break
    const stored = word >= STORED_BLOCK
    const length = stored ? word - STORED_BLOCK : word
    const next = checkedBlockEnd(frame, data, at, length)
    const block = data.subarray(at, at + length)
    const piece = stored
      ? block
      : (decoder?.decode('lz4', block, maxBlockBytes) ?? decompressBlock(block, maxBlockBytes, strict))
    if (strict && hasEmptyBlock && piece.length > 0)
      throw undecodable('lz4', 'data follows an empty block, which the Java client takes for the end of the frame')
    hasEmptyBlock ||= piece.length === 0
    yield piece
    at = next
  }
  if (strict && frame.hasContentChecksum && data.length - at < 4)
    throw undecodable('lz4', 'the content checksum is missing')
}

/** Checks the size and the checksum of a block. Returns the position after its checksum. */
function checkedBlockEnd(frame: FrameHeader, data: Buffer, at: number, length: number): number {
  const { maxBlockBytes, blockChecksums } = frame
  if (length > maxBlockBytes) throw undecodable('lz4', `block of ${length} bytes, the limit is ${maxBlockBytes}`)
  const end = at + length
  const next = end + (blockChecksums ? 4 : 0)
  if (next > data.length) throw undecodable('lz4', 'truncated block')
  if (blockChecksums && data.readUInt32LE(end) !== xxhash32(data, at, end)) {
    throw undecodable('lz4', 'wrong block checksum')
  }
  return next
}

interface FrameHeader {
  blocksAt: number
  maxBlockBytes: number
  blockChecksums: boolean
  hasContentChecksum: boolean
}

function readFrameHeader(data: Buffer, magic: Magic): FrameHeader {
  if (data.length < 7) throw undecodable('lz4', 'truncated frame header')
  if (data.readUInt32LE(0) !== FRAME_MAGIC) throw undecodable('lz4', 'not an LZ4 frame')
  const flags = data[4]!
  const descriptor = data[5]!
  if (flags >>> 6 !== 1) throw undecodable('lz4', `unknown frame version ${flags >>> 6}`)
  if ((flags & FLAG_INDEPENDENT) === 0) throw undecodable('lz4', 'dependent blocks are not supported')
  if ((flags & (FLAG_RESERVED | FLAG_DICTIONARY)) !== 0 || (descriptor & 0x8f) !== 0) {
    throw undecodable('lz4', 'reserved bits are set')
  }
  const sizeId = descriptor >>> 4
  if (sizeId < 4) throw undecodable('lz4', `unknown block size id ${sizeId}`)
  const descriptorEnd = (flags & FLAG_CONTENT_SIZE) === 0 ? 6 : 14
  if (data.length <= descriptorEnd) throw undecodable('lz4', 'truncated frame header')
  // Do not verify the header checksum in record format 0. Like Kafka's first LZ4 implementation, some clients that use
  // this format wrongly include the frame's magic number in the checksum.
  if (magic !== 0 && data[descriptorEnd] !== headerChecksum(data, 4, descriptorEnd)) {
    throw undecodable('lz4', 'wrong header checksum')
  }
  return {
    blocksAt: descriptorEnd + 1,
    maxBlockBytes: 1 << (2 * sizeId + 8),
    blockChecksums: (flags & FLAG_BLOCK_CHECKSUM) !== 0,
    hasContentChecksum: (flags & FLAG_CONTENT_CHECKSUM) !== 0,
  }
}

function decompressBlock(block: Buffer, maxBytes: number, strict: boolean): Buffer {
  if (strict) checkBlockEnd(block, maxBytes)
  const prefixed = Buffer.allocUnsafe(SIZE_PREFIX_BYTES + block.length)
  prefixed.writeUInt32LE(Math.min(maxBytes, block.length * MAX_EXPANSION + EXPANSION_SLACK))
  block.copy(prefixed, SIZE_PREFIX_BYTES)
  const { uncompressSync } = lz4Package()
  try {
    return uncompressSync(prefixed)
  } catch (error) {
    throw undecodable('lz4', reasonOf(error), error)
  }
}
