const MIB = 1024 * 1024

/**
 * Limits on the work and memory that one request may cause. A request above a limit is refused. docs/limits.md lists
 * the limits for users.
 */
export const REQUEST_LIMITS = {
  /** The maximum total number of array elements and tagged fields in a request. */
  elements: 1_000_000,
  /**
   * The maximum number of array elements that the broker processes without yielding to the event loop. A larger request
   * is split, for example by topic or group, into pieces that stay within this limit. If that is impossible, the
   * request is refused.
   */
  pieceElements: 100_000,
  /**
   * Caps the memory that copies of a request's strings can take. A request names a topic once, but the broker may copy
   * that name for every partition. The limit applies to the worst case: (number of array elements) * (size of the
   * longest string).
   */
  elementTextBytes: 1024 * MIB,
  /**
   * The maximum size of a response that is built in parts. The broker builds a response in parts when the request has
   * many independent items, such as DescribeGroups with a long list of groups.
   */
  responseBytes: 128 * MIB,
  /** The maximum total size of the batches of one Produce request after decompression. */
  decompressedBytes: 4096 * MIB,
  /**
   * The maximum size of one key in a compressed batch. It is limited because compaction holds each key in memory whole.
   */
  compressedKeyBytes: 16 * MIB,
  /** A Produce response lists up to this many invalid records. After that, it lists only one per rejected batch. */
  recordErrors: 1000,
  /**
   * The maximum number of bytes that are converted to a legacy message format for one request. Fetch versions below 4
   * need this conversion. The last batch may overshoot the limit.
   */
  convertedBytes: 16 * MIB,
} as const

/** Limits on the combined work and memory use of all requests that a broker is currently handling. */
export const BROKER_LIMITS = {
  /**
   * A request with more array elements than this counts as large. The broker interleaves a large request with other
   * work. `BROKER_LIMITS.elements` limits the total number of elements in all large requests in progress.
   */
  largeRequestElements: 10_000,
  /**
   * The limit on the total number of array elements and tagged fields in all large requests in progress. Requests from
   * clients and requests from cluster nodes are counted separately.
   */
  elements: 2_000_000,
  /**
   * Once this many bytes of batches have been validated in one iteration of the event loop, further batches wait for a
   * later iteration.
   */
  turnBytes: 16 * MIB,
} as const
