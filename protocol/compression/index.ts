import { ErrorCode, ProtocolError } from '../errors.ts'
import { COMPRESSION_LEVELS, Codec, codecName, type Decoding, type Magic } from './codec.ts'
import { MAX_DECOMPRESSED_BYTES, tooLarge, unsupported } from './failures.ts'
import { GzipEncoder, gzipPieces } from './gzip.ts'
import { Lz4Encoder, lz4Blocks } from './lz4.ts'
import { type BlockDecoder, Scratch } from './scratch.ts'
import { SnappyEncoder, snappyBlocks } from './snappy.ts'
import { zstdPieces } from './zstd-decoder.ts'
import { compressZstd } from './zstd-encoder.ts'

export { Codec, type CompressionType, codecName, codecOf, isCodec } from './codec.ts'
export { MAX_DECOMPRESSED_BYTES } from './failures.ts'

export interface CompressOptions {
  /** The compression level, within COMPRESSION_LEVELS. It is ignored for LZ4, whose package has only one level. */
  level?: number | undefined
  /** The record format version, by default 2. Magic 0 has slightly different LZ4 frames, and zstd needs magic 2. */
  magic?: Magic | undefined
}

/**
 * The options for decompression. `magic` is the record format version, by default 2. `strict` refuses data that the
 * Java client cannot read, and is off by default.
 */
export interface DecodingOptions {
  magic?: Magic | undefined
  strict?: boolean | undefined
}

export interface DecompressOptions extends DecodingOptions {
  /** The maximum size of the decompressed data. The default is MAX_DECOMPRESSED_BYTES. */
  maxBytes?: number | undefined
}

/** Compresses one stream of data, which the caller passes in several buffers. */
export interface Encoder {
  /**
   * Compresses `data`, and returns the buffers to append to the compressed stream. The returned buffers may share
   * memory with `data`. An empty `data` is allowed only if `isLast` is true.
   */
  encode(data: Buffer, isLast: boolean): Buffer[]
}

/**
 * Returns an encoder with Apache Kafka's framing. The zstd encoder writes a separate frame for each call of `encode`.
 *
 * @throws ProtocolError UNSUPPORTED_COMPRESSION_TYPE if the codec is zstd and `magic` is less than 2
 */
export function createEncoder(codec: Codec, { level, magic = 2 }: CompressOptions = {}): Encoder {
  switch (codec) {
    case Codec.NONE:
      return { encode: (data) => [data] }
    case Codec.GZIP:
      return new GzipEncoder(level ?? COMPRESSION_LEVELS.gzip.default)
    case Codec.SNAPPY:
      return new SnappyEncoder()
    case Codec.LZ4:
      return new Lz4Encoder(magic)
    case Codec.ZSTD:
      checkZstdMagic(magic)
      return { encode: (data) => [compressZstd(data, level ?? COMPRESSION_LEVELS.zstd.default)] }
    default:
      throw unknownCodec(codec)
  }
}

/**
 * Compresses the records of a batch. Codec.NONE returns `data` itself.
 * @throws ProtocolError UNSUPPORTED_COMPRESSION_TYPE if the codec's npm package is missing, or if the codec is zstd and
 *   `magic` is less than 2
 */
export function compress(codec: Codec, data: Buffer, options?: CompressOptions): Buffer {
  const parts = createEncoder(codec, options).encode(data, true)
  return parts.length === 1 ? parts[0]! : Buffer.concat(parts)
}

/**
 * Decompresses the records of a batch and yields the output as a series of buffers, so that a large output need not be
 * in memory all at once. A yielded buffer may be empty, and is valid only until the next buffer is requested.
 *
 * @param codec the codec id in the attributes of the batch, which may be invalid
 * @throws ProtocolError UNKNOWN_SERVER_ERROR if the codec id is 5, 6 or 7, or if the data is malformed
 * @throws ProtocolError UNSUPPORTED_COMPRESSION_TYPE if the codec's npm package is missing, or if the codec is zstd and
 *   `magic` is less than 2
 * @throws ProtocolError MESSAGE_TOO_LARGE if a snappy block decompresses to more than MAX_DECOMPRESSED_BYTES
 */
export function decompressInPieces(
  codec: number,
  data: Buffer,
  { magic = 2, strict = false }: DecodingOptions = {},
): IterableIterator<Buffer> {
  if (codec === Codec.LZ4 || codec === Codec.SNAPPY) return copiedBlocks(codec, data, { magic, strict })
  return piecesOf(codec, data, { magic, strict }, undefined)
}

let scratch: Scratch | undefined

function emptyScratch(): Scratch {
  scratch ??= new Scratch()
  scratch.clear()
  return scratch
}

/** Enough for a batch of the default max.message.bytes. */
const MAX_KEPT_COPY_BYTES = 1024 * 1024
let idleCopy: Buffer | undefined

/**
 * Copies each block out of the shared buffer, since other batches may be decoded while the caller reads it. The copy is
 * reused: new buffers would start a full garbage collection every few megabytes.
 */
function* copiedBlocks(codec: Codec, data: Buffer, decoding: Decoding): Generator<Buffer, void, void> {
  let copy = idleCopy
  idleCopy = undefined
  const decode: BlockDecoder['decode'] = (name, block, maxBytes) => {
    const decoded = emptyScratch().decode(name, block, maxBytes)
    if (decoded === undefined) return undefined
    if (copy === undefined || copy.length < decoded.length) copy = Buffer.allocUnsafeSlow(decoded.length)
    copy.set(decoded)
    return copy.subarray(0, decoded.length)
  }
  try {
    yield* piecesOf(codec, data, decoding, { decode })
  } finally {
    if (copy !== undefined && copy.length <= MAX_KEPT_COPY_BYTES) idleCopy = copy
  }
}

function piecesOf(
  codec: number,
  data: Buffer,
  decoding: Decoding,
  decoder: BlockDecoder | undefined,
): IterableIterator<Buffer> {
  const { magic, strict } = decoding
  switch (codec) {
    case Codec.NONE:
      return [data].values()
    case Codec.GZIP:
      return gzipPieces(data, strict)
    case Codec.SNAPPY:
      return snappyBlocks(data, strict, decoder)
    case Codec.LZ4:
      return lz4Blocks(data, decoding, decoder)
    case Codec.ZSTD:
      checkZstdMagic(magic)
      return zstdPieces(data, strict, decoder)
    default:
      throw unknownCodec(codec)
  }
}

/**
 * Decompresses the records of a batch into one buffer. It leaves all blocks of lz4 and snappy to their packages.
 * @throws ProtocolError MESSAGE_TOO_LARGE if the output exceeds `maxBytes`
 * @throws any error that `decompressInPieces` throws
 */
export function decompress(codec: number, data: Buffer, options: DecompressOptions = {}): Buffer {
  const { maxBytes = MAX_DECOMPRESSED_BYTES, magic = 2, strict = false } = options
  const copies: Buffer[] = []
  let bytes = 0
  for (const piece of piecesOf(codec, data, { magic, strict }, undefined)) {
    bytes += piece.length
    if (bytes > maxBytes) throw tooLarge(codecName(codec), maxBytes)
    if (piece.length > 0) copies.push(Buffer.from(piece))
  }
  return copies.length === 1 ? copies[0]! : Buffer.concat(copies)
}

const MAX_SCRATCH_PIECES = 512

/**
 * Decompresses the records of a producer's v2 batch into a shared buffer, which any later decompression overwrites. Returns
 * undefined if the output exceeds 8 MiB, or if the decoder yields more than MAX_SCRATCH_PIECES pieces.
 *
 * @throws the same errors as `decompressInPieces` with the option `strict`
 */
export function decompressToScratch(codec: number, data: Buffer): Buffer | undefined {
  const output = emptyScratch()
  let pieces = 0
  for (const piece of piecesOf(codec, data, { magic: 2, strict: true }, output)) {
    if (++pieces > MAX_SCRATCH_PIECES || !output.add(piece)) return undefined
  }
  return output.bytes
}

function checkZstdMagic(magic: Magic): void {
  if (magic < 2) throw unsupported(`zstd compression needs record format (magic) 2, got ${magic}`)
}

function unknownCodec(id: number): ProtocolError {
  return new ProtocolError(ErrorCode.UNKNOWN_SERVER_ERROR, `unknown compression codec: ${codecName(id)}`)
}
