/** Codec ids, as in bits 0 to 2 of a batch's attributes. Ids 5 to 7 are not assigned. */
export const Codec = { NONE: 0, GZIP: 1, SNAPPY: 2, LZ4: 3, ZSTD: 4 } as const
export type Codec = (typeof Codec)[keyof typeof Codec]

/** Record format version: 0 and 1 are legacy message sets, 2 is the record batch of KIP-98. */
export type Magic = 0 | 1 | 2

/** The options with which a codec decompresses data. */
export interface Decoding {
  readonly magic: Magic
  /**
   * If true, accept only data that the Java client could decompress too. New records from producers are checked this
   * way. Stored records are not, because earlier releases of Odradek were more lenient.
   */
  readonly strict: boolean
}

/**
 * The values of the topic config `compression.type`, except `producer`. In this config, the value that turns
 * compression off is `uncompressed`, not `none`.
 */
export type CompressionType = 'uncompressed' | 'gzip' | 'snappy' | 'lz4' | 'zstd'

const NAMES = ['uncompressed', 'gzip', 'snappy', 'lz4', 'zstd'] as const

export function codecOf(type: CompressionType): Codec {
  return NAMES.indexOf(type) as Codec
}

/** Returns the name of a codec for error messages, or `unknown(id)` if no codec has this id. */
export function codecName(id: number): CompressionType | `unknown(${number})` {
  return NAMES[id] ?? `unknown(${id})`
}

export function isCodec(id: number): id is Codec {
  return id >= Codec.NONE && id <= Codec.ZSTD
}

/** Compression levels that topic and broker configs allow (KIP-390). Snappy has none. */
export const COMPRESSION_LEVELS = {
  gzip: { min: 1, max: 9, default: -1 },
  lz4: { min: 1, max: 17, default: 9 },
  zstd: { min: -131072, max: 22, default: 3 },
} as const
