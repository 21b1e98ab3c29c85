import { ErrorCode } from '../../../../protocol/errors.ts'
import { assert } from '../../../base/assert.ts'
import { storageErrorToResponse } from '../../runtime/storage-error.ts'
import { type Decision, type GroupEnvironment, withReason } from '../environment.ts'
import { currentGeneration, sessionTimer } from './generation.ts'
import type { ClassicGroup } from './group.ts'
import type { JoinCommand } from './join.ts'
import { type ClassicMember, type JoinAnswer, joinFailed, type Reply } from './member.ts'
import { completeIfAllJoined, prepareRebalance, prolongSession, rebalanceOrComplete } from './rebalance.ts'
import { groupRecord } from './stored.ts'

/**
 * Handles a static member that joins without a member id, usually after a restart (KIP-345). The joining member gets a
 * new member id and replaces the existing member that has the same instance id. The replacement causes no rebalance if
 * the group is Stable and the protocol chosen for the group stays the same.
 */
export function joinStatic(
  env: GroupEnvironment,
  group: ClassicGroup,
  command: JoinCommand,
  newMemberId: string,
  reply: Reply<JoinAnswer>,
): Decision {
  const oldMemberId = group.memberIdOf(command.groupInstanceId!)!
  const formerLeader = group.leaderId
  const old = group.members.get(oldMemberId)!
  const offer = {
    protocols: old.protocols,
    rebalanceTimeoutMs: old.rebalanceTimeoutMs,
    sessionTimeoutMs: old.sessionTimeoutMs,
  }
  const member = replace(env, group, old, newMemberId)
  group.update(member, command)
  group.park(member, reply)

  const restarted = `static member ${command.groupInstanceId} started again`
  env.note({ groupId: group.groupId, event: 'join', reason: withReason(restarted, command.reason) })
  switch (group.state) {
    case 'Stable':
      if (group.selectProtocol() !== group.protocolName)
        return rebalanceOrComplete(env, group, `${restarted} with other protocols`)
      break
    case 'CompletingRebalance':
      // The restarted static member has a new member id, but the group leader may already be assigning partitions to
      // its former id. So start a new rebalance.
      return prepareRebalance(env, group, `${restarted} while partitions were assigned`)
    case 'PreparingRebalance':
      return completeIfAllJoined(env, group)
    default:
      assert(false, `a ${group.state} group has no static members`)
  }

  return {
    records: [groupRecord(group)],
    response: undefined,
    settled: (code) => {
      // Do nothing if the member has left while the group's record was being written, or if a rebalance has already
      // answered the member's JoinGroup.
      if (group.members.get(newMemberId) !== member || !member.join) return undefined
      if (code === ErrorCode.NONE) {
        group.answerJoin(member, keepAssignment(group, member, command.canSkipAssignment, formerLeader))
        prolongSession(env, group, member)
        return undefined
      }
      group.answerJoin(member, joinFailed('', storageErrorToResponse(code)))
      group.update(member, offer)
      replace(env, group, member, oldMemberId)
      return undefined
    },
  }
}

function replace(env: GroupEnvironment, group: ClassicGroup, old: ClassicMember, newMemberId: string): ClassicMember {
  env.timers.cancel(sessionTimer(group, old.memberId))
  const member = group.replaceStatic(old, newMemberId)
  prolongSession(env, group, member)
  return member
}

/**
 * Returns a JoinGroup response that lets a static member rejoin without changing the assignment. A group leader would
 * normally compute a new assignment, so the response to a leader sets the skipAssignment flag. An older client does not
 * support that flag and is made to act as a follower instead: the response gives the client a new member id, but names
 * the client's old id as the leader.
 */
function keepAssignment(
  group: ClassicGroup,
  member: ClassicMember,
  canSkipAssignment: boolean,
  formerLeader: string | null,
): JoinAnswer {
  const answer = currentGeneration(group, member, canSkipAssignment)
  if (!canSkipAssignment) return { ...answer, leader: formerLeader ?? '' }
  return { ...answer, skipAssignment: group.leaderId === member.memberId }
}
