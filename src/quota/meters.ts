import { RecentValues } from '../base/metrics.ts'
import { WindowedRate } from '../base/windowed-rate.ts'

export interface Windows {
  readonly count: number
  readonly sizeMs: number
}

/** Measures how much of one quota is used by a client, or by a group of clients that share the quota. */
export class RateMeter {
  /** The recent throttle times of the clients whose usage this meter measures. */
  readonly throttleTimes = new RecentValues()
  readonly #rate: WindowedRate

  constructor({ sizeMs, count }: Windows) {
    this.#rate = new WindowedRate(sizeMs, count)
  }

  record(value: number, nowMs: number): void {
    this.#rate.record(value, nowMs)
  }

  /** Returns the total usage that has been recorded in the current quota windows. */
  used(nowMs: number): number {
    return this.#rate.sum(nowMs)
  }

  perSecond(nowMs: number): number {
    return (this.#rate.sum(nowMs) * 1000) / this.#rate.paddedSpanMs(nowMs)
  }

  /**
   * Returns how long a client must pause until its measured rate has dropped to `limit` per second. Returns 0 if the
   * rate is already within the limit.
   */
  excessMs(limit: number, nowMs: number): number {
    return Math.max(0, Math.round((this.#rate.sum(nowMs) * 1000) / limit - this.#rate.paddedSpanMs(nowMs)))
  }
}

/**
 * Measures partition creations and deletions against the controller mutation quota (KIP-599). The meter is a token
 * bucket, and a single operation may take the token count below zero.
 */
export class MutationMeter extends RateMeter {
  readonly #burstSeconds: number
  #tokens = Number.POSITIVE_INFINITY
  #refilledMs = 0
  #limit = 0

  constructor(windows: Windows) {
    super(windows)
    this.#burstSeconds = (windows.count * windows.sizeMs) / 1000
  }

  /**
   * Refills the bucket at `limit` tokens per second, and returns its balance. If `limit` is omitted, the limit of the
   * previous call applies.
   */
  tokens(nowMs: number, limit = this.#limit): number {
    this.#tokens = Math.min(limit * this.#burstSeconds, this.#tokens + (limit * (nowMs - this.#refilledMs)) / 1000)
    this.#refilledMs = nowMs
    this.#limit = limit
    return this.#tokens
  }

  take(count: number, limit: number, nowMs: number): void {
    this.#tokens = this.tokens(nowMs, limit) - count
    this.record(count, nowMs)
  }

  /**
   * Returns the time in ms until an overdrawn token bucket is back at a balance of zero. Returns 0 if it is not
   * overdrawn.
   */
  override excessMs(limit: number, nowMs: number): number {
    return Math.max(0, Math.round((-this.tokens(nowMs, limit) * 1000) / limit))
  }
}

/**
 * The maximum number of rate meters that a node keeps for one kind of quota. A limit is needed because each client id
 * can get its own meter, and clients may invent any number of ids.
 */
export const MAX_METERS = 10_000
/** Time after which an unused meter is dropped, as in Apache Kafka. */
const IDLE_MS = 3_600_000

/** A bounded table of rate meters, indexed by key. When the table is full, the least recently used meter is dropped. */
export class MeterTable<Meter> {
  /** The meters, with the least recently used first. */
  readonly #entries = new Map<string, { readonly meter: Meter; usedMs: number }>()
  readonly #create: () => Meter

  constructor(create: () => Meter) {
    this.#create = create
  }

  use(key: string, nowMs: number): Meter {
    let entry = this.#entries.get(key)
    if (entry === undefined) {
      this.#drop(MAX_METERS - 1, nowMs)
      entry = { meter: this.#create(), usedMs: nowMs }
    } else {
      this.#entries.delete(key)
      entry.usedMs = nowMs
    }
    this.#entries.set(key, entry)
    return entry.meter
  }

  list(nowMs: number): [key: string, meter: Meter][] {
    this.#drop(MAX_METERS, nowMs)
    return [...this.#entries].map(([key, { meter }]) => [key, meter])
  }

  #drop(keep: number, nowMs: number): void {
    for (const [key, { usedMs }] of this.#entries) {
      if (this.#entries.size <= keep && nowMs - usedMs < IDLE_MS) return
      this.#entries.delete(key)
    }
  }
}
