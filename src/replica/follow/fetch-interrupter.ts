import type { Timer, Timers } from '../../base/time.ts'

/**
 * When a follower starts to replicate another partition, it aborts its pending Fetch request to send one that includes
 * the partition. It first waits this long, since a leader that has records usually answers within this time.
 */
const ANSWER_MS = 50

/**
 * Aborts a follower's long-polling Fetch request when a new partition must be fetched from the same leader. Otherwise
 * writes to that partition with acks=all would wait for up to replica.fetch.wait.max.ms.
 */
export class FetchInterrupter {
  readonly #timers: Timers
  readonly #interrupt: () => void
  #timer: Timer | undefined
  #mayInterrupt = false
  #isInterrupted = false

  /** Creates an interrupter that calls `interrupt` to abort the Fetch request in flight. */
  constructor(timers: Timers, interrupt: () => void) {
    this.#timers = timers
    this.#interrupt = interrupt
  }

  /** Whether the latest Fetch request was aborted by this interrupter. */
  get isInterrupted(): boolean {
    return this.#isInterrupted
  }

  /**
   * Called when a Fetch request is sent. `mayWait` says whether the leader may hold it to wait for records; only such a
   * request is ever interrupted.
   */
  fetchStarted(mayWait: boolean): void {
    this.#mayInterrupt = mayWait
    this.#isInterrupted = false
  }

  fetchEnded(): void {
    this.#mayInterrupt = false
    this.#timer?.cancel()
    this.#timer = undefined
  }

  partitionAdded(): void {
    if (!this.#mayInterrupt) return
    this.#timer ??= this.#timers.after(ANSWER_MS, () => {
      this.#isInterrupted = true
      this.#interrupt()
    })
  }
}
