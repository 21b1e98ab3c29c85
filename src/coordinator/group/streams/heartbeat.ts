import type {
  StreamsGroupHeartbeatRequest,
  StreamsGroupHeartbeatResponse,
} from '../../../../protocol/api/88-streams-group-heartbeat.ts'
import { ErrorCode } from '../../../../protocol/errors.ts'
import { nextInt32 } from '../../../../protocol/records/integers.ts'
import type { Outcome } from '../../runtime/ports.ts'
import type { GroupEnvironment } from '../environment.ts'
import type { GroupShard } from '../group-shard.ts'
import { EPOCH } from '../modern/group-types.ts'
import { heartbeatIntervalMs } from '../modern/heartbeat-interval.ts'
import { findMember, notFound, predecessorOf } from '../modern/member-checks.ts'
import { samePartitions, withoutEpochs } from '../modern/partitions.ts'
import { isRefusal, type Refusal } from '../modern/refusal.ts'
import type { GroupRequestContext } from '../ports.ts'
import type { GroupRecord } from '../records.ts'
import { type Admitted, admit, reportOf } from './admission.ts'
import type { StreamsChange } from './change.ts'
import { partitionsByEndpoint } from './endpoints.ts'
import { STATUS, type Status } from './layout.ts'
import {
  assignedTasks,
  fromTaskList,
  type Member,
  type MemberMetadata,
  NO_TASKS,
  ROLES,
  sameEndpoint,
  sameMetadata,
  samePairs,
  samePlacement,
  sameTasks,
  sortedPairs,
} from './member.ts'
import { reconcile } from './reconcile.ts'
import { awaitRevocation, deadlines, releaseInstanceId, removeMember, renewSession } from './sessions.ts'
import type { StreamsGroup } from './streams-group.ts'
import type { InternalTopic } from './subtopology.ts'
import { assignmentConfigs, delayFirstAssignment, maybeAssign, requiredTags } from './target.ts'
import { NO_OFFSETS } from './task-offsets.ts'
import type { Topology } from './topology.ts'

/** A validated heartbeat. A null field, or -1 as the timeout, means that the value has not changed. */
export type HeartbeatCommand = StreamsGroupHeartbeatRequest & GroupRequestContext

export interface HeartbeatResult {
  readonly response: typeof StreamsGroupHeartbeatResponse.Input
  /** The internal topics that do not exist yet. The broker must create them for the client. */
  readonly missingTopics: readonly InternalTopic[]
}

type HeartbeatOutcome = Outcome<GroupRecord, HeartbeatResult | Refusal>

/** The default values of the response fields. They are sent to a member that leaves or whose heartbeat is refused. */
export const EMPTY_RESPONSE = {
  throttleTimeMs: 0,
  errorCode: ErrorCode.NONE,
  memberId: '',
  memberEpoch: 0,
  heartbeatIntervalMs: 0,
  taskOffsetIntervalMs: 0,
  status: [],
  endpointInformationEpoch: 0,
} satisfies HeartbeatResult['response']

const INT64_MAX = 2n ** 63n - 1n

/**
 * Handles a StreamsGroupHeartbeat from a joining or continuing member. Stores the member's metadata, recomputes the
 * group's target assignment if necessary, and reconciles the member's tasks with that assignment.
 */
export function heartbeatStreamsGroup(shard: GroupShard, command: HeartbeatCommand): HeartbeatOutcome {
  const admitted = admit(shard, command)
  if (isRefusal(admitted)) return { records: [], response: admitted }
  const { change, topology, layout, offsets } = admitted
  const { group, env } = change
  const { groupId, memberId } = command

  const predecessor = command.memberEpoch === EPOCH.JOIN ? predecessorOf(group, command) : undefined
  if (predecessor) change.replaceMember(predecessor, memberId, NO_TASKS)
  const before = change.member(memberId)
  const memberChange = updateMember(change, command, predecessor !== undefined)
  if (!group.topology) change.setTopology(topology)
  maybeRebalance(admitted, memberChange)
  if (offsets !== NO_OFFSETS) group.reportOffsets(memberId, offsets, env.budget)
  if (command.shutdownApplication) group.shutdownRequester ??= memberId
  if (group.isUnused) delayFirstAssignment(shard, groupId)
  const delay = maybeAssign(change, topology, layout)
  reconcile(change, memberId, reportOf(command))

  const member = change.member(memberId)
  renewSession(shard, groupId, member)
  if (member.current !== before.current) awaitRevocation(shard, groupId, member)
  const hasNewTasks = !sameTasks(before.current.assigned, member.current.assigned)
  if (!sameEndpoint(before.metadata, member.metadata) || (hasNewTasks && member.metadata.userEndpoint)) {
    group.endpointEpoch = nextInt32(group.endpointEpoch)
  }
  const knowsEndpoints = command.endpointInformationEpoch === group.endpointEpoch
  const status = [staleness(topology, member), delay, layout.status, shutdown(group), missingTags(env, command, member)]
  const lag = BigInt(env.setting(groupId, 'streams.acceptable.recovery.lag'))
  const response = {
    ...EMPTY_RESPONSE,
    memberId,
    memberEpoch: member.current.epoch,
    heartbeatIntervalMs: heartbeatIntervalMs(env, groupId, 'streams', command.connection?.library),
    taskOffsetIntervalMs: env.setting(groupId, 'streams.task.offset.interval.ms'),
    acceptableRecoveryLag: lag < INT64_MAX ? lag : INT64_MAX,
    status: status.filter((one) => one !== undefined),
    ...((hasNewTasks || mayLackAssignment(command, before)) && assignedTasks(member)),
    // This epoch rises when the group's interactive query endpoints change. If this heartbeat creates the group,
    // `group` is only a temporary object. In that case report 0, the epoch at which the stored group will start.
    endpointInformationEpoch: shard.streams(groupId) ? group.endpointEpoch : 0,
    partitionsByUserEndpoint: knowsEndpoints ? null : partitionsByEndpoint(change, topology),
  }
  const decision = deadlines.decisionOf(shard, change)
  const settled = (code: ErrorCode) => {
    if (!group.members.has(memberId)) group.forget(memberId)
    return decision.settled?.(code)
  }
  return { records: decision.records, settled, response: { response, missingTopics: layout.missingTopics } }
}

/**
 * Handles the heartbeat with which a member leaves. A static member that leaves with epoch -2 keeps its tasks until its
 * session times out.
 */
export function leaveStreamsGroup(shard: GroupShard, command: HeartbeatCommand): HeartbeatOutcome {
  const { groupId, memberId, memberEpoch } = command
  const group = shard.streams(groupId)
  if (!group) return { records: [], response: notFound('streams', groupId, shard.group(groupId)) }
  // Accept a request to shut down the application even from an unknown member, because the sender's session may have
  // expired just before the request.
  if (command.shutdownApplication && !group.isUnused) group.shutdownRequester ??= memberId
  const member = findMember(group, command)
  if (isRefusal(member)) return { records: [], response: member }
  const response = { response: { ...EMPTY_RESPONSE, memberId, memberEpoch }, missingTopics: [] }
  if (memberEpoch === EPOCH.LEAVE)
    return { ...removeMember(shard, group, member, `left: member ${memberId}`), response }
  return { ...releaseInstanceId(shard, group, member), response }
}

/**
 * Stores the metadata that a member reports in its heartbeat. If the group must rebalance as a result, returns the
 * reason.
 */
function updateMember(change: StreamsChange, command: HeartbeatCommand, isSuccessor: boolean): string | undefined {
  const { groupId, memberId, instanceId, rebalanceTimeoutMs, clientTags } = command
  const isJoining = command.memberEpoch === EPOCH.JOIN
  const old = change.member(memberId).metadata
  const metadata: MemberMetadata = {
    instanceId: instanceId ?? old.instanceId,
    rackId: command.rackId ?? old.rackId,
    clientId: command.clientId,
    clientHost: command.clientHost,
    rebalanceTimeoutMs: rebalanceTimeoutMs === -1 ? old.rebalanceTimeoutMs : rebalanceTimeoutMs,
    topologyEpoch: command.topology?.epoch ?? old.topologyEpoch,
    processId: command.processId ?? old.processId,
    userEndpoint: command.userEndpoint ?? (isJoining ? null : old.userEndpoint),
    clientTags: clientTags ? sortedPairs(clientTags) : old.clientTags,
  }
  const joined = isSuccessor ? `static member ${instanceId} started again` : `member ${memberId} joined`
  if (isJoining) change.env.note({ groupId, event: 'join', reason: joined })
  if (sameMetadata(old, metadata)) return undefined
  change.setMetadata(memberId, metadata)
  // For a static member, rebalance only if the change matters to an assignor. A new client address, for example, does
  // not.
  if (instanceId !== null && samePlacement(old, metadata)) return undefined
  return isJoining ? joined : `member ${memberId} changed its process, endpoint or tags`
}

function maybeRebalance({ change, topology, metadataHash, layout }: Admitted, memberChange: string | undefined): void {
  const { header } = change
  const validatedTopologyEpoch = layout.status ? -1 : topology.epoch
  const configs = assignmentConfigs(change.env, change.group.groupId)
  let reason = memberChange
  if (validatedTopologyEpoch !== header.validatedTopologyEpoch) {
    reason ??= layout.status?.statusDetail ?? 'all topics of the topology are ready'
  }
  if (metadataHash !== header.metadataHash) reason ??= 'topics of the topology or their racks changed'
  if (!samePairs(configs, header.lastAssignmentConfigs)) {
    reason ??= `the group's configs changed: ${configs.map(({ key, value }) => `${key}=${value}`).join(', ')}`
  }
  if (reason) change.rebalance(reason, { metadataHash, validatedTopologyEpoch, lastAssignmentConfigs: configs })
}

/**
 * Returns whether to send a member its assignment again. If the member has an earlier epoch or other tasks, a response
 * may have been lost. Apache Kafka does not resend, so the member may lack a task, or start one that has moved on.
 */
function mayLackAssignment(command: HeartbeatCommand, { current }: Member): boolean {
  if (command.memberEpoch === EPOCH.JOIN || command.memberEpoch !== current.epoch) return true
  const report = reportOf(command)
  if (report === null) return false
  return ROLES.some((role) => !samePartitions(fromTaskList(report[role]), withoutEpochs(current.assigned[role])))
}

function staleness({ epoch }: Topology, { metadata: { topologyEpoch } }: Member): Status | undefined {
  if (topologyEpoch >= epoch) return undefined
  const statusDetail = `The member's topology epoch ${topologyEpoch} is behind the group's topology epoch ${epoch}.`
  return { statusCode: STATUS.STALE_TOPOLOGY, statusDetail }
}

function shutdown({ shutdownRequester }: StreamsGroup): Status | undefined {
  if (shutdownRequester === undefined) return undefined
  const statusDetail =
    `Streams group member ${shutdownRequester} encountered a fatal error and requested a shutdown for the entire ` +
    'application.'
  return { statusCode: STATUS.SHUTDOWN_APPLICATION, statusDetail }
}

/**
 * Returns the status MISSING_CLIENT_TAGS if the member lacks a client tag that rack-aware assignment requires. The
 * status is never returned for a v0 request, because clients that send v0 do not know this status.
 */
function missingTags(env: GroupEnvironment, command: HeartbeatCommand, { metadata }: Member): Status | undefined {
  const missing = requiredTags(env, command.groupId).filter(
    (tag) => !metadata.clientTags.some(({ key }) => key === tag),
  )
  if (missing.length === 0 || command.apiVersion < 1) return undefined
  const statusDetail =
    `Missing required client tags for rack-aware standby assignment: [${missing.join(', ')}]. Configure them via ` +
    "'client.tag.<tagKey>' in your Streams config."
  return { statusCode: STATUS.MISSING_CLIENT_TAGS, statusDetail }
}
