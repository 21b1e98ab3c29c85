import { API_KEY } from '../../../protocol/api/index.ts'
import type { SlabPool } from '../../base/slabs.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import type { NodeConnector } from '../../net/connector.ts'
import type { LeaderLink, LeaderLinks } from '../../replica/ports.ts'
import { brokerAddress } from './broker-client.ts'

export interface BrokerLinksOptions {
  readonly nodeId: number
  /** Name of the inter-broker listener. */
  readonly listener: string
  readonly config: { readonly 'replica.socket.timeout.ms': number }
  readonly connector: NodeConnector
  readonly slabs: SlabPool
  image(): MetadataImage
}

/** Returns the functions with which this broker, as a follower, connects to the leaders of its partitions. */
export function brokerLinks({ nodeId, listener, config, connector, slabs, image }: BrokerLinksOptions): LeaderLinks {
  return {
    async connect(brokerId, connectTimeoutMs) {
      const address = brokerAddress(image(), brokerId, listener)
      const peer = await connector.connect(address, {
        clientId: `broker-${nodeId}-fetcher`,
        slabs,
        connectTimeoutMs,
        requestTimeoutMs: config['replica.socket.timeout.ms'],
      })
      const link: LeaderLink = {
        fetch: (request, version, timeoutMs) => peer.send(API_KEY.FETCH, request, { version, timeoutMs }),
        listOffsets: (request, version) => peer.send(API_KEY.LIST_OFFSETS, request, { version }),
        close: () => peer.close(),
      }
      return link
    },
  }
}
