import { ErrorCode, ProtocolError } from '../../../protocol/errors.ts'
import { BatchView } from '../../../protocol/records/batch.ts'
import { defaultsOf } from '../../../src/base/config.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import type { CoordinatorLog } from '../../../src/coordinator/runtime/ports.ts'
import { transactionConfig } from '../../../src/coordinator/transaction/config.ts'
import type { MarkerPorts, TopicPartition, TransactionMarkers } from '../../../src/coordinator/transaction/ports.ts'
import { TransactionCoordinator } from '../../../src/coordinator/transaction/transaction-coordinator.ts'
import { ManualTime } from '../../../src/testing/manual-time.ts'
import { type Producer, ProducerIds } from './harness.ts'

/**
 * Stubs for the methods of `CoordinatorLog` that check transactional writes. Stubs are enough, because clients never
 * write to `__transaction_state`.
 */
const NO_CLIENT_TRANSACTIONS: Pick<CoordinatorLog, 'refusalOf' | 'verify'> = {
  refusalOf: () => ErrorCode.NONE,
  verify: () => Promise.reject(new Error('no client writes to this topic')),
}

/**
 * Simulates one replicated partition of `__transaction_state`. After an election, the new leader has all committed
 * batches. It may also have the batches that the former leader had not committed yet.
 */
class ReplicatedLog {
  /** While this is true, the high watermark does not advance, so appended batches stay uncommitted. */
  isHeld = false
  /**
   * The error codes with which the next appends fail. An append that fails with NOT_ENOUGH_REPLICAS_AFTER_APPEND still
   * writes its batch.
   */
  errors: ErrorCode[] = []
  #batches: Buffer[] = []
  #committed = 0
  #leaderEpoch = 0
  #waiting: { resolve: () => void; reject: (error: unknown) => void }[] = []

  /** Simulates a leader election, and returns the new leader's log and leader epoch. */
  elect(keepsUncommitted: boolean): { log: CoordinatorLog; leaderEpoch: number } {
    if (!keepsUncommitted) this.#batches = this.#batches.slice(0, this.#committed)
    for (const { reject } of this.#waiting.splice(0)) reject(new ProtocolError(ErrorCode.NOT_LEADER_OR_FOLLOWER))
    const leaderEpoch = ++this.#leaderEpoch
    const batches = this.#batches
    async function* read(): AsyncIterable<Buffer> {
      yield* [...batches]
    }
    const append = (_partition: number, batch: Buffer) => this.#append(leaderEpoch, batch)
    return {
      log: { ...NO_CLIENT_TRANSACTIONS, append, read, rulesOf: () => ({ maxBytes: 1048588, codec: 0 }) },
      leaderEpoch,
    }
  }

  release(): void {
    this.isHeld = false
    this.commit()
  }

  /** Commits everything appended so far, by moving the high watermark to the end of the log. */
  commit(): void {
    if (this.#waiting.length === 0) return
    this.#committed = this.#batches.length
    for (const { resolve } of this.#waiting.splice(0)) resolve()
  }

  #append(leaderEpoch: number, batch: Buffer): Promise<void> {
    if (leaderEpoch !== this.#leaderEpoch) throw new ProtocolError(ErrorCode.NOT_LEADER_OR_FOLLOWER)
    const error = this.errors.shift() ?? ErrorCode.NONE
    const isWritten = error === ErrorCode.NONE || error === ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND
    if (!isWritten) throw new ProtocolError(error)
    const view = BatchView.at(Buffer.from(batch))
    const last = this.#batches.at(-1)
    view.setBaseOffset(last ? BatchView.at(last).nextOffset : 0)
    this.#batches.push(view.bytes)
    if (error !== ErrorCode.NONE) return Promise.reject(new ProtocolError(error))
    if (this.isHeld) return new Promise((resolve, reject) => this.#waiting.push({ resolve, reject }))
    this.#committed = this.#batches.length
    return Promise.resolve()
  }
}

/** One transaction, seen from both sides: what the client was told, and what really became of each record. */
export interface ClientTransaction {
  /** The outcome of this transaction, as the coordinator reported it to the client. */
  told: 'commit' | 'abort' | undefined
  readonly outcomes: ('commit' | 'abort' | 'open')[]
}

interface ProducerState {
  epoch: number
  coordinatorEpoch: number
  /**
   * The producer's records that are still waiting for a transaction marker. `index` is the record's position within its
   * transaction.
   */
  readonly open: { transaction: ClientTransaction; index: number }[]
}

/** A simulated data partition that validates each write against the producer's state, as Apache Kafka does. */
class Partition {
  isReachable = true
  /** If this is set, the request or the response of the next WriteTxnMarkers call is lost. */
  loses: 'request' | 'response' | undefined
  readonly #producers = new Map<number, ProducerState>()

  append({ producerId, producerEpoch }: Producer, transaction: ClientTransaction): ErrorCode {
    const state = this.#stateOf(producerId)
    if (producerEpoch < state.epoch) return ErrorCode.INVALID_PRODUCER_EPOCH
    state.epoch = producerEpoch
    state.open.push({ transaction, index: transaction.outcomes.push('open') - 1 })
    return ErrorCode.NONE
  }

  end({ producerId, producerEpoch, coordinatorEpoch, isCommit, transactionVersion }: TransactionMarkers): ErrorCode {
    const state = this.#stateOf(producerId)
    if (coordinatorEpoch < state.coordinatorEpoch) return ErrorCode.TRANSACTION_COORDINATOR_FENCED
    const isNext = producerEpoch > state.epoch
    const isAllowed = transactionVersion === 2 ? state.open.length === 0 : true
    if (!isNext && !(producerEpoch === state.epoch && isAllowed)) return ErrorCode.INVALID_PRODUCER_EPOCH
    state.epoch = producerEpoch
    state.coordinatorEpoch = coordinatorEpoch
    for (const { transaction, index } of state.open.splice(0)) {
      transaction.outcomes[index] = isCommit ? 'commit' : 'abort'
    }
    return ErrorCode.NONE
  }

  hasOpen({ producerId }: Producer): boolean {
    return this.#stateOf(producerId).open.length > 0
  }

  #stateOf(producerId: number): ProducerState {
    const known = this.#producers.get(producerId)
    if (known) return known
    const created: ProducerState = { epoch: -1, coordinatorEpoch: -1, open: [] }
    this.#producers.set(producerId, created)
    return created
  }
}

const PARTITIONS = 3

/**
 * A simulated cluster for transaction tests. It has the data partitions, which are all led by broker 1, and a
 * transaction coordinator that can be replaced by a new one, as in a failover.
 */
export class World implements MarkerPorts {
  readonly time = new ManualTime()
  readonly log = new ReplicatedLog()
  readonly partitions = Array.from({ length: PARTITIONS }, () => new Partition())
  readonly serverVersion: 0 | 2
  readonly #producerIds = new ProducerIds()
  /**
   * The coordinators, oldest first. The last one is the current coordinator. The others have been replaced, but may
   * still act as if they were current.
   */
  readonly #coordinators: TransactionCoordinator[] = []

  constructor(serverVersion: 0 | 2) {
    this.serverVersion = serverVersion
    this.failOver(true)
  }

  get coordinator(): TransactionCoordinator {
    return this.#coordinators.at(-1)!
  }

  failOver(keepsUncommitted: boolean): void {
    const { log, leaderEpoch } = this.log.elect(keepsUncommitted)
    const { time } = this
    const coordinator = new TransactionCoordinator({
      config: { ...defaultsOf(transactionConfig), 'transaction.state.log.num.partitions': 1 },
      log,
      producerIds: this.#producerIds,
      markers: this,
      limitBytes: () => 2 ** 29,
      clock: time,
      timers: time,
      logger: silentLogger,
      transactionVersion: () => this.serverVersion,
    })
    void coordinator.leadership.onElection(0, leaderEpoch)
    this.#coordinators.push(coordinator)
  }

  /**
   * Shuts down all coordinators that have been replaced. In a real cluster, a coordinator stops when it learns that
   * another one has been elected.
   */
  stopFormer(): void {
    for (const former of this.#coordinators.splice(0, this.#coordinators.length - 1)) former.shutdown()
  }

  leaderOf({ partition }: TopicPartition): number {
    return this.partitions[partition]!.isReachable ? 1 : -1
  }

  async write(_brokerId: number, markers: readonly TransactionMarkers[]): Promise<ErrorCode[][]> {
    let isLost = false
    const codes = markers.map((marker) =>
      marker.partitions.map(({ partition: index }) => {
        const partition = this.partitions[index]!
        const { loses } = partition
        partition.loses = undefined
        isLost ||= loses !== undefined
        if (loses === 'request') return ErrorCode.NONE
        return partition.isReachable ? partition.end(marker) : ErrorCode.NOT_LEADER_OR_FOLLOWER
      }),
    )
    if (isLost) throw new Error('there is no response')
    return codes
  }

  /** Ends all injected failures. */
  heal(): void {
    this.log.errors = []
    this.log.release()
    for (const partition of this.partitions) {
      partition.isReachable = true
      partition.loses = undefined
    }
  }
}
