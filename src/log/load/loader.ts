import path from 'node:path'
import type { SegmentGap } from '../../../protocol/checkpoint/segment-gaps.ts'
import type { BatchView } from '../../../protocol/records/batch.ts'
import { DiskError } from '../../base/disk.ts'
import { fileIn } from '../../base/file-in.ts'
import { SalvagingFile } from '../damage/bad-blocks.ts'
import type { LogParts } from '../damage/check-segment.ts'
import { FirstSegmentMark } from '../damage/first-segment-mark.ts'
import { LogDamage } from '../damage/log-damage.ts'
import { scanSegment } from '../damage/scan-segment.ts'
import { SuspectedDamage } from '../damage/suspected-damage.ts'
import { TruncatedBatches } from '../damage/truncated-batches.ts'
import type { LogEnvironment } from '../environment.ts'
import {
  CLEANED_SUFFIX,
  DAMAGE_FILE,
  DELETED_SUFFIX,
  LEADER_EPOCH_FILE,
  LOG_SUFFIX,
  OFFSET_INDEX_SUFFIX,
  offsetOfFile,
  PARTITION_METADATA_FILE,
  REMOTE_RANGE_FILE,
  SALVAGED_SUFFIX,
  SEGMENT_GAP_FILE,
  SEGMENT_SUFFIXES,
  SWAP_SUFFIX,
  segmentFile,
  TIME_INDEX_SUFFIX,
  TRUNCATION_FILE,
  TXN_CHECKSUM_FILE,
  TXN_INDEX_SUFFIX,
} from '../file-names.ts'
import { TxnIndexChecksums } from '../indexes/txn-index-checksums.ts'
import { LeaderEpochs } from '../leader-epochs.ts'
import { SnapshotFiles } from '../producers/producer-snapshots.ts'
import { ProducerState } from '../producers/producer-state.ts'
import { type FilesReading, inFile, runSync } from '../read/disk-reader.ts'
import { type RemoteRange, readRemoteRange, UNKNOWN_RANGE } from '../remote/remote-range-file.ts'
import { replayProducers } from '../replay.ts'
import { segmentOf } from '../roll.ts'
import type { Segment } from '../segment.ts'
import { SegmentGaps } from '../segment-gaps.ts'
import { Segments } from '../segments.ts'
import { preallocatedBytes } from '../space/volumes.ts'
import type { TopicConfig } from '../topic-config.ts'
import { lacksEpochs, lacksLatestEpochs, rebuildEpochs } from './epoch-recovery.ts'
import { Recovery, snapshotIfRoom } from './recovery.ts'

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
  highWatermark: number
  isCompactedByOthers: boolean
  isWrittenByOthers: boolean
  isWrittenByUs: boolean
  hasSnapshots: boolean
  mayBeTiered: boolean
  producerIdExpirationMs: number
}

export interface LoadedLog {
  segments: Segments
  epochs: LeaderEpochs
  producers: ProducerState
  logStartOffset: number
  remoteRange: RemoteRange | undefined
  endOffset: number
  recoveryPoint: number
  /** True if the directory did not exist. */
  isNew: boolean
  gaps: SegmentGaps
  txnChecksums: TxnIndexChecksums
  truncated: TruncatedBatches | undefined
  firstSegmentMark: FirstSegmentMark | undefined
  damage: LogDamage
  /** True if the log has known damage, or has lost records at its end. */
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

const NONE = Number.POSITIVE_INFINITY

class Loader {
  readonly #options: LoadOptions
  readonly #environment: LogEnvironment
  readonly #dir: string
  readonly #segments = new Segments()
  readonly #epochs: LeaderEpochs
  readonly #snapshots: SnapshotFiles
  readonly #producers: ProducerState
  readonly #gaps: SegmentGaps
  readonly #txnChecksums = new TxnIndexChecksums()
  readonly #damage: LogDamage
  readonly #parts: LogParts
  #names = new Set<string>()
  #isNew = false
  #remoteRange: RemoteRange | undefined

  constructor(options: LoadOptions) {
    const { environment, dir } = options
    const { disk, logger } = environment
    this.#options = options
    this.#environment = environment
    this.#dir = dir
    this.#epochs = new LeaderEpochs(disk, fileIn(dir, LEADER_EPOCH_FILE))
    this.#gaps = new SegmentGaps(disk, dir)
    this.#damage = new LogDamage(environment, dir, this.#segments)
    const truncated = options.hasSnapshots ? undefined : new TruncatedBatches(disk, dir)
    this.#parts = { environment, segments: this.#segments, gaps: this.#gaps, epochs: this.#epochs, truncated }
    this.#snapshots = new SnapshotFiles(disk, dir)
    this.#producers = new ProducerState({
      snapshots: this.#snapshots,
      logger,
      expirationMs: options.producerIdExpirationMs,
      memory: this.#environment.producerMemory,
    })
  }

  *load(): FilesReading<LoadedLog> {
    const { recoveryPoint } = this.#options
    this.#list()
    const firstSegmentMark = this.#options.hasSnapshots
      ? undefined
      : new FirstSegmentMark(this.#environment.disk, this.#names)
    const formerStart = firstSegmentMark?.offset ?? 0
    const checkpointedStart = this.#loadStart(firstSegmentMark)
    if (this.#names.size === 0) this.#environment.disk.makeDir(this.#dir)
    const wasRemoving = this.#isHalfRemoved()
    this.#finishSalvage()
    this.#finishSwapNames()
    this.#finishReplacements()
    const epochsProblem = this.#names.has(LEADER_EPOCH_FILE) ? this.#epochs.load() : undefined
    const savedEpochs = this.#epochs.entries
    if (this.#names.has(TRUNCATION_FILE)) this.#loadTruncations()
    if (firstSegmentMark !== undefined) this.#markLostStart(firstSegmentMark, wasRemoving)
    this.#removeOrphans()
    const listed = this.#loadLists()
    this.#snapshots.load([...this.#names])
    const damaged = this.#openSegments()
    this.#restoreEpochs(epochsProblem)
    const bases = this.#segments.all.map((segment) => segment.baseOffset)
    this.#snapshots.removeStrays(bases.length > 0 ? bases : [this.#remoteEnd()])
    const unflushed = this.#isClean ? [] : this.#segments.from(recoveryPoint)
    const holes = yield* this.#findHoles(unflushed[0])
    for (const range of [...listed, ...holes]) for (const segment of this.#affectedBy(range)) damaged.add(segment)
    yield* this.#findReturned(damaged, unflushed[0])
    const recovery = new Recovery(this.#parts, this.#producers, { ...this.#options, clean: this.#isClean }, listed)
    const recovered = yield* recovery.run(damaged, unflushed)
    if (this.#segments.count > 0 && this.#endOffset() < checkpointedStart) this.#dropAll(checkpointedStart)
    if (this.#segments.count === 0) this.#createFirst(Math.max(checkpointedStart, this.#remoteEnd()))
    if (firstSegmentMark !== undefined) this.#renew(firstSegmentMark)
    const endOffset = this.#endOffset()
    const logStartOffset = Math.max(checkpointedStart, this.#remoteRange ? 0 : this.#segments.first.baseOffset)
    this.#parts.truncated?.add(savedEpochs, endOffset, recoveryPoint)
    this.#epochs.truncateEnd(endOffset)
    if (logStartOffset > 0) this.#epochs.truncateStart(logStartOffset)
    yield* this.#loadProducers(logStartOffset, endOffset, recovered, damaged.size > 0)
    this.#gaps.trustedTo = 0
    this.#gaps.truncateEnd(endOffset)
    this.#damage.update(logStartOffset)
    this.#damage.save()
    this.#producers.isPartial &&= this.#damage.ranges.length > 0
    this.#checkEnd(formerStart, endOffset)
    return {
      segments: this.#segments,
      epochs: this.#epochs,
      producers: this.#producers,
      logStartOffset,
      remoteRange: this.#remoteRange,
      endOffset,
      recoveryPoint: this.#isClean ? endOffset : Math.min(recoveryPoint, endOffset),
      isNew: this.#isNew,
      gaps: this.#gaps,
      txnChecksums: this.#txnChecksums,
      truncated: this.#parts.truncated,
      firstSegmentMark,
      damage: this.#damage,
      isIncomplete: this.#damage.ranges.length > 0 || recovery.hasCutRecords || endOffset < recoveryPoint,
      recovered: this.#segments.all.filter(({ isRecovered }) => isRecovered),
      hasTopicId: this.#names.has(PARTITION_METADATA_FILE),
    }
  }

  /** The topic's settings are not known yet, so the files must tell whether the log begins in tiered storage. */
  #loadStart(mark: FirstSegmentMark | undefined): number {
    if (this.#names.has(REMOTE_RANGE_FILE)) this.#remoteRange = readRemoteRange(this.#environment.disk, this.#dir)
    else if (this.#options.mayBeTiered || mark?.isTiered) this.#remoteRange = UNKNOWN_RANGE
    return Math.max(this.#options.logStartOffset, this.#remoteRange?.from ?? 0)
  }

  /** A log without segments continues behind its records in tiered storage, if it has the producer state there. */
  #remoteEnd(): number {
    const end = this.#remoteRange?.to ?? 0
    return this.#names.has(path.basename(this.#snapshots.path(end))) ? end : 0
  }

  #restoreEpochs(problem: string | undefined): void {
    const { recoveryPoint, logStartOffset } = this.#options
    const unread = this.#isClean ? Number.POSITIVE_INFINITY : (this.#segments.holding(recoveryPoint)?.baseOffset ?? 0)
    const lacksOldest = lacksEpochs(this.#epochs, this.#segments, { from: logStartOffset, to: unread })
    if (!lacksOldest && !lacksLatestEpochs(this.#parts, unread)) return
    rebuildEpochs(this.#parts)
    this.#environment.logger.warn('leader epochs were missing and have been restored from the log', {
      dir: this.#dir,
      epochs: this.#epochs.entries.length,
      reason:
        problem ??
        (lacksOldest ? 'the log has records older than the first known epoch' : 'the last batches have another epoch'),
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

  #finishSalvage(): void {
    for (const name of [...this.#names].filter((name) => name.endsWith(SALVAGED_SUFFIX))) {
      if (this.#names.has(name.slice(0, -SALVAGED_SUFFIX.length))) this.#remove(name)
      else this.#changeSuffix(name, SALVAGED_SUFFIX)
    }
  }

  #changeSuffix(name: string, suffix: string, newSuffix = ''): void {
    const target = name.slice(0, -suffix.length) + newSuffix
    this.#environment.disk.rename(fileIn(this.#dir, name), fileIn(this.#dir, target))
    this.#names.delete(name)
    this.#names.add(target)
  }

  /** All files of a new segment are synced before its log file becomes .swap. After a repair it may be the last copy. */
  #finishSwapNames(): void {
    for (const log of [...this.#names].filter(isSwapLog)) {
      for (const kind of SEGMENT_SUFFIXES.slice(1)) {
        const index = log.replace(LOG_SUFFIX + SWAP_SUFFIX, kind + CLEANED_SUFFIX)
        if (this.#names.has(index)) this.#changeSuffix(index, CLEANED_SUFFIX, SWAP_SUFFIX)
      }
    }
  }

  /**
   * Completes or rolls back a compaction that a crash has interrupted. Compaction writes new segments as .cleaned files
   * and then renames those files to .swap. If all .cleaned files were renamed, the .swap files replace the old
   * segments. If .cleaned files remain after `#finishSwapNames`, the old segments are kept.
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
    for (const name of complete) this.#changeSuffix(name, SWAP_SUFFIX)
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
   * Returns the end offset of the last complete batch in a segment file. `isWhole` is true if the file has
   * nothing but valid batches.
   */
  #contentOf(name: string, base: number): { endOffset: number; isWhole: boolean } {
    const { disk } = this.#environment
    const file = new SalvagingFile(disk.open(fileIn(this.#dir, name)))
    try {
      const sizeBytes = file.size()
      const { endOffset, endPosition, stretches } = runSync(file, scanSegment({ sizeBytes, baseOffset: base }))
      return { endOffset, isWhole: endPosition === sizeBytes && stretches.length === 0 }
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

  /** Another program may have fetched the listed batches again. */
  #loadTruncations(): void {
    if (!this.#options.isWrittenByOthers) this.#parts.truncated?.load()
    else {
      this.#remove(TRUNCATION_FILE)
      this.#environment.disk.syncDir(this.#dir)
    }
  }

  /** Reads the lists of legal gaps and of damage, and returns the latter. */
  #loadLists(): readonly SegmentGap[] {
    const { clean, compactedTo } = this.#options
    const listed = this.#names.has(DAMAGE_FILE) ? this.#damage.load() : []
    this.#gaps.wasCompacted = compactedTo > 0
    const hasList = this.#names.has(SEGMENT_GAP_FILE)
    if (hasList && this.#gaps.load() && !this.#options.isCompactedByOthers) return listed
    // Logs from Apache Kafka and early releases do not list the gaps of compaction. If such a log was closed cleanly,
    // all gaps in its compacted range are trusted.
    if (clean && !hasList && listed.length === 0) this.#gaps.trustedTo = compactedTo
    else this.#damage.unlistedTo = compactedTo
    return listed
  }

  /** Returns whether a crash has come between the renames that remove the files of the oldest segment. */
  #isHalfRemoved(): boolean {
    const oldest = this.#lowestIndexed
    const isDeleted = (suffix: string) =>
      this.#names.has(path.basename(segmentFile('', oldest, suffix + DELETED_SUFFIX)))
    return isDeleted(LOG_SUFFIX) && !isDeleted(TIME_INDEX_SUFFIX)
  }

  get #lowestIndexed(): number {
    return Math.min(this.#lowestOffset(OFFSET_INDEX_SUFFIX), this.#lowestOffset(TIME_INDEX_SUFFIX))
  }

  #lowestOffset(suffix: string): number {
    return [...this.#names].reduce(
      (low, name) => (name.endsWith(suffix) ? Math.min(low, offsetOfFile(name) ?? low) : low),
      NONE,
    )
  }

  /**
   * Puts an empty segment in the place of lost oldest segments, which makes them a hole. The loss would otherwise pass
   * for retention, and the followers would remove their copies.
   */
  #markLostStart(mark: FirstSegmentMark, wasRemoving: boolean): void {
    const first = this.#lowestOffset(LOG_SUFFIX)
    const start = this.#expectedStart(first, mark, wasRemoving)
    if (first === NONE || Math.max(start, this.#options.logStartOffset) >= first) return
    const file = segmentFile(this.#dir, start, LOG_SUFFIX)
    this.#environment.disk.open(file, { create: true }).close()
    this.#names.add(path.basename(file))
  }

  /**
   * Returns the offset at which the segments should begin, or NONE if that is unknown. A tiered log has noted it. After a
   * clean shutdown the first leader epoch shows it too. Other programs keep no mark, but a loss may leave indexes.
   */
  #expectedStart(first: number, mark: FirstSegmentMark, wasRemoving: boolean): number {
    const { isWrittenByUs, isWrittenByOthers } = this.#options
    const firstEpoch = this.#epochs.entries[0]?.startOffset ?? NONE
    const noted = this.#remoteRange?.to ?? NONE
    const closed = this.#isClean && this.#remoteRange === undefined ? firstEpoch : NONE
    const isMarked = isWrittenByUs || (mark.offset > 0 && !isWrittenByOthers)
    // The first leader epoch stands in for a lost mark.
    if (isMarked && noted === NONE)
      return first <= firstEpoch && firstEpoch < NONE ? first : Math.min(mark.offset, closed)
    if (wasRemoving && !this.#isClean) return NONE
    return noted < NONE ? noted : Math.min(this.#lowestIndexed, closed)
  }

  /** A raised mark must be durable before the checkpoints say that this program keeps it. */
  #renew(mark: FirstSegmentMark): void {
    const before = mark.offset
    mark.set(this.#dir, this.#segments.first.baseOffset, mark.isTiered || Number.isFinite(this.#remoteRange?.to))
    if (mark.offset > before) this.#environment.disk.syncDir(this.#dir)
  }

  /** Compares the end of each closed segment before `unflushed` with the base offset of the next segment. */
  *#findHoles(unflushed: Segment | undefined): FilesReading<SegmentGap[]> {
    const holes: SegmentGap[] = []
    for (const segment of this.#segments.from(this.#options.logStartOffset).slice(0, -1)) {
      if (segment.baseOffset >= (unflushed?.baseOffset ?? NONE)) break
      // A segment without its index is scanned anyway.
      if (!this.#names.has(path.basename(segment.offsetIndex.path))) continue
      const from = yield* inFile(segment.path, segment.findEndOffset())
      const to = this.#segments.next(segment)!.baseOffset
      const mayEndInDamage = from < to && to <= this.#gaps.trustedTo && !segment.indexesFit
      segment.closeFile()
      if (from > to || (from < to && !this.#gaps.explains({ from, to }, mayEndInDamage)))
        holes.push({ from: segment.baseOffset, to })
    }
    return holes
  }

  /** Adds the segments before `unflushed` that are back from before a truncation to `damaged`. */
  *#findReturned(damaged: Set<Segment>, unflushed: Segment | undefined): FilesReading<void> {
    const { truncated } = this.#parts
    if (!truncated?.hasFile) return
    for (const segment of this.#segments.all) {
      if (segment === unflushed) return
      try {
        if (!damaged.has(segment)) yield* inFile(segment.path, truncated.check(segment, this.#segments.next(segment)))
      } catch (error) {
        if (!(error instanceof SuspectedDamage)) throw error
        damaged.add(segment)
      }
    }
  }

  /** Returns the segments of a damaged range, and those whose transaction indexes may have been built without it. */
  #affectedBy({ from, to }: SegmentGap): Segment[] {
    const trusted = this.#snapshots.offsets.find((offset) => offset >= to) ?? NONE
    return this.#segments.from(from).filter(({ baseOffset }) => baseOffset < trusted)
  }

  /**
   * Logs an error if the log ends below the recovery point. In that case, something other than the broker has destroyed
   * records that were already flushed.
   */
  #checkEnd(formerStart: number, endOffset: number): void {
    const { recoveryPoint, highWatermark } = this.#options
    if (endOffset >= recoveryPoint) return
    this.#damage.former = { start: formerStart, end: Math.min(recoveryPoint, highWatermark) }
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
    if (this.#names.has(TXN_CHECKSUM_FILE)) this.#txnChecksums.load(this.#environment.disk, this.#dir)
    for (const base of bases) {
      const segment = this.#segment(base, false)
      segment.openExisting()
      this.#segments.add(segment)
      this.#distrustEmptyTxnIndex(segment)
      const hasIndex = this.#names.has(path.basename(segmentFile('', base, OFFSET_INDEX_SUFFIX)))
      const hasTxnIndex = this.#names.has(path.basename(segmentFile('', base, TXN_INDEX_SUFFIX)))
      const isSane = hasIndex && (!hasTxnIndex || segment.txnIndex.isSane(base))
      if (!isSane || !this.#txnChecksums.agrees(segment)) damaged.add(segment)
    }
    const active = this.#segments.all.at(-1)
    if (this.#isClean && active !== undefined && !(active.indexesFit && this.#endsAsClosed(active))) damaged.add(active)
    return damaged
  }

  /** A transaction index is created with its first entry. Without its offset index, a segment is indexed anew. */
  #distrustEmptyTxnIndex({ offsetIndex, txnIndex, sizeBytes }: Segment): void {
    if (sizeBytes === 0 || !this.#names.has(path.basename(txnIndex.path))) return
    if (this.#environment.disk.stat(txnIndex.path)?.size === 0)
      for (const index of [offsetIndex, txnIndex]) this.#remove(path.basename(index.path))
  }

  /** Returns whether the offset, the leader epoch and the time of the last batch fit what the clean shutdown has noted. */
  #endsAsClosed(active: Segment): boolean {
    if (active.sizeBytes === 0) return true
    const isLast = (batch: BatchView, position: number) => position + batch.sizeInBytes === active.sizeBytes
    const last = active.readSync(active.find(active.offsetIndex.last().position, isLast))?.batch
    if (last === undefined || !this.#epochs.agrees(last.partitionLeaderEpoch, last.baseOffset)) return false
    if (last.maxTimestamp > active.maxTimestamp.timestamp) return false
    return last.nextOffset === (this.#snapshots.latest() ?? last.nextOffset)
  }

  #segment(baseOffset: number, fresh: boolean): Segment {
    return segmentOf(this.#environment, this.#dir, baseOffset, this.#options.config, fresh)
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
    const cut = { start: this.#segments.first.baseOffset, end: this.#endOffset(), reason: 'outdated' } as const
    const filled = this.#segments.all.filter(({ sizeBytes }) => sizeBytes > 0).toReversed()
    for (const segment of filled) segment.closeFile()
    const files = filled.map(({ path: file, baseOffset }) => ({ file, baseOffset }))
    if (files.length > 0) this.#environment.setAside.keep(this.#dir, cut, files)
    this.#drop([...this.#segments.all])
    this.#snapshots.removeWhere(() => true)
    this.#epochs.clear()
    this.#producers.clear(logStartOffset)
  }

  #createFirst(baseOffset: number): void {
    const { environment, dir, config } = this.#options
    const segment = this.#segment(baseOffset, true)
    segment.create(preallocatedBytes(environment, dir, config))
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
    yield* replayProducers(this.#parts, this.#producers, logStartOffset, endOffset)
    snapshotIfRoom(this.#parts, this.#producers)
  }

  /**
   * Assumes that the log has no producer state, and writes empty producer snapshots to say so. This saves reading the
   * whole log.
   */
  #assumeNoProducers(endOffset: number): void {
    const bases = this.#segments.all.slice(-2).map((segment) => segment.baseOffset)
    for (const offset of [...bases, endOffset]) {
      this.#producers.advanceTo(offset)
      snapshotIfRoom(this.#parts, this.#producers)
    }
  }
}

const isSwapLog = (name: string): boolean => name.endsWith(LOG_SUFFIX + SWAP_SUFFIX)
