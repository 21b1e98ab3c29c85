import { message } from '../schema/message.ts'
import { int32, int64 } from '../schema/types.ts'

/**
 * This record fences a broker. Apache Kafka writes the record only if metadata.version is below 6. Odradek never writes
 * such records, but does apply any that are in the metadata log.
 */

export const FenceBrokerRecord = message(
  'FenceBrokerRecord',
  { key: 7, versions: [0, 0], flexible: 0 },
  {
    id: int32,
    epoch: int64,
  },
)
export type FenceBrokerRecord = typeof FenceBrokerRecord.T
