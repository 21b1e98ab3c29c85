import { API_KEY } from '../../../protocol/api/index.ts'
import type { ReplicaBytes } from '../../controller/balance/rebalancer.ts'
import type { BrokerImage, MetadataImage } from '../../metadata/image.ts'
import { type BrokerAccess, connectToBroker } from './connect-to-broker.ts'

export interface ReplicaSizesOptions extends BrokerAccess {
  image(): MetadataImage
}

/**
 * Asks all live brokers for the sizes of their replicas. A partition's size is that of its largest replica, since
 * smaller replicas may still be catching up. A partition that no broker reports has size 0.
 */
export async function replicaSizes(options: ReplicaSizesOptions): Promise<ReplicaBytes> {
  const live = [...options.image().cluster.brokers.values()].filter(({ fenced }) => !fenced)
  const answers = await Promise.allSettled(live.map((broker) => sizesOn(broker, options)))
  const bytes = new Map<string, number>()
  for (const answer of answers) {
    if (answer.status === 'rejected') continue
    for (const [partition, size] of answer.value) bytes.set(partition, Math.max(size, bytes.get(partition) ?? 0))
  }
  return (topic, index) => bytes.get(`${topic}-${index}`) ?? 0
}

async function sizesOn(broker: BrokerImage, access: BrokerAccess): Promise<[string, number][]> {
  const peer = await connectToBroker(broker, 'rebalancer', access)
  if (peer === undefined) return []
  try {
    const { results } = await peer.send(API_KEY.DESCRIBE_LOG_DIRS, { topics: null })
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
