import type { Timers } from '../base/time.ts'
import { pause } from '../base/time.ts'
import type { WaitOptions } from './controls.ts'

/** The error with which a wait, such as `waitForMessages`, rejects when it reaches its time limit. */
export class WaitTimeout extends Error {
  override readonly name = 'WaitTimeout'
}

/** Refuses unknown options, so that a misspelt one is not ignored. */
export function checkOptionNames(options: object, known: readonly string[]): void {
  const unknown = Object.keys(options).find((name) => !known.includes(name))
  if (unknown !== undefined) throw new TypeError(`there is no option ${unknown}: ${known.join(', ')}`)
}

export const DEFAULT_TIMEOUT_MS = 10_000
/**
 * A warning is logged when a call such as `waitForMessages` has been waiting this long, unless the call sets its own
 * `timeoutMs`. The value is below the 5-second default test timeout of Vitest and Jest, so the warning appears before
 * the test is ended.
 */
const REPORT_AFTER_MS = 4000
const LOOK_AGAIN_MS = 5

/**
 * A callback that supplies the text for a warning or an error when a call such as `waitForMessages` is still waiting.
 * The callback returns a description of the current state. It may also return the reason why the awaited state has not
 * been reached.
 */
type Progress = () => string | readonly [state: string, cause: string | undefined]

interface PendingWait {
  report(): void
  abort(): void
}

/**
 * Tracks a test's pending waits, such as calls of `waitForMessages`. The test runner's timeout can end a test before a
 * wait rejects, and then the runner does not show what the test was waiting for. This class therefore logs a warning
 * when a wait takes long, or when a wait is still pending as the broker is reset or stopped.
 */
export class Waits {
  readonly #timers: Timers
  readonly #report: (text: string) => void
  readonly #pending = new Set<PendingWait>()

  /**
   * The `report` callback logs a warning that a call such as `waitForMessages` is taking long, or is still waiting when
   * the broker is reset or stopped. Each call is reported at most once.
   */
  constructor(timers: Timers, report: (text: string) => void) {
    this.#timers = timers
    this.#report = report
  }

  /** Calls `look` until it returns a value. Rejects with WaitTimeout, by default after 10 seconds. */
  async until<T>(look: () => T | undefined | Promise<T | undefined>, progress: Progress, options: WaitOptions = {}) {
    let hasEnded = false
    const poll = async (): Promise<T> => {
      for (;;) {
        const found = await look()
        if (found !== undefined || hasEnded) return found as T
        await pause(this.#timers, LOOK_AGAIN_MS)
      }
    }
    // The condition is always checked once, however short the time limit is.
    const first = await look()
    if (first !== undefined) return first as T
    try {
      return await this.for(poll(), progress, options, DEFAULT_TIMEOUT_MS)
    } finally {
      hasEnded = true
    }
  }

  /** Resolves when a condition holds, or at the latest after `limitMs`. It does not reject on a timeout. */
  async atMost(limitMs: number, holds: () => boolean): Promise<void> {
    for (let waitedMs = 0; waitedMs < limitMs && !holds(); waitedMs += LOOK_AGAIN_MS)
      await pause(this.#timers, LOOK_AGAIN_MS)
  }

  /**
   * Returns the outcome of `result`, but rejects if the time limit expires or the broker stops before `result` settles.
   */
  for<T>(result: Promise<T>, progress: Progress, options: WaitOptions, defaultMs = Infinity): Promise<T> {
    const { timeoutMs = defaultMs } = options
    const describe = (when: string) => {
      const [state, cause] = [progress()].flat()
      return `${state}${when}${cause === undefined ? '' : `: ${cause}`}`
    }
    return new Promise<T>((resolve, reject) => {
      let isReported = false
      const wait: PendingWait = {
        report: () => {
          if (!isReported) this.#report(describe(''))
          isReported = true
        },
        abort: () => end(reject)(new Error(describe(' at the stop of the broker'))),
      }
      const timeOut = () => end(reject)(new WaitTimeout(describe(` after ${timeoutMs} ms`)))
      const timers = [this.#timers.after(timeoutMs, timeOut)]
      if (options.timeoutMs === undefined) timers.push(this.#timers.after(REPORT_AFTER_MS, wait.report))
      const end =
        <Outcome>(settle: (outcome: Outcome) => void) =>
        (outcome: Outcome) => {
          this.#pending.delete(wait)
          for (const timer of timers) timer.cancel()
          settle(outcome)
        }
      this.#pending.add(wait)
      result.then(end(resolve), end(reject))
      if (!(timeoutMs >= 0))
        end(reject)(new RangeError(`timeoutMs must be a number of milliseconds, 0 or more, got ${timeoutMs}`))
    })
  }

  reportPending(): void {
    for (const wait of this.#pending) wait.report()
  }

  /** Rejects all pending calls that wait for a condition, such as `waitForMessages`. */
  abort(): void {
    for (const wait of this.#pending) wait.abort()
  }
}
