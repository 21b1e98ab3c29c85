const MIB = 1024 * 1024

/**
 * Limits on the work and memory that one request may cause. A request above a limit is refused. docs/limits.md lists
 * the limits for users.
 */
export const REQUEST_LIMITS = {
  /** The maximum total number of array elements and tagged fields in a request. */
  elements: 1_000_000,
  /**
   * The most array elements that the broker handles without yielding to other work. A request may have more elements
   * only if the broker can divide it into parts, for example by topic or by group. The limit then applies to each part.
   */
  pieceElements: 100_000,
  /**
   * The maximum of (array elements in a request) * (bytes in its longest string). A request names a topic only once,
   * but the broker may copy the name for each listed partition. This product is an upper bound on the memory for those
   * copies.
   */
  elementTextBytes: 1024 * MIB,
  /**
   * Some requests list many independent items, such as the groups in DescribeGroups. The broker answers a long list in
   * parts, and joins the answers into one response. This is the maximum size of such a response.
   */
  responseBytes: 128 * MIB,
  /** The maximum total size of the batches of one Produce request after decompression. */
  decompressedBytes: 4096 * MIB,
  /**
   * The maximum size of one key in a compressed batch. It is limited because compaction holds each key in memory whole.
   */
  compressedKeyBytes: 16 * MIB,
  /**
   * Once a Produce response lists this many invalid records, it lists only the first invalid record of each further
   * batch.
   */
  recordErrors: 1000,
  /** The most bytes of records that are converted to a legacy message format for one Fetch request below v4. */
  convertedBytes: 16 * MIB,
} as const

/** Limits on the work and memory that all requests in progress on a broker may cause together. */
export const BROKER_LIMITS = {
  /**
   * A request with more array elements than this counts as large. The broker interleaves a large request with other
   * work. `BROKER_LIMITS.elements` limits the total number of elements in all large requests in progress.
   */
  largeRequestElements: 10_000,
  /**
   * The maximum total number of array elements and tagged fields in all large requests in progress (see
   * `largeRequestElements`). The limit applies separately to requests from clients and requests from cluster nodes.
   */
  elements: 2_000_000,
  /**
   * The maximum total size of the responses that a broker is still assembling. This applies to responses that are built
   * in several steps, such as a DescribeGroups response for many groups.
   */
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
