import { API_KEY, type ApiKey, apiByKey } from '../../../protocol/api/index.ts'
import { isLook } from '../../../protocol/denial.ts'
import {
  type ClientEvidence,
  LOGIN,
  type ObservedClient,
  type ObservedRequests,
  RECENT_MS,
  type Refusal,
} from '../../../protocol/observations.ts'
import { BoundedMap, pushBounded, shortened } from '../../base/bounded.ts'
import type { ClientConnection, IncomingRequest } from '../../base/request.ts'
import type { Clock } from '../../base/time.ts'
import { claimedRole, DUMP_CLIENT_ID } from '../../clients/identity.ts'
import type { Link } from '../../clients/link.ts'
import { principalText } from '../../security/principal.ts'
import { apiName, type Failure, isVisible, type Rights, visibleOf, withVisibleMessage } from '../witness/failure.ts'
import { ClientTopics } from './client-topics.ts'
import { Refusals } from './refusals.ts'

const MAX_CLIENTS = 1000
const MAX_FAILURES = 20
const MAX_UNKNOWN_TOPICS = 10
/** A client that has not been throttled for this long is within its quota again. */
const UNTHROTTLED_MS = 60_000
/**
 * A client that keeps looking up a leader or coordinator probably cannot connect to that broker. The threshold for
 * suspecting this is 4 look-ups in 5 seconds, which is more than periodic health checks make.
 */
const SEARCH = { requests: 4, withinMs: 5000 }

/** The requests that clients send to their bootstrap server. */
const BOOTSTRAP_APIS: ReadonlySet<number> = new Set([
  API_KEY.API_VERSIONS,
  API_KEY.SASL_HANDSHAKE,
  API_KEY.SASL_AUTHENTICATE,
  API_KEY.METADATA,
  API_KEY.FIND_COORDINATOR,
  API_KEY.INIT_PRODUCER_ID,
  API_KEY.DESCRIBE_CLUSTER,
  API_KEY.GET_TELEMETRY_SUBSCRIPTIONS,
  API_KEY.PUSH_TELEMETRY,
])

/**
 * The console, `doctor` and `dump` ask for all that they can show, whatever their user may see. Any client can take
 * their ids, so the log and the journal still have these denials. Only the findings leave them out.
 */
export const isLookOfTool = (clientId: string, api: string, { denial }: Failure): boolean =>
  denial !== undefined && isLook(api, denial) && (claimedRole(clientId) === 'tool' || clientId === DUMP_CLIENT_ID)

/** Statistics about the requests that one client has sent to one listener. */
export class ClientHistory {
  readonly clientId: string
  readonly host: string
  readonly listener: string
  /** Whether the last request was of the console or a command that only looks. It says nothing of the application. */
  isInspector = false
  readonly topics = new ClientTopics()
  readonly refusals = new Refusals()
  readonly #firstMs: number
  #lastMs: number
  #principal: ClientConnection['principal']
  #software: string | null = null
  readonly #libraries = new Set<string>()
  readonly #apis = new Map<number, { version: number; count: number; errors: number; bytes: number; lastMs: number }>()
  readonly #failures: { atMs: number; api: string; version: number; failure: Failure }[] = []
  #failedLogins = 0
  #hasArrived = false
  #firstMetadataMs: number | undefined
  readonly #searchTimes: number[] = []
  #search: ClientEvidence['search']
  #throttle: ClientEvidence['throttle']
  readonly #unknownTopics = new BoundedMap<string, { readonly sinceMs: number; readonly lastMs: number }>(
    MAX_UNKNOWN_TOPICS,
  )

  constructor(clientId: string, { remote, listener, principal }: ClientConnection, nowMs: number) {
    this.clientId = clientId
    this.host = remote.host
    this.listener = listener
    this.#firstMs = this.#lastMs = nowMs
    this.#principal = principal
  }

  /** Adds a request to the client's statistics. `failure` is undefined if the request succeeded. */
  count({ header, bytes, connection }: IncomingRequest, failure: Failure | undefined, nowMs: number): void {
    const { apiKey, apiVersion: version } = header
    this.#lastMs = nowMs
    this.#principal = connection.principal
    if (connection.library !== undefined) this.#libraries.add(connection.library)
    if (failure !== undefined) this.#failed(apiName(apiKey), version, failure, nowMs)
    let api = this.#apis.get(apiKey)
    if (api === undefined) {
      // Unknown API keys are not counted, since a client can send any number as a key.
      if (apiByKey(apiKey as ApiKey) === undefined) return
      api = { version, count: 0, errors: 0, bytes: 0, lastMs: nowMs }
      this.#apis.set(apiKey, api)
      if (apiKey === API_KEY.METADATA) this.#firstMetadataMs = nowMs
      this.#hasArrived ||= !BOOTSTRAP_APIS.has(apiKey)
    }
    api.version = version
    api.count++
    api.bytes += bytes
    api.lastMs = nowMs
    if (failure !== undefined) api.errors++
    if (apiKey === API_KEY.API_VERSIONS) this.noteSoftware(connection)
  }

  /** Counts a connection that the broker has closed before the client had logged in. */
  loginFailed(failure: Failure, nowMs: number): void {
    this.#lastMs = nowMs
    this.#failedLogins++
    this.#failed(LOGIN, 0, failure, nowMs)
  }

  #failed(api: string, version: number, failure: Failure, atMs: number): void {
    pushBounded(this.#failures, { atMs, api, version, failure }, MAX_FAILURES)
    if (!isLookOfTool(this.clientId, api, failure)) this.refusals.add(api, failure, atMs)
  }

  throttled(apiKey: number, forMs: number, nowMs: number): void {
    const { sinceMs = nowMs, untilMs = nowMs, waitMs = 0 } = this.#throttleAt(nowMs) ?? {}
    // The waits of several connections overlap, and count once.
    const addedMs = nowMs + forMs - Math.max(untilMs, nowMs)
    if (addedMs > 0)
      this.#throttle = { api: apiName(apiKey), sinceMs, untilMs: nowMs + forMs, waitMs: waitMs + addedMs }
  }

  #throttleAt(nowMs: number): ClientEvidence['throttle'] {
    return this.#throttle && nowMs - this.#throttle.untilMs <= UNTHROTTLED_MS ? this.#throttle : undefined
  }

  get lastMs(): number {
    return this.#lastMs
  }

  get metadataMs(): number | undefined {
    return this.#apis.get(API_KEY.METADATA)?.lastMs
  }

  noteSoftware({ softwareName, softwareVersion }: ClientConnection): void {
    if (softwareName !== undefined) this.#software = `${softwareName} ${softwareVersion}`
  }

  get hasArrived(): boolean {
    return this.#hasArrived
  }

  /**
   * Records that the client has looked up a leader or a coordinator, and that the broker has answered with these
   * addresses.
   */
  searched(addresses: readonly string[], isPerClient: boolean, nowMs: number): void {
    const times = this.#searchTimes
    pushBounded(times, nowMs, SEARCH.requests)
    if (times.length < SEARCH.requests || nowMs - times[0]! > SEARCH.withinMs) return
    this.#search = { listener: this.listener, addresses, isPerClient, sinceMs: this.#search?.sinceMs ?? times[0]! }
  }

  askedForUnknown(topic: string, nowMs: number): void {
    this.#unknownTopics.set(topic, { sinceMs: this.#unknownTopics.get(topic)?.sinceMs ?? nowMs, lastMs: nowMs })
  }

  summary(connections: number, may: Rights): ObservedClient {
    const { clientId, host, listener } = this
    const sum = (field: 'count' | 'errors') => [...this.#apis.values()].reduce((total, api) => total + api[field], 0)
    const who = { clientId, host, listener, user: shortened(principalText(this.#principal)), software: this.#software }
    const times = { firstMs: this.#firstMs, lastMs: this.#lastMs }
    const counts = { requests: sum('count'), errors: sum('errors') + this.#failedLogins }
    return { ...who, connections, ...times, ...counts, ...this.topics.names(may.topic) }
  }

  requests(may: Rights): ObservedRequests {
    const apis = Array.from(this.#apis, ([key, counts]) => ({ api: apiName(key), ...counts }))
    const failures = this.#failures.map(({ failure, ...request }) => {
      const { topic = null, message = null } = isVisible(failure, may)
        ? withVisibleMessage({ ...failure, ...request }, may)
        : {}
      return { ...request, error: failure.error, topic, message }
    })
    return { clientId: this.clientId, host: this.host, apis, failures }
  }

  /** @param refusals those that still hold */
  evidence(may: Rights, refusals: readonly Refusal[], nowMs: number): ClientEvidence {
    const { clientId, host, listener, hasArrived } = this
    const search = hasArrived || nowMs - this.#lastMs > RECENT_MS ? undefined : this.#search
    const unknownTopics = [...this.#unknownTopics]
      .filter(([topic, { lastMs }]) => nowMs - lastMs <= RECENT_MS && may.topic(topic))
      .map(([topic, { sinceMs }]) => ({ topic, sinceMs }))
    return {
      clientId,
      host,
      listener,
      user: shortened(principalText(this.#principal)),
      library: this.#libraries.size === 1 ? [...this.#libraries][0] : undefined,
      hasArrived,
      metadataMs: this.metadataMs,
      firstMetadataMs: this.#firstMetadataMs,
      throttle: this.#throttleAt(nowMs),
      refusals: visibleOf(refusals, may),
      ...this.topics.evidence(may.topic, nowMs),
      ...(search && { search }),
      ...(unknownTopics.length > 0 && { unknownTopics }),
    }
  }
}

/**
 * Keeps a history of each client, for diagnostics. A history lasts as long as its client is connected. The histories of
 * the MAX_CLIENTS newest clients are kept even after those clients disconnect.
 */
export class ClientHistories {
  readonly #recent = new BoundedMap<string, ClientHistory>(MAX_CLIENTS)
  /**
   * Maps each connection to the history of its client. While a client is connected, this map keeps the history alive,
   * even if the client has been evicted from the cache of recent clients.
   */
  readonly #ofConnection = new WeakMap<ClientConnection, ClientHistory>()
  readonly #clock: Clock

  constructor(clock: Clock) {
    this.#clock = clock
  }

  of({ client, clientId, connection }: Link): ClientHistory {
    const known = this.#ofConnection.get(connection)
    if (known?.clientId === clientId) return known
    const key = `${connection.listener} ${client}`
    const history = this.#recent.get(key) ?? new ClientHistory(clientId, connection, this.#clock.wallMs())
    history.noteSoftware(connection)
    this.#recent.set(key, history)
    this.#ofConnection.set(connection, history)
    return history
  }

  /** Returns the history of each client, with the client's number of open connections. */
  all(connections: Iterable<ClientConnection>): Map<ClientHistory, number> {
    const all = new Map(Array.from(this.#recent.values(), (history) => [history, 0]))
    for (const connection of connections) {
      const history = this.#ofConnection.get(connection)
      if (history !== undefined) all.set(history, (all.get(history) ?? 0) + 1)
    }
    return all
  }
}
