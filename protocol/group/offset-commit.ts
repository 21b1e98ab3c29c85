import { message } from '../schema/message.ts'
import { exactInt53, int32, int53, string, uuid } from '../schema/types.ts'

/**
 * The two record types that store a committed offset. Their keys have the same fields.
 * - Type 0 (LegacyOffsetCommit) was written by old Kafka releases.
 * - Type 1 (OffsetCommit) is the current one. Its value has an expire timestamp only in v1. v3 adds the leader epoch
 *   (KIP-320). v4 is flexible and may have the topic id.
 * Odradek writes OffsetCommit v4, or v1 if the offset has an expire timestamp.
 */

export const LegacyOffsetCommitKey = message(
  'LegacyOffsetCommitKey',
  { key: 0, versions: [0, 0], flexible: 'never' },
  {
    group: string,
    topic: string,
    partition: int32,
  },
)
export type LegacyOffsetCommitKey = typeof LegacyOffsetCommitKey.T

export const LegacyOffsetCommitValue = message(
  'LegacyOffsetCommitValue',
  { key: 0, versions: [0, 0], flexible: 'never' },
  {
    offset: exactInt53,
    metadata: string,
    commitTimestamp: int53,
  },
)
export type LegacyOffsetCommitValue = typeof LegacyOffsetCommitValue.T

export const OffsetCommitKey = message(
  'OffsetCommitKey',
  { key: 1, versions: [0, 0], flexible: 'never' },
  {
    group: string,
    topic: string,
    partition: int32,
  },
)
export type OffsetCommitKey = typeof OffsetCommitKey.T

export const OffsetCommitValue = message(
  'OffsetCommitValue',
  { key: 1, versions: [0, 4], flexible: 4 },
  {
    offset: exactInt53,
    leaderEpoch: int32.since(3).default(-1).ignorable(),
    metadata: string,
    commitTimestamp: int53,
    expireTimestamp: int53.versions(1, 1).default(-1).ignorable(),
    topicId: uuid.tag(0, 4).ignorable(),
  },
)
export type OffsetCommitValue = typeof OffsetCommitValue.T
