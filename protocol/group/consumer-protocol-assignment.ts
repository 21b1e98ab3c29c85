import { message } from '../schema/message.ts'
import { array, bytes, int32, string } from '../schema/types.ts'

/**
 * The partitions that the leader of a classic group assigns to one consumer. SyncGroup carries this message in its
 * `assignment` field, after an int16 version. All versions have the same fields.
 */

export const ConsumerProtocolAssignment = message(
  'ConsumerProtocolAssignment',
  { versions: [0, 3], flexible: 'never' },
  {
    assignedPartitions: array({ topic: string, partitions: array(int32) }),
    userData: bytes.nullable().default(null),
  },
)
export type ConsumerProtocolAssignment = typeof ConsumerProtocolAssignment.T
