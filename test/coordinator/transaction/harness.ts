import { ErrorCode, ProtocolError } from '../../../protocol/errors.ts'
import { batches } from '../../../protocol/records/batch.ts'
import { buildBatch } from '../../../protocol/records/build.ts'
import { readRecords } from '../../../protocol/records/record.ts'
import { defaultsOf } from '../../../src/base/config.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { type TransactionConfig, transactionConfig } from '../../../src/coordinator/transaction/config.ts'
import type {
  ClientTransactionVersion,
  MarkerPorts,
  ProducerIdResult,
  TopicPartition,
  TransactionMarkers,
} from '../../../src/coordinator/transaction/ports.ts'
import { type TransactionRecord, transactionRecordCodec } from '../../../src/coordinator/transaction/record-codec.ts'
import { TransactionCoordinator } from '../../../src/coordinator/transaction/transaction-coordinator.ts'
import { ManualTime } from '../../../src/testing/manual-time.ts'
import { MemoryLog } from '../memory-log.ts'

export interface HarnessOptions {
  heapBytes?: number
  config?: Partial<TransactionConfig>
  log?: MemoryLog
  time?: ManualTime
  leaders?: PartitionLeaders
  producerIds?: ProducerIds
  transactionVersion?: number
  /**
   * The leader epoch of `__transaction_state-0`, or undefined if the coordinator does not lead that partition. These
   * tests use no other partition of the topic.
   */
  leaderEpoch?: number | undefined
}

/** Allocates producer ids in sequence, starting at 1000. */
export class ProducerIds {
  isAvailable = true
  #next = 1000

  async next(): Promise<number> {
    if (!this.isAvailable) throw new ProtocolError(ErrorCode.REQUEST_TIMED_OUT)
    return this.#next++
  }
}

/**
 * Simulates the leaders of data partitions, and records the transaction markers that they accept. The topic named
 * `gone` is treated as nonexistent.
 */
export class PartitionLeaders implements MarkerPorts {
  /** The broker id of each partition's leader. Broker 1 leads the partitions that have no entry. */
  readonly leaders = new Map<string, number>()
  /** The errors with which each partition answers its next transaction markers. Each error is used once. */
  readonly errors = new Map<string, ErrorCode[]>()
  /** Brokers that cannot be reached. */
  readonly unreachable = new Set<number>()
  /** The accepted transaction markers, such as 'commit 1000:0 orders-1'. */
  readonly written: string[] = []
  readonly requests: { brokerId: number; markers: readonly TransactionMarkers[] }[] = []

  leaderOf(partition: TopicPartition): number | undefined {
    return partition.topic === 'gone' ? undefined : (this.leaders.get(nameOf(partition)) ?? 1)
  }

  async write(brokerId: number, markers: readonly TransactionMarkers[]): Promise<ErrorCode[][]> {
    if (this.unreachable.has(brokerId)) throw new Error(`broker ${brokerId} cannot be reached`)
    this.requests.push({ brokerId, markers })
    return markers.map((marker) => marker.partitions.map((partition) => this.#append(brokerId, marker, partition)))
  }

  #append(brokerId: number, marker: TransactionMarkers, partition: TopicPartition): ErrorCode {
    if (this.leaderOf(partition) !== brokerId) return ErrorCode.NOT_LEADER_OR_FOLLOWER
    const error = this.errors.get(nameOf(partition))?.shift()
    if (error !== undefined) return error
    const { isCommit, producerId, producerEpoch } = marker
    this.written.push(`${isCommit ? 'commit' : 'abort'} ${producerId}:${producerEpoch} ${nameOf(partition)}`)
    return ErrorCode.NONE
  }
}

const nameOf = ({ topic, partition }: TopicPartition): string => `${topic}-${partition}`

/** Parses partition names such as 'orders-1'. */
export function partitionsOf(...names: string[]): TopicPartition[] {
  return names.map((name) => {
    const [topic, partition] = name.split('-')
    return { topic: topic!, partition: Number(partition) }
  })
}

export interface Producer {
  readonly producerId: number
  readonly producerEpoch: number
}

const NO_PRODUCER: Producer = { producerId: -1, producerEpoch: -1 }

/**
 * A transaction coordinator with one partition and a manual clock. Requests use the transactional id `t` by default.
 */
export class Harness {
  readonly log: MemoryLog
  readonly time: ManualTime
  readonly leaders: PartitionLeaders
  readonly producerIds: ProducerIds
  readonly coordinator: TransactionCoordinator
  transactionVersion: number
  #recordsSeen = 0

  constructor(options: HarnessOptions) {
    this.log = options.log ?? new MemoryLog()
    this.time = options.time ?? new ManualTime()
    this.leaders = options.leaders ?? new PartitionLeaders()
    this.producerIds = options.producerIds ?? new ProducerIds()
    this.transactionVersion = options.transactionVersion ?? 2
    this.#recordsSeen = this.allRecords().length
    this.coordinator = new TransactionCoordinator({
      config: { ...defaultsOf(transactionConfig), 'transaction.state.log.num.partitions': 1, ...options.config },
      log: this.log,
      producerIds: this.producerIds,
      markers: this.leaders,
      limitBytes: () => (options.heapBytes ?? 2 ** 32) / 8,
      clock: this.time,
      timers: this.time,
      logger: silentLogger,
      transactionVersion: () => this.transactionVersion,
    })
    const { leaderEpoch = 'leaderEpoch' in options ? undefined : 0 } = options
    if (leaderEpoch !== undefined) void this.coordinator.leadership.onElection(0, leaderEpoch)
  }

  static async start(options: HarnessOptions = {}): Promise<Harness> {
    const harness = new Harness(options)
    await harness.time.settle()
    return harness
  }

  /** Returns a new coordinator on the same log, as after a restart or an election. */
  async restart(options: HarnessOptions = {}): Promise<Harness> {
    this.coordinator.shutdown()
    await this.time.settle()
    const { log, time, leaders, producerIds, transactionVersion } = this
    return Harness.start({ log, time, leaders, producerIds, transactionVersion, ...options })
  }

  init(producer: Producer = NO_PRODUCER, timeoutMs = 60_000, transactionalId = 't'): Promise<ProducerIdResult> {
    return this.#settled(this.coordinator.initProducerId({ transactionalId, timeoutMs, ...idOf(producer) }))
  }

  add(producer: Producer, partitions: string[], clientVersion: ClientTransactionVersion = 2, transactionalId = 't') {
    const request = { transactionalId, clientVersion, ...idOf(producer), partitions: partitionsOf(...partitions) }
    return this.#settled(this.coordinator.addPartitions(request))
  }

  verify(producer: Producer, partitions: string[], transactionalId = 't'): ErrorCode[] {
    const request = { transactionalId, ...idOf(producer), partitions: partitionsOf(...partitions) }
    return this.coordinator.verifyPartitions({ ...request, clientVersion: 0 })
  }

  commit(producer: Producer, clientVersion: ClientTransactionVersion = 2, transactionalId = 't') {
    const request = { transactionalId, clientVersion, ...idOf(producer), isCommit: true }
    return this.#settled(this.coordinator.endTransaction(request))
  }

  abort(producer: Producer, clientVersion: ClientTransactionVersion = 2, transactionalId = 't') {
    const request = { transactionalId, clientVersion, ...idOf(producer), isCommit: false }
    return this.#settled(this.coordinator.endTransaction(request))
  }

  /**
   * Describes a transactional id in one line: the state, then the producer id and epoch, then the partitions of the
   * transaction. An example is 'Ongoing 1000:0 orders-1'.
   */
  state(transactionalId = 't'): string {
    const found = this.coordinator.describe(transactionalId)
    if (typeof found === 'number') return `error ${found}`
    const { state, producerId, producerEpoch, partitions } = found
    return [state, `${producerId}:${producerEpoch}`, ...partitions.map(nameOf)].join(' ')
  }

  /** Returns the records appended since the last call. */
  newRecords(): TransactionRecord[] {
    const all = this.allRecords()
    const fresh = all.slice(this.#recordsSeen)
    this.#recordsSeen = all.length
    return fresh
  }

  allRecords(): TransactionRecord[] {
    const codec = transactionRecordCodec(() => 2)
    return (this.log.batches.get(0) ?? [])
      .flatMap((buffer) => [...batches(buffer)])
      .flatMap((batch) => [...readRecords(batch)])
      .flatMap(({ key, value }) => codec.decode(key!, value) ?? [])
  }

  /**
   * Writes a record straight to the transaction log, bypassing the coordinator. The record takes effect the next time a
   * coordinator loads the log.
   */
  append(record: TransactionRecord): void {
    const { key, value } = transactionRecordCodec(() => this.transactionVersion).encode(record)
    void this.log.append(0, buildBatch({ records: [{ key, value, timestamp: this.time.wallMs() }], codec: 0 }))
  }

  /**
   * Runs all pending work without advancing the clock, and returns the response. Appends stay uncommitted while the
   * test holds back the log's commits (`isHeld`).
   */
  async #settled<T>(response: Promise<T>): Promise<T> {
    await this.time.settle()
    return response
  }
}

const idOf = ({ producerId, producerEpoch }: Producer): Producer => ({ producerId, producerEpoch })
