import { pushBounded } from './bounded.ts'
import type { Clock, Timer, Timers } from './time.ts'

/** While a timer is pending, the clock is read at least this often. */
const TICK_MS = 500
/** A longer gap between two readings is a standstill. The broker's own work reads the clock all the time. */
const STANDSTILL_MS = 1000
/** This much of a standstill counts, so that timers still fire in a process that hardly gets to run. */
const COUNTED_MS = 100
const MAX_STANDSTILLS = 1000

interface Standstill {
  /** The wall-clock time at which it was noticed. */
  readonly endMs: number
  readonly durationMs: number
}

/**
 * A monotonic clock and timers that leave out the time in which this process stood still: at a breakpoint, after
 * SIGSTOP, or on a sleeping laptop (ADR 32). The wall clock is the real one.
 */
export class RunningTime implements Clock, Timers {
  readonly #clock: Clock
  readonly #timers: Timers
  readonly #standstills: Standstill[] = []
  #readMs = 0
  #leftOutMs = 0
  /** How far the wall clock was ahead of the monotonic one at the last tick. */
  #wallAheadMs: number
  #pendingTimers = 0
  #tick: Timer | undefined

  constructor({ clock, timers }: { readonly clock: Clock; readonly timers: Timers }) {
    this.#clock = clock
    this.#timers = timers
    this.#wallAheadMs = clock.wallMs() - clock.monotonicMs()
  }

  wallMs(): number {
    return this.#clock.wallMs()
  }

  monotonicMs(): number {
    const realMs = this.#clock.monotonicMs()
    const gapMs = realMs - this.#readMs
    this.#readMs = realMs
    if (gapMs > STANDSTILL_MS && this.#pendingTimers > 0) this.#leftOutMs += gapMs - COUNTED_MS
    return realMs - this.#leftOutMs
  }

  standstillSince(wallMs: number): number {
    this.#noteStandstill()
    return this.#standstills.reduce(
      (sum, { endMs, durationMs }) => sum + Math.max(0, Math.min(durationMs, endMs - wallMs)),
      0,
    )
  }

  after(delayMs: number, task: () => void): Timer {
    const dueMs = this.monotonicMs() + delayMs
    let leftOutMs = this.#leftOutMs
    const fire = () => {
      const leftMs = dueMs - this.monotonicMs()
      if (leftOutMs !== this.#leftOutMs && leftMs > 0) {
        leftOutMs = this.#leftOutMs
        timer = this.#timers.after(leftMs, fire)
      } else {
        cancel()
        task()
      }
    }
    const cancel = () => {
      if (timer === undefined) return
      timer.cancel()
      timer = undefined
      if (--this.#pendingTimers === 0) this.#tick?.cancel()
    }
    let timer: Timer | undefined = this.#timers.after(delayMs, fire)
    if (this.#pendingTimers++ === 0) this.#tickLater()
    return { cancel }
  }

  soon(task: () => void): void {
    this.#timers.soon(task)
  }

  #tickLater(): void {
    this.#tick = this.#timers.after(TICK_MS, () => {
      this.#noteStandstill()
      this.#tickLater()
    })
  }

  /** Compares with the wall clock, because the monotonic clock of Linux stops by itself while the machine sleeps. */
  #noteStandstill(): void {
    const endMs = this.wallMs()
    const aheadMs = endMs - this.monotonicMs()
    const durationMs = aheadMs - this.#wallAheadMs
    this.#wallAheadMs = aheadMs
    if (durationMs > TICK_MS) pushBounded(this.#standstills, { endMs, durationMs }, MAX_STANDSTILLS)
  }
}
