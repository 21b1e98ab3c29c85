import { message } from '../schema/message.ts'
import { array, bytes, int32, string, struct } from '../schema/types.ts'

/**
 * This record stores the subscription and the client details of a consumer group's member (KIP-848).
 * `classicMemberMetadata` is set only while the member uses the classic protocol.
 */

export const ConsumerGroupMemberMetadataKey = message(
  'ConsumerGroupMemberMetadataKey',
  { key: 5, versions: [0, 0], flexible: 'never' },
  {
    groupId: string,
    memberId: string,
  },
)
export type ConsumerGroupMemberMetadataKey = typeof ConsumerGroupMemberMetadataKey.T

export const ConsumerGroupMemberMetadataValue = message(
  'ConsumerGroupMemberMetadataValue',
  { key: 5, versions: [0, 0], flexible: 0 },
  {
    instanceId: string.nullable(),
    rackId: string.nullable(),
    clientId: string,
    clientHost: string,
    subscribedTopicNames: array(string),
    subscribedTopicRegex: string.nullable(),
    rebalanceTimeoutMs: int32.default(-1),
    serverAssignor: string.nullable(),
    // Null for members that use the new consumer protocol. Do not add `.default(null)`: the encoder would then omit the
    // field, and Apache Kafka reads a member without this field as a classic member.
    classicMemberMetadata: struct({
      sessionTimeoutMs: int32,
      supportedProtocols: array({ name: string, metadata: bytes }),
    })
      .nullable()
      .tag(0),
  },
)
export type ConsumerGroupMemberMetadataValue = typeof ConsumerGroupMemberMetadataValue.T
