import type { Clock, Timer, Timers } from '../time.ts'

export const systemClock: Clock = {
  wallMs: () => Date.now(),
  monotonicMs: () => performance.now(),
}

/** Longest delay of setTimeout; a longer one would fire at once. */
const MAX_DELAY_MS = 2 ** 31 - 1

class SystemTimer implements Timer {
  #handle: NodeJS.Timeout | undefined
  #leftMs: number
  readonly #task: () => void

  constructor(delayMs: number, task: () => void) {
    this.#leftMs = delayMs
    this.#task = task
    this.#arm()
  }

  #arm(): void {
    const stepMs = Math.min(this.#leftMs, MAX_DELAY_MS)
    this.#leftMs -= stepMs
    this.#handle = setTimeout(() => {
      if (this.#leftMs > 0) this.#arm()
      else this.#task()
    }, stepMs)
    this.#handle.unref()
  }

  cancel(): void {
    clearTimeout(this.#handle)
  }
}

/**
 * Implements `Timers` with Node's timers. All tasks that are passed to `soon` in one iteration of the event loop share
 * one setImmediate. If one of these tasks calls `soon`, the new task runs in the next iteration, after new input has
 * been read.
 */
class SystemTimers implements Timers {
  #soon: (() => void)[] = []

  after(delayMs: number, task: () => void): Timer {
    return new SystemTimer(delayMs, task)
  }

  soon(task: () => void): void {
    if (this.#soon.push(task) === 1) setImmediate(this.#runSoon)
  }

  readonly #runSoon = (): void => {
    const tasks = this.#soon
    this.#soon = []
    let done = 0
    try {
      while (done < tasks.length) tasks[done++]!()
    } finally {
      // If a task has thrown, the remaining tasks are scheduled again. They must still run if an uncaughtException
      // handler keeps the process alive.
      if (done < tasks.length) for (const task of tasks.slice(done)) this.soon(task)
    }
  }
}

export const systemTimers: Timers = new SystemTimers()

/**
 * Resolves when the event loop next runs its setImmediate callbacks. All promise callbacks that are pending now have
 * run by then.
 */
export function loopTurn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve))
}

/**
 * Waits until the microtask queue is empty, without letting I/O or timers run. Call it only from a microtask, such as
 * after an `await`. Anywhere else, the `process.nextTick` that it uses would fire before the microtasks.
 */
export function reactionsDone(): Promise<void> {
  return new Promise((resolve) => process.nextTick(resolve))
}
