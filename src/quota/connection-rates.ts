import { canonicalAddress } from '../base/ip-address.ts'
import { RecentValues } from '../base/metrics.ts'
import type { Clock } from '../base/time.ts'
import type { MetadataImage } from '../metadata/image.ts'
import { MapFollower } from '../metadata/map-follower.ts'
import { AddressLimits } from './address-limits.ts'
import { type QuotaConfig, UNLIMITED_RATE, windowsOf } from './config.ts'
import { MeterTable, RateMeter, type Windows } from './meters.ts'

export const MAX_RATE = 'max.connection.creation.rate'

export interface ConnectionRatesOptions {
  readonly clock: Clock
  /** The broker's current config, including dynamic changes. */
  readonly config: QuotaConfig
  /** Returns the rate that is set for one listener. */
  limitOf(listener: string): number | undefined
  /**
   * The name of the inter-broker listener, which is exempt from the broker-wide connection rate limit. If the broker
   * has only one listener, no listener is exempt.
   */
  readonly protectedListener: string | undefined
  image(): MetadataImage
}

/**
 * Tracks the rate of new connections and compares it with three limits: per broker, per listener and per client IP
 * address (KIP-612).
 */
export class ConnectionRates {
  readonly broker: RateMeter
  readonly listeners = new Map<string, { readonly accepted: RateMeter; readonly addressThrottleTimes: RecentValues }>()
  readonly #addresses: MeterTable<RateMeter>
  readonly #options: ConnectionRatesOptions
  readonly #windows: Windows
  readonly #addressLimits = new MapFollower<ReadonlyMap<string, number>, AddressLimits>(new AddressLimits())

  constructor(options: ConnectionRatesOptions) {
    this.#options = options
    this.#windows = windowsOf(options.config, 'quota')
    this.broker = new RateMeter(this.#windows)
    this.#addresses = new MeterTable(() => new RateMeter(this.#windows))
  }

  /**
   * Counts a new connection against the quota of its IP address. Returns 0 if the connection is accepted. Otherwise
   * returns a delay in ms, after which the caller must close the connection.
   */
  refusalMs(listener: string, host: string): number {
    const limits = this.#addressLimits.indexOf(this.#options.image().security.quotas)
    if (limits.isEmpty) return 0
    const address = canonicalAddress(host)
    const limit = limits.of(address) ?? limits.of(null)
    if (limit === undefined) return 0
    const nowMs = this.#options.clock.monotonicMs()
    const meter = this.#addresses.use(address, nowMs)
    const delayMs = this.#count(meter, limit, nowMs)
    if (delayMs === 0) return 0
    meter.record(-1, nowMs)
    this.#of(listener).addressThrottleTimes.record(delayMs, nowMs)
    return delayMs
  }

  /**
   * Counts a new connection against the limits of the broker and of its listener. Returns how long the listener must
   * wait before it serves this connection and later connections.
   */
  delayMs(listener: string): number {
    const { clock, config, protectedListener, limitOf } = this.#options
    const nowMs = clock.monotonicMs()
    const { accepted } = this.#of(listener)
    const delayMs = Math.max(
      listener === protectedListener ? 0 : this.#count(this.broker, config[MAX_RATE], nowMs),
      this.#count(accepted, limitOf(listener) ?? UNLIMITED_RATE, nowMs),
    )
    if (delayMs > 0) accepted.throttleTimes.record(delayMs, nowMs)
    return delayMs
  }

  /** Records a connection, and returns the throttle time, which is at most one quota window. */
  #count(meter: RateMeter, limit: number, nowMs: number): number {
    meter.record(1, nowMs)
    return Math.min(meter.excessMs(limit, nowMs), this.#windows.sizeMs)
  }

  #of(listener: string) {
    let meters = this.listeners.get(listener)
    if (meters === undefined) {
      meters = { accepted: new RateMeter(this.#windows), addressThrottleTimes: new RecentValues() }
      this.listeners.set(listener, meters)
    }
    return meters
  }
}
