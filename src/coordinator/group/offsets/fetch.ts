import { ErrorCode } from '../../../../protocol/errors.ts'
import type { Int64 } from '../../../../protocol/records/integers.ts'
import { ZERO_UUID } from '../../../../protocol/wire/uuid.ts'
import type { GroupShard } from '../group-shard.ts'
import type { CommittedOffset } from './committed-offset.ts'

/** The part of an OffsetFetch request that concerns one group, in a form that is the same for all request versions. */
export interface FetchCommand {
  readonly groupId: string
  /**
   * From OffsetFetch v9 on, a member of a consumer group sends its member id and epoch. For other clients, the id is
   * null and the epoch is -1.
   */
  readonly memberId: string | null
  readonly memberEpoch: number
  /** The topics whose offsets are wanted, or null for all topics of the group. */
  readonly topics: readonly WantedTopic[] | null
  /**
   * If true, a partition with a pending transactional offset commit gets UNSTABLE_OFFSET_COMMIT (KIP-447). This flag
   * also makes the coordinator read its latest state, including writes that are not fully replicated yet.
   */
  readonly requireStable: boolean
}

export interface WantedTopic {
  readonly name: string
  readonly partitions: readonly number[]
}

export interface FetchedTopic {
  readonly name: string
  readonly partitions: readonly FetchedOffset[]
}

export interface FetchedOffset {
  readonly partitionIndex: number
  readonly committedOffset: Int64
  readonly committedLeaderEpoch: number
  readonly metadata: string
  readonly errorCode: ErrorCode
}

/**
 * Returns the committed offsets of a group, with -1 for partitions that have none. Returns an error code if the
 * request's member id or epoch is not valid.
 */
export function fetchGroupOffsets(shard: GroupShard, command: FetchCommand): FetchedTopic[] | ErrorCode {
  const { groupId, topics, requireStable } = command
  const code = (requireStable ? shard.group(groupId) : shard.committedGroup(groupId))?.checkFetch?.(command)
  if (code) return code
  if (topics === null) return fetchAll(shard, groupId, requireStable)
  return topics.map(({ name, partitions }) => ({
    name,
    partitions: partitions.map((partition) => {
      if (requireStable && shard.offsets.pending.has(groupId, name, partition)) return unstable(partition)
      const offset = requireStable
        ? shard.offsets.get(groupId, name, partition)
        : shard.offsets.getCommitted(groupId, name, partition)
      return offset && isCurrent(shard, offset) ? fetched(offset) : noOffset(partition)
    }),
  }))
}

function fetchAll(shard: GroupShard, groupId: string, requireStable: boolean): FetchedTopic[] {
  const topics = new Map<string, FetchedOffset[]>()
  for (const offset of requireStable ? shard.offsets.of(groupId) : shard.offsets.committedOf(groupId)) {
    if (!isCurrent(shard, offset)) continue
    const { topic, partition } = offset
    const isPending = requireStable && shard.offsets.pending.has(groupId, topic, partition)
    const answer = isPending ? unstable(partition) : fetched(offset)
    const partitions = topics.get(topic)
    if (partitions) partitions.push(answer)
    else topics.set(topic, [answer])
  }
  return [...topics].map(([name, partitions]) => ({ name, partitions }))
}

/** Returns false for an offset of a deleted topic whose name is used again. Such offsets are removed a little later. */
function isCurrent({ env }: GroupShard, offset: CommittedOffset): boolean {
  const topicId = env.topics.topicIdOf(offset.topic) ?? ZERO_UUID
  return topicId === ZERO_UUID || offset.topicId === ZERO_UUID || offset.topicId === topicId
}

function fetched(offset: CommittedOffset): FetchedOffset {
  return {
    partitionIndex: offset.partition,
    committedOffset: offset.offset,
    committedLeaderEpoch: offset.leaderEpoch,
    metadata: offset.metadata,
    errorCode: ErrorCode.NONE,
  }
}

export function noOffset(partitionIndex: number, errorCode: ErrorCode = ErrorCode.NONE): FetchedOffset {
  return { partitionIndex, committedOffset: -1, committedLeaderEpoch: -1, metadata: '', errorCode }
}

const unstable = (partition: number): FetchedOffset => noOffset(partition, ErrorCode.UNSTABLE_OFFSET_COMMIT)
