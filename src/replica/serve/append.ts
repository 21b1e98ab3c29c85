import { ErrorCode, errorMessage } from '../../../protocol/errors.ts'
import { RecordLimitError } from '../../../protocol/records/failures.ts'
import { REQUEST_LIMITS } from '../../../protocol/request-limits.ts'
import { ZERO_UUID } from '../../../protocol/wire/uuid.ts'
import type { Offset } from '../../base/brand.ts'
import { pushed } from '../../base/short-lists.ts'
import { release } from '../../base/slabs.ts'
import { type Mark, takeMark } from '../../log/changes.ts'
import { type CheckedRecords, RecordValidationError } from '../../log/operations/append/record-checks.ts'
import { type CheckRunner, checkAtOnce } from '../../log/operations/append/validator.ts'
import { writerOf } from '../../log/shared/space/volume.ts'
import { REMOTE_METADATA_TOPIC } from '../../metadata/topic-names.ts'
import { errorCodeOf } from '../error-code.ts'
import type { Partition, WriteWaiter } from '../partition.ts'
import type { ReplicaManager } from '../replica-manager.ts'
import type { AppendRequest, ProduceEntry, ProduceResult } from '../types.ts'
import { MAY_OVERTAKE } from './first-batch-guard.ts'
import { RequestWork, UnfinishedCheck } from './large-appends.ts'
import { PartitionWait } from './partition-wait.ts'
import { checkRecords, isUnreadable } from './produce-check.ts'

/** First Produce version whose errors name the current leader (KIP-951). */
const LEADER_SINCE = 10
/** The `acks` value with which a producer asks the broker to wait for all in-sync replicas. */
const ACKS_ALL = -1

/**
 * Appends records to partitions that this broker leads, and resolves with one result per entry, in order. Each entry
 * succeeds or fails independently. With acks=0 or acks=1 the promise resolves when the records are written to the
 * leader's log file. With acks=-1 the promise resolves when the records are below the high watermark, or when the
 * timeout expires. Invalid input produces error codes in the results, and never rejects the promise.
 */
export function append(manager: ReplicaManager, request: AppendRequest): Promise<ProduceResult[]> {
  const { entries } = request
  if (request.origin === 'client' && entries.some(({ records }) => isUnreadable(records))) {
    return failAll(entries, ErrorCode.CORRUPT_MESSAGE)
  }
  const operation = new ProduceOperation(manager, request)
  for (let position = 0; position < entries.length; position++) operation.append(entries[position]!, position)
  return operation.finish()
}

export function failAll(entries: readonly ProduceEntry[], code: ErrorCode): Promise<ProduceResult[]> {
  return Promise.resolve(entries.map((entry) => resultOf(entry, code, errorMessage(code))))
}

function resultOf(entry: ProduceEntry, errorCode: ErrorCode, message: string | null = null): ProduceResult {
  return {
    topic: entry.topic,
    topicId: entry.topicId,
    partition: entry.partition,
    errorCode,
    baseOffset: -1,
    logAppendTimeMs: -1,
    logStartOffset: -1,
    recordErrors: [],
    errorMessage: message,
  }
}

/** A batch above max.message.bytes is refused for its size, whatever the disk has left. */
function hasRoom({ log, config }: Partition, { records }: ProduceEntry, origin: AppendRequest['origin']): boolean {
  const bytes = Math.min(records.length, config['max.message.bytes'])
  // A full disk must still take the records that let uploaded segments leave it.
  return (
    log.volume?.admits(origin === 'client' && log.topic !== REMOTE_METADATA_TOPIC ? 'producer' : 'internal', bytes) ??
    true
  )
}

const diskFull = ({ leader }: Partition): string =>
  `The disk of broker ${leader} is full. Writes resume when topics or records are deleted, or the volume is enlarged.`

/** As in Apache Kafka, a partition that fails with one of these errors reports no log start offset in the response. */
const WITHOUT_LOG_START: ReadonlySet<number> = new Set([
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.MESSAGE_TOO_LARGE,
  ErrorCode.RECORD_LIST_TOO_LARGE,
  ErrorCode.CORRUPT_MESSAGE,
  ErrorCode.KAFKA_STORAGE_ERROR,
])

/**
 * Describes records of a Produce request that have been appended to one partition, but not yet acknowledged to the
 * client.
 */
interface Appended {
  readonly partition: Partition
  readonly lastOffset: Offset
  readonly mark: Mark
  readonly result: ProduceResult
}

/**
 * Carries out one Produce request: appends the records, waits until they are written, and resolves with the results.
 * With acks=-1, the operation also waits until the records are replicated.
 */
export class ProduceOperation implements WriteWaiter {
  readonly #manager: ReplicaManager
  readonly #request: AppendRequest
  readonly #results: ProduceResult[] = []
  #appended: Appended[] = []
  /** How many log writes and large-batch validations this request is still waiting for. */
  #unwritten = 0
  readonly #work = new RequestWork()
  #listedErrors = 0
  /** What the response waits for, besides the followers. */
  #hold: Promise<void> | undefined
  #resolve: ((results: ProduceResult[] | Promise<ProduceResult[]>) => void) | undefined

  constructor(manager: ReplicaManager, request: AppendRequest) {
    this.#manager = manager
    this.#request = request
    this.#work.onLaterWork = request.onLaterWork
  }

  append(entry: ProduceEntry, position: number): void {
    const { largeAppends } = this.#manager
    const busy = largeAppends.isEmpty ? undefined : this.#manager.find(entry)
    if (busy !== undefined && typeof busy !== 'number' && largeAppends.has(busy)) {
      this.#appendLater(busy, entry, position)
      return
    }
    // This batch must not overtake one that the stop has refused.
    if (this.#request.origin === 'client' && largeAppends.refuses(this.#request.acks)) {
      this.#setResult(resultOf(entry, ErrorCode.NOT_LEADER_OR_FOLLOWER), entry, position)
      return
    }
    const result = this.#tryAppend(entry, this.#checkNow)
    if (result instanceof UnfinishedCheck)
      this.#appendLater(this.#manager.find(entry) as Partition, entry, position, result)
    else this.#setResult(result, entry, position)
  }

  /** Validates and appends one partition's records synchronously. Returns the error code, or NONE on success. */
  appendAtOnce(entry: ProduceEntry, position: number): ErrorCode {
    const result = this.#tryAppend(entry, checkAtOnce) as ProduceResult
    this.#setResult(result, entry, position)
    return result.errorCode
  }

  readonly #checkNow: CheckRunner = (records) => this.#manager.largeAppends.checkNow(records, this.#work)

  /** Rejects one partition's records without appending them, and stores the error as that partition's result. */
  refuse(entry: ProduceEntry, position: number, code: ErrorCode, message: string | null): void {
    const result = resultOf(entry, code, message)
    if (code === ErrorCode.NOT_LEADER_OR_FOLLOWER) this.#addCurrentLeader(result)
    this.#setResult(result, entry, position)
  }

  /**
   * Queues an append, which runs once its records have been validated and all earlier appends to the partition have
   * finished.
   */
  #appendLater(partition: Partition, entry: ProduceEntry, position: number, first?: UnfinishedCheck): void {
    this.#unwritten += 1
    this.#manager.largeAppends.add(partition, this.#request.acks, async () => {
      const result = first ?? this.#refuseIfTooLate(partition, entry) ?? this.#tryAppend(entry, this.#checkNow)
      const final = result instanceof UnfinishedCheck ? await this.#finishCheck(partition, entry, result) : result
      this.#setResult(final, entry, position)
      this.written()
    })
  }

  async #finishCheck(partition: Partition, entry: ProduceEntry, check: UnfinishedCheck): Promise<ProduceResult> {
    let checked: CheckedRecords
    try {
      checked = await this.#manager.largeAppends.finish(check, this.#work)
    } catch (error) {
      return this.#fail(entry, errorCodeOf(error), partition, error)
    }
    // The client has paid for a new producer id at the first attempt.
    const result = this.#refuseIfTooLate(partition, entry) ?? this.#tryAppend(entry, () => checked, null)
    if (checked.rewritten !== undefined) release(checked.rewritten)
    return result as ProduceResult
  }

  /**
   * A topic that is created again has other configs, and a queue of its own, in which later batches may have overtaken
   * this one.
   */
  #refuseIfTooLate(partition: Partition, entry: ProduceEntry): ProduceResult | undefined {
    if (this.#manager.largeAppends.refuses(this.#request.acks)) return resultOf(entry, ErrorCode.NOT_LEADER_OR_FOLLOWER)
    const current = this.#manager.find(entry)
    if (current === partition || typeof current === 'number') return undefined
    const isOtherTopic = entry.topicId !== ZERO_UUID && entry.topicId !== current.topicId
    return this.#fail(entry, isOtherTopic ? ErrorCode.UNKNOWN_TOPIC_ID : ErrorCode.NOT_LEADER_OR_FOLLOWER)
  }

  #setResult(result: ProduceResult, entry: ProduceEntry, position: number): void {
    this.#results[position] = result
    if (result.errorCode === ErrorCode.NONE) return
    const { connection } = this.#request
    if (connection !== undefined) result.errorCode = this.#manager.refuseBatch(connection, entry, result.errorCode)
    const partition = this.#manager.find(entry)
    const topic = typeof partition === 'number' ? undefined : partition.topic
    this.#manager.clientTraffic.refused(topic, result.errorCode, entry.records.length)
    if (result.errorCode === ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER && typeof partition !== 'number')
      this.#confirmOutOfOrder(partition, entry, position)
  }

  /** A former leader lacks what its successor has acknowledged, and this error would make a client store batches twice. */
  #confirmOutOfOrder(partition: Partition, entry: ProduceEntry, position: number): void {
    const confirmation = this.#manager.leadership?.confirm(partition)
    if (confirmation === undefined) return
    this.#unwritten += 1
    void confirmation.then((isLeader) => {
      if (!isLeader) this.#results[position] = this.#fail(entry, ErrorCode.NOT_LEADER_OR_FOLLOWER)
      this.written()
    })
  }

  /** Resolves with the results of all entries; call it after the last `append`. */
  finish(): Promise<ProduceResult[]> {
    if (this.#appended.length === 0 && this.#unwritten === 0) return Promise.resolve(this.#results)
    return new Promise((resolve) => {
      this.#resolve = resolve
      if (this.#unwritten === 0) this.#afterWrite()
    })
  }

  #tryAppend(
    entry: ProduceEntry,
    runCheck: CheckRunner,
    spender = this.#request.client ?? null,
  ): ProduceResult | UnfinishedCheck {
    const { acks, origin, apiVersion } = this.#request
    const malformed = origin === 'client' ? checkRecords(entry.records, apiVersion) : ErrorCode.NONE
    if (malformed !== ErrorCode.NONE) return resultOf(entry, malformed)
    if (acks !== ACKS_ALL && acks !== 0 && acks !== 1) return resultOf(entry, ErrorCode.INVALID_REQUIRED_ACKS)
    const partition = this.#manager.find(entry)
    if (typeof partition === 'number') return this.#fail(entry, partition)
    // If the request has a topic id, that id must match the partition's topic id. A request without an id refers to
    // whichever topic currently has the requested name.
    if (entry.topicId !== ZERO_UUID && entry.topicId !== partition.topicId) {
      return this.#fail(entry, ErrorCode.UNKNOWN_TOPIC_ID, partition)
    }
    const unfit = partition.check(-1, true)
    if (unfit !== ErrorCode.NONE) return this.#fail(entry, unfit, partition)
    if (acks === ACKS_ALL && !partition.hasEnoughInSync) {
      return this.#fail(entry, ErrorCode.NOT_ENOUGH_REPLICAS, partition)
    }
    if (entry.expectedOffset !== undefined && entry.expectedOffset !== partition.log.logEndOffset) {
      return this.#fail(entry, ErrorCode.OFFSET_OUT_OF_RANGE, partition)
    }
    if (!hasRoom(partition, entry, origin)) return resultOf(entry, ErrorCode.KAFKA_STORAGE_ERROR, diskFull(partition))
    try {
      const refusal = spender ? this.#manager.producerBudget.refusalOf(partition, entry.records, spender) : undefined
      if (refusal !== undefined) return resultOf(entry, ErrorCode.THROTTLING_QUOTA_EXCEEDED, refusal)
      return this.#appendInOrder(partition, entry, runCheck)
    } catch (error) {
      if (error instanceof UnfinishedCheck) return error
      return this.#fail(entry, errorCodeOf(error), partition, error)
    }
  }

  /** The refusal is not OUT_OF_ORDER_SEQUENCE_NUMBER, which ends a transaction or a producer of librdkafka. */
  #appendInOrder(partition: Partition, entry: ProduceEntry, runCheck: CheckRunner): ProduceResult {
    const { connection, client } = this.#request
    const verdict = connection && this.#manager.firstBatchGuard.judge(connection, entry, partition)
    if (verdict?.mayOvertake)
      return { ...this.#fail(entry, ErrorCode.NOT_LEADER_OR_FOLLOWER), errorMessage: MAY_OVERTAKE }
    const result = this.#appendTo(partition, entry, runCheck)
    verdict?.stored(client?.clientId ?? '')
    if (connection !== undefined) this.#manager.recentRefusals.stored(connection, partition)
    return result
  }

  #appendTo(partition: Partition, entry: ProduceEntry, runCheck: CheckRunner): ProduceResult {
    const { origin, apiVersion } = this.#request
    const info = partition.log.appendAsLeader(entry.records, {
      leaderEpoch: partition.leaderEpoch,
      origin,
      version: origin === 'client' ? apiVersion : undefined,
      nowMs: this.#manager.clock.wallMs(),
      runCheck,
      verification: entry.verification,
      transactionVersion: this.#request.transactionVersion,
    })
    const result = resultOf(entry, ErrorCode.NONE)
    result.baseOffset = info.firstOffset
    result.logAppendTimeMs = info.logAppendTimeMs
    result.logStartOffset = info.logStartOffset
    // Nothing was appended. This happens if a Produce request of v0 to v2 contains only a truncated message.
    if (info.firstOffset < 0) return result
    this.#manager.onAppend?.(partition, entry.records, info)
    this.#request.onAppend?.(partition, entry.records, info)
    const messages = info.lastOffset - info.firstOffset + 1
    this.#manager.clientTraffic.appended(partition.topic, messages, entry.records.length)
    this.#appended = pushed(this.#appended, { partition, lastOffset: info.lastOffset, mark: takeMark(), result })
    if (info.lastOffset >= partition.ackableEnd) {
      this.#unwritten += 1
      partition.whenWritten(this)
      this.#manager.writer.add(partition, info.sizeBytes)
    }
    this.#pace(partition, info.sizeBytes)
    return result
  }

  /** Holds the connection's next Produce request if the volume is behind. That one waits unread, and takes no memory. */
  #pace(partition: Partition, bytes: number): void {
    const { connection, client } = this.#request
    const pacer = partition.log.volume?.writeBack?.pacer
    if (!pacer?.isBehind || connection === undefined || writerOf(partition.topic) === 'internal') return
    const name = `client ${client?.clientId} at ${client?.host}`
    const isWanted = () => partition.isLeader && connection.isOpen !== false
    const hold = pacer.charge({ key: connection, name, isWanted }, bytes)
    if (hold === undefined) return
    connection.holdProduce?.(hold)
    // Only a late response slows a client that connects anew for each request, or has no socket.
    if (pacer.isOverrun) this.#hold = hold
  }

  #fail(entry: ProduceEntry, code: ErrorCode, partition?: Partition, error?: unknown): ProduceResult {
    const result = resultOf(entry, code)
    if (partition !== undefined && !WITHOUT_LOG_START.has(code)) result.logStartOffset = partition.log.logStartOffset
    if (code === ErrorCode.NOT_LEADER_OR_FOLLOWER) this.#addCurrentLeader(result)
    if (error instanceof RecordValidationError) {
      // Cap the total number of record errors in the response, but always report at least one for each rejected batch.
      result.recordErrors = error.recordErrors.slice(0, Math.max(REQUEST_LIMITS.recordErrors - this.#listedErrors, 1))
      this.#listedErrors += result.recordErrors.length
    }
    if (error instanceof RecordValidationError || error instanceof RecordLimitError) result.errorMessage = error.message
    return result
  }

  #addCurrentLeader(result: ProduceResult): void {
    if (this.#request.apiVersion < LEADER_SINCE) return
    const leader = this.#manager.currentLeader(result)
    if (leader !== undefined) result.currentLeader = leader
  }

  written(): void {
    this.#unwritten -= 1
    if (this.#unwritten === 0 && this.#resolve !== undefined) this.#afterWrite()
  }

  failed(partition: Partition): void {
    const code = partition.state === 'deleted' ? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION : ErrorCode.KAFKA_STORAGE_ERROR
    this.#appended = this.#appended.filter((appended) => {
      if (appended.partition !== partition) return true
      markLost(appended.result, code)
      return false
    })
    this.written()
  }

  #afterWrite(): void {
    const { acks, timeoutMs } = this.#request
    const waiting = acks === ACKS_ALL ? this.#appended : []
    const wait = new PartitionWait(
      waiting,
      (appended) => this.#isReplicated(appended),
      () => this.#respond(),
    )
    wait.start(this.#manager.produces, timeoutMs)
    // Freed memory starts other requests, which must not append in the middle of this write.
    if (wait.isWaiting || this.#hold) void Promise.resolve().then(this.#request.onWaiting)
  }

  #respond(): void {
    const { connection } = this.#request
    // A batch that was not replicated may be truncated while its error waits behind other responses.
    for (const { partition, result } of this.#appended)
      if (connection !== undefined && result.errorCode !== ErrorCode.NONE)
        this.#manager.recentRefusals.refused(connection, partition, result.errorCode)
    this.#resolve!(this.#hold?.then(() => this.#results) ?? this.#results)
  }

  /**
   * Returns whether the wait for replication is over. It is over when the records are below the high watermark, or when
   * this broker no longer leads the partition.
   */
  #isReplicated({ partition, lastOffset, mark, result }: Appended): boolean {
    let code = partition.check(-1, true)
    // The leadership may have gone and come back while the request waited for a write. The offsets may then hold
    // other records.
    if (code === ErrorCode.NONE && partition.log.wasCutSince(mark)) code = ErrorCode.NOT_LEADER_OR_FOLLOWER
    if (code === ErrorCode.NONE && partition.log.damage.wasGivenUpSince(mark, result.baseOffset, lastOffset)) {
      markLost(result, ErrorCode.KAFKA_STORAGE_ERROR)
    } else if (code === ErrorCode.NONE) {
      if (partition.highWatermark <= lastOffset) return false
      const { maximalIsr } = partition.leaderState!
      if (maximalIsr.length < partition.effectiveMinIsr) result.errorCode = ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND
    } else {
      result.errorCode = code
      if (code === ErrorCode.NOT_LEADER_OR_FOLLOWER) this.#addCurrentLeader(result)
    }
    return true
  }
}

/**
 * Changes a successful result into an error, and resets the result's offsets to -1. Called when the records were
 * appended, but writing them to the log's file has failed.
 */
function markLost(result: ProduceResult, code: ErrorCode): void {
  result.errorCode = code
  result.baseOffset = -1
  result.logAppendTimeMs = -1
  result.logStartOffset = -1
}
