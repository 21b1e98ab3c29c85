const MIB = 1024 * 1024

/**
 * Limits on the work and memory that one request may cause. A request above a limit is refused. docs/limits.md lists
 * the limits for users.
 */
export const REQUEST_LIMITS = {
  /** The maximum total number of array elements and tagged fields in a request. */
  elements: 1_000_000,
  /**
   * The most array elements that the broker handles without yielding to other work. If the broker splits a large
   * request into smaller requests, the limit applies to each of them.
   */
  pieceElements: 100_000,
  /**
   * The limit on a request's number of array elements multiplied by the length of its longest string. It bounds the
   * memory that is needed when a topic's name is copied once for each partition.
   */
  elementTextBytes: 1024 * MIB,
  /**
   * The broker builds a response incrementally if its request has many array elements. This is the maximum size of such
   * a response.
   */
  responseBytes: 128 * MIB,
  /** The maximum total size of the batches of one Produce request after decompression. */
  decompressedBytes: 4096 * MIB,
  /**
   * The maximum size of one key in a compressed batch. It is limited because compaction holds each key in memory whole.
   */
  compressedKeyBytes: 16 * MIB,
  /** The most invalid records that a Produce response lists, besides the first invalid record of each batch. */
  recordErrors: 1000,
  /** The most bytes of records that are converted to a legacy message format for one Fetch request below v4. */
  convertedBytes: 16 * MIB,
} as const

/** Limits on the work and memory that all requests in progress on a broker may cause together. */
export const BROKER_LIMITS = {
  /**
   * A request with more array elements than this counts as large. The broker interleaves a large request with other
   * work, and counts its elements towards the broker-wide limit `elements`.
   */
  largeRequestElements: 10_000,
  /** The maximum total number of array elements and tagged fields in the large requests that have no response yet. */
  elements: 2_000_000,
  /** The maximum total size of the responses that are being built incrementally. */
  responseBytes: 256 * MIB,
  /**
   * Once this many bytes of batches have been validated in one iteration of the event loop, further batches wait for a
   * later iteration.
   */
  turnBytes: 16 * MIB,
  /**
   * Once batch validation has taken this long in one iteration of the event loop, further batches wait for a later
   * iteration.
   */
  turnMs: 25,
} as const
