import type { ClientConnection } from '../base/request.ts'
import type { Clock } from '../base/time.ts'
import type { MetadataImage, SecurityImage } from '../metadata/image.ts'
import { type QuotaConfig, windowsOf } from './config.ts'
import { type Limits, limitsOf } from './limits.ts'
import { MeterTable, MutationMeter, RateMeter } from './meters.ts'
import { type ClientMeters, RequestUsage } from './request-usage.ts'

export interface ClientQuotasOptions {
  readonly clock: Clock
  readonly config: QuotaConfig
  image(): MetadataImage
}

/**
 * A cache entry. It holds the quota limits that applied to a connection's most recent request, and the inputs from
 * which those limits were computed.
 */
interface Resolved {
  readonly quotas: SecurityImage['quotas']
  readonly user: string
  readonly clientId: string
  readonly limits: Limits | undefined
}

/**
 * Tracks the resource usage of each user and client id on this node, and compares it with the quotas in the metadata
 * image.
 */
export class ClientQuotas {
  readonly meters: ClientMeters
  readonly #options: ClientQuotasOptions
  readonly #resolved = new WeakMap<ClientConnection, Resolved>()

  constructor(options: ClientQuotasOptions) {
    this.#options = options
    const windows = windowsOf(options.config, 'quota')
    const rates = () => new MeterTable(() => new RateMeter(windows))
    const mutation = new MeterTable(() => new MutationMeter(windowsOf(options.config, 'controller.quota')))
    this.meters = { windows, produce: rates(), fetch: rates(), request: rates(), mutation }
  }

  /** Returns an object that charges one request to its client's quotas, or undefined if the client has no quota. */
  usageOf(connection: ClientConnection, clientId: string): RequestUsage | undefined {
    const { quotas } = this.#options.image().security
    if (quotas.size === 0) return undefined
    const user = connection.principal.name
    let resolved = this.#resolved.get(connection)
    if (resolved?.quotas !== quotas || resolved.user !== user || resolved.clientId !== clientId) {
      resolved = { quotas, user, clientId, limits: limitsOf(quotas, user, clientId) }
      this.#resolved.set(connection, resolved)
    }
    return resolved.limits && new RequestUsage(resolved.limits, this.meters, this.#options.clock)
  }
}
