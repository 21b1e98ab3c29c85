import { ErrorCode } from '../../../protocol/errors.ts'
import {
  changed,
  type Decision,
  type DecisionWithProducerId,
  isRetryWithFormerId,
  PRODUCER_ID_NEEDED,
  type Situation,
  withoutProducer,
} from './decision.ts'
import { PartitionSet } from './partition-set.ts'
import type { EndTransactionRequest, ProducerIdResult } from './ports.ts'
import { isExhausted, isPrepared, isTimedOut, MAX_EPOCH, type Transaction } from './transaction.ts'

type EndDecision = DecisionWithProducerId<ProducerIdResult>

/**
 * Handles EndTxn, which commits or aborts a transaction. The outcome is final once the new state is committed in
 * `__transaction_state`. The transaction markers are written after that.
 */
export function endTransaction(situation: Situation, request: EndTransactionRequest): EndDecision {
  return request.clientVersion === 2 ? endWithBump(situation, request) : endWithoutBump(situation, request)
}

/**
 * Ends a transaction for a client that predates KIP-890. Such a client keeps the same producer epoch from one
 * transaction to the next.
 */
function endWithoutBump(situation: Situation, request: EndTransactionRequest): Decision<ProducerIdResult> {
  const { transaction, isChanging, nowMs } = situation
  if (transaction?.producerId !== request.producerId) return refused(ErrorCode.INVALID_PRODUCER_ID_MAPPING)
  if (transaction.producerEpoch !== request.producerEpoch) return refused(ErrorCode.PRODUCER_FENCED)
  if (isChanging) return refused(ErrorCode.CONCURRENT_TRANSACTIONS)
  if (transaction.state !== 'Ongoing') return refused(retryCode(transaction, request))
  const next = changed(transaction, {
    state: preparedState(request),
    nextProducerId: -1,
    lastUpdateMs: nowMs,
    clientVersion: 0,
  })
  return { next, response: withoutProducer(ErrorCode.NONE) }
}

/**
 * Handles EndTxn under transaction version 2 (KIP-890), in which every commit or abort bumps the producer epoch. The
 * epoch therefore identifies retries: a request with the previous epoch repeats the last EndTxn, and a request with the
 * current epoch is a new one.
 */
function endWithBump(situation: Situation, request: EndTransactionRequest): EndDecision {
  const { transaction, isChanging } = situation
  if (isChanging) return refused(ErrorCode.CONCURRENT_TRANSACTIONS)
  if (transaction === undefined) return refused(ErrorCode.INVALID_PRODUCER_ID_MAPPING)
  const isOfFormerId = isRetryWithFormerId(request, transaction)
  if (transaction.producerId !== request.producerId && !isOfFormerId) {
    return refused(ErrorCode.INVALID_PRODUCER_ID_MAPPING)
  }
  if (isDecided(transaction) && transaction.lastProducerEpoch === request.producerEpoch) {
    return retried(transaction, request)
  }
  if (transaction.producerEpoch !== request.producerEpoch) return refused(ErrorCode.PRODUCER_FENCED)
  // The client is ending an empty transaction while the markers of its previous transaction are still being written.
  // Tell the client to retry. (Apache Kafka fences the producer in this case.)
  if (isPrepared(transaction)) return refused(ErrorCode.CONCURRENT_TRANSACTIONS)
  // A state other than Ongoing means that no partition has been added. Such an empty transaction cannot be committed.
  // Aborting it is allowed, and just bumps the producer epoch.
  if (transaction.state !== 'Ongoing' && request.isCommit) return refused(ErrorCode.INVALID_TXN_STATE)
  const next = bumped(situation, transaction, preparedState(request))
  if (next === PRODUCER_ID_NEEDED) return next
  return { next, response: producerOf(complete(next, next.lastUpdateMs)) }
}

/** Aborts the open transaction on the coordinator's own initiative, and bumps the epoch to fence the producer. */
export function fence(situation: Situation, transaction: Transaction): Transaction | typeof PRODUCER_ID_NEEDED {
  if (situation.serverVersion === 2) return bumped(situation, transaction, 'PrepareAbort')
  return changed(transaction, {
    state: 'PrepareAbort',
    producerEpoch: epochAfter(transaction.producerEpoch),
    lastProducerEpoch: -1,
    nextProducerId: -1,
    lastUpdateMs: situation.nowMs,
    clientVersion: 0,
  })
}

/** Aborts the transaction if it has been open for longer than its timeout. */
export function abortTimedOut(situation: Situation): DecisionWithProducerId<ErrorCode> {
  const { transaction, isChanging, nowMs } = situation
  if (isChanging || !transaction || !isTimedOut(transaction, nowMs)) {
    return { response: ErrorCode.CONCURRENT_TRANSACTIONS }
  }
  const next = fence(situation, transaction)
  return next === PRODUCER_ID_NEEDED ? next : { next, response: ErrorCode.NONE }
}

/**
 * Returns the completed state (CompleteCommit or CompleteAbort) that a prepared transaction enters once all its markers
 * are written.
 */
export function complete(transaction: Transaction, nowMs: number): Transaction {
  const { nextProducerId } = transaction
  return changed(transaction, {
    state: transaction.state === 'PrepareCommit' ? 'CompleteCommit' : 'CompleteAbort',
    partitions: PartitionSet.EMPTY,
    lastUpdateMs: nowMs,
    ...(nextProducerId !== -1 && { producerId: nextProducerId, producerEpoch: 0, nextProducerId: -1 }),
  })
}

function bumped(
  { newProducerId, nowMs }: Situation,
  transaction: Transaction,
  state: 'PrepareCommit' | 'PrepareAbort',
): Transaction | typeof PRODUCER_ID_NEEDED {
  const { producerEpoch } = transaction
  const needsProducerId = isExhausted(producerEpoch)
  if (needsProducerId && newProducerId === undefined) return PRODUCER_ID_NEEDED
  return changed(transaction, {
    state,
    producerEpoch: epochAfter(producerEpoch),
    lastProducerEpoch: producerEpoch,
    nextProducerId: needsProducerId ? newProducerId! : -1,
    startMs: transaction.state === 'Ongoing' ? transaction.startMs : nowMs,
    lastUpdateMs: nowMs,
    clientVersion: 2,
  })
}

function retried(transaction: Transaction, request: EndTransactionRequest): Decision<ProducerIdResult> {
  // The coordinator may have aborted the transaction on its own, for example after a timeout. A client that then tries
  // to commit gets PRODUCER_FENCED. Apache Kafka 4.4.0 answers INVALID_TXN_STATE, which is fatal for clients
  // (KAFKA-20785).
  const isAborted = transaction.state === 'PrepareAbort' || transaction.state === 'CompleteAbort'
  if (isAborted && request.isCommit) return refused(ErrorCode.PRODUCER_FENCED)
  const code = retryCode(transaction, request)
  return code === ErrorCode.NONE ? { response: producerOf(transaction) } : refused(code)
}

/**
 * Returns the error code for a repeated EndTxn. The retry succeeds once the transaction has completed with the
 * requested outcome (commit or abort).
 */
function retryCode({ state }: Transaction, { isCommit }: EndTransactionRequest): ErrorCode {
  if (state === (isCommit ? 'CompleteCommit' : 'CompleteAbort')) return ErrorCode.NONE
  if (state === (isCommit ? 'PrepareCommit' : 'PrepareAbort')) return ErrorCode.CONCURRENT_TRANSACTIONS
  return ErrorCode.INVALID_TXN_STATE
}

const preparedState = ({ isCommit }: EndTransactionRequest) => (isCommit ? 'PrepareCommit' : 'PrepareAbort')

/**
 * Returns whether the outcome of the transaction (commit or abort) has been decided, even if the markers have not been
 * written yet.
 */
const isDecided = ({ state }: Transaction): boolean => state !== 'Ongoing' && state !== 'Empty'

/**
 * Returns the next producer epoch, capped at MAX_EPOCH. The cap is needed because a transaction stored by Apache Kafka
 * 4.2 or earlier may already have reached MAX_EPOCH.
 */
const epochAfter = (producerEpoch: number): number => Math.min(producerEpoch + 1, MAX_EPOCH)

const producerOf = ({ producerId, producerEpoch }: Transaction): ProducerIdResult => ({
  errorCode: ErrorCode.NONE,
  producerId,
  producerEpoch,
})

const refused = (errorCode: ErrorCode) => ({ response: withoutProducer(errorCode) })
