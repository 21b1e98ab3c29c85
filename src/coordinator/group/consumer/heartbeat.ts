import type {
  ConsumerGroupHeartbeatRequest,
  ConsumerGroupHeartbeatResponse,
} from '../../../../protocol/api/68-consumer-group-heartbeat.ts'
import { ErrorCode } from '../../../../protocol/errors.ts'
import type { Library } from '../../../base/request.ts'
import type { Outcome } from '../../runtime/ports.ts'
import type { GroupShard } from '../group-shard.ts'
import { EPOCH, MEMBER_STATE } from '../modern/group-types.ts'
import { heartbeatIntervalMs } from '../modern/heartbeat-interval.ts'
import {
  checkEpoch,
  checkReleased,
  checkRoom,
  fenced,
  findMember,
  notFound,
  predecessorOf,
} from '../modern/member-checks.ts'
import { NO_PARTITIONS, owns, toList, withoutEpochs } from '../modern/partitions.ts'
import { isRefusal, type Refusal } from '../modern/refusal.ts'
import type { GroupRecord } from '../records.ts'
import { GroupChange } from './change.ts'
import { type Member, type MemberMetadata, sortedNames } from './member.ts'
import { reconcile } from './reconcile.ts'
import { maybeSearchTopics } from './regex.ts'
import { awaitRevocation, deadlines, releaseInstanceId, removeMembers, renewSession } from './sessions.ts'
import { checkSubscription, updateMember } from './subscribe.ts'
import { maybeAssign } from './target.ts'
import { rebalanceIfUnsettled, unstoredGroup, upgrade } from './upgrade.ts'

/**
 * A validated heartbeat request, which always has a member id. Fields that are unchanged since the last heartbeat are
 * null, or -1 for the rebalance timeout.
 */
export interface HeartbeatCommand extends ConsumerGroupHeartbeatRequest {
  readonly clientId: string
  readonly clientHost: string
  readonly library: Library | undefined
  mayDescribe(topic: string): boolean
}

type Answer = Omit<typeof ConsumerGroupHeartbeatResponse.Input, 'throttleTimeMs'>
export type HeartbeatOutcome = Outcome<GroupRecord, Answer | Refusal>

const refused = (response: Refusal): HeartbeatOutcome => ({ records: [], response })

/**
 * Handles the heartbeat of a member that is not leaving the group. Stores the member's subscription, computes a new
 * target assignment if needed, and reconciles the member's assignment with the target.
 */
export function heartbeatConsumerGroup(shard: GroupShard, command: HeartbeatCommand): HeartbeatOutcome {
  const { groupId, memberId, instanceId, topicPartitions: owned } = command
  const change = openGroup(shard, command)
  if (isRefusal(change)) return refused(change)
  const problem =
    checkRoom(change.group, shard.env.config['group.consumer.max.size'], command) ?? checkMember(change, command)
  if (problem) return refused(problem)

  const isJoining = command.memberEpoch === EPOCH.JOIN
  const predecessor = isJoining ? predecessorOf(change.group, command) : undefined
  if (predecessor) change.replaceMember(predecessor, memberId, NO_PARTITIONS)
  const before = change.member(memberId)
  const joined = predecessor ? `static member ${instanceId} started again` : `member ${memberId} joined`
  const metadata = metadataOf(before.metadata, command)
  const refusal = checkSubscription(change, before.metadata, metadata)
  if (refusal) return refused(refusal)
  const hasNewSubscription = updateMember(change, memberId, metadata, isJoining ? joined : undefined)
  const classic = shard.classic(groupId)
  if (classic && classic.members.size > 0) rebalanceIfUnsettled(change, classic)
  maybeSearchTopics(shard, change, command.mayDescribe)
  maybeAssign(change)
  reconcile(change, memberId, { owned, hasNewSubscription })

  const member = change.member(memberId)
  renewSession(shard, groupId, member)
  if (member.current !== before.current) awaitRevocation(shard, groupId, member)
  if (classic) adoptClassicMembers(shard, change)
  // A "full" heartbeat has all optional fields set, and is always answered with the member's assignment. Clients send a
  // full heartbeat after an error, when they may have missed an earlier response.
  const isFull = command.rebalanceTimeoutMs !== -1 && hasSubscription(command) && owned !== null
  const { epoch, assigned } = member.current
  const sendsAssignment = isFull || assigned !== before.current.assigned
  const response = {
    errorCode: ErrorCode.NONE,
    memberId,
    memberEpoch: epoch,
    heartbeatIntervalMs: heartbeatIntervalMs(shard.env, groupId, 'consumer', command.library),
    assignment: sendsAssignment ? { topicPartitions: toList(withoutEpochs(assigned)) } : null,
  }
  return { ...deadlines.decisionOf(shard, change), response }
}

/**
 * Handles the heartbeat with which a member leaves. A static member that leaves with epoch -2 keeps its partitions
 * until its session times out.
 */
export function leaveConsumerGroup(shard: GroupShard, command: HeartbeatCommand): HeartbeatOutcome {
  const { groupId, memberId, memberEpoch } = command
  const group = shard.consumer(groupId)
  if (!group) return refused(notFound('consumer', groupId, shard.group(groupId)))
  const member = findMember(group, command)
  if (isRefusal(member)) return refused(member)
  const response = { errorCode: ErrorCode.NONE, memberId, memberEpoch, heartbeatIntervalMs: 0 }
  if (memberEpoch === EPOCH.LEAVE)
    return { ...removeMembers(shard, group, [member], `left: member ${memberId}`), response }
  return { ...releaseInstanceId(shard, group, member), response }
}

export const hasSubscription = (request: ConsumerGroupHeartbeatRequest): boolean =>
  request.subscribedTopicNames !== null || request.subscribedTopicRegex !== null

/**
 * Returns a GroupChange that collects a heartbeat's updates to its consumer group. A joining member creates the group
 * if necessary. Returns a Refusal if the group is missing or has the wrong type.
 */
function openGroup(shard: GroupShard, { groupId, memberEpoch }: HeartbeatCommand): GroupChange | Refusal {
  const { env } = shard
  const known = shard.consumer(groupId)
  if (known) return new GroupChange(env, known)
  const other = shard.group(groupId)
  if (memberEpoch !== EPOCH.JOIN || (other && other.type !== 'classic')) {
    return notFound('consumer', groupId, other, 'Consumer group')
  }
  const classic = shard.classic(groupId)
  // The member is joining. Convert an existing classic group to a consumer group, or else create a new group.
  if (classic && classic.members.size > 0) return upgrade(env, classic)
  return new GroupChange(env, unstoredGroup(env, groupId), other?.tombstones())
}

/**
 * Starts the members' session timers after a classic group was converted to a consumer group. Pending JoinGroup and
 * SyncGroup requests need no answer here, because they fail when the coordinator deletes the classic group.
 */
function adoptClassicMembers(shard: GroupShard, { group }: GroupChange): void {
  for (const member of group.members.values()) renewSession(shard, group.groupId, member)
}

function checkMember({ group }: GroupChange, command: HeartbeatCommand): Refusal | undefined {
  if (command.memberEpoch !== EPOCH.JOIN) {
    const member = findMember(group, command)
    return isRefusal(member) ? member : checkProgress(member, command)
  }
  const holder = predecessorOf(group, command)
  // A static member that uses the classic protocol sends no LeaveGroup when it shuts down. A new member with the same
  // instance id may therefore replace such a member at any time.
  return holder?.metadata.classic ? undefined : checkReleased(holder, command)
}

function checkProgress(member: Member, { memberEpoch, topicPartitions: owned }: HeartbeatCommand): Refusal | undefined {
  const { state, assigned } = member.current
  if (state > MEMBER_STATE.UNRELEASED && owned?.length !== 0) return fenced('consumer', 'is in a unknown state')
  const isWithinAssignment = () =>
    owned?.every(({ topicId, partitions }) => partitions.every((one) => owns(assigned, topicId, one))) === true
  return checkEpoch('consumer', member, memberEpoch, isWithinAssignment)
}

function metadataOf(old: MemberMetadata, command: HeartbeatCommand): MemberMetadata {
  const { clientId, clientHost, subscribedTopicNames, rebalanceTimeoutMs } = command
  return {
    instanceId: command.instanceId ?? old.instanceId,
    rackId: command.rackId ?? old.rackId,
    clientId,
    clientHost,
    topicNames: subscribedTopicNames ? sortedNames(subscribedTopicNames) : old.topicNames,
    topicRegex: command.subscribedTopicRegex ?? old.topicRegex,
    rebalanceTimeoutMs: rebalanceTimeoutMs === -1 ? old.rebalanceTimeoutMs : rebalanceTimeoutMs,
    assignor: command.serverAssignor ?? old.assignor,
    classic: null,
  }
}
