import type { ApiKey, ApiOf } from '../../../protocol/api/index.ts'
import type { HostPort } from '../../base/network.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import type { Connector } from '../../net/connector.ts'
import { PeerPool } from '../../net/peer-pool.ts'

export interface BrokerClientOptions {
  readonly nodeId: number
  readonly clientId: string
  /** Name of the inter-broker listener. */
  readonly listener: string
  readonly connector: Connector
  image(): MetadataImage
  /** Handles a request to this broker itself, without the network. */
  callLocal(key: ApiKey, body: unknown): Promise<unknown>
}

/** Sends requests to brokers. Keeps a connection to the inter-broker listener of each. */
export class BrokerClient {
  readonly #options: BrokerClientOptions
  readonly #pool: PeerPool

  constructor(options: BrokerClientOptions) {
    this.#options = options
    this.#pool = new PeerPool(options.connector, { clientId: options.clientId })
  }

  /** Rejects as PeerPool does, and if the broker is not registered. */
  async send<Key extends ApiKey>(
    brokerId: number,
    key: Key,
    body: ApiOf<Key>['request']['Input'],
    timeoutMs: number,
  ): Promise<ApiOf<Key>['response']['T']> {
    const { nodeId, listener, image, callLocal } = this.#options
    if (brokerId === nodeId) return (await callLocal(key, body)) as ApiOf<Key>['response']['T']
    return this.#pool.send(brokerAddress(image(), brokerId, listener), key, body, timeoutMs)
  }

  /** Closes the connections to brokers that are dead, which may not have closed them. */
  brokersChanged(): void {
    const { listener, image } = this.#options
    const live = [...image().cluster.brokers.values()].filter(({ fenced }) => !fenced)
    this.#pool.retainOnly(live.flatMap(({ endpoints }) => endpoints.find(({ name }) => name === listener) ?? []))
  }

  close(): void {
    this.#pool.close()
  }
}

export function brokerAddress(image: MetadataImage, brokerId: number, listener: string): HostPort {
  const address = image.cluster.brokers.get(brokerId)?.endpoints.find(({ name }) => name === listener)
  if (address === undefined) throw new Error(`broker ${brokerId} has no listener ${listener}`)
  return address
}
