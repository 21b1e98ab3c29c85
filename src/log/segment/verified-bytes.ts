const MAX_RANGES = 16
/** Pages can leave the cache and return unnoticed, as through another program's read. */
const TRUSTED_MS = 10 * 60_000

/** The bytes of a segment file that this process has written or verified, while the page cache still has them. */
export class VerifiedBytes {
  #ranges: { from: number; to: number }[] = []
  #sinceMs: number

  constructor(nowMs: number) {
    this.#sinceMs = nowMs
  }

  add(from: number, to: number): void {
    const before = this.#ranges.find((one) => one.from <= from && from <= one.to)
    if (before !== undefined) before.to = Math.max(before.to, to)
    else if (from < to) this.#ranges = [...this.#ranges.slice(1 - MAX_RANGES), { from, to }]
  }

  has(from: number, to: number): boolean {
    for (let at = from; at < to;) {
      const range = this.#ranges.find((one) => one.from <= at && at < one.to)
      if (range === undefined) return false
      at = range.to
    }
    return true
  }

  expire(nowMs: number): void {
    if (Math.abs(nowMs - this.#sinceMs) < TRUSTED_MS) return
    this.#sinceMs = nowMs
    this.clear()
  }

  clear(): void {
    this.#ranges = []
  }
}
