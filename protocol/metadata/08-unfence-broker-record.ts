import { message } from '../schema/message.ts'
import { int32, int64 } from '../schema/types.ts'

/**
 * This record unfences a broker. Controllers write this record only at old levels of metadata.version. Nodes still
 * apply the record if they find it in the metadata log.
 */

export const UnfenceBrokerRecord = message(
  'UnfenceBrokerRecord',
  { key: 8, versions: [0, 0], flexible: 0 },
  {
    id: int32,
    epoch: int64,
  },
)
export type UnfenceBrokerRecord = typeof UnfenceBrokerRecord.T
