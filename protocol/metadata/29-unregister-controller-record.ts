import { message } from '../schema/message.ts'
import { int32 } from '../schema/types.ts'

/**
 * This record removes the registration of a controller (KIP-1312). It does not change the set of voters in the metadata
 * quorum.
 */

export const UnregisterControllerRecord = message(
  'UnregisterControllerRecord',
  { key: 29, versions: [0, 0], flexible: 0 },
  {
    controllerId: int32,
  },
)
export type UnregisterControllerRecord = typeof UnregisterControllerRecord.T
