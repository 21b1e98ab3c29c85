import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import type { ClientConnection, Library, RequestHeader } from '../base/request.ts'
import type { Clock } from '../base/time.ts'
import { BREAKPOINTS_KEY, type Breakpoints } from './breakpoints.ts'
import { type Closing, isEndOfProcess, type Link } from './closings.ts'
import { LibraryClues } from './library.ts'
import { Presence } from './presence.ts'
import { SHORTCUT } from './shortcuts.ts'

/** The end of a process closes its connections at once, but a proxy or a busy machine spreads that out. */
const TOGETHER_MS = 250
const HEARTBEATS: readonly number[] = [
  API_KEY.HEARTBEAT,
  API_KEY.CONSUMER_GROUP_HEARTBEAT,
  API_KEY.SHARE_GROUP_HEARTBEAT,
  API_KEY.STREAMS_GROUP_HEARTBEAT,
]
const OF_CLASSIC_MEMBERS: readonly number[] = [API_KEY.JOIN_GROUP, API_KEY.SYNC_GROUP, API_KEY.HEARTBEAT]

interface Config {
  readonly [SHORTCUT.EARLY_REMOVAL]: number
  readonly [BREAKPOINTS_KEY]: Breakpoints
}

/** The connections from one host with one client id. They may belong to several processes. */
interface Client {
  /** The oldest comes first. */
  readonly open: Set<Tracked>
  /** The number of open connections of each library. */
  readonly libraries: Map<Library | undefined, number>
  uses(library: Library): boolean
  closing: Closing | undefined
  produceRequests: number
}

interface Tracked extends Link {
  readonly client: Client
  readonly clues: LibraryClues
  /** Counts the connections of all clients. */
  readonly number: number
  /** Undefined unless the client has closed the connection. */
  closing: Closing | undefined
}

/** Knows the library of each connection, and what else its client has open. The nodes of one process share one. */
export class ConnectedClients {
  /** The transactional ids of the open connections. It stays empty if `odradek.breakpoints` is off. */
  readonly transactionalIds = new Presence<ClientConnection>()
  /** Silences are measured by the wall clock, since the clients' timeouts run on while the broker stands still. */
  readonly #clock: Clock
  readonly #judgesClosings: boolean
  readonly #notesProducers: boolean
  readonly #clients = new Map<string, Client>()
  readonly #tracked = new WeakMap<object, Tracked>()
  #count = 0

  constructor(clock: Clock, config: Config) {
    this.#clock = clock
    this.#judgesClosings = config[SHORTCUT.EARLY_REMOVAL] >= 0
    this.#notesProducers = config[BREAKPOINTS_KEY] !== 'off'
  }

  /** Sets the connection's `library`. */
  requested(connection: ClientConnection, header: RequestHeader, request: unknown): void {
    const tracked = this.#tracked.get(connection) ?? this.#track(connection, header.clientId)
    if (tracked === undefined) return
    const { client, clues } = tracked
    if (this.#judgesClosings) noteRequest(tracked, header.apiKey, this.#clock.wallMs())
    if (this.#notesProducers) {
      const { transactionalId } = request as { transactionalId?: string | null }
      if (transactionalId) this.transactionalIds.heard(transactionalId, connection)
    }
    if (header.apiKey === API_KEY.PRODUCE) client.produceRequests++
    const before = clues.library
    clues.note(header, request, client.uses)
    connection.library = clues.library
    if (clues.library === before || !client.open.has(tracked)) return
    count(client, before, -1)
    count(client, clues.library, 1)
  }

  answered(connection: ClientConnection, { apiKey }: RequestHeader, response: unknown): void {
    if (!this.#judgesClosings || !OF_CLASSIC_MEMBERS.includes(apiKey)) return
    const tracked = this.#tracked.get(connection)
    if (tracked === undefined || !connection.isOpen) return
    tracked.lastActiveMs = this.#clock.wallMs()
    const { errorCode } = response as { errorCode?: number }
    tracked.mustRejoin = Boolean(errorCode) && errorCode !== ErrorCode.MEMBER_ID_REQUIRED
  }

  /**
   * Returns whether the process behind a connection that its client has closed is gone.
   * @param isReading whether the client has partitions, so that a connection that fetches would be a sign of life
   */
  hasGone(connection: object, isReading: boolean): boolean {
    const tracked = this.#tracked.get(connection)
    if (tracked?.closing === undefined) return false
    const [oldest] = tracked.client.open
    const hasOthers = oldest !== undefined && oldest.number <= tracked.closing.lastNumber
    return isEndOfProcess(tracked, tracked.clues.library, { closing: tracked.closing, hasOthers, isReading })
  }

  /** Returns the same object for all connections of a client. */
  clientOf(connection: ClientConnection): { readonly produceRequests: number } | undefined {
    return this.#tracked.get(connection)?.client
  }

  #track(connection: ClientConnection, clientId: string | null): Tracked | undefined {
    if (!connection.isOpen || connection.whenClosed === undefined) return undefined
    const key = `${connection.remote.host} ${clientId}`
    const client = this.#clients.get(key) ?? newClient()
    const tracked: Tracked = {
      client,
      clues: new LibraryClues(),
      number: ++this.#count,
      fetches: false,
      lastApiKey: -1,
      lastActiveMs: this.#clock.wallMs(),
      lastGapMs: 0,
      heartbeats: 0,
      mustRejoin: false,
      endMs: 0,
      closing: undefined,
    }
    this.#clients.set(key, client)
    this.#tracked.set(connection, tracked)
    client.open.add(tracked)
    count(client, undefined, 1)
    connection.whenClosed(() => {
      this.#closed(tracked, connection.isEndedByClient === true)
      if (client.open.size === 0) this.#clients.delete(key)
    })
    return tracked
  }

  #closed(tracked: Tracked, isEndedByClient: boolean): void {
    const { client } = tracked
    client.open.delete(tracked)
    count(client, tracked.clues.library, -1)
    if (!isEndedByClient) return
    tracked.endMs = this.#clock.wallMs()
    let { closing } = client
    if (closing === undefined || tracked.endMs - closing.startMs > TOGETHER_MS || tracked.number > closing.lastNumber)
      closing = { startMs: tracked.endMs, lastNumber: this.#count, connections: 0, fetchers: 0 }
    closing.connections++
    if (tracked.fetches) closing.fetchers++
    tracked.closing = client.closing = closing
  }
}

function newClient(): Client {
  const libraries: Client['libraries'] = new Map()
  const uses = (library: Library) => (libraries.get(library) ?? 0) > 0
  return { open: new Set(), libraries, uses, closing: undefined, produceRequests: 0 }
}

function noteRequest(link: Link, apiKey: number, nowMs: number): void {
  link.lastGapMs = nowMs - link.lastActiveMs
  link.lastActiveMs = nowMs
  link.lastApiKey = apiKey
  if (apiKey === API_KEY.FETCH || apiKey === API_KEY.SHARE_FETCH) link.fetches = true
  if (apiKey === API_KEY.JOIN_GROUP) link.heartbeats = 0
  if (HEARTBEATS.includes(apiKey)) link.heartbeats++
}

function count({ libraries }: Client, library: Library | undefined, change: number): void {
  libraries.set(library, (libraries.get(library) ?? 0) + change)
}
