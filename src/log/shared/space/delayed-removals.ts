import type { Timer, Timers } from '../../../base/time.ts'

/** The deleted segments and logs whose files wait for `file.delete.delay.ms`. */
export class DelayedRemovals {
  readonly #timers: Timers
  readonly #waiting = new Map<() => void, Timer>()

  constructor(timers: Timers) {
    this.#timers = timers
  }

  add(delayMs: number, remove: () => void): void {
    const timer = this.#timers.after(delayMs, () => this.#waiting.delete(remove) && remove())
    this.#waiting.set(remove, timer)
  }

  /** Ends all delays, because the space is needed. */
  runNow(): void {
    const removals = [...this.#waiting.keys()]
    this.cancel()
    for (const remove of removals) remove()
  }

  /** Leaves the files to the next start. */
  cancel(): void {
    for (const timer of this.#waiting.values()) timer.cancel()
    this.#waiting.clear()
  }
}
