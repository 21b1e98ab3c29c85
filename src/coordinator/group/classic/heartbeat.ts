import { ErrorCode } from '../../../../protocol/errors.ts'
import type { GroupEnvironment } from '../environment.ts'
import type { ClassicGroup } from './group.ts'
import { prolongSession } from './rebalance.ts'

/**
 * Handles a Heartbeat by renewing the member's session. In the state PreparingRebalance it returns
 * REBALANCE_IN_PROGRESS, which tells the member to rejoin.
 */
export function heartbeatClassicGroup(
  env: GroupEnvironment,
  group: ClassicGroup,
  memberId: string,
  groupInstanceId: string | null,
  generationId: number,
): ErrorCode {
  if (group.state === 'Dead') return ErrorCode.COORDINATOR_NOT_AVAILABLE
  const code = group.checkMember(memberId, groupInstanceId)
  if (code !== ErrorCode.NONE) return code
  if (generationId !== group.generationId) return ErrorCode.ILLEGAL_GENERATION
  if (group.state === 'Empty') return ErrorCode.UNKNOWN_MEMBER_ID
  prolongSession(env, group, group.members.get(memberId)!)
  return group.state === 'PreparingRebalance' ? ErrorCode.REBALANCE_IN_PROGRESS : ErrorCode.NONE
}
