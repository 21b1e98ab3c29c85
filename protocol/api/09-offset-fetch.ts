import type { Int64 } from '../records/integers.ts'
import { message } from '../schema/message.ts'
import { array, boolean, type Field, int16, int32, int53, string, uuid } from '../schema/types.ts'

/**
 * OffsetFetch returns the offsets that a group has committed. In Apache Kafka, v0 read the offsets from ZooKeeper. v2
 * accepts a null list of topics, which requests all topics. v2 also adds a top-level error code. v3 adds the throttle
 * time. v5 adds the leader epoch (KIP-320). v6 is flexible. v7 can require stable offsets (KIP-447). v8 takes several
 * groups at once (KIP-709). v9 adds the member id and epoch, and v10 uses topic ids in place of names (KIP-848).
 */

export const OffsetFetchRequest = message(
  'OffsetFetchRequest',
  { key: 9, versions: [0, 10], flexible: 6 },
  {
    groupId: string.until(7),
    topics: array({ name: string, partitionIndexes: array(int32) })
      .until(7)
      .nullableSince(2),
    groups: array({
      groupId: string,
      memberId: string.since(9).nullable().default(null).ignorable(),
      memberEpoch: int32.since(9).default(-1).ignorable(),
      topics: array({
        name: string.until(9).ignorable(),
        topicId: uuid.since(10).ignorable(),
        partitionIndexes: array(int32),
      }).nullable(),
    }).since(8),
    requireStable: boolean.since(7).default(false),
  },
)
export type OffsetFetchRequest = typeof OffsetFetchRequest.T

/**
 * The wire type of a committed offset. It decodes to a plain number, but can encode any int64. That lets the broker
 * return an offset above 2^53 exactly as the client committed it.
 */
const committedOffset: Field<number, Int64> = int53

export const OffsetFetchResponse = message(
  'OffsetFetchResponse',
  { key: 9, versions: [0, 10], flexible: 6 },
  {
    throttleTimeMs: int32.since(3).ignorable(),
    topics: array({
      name: string,
      partitions: array({
        partitionIndex: int32,
        committedOffset,
        committedLeaderEpoch: int32.since(5).default(-1).ignorable(),
        metadata: string.nullable(),
        errorCode: int16,
      }),
    }).until(7),
    errorCode: int16.versions(2, 7).default(0).ignorable(),
    groups: array({
      groupId: string,
      topics: array({
        name: string.until(9).ignorable(),
        topicId: uuid.since(10).ignorable(),
        partitions: array({
          partitionIndex: int32,
          committedOffset,
          committedLeaderEpoch: int32.default(-1),
          metadata: string.nullable(),
          errorCode: int16,
        }),
      }),
      errorCode: int16.default(0),
    }).since(8),
  },
)
export type OffsetFetchResponse = typeof OffsetFetchResponse.T
