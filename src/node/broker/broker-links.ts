import { API_KEY } from '../../../protocol/api/index.ts'
import type { System } from '../../base/ports.ts'
import type { SlabPool } from '../../base/slabs.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import { Peer } from '../../net/peer.ts'
import type { SaslClientAuthenticator } from '../../net/sasl-client-authenticator.ts'
import type { LeaderLink, LeaderLinks } from '../../replica/ports.ts'
import { brokerAddress } from './broker-client.ts'

export interface BrokerLinksOptions {
  readonly system: Pick<System, 'network' | 'timers'>
  readonly nodeId: number
  /** Name of the inter-broker listener. */
  readonly listener: string
  readonly config: { readonly 'replica.socket.timeout.ms': number }
  /** Undefined if the inter-broker listener does not use SASL. */
  readonly login?: SaslClientAuthenticator | undefined
  readonly slabs: SlabPool
  image(): MetadataImage
}

/** Returns the connections of followers to leaders. */
export function brokerLinks({
  system,
  nodeId,
  listener,
  config,
  login,
  slabs,
  image,
}: BrokerLinksOptions): LeaderLinks {
  return {
    async connect(brokerId) {
      const address = brokerAddress(image(), brokerId, listener)
      const timeoutMs = config['replica.socket.timeout.ms']
      const peer = await Peer.connect({
        system,
        address: { host: address.host, port: address.port },
        clientId: `broker-${nodeId}-fetcher`,
        login,
        slabs,
        connectTimeoutMs: timeoutMs,
        requestTimeoutMs: timeoutMs,
      })
      const link: LeaderLink = {
        fetch: (request, version) => peer.send(API_KEY.FETCH, request, { version }),
        listOffsets: (request, version) => peer.send(API_KEY.LIST_OFFSETS, request, { version }),
        close: () => peer.close(),
      }
      return link
    },
  }
}
