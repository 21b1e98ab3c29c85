import { ErrorCode } from '../../../../protocol/errors.ts'
import type { Outcome } from '../../runtime/ports.ts'
import { type GroupEnvironment, withReason } from '../environment.ts'
import type { GroupRecord } from '../records.ts'
import type { ClassicGroup } from './group.ts'
import { afterRemoval, forget } from './rebalance.ts'

export interface LeavingMember {
  readonly memberId: string
  readonly groupInstanceId: string | null
  /** The client's reason for leaving the group. LeaveGroup carries it from version 5 on (KIP-800). */
  readonly reason?: string | null
}

/**
 * Removes the given members from a classic group, and then starts a single rebalance. Returns an error code for each
 * member, in the order of the request.
 */
export function leaveClassicGroup(
  env: GroupEnvironment,
  group: ClassicGroup,
  leaving: readonly LeavingMember[],
): Outcome<GroupRecord, readonly ErrorCode[]> {
  if (group.state === 'Dead') {
    return { records: [], response: leaving.map(() => ErrorCode.COORDINATOR_NOT_AVAILABLE) }
  }
  const codes = leaving.map((member) => leaveOne(env, group, member))
  if (!codes.includes(ErrorCode.NONE)) return { records: [], response: codes }
  const { records, settled } = afterRemoval(env, group, leftReason(leaving, codes))
  return { records, response: codes, ...(settled && { settled }) }
}

function leaveOne(env: GroupEnvironment, group: ClassicGroup, leaving: LeavingMember): ErrorCode {
  const { memberId, groupInstanceId } = leaving
  // Admin clients remove a static member by sending its instance id and an empty member id. In that case, find the
  // member by its instance id.
  const known = memberId === '' && groupInstanceId !== null ? group.memberIdOf(groupInstanceId) : memberId
  if (known === undefined) return ErrorCode.UNKNOWN_MEMBER_ID
  const code = group.pendingJoin.has(known) ? ErrorCode.NONE : group.checkMember(known, groupInstanceId)
  if (code !== ErrorCode.NONE) return code
  const { clientId = '' } = group.members.get(known) ?? {}
  if (memberId === '')
    env.expelled({ groupId: group.groupId, memberId: known, clientId, reason: 'an admin client asked for it' })
  forget(env, group, known)
  return code
}

/**
 * Returns the text that is logged as the reason for the rebalance. The text names the members that were removed
 * successfully.
 */
export function leftReason(leaving: readonly LeavingMember[], codes: readonly ErrorCode[]): string {
  const left = leaving
    .filter((_, i) => codes[i] === ErrorCode.NONE)
    .map(({ memberId, groupInstanceId, reason }) => withReason(`member ${memberId || groupInstanceId}`, reason))
  return `left: ${left.join(', ')}`
}
