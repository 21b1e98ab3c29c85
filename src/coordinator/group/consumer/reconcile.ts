import { isReconciled, MEMBER_STATE } from '../modern/group-types.ts'
import {
  filterOwned,
  mergeOwned,
  NO_PARTITIONS,
  type OwnedPartitions,
  owns,
  type PartitionList,
  withEpoch,
} from '../modern/partitions.ts'
import type { GroupChange } from './change.ts'
import type { CurrentAssignment, Member } from './member.ts'

const { STABLE, UNREVOKED, UNRELEASED } = MEMBER_STATE

/** What a member reports about itself in a heartbeat. */
export interface Report {
  /** Partitions that the client owns; null if they have not changed since its last heartbeat. */
  readonly owned: PartitionList | null
  readonly hasNewSubscription: boolean
}

/**
 * Moves a member one step towards its target assignment. First the member must give up the partitions that are not in
 * its target, and it keeps its old epoch while it does so. Once it has confirmed their release, it moves to the epoch
 * of the target assignment. It then receives each new partition as soon as no other member owns that partition.
 */
export function reconcile(change: GroupChange, memberId: string, report: Report): void {
  const member = change.member(memberId)
  const { current } = member
  const isRevoking = current.state === UNREVOKED && ownsAny(report, current.revoking)
  const staysAtEpoch = isRevoking || isReconciled(member, change.header.assignmentEpoch)
  if (staysAtEpoch && !report.hasNewSubscription) return
  const isSubscribed = (topicId: string) => change.subscribes(member, topicId)
  const next = staysAtEpoch
    ? withoutUnsubscribed(current, isSubscribed, report)
    : towardsTarget(change, member, isSubscribed, report)
  if (!isSame(current, next)) change.setCurrent(memberId, next)
}

/**
 * Revokes the partitions of topics from which the member has unsubscribed, without waiting for a new target assignment.
 */
function withoutUnsubscribed(
  current: CurrentAssignment,
  isSubscribed: (topicId: string) => boolean,
  report: Report,
): CurrentAssignment {
  const assigned = filterOwned(current.assigned, isSubscribed)
  if (assigned === current.assigned) return current
  const lost = filterOwned(current.assigned, (topicId) => !isSubscribed(topicId))
  const revoking = mergeOwned(current.revoking, lost)
  const next = { ...current, previousEpoch: current.epoch, assigned }
  return ownsAny(report, revoking) ? { ...next, state: UNREVOKED, revoking } : next
}

function towardsTarget(
  { targets, header, group }: GroupChange,
  { memberId, current }: Member,
  isSubscribed: (topicId: string) => boolean,
  report: Report,
): CurrentAssignment {
  const epoch = header.assignmentEpoch
  const target = withEpoch(targets.get(memberId) ?? NO_PARTITIONS, epoch)
  const wanted = filterOwned(target, isSubscribed)
  const kept = filterOwned(current.assigned, (topicId, partition) => owns(wanted, topicId, partition))
  const revoking =
    kept === current.assigned
      ? NO_PARTITIONS
      : filterOwned(current.assigned, (topicId, partition) => !owns(wanted, topicId, partition))
  const previousEpoch = current.epoch
  if (revoking.size > 0 && ownsAny(report, revoking)) {
    return { epoch: current.epoch, previousEpoch, state: UNREVOKED, assigned: kept, revoking }
  }
  const missing = filterOwned(wanted, (topicId, partition) => !owns(kept, topicId, partition))
  const free = filterOwned(
    missing,
    (topicId, partition) => !group.index.isOwned(topicId, partition) || owns(current.revoking, topicId, partition),
  )
  const state = free === missing ? STABLE : UNRELEASED
  return { epoch, previousEpoch, state, assigned: mergeOwned(kept, free), revoking: NO_PARTITIONS }
}

/** Returns whether the client may still own any of these partitions, judging by its heartbeat. */
const ownsAny = ({ owned }: Report, partitions: OwnedPartitions): boolean =>
  owned?.some((topic) => topic.partitions.some((partition) => owns(partitions, topic.topicId, partition))) ?? true

/**
 * Returns true if a member's assignment is certainly unchanged, in which case no record has to be written. For speed,
 * partition sets are compared by reference, so two equal assignments may still give false.
 */
const isSame = (one: CurrentAssignment, other: CurrentAssignment): boolean =>
  one === other ||
  (one.epoch === other.epoch &&
    one.previousEpoch === other.previousEpoch &&
    one.state === other.state &&
    one.assigned === other.assigned &&
    one.revoking.size + other.revoking.size === 0)
