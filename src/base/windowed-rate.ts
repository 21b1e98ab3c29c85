interface Window {
  readonly startMs: number
  lastMs: number
  sum: number
}

/** Sums values over roughly the last `count` time windows of `windowMs` each, like Kafka's SampledStat. */
export class WindowedRate {
  readonly #windowMs: number
  readonly #count: number
  readonly #windows: Window[] = []

  constructor(windowMs: number, count: number) {
    this.#windowMs = windowMs
    this.#count = count
  }

  record(value: number, nowMs: number): void {
    const last = this.#windows.at(-1)
    if (last !== undefined && nowMs - last.startMs < this.#windowMs) {
      last.sum += value
      last.lastMs = nowMs
      return
    }
    // Keep one more window than `count`, because the newest window has only just begun and covers almost no time.
    if (this.#windows.push({ startMs: nowMs, lastMs: nowMs, sum: value }) > this.#count + 1) this.#windows.shift()
  }

  sum(nowMs: number): number {
    this.#drop(nowMs)
    let sum = 0
    for (const window of this.#windows) sum += window.sum
    return sum
  }

  /**
   * Returns the rate per second: the sum divided by the time since the oldest window began. As in Kafka's SimpleRate,
   * that time is taken to be at least the length of one window.
   */
  measure(nowMs: number): number {
    return (this.sum(nowMs) * 1000) / Math.max(this.#elapsedMs(nowMs), this.#windowMs)
  }

  /**
   * Returns the time span to divide by when computing a rate. A very short span would inflate the rate, so the span is
   * padded with whole windows, as in Kafka's Rate class. For example, if 11 windows are configured, the span is always
   * at least 10 windows long.
   */
  paddedSpanMs(nowMs: number): number {
    const elapsedMs = this.#elapsedMs(nowMs)
    const missing = Math.max(0, this.#count - 1 - Math.floor(elapsedMs / this.#windowMs))
    return Math.max(1, elapsedMs + missing * this.#windowMs)
  }

  #elapsedMs(nowMs: number): number {
    this.#drop(nowMs)
    return nowMs - (this.#windows[0]?.startMs ?? nowMs)
  }

  #drop(nowMs: number): void {
    const expiredMs = nowMs - this.#windowMs * this.#count
    while (this.#windows.length > 0 && this.#windows[0]!.lastMs <= expiredMs) this.#windows.shift()
  }
}
