import type { HostPort } from '../../base/network.ts'
import type { BrokerImage } from '../../metadata/image.ts'
import type { NodeConnector } from '../../net/connector.ts'
import type { Peer } from '../../net/peer.ts'
import type { BrokerConfig } from '../config/config.ts'

const TIMEOUT_MS = 5000
/** The id of the security protocol PLAINTEXT in a broker's registration. */
const PLAINTEXT = 0

export interface BrokerAccess {
  readonly nodeId: number
  /** Name of the inter-broker listener. It is empty on a node without the broker role. */
  readonly listener: string
  readonly config: Pick<BrokerConfig, 'inter.broker.listener.name'>
  readonly connector: NodeConnector
}

/** Opens a connection from the controller. Returns undefined if the broker has no listener that this node can use. */
export function connectToBroker(broker: BrokerImage, purpose: string, access: BrokerAccess): Promise<Peer> | undefined {
  const address = addressOf(broker, access)
  const clientId = `controller-${access.nodeId}-${purpose}`
  const options = { clientId, connectTimeoutMs: TIMEOUT_MS, requestTimeoutMs: TIMEOUT_MS }
  return address && access.connector.connect({ ...address, id: broker.id }, options)
}

function addressOf({ endpoints }: BrokerImage, { listener, config }: BrokerAccess): HostPort | undefined {
  if (listener !== '') return endpoints.find(({ name }) => name === listener)
  // This node is only a controller, and has no TLS or SASL settings for connecting to brokers. So choose one of the
  // broker's plaintext listeners.
  const wanted = config['inter.broker.listener.name']?.toUpperCase()
  const plaintext = endpoints.filter(({ securityProtocol }) => securityProtocol === PLAINTEXT)
  return wanted === undefined ? plaintext[0] : plaintext.find(({ name }) => name === wanted)
}
