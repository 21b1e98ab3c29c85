import { MIB } from '../base/byte-size.ts'
import { DiskError } from '../base/disk.ts'
import { endOfTurn, type Timers } from '../base/time.ts'
import { takeMark } from '../log/changes.ts'
import type { Partition } from './partition.ts'

/** Writing this much blocks the event loop for about a millisecond. */
export const LARGE_WRITE_BYTES: number = 2 * MIB

/**
 * Collects the appends made during one turn of the event loop, and then writes to each log once, so that many requests
 * share one system call. Responses are sent only after that write, so every acknowledged record has reached the
 * operating system. Large writes take turns, so that a small one does not wait for all of them.
 */
export class LogWriter {
  readonly #timers: Timers
  readonly #onWritten: (partition: Partition, highWatermarkMoved: boolean) => void
  readonly #onFailure: (partition: Partition, error: DiskError) => void
  /** The unwritten bytes of each log, in the order of their first appends. */
  #dirty = new Map<Partition, number>()
  #isScheduled = false
  #hasLargeWaited = false

  constructor(options: {
    timers: Timers
    onWritten: (partition: Partition, highWatermarkMoved: boolean) => void
    onFailure: (partition: Partition, error: DiskError) => void
  }) {
    this.#timers = options.timers
    this.#onWritten = options.onWritten
    this.#onFailure = options.onFailure
  }

  /** Schedules a write of the partition's log. @param bytes what a producer has just appended */
  add(partition: Partition, bytes = 0): void {
    this.#dirty.set(partition, (this.#dirty.get(partition) ?? 0) + bytes)
    this.#schedule()
  }

  #schedule(): void {
    if (this.#isScheduled || this.#dirty.size === 0) return
    this.#isScheduled = true
    this.#timers.soon(this.#endTurn)
  }

  /** Does all small writes, and the oldest large one. That waits one turn for the responses to the small ones. */
  readonly #endTurn = (): void => {
    const due: Partition[] = []
    let large: Partition | undefined
    for (const [partition, bytes] of this.#dirty) {
      if (bytes < LARGE_WRITE_BYTES) due.push(partition)
      else large ??= partition
    }
    this.#hasLargeWaited = large !== undefined && due.length > 0 && !this.#hasLargeWaited
    if (large !== undefined && !this.#hasLargeWaited) due.push(large)
    for (const partition of due) this.#dirty.delete(partition)
    this.#isScheduled = false
    this.#schedule()
    for (const partition of due) this.#write(partition)
  }

  /** Whether a write may be more than a turn away. */
  get needsDrain(): boolean {
    return this.#dirty.values().some((bytes) => bytes >= LARGE_WRITE_BYTES)
  }

  /** Does all writes now, and resolves when their responses have had a turn to be sent. */
  async drain(): Promise<void> {
    this.flush()
    await endOfTurn(this.#timers)
  }

  /**
   * Writes all pending appends to their log files, and notifies the requests that wait for them. Where an fsync is
   * required, the fsync and the notification follow in the background.
   */
  flush(): void {
    const dirty = this.#dirty
    if (dirty.size === 0) return
    this.#dirty = new Map()
    for (const partition of dirty.keys()) this.#write(partition)
  }

  #write(partition: Partition): void {
    if (partition.state === 'offline' || partition.state === 'deleted') return
    const { log } = partition
    const end = log.logEndOffset
    const waiters = partition.takeWriteWaiters()
    const mark = takeMark()
    const written = () => {
      // Tell the partition that its records below the offset `end` are written. Skip this if the log has been truncated
      // since the write began, because `end` is then outdated.
      const moved = !partition.log.wasCutSince(mark) && partition.written(end)
      for (const waiter of waiters) waiter.written(partition)
      this.#onWritten(partition, moved)
    }
    const failed = (error: unknown) => {
      if (!(error instanceof DiskError)) throw error
      // A failed write is harmless if the replica has since moved to another log directory, because the log in the new
      // directory has all records.
      if (partition.log !== log && partition.log.failure === undefined) {
        written()
        return
      }
      for (const waiter of waiters) waiter.failed(partition)
      // Deleting a replica removes its files, which can make a running fsync fail. Such an error does not mean that the
      // log directory has failed.
      if (partition.state === 'deleted') return
      this.#onFailure(partition, error)
    }
    let syncing: void | Promise<void>
    try {
      syncing = log.write()
    } catch (error) {
      failed(error)
      return
    }
    if (syncing === undefined) written()
    // An error other than DiskError is deliberately left as an unhandled rejection, so that the process stops.
    else syncing.then(written, failed)
  }
}
