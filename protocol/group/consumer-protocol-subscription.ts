import { message } from '../schema/message.ts'
import { array, bytes, int32, string } from '../schema/types.ts'

/**
 * The subscription of a consumer in a classic group. JoinGroup carries it in each protocol's `metadata` field, prefixed
 * with an int16 version. v1 adds the owned partitions (KIP-429), v2 adds the generation (KIP-792), and v3 adds the rack
 * (KIP-881).
 */

export const ConsumerProtocolSubscription = message(
  'ConsumerProtocolSubscription',
  { versions: [0, 3], flexible: 'never' },
  {
    topics: array(string),
    userData: bytes.nullable().default(null),
    ownedPartitions: array({ topic: string, partitions: array(int32) })
      .since(1)
      .ignorable(),
    generationId: int32.since(2).default(-1).ignorable(),
    rackId: string.since(3).nullable().default(null).ignorable(),
  },
)
export type ConsumerProtocolSubscription = typeof ConsumerProtocolSubscription.T
