// This file describes the layout of a zstd frame (RFC 8878). It also defines the limits that apply to both the native
// zstd decoder and the WebAssembly one.

/** The maximum number of decompressed bytes that one call into libzstd returns. */
export const PIECE_BYTES = 1024 * 1024
/**
 * The maximum number of compressed bytes that are passed to libzstd in one call. The limit is large because libzstd
 * needs less memory when it can decode a whole frame in one call.
 */
export const INPUT_BYTES = 1024 * 1024
/** A decoder is discarded instead of reused if its memory has grown beyond this size while it decoded a frame. */
export const KEEP_MEMORY_BYTES = 32 * 1024 * 1024
/** Apache Kafka's Java client decompresses zstd data into a buffer of this size. */
const JAVA_BUFFER_BYTES = 16 * 1024

const FRAME_MAGIC = 0xfd2fb528
/** The position of the header descriptor byte in a zstd frame. */
const DESCRIPTOR_AT = 4
/** This flag in the header descriptor means that the frame declares no window size. */
const FLAG_SINGLE_SEGMENT = 0x20
const FLAG_CHECKSUM = 0x04
const CHECKSUM_BYTES = 4
/**
 * The possible sizes in bytes of the frame header's dictionary id and content size. Each array is indexed by a two-bit
 * flag from the descriptor byte.
 */
const DICTIONARY_ID_BYTES = [0, 1, 2, 4]
const CONTENT_SIZE_BYTES = [0, 2, 4, 8]
const BLOCK_HEADER_BYTES = 3
/**
 * The zstd block type for run-length encoding. Such a block holds a single byte, and its size field says how often that
 * byte is repeated.
 */
const RLE_BLOCK = 1

/**
 * Returns the output buffer size for decompressing a frame. libzstd checks a frame's window size only if the output
 * does not fit in the buffer, so the buffer size affects which frames are accepted. The size is chosen so that Odradek
 * accepts the same frames as the Java client.
 */
export const outputBytesAt = (bytes: Buffer, frameAt: number): number =>
  // Use the same buffer size as the Java client, so that libzstd applies the same check to the frame's window size. A
  // single-segment frame has no window size to check, so a larger buffer is safe.
  (bytes[frameAt + DESCRIPTOR_AT]! & FLAG_SINGLE_SEGMENT) === 0 ? JAVA_BUFFER_BYTES : PIECE_BYTES

/** Returns whether the headers in `data` describe one frame that ends exactly where `data` ends. */
export function isOneFrame(data: Buffer): boolean {
  if (data.length <= DESCRIPTOR_AT || data.readUInt32LE(0) !== FRAME_MAGIC) return false
  const descriptor = data[DESCRIPTOR_AT]!
  const sizeBytes = CONTENT_SIZE_BYTES[descriptor >>> 6]!
  // A single-segment frame always has a content size field, of at least one byte. Any other frame has one byte for the
  // window size, and its content size field is optional.
  const sizesBytes = (descriptor & FLAG_SINGLE_SEGMENT) === 0 ? 1 + sizeBytes : Math.max(1, sizeBytes)
  let at = DESCRIPTOR_AT + 1 + DICTIONARY_ID_BYTES[descriptor & 3]! + sizesBytes
  while (at + BLOCK_HEADER_BYTES <= data.length) {
    const header = data.readUIntLE(at, BLOCK_HEADER_BYTES)
    at += BLOCK_HEADER_BYTES + (((header >>> 1) & 3) === RLE_BLOCK ? 1 : header >>> 3)
    const isLastBlock = (header & 1) === 1
    if (isLastBlock) return at + ((descriptor & FLAG_CHECKSUM) === 0 ? 0 : CHECKSUM_BYTES) === data.length
  }
  return false
}
