import type {
  ShareGroupHeartbeatRequest,
  ShareGroupHeartbeatResponse,
} from '../../../../protocol/api/76-share-group-heartbeat.ts'
import { ErrorCode } from '../../../../protocol/errors.ts'
import { memoized } from '../../../base/memoized.ts'
import type { Library } from '../../../base/request.ts'
import type { Outcome } from '../../runtime/ports.ts'
import { sortedNames } from '../consumer/member.ts'
import type { GroupShard } from '../group-shard.ts'
import { EPOCH, MEMBER_STATE } from '../modern/group-types.ts'
import { heartbeatIntervalMs } from '../modern/heartbeat-interval.ts'
import { checkRoom, fenced, findMember, notFound } from '../modern/member-checks.ts'
import { NO_PARTITIONS, type Partitions, sameItems, samePartitions, toList } from '../modern/partitions.ts'
import { isRefusal, type Refusal } from '../modern/refusal.ts'
import type { TopicList } from '../modern/topic-lists.ts'
import type { GroupRecord } from '../records.ts'
import { simpleAssignor } from './assignor.ts'
import { deadlines, removeShareMember, renewShareSession, ShareChange } from './change.ts'
import type { ShareGroup } from './share-group.ts'
import { allPartitions, beginInitializing, difference, ofTopics, statePartitionsRecord } from './state-partitions.ts'

/** A validated heartbeat. A null field means that the value has not changed. */
export interface ShareHeartbeatCommand extends ShareGroupHeartbeatRequest {
  readonly instanceId: null
  readonly clientId: string
  readonly clientHost: string
  readonly library: Library | undefined
  /**
   * Whether this heartbeat may initialize share state for new partitions. It is false while another operation is
   * changing the group's share state.
   */
  readonly mayInitialize: boolean
}

/** Describes the partitions whose state the share coordinator must create for a group. */
export interface Initialization {
  readonly stateEpoch: number
  readonly partitions: Partitions
}

type Answer = Omit<typeof ShareGroupHeartbeatResponse.Input, 'throttleTimeMs'>

export interface ShareHeartbeatOutcome extends Outcome<GroupRecord, Answer | Refusal> {
  /**
   * The partitions for which the share coordinator must create state, once the records written by this heartbeat are
   * committed.
   */
  readonly initialization?: Initialization
}

const refused = (response: Refusal): ShareHeartbeatOutcome => ({ records: [], response })

/** Handles a heartbeat with which a member joins the share group or stays in it. */
export function heartbeatShareGroup(shard: GroupShard, command: ShareHeartbeatCommand): ShareHeartbeatOutcome {
  const { env } = shard
  const { groupId, memberId } = command
  const known = shard.group(groupId)
  if (known ? known.type !== 'share' : command.memberEpoch !== EPOCH.JOIN) {
    return refused(notFound('share', groupId, known, 'Share group'))
  }
  const group = shard.shareOrNew(groupId)
  const problem = checkRoom(group, env.config['group.share.max.size'], command) ?? checkEpoch(group, command)
  if (problem) return refused(problem)

  const change = new ShareChange(env, group)
  const { metadata, current: before } = change.member(memberId)
  const names = command.subscribedTopicNames ? sortedNames(command.subscribedTopicNames) : metadata.subscribedTopicNames
  const refusal = group.topicLists.checkRoom(metadata.subscribedTopicNames, names)
  if (refusal) return refused(refusal)
  const newTopics = subscribe(change, command, names)
  const isSettled = change.records.length === 0 && group.settledAt === env.topics.revision()
  const formerEpoch = change.header.epoch
  const missing = isSettled ? NO_PARTITIONS : updateGroup(change, command, newTopics)
  takeTarget(change, memberId, change.header.epoch !== formerEpoch)

  const member = change.member(memberId)
  renewShareSession(shard, groupId, member)
  const { epoch, assigned } = member.current
  // Send the assignment if it has changed, or if the client might not have it. A client might not have it when joining
  // or after an error, and in both cases the heartbeat lists the subscribed topics.
  const sendsAssignment = command.subscribedTopicNames !== null || !samePartitions(assigned, before.assigned)
  const response = {
    errorCode: ErrorCode.NONE,
    memberId,
    memberEpoch: epoch,
    heartbeatIntervalMs: heartbeatIntervalMs(env, groupId, 'share', command.library),
    assignment: sendsAssignment ? { topicPartitions: toList(assigned) } : null,
  }
  const decision = deadlines.decisionOf(shard, change)
  if (missing.size === 0 || !command.mayInitialize) return { ...decision, response }
  change.records.push(statePartitionsRecord(env.topics, groupId, beginInitializing(group.state.get(), missing)))
  return { ...decision, response, initialization: { stateEpoch: change.header.epoch, partitions: missing } }
}

export function leaveShareGroup(shard: GroupShard, command: ShareHeartbeatCommand): ShareHeartbeatOutcome {
  const { groupId, memberId, memberEpoch } = command
  const group = shard.share(groupId)
  if (!group) return refused(notFound('share', groupId, shard.group(groupId)))
  const member = findMember(group, command)
  if (isRefusal(member)) return refused(member)
  const response = { errorCode: ErrorCode.NONE, memberId, memberEpoch, heartbeatIntervalMs: 0 }
  return { ...removeShareMember(shard, group, member, `left: member ${memberId}`), response }
}

function checkEpoch(group: ShareGroup, command: ShareHeartbeatCommand): Refusal | undefined {
  const { memberEpoch } = command
  if (memberEpoch === EPOCH.JOIN) return undefined
  const member = findMember(group, command)
  if (isRefusal(member)) return member
  const { epoch, previousEpoch } = member.current
  if (memberEpoch === epoch || memberEpoch === previousEpoch) return undefined
  const compared = `member epoch (${memberEpoch}) than the one known by the group coordinator (${epoch})`
  if (memberEpoch > epoch) return fenced('share', `has a greater ${compared}`)
  return fenced(
    'share',
    `has a smaller ${compared}, and it does not match the previous member epoch (${previousEpoch})`,
  )
}

/**
 * Stores a member's client details and subscription. If the subscribed topics have changed, returns the reason for a
 * rebalance.
 */
function subscribe(
  change: ShareChange,
  command: ShareHeartbeatCommand,
  subscribedTopicNames: string[],
): string | undefined {
  const { groupId, memberId, clientId, clientHost } = command
  const old = change.member(memberId).metadata
  const joined = command.memberEpoch === EPOCH.JOIN ? `member ${memberId} joined` : undefined
  if (joined) change.env.note({ groupId, event: 'join', reason: joined })
  const rackId = command.rackId ?? old.rackId
  const hasNewTopics = !sameItems(old.subscribedTopicNames, subscribedTopicNames)
  if (hasNewTopics || rackId !== old.rackId || clientId !== old.clientId || clientHost !== old.clientHost) {
    change.setMetadata(memberId, { rackId, clientId, clientHost, subscribedTopicNames })
  }
  return hasNewTopics ? (joined ?? `member ${memberId} changed its topics`) : undefined
}

/**
 * Bumps the group epoch and computes the target assignment, each only if needed. Returns the subscribed partitions that
 * have no state in the share coordinator yet.
 */
function updateGroup(change: ShareChange, command: ShareHeartbeatCommand, newTopics: string | undefined): Partitions {
  const { env, group } = change
  const { initialized, initializing } = group.state.get()
  const subscribed = allPartitions(env.topics, change.subscribedTopics())
  const missing = difference(subscribed, initialized)
  const assignable = ofTopics(initialized, (topicId) => subscribed.has(topicId))
  const isRetry = command.mayInitialize && [...missing.keys()].some((topicId) => initializing.has(topicId))
  if (newTopics) change.rebalance(newTopics)
  else if (change.hash() !== change.header.metadataHash) change.rebalance('subscribed topics or their racks changed')
  // This heartbeat retries InitializeShareGroupState. Bump the group epoch to fence the earlier request, which could
  // otherwise arrive late and reset the partitions' state.
  else if (isRetry) change.rebalance('the state of new partitions is created again')
  else if (!change.needsAssignment && !isAllAssigned(group, assignable)) change.rebalance('new partitions are ready')
  if (change.needsAssignment) maybeAssign(change, assignable)
  else if (missing.size === 0) group.settledAt = env.topics.revision()
  return missing
}

function isAllAssigned({ targets }: ShareGroup, assignable: Partitions): boolean {
  const assigned = new Map([...assignable.keys()].map((topicId) => [topicId, new Set<number>()]))
  for (const target of targets.values()) {
    for (const [topicId, partitions] of target) for (const one of partitions) assigned.get(topicId)?.add(one)
  }
  return [...assignable].every(([topicId, { length }]) => assigned.get(topicId)!.size === length)
}

function maybeAssign(change: ShareChange, assignable: Partitions): void {
  const { env, group, targets } = change
  if (change.isTooEarlyToAssign(env.setting(group.groupId, 'share.assignment.interval.ms'))) return
  const idsOf = memoized((names: TopicList) => names.flatMap((name) => env.topics.topicIdOf(name) ?? []))
  const subscribers = [...change.members.toMap().values()].map(({ memberId, metadata }) => ({
    memberId,
    instanceId: null,
    topicIds: idsOf(group.topicLists.shared(metadata.subscribedTopicNames)),
    previous: targets.get(memberId) ?? NO_PARTITIONS,
  }))
  for (const [place, target] of simpleAssignor(subscribers, assignable).entries()) {
    const { memberId, previous } = subscribers[place]!
    if (!targets.get(memberId) || !samePartitions(previous, target)) change.setTarget(memberId, target)
  }
  change.endAssignment(env.nowMs())
}

/**
 * Sets a member's current assignment to its target assignment. Topics from which the member has unsubscribed, or that
 * were deleted, are left out as soon as its heartbeat starts a rebalance, without waiting for a new target assignment.
 */
function takeTarget(change: ShareChange, memberId: string, startsRebalance: boolean): void {
  const { metadata, current } = change.member(memberId)
  const epoch = change.header.assignmentEpoch
  if (epoch === current.epoch && !startsRebalance) return
  const subscribed = new Set(metadata.subscribedTopicNames.map((name) => change.env.topics.topicIdOf(name)))
  const assigned = ofTopics(change.targets.get(memberId) ?? NO_PARTITIONS, (topicId) => subscribed.has(topicId))
  if (epoch !== current.epoch) {
    change.setCurrent(memberId, { epoch, previousEpoch: current.epoch, state: MEMBER_STATE.STABLE, assigned })
  } else if (!samePartitions(assigned, current.assigned)) change.setCurrent(memberId, { ...current, assigned })
}
