import { ErrorCode } from '../../../protocol/errors.ts'
import {
  changed,
  type DecisionWithProducerId,
  isRetryWithFormerId,
  PRODUCER_ID_NEEDED,
  type Situation,
  withoutProducer,
} from './decision.ts'
import { fence } from './end-transaction.ts'
import { PartitionSet } from './partition-set.ts'
import type { InitProducerIdRequest, ProducerIdResult } from './ports.ts'
import { isExhausted, isPrepared, type Transaction } from './transaction.ts'

type InitDecision = DecisionWithProducerId<ProducerIdResult>

/**
 * Handles InitProducerId. The calling producer takes over the transactional id, and earlier producers are fenced. If a
 * transaction is still open, it is aborted, and the producer is told to retry (CONCURRENT_TRANSACTIONS).
 * To recover from an error, a producer may send its current id and epoch (KIP-360). This recovery fails if another
 * producer has taken over in the meantime.
 */
export function initProducerId(situation: Situation, request: InitProducerIdRequest): InitDecision {
  const { transaction, isChanging } = situation
  if (isChanging) return refused(ErrorCode.CONCURRENT_TRANSACTIONS)
  if (transaction === undefined) return create(situation, request)
  const isFirstRequest = request.producerId === -1
  if (!isFirstRequest && !isCurrentProducer(request, transaction)) return refused(ErrorCode.PRODUCER_FENCED)
  if (isPrepared(transaction)) return refused(ErrorCode.CONCURRENT_TRANSACTIONS)
  if (transaction.state === 'Ongoing') return abortFirst(situation, transaction)
  if (!isFirstRequest && request.producerEpoch !== transaction.producerEpoch) {
    // The request is a retry, and its first attempt has already bumped the epoch.
    return initialized(situation, request, transaction, { previousProducerId: transaction.previousProducerId })
  }
  const lastProducerEpoch = isFirstRequest ? -1 : transaction.producerEpoch
  if (!isExhausted(transaction.producerEpoch)) {
    const producerEpoch = transaction.producerEpoch + 1
    return initialized(situation, request, transaction, { producerEpoch, lastProducerEpoch })
  }
  const { newProducerId: producerId } = situation
  if (producerId === undefined) return PRODUCER_ID_NEEDED
  return initialized(situation, request, transaction, { producerId, producerEpoch: 0, lastProducerEpoch })
}

function create(situation: Situation, { transactionalId, timeoutMs }: InitProducerIdRequest): InitDecision {
  const { newProducerId: producerId, nowMs } = situation
  if (producerId === undefined) return PRODUCER_ID_NEEDED
  const next: Transaction = {
    transactionalId,
    state: 'Empty',
    producerId,
    producerEpoch: 0,
    lastProducerEpoch: -1,
    previousProducerId: producerId,
    nextProducerId: -1,
    timeoutMs,
    partitions: PartitionSet.EMPTY,
    startMs: -1,
    lastUpdateMs: nowMs,
    clientVersion: 0,
  }
  return { next, response: { errorCode: ErrorCode.NONE, producerId, producerEpoch: 0 } }
}

/**
 * Returns whether the request comes from the producer that was initialized last. Unlike Apache Kafka, this function
 * compares the epoch even while a transaction is open. Without that comparison, a fenced producer could abort the
 * transaction of its successor.
 */
function isCurrentProducer(request: InitProducerIdRequest, transaction: Transaction): boolean {
  const { producerId, producerEpoch, lastProducerEpoch } = transaction
  if (request.producerId !== producerId) {
    return isRetryWithFormerId(request, transaction) && lastProducerEpoch === request.producerEpoch
  }
  return request.producerEpoch === producerEpoch || request.producerEpoch === lastProducerEpoch
}

function abortFirst(situation: Situation, transaction: Transaction): InitDecision {
  const next = fence(situation, transaction)
  if (next === PRODUCER_ID_NEEDED) return next
  return { next, response: withoutProducer(ErrorCode.CONCURRENT_TRANSACTIONS) }
}

function initialized(
  { nowMs }: Situation,
  { timeoutMs }: InitProducerIdRequest,
  transaction: Transaction,
  changes: Partial<Transaction>,
): InitDecision {
  const next = changed(transaction, {
    state: 'Empty',
    timeoutMs,
    partitions: PartitionSet.EMPTY,
    startMs: -1,
    lastUpdateMs: nowMs,
    ...changes,
  })
  const { producerId, producerEpoch } = next
  return { next, response: { errorCode: ErrorCode.NONE, producerId, producerEpoch } }
}

const refused = (errorCode: ErrorCode): InitDecision => ({ response: withoutProducer(errorCode) })
