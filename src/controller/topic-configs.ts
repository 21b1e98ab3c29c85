import type { MetadataRecord } from '../../protocol/metadata/index.ts'
import { FEATURE } from '../metadata/features.ts'
import { type MetadataImage, RESOURCE } from '../metadata/image.ts'
import { record } from '../metadata/record.ts'
import type { DecisionConfig } from './ports.ts'

export const MIN_ISR = 'min.insync.replicas'
const UNCLEAN_ELECTION = 'unclean.leader.election.enable'

export const isElrEnabled = (image: MetadataImage): boolean => (image.features.levels.get(FEATURE.ELR_VERSION) ?? 0) > 0

/** Returns a topic's min.insync.replicas, capped at the replication factor of the topic's first partition. */
export function effectiveMinIsr(
  image: MetadataImage,
  topic: string,
  config: Pick<DecisionConfig, 'topicValue'>,
): number {
  const factor = image.topics.byName.get(topic)?.partitions.get(0)?.replicas.length ?? Number.POSITIVE_INFINITY
  return Math.min(config.topicValue(image, topic, MIN_ISR), factor)
}

export const isUncleanElectionEnabled = (image: MetadataImage, topic: string, config: DecisionConfig): boolean =>
  config.topicValue(image, topic, UNCLEAN_ELECTION)

/**
 * Returns the metadata records that change the dynamic configs of a resource, such as a topic. A change of
 * min.insync.replicas also clears the lists of eligible leader replicas (KIP-966), because those lists were computed
 * with the old value of min.insync.replicas.
 */
export function configRecords(
  image: MetadataImage,
  resourceType: number,
  resourceName: string,
  changes: ReadonlyMap<string, string | null>,
): MetadataRecord[] {
  const records = [...changes].map(([name, value]) =>
    record('ConfigRecord', 0, { resourceType, resourceName, name, value }),
  )
  const clears = resourceType === RESOURCE.TOPIC || (resourceType === RESOURCE.BROKER && resourceName === '')
  if (clears && changes.has(MIN_ISR) && isElrEnabled(image)) {
    const topicName = resourceType === RESOURCE.TOPIC ? resourceName : ''
    records.push(record('ClearElrRecord', 0, { topicName }))
  }
  return records
}
