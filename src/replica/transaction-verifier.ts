import { ErrorCode } from '../../protocol/errors.ts'
import { AssertionFailure } from '../base/assert.ts'
import type { Verification } from '../log/state/producers/verifications.ts'
import type { ReplicaConfig } from './config.ts'
import { errorCodeOf } from './error-code.ts'
import type { Partition } from './partition.ts'
import type { TransactionPartitions, TransactionPartitionsRequest } from './ports.ts'
import type { PartitionName } from './types.ts'

/**
 * What a partition leader asks the transaction coordinator to do before a transaction's first write (KIP-890). The
 * version of the client's request decides which operation is used:
 * - `verify` checks that the client has added the partition to the transaction.
 * - `verify abortable` does the same, for clients that understand the error TRANSACTION_ABORTABLE.
 * - `add` adds the partition to the transaction.
 */
export type TransactionOperation = 'verify' | 'verify abortable' | 'add'

export interface TransactionalWrite extends Omit<TransactionPartitionsRequest, 'partitions'> {
  readonly operation: TransactionOperation
  readonly partitions: readonly WrittenPartition[]
}

export interface WrittenPartition extends PartitionName {
  /** The base sequence number of the batch, or -1 if a coordinator writes the records. */
  readonly baseSequence: number
}

export interface VerifiedPartition {
  readonly errorCode: ErrorCode
  /**
   * A token that lets the producer begin a transaction in this partition's log. Null means that no token was issued.
   * Undefined means that verification is disabled.
   */
  readonly verification: Verification | null | undefined
}

export interface TransactionVerifierOptions {
  readonly config: ReplicaConfig
  /**
   * Sends requests to the transaction coordinators. This property is undefined if the broker has no way to reach the
   * coordinators.
   */
  readonly coordinators: TransactionPartitions | undefined
  find(name: PartitionName): Partition | ErrorCode
}

/**
 * Makes sure that partitions belong to a transaction before a leader writes to them (KIP-890). Without this check, a
 * delayed write could begin a transaction that is never committed or aborted, and that would block read_committed
 * consumers.
 */
export class TransactionVerifier {
  readonly #options: TransactionVerifierOptions

  constructor(options: TransactionVerifierOptions) {
    this.#options = options
  }

  /**
   * Asks the transaction coordinator to confirm that a write's partitions are in the transaction, or to add them to it.
   * Returns a result for each partition. The coordinator is not asked about partitions in which the transaction is
   * already open.
   */
  async verify(write: TransactionalWrite): Promise<readonly VerifiedPartition[]> {
    const { operation, partitions } = write
    const isVerified = this.#options.config['transaction.partition.verification.enable']
    if (operation !== 'add' && !isVerified) return partitions.map(() => UNCHECKED)
    const started = partitions.map((partition) => this.#start(write, partition))
    const asked = partitions.filter((_, index) => started[index]!.verification)
    const codes = asked.length === 0 ? [] : await this.#ask(write, asked)
    let next = 0
    return started.map(({ errorCode, verification }, index) => {
      if (!verification) return { errorCode, verification: isVerified ? verification : undefined }
      const isOver = operation === 'add' && this.#hasEnded(verification, partitions[index]!)
      const code = errorForClient(operation, codes[next++]!)
      return {
        errorCode: isOver && code === ErrorCode.NONE ? ErrorCode.CONCURRENT_TRANSACTIONS : code,
        verification: isVerified ? verification : undefined,
      }
    })
  }

  /**
   * Returns whether a transaction marker cancelled `verification` while the broker was waiting for the coordinator.
   * This can happen when the marker of the producer's previous transaction arrives late.
   */
  #hasEnded(verification: Verification, name: PartitionName): boolean {
    const partition = this.#options.find(name)
    if (typeof partition === 'number') return false
    const { producers } = partition.log
    const { producerId, epoch } = verification
    return producers.verifications.get(producerId) !== verification && !producers.hasOngoingTxn(producerId, epoch)
  }

  /**
   * Starts verifying that a partition is part of the producer's transaction. The result has `verification: null` if
   * there is no need to ask the coordinator.
   */
  #start({ producerId, producerEpoch, operation }: TransactionalWrite, name: WrittenPartition): VerifiedPartition {
    const partition = this.#options.find(name)
    const errorCode = typeof partition === 'number' ? partition : partition.check(-1, true)
    if (typeof partition === 'number' || errorCode !== ErrorCode.NONE) return { errorCode, verification: null }
    try {
      const verification = partition.log.startVerification({
        producerId,
        epoch: producerEpoch,
        lowestSequence: name.baseSequence,
        supportsEpochBump: operation === 'add',
      })
      return { errorCode, verification: verification ?? null }
    } catch (error) {
      return { errorCode: errorCodeOf(error), verification: null }
    }
  }

  async #ask(
    { transactionalId, producerId, producerEpoch, operation }: TransactionalWrite,
    partitions: readonly WrittenPartition[],
  ): Promise<readonly ErrorCode[]> {
    const { coordinators } = this.#options
    if (coordinators === undefined) return partitions.map(() => ErrorCode.COORDINATOR_NOT_AVAILABLE)
    const request = { transactionalId, producerId, producerEpoch, partitions }
    try {
      return await (operation === 'add' ? coordinators.add(request) : coordinators.verify(request))
    } catch (error) {
      if (error instanceof AssertionFailure) throw error
      return partitions.map(() => ErrorCode.NETWORK_EXCEPTION)
    }
  }
}

const UNCHECKED: VerifiedPartition = { errorCode: ErrorCode.NONE, verification: undefined }

/** Converts an error of the coordinator to one that the client expects in response to its write. */
function errorForClient(operation: TransactionOperation, code: ErrorCode): ErrorCode {
  switch (code) {
    case ErrorCode.PRODUCER_FENCED:
      return ErrorCode.INVALID_PRODUCER_EPOCH
    // This error means that the coordinator has rejected this broker, not the client, so the client cannot fix it.
    case ErrorCode.CLUSTER_AUTHORIZATION_FAILED:
      return ErrorCode.INVALID_TXN_STATE
    case ErrorCode.TRANSACTION_ABORTABLE:
      return operation === 'verify' ? ErrorCode.INVALID_TXN_STATE : code
    default:
      return code
  }
}
