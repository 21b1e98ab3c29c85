const MIB = 1024 * 1024

/** What one request may cost. A request above a limit is refused. */
export const REQUEST_LIMITS = {
  /** Bytes that the batches of a Produce request decompress to. */
  decompressedBytes: 4096 * MIB,
  /** Invalid records that a Produce response lists. */
  recordErrors: 1000,
  /** Bytes of records that are converted for a Fetch below v4. */
  convertedBytes: 16 * MIB,
} as const

/** What all requests of a broker may cost together. Above a limit further work waits. */
export const BROKER_LIMITS = {
  /** Decompressed bytes and time after which no further batch is checked in a turn of the event loop. */
  turnBytes: 16 * MIB,
  turnMs: 25,
} as const
