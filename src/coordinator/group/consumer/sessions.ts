import { ErrorCode } from '../../../../protocol/errors.ts'
import { type Decision, NOTHING } from '../environment.ts'
import type { GroupShard } from '../group-shard.ts'
import { GroupChange } from './change.ts'
import type { ConsumerGroup } from './consumer-group.ts'
import { downgrade, isDowngradeDue } from './conversion.ts'
import { MEMBER_STATE, type Member } from './member.ts'

/** Time after which the removal of a member is tried again, in case that its records could not be written. */
const RETRY_MS = 500

/** What a member must do in time, and what is said of it otherwise. Only classic members must join and sync. */
const DEADLINES = {
  session: 'sent no heartbeat for',
  revocation: 'did not give up partitions within',
  join: 'did not join again within',
  sync: 'did not ask for its partitions within',
} as const
type Deadline = keyof typeof DEADLINES

// Group and member ids may contain slashes, so the length keeps names unambiguous.
export const timerName = (deadline: Deadline, groupId: string, memberId: string): string =>
  `consumer ${deadline}/${groupId.length}/${groupId}/${memberId}`

/** Removes the member after `timeoutMs`, unless the timer is started again or cancelled, or the member's epoch moves on. */
export function setDeadline(
  shard: GroupShard,
  deadline: Deadline,
  groupId: string,
  member: Member,
  timeoutMs: number,
): void {
  const { memberId } = member
  const { epoch } = member.current
  const name = timerName(deadline, groupId, memberId)
  const expire = (): Decision => {
    const group = shard.consumer(groupId)
    const late = group?.members.get(memberId)
    if (!group || !late || (deadline !== 'session' && late.current.epoch !== epoch)) return NOTHING
    if (deadline === 'revocation' && late.current.state !== MEMBER_STATE.UNREVOKED) return NOTHING
    shard.env.timers.schedule(name, RETRY_MS, expire)
    return removeMembers(shard, group, [late], `member ${memberId} ${DEADLINES[deadline]} ${timeoutMs} ms`)
  }
  shard.env.timers.schedule(name, timeoutMs, expire)
}

export function renewSession(shard: GroupShard, groupId: string, member: Member): void {
  const timeoutMs =
    member.metadata.classic?.sessionTimeoutMs ?? shard.env.setting(groupId, 'consumer.session.timeout.ms')
  setDeadline(shard, 'session', groupId, member, timeoutMs)
}

/** Limits the time for giving up partitions, if the member has to. Classic members must join again instead. */
export function awaitRevocation(shard: GroupShard, groupId: string, member: Member): void {
  const { current, metadata } = member
  if (current.state !== MEMBER_STATE.UNREVOKED || metadata.classic) return
  setDeadline(shard, 'revocation', groupId, member, metadata.rebalanceTimeoutMs)
}

/** Removes members, whose partitions are free at once. A group with only classic members left becomes classic. */
export function removeMembers(
  shard: GroupShard,
  group: ConsumerGroup,
  leaving: readonly Member[],
  reason: string,
): Decision {
  const change = new GroupChange(shard.env, group)
  const remaining = group.members.size - leaving.length
  const classic = group.index.classicMembers - leaving.filter(({ metadata }) => metadata.classic).length
  if (isDowngradeDue(shard.env, remaining, classic)) {
    const gone = new Set(leaving)
    const staying = [...group.members.values()].filter((member) => !gone.has(member))
    downgrade(shard, change, staying, `${reason}; the group is classic again`)
  } else {
    for (const { memberId } of leaving) change.removeMember(memberId)
    change.dropUnusedRegexes(leaving.map(({ metadata }) => metadata.topicRegex))
    change.rebalance(reason)
    if (remaining === 0) change.endAssignment(0)
  }
  return decisionOf(shard, change)
}

/** Returns the records of a change. The timers of removed members stay until the removal cannot be reverted. */
export function decisionOf(shard: GroupShard, { records, group: { groupId } }: GroupChange): Decision {
  const removed = records.flatMap((record) =>
    record.type === 'consumer' && record.part === 'member' && record.value === null ? record.memberId : [],
  )
  if (removed.length === 0) return { records, response: undefined }
  const settled = (code: ErrorCode) => {
    if (code !== ErrorCode.NONE) return undefined
    for (const memberId of removed) {
      if (shard.consumer(groupId)?.members.has(memberId)) continue
      for (const deadline of Object.keys(DEADLINES) as Deadline[]) {
        shard.env.timers.cancel(timerName(deadline, groupId, memberId))
      }
    }
    return undefined
  }
  return { records, response: undefined, settled }
}
