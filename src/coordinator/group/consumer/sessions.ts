import type { Decision } from '../environment.ts'
import type { RebalanceReason } from '../group-event.ts'
import type { GroupShard } from '../group-shard.ts'
import { Deadlines } from '../modern/deadlines.ts'
import { EPOCH, MEMBER_STATE } from '../modern/group-types.ts'
import { NO_PARTITIONS, withEpoch, withoutEpochs } from '../modern/partitions.ts'
import { GroupChange } from './change.ts'
import type { ConsumerGroup } from './consumer-group.ts'
import { downgrade, isDowngradeDue } from './downgrade.ts'
import type { ConsumerTypes, Member } from './member.ts'

export const deadlines = new Deadlines<ConsumerTypes, ConsumerGroup>({
  type: 'consumer',
  groupOf: (shard, groupId) => shard.consumer(groupId),
  remove: (shard, group, member, reason) => removeMembers(shard, group, [member], reason),
})

export const sessionTimeoutOf = (shard: GroupShard, groupId: string, { metadata }: Member): number =>
  metadata.classic?.sessionTimeoutMs ?? shard.env.setting(groupId, 'consumer.session.timeout.ms')

export function renewSession(shard: GroupShard, groupId: string, member: Member): void {
  deadlines.set(shard, 'session', groupId, member, sessionTimeoutOf(shard, groupId, member))
}

/**
 * Starts the timer that removes a member if the member does not give up its revoked partitions in time. A member that
 * uses the classic protocol has a deadline for rejoining instead, and gets no such timer.
 */
export function awaitRevocation(shard: GroupShard, groupId: string, member: Member): void {
  const { current, metadata } = member
  if (current.state !== MEMBER_STATE.UNREVOKED || metadata.classic) return
  deadlines.set(shard, 'revocation', groupId, member, metadata.rebalanceTimeoutMs)
}

/**
 * Removes members from the group, which frees their partitions at once. If only members of the classic protocol remain,
 * the group is converted to a classic group, provided that group.consumer.migration.policy and group.max.size allow it.
 */
export function removeMembers(
  shard: GroupShard,
  group: ConsumerGroup,
  leaving: readonly Member[],
  reason: RebalanceReason,
): Decision {
  const change = new GroupChange(shard.env, group)
  const remaining = group.members.size - leaving.length
  const classic = group.index.classicMembers - leaving.filter(({ metadata }) => metadata.classic).length
  const downgraded = (): boolean => {
    const gone = new Set(leaving)
    const staying = [...group.members.values()].filter((member) => !gone.has(member))
    const again = '; the group is classic again'
    return downgrade(
      shard,
      change,
      staying,
      typeof reason === 'string' ? reason + again : { late: reason.late + again },
    )
  }
  if (!(isDowngradeDue(shard.env, remaining, classic) && downgraded())) {
    for (const { memberId } of leaving) change.removeMember(memberId)
    change.dropUnusedRegexes(leaving.map(({ metadata }) => metadata.topicRegex))
    change.rebalance(reason)
    if (remaining === 0) change.endAssignment(0)
  }
  return deadlines.decisionOf(shard, change)
}

/** Lets a static member leave for a restart. Its successor takes over its partitions. */
export function releaseInstanceId(shard: GroupShard, group: ConsumerGroup, member: Member): Decision {
  const change = new GroupChange(shard.env, group)
  // This static member is leaving, and will rejoin at epoch 0. Reset the assignment epoch of its partitions to 0 as
  // well. Otherwise the member's offset commits could be refused for having an older epoch than the assignment.
  const assigned = withEpoch(withoutEpochs(member.current.assigned), 0)
  change.setCurrent(member.memberId, {
    ...member.current,
    epoch: EPOCH.STATIC_LEAVE,
    assigned,
    revoking: NO_PARTITIONS,
  })
  return { records: change.records, response: undefined }
}
