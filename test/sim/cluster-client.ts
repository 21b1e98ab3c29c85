import type { MetadataResponse } from '../../protocol/api/03-metadata.ts'
import { API_KEY, type ApiKey, type ApiOf } from '../../protocol/api/index.ts'
import type { HostPort } from '../../src/base/network.ts'
import type { System } from '../../src/base/ports.ts'
import { Peer, PeerError, type PeerOptions, type SendOptions } from '../../src/net/peer.ts'
import type { SaslClientAuthenticator } from '../../src/net/sasl-client-authenticator.ts'
import type { SeededRandom } from '../../src/testing/seeded-random.ts'
import type { ApiVersions } from './client-versions.ts'

const METADATA_TIMEOUT_MS = 2000
const REQUEST_TIMEOUT_MS = 4000

export interface Leader {
  readonly address: HostPort
  readonly id: number
  readonly epoch: number
  readonly topicId: string
}

/**
 * The client that all simulated producers, consumers and administrators use. It holds the connections to the brokers
 * and the latest metadata.
 */
export class ClusterClient {
  readonly name: string
  readonly random: SeededRandom
  /** The library that new connections name. Without one they pass for those of a node. */
  software: PeerOptions['software']
  readonly #system: Pick<System, 'network' | 'timers' | 'clock'>
  readonly #bootstrap: readonly HostPort[]
  readonly #versions: ApiVersions
  readonly #connections = new Map<string, Promise<Peer>>()
  #metadata: MetadataResponse | undefined
  #login: SaslClientAuthenticator | undefined
  /**
   * The leader and leader epoch of each partition, keyed by topic id and partition. An entry is never replaced by
   * metadata with an older leader epoch (KIP-320).
   */
  readonly #leaders = new Map<string, { readonly id: number; readonly epoch: number }>()
  #refreshing: Promise<void> | undefined

  constructor(options: {
    name: string
    system: Pick<System, 'network' | 'timers' | 'clock'>
    bootstrap: readonly HostPort[]
    random: SeededRandom
    /** These win over the version that a request asks for. */
    versions?: ApiVersions
  }) {
    this.#versions = options.versions ?? {}
    this.name = options.name
    this.random = options.random
    this.#system = options.system
    this.#bootstrap = options.bootstrap
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.#system.timers.after(ms, resolve))
  }

  get topics(): MetadataResponse['topics'] {
    return this.#metadata?.topics ?? []
  }

  leader(topic: string, partition: number): Leader | undefined {
    const topicId = this.topics.find(({ name }) => name === topic)?.topicId
    const leader = this.#leaders.get(`${topicId}-${partition}`)
    const broker = this.#metadata?.brokers.find(({ nodeId }) => nodeId === leader?.id)
    if (topicId === undefined || leader === undefined || broker === undefined) return undefined
    return { address: { host: broker.host, port: broker.port }, ...leader, topicId }
  }

  /** Refreshes the metadata until the partition has a leader. Returns undefined once `goesOn` returns false. */
  async findLeader(topic: string, partition: number, goesOn: () => boolean): Promise<Leader | undefined> {
    for (; goesOn(); await this.sleep(50 + this.random.below(200))) {
      const known = this.leader(topic, partition)
      if (known !== undefined) return known
      await this.refresh()
    }
    return undefined
  }

  /** Discards the cached cluster metadata. */
  forget(): void {
    this.#metadata = undefined
  }

  /** Requests metadata from a random broker. If the request fails, the client keeps its old metadata. */
  refresh(): Promise<void> {
    this.#refreshing ??= this.#ask().finally(() => {
      this.#refreshing = undefined
    })
    return this.#refreshing
  }

  async #ask(): Promise<void> {
    const { random } = this
    const known = this.#metadata?.brokers.filter(() => random.below(3) > 0) ?? []
    const candidates = known.length > 0 ? known : this.#bootstrap
    const { host, port } = candidates[random.below(candidates.length)]!
    try {
      const body = { topics: null, allowAutoTopicCreation: false }
      this.#learn(await this.request({ host, port }, API_KEY.METADATA, body, { timeoutMs: METADATA_TIMEOUT_MS }))
    } catch (error) {
      if (!(error instanceof PeerError)) throw error
    }
  }

  #learn(metadata: MetadataResponse): void {
    this.#metadata = metadata
    for (const { topicId, partitions } of metadata.topics) {
      for (const { partitionIndex, leaderId, leaderEpoch } of partitions) {
        const key = `${topicId}-${partitionIndex}`
        if (leaderEpoch >= (this.#leaders.get(key)?.epoch ?? -1))
          this.#leaders.set(key, { id: leaderId, epoch: leaderEpoch })
      }
    }
  }

  /** Sends a request to a broker, and closes the connection after any error. @throws PeerError */
  async request<Key extends ApiKey>(
    address: HostPort,
    key: Key,
    body: ApiOf<Key>['request']['Input'],
    options: SendOptions = {},
  ): Promise<ApiOf<Key>['response']['T']> {
    const connecting = this.#connect(address)
    try {
      return await (await connecting).send(key, body, this.#withVersion(key, options))
    } catch (error) {
      this.#drop(address, connecting)
      throw error
    }
  }

  /** Sends a request that has no response. @throws PeerError */
  async sendOneWay<Key extends ApiKey>(
    address: HostPort,
    key: Key,
    body: ApiOf<Key>['request']['Input'],
  ): Promise<void> {
    await (await this.#connect(address)).sendOneWay(key, body, this.#withVersion(key, {}))
  }

  #withVersion(key: ApiKey, options: SendOptions): SendOptions {
    const version = this.#versions[key]
    return version === undefined ? options : { ...options, version }
  }

  /** Sets the SASL login for all new connections, and closes the current ones. */
  authenticate(login: SaslClientAuthenticator): void {
    this.#login = login
    this.close()
  }

  broker(id: number): HostPort | undefined {
    const broker = this.#metadata?.brokers.find(({ nodeId }) => nodeId === id)
    return broker && { host: broker.host, port: broker.port }
  }

  /** Returns a random broker, for requests that any broker can handle. */
  anyBroker(): HostPort {
    const brokers = this.#metadata?.brokers ?? []
    const candidates = brokers.length > 0 ? brokers : this.#bootstrap
    const { host, port } = candidates[this.random.below(candidates.length)]!
    return { host, port }
  }

  close(): void {
    for (const connecting of this.#connections.values())
      connecting.then(
        (peer) => peer.close(),
        () => {},
      )
    this.#connections.clear()
  }

  #connect(address: HostPort): Promise<Peer> {
    const key = `${address.host}:${address.port}`
    let connecting = this.#connections.get(key)
    if (connecting === undefined) {
      connecting = Peer.connect({
        system: this.#system,
        address,
        clientId: this.name,
        connectTimeoutMs: METADATA_TIMEOUT_MS,
        requestTimeoutMs: REQUEST_TIMEOUT_MS,
        login: this.#login,
        ...(this.software && { software: this.software }),
      })
      this.#connections.set(key, connecting)
      const made = connecting
      made.then(
        (peer) => peer.onClose(() => this.#drop(address, made)),
        () => this.#drop(address, made),
      )
    }
    return connecting
  }

  #drop(address: HostPort, connecting: Promise<Peer>): void {
    const key = `${address.host}:${address.port}`
    if (this.#connections.get(key) !== connecting) return
    this.#connections.delete(key)
    connecting.then(
      (peer) => peer.close(),
      () => {},
    )
  }
}

/** Runs a request, and returns undefined instead of throwing if no response arrives. */
export async function attempt<T>(request: () => Promise<T>): Promise<T | undefined> {
  try {
    return await request()
  } catch (error) {
    if (!(error instanceof PeerError)) throw error
    return undefined
  }
}
