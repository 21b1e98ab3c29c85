import type { Clock } from '../time.ts'

/** Limits bytes per second. A changed rate also applies to the bytes that are already charged. */
export class ByteRate {
  readonly #clock: Clock
  readonly #perSecond: () => number
  /** The debt at `#sinceMs`. It is negative if `charge` has left a credit. */
  #owedBytes = 0
  #sinceMs: number

  /** @param perSecond may return infinity */
  constructor(clock: Clock, perSecond: () => number) {
    this.#clock = clock
    this.#perSecond = () => Math.min(perSecond(), Number.MAX_SAFE_INTEGER)
    this.#sinceMs = clock.monotonicMs()
  }

  /** @param creditMs how much of the time that has passed without a debt may pay for these bytes */
  charge(bytes: number, creditMs = 0): void {
    const nowMs = this.#clock.monotonicMs()
    this.#owedBytes = Math.max((-creditMs * this.#perSecond()) / 1000, this.#owedAt(nowMs)) + bytes
    this.#sinceMs = nowMs
  }

  /** Returns the whole milliseconds until more bytes may pass, at the present rate. */
  owedMs(): number {
    return Math.max(0, Math.floor((1000 * this.#owedAt(this.#clock.monotonicMs())) / this.#perSecond()))
  }

  /** For a rate that may change meanwhile: returns how long to wait before asking again, or 0 if more bytes may pass. */
  delayMs(): number {
    this.charge(0)
    return Math.min(1000, this.owedMs())
  }

  #owedAt(nowMs: number): number {
    return this.#owedBytes - ((nowMs - this.#sinceMs) * this.#perSecond()) / 1000
  }
}
