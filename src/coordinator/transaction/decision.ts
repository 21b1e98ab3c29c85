import type { ErrorCode } from '../../../protocol/errors.ts'
import type { ClientTransactionVersion, ProducerIdentity, ProducerIdResult } from './ports.ts'
import { MAX_EPOCH, type Transaction } from './transaction.ts'

/**
 * The input from which the coordinator decides how to handle a request: the state of the transactional id, the current
 * time and the settings.
 */
export interface Situation {
  /**
   * The transaction's state according to the committed records of `__transaction_state`, or undefined if the
   * transactional id is unknown.
   */
  readonly transaction: Transaction | undefined
  /** Whether a newer state of the transaction has been written to `__transaction_state`, but is not replicated yet. */
  readonly isChanging: boolean
  readonly nowMs: number
  /**
   * The transaction version that the coordinator uses when it aborts a transaction itself, either after a timeout or to
   * handle InitProducerId. The version is derived from the level of the feature transaction.version.
   */
  readonly serverVersion: ClientTransactionVersion
  /**
   * A newly allocated producer id. It is undefined on the first attempt to handle a request. If that attempt returns
   * PRODUCER_ID_NEEDED, the coordinator makes a second attempt with this field set.
   */
  readonly newProducerId: number | undefined
}

/**
 * How the coordinator has decided to handle a request: the transaction's next state, if it changes, and the response to
 * send once that change is committed.
 */
export interface Decision<Response> {
  readonly next?: Transaction
  readonly response: Response
}

/**
 * Returned by a request handler to ask for a new producer id. The coordinator allocates one, and runs the handler again
 * with it.
 */
export const PRODUCER_ID_NEEDED = 'producer id needed'
export type DecisionWithProducerId<Response> = Decision<Response> | typeof PRODUCER_ID_NEEDED

/** Returns a response whose producer id and epoch are -1. It is used for errors, and for EndTxn before v5. */
export const withoutProducer = (errorCode: ErrorCode): ProducerIdResult => ({
  errorCode,
  producerId: -1,
  producerEpoch: -1,
})

/**
 * Returns a copy of the transaction with `changes` applied. The copy also remembers the producer id from before the
 * changes. That id is needed because a producer that runs out of epochs gets a new id, but may still retry a request
 * with the old id.
 */
export function changed(transaction: Transaction, changes: Partial<Transaction>): Transaction {
  return { ...transaction, previousProducerId: transaction.producerId, ...changes }
}

/**
 * Returns whether a producer is retrying a request with its previous producer id. When a producer runs out of epochs,
 * the coordinator responds with a new id. If that response is lost, the retry still has the old id.
 */
export function isRetryWithFormerId(
  { producerId, producerEpoch }: ProducerIdentity,
  transaction: Transaction,
): boolean {
  return (
    producerId === transaction.previousProducerId &&
    producerId !== transaction.producerId &&
    producerEpoch === MAX_EPOCH - 1 &&
    transaction.producerEpoch === 0
  )
}
