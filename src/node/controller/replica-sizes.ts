import { API_KEY } from '../../../protocol/api/index.ts'
import type { HostPort } from '../../base/network.ts'
import type { ReplicaBytes } from '../../controller/balance/rebalancer.ts'
import type { BrokerImage, MetadataImage } from '../../metadata/image.ts'
import type { Connector } from '../../net/connector.ts'
import type { BrokerConfig } from '../config/config.ts'

const TIMEOUT_MS = 5000
/** The id of the security protocol PLAINTEXT in a broker's registration. */
const PLAINTEXT = 0

export interface ReplicaSizesOptions {
  readonly nodeId: number
  /** Name of the inter-broker listener. It is empty on a node without the broker role. */
  readonly listener: string
  readonly config: Pick<BrokerConfig, 'inter.broker.listener.name'>
  readonly connector: Connector
  image(): MetadataImage
}

/**
 * Asks all live brokers for the sizes of their replicas. A partition's size is that of its largest replica, since
 * smaller replicas may still be catching up. A partition that no broker reports has size 0.
 */
export async function replicaSizes(options: ReplicaSizesOptions): Promise<ReplicaBytes> {
  const live = [...options.image().cluster.brokers.values()].filter(({ fenced }) => !fenced)
  const answers = await Promise.allSettled(
    live.map((broker) => {
      const address = addressOf(broker, options)
      return address === undefined ? [] : sizesAt(address, options)
    }),
  )
  const bytes = new Map<string, number>()
  for (const answer of answers) {
    if (answer.status === 'rejected') continue
    for (const [partition, size] of answer.value) bytes.set(partition, Math.max(size, bytes.get(partition) ?? 0))
  }
  return (topic, index) => bytes.get(`${topic}-${index}`) ?? 0
}

/** Chooses the broker address to use for DescribeLogDirs. */
function addressOf({ endpoints }: BrokerImage, { listener, config }: ReplicaSizesOptions): HostPort | undefined {
  if (listener !== '') return endpoints.find(({ name }) => name === listener)
  // This node is only a controller, and has no TLS or SASL settings for connecting to brokers. So choose one of the
  // broker's plaintext listeners.
  const wanted = config['inter.broker.listener.name']?.toUpperCase()
  const plaintext = endpoints.filter(({ securityProtocol }) => securityProtocol === PLAINTEXT)
  return wanted === undefined ? plaintext[0] : plaintext.find(({ name }) => name === wanted)
}

async function sizesAt(address: HostPort, { nodeId, connector }: ReplicaSizesOptions): Promise<[string, number][]> {
  const clientId = `controller-${nodeId}-rebalancer`
  const peer = await connector.connect(address, { clientId, connectTimeoutMs: TIMEOUT_MS })
  try {
    const { results } = await peer.send(API_KEY.DESCRIBE_LOG_DIRS, { topics: null }, { timeoutMs: TIMEOUT_MS })
    return results.flatMap(({ topics }) =>
      topics.flatMap(({ name, partitions }) =>
        partitions.map(({ partitionIndex, partitionSize }): [string, number] => [
          `${name}-${partitionIndex}`,
          Number(partitionSize),
        ]),
      ),
    )
  } finally {
    peer.close()
  }
}
