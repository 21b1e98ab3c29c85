import type { Clock } from '../time.ts'

/** Limits bytes per second. A changed rate also applies to the bytes that are already charged. */
export class ByteRate {
  readonly #clock: Clock
  readonly #perSecond: () => number
  #owedBytes = 0
  #sinceMs = 0

  constructor(clock: Clock, perSecond: () => number) {
    this.#clock = clock
    this.#perSecond = perSecond
  }

  charge(bytes: number): void {
    const nowMs = this.#clock.monotonicMs()
    this.#owedBytes = Math.max(0, this.#owedBytes - ((nowMs - this.#sinceMs) * this.#perSecond()) / 1000) + bytes
    this.#sinceMs = nowMs
  }

  /** Returns how long to wait before asking again, or 0 if more bytes may pass. */
  delayMs(): number {
    this.charge(0)
    return Math.min(1000, Math.floor((1000 * this.#owedBytes) / this.#perSecond()))
  }
}
