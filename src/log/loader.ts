import path from 'node:path'
import type { BatchView } from '../../protocol/records/batch.ts'
import { DiskError, isDiskFull } from '../base/disk.ts'
import { fileIn } from '../base/file-in.ts'
import type { LogEnvironment } from './environment.ts'
import { lacksEpochs, rebuildEpochs } from './epoch-recovery.ts'
import {
  CLEANED_SUFFIX,
  DELETED_SUFFIX,
  LEADER_EPOCH_FILE,
  LOG_SUFFIX,
  OFFSET_INDEX_SUFFIX,
  offsetOfFile,
  PARTITION_METADATA_FILE,
  SEGMENT_GAP_FILE,
  SEGMENT_SUFFIXES,
  SWAP_SUFFIX,
  segmentFile,
  TXN_INDEX_SUFFIX,
} from './file-names.ts'
import { LeaderEpochs } from './leader-epochs.ts'
import { SnapshotFiles } from './producers/producer-snapshots.ts'
import { ProducerState } from './producers/producer-state.ts'
import { eachBatch, type FilesReading, findBatch, inFile, runSync } from './read/disk-reader.ts'
import { segmentOf } from './roll.ts'
import type { Segment } from './segment.ts'
import { SegmentGaps } from './segment-gaps.ts'
import { Segments } from './segments.ts'
import { segmentBytes, type TopicConfig } from './topic-config.ts'

export interface LoadOptions {
  environment: LogEnvironment
  dir: string
  config: TopicConfig
  /** True after a clean shutdown. A segment is then recovered only if one of its indexes is missing or damaged. */
  clean: boolean
  /** The recovery point from the log directory's checkpoint file, or 0 if the file has no entry for the partition. */
  recoveryPoint: number
  logStartOffset: number
  compactedTo: number
  producerIdExpirationMs: number
}

export interface LoadedLog {
  segments: Segments
  epochs: LeaderEpochs
  producers: ProducerState
  logStartOffset: number
  endOffset: number
  recoveryPoint: number
  /** True if the directory did not exist. */
  isNew: boolean
  gaps: SegmentGaps
  /**
   * True if the log has lost records: there is an unexpected gap between two segments, or the log ends before its
   * recovery point.
   */
  isIncomplete: boolean
  /** Segments whose indexes were rebuilt. */
  recovered: readonly Segment[]
  hasTopicId: boolean
}

/**
 * Loads the log in a directory, or creates an empty log if the directory is empty or missing. This generator yields the
 * file reads that recovery needs instead of performing them, so that the caller can load several logs concurrently.
 */
export function loadLog(options: LoadOptions): FilesReading<LoadedLog> {
  return new Loader(options).load()
}

class Loader {
  readonly #options: LoadOptions
  readonly #environment: LogEnvironment
  readonly #dir: string
  readonly #segments = new Segments()
  readonly #epochs: LeaderEpochs
  readonly #snapshots: SnapshotFiles
  readonly #producers: ProducerState
  #names = new Set<string>()
  #isNew = false

  constructor(options: LoadOptions) {
    const { environment, dir } = options
    const { disk, logger } = environment
    this.#options = options
    this.#environment = environment
    this.#dir = dir
    this.#epochs = new LeaderEpochs(disk, fileIn(dir, LEADER_EPOCH_FILE))
    this.#snapshots = new SnapshotFiles(disk, dir)
    this.#producers = new ProducerState({
      snapshots: this.#snapshots,
      logger,
      expirationMs: options.producerIdExpirationMs,
      memory: this.#environment.producerMemory,
    })
  }

  *load(): FilesReading<LoadedLog> {
    const { logStartOffset: checkpointedStart, recoveryPoint } = this.#options
    this.#list()
    if (this.#names.size === 0) this.#environment.disk.makeDir(this.#dir)
    this.#finishReplacements()
    this.#removeOrphans()
    const epochsProblem = this.#names.has(LEADER_EPOCH_FILE) ? this.#epochs.load() : undefined
    this.#snapshots.load([...this.#names])
    const damaged = this.#openSegments()
    this.#restoreEpochs(epochsProblem)
    this.#snapshots.removeStrays(this.#segments.all.map((segment) => segment.baseOffset))
    const recovered = yield* this.#recover(damaged)
    if (this.#segments.count > 0 && this.#endOffset() < checkpointedStart) this.#dropAll(checkpointedStart)
    if (this.#segments.count === 0) this.#createFirst(checkpointedStart)
    const endOffset = this.#endOffset()
    const logStartOffset = Math.max(checkpointedStart, this.#segments.first.baseOffset)
    this.#epochs.truncateEnd(endOffset)
    if (logStartOffset > 0) this.#epochs.truncateStart(logStartOffset)
    yield* this.#loadProducers(logStartOffset, endOffset, recovered, damaged.size > 0)
    const gaps = yield* this.#findGaps(logStartOffset, endOffset)
    this.#checkEnd(endOffset)
    return {
      segments: this.#segments,
      epochs: this.#epochs,
      producers: this.#producers,
      logStartOffset,
      endOffset,
      recoveryPoint: this.#isClean ? endOffset : Math.min(recoveryPoint, endOffset),
      isNew: this.#isNew,
      gaps,
      isIncomplete: gaps.holeOffset !== undefined || endOffset < recoveryPoint,
      recovered: this.#segments.all.filter(({ isRecovered }) => isRecovered),
      hasTopicId: this.#names.has(PARTITION_METADATA_FILE),
    }
  }

  #restoreEpochs(problem: string | undefined): void {
    const { recoveryPoint, logStartOffset } = this.#options
    const unread = this.#isClean ? Number.POSITIVE_INFINITY : (this.#segments.holding(recoveryPoint)?.baseOffset ?? 0)
    if (!lacksEpochs(this.#epochs, this.#segments, { from: logStartOffset, to: unread })) return
    rebuildEpochs(this.#epochs, this.#segments)
    this.#environment.logger.warn('leader epochs were missing and have been restored from the log', {
      dir: this.#dir,
      epochs: this.#epochs.entries.length,
      reason: problem ?? 'the log has records older than the first known epoch',
    })
  }

  #list(): void {
    try {
      const entries = this.#environment.disk.list(this.#dir)
      this.#names = new Set(entries.filter((entry) => !entry.isDirectory).map((entry) => entry.name))
    } catch (error) {
      if (!(error instanceof DiskError) || error.code !== 'ENOENT') throw error
      this.#isNew = true
    }
  }

  get #isClean(): boolean {
    return this.#isNew || this.#options.clean
  }

  /**
   * Completes or rolls back a compaction that a crash has interrupted. Compaction writes new segments as .cleaned files
   * and then renames those files to .swap. If all .cleaned files were renamed, the .swap files replace the old
   * segments. If .cleaned files remain, the old segments are kept.
   */
  #finishReplacements(): void {
    const names = [...this.#names]
    for (const name of names) if (name.endsWith(DELETED_SUFFIX)) this.#remove(name)
    const cleaned = names.filter((name) => name.endsWith(CLEANED_SUFFIX))
    const firstCleaned = Math.min(...cleaned.map((name) => offsetOfFile(name) ?? 0))
    // A segment's log file must lose its .swap suffix before its index files do. Otherwise a crash could leave the new
    // segment as 0.log.swap plus 0.index. The next startup would then delete 0.index, taking it for a file of the old
    // segment.
    const swaps = names.filter((name) => name.endsWith(SWAP_SUFFIX))
    swaps.sort((one, other) => Number(isSwapLog(other)) - Number(isSwapLog(one)))
    for (const name of swaps) if ((offsetOfFile(name) ?? 0) >= firstCleaned) this.#remove(name)
    // Remove the .cleaned files last, because their presence marks the .swap files as the output of an unfinished
    // compaction. If the .cleaned files were removed first, a restart in the middle of this cleanup would install the
    // incomplete .swap files.
    for (const name of cleaned) this.#remove(name)
    const complete = swaps.filter((name) => this.#names.has(name))
    if (!this.#removeReplaced(complete)) return
    for (const name of complete) {
      const target = name.slice(0, -SWAP_SUFFIX.length)
      this.#environment.disk.rename(fileIn(this.#dir, name), fileIn(this.#dir, target))
      this.#names.delete(name)
      this.#names.add(target)
    }
  }

  /**
   * Finishes an interrupted compaction by deleting the old segments that the .swap files replace. If a .swap file is
   * damaged and all old segments still exist, this method rolls the compaction back instead: it deletes the .swap files
   * and returns false.
   */
  #removeReplaced(swaps: readonly string[]): boolean {
    let [first, end] = [Number.POSITIVE_INFINITY, 0]
    let damaged: string | undefined
    for (const name of swaps) {
      if (!isSwapLog(name)) continue
      const base = offsetOfFile(name) ?? 0
      const content = this.#contentOf(name, base)
      if (!content.isWhole) damaged = name
      first = Math.min(first, base)
      end = Math.max(end, content.endOffset)
    }
    // If a compacted segment is damaged, fall back to the original segments, provided that they all still exist.
    // Compaction deletes the oldest segment first, so only that segment needs to be checked.
    if (damaged !== undefined && this.#names.has(path.basename(segmentFile('', first, LOG_SUFFIX)))) {
      this.#environment.logger.warn('a compacted segment is damaged; keeping the segments that it was to replace', {
        file: fileIn(this.#dir, damaged),
      })
      // Go in reverse order, so that 0.index.swap is removed before 0.log.swap. A crash must not leave 0.index.swap on
      // its own: the next start would rename it to 0.index, overwriting the old segment's index.
      for (const name of swaps.toReversed()) this.#remove(name)
      return false
    }
    for (const name of [...this.#names].sort()) {
      const offset = offsetOfFile(name)
      if (offset === undefined || name.endsWith(SWAP_SUFFIX)) continue
      if (offset >= first && offset < end) this.#remove(name)
    }
    return true
  }

  /**
   * Returns the end offset of the last complete batch in a segment file. `isWhole` is true if the file has no bytes
   * after that batch.
   */
  #contentOf(name: string, base: number): { endOffset: number; isWhole: boolean } {
    const { disk } = this.#environment
    const file = disk.open(fileIn(this.#dir, name))
    let [endOffset, end] = [base, 0]
    try {
      const size = file.size()
      runSync(
        file,
        findBatch(0, size, (batch, position) => {
          endOffset = batch.nextOffset
          end = position + batch.sizeInBytes
          return false
        }),
      )
      return { endOffset, isWhole: end === size }
    } finally {
      file.close()
    }
  }

  /**
   * Removes the index files whose log file is missing. Such indexes are useless, because the lost records cannot be
   * restored from an index.
   */
  #removeOrphans(): void {
    for (const name of [...this.#names]) {
      const offset = offsetOfFile(name)
      if (offset === undefined || name.endsWith(LOG_SUFFIX)) continue
      const isIndex = SEGMENT_SUFFIXES.some((suffix) => name.endsWith(suffix))
      const log = segmentFile(this.#dir, offset, LOG_SUFFIX)
      if (!isIndex || this.#names.has(path.basename(log))) continue
      if (name.endsWith(OFFSET_INDEX_SUFFIX)) {
        this.#environment.logger.warn('a segment is missing; removed its indexes', { file: log })
      }
      this.#remove(name)
    }
  }

  #remove(name: string): void {
    this.#environment.disk.remove(fileIn(this.#dir, name))
    this.#names.delete(name)
  }

  /** Compares the end of each closed segment with the base offset of the next segment, and reports lost records. */
  *#findGaps(logStartOffset: number, endOffset: number): FilesReading<SegmentGaps> {
    const { disk, logger } = this.#environment
    const gaps = new SegmentGaps(disk, this.#dir)
    const hasList = this.#names.has(SEGMENT_GAP_FILE)
    if (hasList) gaps.load()
    // An offset gap between segments means either compaction or lost records. Compaction lists its own gaps in the file
    // segment-gap-checkpoint, so that the two cases can be told apart. Logs from Apache Kafka and early Odradek
    // releases lack that file. If such a log was closed cleanly, assume that all gaps in its compacted range are
    // harmless.
    const trustedTo = this.#options.clean && !hasList ? this.#options.compactedTo : 0
    gaps.truncateEnd(endOffset)
    for (const segment of this.#segments.from(logStartOffset).slice(0, -1)) {
      const from = yield* inFile(segment.path, segment.findEndOffset())
      const to = this.#segments.next(segment)!.baseOffset
      segment.closeFile()
      if (from >= to) continue
      if (to <= trustedTo) gaps.allow({ from, to })
      else gaps.found({ from, to })
    }
    const [first] = gaps.holes
    if (first === undefined) return gaps
    const fields = { dir: this.#dir, ...first, gaps: gaps.holes.length }
    // A log from Apache Kafka or an older Odradek release has no segment-gap-checkpoint file to say which offset gaps
    // are expected. If all its gaps are in the compacted part, assume that compaction caused them, and do not warn.
    if (!hasList && gaps.holes.every(({ to }) => to <= this.#options.compactedTo))
      logger.info(
        'a compacted log has an unlisted gap between two segments; a follower fetches from there again',
        fields,
      )
    else logger.warn('records are missing between two segments; a follower fetches from there again', fields)
    return gaps
  }

  /**
   * Logs an error if the log ends below the recovery point. In that case, something other than the broker has destroyed
   * records that were already flushed.
   */
  #checkEnd(endOffset: number): void {
    const { recoveryPoint } = this.#options
    if (endOffset >= recoveryPoint) return
    this.#environment.logger.error('records are missing: the log ends below its recovery point', {
      dir: this.#dir,
      endOffset,
      recoveryPoint,
    })
  }

  /**
   * Opens the segments that are in the directory.
   *
   * @returns the segments that must be recovered even after a clean shutdown, because an index is missing or damaged
   */
  #openSegments(): Set<Segment> {
    const bases = [...this.#names]
      .filter((name) => name.endsWith(LOG_SUFFIX))
      .map(offsetOfFile)
      .filter((offset) => offset !== undefined)
      .sort((a, b) => a - b)
    const damaged = new Set<Segment>()
    for (const base of bases) {
      const segment = this.#segment(base, false)
      segment.openExisting()
      this.#segments.add(segment)
      const hasIndex = this.#names.has(path.basename(segmentFile('', base, OFFSET_INDEX_SUFFIX)))
      const hasTxnIndex = this.#names.has(path.basename(segmentFile('', base, TXN_INDEX_SUFFIX)))
      if (!hasIndex || (hasTxnIndex && !segment.txnIndex.isSane(base))) damaged.add(segment)
    }
    const active = this.#segments.all.at(-1)
    if (this.#isClean && active !== undefined && !active.indexesFit) damaged.add(active)
    return damaged
  }

  #segment(baseOffset: number, fresh: boolean): Segment {
    return segmentOf(this.#environment, this.#dir, baseOffset, this.#options.config, fresh)
  }

  /**
   * Recovers the damaged segments. After an unclean shutdown, it also recovers the unflushed segments, which are those
   * from the recovery point on. If an unflushed segment has to be truncated, all later segments are removed.
   *
   * @returns true if the producer state now covers the log to its end
   */
  *#recover(damaged: Set<Segment>): FilesReading<boolean> {
    const unflushed = this.#isClean ? [] : this.#segments.from(this.#options.recoveryPoint)
    for (const segment of damaged) if (!unflushed.includes(segment)) yield* this.#recoverAlone(segment)
    const first = unflushed[0]
    if (first === undefined) return false
    yield* this.#replayInto(this.#producers, this.#options.logStartOffset, first.baseOffset)
    // Recovery may truncate the unflushed segments, so forget their leader epochs. The epochs are then rebuilt from the
    // batches that survive.
    this.#epochs.truncateEnd(first.baseOffset)
    for (const [index, segment] of unflushed.entries()) {
      this.#producers.advanceTo(segment.baseOffset)
      if (index > 0) yield* this.#meetSnapshot(segment.baseOffset)
      const cut = yield* this.#recoverSegment(segment, this.#producers)
      if (cut === 0) continue
      this.#dropUnreachable(unflushed.slice(index + 1))
      break
    }
    this.#snapshots.removeWhere((offset) => offset > this.#producers.endOffset)
    this.#takeSnapshot()
    return true
  }

  /**
   * Called at the start of each segment while the log is replayed to rebuild the producer state. Loads the producer
   * snapshot for this offset, or writes one if there is none. A snapshot is more reliable than the replay, because
   * compaction may have removed transaction markers from the log.
   */
  *#meetSnapshot(baseOffset: number): FilesReading<void> {
    if (this.#snapshots.latest(baseOffset) === baseOffset)
      yield* this.#replayInto(this.#producers, this.#options.logStartOffset, baseOffset)
    this.#takeSnapshot()
  }

  /**
   * Writes a producer snapshot. On a full disk the snapshot is skipped, so the broker has to read more of the log when
   * it next starts.
   */
  #takeSnapshot(): void {
    try {
      this.#producers.takeSnapshot()
    } catch (error) {
      if (!isDiskFull(error)) throw error
      this.#environment.disk.remove(this.#snapshots.path(this.#producers.endOffset))
    }
  }

  /**
   * Rebuilds the indexes of a single segment below the recovery point. The rebuild needs the producer state at the
   * start of the segment. This method restores that state from snapshots into a temporary object, so the log's own
   * producer state does not change.
   */
  *#recoverAlone(segment: Segment): FilesReading<void> {
    const { logger } = this.#environment
    logger.warn('rebuilding the indexes of a segment', { file: segment.path })
    // Delete the offset index file first. If the process dies before all indexes are written, the restarted broker
    // notices the missing file and repeats the rebuild.
    segment.offsetIndex.discard()
    const producers = new ProducerState({
      snapshots: this.#snapshots,
      logger,
      expirationMs: Number.POSITIVE_INFINITY,
      memory: this.#environment.producerMemory,
    })
    yield* this.#replayInto(producers, this.#options.logStartOffset, segment.baseOffset)
    yield* this.#recoverSegment(segment, producers)
    producers.release()
  }

  *#recoverSegment(segment: Segment, producers: ProducerState): FilesReading<number> {
    const interval = this.#options.config['index.interval.bytes']
    let next = segment.baseOffset
    segment.beginRecovery()
    const end = yield* inFile(
      segment.path,
      eachBatch(0, segment.sizeBytes, (batch, position) => {
        if (!isSound(batch) || batch.baseOffset < next || !segment.holdsOffset(batch.lastOffset)) return false
        next = batch.nextOffset
        segment.recoverBatch(batch, position, interval)
        if (batch.partitionLeaderEpoch > this.#epochs.latest) {
          this.#epochs.assign(batch.partitionLeaderEpoch, batch.baseOffset)
        }
        if (batch.hasProducerId) {
          const completed = producers.update(batch)
          if (completed?.isAborted) segment.txnIndex.append(completed)
        }
        producers.advanceTo(next)
        return true
      }),
    )
    const cut = segment.endRecovery(end)
    if (cut > 0) {
      this.#environment.logger.warn('truncated a segment after its last valid batch', {
        file: segment.path,
        bytes: cut,
      })
    }
    return cut
  }

  /** When recovery has truncated a segment, this method removes the segments that come after it. */
  #dropUnreachable(segments: readonly Segment[]): void {
    const first = segments[0]
    if (first === undefined) return
    this.#environment.logger.error('records are lost: removed the segments after a damaged one', {
      dir: this.#dir,
      segments: segments.length,
      bytes: segments.reduce((bytes, { sizeBytes }) => bytes + sizeBytes, 0),
      fromOffset: this.#producers.endOffset,
    })
    this.#drop(segments)
  }

  #drop(segments: readonly Segment[]): void {
    this.#segments.remove(segments)
    for (const segment of segments.toReversed()) {
      segment.removeFiles()
      this.#snapshots.remove(segment.baseOffset)
    }
  }

  /**
   * Discards the whole log, so that it begins anew at `logStartOffset`. This is needed if the checkpointed log start
   * offset lies beyond the end of the log.
   */
  #dropAll(logStartOffset: number): void {
    this.#environment.logger.warn('the log ends below its start offset; emptied it to begin there', {
      dir: this.#dir,
      logStartOffset,
    })
    this.#drop([...this.#segments.all])
    this.#snapshots.removeWhere(() => true)
    this.#epochs.clear()
    this.#producers.clear(logStartOffset)
  }

  #createFirst(baseOffset: number): void {
    const { config } = this.#options
    const segment = this.#segment(baseOffset, true)
    segment.create(config.preallocate ? segmentBytes(config) : 0)
    this.#segments.add(segment)
    this.#producers.clear(baseOffset)
  }

  #endOffset(): number {
    return this.#segments.active.readEndOffset()
  }

  *#loadProducers(logStartOffset: number, endOffset: number, recovered: boolean, damaged: boolean): FilesReading<void> {
    this.#snapshots.removeWhere(
      (offset) => offset > endOffset || (offset <= logStartOffset && offset > 0 && !recovered),
    )
    if (recovered && this.#producers.endOffset === endOffset) return
    // A clean shutdown leaves a producer snapshot. If there is none, assume, as Apache Kafka does, that the log was
    // written by an old Kafka version that had no producer state.
    if (this.#isClean && !damaged && this.#snapshots.offsets.length === 0) {
      this.#assumeNoProducers(endOffset)
      return
    }
    yield* this.#replayInto(this.#producers, logStartOffset, endOffset)
    this.#takeSnapshot()
  }

  /**
   * Assumes that the log has no producer state, and writes empty producer snapshots to say so. This saves reading the
   * whole log.
   */
  #assumeNoProducers(endOffset: number): void {
    const bases = this.#segments.all.slice(-2).map((segment) => segment.baseOffset)
    for (const offset of [...bases, endOffset]) {
      this.#producers.advanceTo(offset)
      this.#takeSnapshot()
    }
  }

  #replayInto(producers: ProducerState, logStartOffset: number, end: number): FilesReading<void> {
    return replayProducers(producers, this.#segments, logStartOffset, end, this.#environment.clock.wallMs())
  }
}

/**
 * Restores the producer state as of the offset `end`. Loads the newest snapshot at or below `end`, and then applies the
 * batches between the snapshot's offset and `end`.
 */
export function* replayProducers(
  producers: ProducerState,
  segments: Segments,
  logStartOffset: number,
  end: number,
  nowMs: number,
): FilesReading<void> {
  const from = producers.loadSnapshot(Math.min(logStartOffset, end), end, nowMs)
  for (const segment of from < end ? segments.from(from) : []) {
    if (segment.baseOffset >= end) break
    const position = segment.offsetIndex.lookup(from).position
    yield* inFile(
      segment.path,
      eachBatch(position, segment.writtenBytes, (batch) => {
        if (batch.baseOffset >= end) return false
        if (batch.baseOffset >= from && batch.hasProducerId) producers.update(batch)
        return true
      }),
    )
  }
  producers.advanceTo(end)
}

const isSwapLog = (name: string): boolean => name.endsWith(LOG_SUFFIX + SWAP_SUFFIX)

/**
 * Returns whether a batch is intact. The size and the magic byte of the batch must already have been checked. The
 * caller must also check the base offset, because the checksum does not cover that field.
 */
function isSound(batch: BatchView): boolean {
  return batch.verifyCrc() && batch.lastOffset >= batch.baseOffset
}
