import type { Timers } from '../../src/base/time.ts'

/**
 * Runs the timer, network and disk callbacks of a simulated node. While the node's process is paused, the callbacks are
 * queued in order instead.
 */
export class PausableCalls {
  readonly #timers: Timers
  readonly #onRun: () => void
  #queued: (() => void)[] | undefined
  #isHalted = false

  constructor(timers: Timers, onRun: () => void) {
    this.#timers = timers
    this.#onRun = onRun
  }

  get isPaused(): boolean {
    return this.#queued !== undefined && !this.#isHalted
  }

  run(call: () => void): void {
    if (this.#queued !== undefined) {
      this.#queued.push(call)
      return
    }
    this.#onRun()
    call()
  }

  pause(): void {
    this.#queued ??= []
  }

  /**
   * True if the simulated process crashed while one of its callbacks was running. The simulator cannot interrupt the
   * callback, so anything that the callback sends after the crash must be dropped.
   */
  get isHalted(): boolean {
    return this.#isHalted
  }

  /**
   * Crashes the simulated process while one of its callbacks is running. No further callbacks will run. JavaScript
   * cannot abort the running callback, so the simulator must ignore its remaining effects.
   */
  halt(): void {
    this.#isHalted = true
    this.pause()
  }

  resume(): void {
    const queued = this.#queued ?? []
    this.#queued = undefined
    for (const call of queued) this.#timers.soon(() => this.run(call))
  }

  /** Drops the queued callbacks. It is called when a paused process is killed. */
  discard(): void {
    this.#isHalted = false
    this.#queued = undefined
  }
}
