import { Scheduler } from '../../../base/scheduling/scheduler.ts'
import type { Timers } from '../../../base/time.ts'

/**
 * The pauses between the attempts to send a request to another broker. They add up to about 16 s, which is long enough
 * for the session of a failed broker to expire and for a new leader to be elected.
 */
const PAUSES_MS = [10, 30, 100, 200, 300, 500, 1000, 1000, 1000, 2000, 2000, 2000, 3000, 3000]

/** Retries requests to other brokers, with growing pauses. When this broker stops, the retries end. */
export class Retries {
  readonly #scheduler: Scheduler

  constructor(timers: Timers) {
    this.#scheduler = new Scheduler(timers)
  }

  /** Repeats `attempt` with pauses while its result is worth retrying, and returns the last result. */
  async run<T>(attempt: () => Promise<T>, isWorthRetrying: (result: T) => boolean): Promise<T> {
    let result = await attempt()
    for (const pauseMs of PAUSES_MS) {
      if (this.#scheduler.isStopped || !isWorthRetrying(result)) break
      await this.#scheduler.pause(pauseMs)
      if (!this.#scheduler.isStopped) result = await attempt()
    }
    return result
  }

  close(): void {
    this.#scheduler.stop()
  }
}
