import { dirname } from 'node:path'
import { ErrorCode, ProtocolError } from '../../protocol/errors.ts'
import type { BatchView } from '../../protocol/records/batch.ts'
import type { Int64 } from '../../protocol/records/integers.ts'
import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import type { AcceptsRange } from '../base/chunks.ts'
import { type DiskError, onDiskError } from '../base/disk.ts'
import type { Mark } from './changes.ts'
import { isFutureDir } from './file-names.ts'
import { runFilesAsync } from './files/disk-reader.ts'
import { runFilesSync } from './files/disk-work.ts'
import { type AppendInfo, checkProducers, type LeaderAppend, type ProducerChecks } from './operations/append/append.ts'
import { Appender, type FollowerAppend } from './operations/append/appender.ts'
import { FetchedGaps } from './operations/append/fetched-gaps.ts'
import { closeLog } from './operations/close.ts'
import { Compaction } from './operations/compact/compaction.ts'
import { inheritState, renameLog } from './operations/move.ts'
import type { OperationParts } from './operations/parts.ts'
import type { FetchSlice, FoundRecord, ReadOptions } from './operations/read/log-read.ts'
import { LogReader, type SliceToSend } from './operations/read/log-reader.ts'
import { TxnIndexReader } from './operations/read/txn-index-reader.ts'
import { LogTiering } from './operations/remote/log-tiering.ts'
import { NO_REMOTE_LOGS, type RemoteLogs } from './operations/remote/remote-logs.ts'
import { applyTiering } from './operations/remote/remote-part.ts'
import { Examiner } from './operations/repair/examiner.ts'
import { Repair } from './operations/repair/repair.ts'
import { LogTruncator } from './operations/truncate/log-truncator.ts'
import { Retention } from './operations/truncate/retention.ts'
import { LogTruncation, type TruncationOptions, type TruncationTarget } from './operations/truncate/truncation.ts'
import type { Segment } from './segment/segment.ts'
import type { SetAsideReason } from './shared/set-aside.ts'
import { type Volume, writerOf } from './shared/space/volume.ts'
import type { LogDamage } from './state/damage/log-damage.ts'
import { Flusher, ignoreFailedFlush } from './state/flusher.ts'
import { type LoadedLog, type LoadOptions, loadLog } from './state/load/loader.ts'
import { LogState } from './state/log-state.ts'
import type { ProducerState } from './state/producers/producer-state.ts'
import type { Verification } from './state/producers/verifications.ts'
import type { Purge } from './state/purge.ts'
import { Roller } from './state/roll.ts'
import type { EpochEnd, LeaderEpochs } from './state/side-files/leader-epochs.ts'
import { isCompacted, type TopicConfig } from './topic-config.ts'

export type { AppendInfo, LeaderAppend } from './operations/append/append.ts'
export type { FetchSlice, FoundRecord, ReadOptions } from './operations/read/log-read.ts'

export interface LogOptions extends LoadOptions {
  topic: string
  partition: number
  /** The topic id. If it is ZERO_UUID, the id in partition.metadata is used. */
  topicId: string
  /**
   * False if `config` holds only the broker's defaults, because the topic's own settings are not known yet. The default
   * is true.
   */
  hasTopicConfig?: boolean
  /** Returns the broker's tiered storage, which opens after the logs. */
  remote?: () => RemoteLogs
  /**
   * Called when `advanceLogStart` has moved the log start offset. The new offset survives a restart only if the
   * callback writes the checkpoint.
   */
  onLogStart?: () => Promise<void>
  /**
   * Called when a truncation lowers the recovery point or the high watermark. The callback must write the new values to
   * the checkpoint files. With the old ones, crash recovery would take newly appended records for flushed or committed.
   */
  onTruncation?: (log: Log) => void
  /**
   * Called before a segment roll or a truncation, to lower the checkpoint files to the log's offsets. Otherwise crash
   * recovery would take a cut for a loss, or a new segment for already flushed or compacted. The callback may throw a
   * DiskError.
   */
  lowerCheckpoints?: (log: Log) => void
  /** Called ahead of a truncation, to lower the stored recovery point without blocking. Resolves with whether it did. */
  saveRecoveryPoint?: (log: Log) => Promise<boolean>
  /** Called when `compactedTo` is set without a compaction, which its checkpoint file must learn. */
  onOnceCompacted?: () => void
  /** Called when records have reached a segment file. */
  onWrite?: (log: Log) => void
  /** Called once, when a disk operation of this log fails. Every later operation fails with KAFKA_STORAGE_ERROR. */
  onFailure?: (log: Log, error: DiskError) => void
}

/**
 * Stores the records of one partition.
 *
 * Appending has two steps. First an `appendAs...` method validates the batches, assigns offsets, updates all state and
 * queues the bytes in memory. Then `write` writes all queued bytes to the file at once. Records may be acknowledged or
 * read only below `writtenEndOffset`.
 *
 * Segments cover [first base offset, logEndOffset) without overlap. `LogState` lists the invariants of the offsets.
 *
 * If the disk fails, the current operation throws the DiskError, and every later operation fails with
 * KAFKA_STORAGE_ERROR. Nothing is changed on disk after that, so that recovery finds all acknowledged records.
 */
export class Log {
  readonly topic: string
  readonly partition: number
  /** The log directory that holds `dir`. A rename stays within it. */
  readonly parentDir: string
  /**
   * True if loading the log revealed missing records: either it has known damage, or it ended
   * before its recovery point.
   */
  readonly wasIncomplete: boolean
  /** The latest leader epoch that the files named when they were loaded, even if its records were gone. */
  readonly storedEpoch: number
  /** True if it was loaded with files that this node has not written, by `OwnSegments`. */
  readonly hadForeignFiles: boolean
  /** Undefined outside a node, as in a command. */
  readonly volume: Volume | undefined
  readonly #state: LogState
  readonly #appender: Appender
  readonly #reader: LogReader
  readonly #flusher: Flusher
  readonly #parts: OperationParts
  readonly fetchedGaps: FetchedGaps
  readonly aborts: TxnIndexReader
  readonly compaction: Compaction
  readonly repair: Repair
  readonly tiering: LogTiering
  readonly #onLogStart: (() => Promise<void>) | undefined
  readonly #onOnceCompacted: (() => void) | undefined
  #logStartSaved: Promise<void> | undefined
  #hasTopicConfig: boolean

  /**
   * Synchronously loads the log in `dir`, and recovers it if necessary. If there is no log in `dir`, creates a new one.
   */
  static open(options: LogOptions): Log {
    return new Log(options, runFilesSync(options.environment.files, loadLog(options)))
  }

  /** Loads or creates a log as `open` does, but asynchronously, so that several logs can be loaded concurrently. */
  static async openAsync(options: LogOptions): Promise<Log> {
    return new Log(options, await runFilesAsync(options.environment.files, loadLog(options)))
  }

  private constructor(options: LogOptions, loaded: LoadedLog) {
    const { environment, topic, partition, dir, config, highWatermark } = options
    const logger = environment.logger.child({ topic, partition })
    this.topic = topic
    this.partition = partition
    this.parentDir = dirname(dir)
    this.volume = environment.volumes.of(dir)
    this.wasIncomplete = loaded.isIncomplete
    this.storedEpoch = loaded.storedEpoch
    this.hadForeignFiles = loaded.survey.hasForeignFiles
    this.#onLogStart = options.onLogStart
    this.#onOnceCompacted = options.onOnceCompacted
    this.#hasTopicConfig = options.hasTopicConfig ?? true
    const onFailure = (error: DiskError) => {
      logger.error('a disk error took the log offline', { dir: this.dir, code: error.code, reason: error.message })
      options.onFailure?.(this, error)
    }
    const onWrite = () => options.onWrite?.(this)
    const writeBack = options.isMetadataLog ? undefined : this.volume?.writeBack
    this.#state = new LogState({ environment, config, highWatermark, writeBack, onWrite, onFailure }, loaded)
    // The active segment is never compacted, but after a truncation the cleaner's checkpoint can point into it. So cap
    // the checkpointed offset at the start of that segment.
    if (options.compactedTo !== undefined)
      this.#state.compactedTo = Math.min(options.compactedTo, this.#state.segments.active.baseOffset)
    // Such a log may be an earlier copy, which is less compacted than the checkpoint says.
    if (loaded.endOffset < (options.recoveryPoint ?? 0)) this.#state.compactedTo &&= loaded.survey.logStartOffset
    if (loaded.hasTopicId) this.#state.topicIdFile.read(logger)
    this.#flusher = new Flusher(this.#state, loaded.recoveryPoint, loaded.isNew || loaded.endOffset === 0)
    const checkpoints = {
      lowerNow: () => options.lowerCheckpoints?.(this),
      writeSoon: () => options.onTruncation?.(this),
      saveRecoveryPoint: async () => options.saveRecoveryPoint?.(this) ?? true,
    }
    const [log, flusher] = [this.#state, this.#flusher]
    const roller = new Roller(log, flusher, checkpoints.lowerNow)
    this.fetchedGaps = new FetchedGaps(log, flusher)
    this.#appender = new Appender(log, roller, this.fetchedGaps)
    const examiner = new Examiner(log, roller)
    const truncator = new LogTruncator(log, roller, flusher, checkpoints)
    const retention = new Retention(log, roller, truncator)
    const parts = { log, roller, flusher, truncator, examiner, retention }
    this.#parts = { ...parts, hasProducers: !options.isMetadataLog, onUncompacted: checkpoints.writeSoon }
    this.tiering = new LogTiering(this, this.#parts, options.remote ?? (() => NO_REMOTE_LOGS))
    this.aborts = new TxnIndexReader(log, (segment) => this.repair.rewrite(segment))
    this.#reader = new LogReader(log, examiner, this.aborts, this.tiering)
    this.compaction = new Compaction(this.#parts, this.aborts)
    this.repair = new Repair(this.#parts, this.#reader)
    if (options.topicId !== ZERO_UUID) this.assignTopicId(options.topicId)
    this.#flusher.recovered(loaded.recovered)
    this.#saveGaps()
    // Commands open a log with the defaults, which must not switch its tiering off.
    if (config['remote.storage.enable']) this.config = config
  }

  get dir(): string {
    return this.#state.dir
  }

  /** True for a future log: the new copy that is built while a replica moves to another log directory (KIP-113). */
  get isFuture(): boolean {
    return isFutureDir(this.#state.dir)
  }

  /** The topic id, or ZERO_UUID if the log has none. */
  get topicId(): string {
    return this.#state.topicIdFile.topicId
  }

  get config(): TopicConfig {
    return this.#state.config
  }

  /** Sets the topic's configuration, which takes effect with the next append, roll or retention check. */
  set config(config: TopicConfig) {
    const wasTiered = this.#state.isTiered
    this.#state.config = config
    this.#hasTopicConfig = true
    this.#state.gaps.setCompacted(isCompacted(config))
    this.#saveGaps()
    this.#state.isTiered = config['remote.storage.enable'] && writerOf(this.topic) !== 'internal'
    // If remote-range-checkpoint is lost, only the entry for its start offset shows that a log is tiered.
    if (this.#state.isTiered && !wasTiered) this.#logStartSaved = this.#onLogStart?.()
    if (!this.isClosed)
      onDiskError(
        () => applyTiering(this.#state),
        (error) => this.fail(error),
      )
  }

  /**
   * False until the topic's own settings are assigned to `config`. Retention and compaction must wait for these
   * settings, because the broker's defaults could remove records that the topic should keep.
   */
  get hasTopicConfig(): boolean {
    return this.#hasTopicConfig
  }

  /** The listener is called in the middle of each change of the log start, log end, high watermark or leader epochs. */
  set onChange(listener: () => void) {
    this.#state.onChange = this.#state.epochs.onChange = listener
  }

  get damage(): LogDamage {
    return this.#state.damage
  }

  #saveGaps(): void {
    if (this.#state.gaps.isUnsaved) void this.#flusher.flushNames().catch(ignoreFailedFlush)
  }

  get logStartOffset(): number {
    return this.#state.logStartOffset
  }

  /** The first offset on this broker's disk. Earlier records of the log are in tiered storage. */
  get localLogStartOffset(): number {
    return this.#state.localLogStartOffset
  }

  /** The offset that the next appended record will get. */
  get logEndOffset(): number {
    return this.#state.logEndOffset
  }

  /** The offset below which all records have been written to the file, and therefore survive a crash of the process. */
  get writtenEndOffset(): number {
    return this.#state.writtenEndOffset
  }

  /** The offset below which all records are synced to disk. */
  get recoveryPoint(): number {
    return this.#flusher.recoveryPoint
  }

  /** The offset to store for this log in the recovery point checkpoint file. */
  get checkpointOffset(): number {
    return this.#flusher.checkpointOffset
  }

  get highWatermark(): number {
    return this.#state.highWatermark
  }

  /** Sets the offset below which all records are committed. The value is clamped to the range of the log. */
  set highWatermark(offset: number) {
    this.#state.highWatermark = offset
  }

  /** Returns the offset below which everything is committed and every transaction is completed. */
  lastStableOffset(highWatermark = this.#state.highWatermark): number {
    return this.#state.lastStableOffset(highWatermark)
  }

  /** The offset below which the log is compacted, or undefined if no compaction has touched its records. */
  get compactedTo(): number | undefined {
    return this.#state.compactedTo
  }

  /** True if the topic is compacted, or once was. */
  get mayHaveGaps(): boolean {
    return isCompacted(this.config) || this.compactedTo !== undefined
  }

  /** Remembers that some replica has compacted this log. The gaps of a copy cannot show that, since a dump has gaps too. */
  noteOnceCompacted(): void {
    if (this.compactedTo !== undefined || this.isClosed) return
    this.#state.compactedTo = 0
    this.#onOnceCompacted?.()
  }

  /**
   * The offset from which compaction goes on after a restart. It does not pass a tombstone that is held back, so that
   * the next program on this directory, also Apache Kafka, finds the older records of its key.
   */
  get compactionCheckpoint(): number | undefined {
    const { compactedTo, tombstonesHeldFrom } = this.#state
    return compactedTo && Math.min(compactedTo, tombstonesHeldFrom ?? compactedTo)
  }

  /**
   * Holds the offset below which compaction may have removed tombstones and transaction markers. The offset is kept
   * only in memory. After a restart it is set to the log end offset, to be safe.
   */
  get purge(): Purge {
    return this.#state.purge
  }

  get failure(): DiskError | undefined {
    return this.#state.failure
  }

  /** All segments in order. */
  get segments(): readonly Segment[] {
    return this.#state.segments.all
  }

  /**
   * Returns whether `offset` lies in an earlier segment than the offset `bound`. If so, a single read from `offset`
   * cannot reach `bound`, because a read never crosses a segment boundary.
   */
  isInOlderSegment(offset: number, bound: number): boolean {
    const { segments } = this.#state
    return (segments.holding(offset)?.baseOffset ?? -1) < (segments.holding(bound)?.baseOffset ?? -1)
  }

  get sizeBytes(): number {
    return this.#state.segments.all.reduce((sum, segment) => sum + segment.sizeBytes, 0)
  }

  get producers(): ProducerState {
    return this.#state.producers
  }

  /** True if some appended records have not been written to the segment files yet. */
  get hasPending(): boolean {
    return !this.#state.queue.isEmpty
  }

  // The following code manages the log's topic id.

  /**
   * Assigns the topic id, which cannot be changed later.
   *
   * @throws ProtocolError INCONSISTENT_TOPIC_ID if the log already has a different topic id
   */
  assignTopicId(topicId: string): void {
    const { topicIdFile, dir } = this.#state
    const known = topicIdFile.topicId
    if (topicId === known) return
    if (known !== ZERO_UUID) {
      throw new ProtocolError(ErrorCode.INCONSISTENT_TOPIC_ID, `${dir} belongs to topic id ${known}, not ${topicId}`)
    }
    this.writeTopicId(topicId)
  }

  /** Writes partition.metadata, whatever it holds now. */
  writeTopicId(topicId: string): void {
    const { topicIdFile, environment } = this.#state
    this.#state.guard(() => topicIdFile.write(topicId))
    this.#flusher.namesChanged()
    // Sync the topic id file in the background. Without that file, a restarted broker could not match the log to its
    // topic, and would set the log aside as stray.
    environment.newLogs.add(() => this.#flusher.flushNames().catch(ignoreFailedFlush))
  }

  // The following methods append records.

  /**
   * Appends records on the leader. The offsets and the leader epoch are written into `records` itself, so the caller
   * must not use that buffer afterwards.
   *
   * @throws ProtocolError if the append is refused. If individual records are invalid, the error is a
   *   RecordValidationError that lists them.
   */
  appendAsLeader(records: Buffer, options: LeaderAppend): AppendInfo {
    return this.#appender.asLeader(records, options)
  }

  /** Throws a ProtocolError if `appendAsLeader` would refuse the batch because of its producer's state. */
  checkProducer(batch: BatchView, options: ProducerChecks): void {
    checkProducers(this.#state, [batch], options)
  }

  /**
   * Appends batches fetched from the leader, keeping their offsets and leader epochs. An incomplete last batch is
   * ignored. A leader also uses this method to import records, for example from a dump.
   *
   * @throws ProtocolError if a batch is invalid, for example CORRUPT_MESSAGE if its checksum is wrong
   */
  appendAsFollower(records: Buffer, options: FollowerAppend): AppendInfo {
    const { purge } = this
    const info = this.#appender.asFollower(records, options)
    if (this.purge !== purge && isCompacted(this.config)) this.noteOnceCompacted()
    return info
  }

  /**
   * Call this before asking the coordinator to verify that a transaction includes this partition (KIP-890). Pass the
   * result to `appendAsLeader`. Returns undefined if the transaction is already open in this log.
   */
  startVerification(wanted: Omit<Verification, 'sinceMs'>): Verification | undefined {
    const { producers, environment } = this.#state
    this.#state.ensureOnline()
    return producers.startVerification({ ...wanted, sinceMs: environment.clock.wallMs() })
  }

  /** Begins a new segment at the log end, and flushes the old one in the background. */
  roll(): void {
    this.#state.ensureOnline()
    if (!this.isTruncating) this.#state.guard(() => this.#parts.roller.roll(this.#state.logEndOffset))
  }

  // The following methods write and flush the appended records.

  /**
   * Writes all appended records to the file. If `flush.messages` requires a flush, this method returns a promise, and
   * the records may be acknowledged only when that promise resolves.
   *
   * @throws DiskError if the write fails. A failed flush rejects the promise with a DiskError. After either error the
   *   log goes offline, and records that were not yet written are lost.
   */
  write(): void | Promise<void> {
    const state = this.#state
    if (state.failure !== undefined) throw state.failure
    state.guard(() => state.writeQueued())
    const unflushed = state.writtenEndOffset - this.recoveryPoint
    return unflushed >= state.config['flush.messages'] ? this.flush() : undefined
  }

  /**
   * Syncs all records below `upTo` to disk, with their indexes, leader epochs and directory entries, and advances the
   * recovery point. Calls that arrive while a flush is running are combined into the next flush.
   */
  flush(upTo = Number.POSITIVE_INFINITY): Promise<void> {
    return this.#flusher.flush(upTo)
  }

  /** Returns whether there are unflushed records and flush.ms has passed since the last flush. */
  isFlushDue(nowMs: number): boolean {
    return this.#flusher.isDue(nowMs)
  }

  // The following methods read records.

  /**
   * Reads stored batches, starting with the batch that contains `offset`, or with the next batch if none contains it.
   * Recent batches are read from memory and returned directly. A read from disk returns a promise.
   *
   * @throws ProtocolError OFFSET_OUT_OF_RANGE if `offset` is outside the log, or CORRUPT_MESSAGE if it is damaged
   */
  read(options: ReadOptions): FetchSlice | Promise<FetchSlice> {
    return this.readToSend(options, undefined) as FetchSlice | Promise<FetchSlice>
  }

  /**
   * Like `read`, but supports zero-copy sending: committed records on disk may be returned as a byte range of their
   * segment file. The file stays open until the caller releases the range with `giveBack`.
   * @param acceptsRange gets the size of the records, and returns whether the caller wants them as a range
   */
  readToSend(options: ReadOptions, acceptsRange: AcceptsRange | undefined): SliceToSend | Promise<SliceToSend> {
    this.#state.ensureOnline()
    return this.#reader.read(options, acceptsRange)
  }

  /**
   * Reads all batches, starting at the offset `from`. The reads are synchronous and block the event loop, so this
   * method is meant for the cluster metadata log, not for client requests. Each buffer holds one whole batch, and may
   * share memory with other buffers.
   */
  batches(from = this.#state.logStartOffset): Generator<Buffer, void, undefined> {
    this.#state.ensureOnline()
    this.#state.guard(() => this.#state.writeQueued())
    return this.#reader.batches(from)
  }

  /**
   * Returns the first record whose timestamp is at least `timestamp` (in ms), or undefined if there is no such record.
   */
  async offsetForTimestamp(timestamp: Int64, remoteTimeoutMs?: number): Promise<FoundRecord | undefined> {
    this.#state.ensureOnline()
    return this.#reader.offsetForTimestamp(timestamp, remoteTimeoutMs)
  }

  /** Finds the first record that has the log's largest timestamp. Returns undefined if no record has a timestamp. */
  async maxTimestamp(): Promise<FoundRecord | undefined> {
    this.#state.ensureOnline()
    return this.#reader.maxTimestamp()
  }

  // The following methods look up and record the leader epochs of the log's records.

  get latestEpoch(): number {
    return this.#state.epochs.latest
  }

  /** Returns the leader epoch in force at `offset`; -1 if unknown. */
  epochOf(offset: number): number {
    return this.#state.epochs.epochAt(offset) ?? -1
  }

  get epochs(): LeaderEpochs {
    return this.#state.epochs
  }

  /** Notes that a new leader's epoch begins at `startOffset`. This is called before that leader appends any records. */
  assignEpoch(epoch: number, startOffset: number): void {
    this.#state.ensureOnline()
    this.#state.guard(() => {
      this.#state.segments.active.syncCut()
      this.#state.epochs.assign(epoch, startOffset)
    })
  }

  /**
   * Returns the end offset of a leader epoch, for an OffsetForLeaderEpoch response. Both fields of the result are -1 if
   * the epoch is unknown.
   */
  endOffsetForEpoch(epoch: number): EpochEnd {
    return this.#state.epochs.endOffsetFor(epoch, this.#state.logEndOffset)
  }

  // The following methods remove records from the end or the start of the log.

  /**
   * Truncates the log in slices. Returns false if that was given up before its end: because it is no longer wanted, or
   * because an append, a rename or damage has changed the log. A part may have been cut by then.
   */
  truncate(target: TruncationTarget, options: TruncationOptions = {}): Promise<boolean> {
    return new LogTruncation(this.#parts, options).inSlices(target)
  }

  /** While this is true, `roll`, `removeOldest` and `applyRetention` do nothing. */
  get isTruncating(): boolean {
    return this.#state.slot.isTruncating
  }

  /** Returns whether a truncation has removed records since the mark, also from a log that this one has replaced. */
  wasCutSince(mark: Mark): boolean {
    return this.#state.changes.wasCutSince(mark)
  }

  /** Unlike `truncate` it blocks, so a serving node calls it only for the metadata log and for empty logs. */
  truncateAtOnce(target: TruncationTarget, options: TruncationOptions = {}): void {
    new LogTruncation(this.#parts, options).atOnce(target)
  }

  canSetAside(offset: number): boolean {
    return this.#state.guard(() => this.#parts.truncator.canSetAside(offset))
  }

  /** Removes all records at once, and sets them aside if `keepAs` is given. The next appended record gets `offset`. */
  truncateFullyAndStartAt(offset: number, keepAs?: SetAsideReason): void {
    this.truncateAtOnce({ kind: 'restart', at: offset }, { keepAs })
  }

  /** Sets aside all segments. The caller must then abandon the log. */
  moveAside(reason: SetAsideReason): void {
    this.#state.ensureOnline()
    this.#state.slot.runAtOnce('truncation', () => this.#state.guard(() => this.#parts.truncator.moveAside(reason)))
  }

  /**
   * Raises the log start offset, for DeleteRecords or to follow the leader. Records below it are no longer served, and
   * the next retention check deletes their segments. Returns false if the log starts there already.
   */
  advanceLogStart(offset: number): boolean {
    this.#state.ensureOnline()
    if (!this.#state.advanceLogStart(offset)) return false
    this.#state.guard(() => this.#state.startMark?.set(offset))
    this.#logStartSaved = this.#onLogStart?.()
    return true
  }

  /** The latest log start that this log may have lost with its checkpoint, or 0 if that was intact. */
  get startDoubtedTo(): number {
    return this.#state.startDoubtedTo
  }

  /**
   * Resolves when the log start offset set by `advanceLogStart` has been written to its checkpoint file. The promise
   * also resolves if the write fails, for example because the disk is full.
   */
  get logStartSaved(): Promise<void> | undefined {
    return this.#logStartSaved
  }

  /**
   * Removes the oldest `count` segments, never the active one. Their files are deleted after `file.delete.delay.ms`.
   *
   * @returns the total size of the removed segments
   */
  removeOldest(count: number): number {
    this.#state.ensureOnline()
    return this.#state.guard(() => this.#parts.truncator.removeOldest(count))
  }

  /**
   * Removes the segments that the retention settings no longer keep, and returns their total size. `maxSegments` sets
   * an approximate limit on how many segments one call removes.
   */
  applyRetention(maxSegments = Number.POSITIVE_INFINITY): number {
    this.#state.ensureOnline()
    return this.#state.guard(() => this.#parts.retention.apply(maxSegments))
  }

  get isTiered(): boolean {
    return this.#state.isTiered
  }

  // The following methods move the log to another directory.

  /**
   * Renames the log's directory. An open log stays open, and reads in progress continue.
   * @throws DiskError if the rename fails. The log then normally goes offline. But if the rename failed only because a
   *   file was in use, the log stays online and unchanged.
   */
  relocate(dir: string): void {
    renameLog(this.#state, this.#flusher, dir)
  }

  /**
   * Copies the high watermark, the leader epochs and other state from `other`, so that this log can replace `other`.
   * Called to complete a move between log directories, after the records have been copied.
   */
  inherit(other: Log): void {
    inheritState(this.#state, other.#state)
  }

  // The following methods close the log or take it offline.

  /** Flushes and closes the log. Also trims the index files and writes a producer snapshot at the log end offset. */
  close(): Promise<void> {
    return closeLog(this.#state, this.#flusher)
  }

  /** Closes the log without writing anything, as a crash would. */
  abandon(): void {
    this.#state.abandon()
  }

  /** True once the log accepts no more requests, because it was closed or deleted, or because its disk has failed. */
  get isClosed(): boolean {
    return this.#state.isClosed
  }

  /**
   * Takes the log and its log directory offline. Called from outside this class when a disk operation on the log fails.
   */
  fail(error: DiskError): void {
    this.#state.fail(error)
  }

  /** Takes the log offline because its log directory has failed. */
  markFailed(error: DiskError): void {
    this.#state.markFailed(error)
  }
}
