import type {
  ConsumerGroupHeartbeatRequest,
  ConsumerGroupHeartbeatResponse,
} from '../../../../protocol/api/68-consumer-group-heartbeat.ts'
import { ErrorCode } from '../../../../protocol/errors.ts'
import { storageErrorToResponse } from '../../runtime/storage-error.ts'
import { type DescribedGroup, describeConsumerGroup } from '../consumer/describe.ts'
import {
  type HeartbeatOutcome,
  hasSubscription,
  heartbeatConsumerGroup,
  leaveConsumerGroup,
} from '../consumer/heartbeat.ts'
import { EPOCH } from '../consumer/member.ts'
import type { GroupRequestContext } from '../ports.ts'
import type { RequestDeps } from './deps.ts'

type HeartbeatResponse = typeof ConsumerGroupHeartbeatResponse.Input

/** Messages repeat ids and regular expressions of the request, which may each be as long as a string can be. */
const MAX_MESSAGE_CHARACTERS = 2000

/** Handles the requests of consumer groups (KIP-848). Error messages are those of Apache Kafka. */
export class ConsumerRequests {
  readonly #deps: RequestDeps

  constructor(deps: RequestDeps) {
    this.#deps = deps
  }

  /** @param mayDescribe whether the client may know a topic, for subscriptions by regular expression */
  async heartbeat(
    request: ConsumerGroupHeartbeatRequest,
    { apiVersion, clientId, clientHost }: GroupRequestContext,
    mayDescribe: (topic: string) => boolean,
  ): Promise<HeartbeatResponse> {
    const { runtime, partitionFor, env } = this.#deps
    const problem = problemOfIds(request, apiVersion) ?? problemOfEpoch(request)
    if (problem) return heartbeatFailed(ErrorCode.INVALID_REQUEST, problem)
    const { serverAssignor: assignor } = request
    if (assignor !== null && !env.assignors.includes(assignor)) {
      const message = `ServerAssignor ${assignor} is not supported. Supported assignors: ${env.assignors.join(', ')}.`
      return heartbeatFailed(ErrorCode.UNSUPPORTED_ASSIGNOR, message)
    }
    const command = { ...request, memberId: request.memberId || env.memberId(), clientId, clientHost, mayDescribe }
    const operation = request.memberEpoch < 0 ? leaveConsumerGroup : heartbeatConsumerGroup
    const answer = await runtime.write<HeartbeatOutcome['response']>(
      partitionFor(request.groupId),
      (shard) => operation(shard, command),
      (code) => heartbeatFailed(storageErrorToResponse(code)),
    )
    return 'memberEpoch' in answer
      ? { throttleTimeMs: 0, ...answer }
      : heartbeatFailed(answer.errorCode, answer.errorMessage)
  }

  describe(groupId: string): DescribedGroup {
    const { runtime, partitionFor } = this.#deps
    if (groupId === '') return describeFailed(groupId, ErrorCode.INVALID_GROUP_ID)
    return runtime.read(
      partitionFor(groupId),
      (shard) => {
        const group = shard.committedConsumer(groupId)
        if (group) return describeConsumerGroup(shard.env, group)
        const why = shard.committedGroup(groupId) ? 'is not a consumer group' : 'not found'
        return describeFailed(groupId, ErrorCode.GROUP_ID_NOT_FOUND, `Group ${groupId} ${why}.`)
      },
      (code) => describeFailed(groupId, code),
    )
  }
}

const shortened = (message: string | undefined): string | null => message?.slice(0, MAX_MESSAGE_CHARACTERS) ?? null

const heartbeatFailed = (errorCode: ErrorCode, message?: string): HeartbeatResponse => ({
  throttleTimeMs: 0,
  errorCode,
  errorMessage: shortened(message),
  memberEpoch: 0,
  heartbeatIntervalMs: 0,
})

const describeFailed = (groupId: string, errorCode: ErrorCode, message?: string): DescribedGroup => ({
  errorCode,
  errorMessage: shortened(message),
  groupId,
  groupState: '',
  groupEpoch: 0,
  assignmentEpoch: 0,
  assignorName: '',
  members: [],
})

const isBlank = (text: string | null): boolean => text?.trim() === ''

/** In v0 the coordinator chooses the id of a member that joins; since v1 the client does (KIP-1082). */
function problemOfIds(request: ConsumerGroupHeartbeatRequest, apiVersion: number): string | undefined {
  const needsMemberId = apiVersion >= 1 || request.memberEpoch > 0 || request.memberEpoch === EPOCH.LEAVE
  if (needsMemberId && isBlank(request.memberId)) return "MemberId can't be empty."
  if (isBlank(request.groupId)) return "GroupId can't be empty."
  if (isBlank(request.instanceId)) return "InstanceId can't be empty."
  return isBlank(request.rackId) ? "RackId can't be empty." : undefined
}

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
