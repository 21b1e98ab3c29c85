import { ErrorCode, ProtocolError } from '../../../protocol/errors.ts'
import { assert } from '../../base/assert.ts'
import type { Spender } from '../../base/budgets/spenders.ts'
import { coordinatorPartition } from '../../base/hash.ts'
import type { Timers } from '../../base/time.ts'
import { MemoryBudget } from '../runtime/memory-budget.ts'
import type { CoordinatorLog, Leadership } from '../runtime/ports.ts'
import { CoordinatorRuntime } from '../runtime/runtime.ts'
import { storageErrorToResponse } from '../runtime/storage-error.ts'
import { addPartitions, verifyPartitions } from './add-partitions.ts'
import { type DecisionWithProducerId, PRODUCER_ID_NEEDED, type Situation, withoutProducer } from './decision.ts'
import { abortTimedOut, endTransaction } from './end-transaction.ts'
import { initProducerId } from './init-producer-id.ts'
import { descriptionOf, isListed } from './listing.ts'
import { MarkerSender } from './marker-sender.ts'
import { type OverdueOptions, OverdueTransactions } from './overdue.ts'
import type {
  AddPartitionsRequest,
  EndTransactionRequest,
  InitProducerIdRequest,
  MarkerPorts,
  ProducerIdResult,
  TransactionDescription,
  TransactionFilters,
  TransactionRequests,
} from './ports.ts'
import { type TransactionRecord, transactionRecordCodec } from './record-codec.ts'
import type { Transaction } from './transaction.ts'
import { TransactionShard } from './transaction-shard.ts'

export interface TransactionCoordinatorOptions extends OverdueOptions {
  readonly log: CoordinatorLog
  /**
   * Allocates producer ids that are unique in the cluster. If no id can be allocated, `next` rejects with a
   * ProtocolError.
   */
  readonly producerIds: { next(): Promise<number> }
  readonly markers: MarkerPorts
  readonly timers: Timers
  /** Returns the number of partitions of `__transaction_state`, or undefined if that topic does not exist yet. */
  readonly partitionCount?: () => number | undefined
  /** Returns the finalized level of the feature transaction.version. */
  readonly transactionVersion: () => number
  /** Returns the memory limit of all transactional ids of this broker. */
  readonly limitBytes: () => number
  readonly inheritableBytes?: () => number
  readonly onTimedOut?: (transactionalId: string) => void
}

/**
 * The time limit for replicating a record. If it is exceeded, the client gets COORDINATOR_NOT_AVAILABLE and retries.
 */
const WRITE_TIMEOUT_MS = 30_000
const UNCOMPRESSED = 0

/**
 * The transaction coordinator. It serves the transactional ids that are stored in the partitions of
 * `__transaction_state` that this node leads.
 */
export class TransactionCoordinator implements TransactionRequests {
  readonly budget: MemoryBudget
  readonly #options: TransactionCoordinatorOptions
  readonly #overdue: OverdueTransactions
  readonly #runtime: CoordinatorRuntime<TransactionShard, TransactionRecord>

  constructor(options: TransactionCoordinatorOptions) {
    this.#options = options
    const { config, log, clock, timers, logger } = options
    const markers = new MarkerSender({ ports: options.markers, timers, logger })
    const nowMs = () => clock.wallMs()
    this.#overdue = new OverdueTransactions(options)
    const overdue = (transaction: Transaction) => {
      if (!this.#overdue.keeps(transaction)) void this.#abortTimedOut(transaction.transactionalId)
    }
    const budget = new MemoryBudget({
      budget: 'transactional ids',
      limitBytes: options.limitBytes,
      inheritableBytes: options.inheritableBytes,
      holdings: (report) => {
        for (const shard of this.#runtime.states()) shard.holdings(report)
      },
      heldBytes: () => [...this.#runtime.states()].reduce((sum, shard) => sum + shard.heldBytes, 0),
      clock,
      logger,
    })
    this.budget = budget
    let firstLoadMs: number | undefined
    const sinceFirstLoadMs = () => {
      firstLoadMs ??= clock.monotonicMs()
      return clock.monotonicMs() - firstLoadMs
    }
    this.#runtime = new CoordinatorRuntime({
      log,
      codec: transactionRecordCodec(options.transactionVersion, logger),
      createState: (context) =>
        new TransactionShard(context, { config, nowMs, markers, overdue, budget, sinceFirstLoadMs }),
      clock,
      timers,
      logger,
      lingerMs: 0,
      compression: UNCOMPRESSED,
      writeTimeoutMs: WRITE_TIMEOUT_MS,
    })
  }

  partitionFor(transactionalId: string): number {
    const { config, partitionCount } = this.#options
    return coordinatorPartition(transactionalId, partitionCount?.() ?? config['transaction.state.log.num.partitions'])
  }

  get leadership(): Leadership {
    return this.#runtime
  }

  async initProducerId(request: InitProducerIdRequest): Promise<ProducerIdResult> {
    const { transactionalId, producerId, producerEpoch, timeoutMs } = request
    if (transactionalId === '' || (producerId === -1) !== (producerEpoch === -1)) {
      return withoutProducer(ErrorCode.INVALID_REQUEST)
    }
    if (timeoutMs <= 0 || timeoutMs > this.#options.config['transaction.max.timeout.ms']) {
      return withoutProducer(ErrorCode.INVALID_TRANSACTION_TIMEOUT)
    }
    return this.#decide(
      transactionalId,
      (situation) => initProducerId(situation, request),
      withoutProducer,
      request.client,
    )
  }

  async addPartitions(request: AddPartitionsRequest): Promise<ErrorCode> {
    const { transactionalId } = request
    if (transactionalId === '') return ErrorCode.INVALID_REQUEST
    const { maxBytes } = this.#options.log.rulesOf(this.partitionFor(transactionalId), UNCOMPRESSED)
    return this.#decide(
      transactionalId,
      (situation) => addPartitions(situation, request, maxBytes),
      (code) => code,
    )
  }

  verifyPartitions(request: AddPartitionsRequest): ErrorCode[] {
    const { transactionalId, partitions } = request
    const refused = (code: ErrorCode) => partitions.map(() => code)
    if (transactionalId === '') return refused(ErrorCode.INVALID_REQUEST)
    return this.#runtime.read(
      this.partitionFor(transactionalId),
      (shard) => {
        if (!shard.isConfirmed) return refused(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)
        return verifyPartitions(shard.get(transactionalId), request)
      },
      refused,
    )
  }

  async endTransaction(request: EndTransactionRequest): Promise<ProducerIdResult> {
    const { transactionalId } = request
    if (transactionalId === '') return withoutProducer(ErrorCode.INVALID_REQUEST)
    return this.#decide(transactionalId, (situation) => endTransaction(situation, request), withoutProducer)
  }

  describe(transactionalId: string): TransactionDescription | ErrorCode {
    if (transactionalId === '') return ErrorCode.INVALID_REQUEST
    return this.#runtime.read<TransactionDescription | ErrorCode>(
      this.partitionFor(transactionalId),
      (shard) => {
        const transaction = shard.get(transactionalId)
        return transaction ? descriptionOf(transaction) : ErrorCode.TRANSACTIONAL_ID_NOT_FOUND
      },
      (code) => code,
    )
  }

  list(filters: TransactionFilters): readonly TransactionDescription[] | ErrorCode {
    const shards = [...this.#runtime.shards()]
    const unavailable = shards.find(({ availability }) => availability !== ErrorCode.NONE)
    if (unavailable) return unavailable.availability
    const nowMs = this.#options.clock.wallMs()
    return shards.flatMap(({ partition }) =>
      this.#runtime.read<TransactionDescription[]>(
        partition,
        (shard) => [...shard.all()].filter((transaction) => isListed(transaction, filters, nowMs)).map(descriptionOf),
        () => [],
      ),
    )
  }

  /** Fails pending requests with NOT_COORDINATOR and stops all timers. */
  shutdown(): void {
    this.#runtime.close()
  }

  async #abortTimedOut(transactionalId: string): Promise<void> {
    const code = await this.#decide(transactionalId, abortTimedOut, (error) => error)
    if (code !== ErrorCode.NONE) return
    this.#overdue.logAbort(transactionalId)
    this.#options.onTimedOut?.(transactionalId)
  }

  /**
   * Handles a request that may change a transaction. The `decide` callback computes the transaction's next state and
   * the response. This method writes that state to the log, and resolves with the response once the write is
   * replicated. If an error occurs, the `refused` callback builds the response from the error code.
   */
  async #decide<Response>(
    transactionalId: string,
    decide: (situation: Situation) => DecisionWithProducerId<Response>,
    refused: (code: ErrorCode) => Response,
    client?: Spender,
  ): Promise<Response> {
    const partition = this.partitionFor(transactionalId)
    const look = (newProducerId?: number) =>
      this.#runtime.read<DecisionWithProducerId<Response>>(
        partition,
        (shard) => {
          if (shard.availability !== ErrorCode.NONE) return { response: refused(shard.availability) }
          return decide(this.#situationOf(shard, transactionalId, newProducerId))
        },
        (code) => ({ response: refused(code) }),
      )
    let decision = look()
    if (decision === PRODUCER_ID_NEEDED) {
      const producerId = await this.#newProducerId()
      // If the controller could not allocate a producer id, answer with an error code after which producers retry. Do
      // not pass on the controller's error code, because producers might treat that code as fatal.
      if (producerId === undefined) return refused(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)
      decision = look(producerId)
      assert(decision !== PRODUCER_ID_NEEDED, 'a decision asks for a producer id once')
    }
    const { next, response } = decision
    if (next === undefined && this.#isConfirmed(partition)) return response
    const records = next ? [{ transactionalId, transaction: next }] : []
    return this.#runtime.write(
      partition,
      () => ({ records, response }),
      (code) => refused(storageErrorToResponse(code)),
      client,
    )
  }

  async #newProducerId(): Promise<number | undefined> {
    try {
      return await this.#options.producerIds.next()
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error
      return undefined
    }
  }

  /**
   * Returns whether all records loaded from this partition are known to be committed. If so, a request that changes
   * nothing can be answered at once.
   */
  #isConfirmed(partition: number): boolean {
    return this.#runtime.read(
      partition,
      (shard) => shard.isConfirmed,
      () => true,
    )
  }

  #situationOf(shard: TransactionShard, transactionalId: string, newProducerId?: number): Situation {
    const { clock, transactionVersion } = this.#options
    return {
      transaction: shard.get(transactionalId),
      isChanging: shard.isChanging(transactionalId),
      nowMs: clock.wallMs(),
      serverVersion: transactionVersion() >= 2 ? 2 : 0,
      newProducerId,
    }
  }
}
