import type { LogWriter } from '../log-writer.ts'
import type { Partition, WriteWaiter } from '../partition.ts'

/** Waits until the appends to several partitions are written or have failed. */
export class WriteBarrier implements WriteWaiter {
  readonly #writer: LogWriter
  #open = 0
  #resolve: (() => void) | undefined

  constructor(writer: LogWriter) {
    this.#writer = writer
  }

  add(partition: Partition): void {
    this.#open += 1
    partition.whenWritten(this)
    this.#writer.add(partition)
  }

  /**
   * Resolves when all added writes have finished or failed. Call this method only once, in the same turn of the event
   * loop as the last call to `add`.
   */
  wait(): Promise<void> {
    if (this.#open === 0) return Promise.resolve()
    return new Promise((resolve) => {
      this.#resolve = resolve
    })
  }

  written(): void {
    this.#open -= 1
    if (this.#open === 0) this.#resolve?.()
  }

  failed(): void {
    this.written()
  }
}
