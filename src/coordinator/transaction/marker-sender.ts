import { ErrorCode, errorName } from '../../../protocol/errors.ts'
import type { Logger } from '../../base/logger.ts'
import type { Timer, Timers } from '../../base/time.ts'
import type { MarkerPorts, TopicPartition, TransactionMarkers } from './ports.ts'
import type { Transaction } from './transaction.ts'

/**
 * A transaction whose commit or abort markers are being written to its partitions. The transaction is in the state
 * PrepareCommit or PrepareAbort.
 */
export interface Ending {
  readonly transaction: Transaction
  /**
   * Returns the coordinator epoch, which is the leader epoch of the `__transaction_state` partition that stores the
   * transaction.
   */
  readonly coordinatorEpoch: () => number
  /**
   * Called once, when a marker has been written to every partition of the transaction. Partitions that no longer exist
   * need no marker.
   */
  readonly onWritten: () => void
  /** Called once if a partition leader rejects a transaction marker with a non-retriable error. */
  readonly onRefused: () => void
}

export interface MarkerSenderOptions {
  readonly ports: MarkerPorts
  readonly timers: Timers
  readonly logger: Logger
}

/** Maps each transaction that is being committed or aborted to the partitions that still need its marker. */
type Work = Map<Ending, TopicPartition[]>

interface Leader {
  /** The markers that are waiting to be sent. They accumulate here until another request may be sent to this leader. */
  waiting: Work
  inFlight: number
  isFlushPlanned: boolean
}

/**
 * The maximum number of requests in flight to one leader. Several are allowed, because each request may have to wait
 * until the leader's followers have replicated its markers.
 */
const MAX_IN_FLIGHT = 4
/** The maximum number of partitions in one WriteTxnMarkers request. */
const MAX_PARTITIONS = 10_000
const RETRY_MS = 100

/**
 * The WriteTxnMarkers results that need no retry. Either the marker was written, or the partition's message format does
 * not support transactions.
 */
const DONE: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  ErrorCode.NONE,
  ErrorCode.UNSUPPORTED_FOR_MESSAGE_FORMAT,
  ErrorCode.UNSUPPORTED_VERSION,
])
/** The errors which mean that the leader knows a newer epoch of the producer or the coordinator. */
const REFUSED: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  ErrorCode.INVALID_PRODUCER_EPOCH,
  ErrorCode.TRANSACTION_COORDINATOR_FENCED,
])
/** The errors that are expected while a partition's leader is changing or some of its replicas are offline. */
const TEMPORARY: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.NOT_ENOUGH_REPLICAS,
  ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
  ErrorCode.REQUEST_TIMED_OUT,
  ErrorCode.KAFKA_STORAGE_ERROR,
])

/**
 * Sends transaction markers to partition leaders, combining many markers in one request. It retries a transaction's
 * markers until all of them are written, or until a leader refuses one of them.
 */
export class MarkerSender {
  readonly #options: MarkerSenderOptions
  /**
   * For each transaction, the number of its partitions that still lack a marker. A transaction is removed from this map
   * if the sending of its markers is cancelled.
   */
  readonly #missing = new Map<Ending, number>()
  readonly #leaders = new Map<number, Leader>()
  #retries: Work = new Map()
  #retryTimer: Timer | undefined

  constructor(options: MarkerSenderOptions) {
    this.#options = options
  }

  start(ending: Ending): void {
    const { partitions } = ending.transaction
    this.#missing.set(ending, partitions.size)
    if (partitions.size === 0) this.#written(ending, 0)
    else this.#route(ending, partitions)
  }

  cancel(ending: Ending): void {
    this.#missing.delete(ending)
    if (this.#missing.size > 0) return
    this.#retryTimer?.cancel()
    this.#retryTimer = undefined
    this.#retries.clear()
  }

  #route(ending: Ending, partitions: Iterable<TopicPartition>): void {
    let deleted = 0
    for (const partition of partitions) {
      const brokerId = this.#options.ports.leaderOf(partition)
      if (brokerId === undefined) deleted++
      else if (brokerId < 0) this.#retry(ending, partition)
      else this.#enqueue(brokerId, ending, partition)
    }
    if (deleted > 0) this.#written(ending, deleted)
  }

  #enqueue(brokerId: number, ending: Ending, partition: TopicPartition): void {
    let leader = this.#leaders.get(brokerId)
    if (!leader) {
      leader = { waiting: new Map(), inFlight: 0, isFlushPlanned: false }
      this.#leaders.set(brokerId, leader)
    }
    add(leader.waiting, ending, partition)
    this.#planFlush(brokerId, leader)
  }

  #planFlush(brokerId: number, leader: Leader): void {
    if (leader.isFlushPlanned || leader.inFlight >= MAX_IN_FLIGHT) return
    leader.isFlushPlanned = true
    this.#options.timers.soon(() => {
      leader.isFlushPlanned = false
      const work = this.#take(leader.waiting)
      if (work.length > 0) void this.#send(brokerId, leader, work)
      if (leader.waiting.size > 0) this.#planFlush(brokerId, leader)
      else if (leader.inFlight === 0) this.#leaders.delete(brokerId)
    })
  }

  /** Removes from `waiting` as many partitions as fit into one WriteTxnMarkers request, and returns them. */
  #take(waiting: Work): [Ending, TopicPartition[]][] {
    const taken: [Ending, TopicPartition[]][] = []
    let room = MAX_PARTITIONS
    for (const [ending, partitions] of waiting) {
      if (!this.#missing.has(ending)) {
        waiting.delete(ending)
        continue
      }
      if (room === 0) break
      const part = partitions.splice(0, room)
      taken.push([ending, part])
      room -= part.length
      if (partitions.length === 0) waiting.delete(ending)
    }
    return taken
  }

  async #send(brokerId: number, leader: Leader, work: readonly [Ending, TopicPartition[]][]): Promise<void> {
    leader.inFlight++
    let results: ErrorCode[][] | undefined
    try {
      results = await this.#options.ports.write(brokerId, work.map(markersOf))
    } catch (error) {
      this.#options.logger.debug('cannot reach a leader to end transactions', { brokerId, error })
    }
    leader.inFlight--
    work.forEach(([ending, partitions], i) => {
      if (this.#missing.has(ending)) this.#settle(ending, partitions, results?.[i])
    })
    if (leader.waiting.size > 0) this.#planFlush(brokerId, leader)
    else if (leader.inFlight === 0 && !leader.isFlushPlanned) this.#leaders.delete(brokerId)
  }

  /** Handles a leader's results for one transaction. `codes` is undefined if the leader could not be reached. */
  #settle(ending: Ending, partitions: readonly TopicPartition[], codes: readonly ErrorCode[] | undefined): void {
    const refusal = codes?.find((code) => REFUSED.has(code))
    if (refusal !== undefined) {
      this.#refused(ending, refusal)
      return
    }
    let done = 0
    partitions.forEach((partition, i) => {
      const code = codes?.[i]
      if (code !== undefined && DONE.has(code)) {
        done++
        return
      }
      if (code !== undefined && !TEMPORARY.has(code)) this.#warn(ending, partition, code)
      this.#retry(ending, partition)
    })
    if (done > 0) this.#written(ending, done)
  }

  #written(ending: Ending, count: number): void {
    const missing = this.#missing.get(ending)! - count
    if (missing > 0) {
      this.#missing.set(ending, missing)
      return
    }
    this.cancel(ending)
    ending.onWritten()
  }

  #refused(ending: Ending, code: ErrorCode): void {
    const { transactionalId, producerId, producerEpoch } = ending.transaction
    this.#options.logger.warn('a leader rejects a transaction marker; the next coordinator sends it again', {
      transactionalId,
      producerId,
      producerEpoch,
      error: errorName(code),
    })
    this.cancel(ending)
    ending.onRefused()
  }

  #warn({ transaction: { transactionalId } }: Ending, { topic, partition }: TopicPartition, code: ErrorCode): void {
    const error = errorName(code)
    this.#options.logger.warn('unexpected error for a transaction marker; retrying', {
      transactionalId,
      topic,
      partition,
      error,
    })
  }

  #retry(ending: Ending, partition: TopicPartition): void {
    add(this.#retries, ending, partition)
    this.#retryTimer ??= this.#options.timers.after(RETRY_MS, () => {
      this.#retryTimer = undefined
      const retries = this.#retries
      this.#retries = new Map()
      for (const [each, partitions] of retries) if (this.#missing.has(each)) this.#route(each, partitions)
    })
  }
}

function add(work: Work, ending: Ending, partition: TopicPartition): void {
  const partitions = work.get(ending)
  if (partitions) partitions.push(partition)
  else work.set(ending, [partition])
}

function markersOf([ending, partitions]: [Ending, TopicPartition[]]): TransactionMarkers {
  const { producerId, producerEpoch, state, clientVersion } = ending.transaction
  return {
    producerId,
    producerEpoch,
    isCommit: state === 'PrepareCommit',
    coordinatorEpoch: ending.coordinatorEpoch(),
    transactionVersion: clientVersion,
    partitions,
  }
}
