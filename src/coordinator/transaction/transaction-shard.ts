import { ErrorCode } from '../../../protocol/errors.ts'
import type { Spender } from '../../base/budgets/spenders.ts'
import type { Holdings } from '../runtime/large-holders.ts'
import type { MemoryBudget } from '../runtime/memory-budget.ts'
import type { CoordinatorState, Outcome } from '../runtime/ports.ts'
import type { ShardContext } from '../runtime/shard.ts'
import { TimelineMap, TimelineValue } from '../runtime/timeline.ts'
import type { TransactionConfig } from './config.ts'
import { complete } from './end-transaction.ts'
import type { Ending, MarkerSender } from './marker-sender.ts'
import type { TransactionRecord } from './record-codec.ts'
import { bytesOf, isExpired, isPrepared, isTimedOut, type Transaction } from './transaction.ts'

export interface TransactionEnvironment {
  readonly config: TransactionConfig
  readonly nowMs: () => number
  readonly markers: MarkerSender
  readonly budget: MemoryBudget
  /** Is called at each check for a transaction that has timed out by the wall clock. */
  readonly overdue: (transaction: Transaction) => void
  /** Is called at each load. Returns how long ago this broker has loaded its first partition. */
  readonly sinceFirstLoadMs: () => number
}

type OwnOutcome = Outcome<TransactionRecord, void>

const NOTHING: OwnOutcome = { records: [], response: undefined }
/** A no-op record. It is a tombstone for the empty transactional id, which no client can have. */
const EMPTY_RECORD: TransactionRecord = { transactionalId: '', transaction: null }
/**
 * How long the coordinator waits before it retries a failed background write. Writes for client requests do not use
 * this delay.
 */
const RETRY_MS = 100

/**
 * Holds the state of the transactional ids in one partition of `__transaction_state`. The outcome of a transaction is
 * final once its PrepareCommit or PrepareAbort record is committed. The shard then writes the transaction markers, and
 * after them the CompleteCommit or CompleteAbort record. These steps are triggered by the committed state and not by
 * requests, so a new coordinator continues where the former one stopped.
 */
export class TransactionShard implements CoordinatorState<TransactionRecord> {
  readonly #context: ShardContext<TransactionRecord>
  readonly #env: TransactionEnvironment
  readonly #transactions: TimelineMap<string, Transaction>
  readonly #bytes: TimelineValue<number>
  /** The transactional ids whose PrepareCommit or PrepareAbort record may still be waiting for replication. */
  readonly #prepared = new Set<string>()
  /** Transactions whose markers are being written. */
  readonly #endings = new Map<string, Ending>()
  /** Transactions whose markers were refused by a leader. */
  readonly #refused = new Set<string>()
  /**
   * The transactional ids for which all markers have been written. An id stays in this set until its CompleteCommit or
   * CompleteAbort record is committed.
   */
  readonly #written = new Set<string>()
  /**
   * True once the state loaded from `__transaction_state` is known to be committed. A new leader cannot assume this,
   * because its last records may not be replicated yet.
   */
  #isConfirmed = false
  #isConfirming = false

  constructor(context: ShardContext<TransactionRecord>, env: TransactionEnvironment) {
    this.#context = context
    this.#env = env
    this.#transactions = new TimelineMap(context.timeline)
    this.#bytes = new TimelineValue(context.timeline, 0)
  }

  /** The estimated memory, in bytes, used by the transactional ids in this partition of `__transaction_state`. */
  get heldBytes(): number {
    return this.#bytes.get()
  }

  /**
   * NONE if this partition of `__transaction_state` accepts requests, and otherwise COORDINATOR_NOT_AVAILABLE. Each new
   * leader starts by writing a no-op record. If that write fails, requests are refused until it is retried.
   */
  get availability(): ErrorCode {
    // A new leader writes a no-op record to confirm that the loaded log is committed. Requests can already be accepted
    // during that write, because their responses are held back until the record is committed.
    return this.#isConfirmed || this.#isConfirming ? ErrorCode.NONE : ErrorCode.COORDINATOR_NOT_AVAILABLE
  }

  get isConfirmed(): boolean {
    return this.#isConfirmed
  }

  /** Returns the committed state of a transactional id. */
  get(transactionalId: string): Transaction | undefined {
    return this.#transactions.getCommitted(transactionalId)
  }

  /** Whether a change to the state of this transactional id has been written to the log but is not committed yet. */
  isChanging(transactionalId: string): boolean {
    return this.#transactions.get(transactionalId) !== this.get(transactionalId)
  }

  /** Yields the committed state of each transactional id. */
  *all(): Iterable<Transaction> {
    for (const [, transaction] of this.#transactions.committedEntries()) yield transaction
  }

  readonly holdings: Holdings = (report) => {
    for (const transaction of this.#transactions.values()) report(transaction.transactionalId, bytesOf(transaction))
  }

  /**
   * Returns POLICY_VIOLATION if the memory budget refuses the records, and otherwise NONE. A record that ends a
   * transaction is never refused.
   */
  refusalOf(records: readonly TransactionRecord[], _isInTransaction: boolean, client?: Spender): ErrorCode {
    const { budget } = this.#env
    const isAdmitted = (record: TransactionRecord) =>
      this.#transactions.has(record.transactionalId)
        ? budget.admits(record.transactionalId, this.#growthOf(record), client)
        : budget.admitsNew(record.transactionalId, this.#growthOf(record), client)
    return records.every(isAdmitted) ? ErrorCode.NONE : ErrorCode.POLICY_VIOLATION
  }

  #growthOf({ transactionalId, transaction }: TransactionRecord): number {
    return bytesOf(transaction) - bytesOf(this.#transactions.get(transactionalId))
  }

  replay(record: TransactionRecord): void {
    const { transactionalId, transaction } = record
    this.#bytes.set(this.heldBytes + this.#growthOf(record))
    if (transaction === null) this.#transactions.delete(transactionalId)
    else this.#transactions.set(transactionalId, transaction)
    if (transaction !== null && isPrepared(transaction)) this.#prepared.add(transactionalId)
    else this.#prepared.delete(transactionalId)
  }

  /** Does nothing, because the records of `__transaction_state` are never written as part of a transaction. */
  endTransaction(): void {}

  loaded(): void {
    const { config, budget } = this.#env
    budget.loaded()
    this.#confirm()
    const intervalMs = config['transaction.abort.timed.out.transaction.cleanup.interval.ms']
    // A coordinator that moves more often than the interval would otherwise never scan. But as in Apache Kafka, a broker
    // that has just started waits for one interval, in which producers can end what the outage has held up.
    if (this.#env.sinceFirstLoadMs() >= intervalMs && this.#transactions.size > 0)
      this.#context.timers.schedule('first time-outs', 0, () => this.#abortTimedOut())
    this.#every('time-outs', intervalMs, () => this.#abortTimedOut())
    this.#every('expiry', config['transaction.remove.expired.transaction.cleanup.interval.ms'], () =>
      this.#removeExpired(),
    )
  }

  committed(): void {
    this.#isConfirmed = true
    for (const transactionalId of this.#written) {
      if (!this.#isPrepared(transactionalId)) this.#written.delete(transactionalId)
    }
    for (const transactionalId of this.#prepared) {
      if (!this.#isPrepared(transactionalId)) continue
      this.#prepared.delete(transactionalId)
      this.#writeMarkers(transactionalId)
    }
  }

  reverted(): void {
    for (const transactionalId of this.#prepared) {
      const transaction = this.#transactions.get(transactionalId)
      if (!transaction || !isPrepared(transaction)) this.#prepared.delete(transactionalId)
    }
    this.#isConfirming = false
    if (this.#context.timers.has('retry')) return
    this.#context.timers.schedule('retry', RETRY_MS, () => {
      this.#confirm()
      return this.#complete()
    })
  }

  unloaded(): void {
    for (const ending of this.#endings.values()) this.#env.markers.cancel(ending)
    this.#endings.clear()
  }

  /**
   * Called when this node is elected leader of this `__transaction_state` partition. Resends the transaction markers
   * that were refused earlier, since brokers may accept those markers with the new, higher coordinator epoch.
   */
  elected(): void {
    const refused = [...this.#refused]
    this.#refused.clear()
    for (const transactionalId of refused) this.#writeMarkers(transactionalId)
  }

  #isPrepared(transactionalId: string): boolean {
    const transaction = this.get(transactionalId)
    return transaction !== undefined && isPrepared(transaction)
  }

  #writeMarkers(transactionalId: string): void {
    const firstEpoch = this.#context.leaderEpoch()
    const ending: Ending = {
      transaction: this.get(transactionalId)!,
      coordinatorEpoch: this.#context.leaderEpoch,
      onWritten: () => {
        this.#endings.delete(transactionalId)
        this.#written.add(transactionalId)
        this.#context.run(() => this.#complete())
      },
      onRefused: () => {
        this.#endings.delete(transactionalId)
        // The election that `#refused` waits for may have happened while the request was in flight.
        if (this.#context.leaderEpoch() > firstEpoch) this.#writeMarkers(transactionalId)
        else this.#refused.add(transactionalId)
      },
    }
    this.#endings.set(transactionalId, ending)
    this.#env.markers.start(ending)
  }

  /** Completes each transaction whose transaction markers have all been written. */
  #complete(): OwnOutcome {
    const records = [...this.#written]
      .filter((transactionalId) => !this.isChanging(transactionalId))
      .map((transactionalId) => {
        return { transactionalId, transaction: complete(this.get(transactionalId)!, this.#env.nowMs()) }
      })
    return { records, response: undefined, isDivisible: true }
  }

  /**
   * Writes a no-op record. Once it is committed, all records that were in the log when this node became leader are
   * committed too, and the coordinator may act on them.
   */
  #confirm(): void {
    if (this.#isConfirmed || this.#isConfirming) return
    if (this.#transactions.size === 0) {
      this.#isConfirmed = true
      return
    }
    this.#isConfirming = true
    this.#context.run(() => ({ records: [EMPTY_RECORD], response: undefined }))
  }

  #every(name: string, intervalMs: number, task: () => OwnOutcome): void {
    this.#context.timers.schedule(name, intervalMs, () => {
      this.#every(name, intervalMs, task)
      return task()
    })
  }

  #abortTimedOut(): OwnOutcome {
    const nowMs = this.#env.nowMs()
    for (const transaction of this.all()) if (isTimedOut(transaction, nowMs)) this.#env.overdue(transaction)
    return NOTHING
  }

  #removeExpired(): OwnOutcome {
    const records: TransactionRecord[] = []
    const nowMs = this.#env.nowMs()
    for (const transaction of this.all()) {
      const { transactionalId } = transaction
      if (!isExpired(transaction, this.#env.config['transactional.id.expiration.ms'], nowMs)) continue
      if (!this.isChanging(transactionalId)) records.push({ transactionalId, transaction: null })
    }
    return { records, response: undefined, isDivisible: true }
  }
}
