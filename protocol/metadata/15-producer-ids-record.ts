import { message } from '../schema/message.ts'
import { int32, int64 } from '../schema/types.ts'

/** This record stores the first producer id that has not yet been allocated to any broker (KIP-730). */

export const ProducerIdsRecord = message(
  'ProducerIdsRecord',
  { key: 15, versions: [0, 0], flexible: 0 },
  {
    brokerId: int32,
    brokerEpoch: int64.default(-1n),
    nextProducerId: int64,
  },
)
export type ProducerIdsRecord = typeof ProducerIdsRecord.T
