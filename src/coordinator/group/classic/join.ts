import { ErrorCode } from '../../../../protocol/errors.ts'
import { MAX_STRING_BYTES } from '../../../../protocol/wire/reader.ts'
import type { Library } from '../../../base/request.ts'
import { type Decision, type GroupEnvironment, NOTHING, withReason } from '../environment.ts'
import { bytesOfClassicMember, bytesOfProtocols } from '../memory/estimates.ts'
import { currentGeneration } from './generation.ts'
import type { ClassicGroup } from './group.ts'
import { joinStatic } from './join-static.ts'
import {
  type ClassicMember,
  type JoinAnswer,
  joinFailed,
  type MemberProtocol,
  NO_BYTES,
  offersSame,
  type Reply,
} from './member.ts'
import { awaitNewMember, awaitPendingMember, forget, rebalanceOrComplete } from './rebalance.ts'

/** A JoinGroup request, independent of its version. */
export interface JoinCommand {
  readonly memberId: string
  readonly groupInstanceId: string | null
  readonly clientId: string
  readonly clientHost: string
  readonly library: Library | undefined
  readonly protocolType: string
  readonly protocols: readonly MemberProtocol[]
  readonly sessionTimeoutMs: number
  readonly rebalanceTimeoutMs: number
  /**
   * Whether a dynamic member must first obtain a member id and then join again with it. True from JoinGroup v4 on
   * (KIP-394).
   */
  readonly requireKnownMemberId: boolean
  /** Whether the client understands the response field skipAssignment. True from JoinGroup v9 on (KIP-814). */
  readonly canSkipAssignment: boolean
  /** The client's reason for joining the group. JoinGroup carries it from version 8 on (KIP-800). */
  readonly reason: string | null
}

/**
 * Handles JoinGroup for a new or returning member of a classic group. `reply` is called:
 * - when the rebalance completes, in the usual case
 * - at once, if the request fails or needs no rebalance
 * - after the group's record is written, if a static member has restarted without causing a rebalance
 */
export function joinClassicGroup(
  env: GroupEnvironment,
  group: ClassicGroup,
  command: JoinCommand,
  reply: Reply<JoinAnswer>,
): Decision {
  const { memberId } = command
  const refuse = (code: ErrorCode, id = memberId): Decision => {
    reply(joinFailed(id, code))
    return NOTHING
  }
  if (!hasRoom(group, memberId, env.config['group.max.size'])) {
    forget(env, group, memberId)
    return refuse(ErrorCode.GROUP_MAX_SIZE_REACHED, '')
  }
  if (!env.budget.admits(group.groupId, growthOf(group, command))) return refuse(ErrorCode.GROUP_MAX_SIZE_REACHED)
  if (group.state === 'Dead') return refuse(ErrorCode.COORDINATOR_NOT_AVAILABLE)
  if (!group.supports(command.protocolType, command.protocols)) return refuse(ErrorCode.INCONSISTENT_GROUP_PROTOCOL)
  if (memberId !== '') return joinKnown(env, group, command, reply)

  const newMemberId = `${command.groupInstanceId ?? command.clientId}-${env.uuid()}`
  if (Buffer.byteLength(newMemberId) > MAX_STRING_BYTES) return refuse(ErrorCode.INVALID_REQUEST)
  if (command.groupInstanceId !== null && group.memberIdOf(command.groupInstanceId) !== undefined) {
    return joinStatic(env, group, command, newMemberId, reply)
  }
  if (command.groupInstanceId === null && command.requireKnownMemberId) {
    awaitPendingMember(env, group, newMemberId, command.sessionTimeoutMs)
    return refuse(ErrorCode.MEMBER_ID_REQUIRED, newMemberId)
  }
  return addMember(env, group, command, newMemberId, reply)
}

/**
 * Returns whether the group has room for a member under group.max.size. During a rebalance, only members that have
 * rejoined are counted. So if the limit has been lowered, the members that rejoin first keep their places.
 */
function hasRoom(group: ClassicGroup, memberId: string, maxSize: number): boolean {
  switch (group.state) {
    case 'Empty':
    case 'Dead':
      return true
    case 'PreparingRebalance':
      return group.members.get(memberId)?.join !== undefined || group.awaitingJoin < maxSize
    default:
      return group.members.has(memberId) || group.members.size < maxSize
  }
}

/** Estimates how many more bytes of memory the group would use if this JoinGroup were accepted. */
function growthOf(group: ClassicGroup, { memberId, groupInstanceId, clientId, protocols }: JoinCommand): number {
  const old = group.members.get((groupInstanceId !== null && group.memberIdOf(groupInstanceId)) || memberId)
  if (old) return bytesOfProtocols(protocols) - bytesOfProtocols(old.protocols)
  return bytesOfProtocols(protocols) + bytesOfClassicMember(group.groupId, clientId)
}

/** Handles a JoinGroup that has a member id, which belongs to a pending or an existing member. */
function joinKnown(
  env: GroupEnvironment,
  group: ClassicGroup,
  command: JoinCommand,
  reply: Reply<JoinAnswer>,
): Decision {
  const { memberId } = command
  if (command.groupInstanceId === null && group.pendingJoin.has(memberId)) {
    return addMember(env, group, command, memberId, reply)
  }
  const code = group.checkMember(memberId, command.groupInstanceId)
  if (code !== ErrorCode.NONE) {
    reply(joinFailed(memberId, code))
    return NOTHING
  }
  const member = group.members.get(memberId)!
  // A member that rejoins with unchanged protocols may never have received the response to its previous JoinGroup. In
  // the two cases below, that response is sent again without a new rebalance.
  const unchanged = offersSame(member, command.protocols)
  if (unchanged && group.state === 'CompletingRebalance') {
    reply(currentGeneration(group, member, true))
    return NOTHING
  }
  if (unchanged && group.state === 'Stable' && group.leaderId !== memberId) {
    reply(currentGeneration(group, member, false))
    return NOTHING
  }
  group.update(member, command)
  group.park(member, reply)
  const what = `member ${memberId} joined again${unchanged ? '' : ' with other topics or protocols'}`
  return joined(env, group, withReason(what, command.reason))
}

function addMember(
  env: GroupEnvironment,
  group: ClassicGroup,
  command: JoinCommand,
  memberId: string,
  reply: Reply<JoinAnswer>,
): Decision {
  const member: ClassicMember = {
    memberId,
    groupInstanceId: command.groupInstanceId,
    clientId: command.clientId,
    clientHost: command.clientHost,
    library: command.library,
    rebalanceTimeoutMs: command.rebalanceTimeoutMs,
    sessionTimeoutMs: command.sessionTimeoutMs,
    protocols: command.protocols,
    assignment: NO_BYTES,
    isNew: true,
    join: reply,
    sync: undefined,
  }
  if (group.state === 'PreparingRebalance' && group.previousState === 'Empty') group.joinedInWindow = true
  group.add(member, command.protocolType)
  awaitNewMember(env, group, member)
  return joined(env, group, withReason(`member ${memberId} joined`, command.reason))
}

function joined(env: GroupEnvironment, group: ClassicGroup, reason: string): Decision {
  env.note({ groupId: group.groupId, event: 'join', reason })
  return rebalanceOrComplete(env, group, reason)
}
