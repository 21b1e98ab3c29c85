import type { ErrorCode } from '../../../protocol/errors.ts'
import type { Spender } from '../../base/budgets/spenders.ts'
import type { Leadership } from '../runtime/ports.ts'

/** Partition that takes part in a transaction. */
export interface TopicPartition {
  readonly topic: string
  readonly partition: number
}

/** Producer id and epoch, as a transactional client sends them. */
export interface ProducerIdentity {
  readonly transactionalId: string
  readonly producerId: number
  readonly producerEpoch: number
}

export interface InitProducerIdRequest extends ProducerIdentity {
  readonly timeoutMs: number
  readonly client?: Spender
}

/** A result that has a producer id and epoch, both of which are -1 after an error. */
export interface ProducerIdResult {
  readonly errorCode: ErrorCode
  readonly producerId: number
  readonly producerEpoch: number
}

/**
 * The version of the transaction protocol that a request follows (KIP-890), derived from the request's API version.
 * With version 2, the coordinator bumps the producer epoch after each transaction, and partition leaders add their
 * partitions to the transaction on the client's behalf. Older clients use version 0.
 */
export type ClientTransactionVersion = 0 | 2

export interface AddPartitionsRequest extends ProducerIdentity {
  readonly partitions: readonly TopicPartition[]
  readonly clientVersion: ClientTransactionVersion
}

export interface EndTransactionRequest extends ProducerIdentity {
  readonly isCommit: boolean
  readonly clientVersion: ClientTransactionVersion
}

/**
 * The commit or abort markers that one broker must write for a transaction. The markers cover only the partitions led
 * by that broker.
 */
export interface TransactionMarkers {
  readonly producerId: number
  readonly producerEpoch: number
  readonly isCommit: boolean
  /**
   * The leader epoch of the coordinator's partition of `__transaction_state`. Partition leaders use it to reject
   * markers from former coordinators.
   */
  readonly coordinatorEpoch: number
  /** The transaction version that the markers are written with (KIP-1228). */
  readonly transactionVersion: ClientTransactionVersion
  readonly partitions: readonly TopicPartition[]
}

/**
 * The functions that the transaction coordinator calls to find partition leaders and send them markers. The
 * implementation is in `src/node`.
 */
export interface MarkerPorts {
  /** Returns the leader's broker id, -1 while there is none, or undefined if the partition does not exist. */
  leaderOf(partition: TopicPartition): number | undefined
  /**
   * Asks a broker, which may be this one, to write transaction markers to partitions that it leads. For each entry of
   * `markers`, the result has one error code per partition, in the same order. Rejects if the broker cannot be reached.
   */
  write(brokerId: number, markers: readonly TransactionMarkers[]): Promise<ErrorCode[][]>
}

/** The name of a transaction's state, as DescribeTransactions and ListTransactions report it (KIP-664). */
export type TransactionStateName =
  | 'Empty'
  | 'Ongoing'
  | 'PrepareCommit'
  | 'PrepareAbort'
  | 'CompleteCommit'
  | 'CompleteAbort'
  | 'PrepareEpochFence'
  | 'Dead'

export interface TransactionDescription extends ProducerIdentity {
  readonly state: TransactionStateName
  readonly timeoutMs: number
  /** When the transaction started, or -1 if no transaction has started. */
  readonly startMs: number
  readonly partitions: readonly TopicPartition[]
}

export interface TransactionFilters {
  /** The states to list. An empty list means all states. */
  readonly states: readonly string[]
  /** The producer ids to list. An empty list means all producers. */
  readonly producerIds: readonly number[]
  /**
   * Lists only the transactional ids whose latest transaction began more than this many milliseconds ago. An id whose
   * producer has not begun a transaction yet also passes this filter. A negative value turns the filter off.
   */
  readonly openForMs: number
}

/**
 * The interface of this node's transaction coordinator. Its methods report errors in their results, and never throw.
 */
export interface TransactionRequests {
  /** Returns the partition of `__transaction_state` whose leader coordinates the transactional id. */
  partitionFor(transactionalId: string): number
  readonly leadership: Leadership
  initProducerId(request: InitProducerIdRequest): Promise<ProducerIdResult>
  /** Adds partitions to the producer's transaction. If no transaction is open, starts one. */
  addPartitions(request: AddPartitionsRequest): Promise<ErrorCode>
  /**
   * Returns an error code for each partition, in the order of the request. The code is NONE if the partition is part of
   * the open transaction.
   */
  verifyPartitions(request: AddPartitionsRequest): ErrorCode[]
  endTransaction(request: EndTransactionRequest): Promise<ProducerIdResult>
  describe(transactionalId: string): TransactionDescription | ErrorCode
  /**
   * Lists the transactions. Returns COORDINATOR_LOAD_IN_PROGRESS while this node is loading a partition of
   * `__transaction_state`.
   */
  list(filters: TransactionFilters): readonly TransactionDescription[] | ErrorCode
}
