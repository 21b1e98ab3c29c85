/**
 * The parts of a broker's heap that clients can fill with long-lived state. The rest is left for the program, the
 * metadata, caches and requests in progress.
 */
export const HEAP_SHARES = {
  groups: 1 / 4,
  transactionalIds: 1 / 8,
  producerStates: 1 / 4,
  sessions: 1 / 8,
} as const

/** The estimated memory of fetch sessions, share sessions and share partitions when all are at their full limits. */
const FULL_SESSIONS_BYTES = 256 * 1024 * 1024

/** Returns the factor, at most 1, by which the limits of sessions must shrink to fit into a heap. */
export const sessionScale = (heapBytes: number): number =>
  Math.min(1, (HEAP_SHARES.sessions * heapBytes) / FULL_SESSIONS_BYTES)
