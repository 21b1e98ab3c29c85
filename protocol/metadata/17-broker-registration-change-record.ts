import { message } from '../schema/message.ts'
import { array, int8, int32, int64, uuid } from '../schema/types.ts'

/**
 * Changes a broker's registration (KIP-841). In the field `fenced`, 1 fences the broker, -1 unfences it, and 0 changes
 * nothing. v1 adds whether the broker is in controlled shutdown. v2 adds its log directories (KIP-858), and v3 adds its
 * cordoned directories (KIP-1066).
 */

export const BrokerRegistrationChangeRecord = message(
  'BrokerRegistrationChangeRecord',
  { key: 17, versions: [0, 3], flexible: 0 },
  {
    brokerId: int32,
    brokerEpoch: int64,
    fenced: int8.tag(0),
    inControlledShutdown: int8.tag(1, 1),
    logDirs: array(uuid).tag(2, 2),
    cordonedLogDirs: array(uuid).nullable().default(null).tag(3, 3),
    // Odradek's own field, which Apache Kafka skips. -1 changes nothing.
    maxReplicas: int32.default(-1).tag(10_000, 0),
  },
)
export type BrokerRegistrationChangeRecord = typeof BrokerRegistrationChangeRecord.T
