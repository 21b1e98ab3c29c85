import { MIB } from '../base/byte-size.ts'
import { meterInProcess, processMemory } from '../base/system/memory.ts'
import { HttpError } from './routes.ts'

/**
 * Caps the total size of the request bodies in progress. All HTTP servers in the process share the cap, since they
 * share one heap. JSON values are counted as well as bytes, because even a tiny value can take a hundred bytes once
 * parsed.
 */
const LIMITS = {
  bytes: { unit: 'bytes', most: 48 * MIB, reserve: 16 * MIB },
  values: { unit: 'JSON values', most: 1_000_000, reserve: 250_000 },
} as const
/**
 * Request bodies up to this size may use a reserved part of the memory budget, so that large uploads cannot lock out
 * ordinary requests.
 */
const SMALL_BODY_BYTES = 64 * 1024

export const MAX_BODY_VALUES = LIMITS.values.most

type Measure = keyof typeof LIMITS

/** A parsed JSON value takes about this much. */
const VALUE_BYTES = 64
const used = {
  bytes: 0,
  values: 0,
  get heldBytes(): number {
    return used.bytes + VALUE_BYTES * used.values
  },
}
meterInProcess('httpBodies', used)
const fitToBudget = (limit: number): number => Math.floor(limit * processMemory().scaleOf('httpBodies'))
/** In a small heap the limits shrink, except for one body at a time. So the heap does not decide which bodies are valid. */
let oversized: BodyLease | undefined

/**
 * One request's part of the memory budget that all request bodies share. The lease lasts from the first byte of the
 * body until the reply is ready.
 */
export class BodyLease {
  readonly #held: Record<Measure, number> = { bytes: 0, values: 0 }
  readonly #fit: typeof fitToBudget

  constructor(fit = fitToBudget) {
    this.#fit = fit
  }

  /**
   * Reserves room for more of this request's body. The amount is measured in bytes or in JSON values, and comes out of
   * a budget that all pending requests share. Throws an HttpError with status 429 if the budget would be exceeded.
   */
  add(measure: Measure, amount: number): void {
    const { unit, most, reserve } = LIMITS[measure]
    const isSmall = this.#held.bytes + (measure === 'bytes' ? amount : 0) <= SMALL_BODY_BYTES
    const full = isSmall ? most + reserve : most
    const shrunk = this.#fit(full) + (oversized ? oversized.#held[measure] : 0)
    if (used[measure] + amount > shrunk) oversized ??= this
    const limit = oversized === this ? full : Math.min(full, shrunk)
    if (used[measure] + amount > limit) {
      const message = `the bodies of all unanswered requests have at most ${limit} ${unit} together: try again`
      throw new HttpError(429, message, { 'retry-after': '1' })
    }
    used[measure] += amount
    this.#held[measure] += amount
  }

  release(): void {
    if (oversized === this) oversized = undefined
    for (const measure of ['bytes', 'values'] as const) {
      used[measure] -= this.#held[measure]
      this.#held[measure] = 0
    }
  }
}
