import { message } from '../schema/message.ts'
import { array, exactInt53, int16, int32, int64, string, uuid } from '../schema/types.ts'

/**
 * TxnOffsetCommit commits offsets of a group as part of a transaction (KIP-98). v2 adds the leader epoch (KIP-320). v3
 * is flexible, and adds the generation and the member id (KIP-447). v4 may return TRANSACTION_ABORTABLE. From v5 on,
 * the broker adds the group's partition of __consumer_offsets to the transaction, so that no AddOffsetsToTxn is needed
 * (KIP-890). v6 uses topic ids in place of names (KIP-1319).
 */

export const TxnOffsetCommitRequest = message(
  'TxnOffsetCommitRequest',
  { key: 28, versions: [0, 6], flexible: 3 },
  {
    transactionalId: string,
    groupId: string,
    producerId: int64,
    producerEpoch: int16,
    generationIdOrMemberEpoch: int32.since(3).default(-1),
    memberId: string.since(3).default(''),
    groupInstanceId: string.since(3).nullable().default(null),
    topics: array({
      name: string.until(5).ignorable(),
      topicId: uuid.since(6).ignorable(),
      partitions: array({
        partitionIndex: int32,
        committedOffset: exactInt53,
        committedLeaderEpoch: int32.since(2).default(-1).ignorable(),
        committedMetadata: string.nullable(),
      }),
    }),
  },
)
export type TxnOffsetCommitRequest = typeof TxnOffsetCommitRequest.T

export const TxnOffsetCommitResponse = message(
  'TxnOffsetCommitResponse',
  { key: 28, versions: [0, 6], flexible: 3 },
  {
    throttleTimeMs: int32,
    topics: array({
      name: string.until(5).ignorable(),
      topicId: uuid.since(6).ignorable(),
      partitions: array({ partitionIndex: int32, errorCode: int16 }),
    }),
  },
)
export type TxnOffsetCommitResponse = typeof TxnOffsetCommitResponse.T
