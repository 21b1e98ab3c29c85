import type { Clock, Timer, Timers } from '../../src/base/time.ts'
import type { ManualTime } from '../../src/testing/manual-time.ts'
import type { SeededRandom } from '../../src/testing/seeded-random.ts'

export type ProcessTime = Timers & Pick<Clock, 'monotonicMs'>

/** Most work ends a slice of 2 ms, and some ends one of 10 ms. */
const WORK_MS = [0.2, 2.1, 2.1, 10.1]
/** Work takes no more time while the clock is this far ahead, so that a process keeps up with its input. */
const MAX_LEAD_MS = 25

/**
 * The time of a process whose code takes time. Simulated time stands still within a call, so the process's clock runs
 * ahead of it when it is read. The next turn of the event loop begins when the others have caught up, and their input
 * arrives before it.
 */
export class BusyTime implements ProcessTime {
  readonly #time: ManualTime
  readonly #random: SeededRandom
  readonly #workOdds: number
  readonly #nextTurn: (() => void)[] = []
  #busyUntilMs = 0

  constructor(time: ManualTime, random: SeededRandom, workOdds: number) {
    this.#time = time
    this.#random = random
    this.#workOdds = workOdds
  }

  get #leadMs(): number {
    return Math.max(0, this.#busyUntilMs - this.#time.monotonicMs())
  }

  monotonicMs(): number {
    this.#busyUntilMs = Math.max(this.#busyUntilMs, this.#time.monotonicMs())
    if (this.#random.below(this.#workOdds) === 0) this.spend(this.#random.pick(WORK_MS))
    return this.#busyUntilMs
  }

  spend(ms: number): void {
    if (this.#leadMs < MAX_LEAD_MS) this.#busyUntilMs = Math.max(this.#busyUntilMs, this.#time.monotonicMs()) + ms
  }

  after(delayMs: number, task: () => void): Timer {
    return this.#time.after(this.#leadMs + delayMs, task)
  }

  soon(task: () => void): void {
    if (this.#nextTurn.push(task) > 1) return
    this.#time.soon(() => (this.#leadMs > 0 ? this.after(0, this.#turn) : this.#turn()))
  }

  readonly #turn = (): void => {
    for (const task of this.#nextTurn.splice(0)) task()
  }
}
