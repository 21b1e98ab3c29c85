import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import type { ClientConnection, Library, RequestHeader } from '../base/request.ts'
import type { Clock } from '../base/time.ts'
import { type Closing, isEndOfProcess, type Link } from './closings.ts'
import { LibraryClues } from './library.ts'

/** The end of a process closes its connections at once, but a proxy or a busy machine spreads that out. */
const TOGETHER_MS = 250
const HEARTBEATS: readonly number[] = [
  API_KEY.HEARTBEAT,
  API_KEY.CONSUMER_GROUP_HEARTBEAT,
  API_KEY.SHARE_GROUP_HEARTBEAT,
  API_KEY.STREAMS_GROUP_HEARTBEAT,
]
const OF_CLASSIC_MEMBERS: readonly number[] = [API_KEY.JOIN_GROUP, API_KEY.SYNC_GROUP, API_KEY.HEARTBEAT]

/** The connections from one host with one client id. They may belong to several processes. */
interface Client {
  /** The oldest comes first. */
  readonly open: Set<Tracked>
  /** The number of open connections of each library. */
  readonly libraries: Map<Library | undefined, number>
  closing: Closing | undefined
  /** The topic that the client's Metadata request has created, unless the client has written since. */
  createdTopic: string | undefined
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
  readonly #clock: Clock
  readonly #clients = new Map<string, Client>()
  readonly #tracked = new WeakMap<object, Tracked>()
  #count = 0

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Sets the connection's `library`. */
  requested(connection: ClientConnection, header: RequestHeader, request: unknown): void {
    const tracked = this.#tracked.get(connection) ?? this.#track(connection, header.clientId)
    if (tracked === undefined) return
    const { apiKey } = header
    const { client, clues } = tracked
    const nowMs = this.#clock.monotonicMs()
    tracked.lastGapMs = nowMs - tracked.lastActiveMs
    tracked.lastActiveMs = nowMs
    tracked.lastApiKey = apiKey
    if (apiKey === API_KEY.FETCH || apiKey === API_KEY.SHARE_FETCH) tracked.fetches = true
    if (apiKey === API_KEY.JOIN_GROUP) tracked.heartbeats = 0
    if (HEARTBEATS.includes(apiKey)) tracked.heartbeats++
    if (apiKey === API_KEY.PRODUCE) client.createdTopic = undefined
    const before = clues.library
    clues.note(header, request, (library) => (client.libraries.get(library) ?? 0) > 0)
    connection.library = clues.library
    if (clues.library === before || !client.open.has(tracked)) return
    count(client, before, -1)
    count(client, clues.library, 1)
  }

  answered(connection: ClientConnection, { apiKey }: RequestHeader, response: unknown): void {
    const tracked = OF_CLASSIC_MEMBERS.includes(apiKey) ? this.#tracked.get(connection) : undefined
    if (tracked === undefined || !connection.isOpen) return
    tracked.lastActiveMs = this.#clock.monotonicMs()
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

  noteCreatedTopic(connection: ClientConnection, topic: string): void {
    const tracked = this.#tracked.get(connection)
    if (tracked !== undefined) tracked.client.createdTopic = topic
  }

  createdTopicOf(connection: ClientConnection): string | undefined {
    return this.#tracked.get(connection)?.client.createdTopic
  }

  #track(connection: ClientConnection, clientId: string | null): Tracked | undefined {
    if (!connection.isOpen || connection.whenClosed === undefined) return undefined
    const key = `${connection.remote.host} ${clientId}`
    const client = this.#clients.get(key) ?? {
      open: new Set(),
      libraries: new Map(),
      closing: undefined,
      createdTopic: undefined,
    }
    const tracked: Tracked = {
      client,
      clues: new LibraryClues(),
      number: ++this.#count,
      fetches: false,
      lastApiKey: -1,
      lastActiveMs: this.#clock.monotonicMs(),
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
    tracked.endMs = this.#clock.monotonicMs()
    let { closing } = client
    if (closing === undefined || tracked.endMs - closing.startMs > TOGETHER_MS || tracked.number > closing.lastNumber)
      closing = { startMs: tracked.endMs, lastNumber: this.#count, connections: 0, fetchers: 0 }
    closing.connections++
    if (tracked.fetches) closing.fetchers++
    tracked.closing = client.closing = closing
  }
}

function count({ libraries }: Client, library: Library | undefined, change: number): void {
  libraries.set(library, (libraries.get(library) ?? 0) + change)
}
