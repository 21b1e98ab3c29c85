import { HttpError } from './routes.ts'

const MIB = 1024 * 1024

/**
 * The limits for the bodies of all unanswered requests together. One limit is on bytes and the other is on the number
 * of JSON values, since a parsed value takes up to a hundred bytes of memory even if its text is short. All HTTP
 * servers of a process share these limits, because the servers share one heap.
 */
const LIMITS = {
  bytes: { unit: 'bytes', most: 48 * MIB, reserve: 16 * MIB },
  values: { unit: 'JSON values', most: 1_000_000, reserve: 250_000 },
} as const
/**
 * The size up to which a request body counts as small. The `reserve` in LIMITS is extra memory that only small bodies
 * may use, so that large uploads cannot lock out ordinary requests.
 */
const SMALL_BODY_BYTES = 64 * 1024

export const MAX_BODY_VALUES = LIMITS.values.most

type Measure = keyof typeof LIMITS

const used: Record<Measure, number> = { bytes: 0, values: 0 }

/**
 * Tracks how much of the shared memory budget for request bodies one request uses. The request holds that amount from
 * the first byte of its body until its reply is ready.
 */
export class BodyLease {
  readonly #held: Record<Measure, number> = { bytes: 0, values: 0 }

  /**
   * Charges `amount` more bytes or JSON values to this request. Throws an HttpError with status 429 if the shared
   * budget would be exceeded.
   */
  add(measure: Measure, amount: number): void {
    const { unit, most, reserve } = LIMITS[measure]
    const isSmall = this.#held.bytes + (measure === 'bytes' ? amount : 0) <= SMALL_BODY_BYTES
    const limit = isSmall ? most + reserve : most
    if (used[measure] + amount > limit) {
      const message = `the bodies of all unanswered requests have at most ${limit} ${unit} together: try again`
      throw new HttpError(429, message, { 'retry-after': '1' })
    }
    used[measure] += amount
    this.#held[measure] += amount
  }

  release(): void {
    for (const measure of ['bytes', 'values'] as const) {
      used[measure] -= this.#held[measure]
      this.#held[measure] = 0
    }
  }
}
