import { ErrorCode } from '../../../../protocol/errors.ts'
import type { Int64 } from '../../../../protocol/records/integers.ts'
import type { Outcome } from '../../runtime/ports.ts'
import { prolongSession } from '../classic/rebalance.ts'
import type { GroupShard } from '../group-shard.ts'
import type { GroupRecord } from '../records.ts'

/** An OffsetCommit or TxnOffsetCommit request, independent of its version. */
export interface CommitCommand {
  readonly groupId: string
  readonly memberId: string
  readonly groupInstanceId: string | null
  /**
   * The member's generation or epoch. It is negative if the client is not a member, such as a consumer with manual
   * assignment or an admin client.
   */
  readonly generationId: number
  /**
   * How long to keep the offsets, or -1 to use the broker's retention time. Only OffsetCommit versions 2 to 4 have this
   * field.
   */
  readonly retentionTimeMs: number
  /** True if the client understands STALE_MEMBER_EPOCH and GROUP_ID_NOT_FOUND. */
  readonly knowsMemberEpochs: boolean
  /** The transactional producer, if the offsets are committed in a transaction. */
  readonly producer?: NonNullable<Outcome<GroupRecord, unknown>['producer']>
  /** The wall-clock time at which the request arrived. */
  readonly nowMs: number
  readonly offsets: readonly OffsetToCommit[]
}

export interface OffsetToCommit {
  readonly topic: string
  readonly topicId: string
  readonly partition: number
  readonly offset: Int64
  /** The leader epoch of the last consumed record, or -1 if it is unknown. */
  readonly leaderEpoch: number
  readonly metadata: string | null
  /**
   * The commit time in milliseconds since 1970, or -1 to use the time of the request. Only OffsetCommit v1 has this
   * field.
   */
  readonly commitTimestamp: number
}

/**
 * Commits a group's offsets, and returns an error code for each offset, in the order of the request. Offsets that are
 * committed in a transaction stay pending until the transaction ends. In a classic group, a commit outside a
 * transaction also renews the member's session.
 */
export function commitGroupOffsets(
  shard: GroupShard,
  command: CommitCommand,
): Outcome<GroupRecord, readonly ErrorCode[]> {
  const code = checkCommit(shard, command)
  if (code !== ErrorCode.NONE) return { records: [], response: command.offsets.map(() => code) }
  const { producer } = command
  const group = shard.classic(command.groupId)
  const member = group?.members.get(command.memberId)
  if (group && member && !producer) prolongSession(shard.env, group, member)

  const limit = shard.env.config['offset.metadata.max.bytes']
  const records: GroupRecord[] = []
  const response = command.offsets.map((offset) => {
    // Apache Kafka measures offset metadata in UTF-16 code units, as JavaScript's `length` does.
    if ((offset.metadata?.length ?? 0) > limit) return ErrorCode.OFFSET_METADATA_TOO_LARGE
    records.push(offsetRecord(command, offset))
    return ErrorCode.NONE
  })
  return { records, response, ...(producer && { producer }) }
}

function checkCommit(shard: GroupShard, command: CommitCommand): ErrorCode {
  const group = shard.group(command.groupId)
  if (group) return group.checkCommit(command)
  if (command.generationId < 0) return ErrorCode.NONE
  return command.knowsMemberEpochs ? ErrorCode.GROUP_ID_NOT_FOUND : ErrorCode.ILLEGAL_GENERATION
}

/**
 * Returns the time `durationMs` after `nowMs`. The client may send any int64 as the duration, so the result is clamped
 * between 0 and the largest safe integer.
 */
function timeAfter(nowMs: number, durationMs: number): number {
  return Math.min(Math.max(nowMs + durationMs, 0), Number.MAX_SAFE_INTEGER)
}

function offsetRecord(command: CommitCommand, offset: OffsetToCommit): GroupRecord {
  const { nowMs, retentionTimeMs } = command
  return {
    type: 'offset',
    groupId: command.groupId,
    topic: offset.topic,
    partition: offset.partition,
    value: {
      offset: offset.offset,
      leaderEpoch: offset.leaderEpoch,
      metadata: offset.metadata ?? '',
      commitTimestamp: offset.commitTimestamp === -1 ? nowMs : offset.commitTimestamp,
      expireTimestamp: retentionTimeMs === -1 ? -1 : timeAfter(nowMs, retentionTimeMs),
      topicId: offset.topicId,
    },
  }
}
