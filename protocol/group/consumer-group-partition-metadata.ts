import { message } from '../schema/message.ts'
import { array, int32, string, uuid } from '../schema/types.ts'

/**
 * This record stores the partition counts of a consumer group's topics (KIP-848). Apache Kafka stopped creating such
 * records with KIP-1101. Odradek does not create them either: it only reads existing ones, and deletes them by writing
 * tombstones.
 */

export const ConsumerGroupPartitionMetadataKey = message(
  'ConsumerGroupPartitionMetadataKey',
  { key: 4, versions: [0, 0], flexible: 'never' },
  {
    groupId: string,
  },
)
export type ConsumerGroupPartitionMetadataKey = typeof ConsumerGroupPartitionMetadataKey.T

export const ConsumerGroupPartitionMetadataValue = message(
  'ConsumerGroupPartitionMetadataValue',
  { key: 4, versions: [0, 0], flexible: 0 },
  {
    topics: array({
      topicId: uuid,
      topicName: string,
      numPartitions: int32,
      partitionMetadata: array({ partition: int32, racks: array(string) }),
    }),
  },
)
export type ConsumerGroupPartitionMetadataValue = typeof ConsumerGroupPartitionMetadataValue.T
