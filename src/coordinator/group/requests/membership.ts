import type { JoinGroupRequest, JoinGroupResponse } from '../../../../protocol/api/11-join-group.ts'
import type { HeartbeatRequest, HeartbeatResponse } from '../../../../protocol/api/12-heartbeat.ts'
import type { LeaveGroupRequest, LeaveGroupResponse } from '../../../../protocol/api/13-leave-group.ts'
import type { SyncGroupRequest, SyncGroupResponse } from '../../../../protocol/api/14-sync-group.ts'
import { ErrorCode } from '../../../../protocol/errors.ts'
import { ownCopy } from '../../../base/own-copy.ts'
import { storageErrorToResponse } from '../../runtime/storage-error.ts'
import { ClassicGroup } from '../classic/group.ts'
import { heartbeatClassicGroup } from '../classic/heartbeat.ts'
import { type JoinCommand, joinClassicGroup } from '../classic/join.ts'
import { type LeavingMember, leaveClassicGroup } from '../classic/leave.ts'
import { type JoinAnswer, joinFailed, type Reply, type SyncAnswer, syncFailed } from '../classic/member.ts'
import { newGroupRecord } from '../classic/stored.ts'
import { syncClassicGroup } from '../classic/sync.ts'
import { heartbeatAsClassic, joinAsClassic, leaveAsClassic, syncAsClassic } from '../consumer/classic-members.ts'
import { type Decision, NOTHING } from '../environment.ts'
import type { GroupShard } from '../group-shard.ts'
import type { GroupRequestContext, MemberConnection } from '../ports.ts'
import { type RequestDeps, spenderOf } from './deps.ts'

/**
 * Serves the classic group protocol, both for classic groups and for classic members of consumer groups. JoinGroup and
 * SyncGroup are answered through a callback, because they may have to wait for the rebalance to progress or for a
 * record to be committed.
 */
export class MembershipRequests {
  readonly #deps: RequestDeps

  constructor(deps: RequestDeps) {
    this.#deps = deps
  }

  async joinGroup(request: JoinGroupRequest, context: GroupRequestContext): Promise<typeof JoinGroupResponse.Input> {
    const { config, runtime, partitionFor, departures } = this.#deps
    const { groupId, memberId, sessionTimeoutMs } = request
    const minMs = config['group.min.session.timeout.ms']
    const maxMs = config['group.max.session.timeout.ms']
    departures.heard(groupId, memberId, context.connection)
    const answer = await new Promise<JoinAnswer>((reply) => {
      if (groupId === '') return reply(joinFailed(memberId, ErrorCode.INVALID_GROUP_ID))
      if (sessionTimeoutMs < minMs || sessionTimeoutMs > maxMs) {
        return reply(joinFailed(memberId, ErrorCode.INVALID_SESSION_TIMEOUT))
      }
      for (const protocol of request.protocols) protocol.metadata = ownCopy(protocol.metadata)
      const command = toJoinCommand(request, context)
      void runtime.write(
        partitionFor(groupId),
        (shard) => joinOrCreateGroup(shard, groupId, command, reply),
        (code) => reply(joinFailed(memberId, storageErrorToResponse(code))),
        spenderOf(context),
      )
    })
    if (memberId === '') departures.heard(groupId, answer.memberId, context.connection)
    const knowsNull = context.apiVersion >= 7
    return {
      ...answer,
      protocolName: answer.protocolName ?? (knowsNull ? null : ''),
      members: [...answer.members],
    }
  }

  async syncGroup(
    request: SyncGroupRequest,
    { apiVersion, connection }: GroupRequestContext,
  ): Promise<typeof SyncGroupResponse.Input> {
    const { runtime, partitionFor, departures } = this.#deps
    const { groupId, memberId, groupInstanceId, generationId, protocolType, protocolName } = request
    departures.heard(groupId, memberId, connection)
    return new Promise<SyncAnswer>((reply) => {
      if (apiVersion >= 5 && (protocolType === null || protocolName === null)) {
        return reply(syncFailed(ErrorCode.INCONSISTENT_GROUP_PROTOCOL))
      }
      if (groupId === '') return reply(syncFailed(ErrorCode.INVALID_GROUP_ID))
      const assignments = new Map(
        request.assignments.splice(0).map((entry) => [entry.memberId, ownCopy(entry.assignment)]),
      )
      const command = { memberId, groupInstanceId, generationId, protocolType, protocolName, assignments }
      void runtime.write(
        partitionFor(groupId),
        (shard) => {
          const group = shard.classic(groupId)
          if (group) return syncClassicGroup(shard.env, group, command, reply)
          const consumers = shard.consumer(groupId)
          if (consumers) return syncAsClassic(shard, consumers, command, reply)
          reply(syncFailed(ErrorCode.UNKNOWN_MEMBER_ID))
          return NOTHING
        },
        (code) => reply(syncFailed(storageErrorToResponse(code))),
      )
    })
  }

  /**
   * Handles Heartbeat, which renews a member's session. While the coordinator is loading its state, heartbeats are
   * answered without an error, so that the member keeps consuming.
   */
  async heartbeat(request: HeartbeatRequest, connection?: MemberConnection): Promise<typeof HeartbeatResponse.Input> {
    const { runtime, partitionFor, departures } = this.#deps
    const { groupId, memberId, groupInstanceId, generationId } = request
    if (groupId === '') return { errorCode: ErrorCode.INVALID_GROUP_ID }
    departures.heard(groupId, memberId, connection)
    const errorCode = runtime.read(
      partitionFor(groupId),
      (shard) => {
        const group = shard.classic(groupId)
        if (group) return heartbeatClassicGroup(shard.env, group, memberId, groupInstanceId, generationId)
        const consumers = shard.consumer(groupId)
        return consumers ? heartbeatAsClassic(shard, consumers, request) : ErrorCode.UNKNOWN_MEMBER_ID
      },
      (code) => (code === ErrorCode.COORDINATOR_LOAD_IN_PROGRESS ? ErrorCode.NONE : code),
    )
    return { errorCode }
  }

  /**
   * Handles LeaveGroup, which removes members from a group. Up to v2, a request names only one member, and that
   * member's error becomes the error code of the response.
   */
  async leaveGroup(
    request: LeaveGroupRequest,
    { apiVersion }: GroupRequestContext,
  ): Promise<typeof LeaveGroupResponse.Input> {
    const { runtime, partitionFor } = this.#deps
    const { groupId } = request
    const leaving: readonly LeavingMember[] =
      apiVersion >= 3 ? request.members : [{ memberId: request.memberId, groupInstanceId: null }]
    if (groupId === '') return { errorCode: ErrorCode.INVALID_GROUP_ID, members: [] }
    const result = await runtime.write<ErrorCode | readonly ErrorCode[]>(
      partitionFor(groupId),
      (shard) => {
        const group = shard.classic(groupId)
        if (group) return leaveClassicGroup(shard.env, group, leaving)
        const consumers = shard.consumer(groupId)
        if (consumers) return leaveAsClassic(shard, consumers, leaving)
        return { records: [], response: leaving.map(() => ErrorCode.UNKNOWN_MEMBER_ID) }
      },
      storageErrorToResponse,
    )
    if (typeof result === 'number') return { errorCode: result, members: [] }
    if (apiVersion < 3) return { errorCode: result[0]!, members: [] }
    const members = leaving.map(({ memberId, groupInstanceId }, i) => ({
      memberId,
      groupInstanceId,
      errorCode: result[i]!,
    }))
    return { errorCode: ErrorCode.NONE, members }
  }
}

function toJoinCommand(request: JoinGroupRequest, context: GroupRequestContext): JoinCommand {
  const { apiVersion, clientId, clientHost } = context
  const { sessionTimeoutMs, rebalanceTimeoutMs } = request
  return {
    memberId: request.memberId,
    groupInstanceId: request.groupInstanceId,
    clientId,
    clientHost,
    library: context.connection?.library,
    protocolType: request.protocolType,
    protocols: request.protocols,
    sessionTimeoutMs,
    rebalanceTimeoutMs: apiVersion >= 1 ? rebalanceTimeoutMs : sessionTimeoutMs,
    requireKnownMemberId: apiVersion >= 4 && request.memberId === '' && request.groupInstanceId === null,
    canSkipAssignment: apiVersion >= 9,
    reason: request.reason,
  }
}

/**
 * Adds a member to a group. If the group does not exist and the member is new (has no member id), the group is created.
 * As in Apache Kafka, an empty consumer or streams group is replaced by a classic group.
 */
function joinOrCreateGroup(
  shard: GroupShard,
  groupId: string,
  command: JoinCommand,
  reply: Reply<JoinAnswer>,
): Decision {
  const known = shard.classic(groupId)
  if (known) return joinClassicGroup(shard.env, known, command, reply)
  const consumers = shard.consumer(groupId)
  if (consumers && !consumers.isUnused) return joinAsClassic(shard, consumers, command, reply)
  const other = shard.group(groupId)
  if (other && (other.type === 'share' || other.checkDelete() !== ErrorCode.NONE)) {
    reply(joinFailed(command.memberId, ErrorCode.INCONSISTENT_GROUP_PROTOCOL))
    return NOTHING
  }
  if (command.memberId !== '') {
    reply(joinFailed(command.memberId, ErrorCode.UNKNOWN_MEMBER_ID))
    return NOTHING
  }
  const group = new ClassicGroup(groupId, shard.env.nowMs())
  shard.addClassic(group)
  // A group id that has nothing but committed offsets already counts as a classic group, so there is no need to write a
  // record that creates the group.
  if (other?.type === 'classic') return joinClassicGroup(shard.env, group, command, reply)
  // The JoinGroup response is held back until the record that creates the group has been committed.
  let early: JoinAnswer | undefined
  let isCommitted = false
  joinClassicGroup(shard.env, group, command, (answer) => {
    if (isCommitted) reply(answer)
    else early = answer
  })
  return {
    records: [...(other?.tombstones() ?? []), newGroupRecord(group)],
    response: undefined,
    settled: (code) => {
      isCommitted = true
      if (code !== ErrorCode.NONE) reply(joinFailed(command.memberId, storageErrorToResponse(code)))
      else if (early) reply(early)
      return undefined
    },
  }
}
