/**
 * This file decides how large file reads and socket writes are split into smaller steps. Copying 1 MiB takes up to a
 * millisecond, several times as long as handling a small request. So large copies are split while other clients are
 * active.
 */

export const MIN_STEP_BYTES = 64 * 1024
/**
 * A large read or write is split into steps, with other work in between. A step may copy this many bytes for each
 * millisecond that it has had to wait. The rate is lower than the speed of a memory copy, so that the steps take less
 * of the time than the other work does.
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
 * Detects whether several clients are active. Call this function whenever data arrives on a connection.
 *
 * @param connection a number that identifies the connection
 * @param isBulk true if the last response on this connection was large
 */
export function noteReceived(connection: number, isBulk: boolean): void {
  // Data from two different connections in a row means that several clients are active, so large responses should be
  // sent in pieces. The exception is if both clients receive large responses, because neither would gain from it.
  if (connection !== lastConnection && !(isBulk && wasBulk)) sharedMs = performance.now()
  lastConnection = connection
  wasBulk = isBulk
}

/**
 * Returns how many bytes the next step of a large read or write may copy, `waitedMs` after the previous step. When
 * producers keep the event loop busy, steps run less often. Each step may then copy more, so that consumers and
 * followers still keep up. "Always" means that the limit applies even if no other client is active.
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
