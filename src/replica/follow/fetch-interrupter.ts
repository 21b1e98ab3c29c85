import type { Timer, Timers } from '../../base/time.ts'

/**
 * To start replicating a new partition, a follower aborts its pending Fetch and sends a new one. Before aborting, the
 * follower waits this long for the response, which is usually enough if the leader has records to send.
 */
const ANSWER_MS = 50

/**
 * Aborts a follower's long-polling Fetch request when a new partition must be fetched from the same leader. Otherwise,
 * an acks=all write to the new partition would be delayed by up to replica.fetch.wait.max.ms.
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
   * Called when a Fetch request is sent. `mayWait` is true for a long poll, which the leader may hold until records
   * arrive. Only long polls are interrupted.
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
