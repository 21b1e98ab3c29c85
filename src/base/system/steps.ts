/**
 * Large file reads and socket writes are split into smaller steps while other clients are active. This file chooses the
 * step size. Copying 1 MiB at once would block the event loop for up to a millisecond, which is enough time to serve
 * several small requests.
 */

export const MIN_STEP_BYTES = 64 * 1024
/**
 * The target rate for a large read or write that is split into pieces. Copying memory is faster than this rate, which
 * leaves time for other work between the pieces.
 */
const BYTES_PER_MS = 512 * 1024
/**
 * Once data has arrived from two different connections, the broker assumes for this long that several clients are
 * active.
 */
const SHARED_MS = 50
/** After a file read of at least this size, the reader pauses for REST_MS if other clients are active. */
const LONG_READ_BYTES = 512 * 1024
const REST_MS = 1

let lastConnection = 0
let wasBulk = false
let sharedMs = Number.NEGATIVE_INFINITY

/**
 * Returns whether several connections have been active recently, so that a large read or write could delay another
 * client.
 */
export const isShared = (): boolean => performance.now() - sharedMs <= SHARED_MS

/**
 * Notes that data has arrived on a connection. `isShared` uses these calls to tell whether several clients are active.
 *
 * @param connection a number that identifies the connection
 * @param isBulk true if the last response on this connection was large
 */
export function noteReceived(connection: number, isBulk: boolean): void {
  // Data from two different connections means that several clients are active. Make an exception if both connections
  // get large responses: splitting a large response only helps clients that wait for small ones.
  if (connection !== lastConnection && !(isBulk && wasBulk)) sharedMs = performance.now()
  lastConnection = connection
  wasBulk = isBulk
}

/**
 * Returns the size limit for the next piece of a large read or write. The limit grows with `waitedMs`, the time since
 * the previous piece, so that a busy event loop does not reduce throughput.
 */
export const stepBytesAlways = (waitedMs: number): number =>
  Math.max(MIN_STEP_BYTES, Math.floor(waitedMs * BYTES_PER_MS))

/**
 * Returns how many bytes the next step of a large read or write may copy. The limit grows with `waitedMs`, the time
 * since the previous step. There is no limit while only one client is active, because a long step then delays nobody.
 */
export const stepBytes = (waitedMs: number): number =>
  isShared() ? stepBytesAlways(waitedMs) : Number.POSITIVE_INFINITY

/**
 * Calls `next` after a read from a file. If the read was large and other clients are active, it pauses briefly first.
 * Without the pause, one fast consumer could use up the CPU quota of a container or virtual machine. The whole process
 * would then be suspended until the next quota period, and the other clients would have to wait.
 */
export function afterRead(bytes: number, next: () => void): void {
  if (bytes >= LONG_READ_BYTES && isShared()) setTimeout(next, REST_MS)
  else next()
}
