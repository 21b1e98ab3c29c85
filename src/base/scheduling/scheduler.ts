import type { Timer, Timers } from '../time.ts'

const NEVER: Timer = { cancel: () => {} }

/**
 * Repeats tasks, pauses, and limits waits, until `stop` ends all of that. A task that is already running is not
 * interrupted.
 */
export class Scheduler {
  readonly #timers: Timers
  readonly #stopError: (() => Error) | undefined
  /** What `stop` calls: one function for each pending task or wait. */
  readonly #pending = new Set<() => void>()
  #isStopped = false

  /** @param stopError makes the waits reject after `stop`. Without it, they resolve as if their time were over. */
  constructor(timers: Timers, stopError?: () => Error) {
    this.#timers = timers
    this.#stopError = stopError
  }

  get isStopped(): boolean {
    return this.#isStopped
  }

  after(delayMs: number, task: () => void): Timer {
    if (this.#isStopped) return NEVER
    const cancel = (): void => {
      this.#pending.delete(cancel)
      timer.cancel()
    }
    const timer = this.#timers.after(delayMs, () => {
      this.#pending.delete(cancel)
      task()
    })
    this.#pending.add(cancel)
    return { cancel }
  }

  /** Runs `task` every `intervalMs`. Does nothing if the interval is zero or negative. */
  every(intervalMs: number, task: () => void): Timer {
    if (intervalMs <= 0) return NEVER
    let isCancelled = false
    const run = (): void => {
      task()
      if (!isCancelled) timer = this.after(intervalMs, run)
    }
    let timer = this.after(intervalMs, run)
    return {
      cancel: () => {
        isCancelled = true
        timer.cancel()
      },
    }
  }

  /**
   * Runs `task` repeatedly, and waits `intervalMs` after each run. Does nothing if the interval is zero or negative.
   *
   * @param task resolves to true if it has more work, in which case it is run again at once. It must not reject.
   */
  everyAsync(intervalMs: number, task: () => Promise<unknown>, delayMs = intervalMs): void {
    if (intervalMs <= 0) return
    this.after(delayMs, async () => {
      const hasMore = (await task()) === true
      this.everyAsync(intervalMs, task, hasMore ? 0 : intervalMs)
    })
  }

  pause(delayMs: number): Promise<void> {
    return this.#wait<void>(delayMs)
  }

  /** Resolves with undefined if `work` takes longer. The work then goes on. */
  atMost<T>(timeoutMs: number, work: Promise<T>): Promise<T | undefined> {
    return this.#wait(timeoutMs, work)
  }

  stop(): void {
    this.#isStopped = true
    for (const end of this.#pending) end()
  }

  #wait<T>(timeoutMs: number, work?: Promise<T>): Promise<T | undefined> {
    return new Promise((resolve, reject) => {
      const end = (): void => {
        timer.cancel()
        this.#pending.delete(end)
        if (this.#isStopped && this.#stopError) reject(this.#stopError())
        else resolve(undefined)
      }
      const timer = this.#timers.after(Math.max(0, Math.ceil(timeoutMs)), end)
      this.#pending.add(end)
      void work?.then(resolve, reject).then(end)
      if (this.#isStopped) end()
    })
  }
}
