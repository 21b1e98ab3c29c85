import { ErrorCode, errorName } from '../../../../protocol/errors.ts'
import { storageErrorToResponse } from '../../runtime/storage-error.ts'
import { type Decision, type GroupEnvironment, NOTHING } from '../environment.ts'
import type { ClassicGroup } from './group.ts'
import { NO_BYTES, type Reply, type SyncAnswer, syncFailed } from './member.ts'
import { answerSync, dropAssignment, noteSynced, rebalanceOrComplete } from './rebalance.ts'
import { groupRecord } from './stored.ts'

/** A SyncGroup request, independent of its version. */
export interface SyncCommand {
  readonly memberId: string
  readonly groupInstanceId: string | null
  readonly generationId: number
  /** The protocol type. It is null in request versions that lack the field, and is then not checked. */
  readonly protocolType: string | null
  readonly protocolName: string | null
  /** The assignment for each member, by member id. Only the group leader's request contains assignments. */
  readonly assignments: ReadonlyMap<string, Buffer>
}

/**
 * Handles SyncGroup by passing the member's assignment to `reply`. If the request fails or the group is Stable, `reply`
 * is called at once. Otherwise it is called when the group leader's assignment has been committed.
 */
export function syncClassicGroup(
  env: GroupEnvironment,
  group: ClassicGroup,
  command: SyncCommand,
  reply: Reply<SyncAnswer>,
): Decision {
  const code = checkSync(group, command)
  if (code !== ErrorCode.NONE) {
    reply(syncFailed(code))
    return NOTHING
  }
  const { memberId } = command
  const member = group.members.get(memberId)!
  noteSynced(env, group, memberId)
  if (group.state === 'Stable') {
    reply(assignmentAnswer(group, member.assignment))
    return NOTHING
  }
  // If an earlier SyncGroup of this member is still waiting, fail that request. The client has abandoned the connection
  // on which it sent the earlier request.
  group.answerSync(member, syncFailed(ErrorCode.REBALANCE_IN_PROGRESS))
  member.sync = reply
  return group.leaderId === memberId ? storeAssignment(env, group, command.assignments) : NOTHING
}

function checkSync(group: ClassicGroup, command: SyncCommand): ErrorCode {
  if (group.state === 'Dead') return ErrorCode.COORDINATOR_NOT_AVAILABLE
  const code = group.checkMember(command.memberId, command.groupInstanceId)
  if (code !== ErrorCode.NONE) return code
  if (command.generationId !== group.generationId) return ErrorCode.ILLEGAL_GENERATION
  const { protocolType, protocolName } = command
  if (protocolType !== null && protocolType !== group.protocolType) return ErrorCode.INCONSISTENT_GROUP_PROTOCOL
  if (protocolName !== null && protocolName !== group.protocolName) return ErrorCode.INCONSISTENT_GROUP_PROTOCOL
  if (group.state === 'Empty') return ErrorCode.UNKNOWN_MEMBER_ID
  return group.state === 'PreparingRebalance' ? ErrorCode.REBALANCE_IN_PROGRESS : ErrorCode.NONE
}

function storeAssignment(
  env: GroupEnvironment,
  group: ClassicGroup,
  assignments: ReadonlyMap<string, Buffer>,
): Decision {
  const { generationId } = group
  return {
    records: [groupRecord(group, assignments)],
    response: undefined,
    settled: (code) => {
      // Do nothing if another rebalance has begun while the assignment was being written, since the assignment is then
      // obsolete.
      if (group.state !== 'CompletingRebalance' || group.generationId !== generationId) return undefined
      if (code !== ErrorCode.NONE) {
        dropAssignment(env, group, storageErrorToResponse(code))
        return rebalanceOrComplete(env, group, `the assignment could not be stored: ${errorName(code)}`)
      }
      for (const member of group.members.values()) member.assignment = assignments.get(member.memberId) ?? NO_BYTES
      group.transitionTo('Stable', env.nowMs())
      for (const member of group.members.values()) {
        answerSync(env, group, member, assignmentAnswer(group, member.assignment))
      }
      return undefined
    },
  }
}

function assignmentAnswer(group: ClassicGroup, assignment: Buffer): SyncAnswer {
  return {
    errorCode: ErrorCode.NONE,
    protocolType: group.protocolType,
    protocolName: group.protocolName,
    assignment,
  }
}
