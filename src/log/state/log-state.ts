import { ErrorCode, ProtocolError } from '../../../protocol/errors.ts'
import { assert } from '../../base/assert.ts'
import { DiskError, unlessFailed } from '../../base/disk.ts'
import { FILE_CHANGES, type LogChanges } from '../changes.ts'
import type { DiskWork } from '../files/disk-work.ts'
import type { LogHome } from '../files/side-file.ts'
import type { Segments } from '../segment/segments.ts'
import type { TruncatedBatches } from '../segment/truncated-batches.ts'
import type { LogEnvironment } from '../shared/environment.ts'
import type { OwnSegments } from '../shared/own-segments.ts'
import type { WriteBack } from '../shared/space/write-back.ts'
import { Tail } from '../shared/tail.ts'
import type { TopicConfig } from '../topic-config.ts'
import { isAmong, type LogDamage } from './damage/log-damage.ts'
import { type Job, JobSlot } from './job-slot.ts'
import type { LoadedLog } from './load/loader.ts'
import type { ProducerState } from './producers/producer-state.ts'
import type { Purge } from './purge.ts'
import type { FirstSegmentMark } from './side-files/first-segment-mark.ts'
import type { LeaderEpochs } from './side-files/leader-epochs.ts'
import type { LogStartMark } from './side-files/log-start-mark.ts'
import type { RemoteRange, RemoteRangeFile } from './side-files/remote-range-file.ts'
import type { SegmentGaps } from './side-files/segment-gaps.ts'
import { TopicIdFile } from './side-files/topic-id-file.ts'
import type { TxnIndexChecksums } from './side-files/txn-index-checksums.ts'
import type { UnsyncedMarks } from './side-files/unsynced-marks.ts'
import { WriteQueue, type WriteWatcher } from './write-queue.ts'

export interface LogStateOptions {
  environment: LogEnvironment
  config: TopicConfig
  highWatermark: number | undefined
  writeBack: WriteBack | undefined
  onWrite: () => void
  /** Called once, when a disk operation of this log fails. */
  onFailure: (error: DiskError) => void
}

/**
 * State of one partition log, shared by `Log` and its parts: `LogReader`, `Flusher`, `Roller` and `LogTruncator`.
 *
 * Invariants: recovery point <= writtenEndOffset <= logEndOffset, and logStartOffset <= highWatermark <= logEndOffset.
 */
export class LogState {
  readonly environment: LogEnvironment
  readonly segments: Segments
  readonly changes: LogChanges
  readonly slot: JobSlot
  readonly epochs: LeaderEpochs
  readonly producers: ProducerState
  readonly gaps: SegmentGaps
  readonly txnChecksums: TxnIndexChecksums
  /** The metadata log needs none, since each of its epochs begins with a control batch. */
  readonly truncated: TruncatedBatches | undefined
  /** The metadata log needs none either, since its snapshots tell where it must begin. */
  readonly firstSegmentMark: FirstSegmentMark | undefined
  readonly startMark: LogStartMark | undefined
  /** Records below this offset may have been deleted, since the checkpoint that would say so is lost. */
  startDoubtedTo: number
  /** Undefined for the metadata log, whose `quorum-progress` has the end of each sync. */
  readonly unsyncedMarks: UnsyncedMarks | undefined
  /** Undefined for the metadata log, whose snapshots show the files of another run. */
  readonly ownSegments: OwnSegments | undefined
  readonly damage: LogDamage
  readonly topicIdFile: TopicIdFile
  readonly tail: Tail
  readonly queue = new WriteQueue()
  /** Undefined for the metadata log, whose syncs must not wait for those of partitions. */
  readonly writeBack: WriteBack | undefined
  readonly home: LogHome
  config: TopicConfig
  isTiered = false
  /** What `remote-range-checkpoint` holds, if the log may have records in tiered storage. */
  remoteRange: RemoteRange | undefined
  readonly remoteRangeFile: RemoteRangeFile
  /** The offset below which all records have been written to the file, and therefore survive a crash of the process. */
  writtenEndOffset: number
  /** The offset below which the log is compacted; undefined before the first compaction. */
  compactedTo: number | undefined
  /** True from the first segment that a compaction has replaced until a compaction has ended. */
  isHalfCompacted = false
  /** The first tombstone that must stay because compaction has left an older record of its key (`Leftovers`). */
  tombstonesHeldFrom: number | undefined
  /** Compaction may have removed tombstones and transaction markers below the offset `purge.to`. */
  purge: Purge
  onChange: (() => void) | undefined
  #logStartOffset: number
  #logEndOffset: number
  #highWatermark: number
  #failure: DiskError | undefined
  readonly #onWrite: () => void
  readonly #onFailure: (error: DiskError) => void
  readonly #writeWatcher: WriteWatcher = {
    before: (segment, position, batches) => {
      if (!segment.areWritesListed) this.ownSegments?.beforeWrite(this.dir, segment, position, batches)
    },
    after: (segment, lastOffset) => {
      this.writtenEndOffset = lastOffset + 1
      this.writeBack?.add(segment, this)
      this.#onWrite()
    },
  }

  constructor(options: LogStateOptions, loaded: LoadedLog) {
    const { environment, config, highWatermark = loaded.survey.logStartOffset, onFailure } = options
    const { survey } = loaded
    this.environment = environment
    this.writeBack = options.writeBack
    this.home = survey.home
    this.config = config
    this.segments = survey.parts.segments
    this.changes = survey.parts.segments.changes
    this.slot = new JobSlot(survey.home)
    this.epochs = survey.parts.epochs
    this.producers = loaded.producers
    this.topicIdFile = new TopicIdFile(survey.home)
    this.tail = new Tail(environment.tails)
    this.#logStartOffset = loaded.survey.logStartOffset
    this.#logEndOffset = loaded.endOffset
    this.writtenEndOffset = loaded.endOffset
    this.gaps = survey.parts.gaps
    this.txnChecksums = survey.txnChecksums
    this.remoteRange = survey.remoteRange
    this.remoteRangeFile = survey.remoteRangeFile
    this.truncated = survey.parts.truncated
    this.firstSegmentMark = survey.mark
    this.startMark = survey.startMark
    this.startDoubtedTo = loaded.startDoubtedTo
    this.unsyncedMarks = survey.unsyncedMarks
    this.ownSegments = survey.ownSegments
    this.damage = survey.damage
    this.purge = { to: loaded.endOffset }
    this.#highWatermark = this.#clamp(highWatermark)
    this.producers.onHighWatermark(this.#highWatermark)
    this.#onWrite = options.onWrite
    this.#onFailure = onFailure
  }

  get dir(): string {
    return this.home.dir
  }

  get logStartOffset(): number {
    return this.#logStartOffset
  }

  set logStartOffset(offset: number) {
    if (this.startMark && offset < this.startMark.offset) this.startMark.set(offset)
    this.#logStartOffset = offset
    this.onChange?.()
  }

  /** The offset that the next appended record will get. */
  get logEndOffset(): number {
    return this.#logEndOffset
  }

  set logEndOffset(offset: number) {
    this.#logEndOffset = offset
    this.onChange?.()
  }

  get localLogStartOffset(): number {
    if (this.remoteRange === undefined) return this.logStartOffset
    return Math.max(this.logStartOffset, this.segments.all[0]?.baseOffset ?? 0)
  }

  #clamp(offset: number): number {
    return Math.min(Math.max(offset, this.localLogStartOffset), this.logEndOffset)
  }

  get highWatermark(): number {
    return this.#highWatermark
  }

  /** Sets the high watermark, clamped to the range of the log. */
  set highWatermark(offset: number) {
    this.#highWatermark = this.#clamp(offset)
    this.onChange?.()
    this.producers.onHighWatermark(this.#highWatermark)
  }

  /** Returns the offset below which everything is committed and every transaction is completed. */
  lastStableOffset(highWatermark = this.#highWatermark): number {
    const unstable = this.producers.firstUnstableOffset
    if (unstable === undefined || unstable >= highWatermark) return highWatermark
    return Math.max(unstable, this.logStartOffset)
  }

  /**
   * Raises the log start offset. Returns false if the log already starts at or above `offset`. Segments below the new
   * start stay until retention removes them.
   */
  advanceLogStart(offset: number): boolean {
    if (offset <= this.logStartOffset) return false
    assert(offset <= this.logEndOffset, `log start ${offset} is above the log end ${this.logEndOffset}`)
    this.ownSegments?.beforeLogStart(this.dir, offset)
    this.guard(() => this.epochs.truncateStart(offset))
    this.environment.onRemoved?.(this.dir, this.logStartOffset, offset)
    this.logStartOffset = offset
    if (this.damage.ranges.length > 0) this.damageChanged()
    this.#highWatermark = Math.max(this.#highWatermark, offset)
    return true
  }

  /** Updates the known damage from the segments. New damage cancels a running compaction or repair. */
  damageChanged(): void {
    this.guard(() => {
      if (this.listDamage()) this.slot.cancelCopying()
      this.damage.save()
    })
    if (this.damage.ranges.length === 0) this.producers.isPartial = false
  }

  /** The part of `damageChanged` that cancels no repair. Returns whether there is new damage. */
  listDamage(): boolean {
    const known = this.damage.ranges
    const hasNew = this.damage.update(this.logStartOffset)
    if (hasNew || !known.every((range) => isAmong(range, this.damage.ranges))) this.changes.note('damage')
    return hasNew
  }

  /** Offsets from a disk or a peer are clamped or refused before they get here, so a wrong order is a bug. */
  assertOrder(recoveryPoint: number): void {
    const { logStartOffset: start, highWatermark, writtenEndOffset: written, logEndOffset: end } = this
    assert(
      start <= highWatermark && highWatermark <= end && recoveryPoint <= written && written <= end,
      () =>
        `${this.dir} has offsets out of order: ${JSON.stringify({ start, highWatermark, recoveryPoint, written, end })}`,
    )
  }

  /** Notes that compaction may have removed tombstones or transaction markers below `offset`. */
  purged(offset: number): void {
    this.purge = { to: Math.max(this.purge.to, offset) }
  }

  /** Writes all queued bytes to the segment files. Throws a DiskError if a write fails. */
  writeQueued(): void {
    this.queue.write(this.#writeWatcher)
  }

  /** Waits if the volume holds a compaction or a repair that has just written `bytes`. */
  pace(job: Job, name: string, bytes: number): Promise<void> | undefined {
    return bytes > 0 ? this.writeBack?.pacer.charge({ key: this, name, isWanted: job.hasSlot }, bytes) : undefined
  }

  // The following methods handle disk failures, and close the log.

  get failure(): DiskError | undefined {
    return this.#failure
  }

  get isClosed(): boolean {
    return this.home.isClosed
  }

  /** Throws a ProtocolError if the log has failed or is closed. */
  ensureOnline(): void {
    if (this.#failure !== undefined || this.isClosed) throw this.#closedError()
  }

  #closedError(cause?: DiskError): ProtocolError {
    if (this.#failure !== undefined) {
      return new ProtocolError(ErrorCode.KAFKA_STORAGE_ERROR, undefined, { cause: this.#failure })
    }
    return new ProtocolError(ErrorCode.NOT_LEADER_OR_FOLLOWER, `${this.dir} is closed`, { cause })
  }

  /** Runs an action that uses the disk. If the action fails with a disk error, the log goes offline. */
  guard<T>(action: () => T): T {
    try {
      return action()
    } catch (error) {
      throw this.fail(error)
    }
  }

  /**
   * Runs work in slices, guarded like an action. It is given up, with undefined, if the log is closed meanwhile, or if
   * something else makes one of the changes `endedBy`.
   */
  inSlices<T>(work: DiskWork<T>, endedBy = FILE_CHANGES, isWanted?: () => boolean): Promise<T | undefined> {
    return this.environment.worker.run(this.#guarded(work), {
      isWanted: (lastStep) => !this.isClosed && isWanted?.() !== false && !this.changes.since(lastStep, endedBy),
    })
  }

  *#guarded<T>(work: DiskWork<T>): DiskWork<T> {
    try {
      return yield* work
    } catch (error) {
      throw this.fail(error)
    }
  }

  /** Takes the log offline if the error is a disk failure. Returns the error to throw. */
  fail(error: unknown): unknown {
    if (!(error instanceof DiskError) || this.isClosed) return error
    this.markFailed(error)
    this.#onFailure(error)
    return error
  }

  /**
   * Returns the error to throw for a failed read, and takes the log offline if the cause is a DiskError. A log that was
   * closed during the read is not taken offline: the reader just gets a Kafka error that says why the log was closed.
   */
  failRead(error: unknown): unknown {
    return this.isClosed && error instanceof DiskError ? this.#closedError(error) : this.fail(error)
  }

  markFailed(error: DiskError): void {
    if (this.#failure !== undefined) return
    this.#failure = error
    this.abandon()
  }

  /** Closes the log without writing anything, as a crash would. */
  abandon(): void {
    this.home.isClosed = true
    this.producers.release()
    this.queue.clear()
    this.tail.clear()
    // A disk error on close is harmless, because everything that must be durable has already been flushed.
    for (const segment of this.segments.all) unlessFailed(undefined, () => segment.closeFile())
  }
}
