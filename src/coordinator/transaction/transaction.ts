import type { PartitionSet } from './partition-set.ts'
import type { ClientTransactionVersion, TransactionStateName } from './ports.ts'

/**
 * The transaction states that can be stored in `__transaction_state`. PrepareEpochFence and Dead are left out, because
 * Apache Kafka keeps them only in memory.
 */
export type StoredState = Exclude<TransactionStateName, 'PrepareEpochFence' | 'Dead'>

/** A transactional id with its latest transaction, as stored in `__transaction_state`. */
export interface Transaction {
  readonly transactionalId: string
  readonly state: StoredState
  readonly producerId: number
  readonly producerEpoch: number
  /**
   * The producer epoch before the last bump, or -1. The coordinator uses this field to recognize a retry: a producer
   * that missed the response to InitProducerId or EndTxn still sends its old epoch. The field is persisted only while
   * the transaction's state is 'Empty' (KAFKA-20357).
   */
  readonly lastProducerEpoch: number
  /**
   * Normally the same as `producerId`. If the producer ran out of epochs and got a new id in the last state change,
   * this field holds the old id.
   */
  readonly previousProducerId: number
  /**
   * The producer id that will replace the current one once the transaction markers are written (KIP-890). It is -1 if
   * the producer keeps its id.
   */
  readonly nextProducerId: number
  readonly timeoutMs: number
  readonly partitions: PartitionSet
  /** When the transaction started, or -1 if none has started since the producer was initialized. */
  readonly startMs: number
  readonly lastUpdateMs: number
  readonly clientVersion: ClientTransactionVersion
}

/**
 * The highest producer epoch. This value is never given to a client, so that the coordinator can always fence a client
 * by bumping its epoch.
 */
export const MAX_EPOCH = 32767

/** Whether a producer id has run out of epochs and must be replaced. MAX_EPOCH itself is never given to clients. */
export const isExhausted = (producerEpoch: number): boolean => producerEpoch >= MAX_EPOCH - 1

/** Whether the outcome is decided and markers have to be written. */
export const isPrepared = ({ state }: Transaction): boolean => state === 'PrepareCommit' || state === 'PrepareAbort'

/** Two-phase commit (KIP-939) stores this timeout for transactions that never time out. */
const NO_TIMEOUT_MS = 2 ** 31 - 1

export function isTimedOut({ state, startMs, timeoutMs }: Transaction, nowMs: number): boolean {
  return state === 'Ongoing' && timeoutMs !== NO_TIMEOUT_MS && startMs + timeoutMs < nowMs
}

/** Returns whether the transactional id has been idle long enough to be removed. */
export function isExpired(transaction: Transaction, expirationMs: number, nowMs: number): boolean {
  const isIdle = transaction.state !== 'Ongoing' && !isPrepared(transaction)
  return isIdle && transaction.lastUpdateMs <= nowMs - expirationMs
}

/**
 * Estimates how many bytes of heap a transaction's state uses. In memory, the partition list takes about 12 times its
 * encoded size.
 */
export const bytesOf = (transaction: Transaction | null | undefined): number =>
  transaction ? 400 + 2 * transaction.transactionalId.length + 12 * transaction.partitions.encodedBytes : 0
