import {
  type ConsumerGroupHeartbeatRequest,
  type ConsumerGroupHeartbeatResponse,
  failedHeartbeat,
} from '../../../../protocol/api/68-consumer-group-heartbeat.ts'
import { undescribedGroup } from '../../../../protocol/api/69-consumer-group-describe.ts'
import { ErrorCode } from '../../../../protocol/errors.ts'
import { storageErrorToResponse } from '../../runtime/storage-error.ts'
import { type DescribedGroup, describeConsumerGroup } from '../consumer/describe.ts'
import {
  type HeartbeatOutcome,
  hasSubscription,
  heartbeatConsumerGroup,
  leaveConsumerGroup,
} from '../consumer/heartbeat.ts'
import { messageOfRefusal } from '../environment.ts'
import { EPOCH } from '../modern/group-types.ts'
import { notFound, problemOfIds } from '../modern/member-checks.ts'
import { shortened } from '../modern/refusal.ts'
import type { GroupRequestContext } from '../ports.ts'
import { type RequestDeps, spenderOf } from './deps.ts'

type HeartbeatResponse = typeof ConsumerGroupHeartbeatResponse.Input

/** Handles the requests of consumer groups (KIP-848). The error messages have the same wording as in Apache Kafka. */
export class ConsumerRequests {
  readonly #deps: RequestDeps

  constructor(deps: RequestDeps) {
    this.#deps = deps
  }

  /**
   * Handles ConsumerGroupHeartbeat. `mayDescribe` returns whether the client is authorized to see a topic. A regular
   * expression in the subscription matches only authorized topics.
   */
  async heartbeat(
    request: ConsumerGroupHeartbeatRequest,
    { apiVersion, clientId, clientHost, connection }: GroupRequestContext,
    mayDescribe: (topic: string) => boolean,
  ): Promise<HeartbeatResponse> {
    const { runtime, partitionFor, env, departures } = this.#deps
    const problem = problemOfIds(request, needsMemberId(request, apiVersion)) ?? problemOfEpoch(request)
    if (problem) return heartbeatFailed(ErrorCode.INVALID_REQUEST, problem)
    const { serverAssignor: assignor } = request
    if (assignor !== null && !env.assignors.includes(assignor)) {
      const message = `ServerAssignor ${assignor} is not supported. Supported assignors: ${env.assignors.join(', ')}.`
      return heartbeatFailed(ErrorCode.UNSUPPORTED_ASSIGNOR, message)
    }
    const memberId = request.memberId || env.memberId()
    const command = { ...request, memberId, clientId, clientHost, library: connection?.library, mayDescribe }
    departures.heard(request.groupId, memberId, connection)
    // librdkafka's next heartbeat is 5 s away, so this one should get the partitions of a member that has gone.
    const cleared =
      request.memberEpoch === EPOCH.JOIN
        ? departures.makeWay(request.groupId, { kind: 'join', instanceId: request.instanceId })
        : undefined
    if (cleared !== undefined) await cleared
    const operation = request.memberEpoch < 0 ? leaveConsumerGroup : heartbeatConsumerGroup
    const answer = await runtime.write<HeartbeatOutcome['response']>(
      partitionFor(request.groupId),
      (shard) => operation(shard, command),
      (code) => heartbeatFailed(storageErrorToResponse(code), messageOfRefusal(env, code)),
      spenderOf(command),
    )
    // The connection may have closed before the group had this member.
    departures.heard(request.groupId, memberId, connection)
    if (answer.errorCode === ErrorCode.UNRELEASED_INSTANCE_ID)
      departures.explainUnreleased(request.groupId, request.instanceId)
    return 'memberEpoch' in answer
      ? { throttleTimeMs: 0, ...answer }
      : heartbeatFailed(answer.errorCode, answer.errorMessage)
  }

  describe(groupId: string): DescribedGroup {
    const { runtime, partitionFor } = this.#deps
    if (groupId === '') return undescribedGroup(groupId, ErrorCode.INVALID_GROUP_ID)
    return runtime.read(
      partitionFor(groupId),
      (shard) => {
        const group = shard.committedConsumer(groupId)
        if (group) return describeConsumerGroup(shard.env, group)
        const { errorCode, errorMessage } = notFound('consumer', groupId, shard.committedGroup(groupId))
        return undescribedGroup(groupId, errorCode, shortened(errorMessage))
      },
      (code) => undescribedGroup(groupId, code),
    )
  }
}

const heartbeatFailed = (errorCode: ErrorCode, message?: string) => failedHeartbeat(errorCode, shortened(message))

/**
 * Returns whether the request must contain a member id. From v1 on it always must, because the client generates the id
 * (KIP-1082). With v0, a joining member may leave the id empty, and the coordinator then generates one.
 */
const needsMemberId = ({ memberEpoch }: ConsumerGroupHeartbeatRequest, apiVersion: number): boolean =>
  apiVersion >= 1 || memberEpoch > 0 || memberEpoch === EPOCH.LEAVE

function problemOfEpoch(request: ConsumerGroupHeartbeatRequest): string | undefined {
  const { memberEpoch } = request
  if (memberEpoch < EPOCH.STATIC_LEAVE) return 'MemberEpoch is invalid.'
  if (memberEpoch === EPOCH.STATIC_LEAVE && request.instanceId === null) return "InstanceId can't be null."
  if (memberEpoch !== EPOCH.JOIN) return undefined
  if (request.rebalanceTimeoutMs === -1) return 'RebalanceTimeoutMs must be provided in first request.'
  if (request.topicPartitions?.length !== 0) return 'TopicPartitions must be empty when (re-)joining.'
  if (hasSubscription(request)) return undefined
  return 'Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining.'
}
