import { message } from '../schema/message.ts'
import { int32 } from '../schema/types.ts'

/**
 * The value of the marker that commits or aborts a producer's transaction in a partition (KIP-98). In the record, an
 * int16 version precedes these fields.
 */

export const EndTxnMarker = message(
  'EndTxnMarker',
  { versions: [0, 0], flexible: 'never' },
  {
    coordinatorEpoch: int32,
  },
)
export type EndTxnMarker = typeof EndTxnMarker.T
