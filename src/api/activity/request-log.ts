import { API_TABLE } from '../../../protocol/api/index.ts'
import { ErrorCode, errorName } from '../../../protocol/errors.ts'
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

interface ErrorFields {
  readonly errorCode?: number
  /** The error of a partition in an AddPartitionsToTxn response. */
  readonly partitionErrorCode?: number
  /** The error of a partition's acknowledgements in a ShareFetch response. */
  readonly acknowledgeErrorCode?: number
}

/**
 * Returns the error code of one object in a response, without searching nested objects. CreateTopics'
 * `topicConfigErrorCode` is ignored, because it does not mean that the creation failed.
 */
export const ownError = ({ errorCode, partitionErrorCode, acknowledgeErrorCode }: ErrorFields): number =>
  errorCode || partitionErrorCode || acknowledgeErrorCode || 0

/**
 * Returns the first error code in a response; 0 if there is none. OPERATION_NOT_ATTEMPTED only means that another part
 * of the request has failed, so any other error code is preferred.
 */
export function errorIn(response: unknown): number {
  return errorAfter(0, response)
}

/**
 * Recursively searches a part of a response (`value`) for an error code. `found` is the error code from the parts
 * already searched, or 0 if there was none.
 */
function errorAfter(found: number, value: unknown): number {
  const isFinal = found !== 0 && found !== ErrorCode.OPERATION_NOT_ATTEMPTED
  if (isFinal || typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return found
  // Arrays are handled separately, because `for in` is slow for the thousands of elements of a large response.
  if (Array.isArray(value)) return value.reduce<number>(errorAfter, found)
  const fields = value as { readonly [name: string]: unknown }
  let code = ownError(fields) || found
  for (const name in fields) code = errorAfter(code, fields[name])
  return code
}
