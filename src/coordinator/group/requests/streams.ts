import type { StreamsGroupHeartbeatRequest } from '../../../../protocol/api/88-streams-group-heartbeat.ts'
import { ErrorCode } from '../../../../protocol/errors.ts'
import { storageErrorToResponse } from '../../runtime/storage-error.ts'
import { messageOfRefusal } from '../environment.ts'
import { EPOCH } from '../modern/group-types.ts'
import { notFound, problemOfIds } from '../modern/member-checks.ts'
import { isRefusal, type Refusal, refusal, shortened } from '../modern/refusal.ts'
import type { GroupRequestContext } from '../ports.ts'
import { reportOf } from '../streams/admission.ts'
import { type DescribedStreamsGroup, describeStreamsGroup } from '../streams/describe.ts'
import { EMPTY_RESPONSE, type HeartbeatResult, heartbeatStreamsGroup, leaveStreamsGroup } from '../streams/heartbeat.ts'
import { ROLES } from '../streams/member.ts'
import { problemOfTopology } from '../streams/subtopology.ts'
import { type RequestDeps, spenderOf } from './deps.ts'

/** Handles the requests of streams groups (KIP-1071). The error messages have the same wording as in Apache Kafka. */
export class StreamsRequests {
  readonly #deps: RequestDeps

  constructor(deps: RequestDeps) {
    this.#deps = deps
  }

  /** Returns the response for a heartbeat that has failed. */
  failure(errorCode: ErrorCode, message?: string): HeartbeatResult['response'] {
    return { ...EMPTY_RESPONSE, errorCode, errorMessage: shortened(message) }
  }

  async heartbeat(request: StreamsGroupHeartbeatRequest, context: GroupRequestContext): Promise<HeartbeatResult> {
    const { runtime, partitionFor, env, departures } = this.#deps
    const { groupId, instanceId } = request
    const isStaticJoin = request.memberEpoch === EPOCH.JOIN && instanceId !== null
    const cleared = isStaticJoin ? departures.makeWay(groupId, { kind: 'join', instanceId }) : undefined
    if (cleared !== undefined) await cleared
    const operation = request.memberEpoch < 0 ? leaveStreamsGroup : heartbeatStreamsGroup
    const result =
      checkRequest(request) ??
      (await runtime.write<HeartbeatResult | Refusal>(
        partitionFor(groupId),
        (shard) => operation(shard, { ...request, ...context }),
        (code) => ({
          response: this.failure(storageErrorToResponse(code), messageOfRefusal(env, code)),
          missingTopics: [],
        }),
        spenderOf(context),
      ))
    departures.heard(groupId, request.memberId, context.connection)
    if (!isRefusal(result)) return result
    if (result.errorCode === ErrorCode.UNRELEASED_INSTANCE_ID) departures.explainUnreleased(groupId, instanceId)
    return { response: this.failure(result.errorCode, result.errorMessage), missingTopics: [] }
  }

  describe(groupId: string): DescribedStreamsGroup {
    const { runtime, partitionFor, topics } = this.#deps
    const failed = (errorCode: ErrorCode, message?: string) => ({
      errorCode,
      errorMessage: shortened(message),
      groupId,
      groupState: '',
      groupEpoch: 0,
      assignmentEpoch: 0,
      members: [],
    })
    if (groupId === '') return failed(ErrorCode.INVALID_GROUP_ID)
    return runtime.read(
      partitionFor(groupId),
      (shard) => {
        const group = shard.committedStreams(groupId)
        if (group) return describeStreamsGroup(topics, group)
        const { errorCode, errorMessage } = notFound('streams', groupId, shard.committedGroup(groupId))
        return failed(errorCode, errorMessage)
      },
      failed,
    )
  }
}

function checkRequest(request: StreamsGroupHeartbeatRequest): Refusal | undefined {
  const { topology } = request
  const problem = topology?.subtopologies.some(({ sourceTopicRegex }) => sourceTopicRegex.length > 0)
    ? 'Regular expressions for source topics are not supported yet.'
    : (problemOfIds(request) ?? (request.memberEpoch === EPOCH.JOIN ? problemOfJoin(request) : problemOfLater(request)))
  if (problem) return refusal(ErrorCode.INVALID_REQUEST, problem)
  const invalid = topology && problemOfTopology(topology)
  return invalid ? refusal(ErrorCode.STREAMS_INVALID_TOPOLOGY, invalid) : undefined
}

function problemOfJoin(request: StreamsGroupHeartbeatRequest): string | undefined {
  if (request.rebalanceTimeoutMs === -1) return 'RebalanceTimeoutMs must be provided in first request.'
  const role = ROLES.find((one) => request[one]?.length !== 0)
  if (role) return `${role[0]!.toUpperCase()}${role.slice(1)} must be empty when (re-)joining.`
  return request.topology ? undefined : 'Topology must be non-null when (re-)joining.'
}

function problemOfLater(request: StreamsGroupHeartbeatRequest): string | undefined {
  const { memberEpoch } = request
  if (memberEpoch === EPOCH.STATIC_LEAVE && request.instanceId === null) return "InstanceId can't be null."
  if (memberEpoch < EPOCH.STATIC_LEAVE) return `MemberEpoch is ${memberEpoch}, but must be greater than or equal to -2.`
  if (ROLES.some((role) => request[role] !== null) && reportOf(request) === null) {
    return 'If one task-type is non-null, all must be non-null.'
  }
  return request.topology ? 'Topology can only be provided when (re-)joining.' : undefined
}
