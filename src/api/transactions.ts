import { ErrorCode } from '../../protocol/errors.ts'
import type { ProducerIdentity } from '../coordinator/transaction/ports.ts'
import type { RequestContext } from './handler.ts'

interface WireIdentity {
  readonly transactionalId: string
  readonly producerId: bigint
  readonly producerEpoch: number
}

export const producerIdentity = ({ transactionalId, producerId, producerEpoch }: WireIdentity): ProducerIdentity => ({
  transactionalId,
  producerId: Number(producerId),
  producerEpoch,
})

/**
 * Replaces PRODUCER_FENCED with INVALID_PRODUCER_EPOCH if the API version is below `since`, because those versions do
 * not define PRODUCER_FENCED (KIP-588). `since` is 4 for InitProducerId, and 2 for the other APIs.
 */
export const withFencing = (errorCode: ErrorCode, { apiVersion }: RequestContext, since = 2): ErrorCode =>
  errorCode === ErrorCode.PRODUCER_FENCED && apiVersion < since ? ErrorCode.INVALID_PRODUCER_EPOCH : errorCode
