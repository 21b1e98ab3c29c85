import { message } from '../schema/message.ts'
import { int32, int64 } from '../schema/types.ts'

/**
 * This record unfences a broker. Controllers write it only at old levels of metadata.version, but it is still applied
 * when a log contains it.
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
