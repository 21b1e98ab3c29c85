import type { ApiKey, ApiOf } from '../../../protocol/api/index.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import type { NodeConnector } from '../../net/connector.ts'
import type { NodeAddress } from '../../net/peer-check.ts'
import { PeerPool } from '../../net/peer-pool.ts'

export interface BrokerClientOptions {
  readonly nodeId: number
  readonly clientId: string
  /** Name of the inter-broker listener. */
  readonly listener: string
  readonly connector: NodeConnector
  image(): MetadataImage
  /** Handles a request that this broker sends to itself. Such a request does not go over the network. */
  callLocal(key: ApiKey, body: unknown): Promise<unknown>
}

/** Sends requests to brokers, and keeps connections open to each broker's inter-broker listener. */
export class BrokerClient {
  readonly #options: BrokerClientOptions
  readonly #pool: PeerPool
  /**
   * Extra connection pools, for requests that need a dedicated connection. Each pool has one connection per broker.
   * `busy` holds the ids of the brokers to which the pool has a request in flight.
   */
  readonly #lanes: { readonly pool: PeerPool; readonly busy: Set<number> }[] = []
  #isClosed = false

  constructor(options: BrokerClientOptions) {
    this.#options = options
    this.#pool = new PeerPool(options.connector, { clientId: options.clientId })
  }

  /**
   * Sends a request to a broker. Rejects if the broker is not registered, cannot be reached, does not respond in time,
   * or supports no suitable API version.
   */
  send<Key extends ApiKey>(
    brokerId: number,
    key: Key,
    body: ApiOf<Key>['request']['Input'],
    timeoutMs: number,
  ): Promise<ApiOf<Key>['response']['T']> {
    return this.#send(this.#pool, brokerId, key, body, timeoutMs)
  }

  /**
   * Sends a slow request, such as one that waits for replication, on a connection of its own. Brokers answer in order,
   * so on a shared connection the slow request would hold up later requests. The caller must limit the number of
   * concurrent calls.
   */
  async sendAlone<Key extends ApiKey>(
    brokerId: number,
    key: Key,
    body: ApiOf<Key>['request']['Input'],
    timeoutMs: number,
  ): Promise<ApiOf<Key>['response']['T']> {
    const { pool, busy } = this.#lanes.find((lane) => !lane.busy.has(brokerId)) ?? this.#addLane()
    busy.add(brokerId)
    try {
      return await this.#send(pool, brokerId, key, body, timeoutMs)
    } finally {
      busy.delete(brokerId)
    }
  }

  #addLane() {
    const { connector, clientId } = this.#options
    const lane = { pool: new PeerPool(connector, { clientId }), busy: new Set<number>() }
    if (this.#isClosed) lane.pool.close()
    this.#lanes.push(lane)
    return lane
  }

  async #send<Key extends ApiKey>(
    pool: PeerPool,
    brokerId: number,
    key: Key,
    body: ApiOf<Key>['request']['Input'],
    timeoutMs: number,
  ): Promise<ApiOf<Key>['response']['T']> {
    const { nodeId, listener, image, callLocal } = this.#options
    if (brokerId === nodeId) return (await callLocal(key, body)) as ApiOf<Key>['response']['T']
    return pool.send(brokerAddress(image(), brokerId, listener), key, body, timeoutMs)
  }

  get #pools(): PeerPool[] {
    return [this.#pool, ...this.#lanes.map(({ pool }) => pool)]
  }

  /**
   * Closes the connections to brokers that are no longer live. A broker that died may not have closed its end of a
   * connection, so the connection could otherwise stay open.
   */
  brokersChanged(): void {
    const { listener, image } = this.#options
    const live = [...image().cluster.brokers.values()].filter(({ fenced }) => !fenced)
    const addresses = live.flatMap(({ id, endpoints }) =>
      endpoints.filter(({ name }) => name === listener).map((endpoint) => ({ ...endpoint, id })),
    )
    for (const pool of this.#pools) pool.retainOnly(addresses)
  }

  close(): void {
    this.#isClosed = true
    for (const pool of this.#pools) pool.close()
  }
}

export function brokerAddress(image: MetadataImage, brokerId: number, listener: string): NodeAddress {
  const address = image.cluster.brokers.get(brokerId)?.endpoints.find(({ name }) => name === listener)
  if (address === undefined) throw new Error(`broker ${brokerId} has no listener ${listener}`)
  return { ...address, id: brokerId }
}
