import { message } from '../schema/message.ts'
import { int16, int32, int64, string } from '../schema/types.ts'

/**
 * AddOffsetsToTxn adds a group to a transaction, so that the group's offsets can be committed as part of the
 * transaction (KIP-98). v2 may return PRODUCER_FENCED. v3 is flexible. v4 may return TRANSACTION_ABORTABLE (KIP-890).
 */

export const AddOffsetsToTxnRequest = message(
  'AddOffsetsToTxnRequest',
  { key: 25, versions: [0, 4], flexible: 3 },
  {
    transactionalId: string,
    producerId: int64,
    producerEpoch: int16,
    groupId: string,
  },
)
export type AddOffsetsToTxnRequest = typeof AddOffsetsToTxnRequest.T

export const AddOffsetsToTxnResponse = message(
  'AddOffsetsToTxnResponse',
  { key: 25, versions: [0, 4], flexible: 3 },
  {
    throttleTimeMs: int32,
    errorCode: int16,
  },
)
export type AddOffsetsToTxnResponse = typeof AddOffsetsToTxnResponse.T
