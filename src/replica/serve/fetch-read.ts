import { ErrorCode } from '../../../protocol/errors.ts'
import type { ConversionBudget } from '../../../protocol/records/convert.ts'
import { REQUEST_LIMITS } from '../../../protocol/request-limits.ts'
import { ZERO_UUID } from '../../../protocol/wire/uuid.ts'
import type { Offset } from '../../base/brand.ts'
import { buffersOf, bytesOf, type FileRange, isFileRange } from '../../base/chunks.ts'
import { giveBack } from '../../base/slabs.ts'
import { takeMark } from '../../log/changes.ts'
import type { FetchSlice } from '../../log/operations/read/log-read.ts'
import type { EpochEnd } from '../../log/state/side-files/leader-epochs.ts'
import { isCompacted } from '../../log/topic-config.ts'
import { errorCodeOf } from '../error-code.ts'
import type { Partition, ReadOffsets } from '../partition.ts'
import type { ReplicaManager } from '../replica-manager.ts'
import { type FetchPartition, type FetchPartitionResult, type FetchRequest, HALF_COPIED } from '../types.ts'
import { readPastEmpty } from './empty-batches.ts'
import { downConvertResult } from './fetch-convert.ts'
import { type Allowance, MIN_OLD_FETCH_BYTES, RATION_BYTES } from './fetch-memory.ts'
import {
  divergenceAtStart,
  endsInGap,
  hasExaminedCopy,
  lacksLogStart,
  mayMissDeletions,
  missesDeletions,
  noteEmptyFollower,
} from './missed-deletions.ts'
import { NO_PREFERENCE, preferredReadReplica, REPLICA_SELECTOR } from './preferred-replica.ts'

/** The Fetch version that introduced each feature. */
const SINCE = {
  /** From this Fetch version on, the first batch is returned whole, even if it exceeds the size limits. */
  wholeBatch: 3,
  /** From this Fetch version on, clients understand KAFKA_STORAGE_ERROR. */
  storageError: 6,
  /**
   * From this Fetch version on, batches are sent as they are stored. For older versions, batches are converted to an
   * older message format.
   */
  storedBytes: 4,
  /** From this Fetch version on, consumers may read from followers (KIP-392). */
  anyReplica: 11,
  /** From this Fetch version on, errors name the current leader (KIP-951). */
  currentLeader: 16,
} as const

export const READ_COMMITTED = 1
/** Topics that allow larger batches rarely have them. */
const MAX_EXPECTED_BYTES = 4 * 1024 * 1024

type Slice = FetchSlice<Buffer | FileRange>

const UNKNOWN_ERRORS: readonly ErrorCode[] = [ErrorCode.UNKNOWN_TOPIC_ID, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION]

/** The result of one attempt to read all the partitions in a Fetch request. */
export interface ReadOutcome {
  results: FetchPartitionResult[]
  /** Total size of the records. */
  bytes: number
  /**
   * True if a result has an error, a diverging epoch or a preferred replica. The response is then sent without waiting
   * for more records.
   */
  isUrgent: boolean
  /**
   * The partitions that a consumer asks for and that do not exist. As in Apache Kafka, their errors wait for the other
   * partitions, so that the consumer does not ask in a tight loop.
   */
  unknown: Set<FetchPartition> | undefined
  /** True if there were records to read, and memory for RATION_BYTES at most. */
  isRationed: boolean
  /**
   * Remembers how many bytes were read from disk for each partition, so that a waiting fetch can check min_bytes
   * without repeating the read. `upTo` is the offset up to which the client was allowed to read, such as the high
   * watermark.
   */
  fromDisk: Map<FetchPartition, { bytes: number; upTo: Offset }> | undefined
}

/** Returns whether the replication quota delays this fetch. Only followers outside the ISR are throttled. */
export const isThrottled = (manager: ReplicaManager, partition: Partition, request: FetchRequest): boolean =>
  isFollower(request) && manager.traffic.leaderQuota.throttles(partition, request.replicaId)

/** A reader that never waits for new records, such as a repair or a tool, takes an empty response for the end. */
const takesEmptyForEnd = ({ maxWaitMs, minBytes }: FetchRequest): boolean => maxWaitMs === 0 && minBytes === 0

export const isFollower = (request: FetchRequest): boolean => request.replicaId >= 0

/**
 * Returns whether the request must be served by the partition's leader. That is the case for requests from followers,
 * and from consumers below Fetch v11.
 */
export const leaderOnly = (request: FetchRequest): boolean =>
  isFollower(request) || request.apiVersion < SINCE.anyReplica

/** Returns the rack in which to look for a replica that the consumer should read from (KIP-392), or ''. */
export function consumerRack({ config }: ReplicaManager, request: FetchRequest): string {
  const isOn = config['replica.selector.class'] === REPLICA_SELECTOR.RACK_AWARE
  return isOn && !leaderOnly(request) ? (request.rackId ?? '') : ''
}

/** Returns whether the fetch session has already sent the partition's current offsets. */
export const isKnown = (asked: FetchPartition, partition: Partition): boolean =>
  asked.sentHighWatermark === partition.highWatermark && asked.sentLogStartOffset === partition.log.logStartOffset

/**
 * Returns the offset up to which the client may read. A follower may read all records that have been written to the
 * log's files. A consumer may read up to the high watermark, or up to the last stable offset with read_committed.
 */
export function readBound(partition: Partition, request: FetchRequest): Offset {
  if (isFollower(request) || request.isRepair) return partition.ackableEnd
  return request.isolationLevel === READ_COMMITTED ? partition.lastStableOffset : partition.highWatermark
}

/**
 * Uses the fetch's `lastFetchedEpoch` to find where the fetcher's log diverges from this broker's log. Returns
 * undefined if no divergence is found. Returns 'out of range' if the logs cannot be compared: the epoch is newer than
 * any in this log, or the fetch offset is below the log start offset.
 */
export function divergence(
  partition: Pick<Partition, 'log'>,
  asked: Pick<FetchPartition, 'fetchOffset' | 'lastFetchedEpoch'>,
): { epoch: number; endOffset: number } | 'out of range' | undefined {
  if (asked.lastFetchedEpoch < 0) return undefined
  const end = partition.log.endOffsetForEpoch(asked.lastFetchedEpoch)
  if (end.epoch < 0 || end.endOffset < 0) return 'out of range'
  if (asked.fetchOffset < partition.log.logStartOffset) return 'out of range'
  const agrees = end.epoch >= asked.lastFetchedEpoch && end.endOffset >= asked.fetchOffset
  return agrees ? undefined : { epoch: end.epoch, endOffset: end.endOffset }
}

/** Like `divergence`, but compares the leader's epochs with its batches before a log is truncated because of them. */
function checkedDivergence(partition: Partition, asked: FetchPartition): EpochEnd | ErrorCode | undefined {
  const found = divergence(partition, asked)
  try {
    // The fetcher asks again soon, as it does a leader that is not ready.
    if (typeof found === 'object' && partition.log.repair.checkEpochsAt(found.endOffset))
      return ErrorCode.NOT_LEADER_OR_FOLLOWER
  } catch (error) {
    return errorCodeOf(error)
  }
  return found === 'out of range' ? ErrorCode.OFFSET_OUT_OF_RANGE : found
}

/** Called as soon as the read of `asked[place]` has begun, unless the partition or its fetch offset is refused. */
type OnAccepted = (place: number, partition: Partition) => void

/**
 * Reads all partitions in order, within the size limits of the request. Returns a promise only if a log has to read
 * from disk.
 */
export function readAll(
  manager: ReplicaManager,
  request: FetchRequest,
  asked: readonly FetchPartition[],
  onAccepted?: OnAccepted,
): ReadOutcome | Promise<ReadOutcome> {
  return new ReadPass(manager, request, asked, onAccepted).run()
}

class ReadPass {
  readonly #manager: ReplicaManager
  readonly #request: FetchRequest
  readonly #asked: readonly FetchPartition[]
  readonly #onAccepted: OnAccepted | undefined
  readonly #rackId: string
  readonly #outcome: ReadOutcome = {
    results: [],
    bytes: 0,
    isUrgent: false,
    unknown: undefined,
    isRationed: false,
    fromDisk: undefined,
  }
  #remaining: number
  /** Cut-off batches use up room although they are not sent. Later partitions would read the disk for it in vain. */
  #leftOutBytes = 0
  /** Whether a batch was read from the disk that the memory had no room for. The next ones would fare no better. */
  #isFull = false
  /** What tiered storage loads for a later Fetch. One Fetch begins no more downloads than it has room for. */
  #downloadingBytes = 0
  /**
   * Whether the next read must return its first batch whole, even if the batch exceeds the size limits. It is true
   * until some partition has returned records.
   */
  #minOneBatch: boolean
  readonly #conversion: ConversionBudget = { bytes: REQUEST_LIMITS.convertedBytes }
  /** How many bytes this request has reserved in the broker's `fetchMemory` for its reads from disk. */
  #takenBytes = 0
  #remoteDeadlineMs: number | undefined
  /** Decided at the first partition that has records to read. */
  #allowance: Allowance | undefined

  constructor(
    manager: ReplicaManager,
    request: FetchRequest,
    asked: readonly FetchPartition[],
    onAccepted?: OnAccepted,
  ) {
    this.#manager = manager
    this.#request = request
    this.#asked = asked
    this.#onAccepted = onAccepted
    this.#rackId = consumerRack(manager, request)
    this.#remaining = Math.max(0, request.maxBytes)
    this.#minOneBatch = request.apiVersion >= SINCE.wholeBatch
  }

  /** Reads the records of all requested partitions. */
  run(): ReadOutcome | Promise<ReadOutcome> {
    const outcome = this.#from(0)
    if (!(outcome instanceof Promise)) return outcome
    const releaseRecords = (error: unknown): never => {
      for (const { records } of this.#outcome.results) giveBack(records)
      throw error
    }
    // Release the memory that was reserved for the disk reads. From now on, the records count against the broker's
    // memory limit as part of an unsent response.
    return outcome
      .catch(releaseRecords)
      .finally(() => this.#manager.fetchMemory.release(this.#takenBytes, isFollower(this.#request)))
  }

  #from(first: number): ReadOutcome | Promise<ReadOutcome> {
    for (let place = first; place < this.#asked.length; place++) {
      const read = this.#read(place)
      if (read instanceof Promise) {
        return read.then((result) => {
          if (result !== undefined) this.#take(result, this.#asked[place]!)
          return this.#from(place + 1)
        })
      }
      if (read !== undefined) this.#take(read, this.#asked[place]!)
    }
    return this.#outcome
  }

  #take(result: FetchPartitionResult, asked: FetchPartition): void {
    const outcome = this.#outcome
    const bytes = bytesOf(result.records)
    if (bytes > 0) this.#minOneBatch = false
    outcome.bytes += bytes
    this.#remaining = Math.max(0, this.#remaining - bytes)
    if (UNKNOWN_ERRORS.includes(result.errorCode) && !isFollower(this.#request)) {
      outcome.unknown ??= new Set()
      outcome.unknown.add(asked)
    } else if (
      result.errorCode !== ErrorCode.NONE ||
      result.divergingEpoch !== undefined ||
      result.preferredReadReplica >= 0
    ) {
      outcome.isUrgent = true
    }
    const old = this.#request.apiVersion < 4 && bytes > 0
    outcome.results.push(
      old ? downConvertResult(result, this.#asked[outcome.results.length]!, this.#request, this.#conversion) : result,
    )
  }

  /** Reads one partition. Returns undefined if the fetch session has nothing new to send for the partition. */
  #read(place: number): FetchPartitionResult | Promise<FetchPartitionResult | undefined> | undefined {
    const request = this.#request
    const asked = this.#asked[place]!
    const partition = this.#manager.find(asked)
    if (typeof partition === 'number') return this.#refuse(asked, partition)
    if (asked.topicId !== ZERO_UUID && asked.topicId !== partition.topicId) {
      return this.#refuse(asked, ErrorCode.INCONSISTENT_TOPIC_ID)
    }
    const unfit = this.#check(partition, asked)
    if (unfit !== ErrorCode.NONE) return this.#refuse(asked, unfit)
    if (request.apiVersion < SINCE.storedBytes && partition.config['compression.type'] === 'zstd') {
      return this.#refuse(asked, ErrorCode.UNSUPPORTED_COMPRESSION_TYPE)
    }
    const preferred = preferredReadReplica(partition, this.#rackId, asked.fetchOffset, this.#manager.image)
    if (preferred !== NO_PREFERENCE) return { ...emptyResult(asked, partition), preferredReadReplica: preferred }
    const atEnd = this.#resultAtEnd(partition, asked)
    const refusal = atEnd === undefined ? this.#checkOffset(partition, asked) : undefined
    if (refusal !== undefined) return refusal
    // This comes before any answer with a high watermark, which the follower would apply to its last records.
    const isGap = isFollower(request) && endsInGap(partition, request.replicaId, asked)
    if (isGap !== false) {
      return Promise.resolve(isGap).then(
        (is) => (is ? this.#demandCopy(partition, asked, asked.fetchOffset) : this.#read(place)),
        (error: unknown) => this.#refuse(asked, errorCodeOf(error)),
      )
    }
    const read = atEnd ?? this.#readInRange(partition, asked)
    this.#onAccepted?.(place, partition)
    return read
  }

  /** Answers a consumer's full Fetch at the high watermark without a look at the log. */
  #resultAtEnd(partition: Partition, asked: FetchPartition): FetchPartitionResult | undefined {
    const { replicaId, isolationLevel } = this.#request
    if (replicaId !== -1 || asked.sentHighWatermark !== -1 || asked.lastFetchedEpoch >= 0) return undefined
    const offsets = partition.stableOffsets
    if (offsets?.highWatermark !== asked.fetchOffset) return undefined
    const result = emptyResult(asked, offsets)
    if (isolationLevel === READ_COMMITTED) result.abortedTransactions = []
    return result
  }

  /** Returns the result for a fetch offset from which the client cannot go on. */
  #checkOffset(partition: Partition, asked: FetchPartition): FetchPartitionResult | undefined {
    const request = this.#request
    const { logStartOffset, logEndOffset } = partition.log
    if (asked.fetchOffset < logStartOffset) this.#maybeSkipCleared(partition, asked)
    const diverging = checkedDivergence(partition, asked)
    if (typeof diverging === 'number') return this.#refuse(asked, diverging)
    if (diverging !== undefined) return { ...this.#resultOf(partition, asked), divergingEpoch: diverging }
    if (asked.fetchOffset < logStartOffset || asked.fetchOffset > logEndOffset) {
      return this.#refuse(asked, ErrorCode.OFFSET_OUT_OF_RANGE)
    }
    if (isFollower(request) && lacksLogStart(partition, request.replicaId, asked)) {
      return this.#demandCopy(partition, asked, asked.logStartOffset)
    }
    if (isFollower(request)) noteEmptyFollower(partition, request.replicaId, asked)
    if (isFollower(request) && asked.fetchOffset < partition.log.localLogStartOffset)
      return this.#refuse(asked, ErrorCode.OFFSET_MOVED_TO_TIERED_STORAGE)
    return undefined
  }

  #maybeSkipCleared(partition: Partition, asked: FetchPartition): void {
    if (isFollower(this.#request) || this.#request.isRepair || asked.fetchOffset < 0) return
    asked.fetchOffset = Math.max(asked.fetchOffset, this.#manager.clearedOffsetOf?.(partition) ?? 0)
  }

  #readInRange(
    partition: Partition,
    asked: FetchPartition,
  ): FetchPartitionResult | Promise<FetchPartitionResult> | undefined {
    const request = this.#request
    const upTo = readBound(partition, request)
    const hasBytes = asked.fetchOffset < upTo && !isThrottled(this.#manager, partition, request)
    if (!hasBytes && isKnown(asked, partition)) return undefined
    const result = this.#resultOf(partition, asked)
    const committed = request.isolationLevel === READ_COMMITTED && !isFollower(request)
    if (committed) result.abortedTransactions = []
    return hasBytes ? this.#readLog(partition, asked, upTo, committed, result) : result
  }

  #resultOf(partition: Partition, asked: FetchPartition): FetchPartitionResult {
    const result = emptyResult(asked, partition)
    const { compactedTo, config } = partition.log
    const isReplica = isFollower(this.#request) || this.#request.isRepair
    if (compactedTo !== undefined && isReplica && !isCompacted(config)) result.compactedTo = compactedTo
    return result
  }

  #check(partition: Partition, asked: FetchPartition): ErrorCode {
    const request = this.#request
    const code = partition.check(asked.currentLeaderEpoch, leaderOnly(request))
    if (code !== ErrorCode.NONE || !isFollower(request)) return code
    // Refuse a follower that the leader's metadata does not list as a replica. If the follower sent a leader epoch,
    // answer UNKNOWN_LEADER_EPOCH, which tells it that the leader's metadata may be behind.
    if (partition.leaderState?.remote(request.replicaId) === undefined) {
      return asked.currentLeaderEpoch < 0 ? ErrorCode.NOT_LEADER_OR_FOLLOWER : ErrorCode.UNKNOWN_LEADER_EPOCH
    }
    return this.#isFormerIncarnation() ? ErrorCode.NOT_LEADER_OR_FOLLOWER : ErrorCode.NONE
  }

  /**
   * Returns whether the request was sent before the follower's latest restart. The fetch offset of such a request must
   * be ignored, since the follower may have lost records in the restart (KIP-903).
   */
  #isFormerIncarnation(): boolean {
    const { replicaId, replicaEpoch = -1 } = this.#request
    const broker = this.#manager.image.cluster.brokers.get(replicaId)
    return replicaEpoch >= 0 && broker !== undefined && !broker.fenced && replicaEpoch < broker.epoch
  }

  #readLog(
    partition: Partition,
    asked: FetchPartition,
    upTo: Offset,
    committed: boolean,
    result: FetchPartitionResult,
  ): FetchPartitionResult | Promise<FetchPartitionResult> {
    this.#allowance ??= this.#askForMemory()
    const isRemote = asked.fetchOffset < partition.log.localLogStartOffset
    const leftBytes = this.#remaining - this.#leftOutBytes - (isRemote ? this.#downloadingBytes : 0)
    const wantedBytes = Math.min(asked.partitionMaxBytes, leftBytes)
    const maxBytes = Math.max(0, Math.min(wantedBytes, this.#room(isRemote)))
    const minOneBatch = this.#minOneBatch
    if (maxBytes === 0 && !minOneBatch) return result
    const failed = (error: unknown): FetchPartitionResult => {
      const code = errorCodeOf(error)
      // Check the partition again, because its state may have changed during the read. An error such as
      // NOT_LEADER_OR_FOLLOWER explains the failure better than the read error does.
      const unfit = this.#check(partition, asked)
      return this.#refuse(asked, unfit === ErrorCode.NONE ? code : unfit)
    }
    const fill = (slice: Slice): FetchPartitionResult => {
      const replacement = this.#checkDeletions(partition, asked, slice, result)
      if (replacement !== undefined) {
        giveBack(slice.records)
        return replacement
      }
      const blank = slice.firstBatchIncomplete && this.#request.apiVersion >= SINCE.wholeBatch
      if (blank) giveBack(slice.records)
      result.records = blank ? [] : slice.records
      if (this.#request.isRepair && partition.log.damage.isHalfCopied) result.highWatermark = HALF_COPIED
      if (committed) result.abortedTransactions = blank ? null : (slice.abortedTransactions ?? [])
      return result
    }
    try {
      const enoughBytes = this.#request.minBytes - this.#outcome.bytes
      const remoteWaitMs = isRemote ? this.#remoteWaitMs() : undefined
      const isReplica = isFollower(this.#request) || this.#request.isRepair === true
      const options = {
        offset: asked.fetchOffset,
        maxBytes,
        enoughBytes,
        upTo,
        minOneBatch,
        isolated: committed,
        remoteWaitMs,
        failsFast: isReplica,
      }
      const needsBytes = this.#request.apiVersion < SINCE.storedBytes || this.#mayMissDeletions(partition, asked)
      const acceptsRange = needsBytes ? undefined : this.#request.acceptsRange
      const read = isReplica
        ? partition.log.readToSend(options, acceptsRange)
        : readPastEmpty(partition.log, options, acceptsRange, this.#request.apiVersion < SINCE.wholeBatch)
      if (!(read instanceof Promise)) return fill(read)
      if (remoteWaitMs === undefined) this.#reserve(this.#expectedBytes(partition, maxBytes))
      const mark = takeMark()
      const arrived = (slice: Slice): FetchPartitionResult => {
        // Tiered storage has its own limit for running reads, and many of them return nothing.
        if (remoteWaitMs !== undefined) this.#reserve(slice.bytes)
        // The log was truncated during the read, so discard the result. The same offsets may now hold different
        // records, replicated from a new leader, and those may not even be committed.
        if (partition.log.wasCutSince(mark)) {
          giveBack(slice.records)
          return this.#refuse(asked, ErrorCode.NOT_LEADER_OR_FOLLOWER)
        }
        if (isRemote) this.#downloadingBytes += slice.leftOutBytes ?? 0
        else this.#leftOutBytes += slice.leftOutBytes ?? 0
        this.#isFull ||= slice.firstBatchIncomplete && maxBytes < wantedBytes && this.#outcome.bytes > 0
        // Remember the size of this read, so that a fetch waiting for min_bytes need not read the disk again. Skip this
        // if max_bytes or low memory cut the read short, since more bytes may be available.
        if (slice.bytes < maxBytes || maxBytes === asked.partitionMaxBytes) {
          this.#outcome.fromDisk ??= new Map()
          this.#outcome.fromDisk.set(asked, { bytes: slice.bytes, upTo })
        }
        return fill(slice)
      }
      return read.then(arrived).catch(failed)
    } catch (error) {
      return failed(error)
    }
  }

  #askForMemory(): Allowance {
    const { consumer } = this.#request
    if (consumer === undefined || takesEmptyForEnd(this.#request)) return 'usual'
    const allowance = this.#manager.fetchMemory.allowanceOf(consumer)
    this.#minOneBatch &&= allowance === 'usual'
    this.#outcome.isUrgent ||= allowance === 'nothing'
    this.#outcome.isRationed = allowance === 'ration'
    return allowance
  }

  /** The size of a consumer's first batch is unknown until it has been read, and may exceed `maxBytes`. */
  #expectedBytes({ config, log }: Partition, maxBytes: number): number {
    if (!this.#minOneBatch || this.#request.consumer === undefined) return maxBytes
    return Math.max(maxBytes, Math.min(config['max.message.bytes'], log.sizeBytes, MAX_EXPECTED_BYTES))
  }

  #reserve(bytes: number): void {
    this.#takenBytes += bytes
    this.#manager.fetchMemory.take(bytes, isFollower(this.#request))
  }

  /** The reads from tiered storage share one wait, which takes the place of the request's. */
  #remoteWaitMs(): number | undefined {
    const { clock, config } = this.#manager
    const { remoteDeadlineMs } = this.#request
    this.#outcome.isUrgent = true
    if (takesEmptyForEnd(this.#request) && remoteDeadlineMs === undefined) return undefined
    this.#remoteDeadlineMs ??= remoteDeadlineMs ?? clock.monotonicMs() + config['remote.fetch.max.wait.ms']
    return this.#outcome.bytes > 0 ? 0 : Math.max(0, this.#remoteDeadlineMs - clock.monotonicMs())
  }

  #mayMissDeletions(partition: Partition, asked: FetchPartition): boolean {
    if (isFollower(this.#request)) return mayMissDeletions(partition, this.#request.replicaId, asked)
    // A half-copied log may have a value and lack its tombstone (ADR 45).
    return partition.log.damage.isHalfCopied && !this.#request.isRepair && asked.fetchOffset < partition.log.purge.to
  }

  /**
   * Checks whether compaction may have removed tombstones or transaction markers before this follower fetched them (ADR
   * 14). If so, returns a result with a diverging epoch, which makes the follower copy the log from scratch. Returns
   * undefined if the records are safe to send.
   */
  #checkDeletions(
    partition: Partition,
    asked: FetchPartition,
    { records }: Slice,
    empty: FetchPartitionResult,
  ): FetchPartitionResult | undefined {
    if (!this.#mayMissDeletions(partition, asked)) return undefined
    // To tell whether the follower has missed tombstones, the leader must inspect the batches in memory. If the read
    // began before that check became necessary, it may have returned file ranges instead. In that case, send nothing
    // and let the follower fetch again.
    if (records.some(isFileRange)) return empty
    if (!missesDeletions(asked, buffersOf(records))) return undefined
    // Clients retry this error, whereas CORRUPT_MESSAGE would end them in the middle of a repair that succeeds.
    if (!isFollower(this.#request)) return this.#refuse(asked, ErrorCode.KAFKA_STORAGE_ERROR)
    return this.#demandCopy(partition, asked, asked.fetchOffset)
  }

  /**
   * While the leader verifies its own log, it answers with an error that all followers retry quietly.
   * @param committed an offset that a compaction or a log start has reached
   */
  #demandCopy(partition: Partition, asked: FetchPartition, committed: Offset): FetchPartitionResult {
    const { damage, repair } = partition.log
    if (damage.isHalfCopied || (repair.holeOffset ?? asked.fetchOffset) < asked.fetchOffset)
      return this.#refuse(asked, ErrorCode.CORRUPT_MESSAGE)
    if (!hasExaminedCopy(partition, this.#request.replicaId, asked))
      return this.#refuse(asked, ErrorCode.NOT_LEADER_OR_FOLLOWER)
    // A restart may have put the high watermark back to 0, which the follower would take for a leader without records.
    const highWatermark = Math.max(partition.highWatermark, committed)
    return { ...this.#resultOf(partition, asked), highWatermark, divergingEpoch: divergenceAtStart(asked) }
  }

  #room(isRemote: boolean): number {
    const heldBytes = this.#outcome.bytes + this.#leftOutBytes
    const takesWholeBatches = this.#request.apiVersion >= SINCE.wholeBatch
    if (this.#allowance === 'nothing' || (this.#isFull && takesWholeBatches)) return 0
    if (this.#allowance === 'ration') return takesWholeBatches && !isRemote ? RATION_BYTES - heldBytes : 0
    const room = this.#manager.fetchMemory.room(isFollower(this.#request), heldBytes)
    return takesWholeBatches ? room : Math.max(room, MIN_OLD_FETCH_BYTES)
  }

  /** Returns the offset from which this replica can serve a repair that it has to refuse at its fetch offset. */
  #nextReadable(asked: FetchPartition): number {
    const partition = this.#manager.find(asked)
    if (typeof partition === 'number') return -1
    return partition.log.damage.at(asked.fetchOffset)?.end ?? partition.log.logStartOffset
  }

  #refuse(asked: FetchPartition, code: ErrorCode): FetchPartitionResult {
    const { apiVersion } = this.#request
    const result = emptyResult(asked, undefined)
    const isUnknownToClient = code === ErrorCode.KAFKA_STORAGE_ERROR && apiVersion < SINCE.storageError
    result.errorCode = isUnknownToClient ? ErrorCode.NOT_LEADER_OR_FOLLOWER : code
    if (this.#request.isRepair) result.logStartOffset = this.#nextReadable(asked)
    if (apiVersion < SINCE.currentLeader) return result
    if (code === ErrorCode.NOT_LEADER_OR_FOLLOWER || code === ErrorCode.FENCED_LEADER_EPOCH) {
      const leader = this.#manager.currentLeader(asked)
      if (leader !== undefined) result.currentLeader = leader
    }
    return result
  }
}

function emptyResult(asked: FetchPartition, offsets: ReadOffsets | undefined): FetchPartitionResult {
  return {
    topic: asked.topic,
    topicId: asked.topicId,
    partition: asked.partition,
    errorCode: ErrorCode.NONE,
    highWatermark: offsets?.highWatermark ?? -1,
    lastStableOffset: offsets?.lastStableOffset ?? -1,
    logStartOffset: offsets?.logStartOffset ?? -1,
    abortedTransactions: null,
    preferredReadReplica: -1,
    records: [],
  }
}
