const WITHIN_MS = 60_000

/** Limits how many log lines of one kind are written in a minute. */
export class LineLimit {
  readonly #most: number
  readonly #onFirstDropped: () => void
  #count = 0
  #sinceMs = 0

  /** @param onFirstDropped is called once in each minute that has too many lines, to say so in the log */
  constructor(most: number, onFirstDropped: () => void) {
    this.#most = most
    this.#onFirstDropped = onFirstDropped
  }

  /** Counts a line, and returns whether it may be written. */
  admits(nowMs: number): boolean {
    // A reset sets the clock back.
    if (nowMs < this.#sinceMs || nowMs - this.#sinceMs > WITHIN_MS) [this.#count, this.#sinceMs] = [0, nowMs]
    if (++this.#count === this.#most + 1) this.#onFirstDropped()
    return this.#count <= this.#most
  }
}
