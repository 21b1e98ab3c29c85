import { API_KEY, type ApiKey, type ApiOf } from '../../../protocol/api/index.ts'
import { ErrorCode, errorMessage, errorName } from '../../../protocol/errors.ts'
import type { HostPort } from '../../base/network.ts'
import type { System } from '../../base/ports.ts'
import type { SlabPool } from '../../base/slabs.ts'
import { pause } from '../../base/time.ts'
import { type ClientSecurity, Connector } from '../../net/connector.ts'
import { formatHostPort } from '../../net/listener.ts'
import { type Peer, PeerError, type SendOptions } from '../../net/peer.ts'
import { ClientError } from './client-error.ts'

/** The default time limit for connecting to a broker and for receiving its first response. */
const CONNECT_TIMEOUT_MS = 10_000
/** The default request timeout. The first request on a connection uses the connect timeout instead. */
const REQUEST_TIMEOUT_MS = 30_000

const RETRY_MS = 100
const RECONNECT_MS = 250
/** The codes of connection errors (PeerError) that are caused by wrong client settings. A retry would fail again. */
const LASTING_FAILURES: readonly string[] = ['EAUTH', 'ETLS', 'EPROTOCOL', 'EVERSION']
/** The error codes which mean that a coordinator is still being elected, or is still loading its state. */
export const COORDINATOR_PENDING: ReadonlySet<number> = new Set([
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  ErrorCode.NOT_COORDINATOR,
])

/**
 * The kinds of coordinators. `probe` checks whether a coordinator has finished loading its state: it sends a describe
 * request and returns the error code.
 */
const COORDINATORS = {
  group: {
    keyType: 0,
    about: 'Group',
    probe: async (connection: Connection, group: string) =>
      (await connection.send(API_KEY.DESCRIBE_GROUPS, { groups: [group] })).groups[0]?.errorCode,
  },
  transaction: {
    keyType: 1,
    about: 'Transactional id',
    probe: async (connection: Connection, transactionalId: string) => {
      const body = { transactionalIds: [transactionalId] }
      return (await connection.send(API_KEY.DESCRIBE_TRANSACTIONS, body)).transactionStates[0]?.errorCode
    },
  },
} as const
type CoordinatorKind = keyof typeof COORDINATORS

export interface ClientOptions {
  readonly clientId: string
  /** The client's name and version, which it sends in ApiVersions (KIP-511). */
  readonly software: { readonly name: string; readonly version: string }
  readonly security: ClientSecurity
  /** Time limit for connecting and for each response. */
  readonly timeoutMs?: number | undefined
  /**
   * If set, `connect` keeps retrying for `forMs` milliseconds while no server answers. Before the first retry, it calls
   * `onFirst` with the reason for the failure.
   */
  readonly retry?: { readonly forMs: number; onFirst(reason: string): void } | undefined
  /**
   * A hint that is appended to the error message if the bootstrap server closes the connection instead of answering.
   */
  readonly closedHint?: string | undefined
  /**
   * A pool of reusable buffers for large responses. If it is set, fetched bytes are valid only until the next request
   * on the same connection.
   */
  readonly slabs?: SlabPool | undefined
  /** Whether a broker runs in the same process. If so, the client must not block the event loop for long. */
  readonly isBesideBroker?: boolean | undefined
  /**
   * Returns a version number for the bootstrap server's metadata, or undefined if no number is available. The number
   * must change with every metadata update, because the client caches the list of all topics for as long as the number
   * stays the same.
   */
  readonly metadataVersion?: ((server: HostPort) => number | undefined) | undefined
}

export interface Coordinator {
  readonly nodeId: number
  readonly connection: Connection
}

export interface TopicMetadata {
  name: string
  topicId: string
  isInternal: boolean
  partitions: { partitionIndex: number; leaderId: number; replicaNodes: number[]; isrNodes: number[] }[]
}

/** Carries requests to one broker, either over a network connection (a Peer) or by direct calls within this process. */
export type Transport = Pick<Peer, 'versions' | 'send' | 'sendOneWay' | 'onClose' | 'close'>

/**
 * A `Connection` or a `Client`, for sending requests that any broker can answer. A `Client` sends them to its bootstrap
 * server.
 */
export type Sender = Pick<Connection, 'send' | 'timeoutMs'>

type Open = (nodeId: number, address: HostPort) => Promise<Transport>
type Settings = Pick<ClientOptions, 'software' | 'timeoutMs' | 'closedHint' | 'isBesideBroker'> & {
  readonly metadataVersion?: () => number | undefined
}

/** A connection to one broker. */
export class Connection {
  /** The time limit for a request. It is also sent to the broker, in the request's `timeoutMs` field. */
  readonly timeoutMs: number
  readonly #peer: Transport

  constructor(peer: Transport, timeoutMs: number) {
    this.#peer = peer
    this.timeoutMs = timeoutMs
  }

  get versions(): Peer['versions'] {
    return this.#peer.versions
  }

  onClose(hook: () => void): void {
    this.#peer.onClose(hook)
  }

  send<Key extends ApiKey>(
    key: Key,
    body: ApiOf<Key>['request']['Input'],
    options: SendOptions = {},
  ): Promise<ApiOf<Key>['response']['T']> {
    return this.#peer.send(key, body, { timeoutMs: this.timeoutMs, ...options })
  }

  sendOneWay<Key extends ApiKey>(
    key: Key,
    body: ApiOf<Key>['request']['Input'],
    options: Pick<SendOptions, 'version'>,
  ): Promise<void> {
    return this.#peer.sendOneWay(key, body, options)
  }

  close(): void {
    this.#peer.close()
  }
}

/** Client of one cluster. Sends requests to the bootstrap server, to other brokers and to coordinators. */
export class Client {
  readonly system: System
  /** The time limit for a request. The limit is also sent to the broker, in the request's `timeoutMs` field. */
  readonly timeoutMs: number
  readonly software: ClientOptions['software']
  readonly isBesideBroker: boolean
  readonly #bootstrap: Connection
  readonly #options: Settings
  readonly #open: Open
  readonly #connections = new Map<string, Promise<Connection>>()
  #brokers = new Map<number, HostPort>()
  #allTopics: { readonly version: number; readonly topics: Promise<TopicMetadata[]> } | undefined
  #isClosed = false

  private constructor(system: System, bootstrap: Transport, open: Open, options: Settings) {
    this.system = system
    this.timeoutMs = options.timeoutMs ?? REQUEST_TIMEOUT_MS
    this.software = options.software
    this.isBesideBroker = options.isBesideBroker ?? false
    this.#options = options
    this.#open = open
    this.#bootstrap = new Connection(bootstrap, this.timeoutMs)
  }

  /**
   * Returns a client that opens no network connections itself. The client uses `bootstrap` as its transport to the
   * bootstrap server, and calls `open` to get a transport to a broker.
   */
  static over(system: System, bootstrap: Transport, open: Open, options: Settings): Client {
    return new Client(system, bootstrap, open, options)
  }

  /**
   * Tries the servers in order, and connects to the first one that answers. Throws ClientError if no connection
   * succeeds.
   */
  static async connect(system: System, servers: readonly HostPort[], options: ClientOptions): Promise<Client> {
    const open: Open = (_, address) => connect(system, address, options)
    const { retry } = options
    const deadline = system.clock.monotonicMs() + (retry?.forMs ?? 0)
    for (let attempt = 0; ; attempt++) {
      const failures: Error[] = []
      for (const server of servers) {
        try {
          const settings = { ...options, metadataVersion: () => options.metadataVersion?.(server) }
          return new Client(system, await connect(system, server, options), open, settings)
        } catch (error) {
          failures.push(error as Error)
        }
      }
      const reasons = failures.map(({ message }) => message).join('; ')
      const reason = failures.length === 1 ? reasons : `Cannot connect to any bootstrap server: ${reasons}`
      if (system.clock.monotonicMs() >= deadline || !failures.some(mayPass)) throw new ClientError(reason)
      if (attempt === 0) retry?.onFirst(reason)
      await pause(system.timers, RECONNECT_MS)
    }
  }

  /** The addresses of the live brokers in the most recent Metadata response, by node id. */
  get brokers(): ReadonlyMap<number, HostPort> {
    return this.#brokers
  }

  /** Calls `hook` when the connection to the bootstrap server has closed. The client is of no use after that. */
  onClose(hook: () => void): void {
    this.#bootstrap.onClose(hook)
  }

  /**
   * Returns the metadata of the named topics, or of all topics if `names` is null. Throws ClientError if a named topic
   * does not exist.
   */
  async topics(names: readonly string[] | null, { create = false } = {}): Promise<TopicMetadata[]> {
    const version = names === null ? this.#options.metadataVersion?.() : undefined
    if (version === undefined) return this.#askForTopics(names, create)
    if (this.#allTopics?.version !== version) {
      this.#allTopics = { version, topics: this.#askForTopics(null, false) }
      this.#allTopics.topics.catch(() => {
        this.#allTopics = undefined
      })
    }
    return [...(await this.#allTopics.topics)]
  }

  async #askForTopics(names: readonly string[] | null, create: boolean): Promise<TopicMetadata[]> {
    const response = await this.send(API_KEY.METADATA, {
      topics: names?.map((name) => ({ name })) ?? null,
      allowAutoTopicCreation: create,
    })
    this.#brokers = new Map(response.brokers.map(({ nodeId, host, port }) => [nodeId, { host, port }]))
    return response.topics.map(({ errorCode, name, ...topic }) => {
      check(errorCode, `Topic ${name}`)
      return { ...topic, name: name ?? '' }
    })
  }

  /** Sends a request to the bootstrap server. */
  async send<Key extends ApiKey>(
    key: Key,
    body: ApiOf<Key>['request']['Input'],
    options?: SendOptions,
  ): Promise<ApiOf<Key>['response']['T']> {
    try {
      return await this.#bootstrap.send(key, body, options)
    } catch (error) {
      const { closedHint } = this.#options
      // If the server hangs up before its first Metadata response, append a hint about the likely cause (`closedHint`)
      // to the error message. After that response the hint would be misleading, because the server has already accepted
      // this client.
      if (
        closedHint === undefined ||
        this.#brokers.size > 0 ||
        !(error instanceof PeerError) ||
        error.code !== 'ECLOSED'
      )
        throw error
      throw new ClientError(`${error.message}. ${closedHint}`)
    }
  }

  /** Returns whether the bootstrap server supports this version of the API. */
  serves(key: ApiKey, version = 0): boolean {
    const [oldest, newest] = this.#bootstrap.versions.get(key) ?? [0, -1]
    return version >= oldest && version <= newest
  }

  /**
   * Returns the connection to the broker with this node id. The connection is opened on first use, to the address given
   * in the most recent Metadata response.
   */
  broker(nodeId: number): Promise<Connection> {
    return this.#connection(nodeId, `${nodeId}`)
  }

  /**
   * Returns a second connection to a broker. Use it for a slow request, which would delay all later requests on the
   * broker's usual connection.
   */
  secondConnection(nodeId: number): Promise<Connection> {
    return this.#connection(nodeId, `${nodeId} second`)
  }

  async #connection(nodeId: number, key: string): Promise<Connection> {
    // Unfinished work may still use a closed client. A connection opened now would never be closed, and would keep the
    // process alive.
    if (this.#isClosed) throw new ClientError('The connection to the cluster has been closed.')
    const address = this.#brokers.get(nodeId)
    if (!address) throw new ClientError(`Broker ${nodeId} is not available.`, ErrorCode.BROKER_NOT_AVAILABLE)
    const known = this.#connections.get(key)
    if (known !== undefined) return known
    const connection = this.#open(nodeId, address).then((transport) => new Connection(transport, this.timeoutMs))
    this.#connections.set(key, connection)
    const forget = () => {
      this.#connections.delete(key)
    }
    connection.then((open) => open.onClose(forget), forget)
    return connection
  }

  /**
   * Sends a request to all live brokers, and retries while a coordinator is loading. Returns the responses by broker
   * id.
   */
  async everyBroker<Response extends { errorCode: number }>(
    ask: (broker: Connection) => Promise<Response>,
  ): Promise<Map<number, Response>> {
    await this.topics([])
    const ids = [...this.#brokers.keys()].sort((one, other) => one - other)
    const responses = ids.map(async (nodeId) => {
      const broker = await this.broker(nodeId)
      return [nodeId, await this.#unlessPending(() => ask(broker))] as const
    })
    return new Map(await Promise.all(responses))
  }

  /**
   * Returns a connection to the group's coordinator, after waiting for the coordinator to load the group. Throws
   * ClientError if the lookup fails or the coordinator is not ready in time.
   */
  async coordinator(group: string): Promise<Connection> {
    return (await this.findCoordinator('group', group)).connection
  }

  /**
   * Returns the coordinator of a group or transactional id, after waiting for the coordinator to load its state. Throws
   * ClientError if the lookup fails or the coordinator is not ready within the client's timeout.
   */
  async findCoordinator(kind: CoordinatorKind, key: string): Promise<Coordinator> {
    const { errorCode, coordinator } = await this.#unlessPending(() => this.#tryFindCoordinator(kind, key))
    check(errorCode, `${COORDINATORS[kind].about} ${key}`)
    return coordinator!
  }

  async #tryFindCoordinator(
    kind: CoordinatorKind,
    key: string,
  ): Promise<{ errorCode: number; coordinator?: Coordinator }> {
    const { keyType, probe } = COORDINATORS[kind]
    const request = { keyType, coordinatorKeys: [key] }
    const response = await this.send(API_KEY.FIND_COORDINATOR, request, { version: 4 })
    const { errorCode, nodeId, host, port } = response.coordinators[0]!
    if (errorCode !== ErrorCode.NONE) return { errorCode }
    this.#brokers.set(nodeId, { host, port })
    const connection = await this.broker(nodeId)
    const described = (await probe(connection, key)) ?? ErrorCode.NONE
    return {
      errorCode: COORDINATOR_PENDING.has(described) ? described : ErrorCode.NONE,
      coordinator: { nodeId, connection },
    }
  }

  /**
   * Sends a request, and retries it while the response says that the coordinator is being elected or is still loading.
   * The retries end when the client's timeout has passed.
   */
  async #unlessPending<Response extends { errorCode: number }>(ask: () => Promise<Response>): Promise<Response> {
    const { clock } = this.system
    const deadline = clock.monotonicMs() + this.timeoutMs
    for (;;) {
      const response = await ask()
      if (!COORDINATOR_PENDING.has(response.errorCode) || clock.monotonicMs() >= deadline) return response
      await this.pause(RETRY_MS)
    }
  }

  pause(delayMs: number): Promise<void> {
    return pause(this.system.timers, delayMs)
  }

  async close(): Promise<void> {
    this.#isClosed = true
    const connections = await Promise.allSettled(this.#connections.values())
    for (const connection of connections) if (connection.status === 'fulfilled') connection.value.close()
    this.#bootstrap.close()
  }
}

/** Throws ClientError for any error code but NONE. `about` names what the request was for, such as `Topic orders`. */
export function check(errorCode: number, about: string, message?: string | null): void {
  if (errorCode === ErrorCode.NONE) return
  throw new ClientError(errorText(about, errorCode, message), errorCode, message)
}

export function errorText(about: string, errorCode: number, message?: string | null): string {
  const missing = errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION && /^Topic (\S+)$/.exec(about)?.[1]
  // The error code's standard message is used if the broker's message is missing or empty.
  const text = missing ? `There is no topic ${missing}.` : `${about}: ${message || errorMessage(errorCode)}`
  return `${text} (${errorName(errorCode)})`
}

/** Returns whether the error is a temporary connection failure, so that a retry may succeed. */
export const mayPass = (error: Error): boolean => error instanceof PeerError && !LASTING_FAILURES.includes(error.code)

/** Returns whether the error means that the broker and this client have no version of the request's API in common. */
export const lacksApi = (error: Error): boolean => error instanceof PeerError && error.code === 'EVERSION'

async function connect(system: System, address: HostPort, options: ClientOptions): Promise<Peer> {
  const { clientId, software, security, timeoutMs, slabs } = options
  const limitMs = timeoutMs ?? CONNECT_TIMEOUT_MS
  const limits = { connectTimeoutMs: limitMs, requestTimeoutMs: limitMs }
  try {
    return await new Connector(system, security).connect(address, {
      clientId,
      software,
      ...limits,
      ...(slabs && { slabs }),
    })
  } catch (error) {
    if (!(error instanceof PeerError) || error.code !== 'ETIMEDOUT') throw error
    const where = formatHostPort(address)
    throw new PeerError(
      error.code,
      `${where} did not answer within ${limitMs / 1000} s: the broker may be starting, or waiting for its controllers`,
      error,
    )
  }
}
