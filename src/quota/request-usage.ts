import { bytesOf, type Chunk } from '../base/chunks.ts'
import type { Clock } from '../base/time.ts'
import type { Limit, Limits } from './limits.ts'
import type { MeterTable, MutationMeter, RateMeter, Windows } from './meters.ts'

/**
 * The meters with which a node measures the usage of its clients. There is one table of meters for each kind of quota.
 */
export interface ClientMeters {
  readonly windows: Windows
  readonly produce: MeterTable<RateMeter>
  readonly fetch: MeterTable<RateMeter>
  /**
   * The meters for the request quota. They measure the percentage of time that the event loop spends on a client's
   * requests.
   */
  readonly request: MeterTable<RateMeter>
  readonly mutation: MeterTable<MutationMeter>
}

/** Largest value of the field ThrottleTimeMs. */
const MAX_THROTTLE_MS = 2 ** 31 - 1

/**
 * Charges one request to the quotas of its client, and computes the request's throttle time. If several quotas are
 * exceeded, the longest throttle time applies.
 */
export class RequestUsage {
  #limits: Limits
  readonly #meters: ClientMeters
  readonly #clock: Clock
  #throttleMs = 0
  /**
   * The time at which the event loop started or resumed work on the request. It is undefined while the request is
   * waiting.
   */
  #workBeganMs: number | undefined
  /** The event-loop time spent on this request so far, excluding the stretch of work now in progress. */
  #workedMs = 0
  /** The number of record bytes of this Fetch response that have already been charged to the fetch quota. */
  #fetchedBytes: number | undefined

  constructor(limits: Limits, meters: ClientMeters, clock: Clock) {
    this.#limits = limits
    this.#meters = meters
    this.#clock = clock
    this.#workBeganMs = clock.monotonicMs()
  }

  /** The throttle time that this request has incurred so far. */
  get throttleMs(): number {
    return this.#throttleMs
  }

  /** Exempts the rest of this request from all quotas. */
  exempt(): void {
    this.#limits = {}
  }

  /**
   * Counts the bytes of a Produce request against the client's quota. The records are stored even if the request
   * exceeds the quota.
   */
  produced(bytes: number): void {
    const limit = this.#limits.producer_byte_rate
    if (limit !== undefined) this.#charge(this.#meters.produce, limit, bytes)
  }

  /**
   * The size in bytes of the largest Fetch response that fits in the client's quota, assuming that none of the quota
   * has been used.
   */
  get maxFetchBytes(): number {
    const { count, sizeMs } = this.#meters.windows
    const perSecond = this.#limits.consumer_byte_rate?.perSecond ?? Number.POSITIVE_INFINITY
    return Math.floor((perSecond * Math.max(1, count - 1) * sizeMs) / 1000)
  }

  /**
   * Charges the records of a Fetch response to the client's fetch quota. Returns false if the records exceed the quota
   * and must be left out of the response.
   */
  admitFetch(records: readonly Chunk[]): boolean {
    const limit = this.#limits.consumer_byte_rate
    if (limit === undefined) return true
    const nowMs = this.#clock.monotonicMs()
    const meter = this.#meters.fetch.use(limit.meter, nowMs)
    const bytes = bytesOf(records)
    const wasQuiet = meter.used(nowMs) < limit.perSecond
    meter.record(bytes, nowMs)
    // A batch can be so large that it exceeds the fetch quota all by itself. Apache Kafka would never deliver it.
    // Odradek lets it through once the client's recent usage is low, and throttles the client afterwards.
    const isOversized = bytes > this.maxFetchBytes && wasQuiet
    const throttleMs = isOversized
      ? Math.round((bytes * 1000) / limit.perSecond)
      : meter.excessMs(limit.perSecond, nowMs)
    this.#throttle(meter, throttleMs, nowMs)
    if (throttleMs > 0 && !isOversized) meter.record(-bytes, nowMs)
    else this.#fetchedBytes = bytes
    return this.#fetchedBytes !== undefined
  }

  /**
   * Charges the creation or deletion of partitions to the controller mutation quota (KIP-599).
   * @param isStrict whether the client understands THROTTLING_QUOTA_EXCEEDED. If false, the client may be throttled
   *   but is never refused.
   * @returns whether the partitions may be created or deleted
   */
  admitMutation(partitions: number, isStrict: boolean): boolean {
    const limit = this.#limits.controller_mutation_rate
    if (limit === undefined) return true
    const nowMs = this.#clock.monotonicMs()
    const meter = this.#meters.mutation.use(limit.meter, nowMs)
    const isAdmitted = !isStrict || meter.tokens(nowMs, limit.perSecond) >= 0
    if (isAdmitted) meter.take(partitions, limit.perSecond, nowMs)
    if (!isAdmitted || !isStrict) this.#throttle(meter, meter.excessMs(limit.perSecond, nowMs), nowMs)
    return isAdmitted
  }

  /**
   * Stops measuring the request's processing time. Call this method when the request begins to wait, for example for
   * replication, for new records or for other group members.
   */
  waits(): void {
    this.worked(this.#currentWorkMs)
    this.#workBeganMs = undefined
  }

  get #currentWorkMs(): number {
    return this.#workBeganMs === undefined ? 0 : this.#clock.monotonicMs() - this.#workBeganMs
  }

  /**
   * Adds `durationMs` to the request's processing time, which counts towards the client's request quota. Use it for
   * work that is timed elsewhere, such as a deferred append for a Produce request.
   */
  readonly worked = (durationMs: number): void => {
    this.#workedMs += durationMs
  }

  /** Runs `work`, and adds its duration to the request's processing time. Nested calls are counted only once. */
  during<T>(work: () => T): T {
    if (this.#workBeganMs !== undefined) return work()
    this.#workBeganMs = this.#clock.monotonicMs()
    try {
      return work()
    } finally {
      this.waits()
    }
  }

  /**
   * Charges the time spent on decoding and handling the request to the client's request quota (KIP-124). The resulting
   * throttle time is at most the length of one quota window.
   */
  answered(): void {
    const limit = this.#limits.request_percentage
    if (limit === undefined) return
    this.#charge(this.#meters.request, limit, asPercent(this.#workedMs), this.#meters.windows.sizeMs)
    this.#workBeganMs = this.#clock.monotonicMs()
  }

  /**
   * Charges the client for the costs that are known only after a response is encoded. The encoding time counts against
   * the request quota, and a Fetch response's protocol overhead counts against the fetch quota. By now it is too late
   * to throttle this response, so only later requests are affected.
   */
  encoded(chunks: readonly Chunk[]): void {
    const { consumer_byte_rate: fetch, request_percentage: request } = this.#limits
    const nowMs = this.#clock.monotonicMs()
    if (fetch !== undefined && this.#fetchedBytes !== undefined)
      this.#meters.fetch.use(fetch.meter, nowMs).record(Math.max(0, bytesOf(chunks) - this.#fetchedBytes), nowMs)
    if (request !== undefined)
      this.#meters.request.use(request.meter, nowMs).record(asPercent(this.#currentWorkMs), nowMs)
  }

  #charge(table: MeterTable<RateMeter>, limit: Limit, value: number, maxThrottleMs = MAX_THROTTLE_MS): void {
    const nowMs = this.#clock.monotonicMs()
    const meter = table.use(limit.meter, nowMs)
    meter.record(value, nowMs)
    this.#throttle(meter, Math.min(meter.excessMs(limit.perSecond, nowMs), maxThrottleMs), nowMs)
  }

  #throttle(meter: RateMeter, throttleMs: number, nowMs: number): void {
    if (throttleMs === 0) return
    meter.throttleTimes.record(throttleMs, nowMs)
    this.#throttleMs = Math.min(Math.max(this.#throttleMs, throttleMs), MAX_THROTTLE_MS)
  }
}

export const asWorkOf = <T>(usage: RequestUsage | undefined, work: () => T): T => (usage ? usage.during(work) : work())

/**
 * Returns the response with the request's throttle time filled in. A longer throttle time that is already there, such
 * as the controller's, is kept.
 */
export function withThrottleTime(response: unknown, usage: RequestUsage): { readonly throttleTimeMs?: number } {
  const given = response as { readonly throttleTimeMs?: number }
  return usage.throttleMs > (given.throttleTimeMs ?? 0) ? { ...given, throttleTimeMs: usage.throttleMs } : given
}

const asPercent = (durationMs: number): number => (durationMs * 100) / 1000
