import type { Timers } from '../../../base/time.ts'

/**
 * The pauses between the attempts to send a request to another broker. They add up to about 16 s, which is long enough
 * for the session of a failed broker to expire and for a new leader to be elected.
 */
const PAUSES_MS = [10, 30, 100, 200, 300, 500, 1000, 1000, 1000, 2000, 2000, 2000, 3000, 3000]

/** Retries requests to other brokers, with growing pauses. When this broker stops, the retries end. */
export class Retries {
  readonly #timers: Timers
  /**
   * One wake-up function for each request that is waiting to be retried. Calling the function ends that request's wait
   * early.
   */
  readonly #pauses = new Set<() => void>()
  #isClosed = false

  constructor(timers: Timers) {
    this.#timers = timers
  }

  /** Repeats `attempt` with pauses while its result is worth retrying, and returns the last result. */
  async run<T>(attempt: () => Promise<T>, isWorthRetrying: (result: T) => boolean): Promise<T> {
    let result = await attempt()
    for (const pauseMs of PAUSES_MS) {
      if (this.#isClosed || !isWorthRetrying(result)) break
      await this.#pause(pauseMs)
      if (!this.#isClosed) result = await attempt()
    }
    return result
  }

  close(): void {
    this.#isClosed = true
    for (const end of this.#pauses) end()
  }

  #pause(pauseMs: number): Promise<void> {
    return new Promise((resolve) => {
      const end = () => {
        timer.cancel()
        this.#pauses.delete(end)
        resolve()
      }
      const timer = this.#timers.after(pauseMs, end)
      this.#pauses.add(end)
    })
  }
}
