import { API_KEY, type ApiKey, type ApiOf } from '../../../protocol/api/index.ts'
import { ErrorCode, errorMessage, errorName } from '../../../protocol/errors.ts'
import { isSameClusterId } from '../../../protocol/wire/uuid.ts'
import { type ClusterCommands, clusterCommands, type Reach } from '../../base/advice.ts'
import type { HostPort } from '../../base/network.ts'
import type { System } from '../../base/ports.ts'
import type { SlabPool } from '../../base/slabs.ts'
import { pause } from '../../base/time.ts'
import type { ClientSecurity } from '../../net/connector.ts'
import { formatHostPort } from '../../net/listener.ts'
import { type Peer, PeerError, type SendOptions } from '../../net/peer.ts'
import { ClientError } from './client-error.ts'
import { ensureCluster, OtherCluster, replaced } from './cluster-id.ts'
import { COORDINATOR_PENDING, isCoordinatorPending, retrying } from './retry.ts'
import { connect, type KnownBroker, Servers } from './servers.ts'

/** The default request timeout. The first request on a connection uses the connect timeout instead. */
const REQUEST_TIMEOUT_MS = 30_000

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
  /** Lets clients of one cluster share the brokers' addresses, so that a new client can connect through any of them. */
  readonly knownBrokers?: Map<number, KnownBroker>
  /** How the commands that messages advise reach this cluster. The default is the address of a live broker. */
  readonly reach?: Reach | undefined
  /** Called for each request, with its pending response. */
  readonly onRequest?: ((response: Promise<unknown>) => void) | undefined
  /** Called once when an operation has failed for some seconds, and is still being retried. */
  readonly onStalled?: ((reason: string) => void) | undefined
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
  partitions: {
    partitionIndex: number
    leaderId: number
    leaderEpoch: number
    replicaNodes: number[]
    isrNodes: number[]
  }[]
}

/** Carries requests to one broker, either over a network connection (a Peer) or by direct calls within this process. */
export type Transport = Pick<Peer, 'versions' | 'send' | 'sendOneWay' | 'onClose' | 'close'>

/**
 * A `Connection` or a `Client`, for sending requests that any broker can answer. A `Client` sends them to its bootstrap
 * server.
 */
export type Sender = Pick<Connection, 'send' | 'timeoutMs'>

type Open = (nodeId: number, address: HostPort) => Promise<Transport>
type Settings = Pick<
  ClientOptions,
  'software' | 'timeoutMs' | 'closedHint' | 'isBesideBroker' | 'onStalled' | 'onRequest' | 'reach'
> & {
  /** Without this, the client cannot replace its bootstrap connection. */
  readonly servers?: Servers
  readonly metadataVersion?: () => number | undefined
}

/** A connection to one broker. */
export class Connection {
  /** The time limit for a request. It is also sent to the broker, in the request's `timeoutMs` field. */
  readonly timeoutMs: number
  readonly #peer: Transport
  readonly #onRequest: ClientOptions['onRequest']
  #inFlight = 0
  #isRetired = false
  #isClosed = false

  constructor(peer: Transport, timeoutMs: number, onRequest?: ClientOptions['onRequest']) {
    this.#peer = peer
    this.#onRequest = onRequest
    this.timeoutMs = timeoutMs
    peer.onClose(() => {
      this.#isClosed = true
    })
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  get versions(): Peer['versions'] {
    return this.#peer.versions
  }

  onClose(hook: () => void): void {
    this.#peer.onClose(hook)
  }

  async send<Key extends ApiKey>(
    key: Key,
    body: ApiOf<Key>['request']['Input'],
    options: SendOptions = {},
  ): Promise<ApiOf<Key>['response']['T']> {
    this.#inFlight++
    try {
      const response = this.#peer.send(key, body, { timeoutMs: this.timeoutMs, ...options })
      this.#onRequest?.(response)
      return await response
    } catch (error) {
      // Later requests would wait behind this one, and a machine that has lost power never closes its connections.
      if (error instanceof PeerError && error.code === 'ETIMEDOUT') this.retire()
      throw error
    } finally {
      if (--this.#inFlight === 0 && this.#isRetired) this.close()
    }
  }

  /** Closes the connection as soon as no request is waiting for a response. */
  retire(): void {
    this.#isRetired = true
    if (this.#inFlight === 0) this.close()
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

/**
 * Client of one cluster. Sends requests to the bootstrap server, to other brokers and to coordinators. A closed
 * connection is replaced at its next use, and any broker can become the bootstrap server. A request whose connection
 * fails is not sent again: `retrying` does that for operations that are safe to repeat.
 */
export class Client {
  readonly system: System
  /** The time limit for a request. The limit is also sent to the broker, in the request's `timeoutMs` field. */
  readonly timeoutMs: number
  readonly software: ClientOptions['software']
  readonly isBesideBroker: boolean
  readonly onStalled: ClientOptions['onStalled']
  #bootstrap: Connection
  #reconnecting: Promise<void> | undefined
  #isAccepted = false
  #hangUps = 0
  /** Undefined before the first Metadata response, and null if the brokers give no id. */
  #clusterId: string | null | undefined
  #acceptsOtherCluster = false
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
    this.onStalled = options.onStalled
    this.#options = options
    this.#open = open
    this.#bootstrap = new Connection(bootstrap, this.timeoutMs, options.onRequest)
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
  static async connect(system: System, addresses: readonly HostPort[], options: ClientOptions): Promise<Client> {
    const open: Open = (_, address) => connect(system, address, options)
    const servers = new Servers(system, addresses, options)
    const metadataVersion = () => options.metadataVersion?.(servers.current!)
    return new Client(system, await servers.connectFirst(), open, { ...options, servers, metadataVersion })
  }

  /** The addresses of the live brokers in the most recent Metadata response, by node id. */
  get brokers(): ReadonlyMap<number, HostPort> {
    return this.#brokers
  }

  /** The commands to advise, with the options that lead to this cluster. */
  get commands(): ClusterCommands {
    const [broker] = this.#brokers.values()
    return clusterCommands(this.#options.reach ?? { servers: broker && formatHostPort(broker) })
  }

  /** Calls `hook` when the connection to the present bootstrap server has closed. */
  onClose(hook: () => void): void {
    this.#bootstrap.onClose(hook)
  }

  /** Makes the next broker the bootstrap server. */
  leaveBootstrapServer(): void {
    if (this.#options.servers !== undefined) this.#bootstrap.retire()
  }

  async #reconnect(servers: Servers): Promise<void> {
    try {
      const peer = await servers.connectNext(this.#acceptsOtherCluster ? null : (this.#clusterId ?? null))
      this.#bootstrap = new Connection(peer, this.timeoutMs, this.#options.onRequest)
      this.#allTopics = undefined
      if (this.#isClosed) this.#bootstrap.close()
    } finally {
      this.#reconnecting = undefined
    }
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
    this.#ensureSameCluster(response.clusterId)
    this.#brokers = new Map(response.brokers.map(({ nodeId, host, port }) => [nodeId, { host, port }]))
    this.#options.servers?.learn(this.#brokers, response.clusterId)
    return response.topics.map(({ errorCode, name, ...topic }) => {
      check(errorCode, `Topic ${name}`)
      return { ...topic, name: name ?? '' }
    })
  }

  /** Returns what one broker knows of the named topics, or of all topics. A topic that it lacks has no partitions. */
  async topicsAt(nodeId: number, names: readonly string[] | null): Promise<TopicMetadata[]> {
    const request = { topics: names?.map((name) => ({ name })) ?? null, allowAutoTopicCreation: false }
    const { clusterId, topics } = await (await this.broker(nodeId)).send(API_KEY.METADATA, request)
    this.#ensureSameCluster(clusterId)
    return topics.map((topic) => ({ ...topic, name: topic.name ?? '' }))
  }

  /** Lets the next Metadata response be that of another cluster, for a caller that keeps no offsets. */
  acceptOtherCluster(): void {
    this.#acceptsOtherCluster = true
  }

  /** A broker without a data directory restarts as a new cluster, in which the old offsets mean other records. */
  #ensureSameCluster(clusterId: string | null): void {
    if (this.#acceptsOtherCluster || !this.#clusterId) this.#clusterId = clusterId
    this.#acceptsOtherCluster = false
    if (clusterId !== null && !isSameClusterId(clusterId, this.#clusterId!)) throw replaced(this.#clusterId!, clusterId)
  }

  /** Sends a request to the bootstrap server. */
  async send<Key extends ApiKey>(
    key: Key,
    body: ApiOf<Key>['request']['Input'],
    options?: SendOptions,
  ): Promise<ApiOf<Key>['response']['T']> {
    const { servers, closedHint } = this.#options
    if (this.#bootstrap.isClosed && servers !== undefined) {
      this.#ensureOpen()
      this.#reconnecting ??= this.#reconnect(servers)
      await this.#reconnecting
    }
    try {
      const response = await this.#bootstrap.send(key, body, options)
      this.#isAccepted = true
      return response
    } catch (error) {
      // If the server hangs up before its first response, append a hint about the likely cause (`closedHint`)
      // to the error message. After that response the hint would be misleading, because the server has already accepted
      // this client.
      if (closedHint === undefined || this.#isAccepted || !(error instanceof PeerError) || error.code !== 'ECLOSED')
        throw error
      // A restart or an idle timeout looks the same, but does not recur.
      if (key === API_KEY.METADATA && this.#hangUps++ === 0) return this.send(key, body, options)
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

  #ensureOpen(): void {
    // Unfinished work may still use a closed client. A connection opened now would never be closed, and would keep the
    // process alive.
    if (this.#isClosed) throw new ClientError('The connection to the cluster has been closed.')
  }

  async #connection(nodeId: number, key: string): Promise<Connection> {
    this.#ensureOpen()
    const address = this.#brokers.get(nodeId)
    if (!address) throw new ClientError(`Broker ${nodeId} is not available.`, ErrorCode.BROKER_NOT_AVAILABLE)
    const known = this.#connections.get(key)
    if (known !== undefined) return known
    const connection = this.#openInCluster(nodeId, address).then(
      (transport) => new Connection(transport, this.timeoutMs, this.#options.onRequest),
    )
    this.#connections.set(key, connection)
    const forget = () => {
      this.#connections.delete(key)
    }
    connection.then((open) => open.onClose(forget), forget)
    return connection
  }

  async #openInCluster(nodeId: number, address: HostPort): Promise<Transport> {
    const transport = await this.#open(nodeId, address)
    const { servers } = this.#options
    try {
      if (servers !== undefined) await ensureCluster(transport, address, this.#clusterId ?? null)
    } catch (error) {
      // The address is not to blame if the bootstrap server has become another cluster too.
      if (error instanceof OtherCluster) await this.topics([])
      throw error
    }
    return transport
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
      const askLoaded = async () => {
        const response = await ask(broker)
        if (COORDINATOR_PENDING.has(response.errorCode)) check(response.errorCode, `Broker ${nodeId}`)
        return response
      }
      return [nodeId, await retrying(this, askLoaded, { passes: isCoordinatorPending })] as const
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
  findCoordinator(kind: CoordinatorKind, key: string): Promise<Coordinator> {
    return retrying(this, () => this.#askForCoordinator(kind, key), { passes: isCoordinatorPending })
  }

  async #askForCoordinator(kind: CoordinatorKind, key: string): Promise<Coordinator> {
    const { keyType, about, probe } = COORDINATORS[kind]
    if (this.#clusterId === undefined && this.#options.servers !== undefined) await this.topics([])
    const request = { keyType, coordinatorKeys: [key] }
    const response = await this.send(API_KEY.FIND_COORDINATOR, request, { version: 4 })
    const { errorCode, nodeId, host, port } = response.coordinators[0]!
    check(errorCode, `${about} ${key}`)
    this.#brokers.set(nodeId, { host, port })
    const connection = await this.broker(nodeId)
    const described = (await probe(connection, key)) ?? ErrorCode.NONE
    if (COORDINATOR_PENDING.has(described)) check(described, `${about} ${key}`)
    return { nodeId, connection }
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
  throw new ClientError(errorText(about, errorCode, message), errorCode, message, missingTopicsOf(about, errorCode))
}

export const missingTopicsOf = (about: string, errorCode: number): string[] =>
  errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION ? (/^Topic (\S+)$/.exec(about)?.slice(1) ?? []) : []

export const noSuchTopic = (name: string): string => `There is no topic ${name}.`

export function errorText(about: string, errorCode: number, message?: string | null): string {
  const [missing] = missingTopicsOf(about, errorCode)
  // The error code's standard message is used if the broker's message is missing or empty.
  const text = missing ? noSuchTopic(missing) : `${about}: ${message || errorMessage(errorCode)}`
  return `${text} (${errorName(errorCode)})`
}

/** Returns whether the error means that the broker and this client have no version of the request's API in common. */
export const lacksApi = (error: Error): boolean => error instanceof PeerError && error.code === 'EVERSION'
