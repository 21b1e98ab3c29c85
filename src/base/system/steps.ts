/**
 * This file decides how large file reads and socket writes are split into smaller steps. Copying 1 MiB takes up to a
 * millisecond, several times as long as handling a small request. So large copies are split while other clients are
 * active.
 */

export const MIN_STEP_BYTES = 64 * 1024
/**
 * A large read or write is split into steps. A step may copy this many bytes for each millisecond that has passed since
 * the previous step. Memory is copied faster than this rate, so a step takes less time than has passed since the
 * previous step.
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
 * Notes that a connection has received data. `connection` is a number that identifies it.
 *
 * @param isBulk true if the last write to this connection was large. A client that receives large responses has to
 *   wait for its own large copies anyway, so the copies for other clients are not split for its sake.
 */
export function noteReceived(connection: number, isBulk: boolean): void {
  if (connection !== lastConnection && !(isBulk && wasBulk)) sharedMs = performance.now()
  lastConnection = connection
  wasBulk = isBulk
}

/**
 * Large reads and writes are split into steps. This function returns how many bytes the next step may copy. The limit
 * grows with the time since the previous step, so that consumers and followers keep up when producers keep the event
 * loop busy.
 */
export const stepBytesAlways = (waitedMs: number): number =>
  Math.max(MIN_STEP_BYTES, Math.floor(waitedMs * BYTES_PER_MS))

/**
 * Returns the same limit as `stepBytesAlways` while a large copy could delay another connection, and Infinity
 * otherwise.
 */
export const stepBytes = (waitedMs: number): number =>
  isShared() ? stepBytesAlways(waitedMs) : Number.POSITIVE_INFINITY

/**
 * Calls `next` after a read from a file, with a short pause first if the read was large and other clients are active.
 * Without the pause, one consumer would keep the event loop, a thread and the disk driver busy. This load can exhaust
 * the CPU quota of a container or virtual machine. The whole process is then suspended until the next quota period.
 */
export function afterRead(bytes: number, next: () => void): void {
  if (bytes >= LONG_READ_BYTES && isShared()) setTimeout(next, REST_MS)
  else next()
}
