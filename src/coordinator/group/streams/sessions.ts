import type { Decision } from '../environment.ts'
import type { RebalanceReason } from '../group-event.ts'
import type { GroupShard } from '../group-shard.ts'
import { Deadlines } from '../modern/deadlines.ts'
import { EPOCH, MEMBER_STATE } from '../modern/group-types.ts'
import { withEpoch, withoutEpochs } from '../modern/partitions.ts'
import { StreamsChange } from './change.ts'
import type { Member, StreamsTypes } from './member.ts'
import { byRole, NO_TASKS } from './member.ts'
import type { StreamsGroup } from './streams-group.ts'

export const deadlines = new Deadlines<StreamsTypes, StreamsGroup>({
  type: 'streams',
  groupOf: (shard, groupId) => shard.streams(groupId),
  remove: removeMember,
})

export function renewSession(shard: GroupShard, groupId: string, member: Member): void {
  deadlines.set(shard, 'session', groupId, member, shard.env.setting(groupId, 'streams.session.timeout.ms'))
}

/** Starts the timer that removes a member unless it gives up its revoked tasks in time. */
export function awaitRevocation(shard: GroupShard, groupId: string, member: Member): void {
  if (member.current.state !== MEMBER_STATE.UNREVOKED) return
  deadlines.set(shard, 'revocation', groupId, member, member.metadata.rebalanceTimeoutMs)
}

/** Removes a member from the group, which frees its tasks at once. */
export function removeMember(
  shard: GroupShard,
  group: StreamsGroup,
  member: Member,
  reason: RebalanceReason,
): Decision {
  const change = new StreamsChange(shard.env, group)
  change.removeMember(member.memberId)
  change.rebalance(reason)
  if (group.members.size === 1) change.endAssignment(0)
  return deadlines.decisionOf(shard, change)
}

/** Lets a static member leave for a restart. Its successor takes over its tasks. */
export function releaseInstanceId(shard: GroupShard, group: StreamsGroup, member: Member): Decision {
  const change = new StreamsChange(shard.env, group)
  // A static member keeps its tasks while it is away, and comes back with member epoch 0. Mark the tasks as assigned in
  // epoch 0 too. Otherwise the member's offset commits would look older than the assignment and be rejected (KIP-1251).
  const assigned = byRole((role) => withEpoch(withoutEpochs(member.current.assigned[role]), 0))
  change.setCurrent(member.memberId, { ...member.current, epoch: EPOCH.STATIC_LEAVE, assigned, revoking: NO_TASKS })
  return { records: change.records, response: undefined }
}
