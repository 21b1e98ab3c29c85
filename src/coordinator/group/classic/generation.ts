import { ErrorCode } from '../../../../protocol/errors.ts'
import type { ClassicGroup } from './group.ts'
import type { ClassicMember } from './member.ts'

/** The session timeout that applies to a new member until its first rebalance completes. */
export const NEW_MEMBER_JOIN_TIMEOUT_MS = 300_000

// The names of a group's timers. A session timer's name includes the length of the group id, because ids may contain
// slashes: group `a/b` with member `c` must differ from group `a` with member `b/c`.
export const joinTimer = (group: ClassicGroup): string => `join/${group.groupId}`
export const syncTimer = (group: ClassicGroup): string => `sync/${group.groupId}`
export const sessionTimer = (group: ClassicGroup, memberId: string): string =>
  `session/${group.groupId.length}/${group.groupId}/${memberId}`

/** Returns the JoinGroup response for the current generation. */
export function currentGeneration(group: ClassicGroup, member: ClassicMember, withMembers: boolean) {
  return {
    errorCode: ErrorCode.NONE,
    generationId: group.generationId,
    protocolType: group.protocolType,
    protocolName: group.protocolName,
    leader: group.leaderId ?? '',
    skipAssignment: false,
    memberId: member.memberId,
    members: withMembers && group.leaderId === member.memberId ? group.describeForLeader() : [],
  }
}
