import { API_TABLE } from '../../../protocol/api/index.ts'
import { errorName } from '../../../protocol/errors.ts'
import type { RequestHeader } from '../../base/request.ts'
import type { Role } from '../../clients/identity.ts'
import type { SeenRequest } from './seen-request.ts'

interface Entry {
  readonly number: number
  readonly atMs: number
  readonly header: RequestHeader
  readonly bytes: number
  readonly tookMs: number
  readonly failure: number | string
  /** Undefined for a request of a node. */
  readonly role: Role | undefined
}

/**
 * Number of requests kept for each client and API. Each API has its own list, so fetches do not displace rare requests.
 */
const MAX_REQUESTS = 100
const MAX_CLIENTS = 1000

const API_NAMES = new Map<number, string>(API_TABLE.map(({ key, name }) => [key, name]))

/** Keeps the most recent requests of each client, so that tests can inspect them. */
export class RequestLog {
  /** The logged requests by client id and then by API key. Clients are in the order of their first request. */
  readonly #clients = new Map<string, Map<number, Entry[]>>()
  #count = 0

  /** Logs a request. `failure` is its error code, or the reason why its connection was closed. */
  add(atMs: number, header: RequestHeader, bytes: number, tookMs: number, failure: number | string, role?: Role): void {
    const clientId = header.clientId ?? ''
    if (!this.#clients.has(clientId)) this.#clients.set(clientId, new Map())
    if (this.#clients.size > MAX_CLIENTS) this.#clients.delete(this.#clients.keys().next().value!)
    const apis = this.#clients.get(clientId)!
    if (!apis.has(header.apiKey)) apis.set(header.apiKey, [])
    const entries = apis.get(header.apiKey)!
    entries.push({ number: this.#count++, atMs, header, bytes, tookMs, failure, role })
    if (entries.length === 2 * MAX_REQUESTS) entries.splice(0, MAX_REQUESTS)
  }

  /**
   * Returns the logged requests in the order in which they were answered, optionally only those of one client or API.
   */
  list({ clientId, api }: { readonly clientId?: string; readonly api?: string } = {}): SeenRequest[] {
    const clients = clientId === undefined ? [...this.#clients.values()] : [this.#clients.get(clientId) ?? []]
    return clients
      .flatMap((apis) => [...apis])
      .filter(([key]) => api === undefined || API_NAMES.get(key) === api)
      .flatMap(([, entries]) => entries.slice(-MAX_REQUESTS))
      .sort((one, other) => one.number - other.number)
      .map(shown)
  }

  hasApplicationSent(apiKey: number): boolean {
    return [...this.#clients.values()].some((apis) => apis.get(apiKey)?.some(({ role }) => role === 'application'))
  }

  clear(): void {
    this.#clients.clear()
  }
}

const shown = ({ atMs, header, bytes, tookMs, failure }: Entry): SeenRequest => ({
  at: new Date(atMs),
  clientId: header.clientId ?? '',
  api: API_NAMES.get(header.apiKey) ?? String(header.apiKey),
  version: header.apiVersion,
  bytes,
  tookMs,
  error: typeof failure === 'string' ? failure : failure === 0 ? null : errorName(failure),
})
