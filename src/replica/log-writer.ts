import { DiskError } from '../base/disk.ts'
import type { Timers } from '../base/time.ts'
import { takeMark } from '../log/changes.ts'
import type { Partition } from './partition.ts'

/**
 * Collects the appends made during one turn of the event loop, and then writes to each log once, so that many requests
 * share one system call. Responses are sent only after that write, so every acknowledged record has reached the
 * operating system.
 */
export class LogWriter {
  readonly #timers: Timers
  readonly #onWritten: (partition: Partition, highWatermarkMoved: boolean) => void
  readonly #onFailure: (partition: Partition, error: DiskError) => void
  #dirty = new Set<Partition>()

  constructor(options: {
    timers: Timers
    onWritten: (partition: Partition, highWatermarkMoved: boolean) => void
    onFailure: (partition: Partition, error: DiskError) => void
  }) {
    this.#timers = options.timers
    this.#onWritten = options.onWritten
    this.#onFailure = options.onFailure
  }

  /** Schedules a write of the partition's log. */
  add(partition: Partition): void {
    if (this.#dirty.size === 0) this.#timers.soon(() => this.flush())
    this.#dirty.add(partition)
  }

  /**
   * Writes all pending appends to their log files, and notifies the requests that wait for them. Where an fsync is
   * required, the fsync and the notification follow in the background.
   */
  flush(): void {
    const dirty = this.#dirty
    if (dirty.size === 0) return
    this.#dirty = new Set()
    for (const partition of dirty) this.#write(partition)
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
