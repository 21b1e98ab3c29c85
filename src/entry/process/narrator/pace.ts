/** The share of one core that a task may use in the long run. */
const SHARE = 0.004
/** What it may use beyond that, so that the first, slow runs delay no line. */
const CREDIT_MS = 400
const MAX_WAIT_MS = 120_000

/** Spaces the runs of a task by their cost. The cost includes what the broker does meanwhile, so load slows the pace. */
export class CpuPace {
  /** The time at which the cost of all runs is made up for. */
  #evenMs = 0
  readonly #share: number

  constructor(share = SHARE) {
    this.#share = share
  }

  /** The earliest time of the next run, on the scale of `performance.now()`. */
  get dueMs(): number {
    return this.#evenMs - CREDIT_MS / this.#share
  }

  async run<Result>(task: () => Promise<Result>): Promise<Result> {
    const before = process.cpuUsage()
    try {
      return await task()
    } finally {
      const { user, system } = process.cpuUsage(before)
      const nowMs = performance.now()
      const evenMs = Math.max(this.#evenMs, nowMs) + (user + system) / 1000 / this.#share
      this.#evenMs = Math.min(evenMs, nowMs + CREDIT_MS / this.#share + MAX_WAIT_MS)
    }
  }
}
