import { message } from '../schema/message.ts'
import { array, boolean, bytes, int16, int32, string } from '../schema/types.ts'

/**
 * With JoinGroup, a member joins a classic group, or rejoins the group for the next generation. v1 adds a separate
 * rebalance timeout (KIP-62). v2 adds the throttle time. From v4 on, the first response to a new member has the error
 * MEMBER_ID_REQUIRED and a member id. The member then joins again with that id (KIP-394). v5 supports static members
 * (KIP-345). v6 is flexible. v7 adds the protocol type to the response (KIP-559). v8 adds the reason for joining
 * (KIP-800). v9 can tell the group leader not to compute an assignment (KIP-814).
 */

export const JoinGroupRequest = message(
  'JoinGroupRequest',
  { key: 11, versions: [0, 9], flexible: 6 },
  {
    groupId: string,
    sessionTimeoutMs: int32,
    rebalanceTimeoutMs: int32.since(1).default(-1).ignorable(),
    memberId: string,
    groupInstanceId: string.since(5).nullable().default(null),
    protocolType: string,
    protocols: array({ name: string, metadata: bytes }),
    reason: string.since(8).nullable().default(null).ignorable(),
  },
)
export type JoinGroupRequest = typeof JoinGroupRequest.T

export const JoinGroupResponse = message(
  'JoinGroupResponse',
  { key: 11, versions: [0, 9], flexible: 6 },
  {
    throttleTimeMs: int32.since(2).ignorable(),
    errorCode: int16,
    generationId: int32.default(-1),
    protocolType: string.since(7).nullable().default(null).ignorable(),
    protocolName: string.nullableSince(7),
    leader: string,
    skipAssignment: boolean.since(9).default(false),
    memberId: string,
    members: array({
      memberId: string,
      groupInstanceId: string.since(5).nullable().default(null).ignorable(),
      metadata: bytes,
    }),
  },
)
export type JoinGroupResponse = typeof JoinGroupResponse.T
