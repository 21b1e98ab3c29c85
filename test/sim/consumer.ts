import type { FetchResponse } from '../../protocol/api/01-fetch.ts'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode, errorName } from '../../protocol/errors.ts'
import { batches } from '../../protocol/records/batch.ts'
import { readRecords } from '../../protocol/records/record.ts'
import type { HostPort } from '../../src/base/network.ts'
import { attempt, type ClusterClient, type Leader } from './cluster-client.ts'
import type { History, PartitionHistory } from './history.ts'
import { AbortedTransactions } from './transactions/aborted-transactions.ts'
import { must } from './violation.ts'

const LATEST = -1
const EARLIEST = -2
const READ_UNCOMMITTED = 0
const READ_COMMITTED = 1
const MAX_BYTES = 65_536
/**
 * The mean number of fetches that the consumer sends to a follower before it asks the leader again which replica to
 * read from.
 */
const NEARBY_FETCHES = 20

type Answer = FetchResponse['responses'][number]['partitions'][number]

export const RETRIABLE: readonly ErrorCode[] = [
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.UNKNOWN_TOPIC_ID,
  ErrorCode.FENCED_LEADER_EPOCH,
  ErrorCode.UNKNOWN_LEADER_EPOCH,
  ErrorCode.KAFKA_STORAGE_ERROR,
  ErrorCode.OFFSET_NOT_AVAILABLE,
  ErrorCode.LEADER_NOT_AVAILABLE,
]

export interface ConsumerOptions {
  /** The rack of the replica to read from (KIP-392). By default the consumer reads only from the leader. */
  readonly rackId?: string
  /** First offset to read. Default: 0. */
  readonly position?: number
  /**
   * The leader epoch of the record just before `position` (KIP-320). A stale leader with a lower epoch may not have
   * that record.
   */
  readonly epoch?: number
  /**
   * Called for each record that is not part of an aborted transaction. Setting this callback makes the consumer use
   * read_committed.
   */
  readonly onCommitted?: (offset: number, value: string) => void
  /**
   * Called when the consumer skips deleted records, jumping from offset `from` to the log start offset `to`. Setting
   * this callback also makes the consumer accept offset gaps left by retention and compaction.
   */
  readonly onReset?: (history: PartitionHistory, from: number, to: number) => void
}

/**
 * A simulated consumer that reads one partition in order, sometimes asks for its end offset, and checks every response.
 */
export class Consumer {
  readonly topic: string
  readonly partition: number
  readonly #client: ClusterClient
  readonly #history: History
  readonly #options: ConsumerOptions
  readonly #isolationLevel: number
  /** Preferred read replica, as returned by the leader (KIP-392). */
  #nearby: HostPort | undefined
  #stopped = false
  position = 0
  /** Leader epoch of the last record read; -1 if unknown. */
  epoch: number
  #topicId = ''
  /**
   * The partition's end offset, as last reported by ListOffsets. Later responses must not report a lower end offset,
   * even after a leader change. A new leader must return OFFSET_NOT_AVAILABLE until its high watermark has caught up
   * (KIP-207).
   */
  #knownEnd = 0

  constructor(
    client: ClusterClient,
    history: History,
    topic: string,
    partition: number,
    options: ConsumerOptions = {},
  ) {
    this.#client = client
    this.#options = options
    this.#isolationLevel = options.onCommitted === undefined ? READ_UNCOMMITTED : READ_COMMITTED
    this.#history = history
    this.epoch = options.epoch ?? -1
    this.topic = topic
    this.partition = partition
  }

  stop(): void {
    this.#stopped = true
  }

  async run(): Promise<void> {
    const { random } = this.#client
    while (!this.#stopped) {
      await this.poll()
      await this.#client.sleep(100 + random.below(500))
    }
  }

  /**
   * Looks up the partition's leader, and sends one Fetch or ListOffsets request. Refreshes the metadata if the request
   * fails.
   */
  async poll(): Promise<void> {
    const leader = await this.#client.findLeader(this.topic, this.partition, () => !this.#stopped)
    if (leader === undefined) return
    // The consumer has already seen a newer leader epoch, so this metadata is stale. A broker that is cut off from the
    // cluster can return such metadata.
    if (leader.epoch < this.epoch) return this.#client.refresh()
    if (leader.topicId !== this.#topicId) this.#begin(leader.topicId)
    const code = await this.step(leader)
    if (code !== ErrorCode.NONE) await this.#client.refresh()
  }

  /** Reads up to the partition's current end. */
  async readAll(): Promise<void> {
    let end = Number.POSITIVE_INFINITY
    while (this.position < end) {
      const leader = await this.#client.findLeader(this.topic, this.partition, () => true)
      if (leader!.topicId !== this.#topicId) this.#begin(leader!.topicId)
      const code = await attempt(() => (end === Number.POSITIVE_INFINITY ? this.latest(leader!) : this.fetch(leader!)))
      if (code === ErrorCode.NONE) end = this.#knownEnd
      else await this.#client.refresh()
      if (code !== ErrorCode.NONE) await this.#client.sleep(100)
    }
  }

  /** Sends Fetch, or sometimes ListOffsets. Returns the error code, or undefined if no response arrived. */
  async step(leader: Leader): Promise<ErrorCode | undefined> {
    return attempt(() => (this.#client.random.below(8) === 0 ? this.latest(leader) : this.fetch(leader)))
  }

  async fetch(leader: Leader): Promise<ErrorCode> {
    const { address, topicId, epoch } = leader
    const { topic, partition, position } = this
    const wanted = { partition, fetchOffset: position, currentLeaderEpoch: epoch, partitionMaxBytes: MAX_BYTES }
    const body = {
      maxWaitMs: 500,
      minBytes: 1,
      isolationLevel: this.#isolationLevel,
      rackId: this.#options.rackId ?? '',
      topics: [{ topic, topicId, partitions: [wanted] }],
      forgottenTopicsData: [],
    }
    const nearby = this.#nearby
    this.#nearby = undefined
    const { errorCode, responses } = await this.#client.request(nearby ?? address, API_KEY.FETCH, body)
    const answer = responses[0]?.partitions[0]
    const code = (errorCode || (answer?.errorCode ?? ErrorCode.NONE)) as ErrorCode
    // OFFSET_OUT_OF_RANGE is expected when reading from a follower, because the follower may not have replicated this
    // offset yet.
    if (code === ErrorCode.OFFSET_OUT_OF_RANGE && nearby !== undefined) return code
    if (code === ErrorCode.OFFSET_OUT_OF_RANGE && this.#options.onReset) return this.#reset(leader)
    this.#checkResult(code, 'a fetch')
    if (code !== ErrorCode.NONE) return code
    if (answer?.records) this.#readBatches(answer.records, answer)
    this.#nearby = this.#next(nearby, answer)
    return code
  }

  #next(nearby: HostPort | undefined, answer: Answer | undefined): HostPort | undefined {
    const preferred = answer?.preferredReadReplica ?? -1
    if (preferred >= 0) return this.#client.broker(preferred)
    return nearby !== undefined && this.#client.random.below(NEARBY_FETCHES) > 0 ? nearby : undefined
  }

  /** Continues at the start of the log, as with auto.offset.reset=earliest. */
  async #reset(leader: Leader): Promise<ErrorCode> {
    const [code, start] = await this.#listOffset(leader, EARLIEST)
    if (code !== ErrorCode.NONE) return code
    const history = this.#history.of(this.#topicId, this.topic, this.partition)
    if (start > this.position) this.#options.onReset!(history, this.position, start)
    this.position = Math.max(this.position, start)
    return ErrorCode.NONE
  }

  async #listOffset({ address, epoch }: Leader, timestamp: number): Promise<[code: ErrorCode, offset: number]> {
    const wanted = { partitionIndex: this.partition, currentLeaderEpoch: epoch, timestamp: BigInt(timestamp) }
    const body = {
      replicaId: -1,
      isolationLevel: this.#isolationLevel,
      topics: [{ name: this.topic, partitions: [wanted] }],
    }
    const { topics } = await this.#client.request(address, API_KEY.LIST_OFFSETS, body)
    const { errorCode, offset } = topics[0]!.partitions[0]!
    this.#checkResult(errorCode as ErrorCode, 'ListOffsets')
    return [errorCode as ErrorCode, offset]
  }

  /**
   * Asks the leader for the partition's end offset with ListOffsets, and checks that the offset has not decreased.
   * Returns the response's error code.
   */
  async latest(leader: Leader): Promise<ErrorCode> {
    const { address, epoch } = leader
    const endBefore = Math.max(this.#knownEnd, this.position)
    const [errorCode, offset] = await this.#listOffset(leader, LATEST)
    if (errorCode !== ErrorCode.NONE) return errorCode
    // On a topic with retention (`onReset` is set), the last stable offset (LSO) can decrease, as in Apache Kafka. If
    // retention deletes the records of an open transaction, the leader's LSO jumps past them. A new leader that still
    // has those records then reports a lower LSO.
    const mayDecrease = this.#isolationLevel === READ_COMMITTED && this.#options.onReset !== undefined
    must(
      offset >= endBefore || mayDecrease,
      'the end offset decreased',
      () =>
        `${this.topic}-${this.partition}: the end offset is ${offset} on ${address.host} (epoch ${epoch}), but was ${endBefore} before`,
    )
    this.#knownEnd = offset
    return ErrorCode.NONE
  }

  #begin(topicId: string): void {
    this.#topicId = topicId
    this.position = this.#options.position ?? 0
    this.#knownEnd = 0
  }

  #readBatches(records: Buffer, { highWatermark, lastStableOffset, abortedTransactions }: Answer): void {
    const { onCommitted } = this.#options
    const history = this.#history.of(this.#topicId, this.topic, this.partition)
    const end = onCommitted === undefined ? highWatermark : Math.min(highWatermark, lastStableOffset)
    const aborted = new AbortedTransactions(abortedTransactions)
    for (const batch of batches(records)) {
      batch.ensureValid()
      const isCommitted = !aborted.has(batch) && !batch.isControl
      if (batch.lastOffset < this.position) continue
      must(
        batch.lastOffset < end,
        'a consumer read above the high watermark',
        () =>
          `${history.name}: offset ${batch.lastOffset} was returned with a high watermark of ${highWatermark} and a ` +
          `last stable offset of ${lastStableOffset}`,
      )
      this.epoch = batch.partitionLeaderEpoch
      for (const { offset, value } of readRecords(batch)) {
        const text = value?.toString() ?? ''
        if (this.#readRecord(history, offset, text) && isCommitted) onCommitted?.(offset, text)
      }
      if (this.#options.onReset) this.position = Math.max(this.position, batch.nextOffset)
    }
  }

  /** Checks a record and advances the consumer's position. Returns false for a record before that position. */
  #readRecord(history: PartitionHistory, offset: number, value: string): boolean {
    if (offset < this.position) return false
    must(
      offset === this.position || this.#options.onReset !== undefined,
      'a gap between offsets',
      () => `${history.name}: offset ${offset} follows ${this.position - 1}`,
    )
    history.addRead(offset, value)
    this.position = offset + 1
    return true
  }

  #checkResult(code: ErrorCode, what: string): void {
    must(
      code === ErrorCode.NONE || RETRIABLE.includes(code),
      'unexpected error for a consumer',
      () =>
        `${this.#client.name}: ${what} of ${this.topic}-${this.partition} at ${this.position} returns ${errorName(code)}`,
    )
  }
}
