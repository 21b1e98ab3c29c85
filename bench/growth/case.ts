import { setImmediate as nextTurn } from 'node:timers/promises'

/**
 * A benchmark case that checks how an operation's cost grows with the size of the input. The cost is measured at size
 * `n` and at ten times that size.
 */
export interface GrowthCase {
  readonly n: number
  /**
   * The limit that the benchmark case must meet when its input grows tenfold. `ratio` is the largest factor by which
   * the cost may grow. `stallMs` is the longest that the event loop may be blocked at a time.
   */
  readonly limit: { ratio: number } | { stallMs: number }
  /**
   * Whether to warm up V8 first, with an unmeasured run on the large input. Otherwise JIT compilation inflates the time
   * for the small input, and the code seems to scale better than it does.
   */
  readonly warmsUp?: boolean
  /** Runs the measured operation on an input of size `n`, and returns its cost in milliseconds. */
  measure(n: number): Promise<number>
}

/** Returns the CPU time that this process uses during `work`. Unlike wall time, it is reliable on a busy machine. */
export async function cpuMs(work: () => unknown): Promise<number> {
  const start = process.cpuUsage()
  await work()
  const { user, system } = process.cpuUsage(start)
  return (user + system) / 1000
}

/** Returns the longest time for which the event loop was blocked during `work`. */
export async function longestStallMs(work: () => Promise<void>): Promise<number> {
  let [longestMs, lastMs] = [0, performance.now()]
  const note = () => {
    longestMs = Math.max(longestMs, performance.now() - lastMs)
    lastMs = performance.now()
  }
  const noting = setInterval(note, 1)
  await work()
  await nextTurn()
  note()
  clearInterval(noting)
  return longestMs
}
