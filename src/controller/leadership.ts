import type { MetadataRecord } from '../../protocol/metadata/index.ts'
import { directoryForNewReplica, isOnlineDirectory } from '../metadata/directory-id.ts'
import { isActive, type MetadataImage, NO_LEADER, type PartitionImage, type TopicImage } from '../metadata/image.ts'
import { type ChangeRequest, changePartition } from './partition-change.ts'
import type { DecisionConfig } from './ports.ts'
import { effectiveMinIsr, isElrEnabled, isUncleanElectionEnabled } from './topic-configs.ts'

/** A change in a broker's state that affects the leaders and ISRs of its partitions. */
export type BrokerEvent =
  /** The broker has been fenced, is shutting down or has stopped. It leaves the ISR and cannot be a leader. */
  | 'LEAVES'
  /** The broker stopped uncleanly or was unregistered: its replicas may lack committed records. */
  | 'LOST_DATA'
  /** The broker has been unfenced. It may become the leader of partitions that have no leader. */
  | 'RETURNS'

/** Returns the leader and ISR changes for all partitions that are affected by a change in a broker's state. */
export const partitionChanges = (
  image: MetadataImage,
  brokerId: number,
  event: BrokerEvent,
  config: DecisionConfig,
): MetadataRecord[] =>
  changesWhere(image, brokerId, event, config, (partition) => isConcerned(partition, brokerId, event))

/**
 * Returns the leader and ISR changes for all partitions that have a replica in one of this broker's failed log
 * directories.
 */
export function directoryChanges(
  image: MetadataImage,
  brokerId: number,
  failed: readonly string[],
  config: DecisionConfig,
): MetadataRecord[] {
  return changesWhere(
    image,
    brokerId,
    'LEAVES',
    config,
    ({ isr, replicas, directories }) =>
      isr.includes(brokerId) && failed.includes(directories[replicas.indexOf(brokerId)]!),
  )
}

function changesWhere(
  image: MetadataImage,
  brokerId: number,
  event: BrokerEvent,
  config: DecisionConfig,
  isConcerned: (partition: PartitionImage) => boolean,
): MetadataRecord[] {
  const records: MetadataRecord[] = []
  for (const topic of image.topics.byId.values()) {
    const concerned = [...topic.partitions.values()].filter(isConcerned)
    if (concerned.length === 0) continue
    const request = { ...topicChange(image, topic, config), uncleanlyStopped: event === 'LOST_DATA' ? [brokerId] : [] }
    for (const partition of concerned) {
      const change = changePartition({
        ...request,
        partition,
        isr: event === 'RETURNS' ? partition.isr : partition.isr.filter((id) => id !== brokerId),
        isAcceptable: (id) => isAcceptable(image, partition, id, id === brokerId ? event : undefined),
      })
      if (change) records.push(change)
    }
  }
  return records
}

/**
 * Returns the topic-wide settings that are needed to change a partition's leader or ISR, such as min.insync.replicas.
 */
export function topicChange(image: MetadataImage, topic: TopicImage, config: DecisionConfig) {
  return {
    topicId: topic.id,
    level: image.features.metadataVersion,
    elrEnabled: isElrEnabled(image),
    minIsr: effectiveMinIsr(image, topic.name, config),
    election: isUncleanElectionEnabled(image, topic.name, config) ? 'UNCLEAN' : 'ONLINE',
    directoryFor: (id) => directoryForNewReplica(image.cluster.brokers.get(id)),
  } satisfies Partial<ChangeRequest>
}

function isConcerned(partition: PartitionImage, brokerId: number, event: BrokerEvent): boolean {
  switch (event) {
    case 'LEAVES':
      return partition.isr.includes(brokerId)
    case 'LOST_DATA':
      return partition.isr.includes(brokerId) || partition.elr.includes(brokerId)
    case 'RETURNS':
      return partition.leader === NO_LEADER && partition.replicas.includes(brokerId)
  }
}

/**
 * Returns whether a replica may become leader. The replica must be on a live broker, and in a log directory that is
 * online.
 * @param event a change to the broker that is not in `image` yet, such as being fenced
 */
export function isAcceptable(
  image: MetadataImage,
  partition: PartitionImage,
  id: number,
  event?: BrokerEvent,
): boolean {
  const broker = image.cluster.brokers.get(id)
  if (broker === undefined || (event !== undefined && event !== 'RETURNS')) return false
  const directory = partition.directories[partition.replicas.indexOf(id)]
  if (directory !== undefined && !isOnlineDirectory(broker, directory)) return false
  return event === 'RETURNS' || isActive(image, id)
}

export const leadsAnything = ({ topics }: MetadataImage, brokerId: number): boolean =>
  [...topics.byId.values()].some(({ partitions }) => [...partitions.values()].some(({ leader }) => leader === brokerId))
