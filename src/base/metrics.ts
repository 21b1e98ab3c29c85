/**
 * A snapshot of one Prometheus metric, built from the broker's plain counters on each scrape. The name and labels are
 * the same as in the Prometheus exporters for Apache Kafka.
 */
export interface Metric {
  readonly name: string
  readonly help: string
  /**
   * The Prometheus type of the metric. A gauge can rise and fall, but a counter never decreases while the process runs.
   */
  readonly type: 'gauge' | 'counter'
  readonly samples: readonly Sample[]
  /** True if no two samples have the same labels, which spares the memory for comparing them. */
  readonly isDistinct?: boolean
}

export interface Sample {
  readonly value: number
  readonly labels?: Readonly<Record<string, string>>
}

export const gauge = (name: string, help: string, value: number | readonly Sample[]): Metric => ({
  name,
  help,
  type: 'gauge',
  samples: typeof value === 'number' ? [{ value }] : value,
})

export const counter = (name: string, help: string, value: number | readonly Sample[]): Metric => ({
  ...gauge(name, help, value),
  type: 'counter',
})

/**
 * The number of histogram buckets for each power of two. The buckets cover durations from a microsecond to an hour, and
 * each is 9 % wider than the previous one.
 */
const STEPS = 8
const BUCKETS = 32 * STEPS
/**
 * Values are collected in time windows of this length. A reported quantile covers the current window and the previous
 * window.
 */
const WINDOW_MS = 60_000

/** Histogram of recent durations, with a total count. Recording allocates nothing. */
export class DurationHistogram {
  /** Number of all recorded durations. */
  count = 0
  #current = new Uint32Array(BUCKETS)
  #last = new Uint32Array(BUCKETS)
  #windowEndMs = Number.NEGATIVE_INFINITY

  record(durationMs: number, nowMs: number): void {
    if (nowMs >= this.#windowEndMs) this.#rotateWindow(nowMs)
    this.count += 1
    const bucket = (Math.log2(durationMs * 1000 + 1) * STEPS) | 0
    this.#current[Math.min(bucket, BUCKETS - 1)]! += 1
  }

  /** Returns a quantile in milliseconds, with an error of up to 9 %; 0 if there are no values. */
  quantile(part: number, nowMs: number): number {
    if (nowMs >= this.#windowEndMs) this.#rotateWindow(nowMs)
    let total = 0
    for (let i = 0; i < BUCKETS; i++) total += this.#current[i]! + this.#last[i]!
    let left = Math.ceil(part * total)
    if (left === 0) return 0
    let bucket = -1
    while (left > 0) left -= this.#current[++bucket]! + this.#last[bucket]!
    return (2 ** ((bucket + 1) / STEPS) - 1) / 1000
  }

  #rotateWindow(nowMs: number): void {
    const stale = nowMs >= this.#windowEndMs + WINDOW_MS
    const spare = this.#last.fill(0)
    this.#last = stale ? spare : this.#current
    this.#current = stale ? this.#current.fill(0) : spare
    this.#windowEndMs = nowMs + WINDOW_MS
  }
}

/** Labels match as text. Dashboards for Apache Kafka spell the median 0.50. */
export const QUANTILES = ['0.50', '0.75', '0.95', '0.98', '0.99', '0.999'] as const

/** Average and maximum of recent values, like Kafka's sensors. */
export class RecentValues {
  #sums = [0, 0]
  #counts = [0, 0]
  #maxima = [0, 0]
  #windowEndMs = Number.NEGATIVE_INFINITY

  record(value: number, nowMs: number): void {
    this.#rotateWindow(nowMs)
    this.#sums[0]! += value
    this.#counts[0]! += 1
    this.#maxima[0] = Math.max(this.#maxima[0]!, value)
  }

  /** Returns the average of the recent values, or NaN if there are none. */
  average(nowMs: number): number {
    this.#rotateWindow(nowMs)
    return (this.#sums[0]! + this.#sums[1]!) / (this.#counts[0]! + this.#counts[1]!)
  }

  /** Returns the maximum of the recent values, or NaN if there are none. */
  max(nowMs: number): number {
    this.#rotateWindow(nowMs)
    return this.#counts[0]! + this.#counts[1]! === 0 ? Number.NaN : Math.max(...this.#maxima)
  }

  #rotateWindow(nowMs: number): void {
    if (nowMs < this.#windowEndMs) return
    const stale = nowMs >= this.#windowEndMs + WINDOW_MS
    for (const values of [this.#sums, this.#counts, this.#maxima]) {
      values[1] = stale ? 0 : values[0]!
      values[0] = 0
    }
    this.#windowEndMs = nowMs + WINDOW_MS
  }
}
