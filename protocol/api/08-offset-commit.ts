import { message } from '../schema/message.ts'
import { array, exactInt53, int16, int32, int53, string, uuid } from '../schema/types.ts'

/**
 * OffsetCommit commits offsets of a group. In Apache Kafka, v0 stored the offsets in ZooKeeper. v1 adds the generation
 * and the member id. Only v1 has a timestamp per partition, and only v2 to v4 have a retention time. v3 adds the
 * throttle time. v6 adds the leader epoch (KIP-320). v7 supports static members (KIP-345). v8 is flexible. v9 supports
 * groups of the consumer protocol, and v10 uses topic ids in place of names (KIP-848).
 */

export const OffsetCommitRequest = message(
  'OffsetCommitRequest',
  { key: 8, versions: [0, 10], flexible: 8 },
  {
    groupId: string,
    generationIdOrMemberEpoch: int32.since(1).default(-1).ignorable(),
    memberId: string.since(1).ignorable(),
    groupInstanceId: string.since(7).nullable().default(null),
    retentionTimeMs: int53.versions(2, 4).default(-1).ignorable(),
    topics: array({
      name: string.until(9).ignorable(),
      topicId: uuid.since(10).ignorable(),
      partitions: array({
        partitionIndex: int32,
        committedOffset: exactInt53,
        committedLeaderEpoch: int32.since(6).default(-1).ignorable(),
        commitTimestamp: int53.versions(1, 1).default(-1),
        committedMetadata: string.nullable(),
      }),
    }),
  },
)
export type OffsetCommitRequest = typeof OffsetCommitRequest.T

export const OffsetCommitResponse = message(
  'OffsetCommitResponse',
  { key: 8, versions: [0, 10], flexible: 8 },
  {
    throttleTimeMs: int32.since(3).ignorable(),
    topics: array({
      name: string.until(9).ignorable(),
      topicId: uuid.since(10).ignorable(),
      partitions: array({ partitionIndex: int32, errorCode: int16 }),
    }),
  },
)
export type OffsetCommitResponse = typeof OffsetCommitResponse.T
