import { canonicalAddress } from '../base/ip-address.ts'
import { entityOfQuotaKey, QUOTA_ENTITY } from '../metadata/client-quotas.ts'
import type { MapIndex } from '../metadata/map-follower.ts'

const IP_QUOTA = 'connection_creation_rate'

/**
 * Indexes the connection rate quotas by the canonical form of their IP address. The default quota, which applies to all
 * addresses, has the key null.
 */
export class AddressLimits implements MapIndex<ReadonlyMap<string, number>> {
  /**
   * The connection rate limits, keyed by canonical IP address. An address can have several limits, because different
   * quotas may spell the same address differently, for example as `::1` and as `0:0:0:0:0:0:0:1`.
   */
  readonly #limits = new Map<string | null, Map<string, number>>()

  get isEmpty(): boolean {
    return this.#limits.size === 0
  }

  /** Returns the connection rate limit of an IP address. If several quotas name the address, the lowest one applies. */
  of(address: string | null): number | undefined {
    const limits = this.#limits.get(address)
    return limits && Math.min(...limits.values())
  }

  add(values: ReadonlyMap<string, number>, key: string): void {
    const limit = values.get(IP_QUOTA)
    if (limit === undefined) return
    const address = addressOf(key)
    this.#limits.set(address, (this.#limits.get(address) ?? new Map<string, number>()).set(key, limit))
  }

  remove(values: ReadonlyMap<string, number>, key: string): void {
    if (!values.has(IP_QUOTA)) return
    const address = addressOf(key)
    const limits = this.#limits.get(address)!
    limits.delete(key)
    if (limits.size === 0) this.#limits.delete(address)
  }
}

function addressOf(quotaKey: string): string | null {
  const name = entityOfQuotaKey(quotaKey).get(QUOTA_ENTITY.IP) ?? null
  return name === 'localhost' ? '127.0.0.1' : name && canonicalAddress(name)
}
