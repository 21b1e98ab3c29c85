import type { Timer, Timers } from '../time.ts'

/**
 * Runs tasks after a delay, either once or periodically. `stop` cancels all future runs, but does not interrupt a task
 * that is already running.
 */
export class PeriodicTasks {
  readonly #timers: Timers
  readonly #scheduled = new Set<{ timer: Timer | undefined }>()
  #isStopped = false

  constructor(timers: Timers) {
    this.#timers = timers
  }

  get isStopped(): boolean {
    return this.#isStopped
  }

  /** Runs `task` every `intervalMs`. Does nothing if the interval is zero or negative. */
  every(intervalMs: number, task: () => void): void {
    if (intervalMs <= 0) return
    this.after(intervalMs, () => {
      task()
      this.every(intervalMs, task)
    })
  }

  /**
   * Runs `task` repeatedly, and waits `intervalMs` after each run. Does nothing if the interval is zero or negative.
   *
   * @param task resolves to true if it has more work, in which case it is run again at once. It must not reject.
   */
  everyAsync(intervalMs: number, task: () => Promise<boolean>, delayMs = intervalMs): void {
    if (intervalMs <= 0) return
    this.after(delayMs, async () => {
      const hasMore = await task()
      this.everyAsync(intervalMs, task, hasMore ? 0 : intervalMs)
    })
  }

  after(delayMs: number, task: () => void): void {
    if (this.#isStopped) return
    const entry: { timer: Timer | undefined } = { timer: undefined }
    this.#scheduled.add(entry)
    entry.timer = this.#timers.after(delayMs, () => {
      this.#scheduled.delete(entry)
      task()
    })
  }

  stop(): void {
    this.#isStopped = true
    for (const { timer } of this.#scheduled) timer?.cancel()
    this.#scheduled.clear()
  }
}
