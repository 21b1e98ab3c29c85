/** Rate of bytes over a fixed number of time windows, like Kafka's Rate. */
export class WindowedRate {
  readonly #windowMs: number
  readonly #count: number
  #windows: { startMs: number; bytes: number }[] = []

  constructor(windowMs: number, count: number) {
    this.#windowMs = windowMs
    this.#count = count
  }

  record(bytes: number, nowMs: number): void {
    this.#drop(nowMs)
    const last = this.#windows.at(-1)
    if (last !== undefined && nowMs - last.startMs < this.#windowMs) last.bytes += bytes
    else this.#windows.push({ startMs: nowMs, bytes })
    if (this.#windows.length > this.#count) this.#windows.shift()
  }

  /** Returns bytes per second since the start of the oldest window, over at least one whole window. */
  measure(nowMs: number): number {
    this.#drop(nowMs)
    const first = this.#windows[0]
    if (first === undefined) return 0
    const bytes = this.#windows.reduce((sum, window) => sum + window.bytes, 0)
    return (bytes * 1000) / Math.max(nowMs - first.startMs, this.#windowMs)
  }

  #drop(nowMs: number): void {
    const oldestMs = nowMs - this.#windowMs * this.#count
    this.#windows = this.#windows.filter(({ startMs }) => startMs > oldestMs)
  }
}
