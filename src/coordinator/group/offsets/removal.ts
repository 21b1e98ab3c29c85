import { ErrorCode } from '../../../../protocol/errors.ts'
import { ZERO_UUID } from '../../../../protocol/wire/uuid.ts'
import type { Outcome } from '../../runtime/ports.ts'
import type { GroupShard } from '../group-shard.ts'
import type { GroupRecord } from '../records.ts'
import { type CommittedOffset, keyOf } from './committed-offset.ts'

const MINUTE_MS = 60_000

const offsetTombstone = (
  groupId: string,
  { topic, partition }: Pick<CommittedOffset, 'topic' | 'partition'>,
): GroupRecord => ({
  type: 'offset',
  groupId,
  topic,
  partition,
  value: null,
})

/** Returns a group's committed offsets, and also its offsets that are still pending in open transactions. */
const offsetsOf = ({ offsets }: GroupShard, groupId: string): CommittedOffset[] => [
  ...offsets.of(groupId),
  ...offsets.pending.of(groupId),
]

/**
 * Returns one tombstone per partition. A single tombstone deletes both the partition's committed offset and any offsets
 * that are pending in open transactions.
 */
function offsetTombstones(groupId: string, offsets: readonly CommittedOffset[]): GroupRecord[] {
  const partitions = new Map(offsets.map((offset) => [keyOf(offset.topic, offset.partition), offset]))
  return [...partitions.values()].map((offset) => offsetTombstone(groupId, offset))
}

/**
 * Returns the tombstones that delete expired offsets. A group that ends up with no offsets and no members is deleted
 * too.
 */
export function expireOffsets(shard: GroupShard, nowMs: number): GroupRecord[] {
  const retentionMs = shard.env.config['offsets.retention.minutes'] * MINUTE_MS
  const { offsets } = shard
  return [...shard.groupIds()].flatMap((groupId) => {
    const group = shard.group(groupId)
    if (!group) return []
    const all = [...offsets.of(groupId)]
    const expired = all.filter((offset) => {
      const countsFrom = group.expiryBase(offset)
      if (countsFrom === undefined || group.isSubscribedTo(offset.topic)) return false
      if (offsets.pending.has(groupId, offset.topic, offset.partition)) return false
      return offset.expireTimestamp === -1 ? nowMs - countsFrom >= retentionMs : nowMs >= offset.expireTimestamp
    })
    const isGone = expired.length === all.length && group.isUnused && !offsets.pending.hasAny(groupId)
    return [...offsetTombstones(groupId, expired), ...(isGone ? group.tombstones() : [])]
  })
}

/**
 * Returns the tombstones for the offsets of deleted topics in all groups.
 * @param topics maps the name of each deleted topic to its id, or to ZERO_UUID if the id is unknown
 */
export function dropTopics(shard: GroupShard, topics: ReadonlyMap<string, string>): GroupRecord[] {
  const groupIds = new Set([...topics.keys()].flatMap((topic) => [...shard.offsets.groupIdsOf(topic)]))
  return [...groupIds].flatMap((groupId) => {
    const dropped = offsetsOf(shard, groupId).filter((offset) => {
      const topicId = topics.get(offset.topic)
      if (topicId === undefined) return false
      // The deleted topic may already have been recreated under the same name. To keep the new topic's offsets, also
      // compare topic ids where both are known.
      return topicId === ZERO_UUID || offset.topicId === ZERO_UUID || offset.topicId === topicId
    })
    return offsetTombstones(groupId, dropped)
  })
}

/** Deletes a group and its offsets. Returns an error if the group still has members. */
export function deleteGroup(shard: GroupShard, groupId: string): Outcome<GroupRecord, ErrorCode> {
  const group = shard.group(groupId)
  const response = group?.checkDelete() ?? ErrorCode.GROUP_ID_NOT_FOUND
  if (!group || response !== ErrorCode.NONE) return { records: [], response }
  const records = [...offsetTombstones(groupId, offsetsOf(shard, groupId)), ...group.tombstones()]
  return { records, response, isDivisible: true }
}

export interface OffsetDeletion {
  /** Error for the whole group. */
  readonly errorCode: ErrorCode
  /**
   * The error code of each partition, in the order of the request. The list is empty if the request failed for the
   * whole group.
   */
  readonly codes: readonly ErrorCode[]
}

/** Deletes offsets of topics that the group does not subscribe to. */
export function deleteGroupOffsets(
  shard: GroupShard,
  groupId: string,
  partitions: readonly { topic: string; partition: number }[],
): Outcome<GroupRecord, OffsetDeletion> {
  const group = shard.group(groupId)
  const errorCode = group?.checkOffsetDelete() ?? ErrorCode.GROUP_ID_NOT_FOUND
  if (!group || errorCode !== ErrorCode.NONE) return { records: [], response: { errorCode, codes: [] } }
  const records: GroupRecord[] = []
  const codes = partitions.map(({ topic, partition }) => {
    if (group.isSubscribedTo(topic)) return ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC
    const { offsets } = shard
    if (offsets.get(groupId, topic, partition) || offsets.pending.has(groupId, topic, partition))
      records.push(offsetTombstone(groupId, { topic, partition }))
    return ErrorCode.NONE
  })
  return { records, response: { errorCode: ErrorCode.NONE, codes } }
}
