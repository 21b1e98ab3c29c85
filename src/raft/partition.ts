import { ONE_UUID } from '../../protocol/wire/uuid.ts'

/** The topic name under which requests address the metadata log. */
export const METADATA_TOPIC = '__cluster_metadata'
export const METADATA_TOPIC_ID = ONE_UUID
export const METADATA_PARTITION = 0

/**
 * Returns a request's partition if the request has exactly one partition and that partition is the metadata log.
 * Otherwise it returns undefined.
 */
export function onlyPartition<P>(
  topics: readonly { readonly partitions: readonly P[] }[],
  isMetadata: (partition: P) => boolean,
): P | undefined {
  const partitions = topics.length === 1 ? topics[0]!.partitions : []
  return partitions.length === 1 && isMetadata(partitions[0]!) ? partitions[0] : undefined
}

/**
 * Extracts the entry for `__cluster_metadata-0` from a Raft request that identifies topics by name. Returns undefined
 * if the entry is missing or the request also lists other partitions.
 */
export const metadataPartition = <P extends { readonly partitionIndex: number }>(
  topics: readonly { readonly topicName: string; readonly partitions: readonly P[] }[],
): P | undefined =>
  topics[0]?.topicName === METADATA_TOPIC
    ? onlyPartition(topics, ({ partitionIndex }) => partitionIndex === METADATA_PARTITION)
    : undefined

export const inMetadataTopic = <P extends object>(partition: P) => [
  { topicName: METADATA_TOPIC, partitions: [{ partitionIndex: METADATA_PARTITION, ...partition }] },
]
