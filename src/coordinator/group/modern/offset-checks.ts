import { ErrorCode } from '../../../../protocol/errors.ts'
import { isAnonymous } from '../group.ts'
import type { CommitCommand, OffsetToCommit } from '../offsets/commit.ts'
import type { FetchCommand } from '../offsets/fetch.ts'
import type { GroupTypes, MemberOf } from './group-types.ts'
import type { ModernGroup } from './modern-group.ts'

/** A group whose members send their member epoch when they commit or fetch offsets. */
interface CommittingGroup<T extends GroupTypes> extends ModernGroup<T> {
  /**
   * Returns the member epoch at which the member got the partition, or undefined if the member does not own the
   * partition.
   */
  ownedSince(member: MemberOf<T>, offset: OffsetToCommit): number | undefined
  /**
   * Returns whether the member uses the classic protocol. In that protocol, the member epoch is called the generation.
   */
  isClassic?(member: MemberOf<T>): boolean
}

/**
 * Checks an offset commit. A member that sends an outdated epoch may still commit offsets for the partitions that it
 * has owned since that epoch (KIP-1251).
 */
export function checkCommit<T extends GroupTypes>(group: CommittingGroup<T>, command: CommitCommand): ErrorCode {
  const { generationId: epoch, producer, knowsMemberEpochs } = command
  if ((epoch < 0 && group.isUnused) || (producer && isAnonymous(command))) return ErrorCode.NONE
  const member = group.members.get(command.memberId)
  if (!member) return ErrorCode.UNKNOWN_MEMBER_ID
  const isClassic = group.isClassic?.(member)
  if (!isClassic && !producer && !knowsMemberEpochs) return ErrorCode.UNSUPPORTED_VERSION
  if (epoch === member.current.epoch) return ErrorCode.NONE
  const isOwned = (offset: OffsetToCommit) => (group.ownedSince(member, offset) ?? Number.POSITIVE_INFINITY) <= epoch
  if (epoch < member.current.epoch && command.offsets.every(isOwned)) return ErrorCode.NONE
  return isClassic || !knowsMemberEpochs ? ErrorCode.ILLEGAL_GENERATION : ErrorCode.STALE_MEMBER_EPOCH
}

export function checkFetch<T extends GroupTypes>(group: CommittingGroup<T>, command: FetchCommand): ErrorCode {
  const { memberId, memberEpoch, requireStable } = command
  if (memberId === null) return memberEpoch < 0 ? ErrorCode.NONE : ErrorCode.UNKNOWN_MEMBER_ID
  const member = requireStable ? group.members.get(memberId) : group.members.getCommitted(memberId)
  if (!member) return ErrorCode.UNKNOWN_MEMBER_ID
  if (memberEpoch === member.current.epoch) return ErrorCode.NONE
  return group.isClassic?.(member) ? ErrorCode.ILLEGAL_GENERATION : ErrorCode.STALE_MEMBER_EPOCH
}
