const MIB = 1024 * 1024

/** What one request may cost. A request above a limit is refused. docs/limits.md lists the limits for users. */
export const REQUEST_LIMITS = {
  /** Elements of all arrays, and tagged fields. */
  elements: 1_000_000,
  /** Elements of a client's request that is handled in one piece, or of one part of a divided request. */
  pieceElements: 100_000,
  /** Elements times the bytes of the longest string, since the work for a partition may include its topic's name. */
  elementTextBytes: 1024 * MIB,
  /** Bytes of a response that is built in parts, one for each element of the request. */
  responseBytes: 128 * MIB,
  /** Bytes that the batches of a Produce request decompress to. */
  decompressedBytes: 4096 * MIB,
  /** Bytes of a key in a compressed batch: compaction has each key in memory as a whole. */
  compressedKeyBytes: 16 * MIB,
  /** Invalid records that a Produce response lists, besides the first of each batch. */
  recordErrors: 1000,
  /** Bytes of records that are converted for a Fetch below v4. */
  convertedBytes: 16 * MIB,
} as const

/** What all requests of a broker may cost together. */
export const BROKER_LIMITS = {
  /** A request with more elements is large: it takes turns with other requests, and counts towards `elements`. */
  largeRequestElements: 10_000,
  /** Elements of the large requests that have no response yet. */
  elements: 2_000_000,
  /** Bytes of the responses that are being built in parts. */
  responseBytes: 256 * MIB,
  /** Decompressed bytes and time after which no further batch is checked in a turn of the event loop. */
  turnBytes: 16 * MIB,
  turnMs: 25,
} as const
