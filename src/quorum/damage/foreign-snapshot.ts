import type { MetadataRecord } from '../../../protocol/metadata/index.ts'
import { CommittedBatches } from '../committed-batches.ts'
import type { MetadataLog } from '../metadata-log.ts'

/**
 * Returns evidence that a snapshot of the leader does not continue the committed records of `log`. A snapshot has no
 * history to compare, but within one history, broker epochs and producer ids only grow.
 */
export function contradiction(log: MetadataLog, snapshot: readonly MetadataRecord[]): string | undefined {
  const committed = new CommittedBatches(log)
  committed.advance(log.committedEnd?.endOffset ?? 0)
  const { cluster, producerIds } = committed.loader.image
  let nextProducerId = 0
  for (const { type, value } of snapshot) {
    if (type === 'ProducerIdsRecord') nextProducerId = Number(value.nextProducerId)
    if (type !== 'RegisterBrokerRecord') continue
    const known = cluster.brokers.get(value.brokerId)
    if (known !== undefined && known.incarnationId !== value.incarnationId && known.epoch >= value.brokerEpoch)
      return `the leader's snapshot lacks the registration of broker ${known.id} at offset ${known.epoch}`
  }
  if (nextProducerId >= producerIds.next) return undefined
  return `the leader's snapshot lacks the producer ids ${nextProducerId} to ${producerIds.next - 1}`
}
