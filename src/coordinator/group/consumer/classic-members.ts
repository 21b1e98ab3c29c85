import { ErrorCode } from '../../../../protocol/errors.ts'
import type { Outcome } from '../../runtime/ports.ts'
import type { JoinCommand } from '../classic/join.ts'
import { type LeavingMember, leftReason } from '../classic/leave.ts'
import { type JoinAnswer, joinFailed, type Reply, type SyncAnswer, syncFailed } from '../classic/member.ts'
import type { SyncCommand } from '../classic/sync.ts'
import { type Decision, NOTHING, withReason } from '../environment.ts'
import type { GroupShard } from '../group-shard.ts'
import { MEMBER_STATE } from '../modern/group-types.ts'
import { checkRoom, findMember } from '../modern/member-checks.ts'
import { NO_PARTITIONS, owns, withoutEpochs } from '../modern/partitions.ts'
import { isRefusal } from '../modern/refusal.ts'
import type { GroupRecord } from '../records.ts'
import { GroupChange } from './change.ts'
import type { ConsumerGroup } from './consumer-group.ts'
import { downgrade, isDowngradeDue } from './downgrade.ts'
import { byTopicId, decodeSubscription, encodeAssignment } from './embedded-protocol.ts'
import { type Member, type MemberMetadata, sortedNames } from './member.ts'
import { admitsClassicMembers } from './migration-policy.ts'
import { reconcile } from './reconcile.ts'
import { deadlines, removeMembers, renewSession } from './sessions.ts'
import { checkSubscription, updateMember } from './subscribe.ts'
import { maybeAssign } from './target.ts'

/**
 * Lets clients that speak the classic protocol be members of a KIP-848 consumer group. The coordinator acts as the
 * group leader, and the member epoch serves as the generation id.
 * - JoinGroup moves the member one step towards its target assignment.
 * - SyncGroup returns the member's partitions.
 * - Heartbeat tells the member to rejoin when the next step is possible.
 */

const PROTOCOL_TYPE = 'consumer'

export function joinAsClassic(
  shard: GroupShard,
  group: ConsumerGroup,
  command: JoinCommand,
  reply: Reply<JoinAnswer>,
): Decision {
  const { env } = shard
  const { groupInstanceId: instanceId } = command
  const memberId = command.memberId || env.memberId()
  const change = new GroupChange(env, group)
  const subscription = command.protocols[0] && decodeSubscription(command.protocols[0].metadata)
  const code = checkJoin(change, command, memberId)
  if (code !== ErrorCode.NONE || !subscription) {
    const id = code === ErrorCode.MEMBER_ID_REQUIRED ? memberId : ''
    reply(joinFailed(id, code || ErrorCode.INCONSISTENT_GROUP_PROTOCOL))
    return NOTHING
  }

  const holder = group.staticMember(instanceId)
  if (holder && command.memberId === '') change.replaceMember(holder, memberId, NO_PARTITIONS)
  const old = change.member(memberId).metadata
  const metadata: MemberMetadata = {
    ...old,
    instanceId: instanceId ?? old.instanceId,
    rackId: subscription.rackId || old.rackId,
    clientId: command.clientId,
    clientHost: command.clientHost,
    topicNames: sortedNames(subscription.topics),
    topicRegex: '',
    rebalanceTimeoutMs: command.rebalanceTimeoutMs,
    classic: { sessionTimeoutMs: command.sessionTimeoutMs, protocols: command.protocols },
  }
  const refusal = checkSubscription(change, old, metadata)
  if (refusal) {
    reply(joinFailed('', refusal.errorCode))
    return NOTHING
  }
  const joined = withReason(`member ${memberId} joined${old.classic ? ' again' : ''}`, command.reason)
  const hasNewSubscription = updateMember(change, memberId, metadata, joined)
  const report = { owned: byTopicId(env.topics, subscription.ownedPartitions), hasNewSubscription }
  const replacesLastNewMember =
    holder?.metadata.classic === null && isDowngradeDue(env, group.members.size, group.index.classicMembers + 1)
  const downgraded = (): boolean => {
    const isOutdated = change.needsAssignment
    if (!isOutdated) reconcile(change, memberId, report)
    const reason = isOutdated ? `${joined}; the group is classic again` : undefined
    return downgrade(shard, change, change.members.toMap().values(), reason)
  }
  if (!(replacesLastNewMember && downgraded())) {
    maybeAssign(change)
    reconcile(change, memberId, report)
    awaitSync(shard, group.groupId, change.member(memberId))
  }
  return replyWhenCommitted(deadlines.decisionOf(shard, change), reply, {
    ...joinFailed(memberId, ErrorCode.NONE),
    generationId: change.member(memberId).current.epoch,
    protocolType: PROTOCOL_TYPE,
    protocolName: command.protocols[0]!.name,
  })
}

function checkJoin(change: GroupChange, command: JoinCommand, memberId: string): ErrorCode {
  const { index } = change.group
  const identity = { memberId, instanceId: command.groupInstanceId }
  if (!admitsClassicMembers(change.env)) return ErrorCode.INCONSISTENT_GROUP_PROTOCOL
  if (checkRoom(change.group, change.env.config['group.consumer.max.size'], identity))
    return ErrorCode.GROUP_MAX_SIZE_REACHED
  // The joining member must support a protocol (an assignor) that all other classic members support. A common protocol
  // is needed if this consumer group is later converted back to a classic group.
  const isCommon = command.protocols.some(
    ({ name }) => (index.classicProtocols.get(name) ?? 0) === index.classicMembers,
  )
  if (command.protocolType !== PROTOCOL_TYPE || !isCommon) return ErrorCode.INCONSISTENT_GROUP_PROTOCOL
  if (command.requireKnownMemberId) return ErrorCode.MEMBER_ID_REQUIRED
  if (command.memberId === '' || identity.instanceId === null) return ErrorCode.NONE
  const member = findMember(change.group, identity)
  return isRefusal(member) ? member.errorCode : ErrorCode.NONE
}

function awaitSync(shard: GroupShard, groupId: string, member: Member): void {
  shard.env.timers.cancel(deadlines.timerName('join', groupId, member.memberId))
  renewSession(shard, groupId, member)
  deadlines.set(shard, 'sync', groupId, member, member.metadata.rebalanceTimeoutMs)
}

/**
 * Arranges for `answer` to be sent once the records in `decision` are committed. If the write fails, the request
 * handler must send the error response itself.
 */
const replyWhenCommitted = <T>(decision: Decision, reply: Reply<T>, answer: T): Decision => ({
  ...decision,
  settled: (code) => {
    if (code === ErrorCode.NONE) reply(answer)
    return decision.settled?.(code)
  },
})

type Sender = Pick<SyncCommand, 'memberId' | 'groupInstanceId' | 'generationId'>

function findSender(group: ConsumerGroup, { memberId, groupInstanceId, generationId }: Sender): Member | ErrorCode {
  const member = findMember(group, { memberId, instanceId: groupInstanceId })
  if (isRefusal(member)) return member.errorCode
  if (!member.metadata.classic) return ErrorCode.UNKNOWN_MEMBER_ID
  return member.current.epoch === generationId ? member : ErrorCode.ILLEGAL_GENERATION
}

/**
 * Returns REBALANCE_IN_PROGRESS, which tells a classic member to rejoin. Also starts a timer that removes the member if
 * the member does not rejoin within its rebalance timeout.
 */
function demandJoin(shard: GroupShard, groupId: string, member: Member): ErrorCode {
  if (!shard.env.timers.has(deadlines.timerName('join', groupId, member.memberId))) {
    deadlines.set(shard, 'join', groupId, member, member.metadata.rebalanceTimeoutMs)
  }
  return ErrorCode.REBALANCE_IN_PROGRESS
}

export function syncAsClassic(
  shard: GroupShard,
  group: ConsumerGroup,
  command: SyncCommand,
  reply: Reply<SyncAnswer>,
): Decision {
  const refuse = (code: ErrorCode) => replyWhenCommitted(NOTHING, reply, syncFailed(code))
  const member = findSender(group, command)
  if (typeof member === 'number') return refuse(member)
  const { protocolType, protocolName } = command
  const protocol = member.metadata.classic!.protocols[0]!
  if ((protocolType ?? PROTOCOL_TYPE) !== PROTOCOL_TYPE || (protocolName ?? protocol.name) !== protocol.name) {
    return refuse(ErrorCode.INCONSISTENT_GROUP_PROTOCOL)
  }
  const { epoch, state, assigned } = member.current
  // A member with an outdated epoch must rejoin. The exception is a member that still has to give up partitions: it
  // needs the SyncGroup response to learn which partitions it keeps.
  if (epoch < group.header.get().assignmentEpoch && state !== MEMBER_STATE.UNREVOKED) {
    return refuse(demandJoin(shard, group.groupId, member))
  }
  shard.env.timers.cancel(deadlines.timerName('sync', group.groupId, member.memberId))
  renewSession(shard, group.groupId, member)
  const assignment = encodeAssignment(shard.env.topics, withoutEpochs(assigned), protocol.metadata)
  return replyWhenCommitted(NOTHING, reply, { errorCode: ErrorCode.NONE, protocolType, protocolName, assignment })
}

export function heartbeatAsClassic(shard: GroupShard, group: ConsumerGroup, sender: Sender): ErrorCode {
  const member = findSender(group, sender)
  if (typeof member === 'number') return member
  renewSession(shard, group.groupId, member)
  const mustJoin = canTakeStep(group, member) || isAssignmentDue(shard, group)
  return mustJoin ? demandJoin(shard, group.groupId, member) : ErrorCode.NONE
}

/**
 * Returns whether a JoinGroup would compute a new target assignment, and no member of the consumer protocol is there to
 * do so by a heartbeat.
 */
function isAssignmentDue({ env }: GroupShard, group: ConsumerGroup): boolean {
  if (group.index.classicMembers < group.members.size) return false
  const change = new GroupChange(env, group)
  if (!change.needsAssignment && change.hash() === change.header.metadataHash) return false
  return !change.isTooEarlyToAssign(env.setting(group.groupId, 'consumer.assignment.interval.ms'))
}

/**
 * Returns whether rejoining now would bring the member closer to its target assignment. A member that needs partitions
 * from other members waits until all of those partitions are free.
 */
function canTakeStep(group: ConsumerGroup, { memberId, current }: Member): boolean {
  if (current.epoch < group.header.get().assignmentEpoch || current.state === MEMBER_STATE.UNREVOKED) return true
  if (current.state !== MEMBER_STATE.UNRELEASED) return false
  return [...(group.targets.get(memberId) ?? [])].every(([topicId, partitions]) =>
    partitions.every(
      (partition) => owns(current.assigned, topicId, partition) || !group.index.isOwned(topicId, partition),
    ),
  )
}

/**
 * Handles LeaveGroup for a consumer group, and returns an error code for each member. Classic members send this request
 * to leave. Admin clients send it to remove members, including members that use the consumer protocol.
 */
export function leaveAsClassic(
  shard: GroupShard,
  group: ConsumerGroup,
  leaving: readonly LeavingMember[],
): Outcome<GroupRecord, readonly ErrorCode[]> {
  const members = new Set<Member>()
  const response = leaving.map(({ memberId, groupInstanceId: instanceId }) => {
    // The member id may be empty, because admin clients identify a static member by its instance id alone.
    const member = findMember(group, {
      memberId: memberId || (group.staticMember(instanceId)?.memberId ?? ''),
      instanceId,
    })
    if (isRefusal(member)) return member.errorCode
    members.add(member)
    return ErrorCode.NONE
  })
  if (members.size === 0) return { records: [], response }
  return { ...removeMembers(shard, group, [...members], leftReason(leaving, response)), response }
}
