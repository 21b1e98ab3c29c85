import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { BoundedMap } from '../base/bounded.ts'
import type { ClientConnection, Library, RequestHeader } from '../base/request.ts'
import type { Clock } from '../base/time.ts'
import { areTogether, type Closing, type Conversation, isEndOfProcess, MAX_SPREAD_MS } from './closings.ts'
import { LibraryClues, showsPlatformatic1 } from './library.ts'
import type { Link } from './link.ts'
import { Presence } from './presence.ts'
import { SHORTCUT } from './shortcuts.ts'

const MAX_TOGETHER = 100
/** Before 3.0 it shows itself only on its first connection, and closes that before it uses the next. */
const CLOSES_BOOTSTRAP: Library = 'kafka-python'
const HANDOVER_MS = 30_000
const MAX_HANDOVERS = 1000
const HEARTBEATS: readonly number[] = [
  API_KEY.HEARTBEAT,
  API_KEY.CONSUMER_GROUP_HEARTBEAT,
  API_KEY.SHARE_GROUP_HEARTBEAT,
  API_KEY.STREAMS_GROUP_HEARTBEAT,
]
const OF_CLASSIC_MEMBERS: readonly number[] = [API_KEY.JOIN_GROUP, API_KEY.SYNC_GROUP, API_KEY.HEARTBEAT]

interface Config {
  readonly [SHORTCUT.EARLY_REMOVAL]: number
}

/** The connections from one host with one client id. They may belong to several processes. */
interface Client {
  readonly key: string
  /** The oldest comes first. */
  readonly open: Set<Tracked>
  /** The number of open connections of each library. */
  readonly libraries: Map<Library | undefined, number>
  uses(library: Library): boolean
  /** The connections that it has closed last. */
  closed: Tracked[]
  /** The last topic that it has created by naming it, unless it has written since. */
  createdTopic: string | undefined
  /** Whether it has shown no other version of Platformatic than 1. Undefined until it has shown any. */
  isPlatformatic1: boolean | undefined
}

interface Answer {
  readonly incoming: { readonly header: RequestHeader }
  readonly request: unknown
  readonly response: unknown
  readonly error: number
}

interface Tracked extends Conversation {
  readonly client: Client
  readonly clues: LibraryClues
  /** Counts the connections of all clients. */
  readonly number: number
  /** Undefined unless the client has closed the connection. */
  closing: Closing | undefined
}

/**
 * Knows the library of each connection, and what else its client has open. It is the first listener of a broker's
 * witness. The nodes of one process share one.
 */
export class ConnectedClients {
  /** The transactional ids that open connections have used with success. */
  readonly transactionalIds = new Presence<ClientConnection>()
  /** Silences are measured by the wall clock, since the clients' timeouts run on while the broker stands still. */
  readonly #clock: Clock
  readonly #judgesClosings: boolean
  readonly #clients = new Map<string, Client>()
  readonly #tracked = new WeakMap<object, Tracked>()
  /** By client, the time until which a closed connection of CLOSES_BOOTSTRAP still tells the library. */
  readonly #handovers = new BoundedMap<string, number>(MAX_HANDOVERS)
  #count = 0

  constructor(clock: Clock, config: Config) {
    this.#clock = clock
    this.#judgesClosings = config[SHORTCUT.EARLY_REMOVAL] >= 0
  }

  /** Sets the connection's `library`. */
  requested({ connection }: Link, header: RequestHeader, request: unknown): void {
    const tracked = this.#tracked.get(connection)
    if (tracked === undefined) return
    const { client, clues } = tracked
    if (this.#judgesClosings) noteRequest(tracked, header.apiKey, this.#clock.wallMs())
    if (header.apiKey === API_KEY.PRODUCE) client.createdTopic = undefined
    if (client.isPlatformatic1 !== false)
      client.isPlatformatic1 = showsPlatformatic1(header, request) ?? client.isPlatformatic1
    const before = clues.library
    clues.note(header, request, client.uses)
    connection.library = clues.library
    if (clues.library === before || !client.open.has(tracked)) return
    count(client, before, -1)
    count(client, clues.library, 1)
  }

  answered({ connection }: Link, { incoming, request, response, error }: Answer): void {
    const transactionalId = (request as { transactionalId?: string | null } | undefined)?.transactionalId
    if (transactionalId && error === ErrorCode.NONE) this.transactionalIds.heard(transactionalId, connection)
    if (!this.#judgesClosings || response === null || !OF_CLASSIC_MEMBERS.includes(incoming.header.apiKey)) return
    const tracked = this.#tracked.get(connection)
    if (tracked === undefined || !connection.isOpen) return
    tracked.lastActiveMs = this.#clock.wallMs()
    tracked.mustRejoin = error !== ErrorCode.NONE && error !== ErrorCode.MEMBER_ID_REQUIRED
  }

  /**
   * Returns whether the process behind a connection that its client has closed is gone.
   * @param isReading whether the client has partitions, so that a connection that fetches would be a sign of life
   */
  hasGone(connection: object, isReading: boolean): boolean {
    const tracked = this.#tracked.get(connection)
    if (tracked?.closing === undefined) return false
    const { closing, client, clues } = tracked
    const [oldest] = client.open
    const hasOthers = oldest !== undefined && oldest.number <= closing.lastNumber
    const isPlatformatic1 = client.isPlatformatic1 === true
    return isEndOfProcess(tracked, clues.library, { closing, hasOthers, isReading, isPlatformatic1 })
  }

  autoCreated({ connection }: Link, topic: { readonly name: string }): void {
    const client = this.#tracked.get(connection)?.client
    if (client !== undefined) client.createdTopic = topic.name
  }

  createdTopicOf(connection: ClientConnection): string | undefined {
    return this.#tracked.get(connection)?.client.createdTopic
  }

  connected({ connection, client: key }: Link): void {
    if (!connection.isOpen || connection.whenClosed === undefined) return
    const client = this.#clients.get(key) ?? this.#newClient(key)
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
  }

  disconnected({ connection }: Link): void {
    const tracked = this.#tracked.get(connection)
    if (tracked === undefined) return
    const { client } = tracked
    client.open.delete(tracked)
    count(client, tracked.clues.library, -1)
    if (tracked.clues.library === CLOSES_BOOTSTRAP) this.#handovers.set(client.key, this.#clock.wallMs() + HANDOVER_MS)
    if (client.open.size === 0) this.#clients.delete(client.key)
    if (!connection.isEndedByClient) return
    tracked.endMs = this.#clock.wallMs()
    const closing = { lastNumber: this.#count, connections: 0, fetchers: 0 }
    tracked.closing = closing
    include(closing, tracked)
    client.closed = client.closed.filter(({ endMs }) => tracked.endMs - endMs <= MAX_SPREAD_MS).slice(-MAX_TOGETHER)
    for (const other of client.closed) {
      if (tracked.number > other.closing!.lastNumber || !areTogether(other, tracked)) continue
      include(closing, other)
      include(other.closing!, tracked)
    }
    client.closed.push(tracked)
  }

  #newClient(key: string): Client {
    const libraries: Client['libraries'] = new Map()
    const uses = (library: Library): boolean =>
      (libraries.get(library) ?? 0) > 0 ||
      (library === CLOSES_BOOTSTRAP && this.#clock.wallMs() < (this.#handovers.get(key) ?? 0))
    return { key, open: new Set(), libraries, uses, closed: [], createdTopic: undefined, isPlatformatic1: undefined }
  }
}

function include(closing: Closing, { fetches }: Conversation): void {
  closing.connections++
  if (fetches) closing.fetchers++
}

function noteRequest(talk: Conversation, apiKey: number, nowMs: number): void {
  talk.lastGapMs = nowMs - talk.lastActiveMs
  talk.lastActiveMs = nowMs
  talk.lastApiKey = apiKey
  if (apiKey === API_KEY.FETCH || apiKey === API_KEY.SHARE_FETCH) talk.fetches = true
  if (apiKey === API_KEY.JOIN_GROUP) talk.heartbeats = 0
  if (HEARTBEATS.includes(apiKey)) talk.heartbeats++
}

function count({ libraries }: Client, library: Library | undefined, change: number): void {
  libraries.set(library, (libraries.get(library) ?? 0) + change)
}
