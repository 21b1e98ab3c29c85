import { message } from '../schema/message.ts'
import { array, int16, int32, string, struct, uuid } from '../schema/types.ts'

/**
 * With ConsumerGroupHeartbeat, a member joins a consumer group, keeps its session alive, reports and receives its
 * assignment, and leaves the group (KIP-848). v1 adds subscriptions by regular expression (KIP-848), and requires the
 * client to generate its own member id (KIP-1082).
 */

export const ConsumerGroupHeartbeatRequest = message(
  'ConsumerGroupHeartbeatRequest',
  { key: 68, versions: [0, 1], flexible: 0 },
  {
    groupId: string,
    memberId: string,
    memberEpoch: int32,
    instanceId: string.nullable().default(null),
    rackId: string.nullable().default(null),
    rebalanceTimeoutMs: int32.default(-1),
    subscribedTopicNames: array(string).nullable().default(null),
    subscribedTopicRegex: string.since(1).nullable().default(null),
    serverAssignor: string.nullable().default(null),
    topicPartitions: array({ topicId: uuid, partitions: array(int32) })
      .nullable()
      .default(null),
  },
)
export type ConsumerGroupHeartbeatRequest = typeof ConsumerGroupHeartbeatRequest.T

export const ConsumerGroupHeartbeatResponse = message(
  'ConsumerGroupHeartbeatResponse',
  { key: 68, versions: [0, 1], flexible: 0 },
  {
    throttleTimeMs: int32,
    errorCode: int16,
    errorMessage: string.nullable().default(null),
    memberId: string.nullable().default(null),
    memberEpoch: int32,
    heartbeatIntervalMs: int32,
    assignment: struct({
      topicPartitions: array({ topicId: uuid, partitions: array(int32) }),
    })
      .nullable()
      .default(null),
  },
)
export type ConsumerGroupHeartbeatResponse = typeof ConsumerGroupHeartbeatResponse.T

/**
 * Builds the error response to a ConsumerGroupHeartbeat or a ShareGroupHeartbeat. The responses of both APIs have the
 * same fields.
 */
export const failedHeartbeat = (errorCode: number, errorMessage: string | null = null) => ({
  throttleTimeMs: 0,
  errorCode,
  errorMessage,
  memberEpoch: 0,
  heartbeatIntervalMs: 0,
})
