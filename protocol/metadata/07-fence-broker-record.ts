import { message } from '../schema/message.ts'
import { int32, int64 } from '../schema/types.ts'

/**
 * This record fences a broker. Apache Kafka writes it only below metadata.version 6. Odradek never writes it, but
 * applies it if the metadata log contains it.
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
