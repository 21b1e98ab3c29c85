import { BATCH_OVERHEAD, type BatchView } from '../../../protocol/records/batch.ts'
import { assert } from '../../base/assert.ts'
import type { FileRange } from '../../base/chunks.ts'
import { type Disk, type DiskFile, isDiskFull, isMissingFile } from '../../base/disk.ts'
import type { SlabPool } from '../../base/slabs.ts'
import { BEFORE_ALL_CHANGES, type Mark, markChange, takeMark } from '../changes.ts'
import {
  DELETED_SUFFIX,
  LOG_SUFFIX,
  OFFSET_INDEX_SUFFIX,
  SEGMENT_SUFFIXES,
  segmentFile,
  TIME_INDEX_SUFFIX,
  TXN_INDEX_SUFFIX,
} from '../file-names.ts'
import {
  findBatch,
  type LocatedBatch,
  type Reading,
  type ReadStep,
  runAsync,
  runLending,
  runSync,
} from '../files/disk-reader.ts'
import type { OpenFiles } from '../files/open-files.ts'
import type { LogHome } from '../files/side-file.ts'
import { MAX_RELATIVE_OFFSET, OffsetIndex } from './indexes/offset-index.ts'
import { TimeIndex, type TimestampOffset } from './indexes/time-index.ts'
import { TxnIndex } from './indexes/txn-index.ts'
import { locate } from './locate.ts'
import type { ReadAhead } from './read-ahead.ts'
import { ReadMarks } from './read-marks.ts'
import { SegmentAge } from './segment-age.ts'
import { SegmentDamage } from './segment-damage.ts'
import { VerifiedBytes } from './verified-bytes.ts'

const REMOVED = Number.POSITIVE_INFINITY
const BLOCK_BYTES = 64 * 1024

export interface SegmentOptions {
  disk: Disk
  files: OpenFiles
  dir: string
  baseOffset: number
  createdMs: number
  /** True if the segment's files do not exist yet, or if their content must be ignored. */
  fresh: boolean
  /** A suffix, such as .cleaned, for the names of all files of the segment. By default there is none. */
  suffix?: string
}

/** Where a truncation cuts a segment, and what is left of it. */
export interface SegmentCut {
  /** Where the first batch begins that goes. */
  readonly batchPosition: number
  /** The new size, which also leaves out damage just before that batch. */
  readonly position: number
  /** The index entries from this offset on go. */
  readonly offset: number
  /** False if the other entries must go too. */
  readonly indexesFit: boolean
  readonly endOffset: number
  readonly max: TimestampOffset
}

/**
 * Represents one segment of a log, which consists of a data file and its indexes. This class tracks sizes and
 * positions, and adds index entries. `Log` decides what may be appended, when to write and when to roll. Invariants:
 * `writtenBytes` never exceeds `sizeBytes`, all bytes below `writtenBytes` are in the file, and the segment holds only
 * complete batches, except for its `damage`.
 */
export class Segment {
  readonly baseOffset: number
  path: string
  readonly offsetIndex: OffsetIndex
  readonly timeIndex: TimeIndex
  readonly txnIndex: TxnIndex
  /** Whether the indexes were rebuilt when the log was loaded. */
  isRecovered = false
  /** The number of bytes appended, including those that are not yet written to the file. */
  sizeBytes = 0
  /** Bytes written to the file. */
  writtenBytes = 0
  /** Bytes known to be synced to disk. */
  flushedBytes = 0
  /** Set once the write-back of the volume takes care of this segment. */
  writeBack: { beforeSync(segment: Segment): Promise<void> | undefined } | undefined
  /** The bytes for which a write-back or a sync has begun. */
  #sentBytes = 0
  /** Settles after all steps of the write-back so far, and rejects if one has failed. */
  #writtenBack: Promise<void> | undefined
  createdMs: number
  readonly #disk: Disk
  readonly #files: OpenFiles
  #dir: string
  #suffix: string
  #max: TimestampOffset | undefined
  readonly age = new SegmentAge()
  #firstTimestamp: number | undefined
  readonly readMarks = new ReadMarks()
  readonly verified: VerifiedBytes
  readonly damage = new SegmentDamage()
  /** True if the segment has leader epochs that the log's cache cannot hold, because they do not ascend. */
  hasUnlistedEpochs = false
  /** The blocks of the file in which this process has written or read a batch without records. */
  #emptyBlocks: Set<number> | undefined
  /** The moment of the last cut. A segment that has left the log counts as changed since any mark. */
  #changedAt: number = BEFORE_ALL_CHANGES
  /** True if tiered storage is to take the segment off the disk, because its log directory exceeds its limit. */
  isSurplus = false
  /** True if `OwnSegments` knows of the appends of this run. */
  areWritesListed = false
  /** True while the index files are complete, which the next append ends. */
  #indexesTrimmed = true
  /** True while the segment file is preallocated, and so is longer than the batches in it. */
  #preallocated = false
  /**
   * Bytes before this file position must not be overwritten, because a socket may still be sending them with sendfile
   * (see `range`).
   */
  #sharedBytes = 0
  #isCutUnsynced = false
  /** Set while the removal of segments by a cut is unsynced. It lists the other directories that have changed. */
  #cutDirs: readonly string[] | undefined
  /**
   * True if a read error has occurred while this file was being sent to a socket. Later fetches read the file into
   * buffers instead of using sendfile, so that the error can be reported.
   */
  isUnreadable = false

  constructor(options: SegmentOptions) {
    const { disk, dir, baseOffset, fresh } = options
    this.#disk = disk
    this.#files = options.files
    this.#dir = dir
    this.#suffix = options.suffix ?? ''
    this.baseOffset = baseOffset
    this.createdMs = options.createdMs
    this.verified = new VerifiedBytes(options.createdMs)
    this.path = this.#file(LOG_SUFFIX)
    this.offsetIndex = new OffsetIndex(disk, this.#file(OFFSET_INDEX_SUFFIX), baseOffset, fresh)
    this.timeIndex = new TimeIndex(disk, this.#file(TIME_INDEX_SUFFIX), baseOffset, fresh)
    this.txnIndex = new TxnIndex(disk, this.#file(TXN_INDEX_SUFFIX), fresh)
    if (fresh) {
      this.#max = { timestamp: -1, offset: baseOffset }
    }
  }

  #file(kind: string): string {
    return segmentFile(this.#dir, this.baseOffset, kind) + this.#suffix
  }

  /** Returns whether the segment was cut since the mark, or has left the log. A read must then be repeated. */
  hasChangedSince(mark: Mark): boolean {
    return this.#changedAt > mark
  }

  /** True once the segment has left the log; its files are being deleted. */
  get isRemoved(): boolean {
    return this.#changedAt === REMOVED
  }

  /** Creates the files of a new, empty segment. */
  create(preallocateBytes = 0): void {
    this.#files.use(
      this.path,
      (file) => {
        if (preallocateBytes > 0) file.truncate(preallocateBytes)
      },
      true,
    )
    this.#preallocated = preallocateBytes > 0
    this.openIndexes()
  }

  /**
   * Initializes this object for a segment that already exists on disk. The segment's size is taken from the size of its
   * `.log` file.
   */
  openExisting(): void {
    this.sizeBytes = this.#disk.stat(this.path)?.size ?? 0
    this.writtenBytes = this.sizeBytes
    this.flushedBytes = this.sizeBytes
    this.#sentBytes = this.sizeBytes
    if (this.sizeBytes === 0) this.#clearIndexes()
    else this.age.inherit()
  }

  /** Returns true if the file is longer than was known. A copy from before a compaction has needed records there. */
  growToFile(): boolean {
    const size = this.#files.use(this.path, (file) => file.size())
    if (size <= this.sizeBytes) return false
    this.sizeBytes = size
    this.writtenBytes = size
    this.readMarks.clear()
    this.verified.clear()
    return true
  }

  #clearIndexes(): void {
    this.offsetIndex.clear()
    this.timeIndex.clear()
    this.txnIndex.clear()
  }

  get isSynced(): boolean {
    return this.flushedBytes >= this.sizeBytes
  }

  /** Whether records were added since the indexes were written. */
  get hasOpenIndexes(): boolean {
    return !this.#indexesTrimmed && this.sizeBytes > 0
  }

  openIndexes(): void {
    if (!this.#indexesTrimmed) return
    this.offsetIndex.open()
    this.timeIndex.open()
    this.#indexesTrimmed = false
  }

  /**
   * The largest timestamp in the segment, or -1 if there is none. `offset` is the last offset of the batch in which
   * that timestamp first appears.
   */
  get maxTimestamp(): TimestampOffset {
    if (this.needsTimestampScan) this.readSync(this.scanMaxTimestamp())
    this.#max ??= this.timeIndex.last()
    return this.#max
  }

  /** True while `maxTimestamp` would block for `scanMaxTimestamp`, because the disk cannot read the time index. */
  get needsTimestampScan(): boolean {
    return this.#max === undefined && this.timeIndex.count === 0 && this.timeIndex.hasBadBlock
  }

  /** False while `maxTimestamp` would read the time index. */
  get knowsMaxTimestamp(): boolean {
    return this.#max !== undefined
  }

  /** Time of the last write to the file. */
  get modifiedMs(): number {
    return this.#disk.stat(this.path)?.modifiedMs ?? this.createdMs
  }

  /**
   * The time from which retention measures the segment's age. It is the largest record timestamp, or the time of the
   * last write if no record has a timestamp.
   */
  get largestTimestampMs(): number {
    const { timestamp } = this.maxTimestamp
    return timestamp >= 0 ? timestamp : this.modifiedMs
  }

  /** Returns whether `lastOffset` fits in the indexes, which store offsets relative to the segment's base offset. */
  holdsOffset(lastOffset: number): boolean {
    return lastOffset - this.baseOffset <= MAX_RELATIVE_OFFSET
  }

  /**
   * Adds a batch to the segment's size and to its indexes, but does not write the batch.
   *
   * @returns the file position at which the batch must be written
   */
  append(batch: BatchView, indexIntervalBytes: number): number {
    const position = this.sizeBytes
    this.openIndexes()
    this.index(batch, position, indexIntervalBytes)
    this.sizeBytes += batch.sizeInBytes
    return position
  }

  /**
   * Adds an index entry if more than `indexIntervalBytes` have been appended since the previous entry. The same rule is
   * used when appending and during recovery.
   */
  index(batch: BatchView, position: number, indexIntervalBytes: number): void {
    if (position === 0) this.#firstTimestamp = batch.maxTimestamp
    this.noteIfEmpty(batch, position)
    if (batch.maxTimestamp > this.maxTimestamp.timestamp) {
      this.#max = { timestamp: batch.maxTimestamp, offset: batch.lastOffset }
      this.age.isMaxConfirmed = true
    }
    if (position - this.offsetIndex.lastPosition > indexIntervalBytes) {
      this.offsetIndex.append(batch.lastOffset, position)
      this.timeIndex.maybeAppend(this.maxTimestamp)
    }
  }

  noteIfEmpty(batch: BatchView, position: number): void {
    if (batch.sizeInBytes !== BATCH_OVERHEAD) return
    this.#emptyBlocks ??= new Set()
    this.#emptyBlocks.add(Math.floor(position / BLOCK_BYTES))
  }

  mayHaveEmptyBatches(position: number, bytes: number): boolean {
    if (this.#emptyBlocks === undefined) return false
    for (let at = Math.floor(position / BLOCK_BYTES); at * BLOCK_BYTES < position + bytes; at++)
      if (this.#emptyBlocks.has(at)) return true
    return false
  }

  /**
   * Clears the indexes and other state derived from the segment's batches. Called before log recovery rereads the
   * segment.
   */
  beginRecovery(): void {
    this.isRecovered = true
    this.age.inheritedMaxMs = -1
    this.flushedBytes = 0
    this.#indexesTrimmed = false
    this.#clearIndexes()
    this.#max = { timestamp: -1, offset: this.baseOffset }
    this.#firstTimestamp = undefined
    this.readMarks.clear()
    this.verified.clear()
  }

  /**
   * Ends recovery by truncating the file at `position`, where the valid batches end.
   * @returns the number of bytes removed
   */
  endRecovery(position: number): number {
    const cut = this.sizeBytes - position
    if (cut > 0) this.damage.dropFrom(position)
    if (cut > 0) this.#files.use(this.path, (file) => file.truncate(position))
    this.sizeBytes = position
    this.writtenBytes = position
    try {
      this.close()
    } catch (error) {
      if (!isDiskFull(error)) throw error
      // The indexes could not be written completely, because the disk is full. Remove the offset index file: the log
      // can be read without that file, and the broker rebuilds the file when it restarts.
      this.offsetIndex.discard()
    }
    return cut
  }

  write(position: number, buffers: readonly Uint8Array[], bytes: number): void {
    this.#files.use(this.path, (file) => file.write(position, buffers))
    this.writtenBytes = position + bytes
    this.#sentBytes = Math.min(this.#sentBytes, position)
    this.verified.add(position, position + bytes)
  }

  get dirtyBytes(): number {
    return Math.max(0, this.writtenBytes - this.#sentBytes)
  }

  /** Leaves the dirty bytes to the operating system. */
  skipWriteBack(): void {
    this.#sentBytes = this.writtenBytes
  }

  /**
   * Writes the oldest dirty bytes to the disk, in whole pages: an append would wait for a last page that is being
   * written. Returns undefined if the file system cannot write a part of a file.
   */
  writeBackStep(maxBytes: number, pageBytes: number): Promise<void> | undefined {
    let isSupported = true
    const step = this.#files.useAsync(this.path, async (file) => {
      const limit = Math.min(this.#sentBytes + maxBytes, this.writtenBytes)
      const end = limit - (limit % pageBytes)
      const part = file.underlying.writeBack?.(this.#sentBytes, end - this.#sentBytes)
      isSupported = part !== undefined
      this.#sentBytes = end
      await part
    })
    if (!isSupported) return undefined
    const ended = step.catch((error: unknown) => {
      // The unfinished copy of a compaction does not follow a rename of its directory.
      if (!isMissingFile(error)) throw error
    })
    this.#writtenBack = Promise.all([this.#writtenBack, ended]).then(() => {})
    return this.#writtenBack
  }

  /**
   * Completes the index files, for example when the segment is rolled: adds the final time index entry, and cuts off
   * unused space. Later appends are allowed, but require another call of `close`.
   *
   * @returns false if the index files were already complete
   */
  close(): boolean {
    this.syncCut()
    if (this.#preallocated) this.#files.use(this.path, (file) => file.truncate(this.sizeBytes))
    this.#preallocated = false
    if (this.#indexesTrimmed) return false
    this.timeIndex.maybeAppend(this.maxTimestamp)
    this.timeIndex.trim()
    this.txnIndex.persist()
    // Write the offset index last. If the broker crashes before this point, the missing file makes the next startup
    // rebuild all three indexes.
    this.offsetIndex.trim()
    this.#indexesTrimmed = true
    return true
  }

  /**
   * Syncs the bytes that have been written to the segment file.
   *
   * @param withIndexes whether to sync the index files too. Pass true once the segment is closed for appends. Before
   *   that, the indexes need no sync, because recovery rebuilds them after an unclean shutdown.
   */
  async flush(withIndexes: boolean): Promise<void> {
    const writing = this.writeBack?.beforeSync(this)
    if (writing !== undefined) await writing
    const bytes = this.writtenBytes
    const mark = takeMark()
    this.#sentBytes = bytes
    const files = withIndexes ? [this.offsetIndex.sync(), this.timeIndex.sync(), this.txnIndex.sync()] : []
    if (bytes > this.flushedBytes) files.push(this.#files.useAsync(this.path, (file) => file.syncAsync()))
    await Promise.all(files)
    // The operating system reports a failed write only once, and may have told the write-back.
    if (this.#writtenBack !== undefined) await this.#writtenBack
    if (!this.hasChangedSince(mark)) this.flushedBytes = Math.max(this.flushedBytes, bytes)
  }

  /**
   * Returns the time from which the segment's age is measured for segment.ms. This is the max timestamp of the first
   * batch, or -1 if there is none.
   */
  firstTimestamp(): number {
    if (this.writtenBytes > 0) this.#firstTimestamp ??= this.firstBatch()?.maxTimestamp ?? -1
    return this.#firstTimestamp ?? -1
  }

  /** Returns bytes of the file, with zeros for those behind its end. */
  peek(position: number, length: number): Buffer {
    const bytes = Buffer.alloc(length)
    if (position < this.writtenBytes) this.#files.use(this.path, (file) => file.read(position, bytes))
    return bytes
  }

  readSync<T>(reading: Reading<T>): T {
    return this.#files.use(this.path, (file) => runSync(file, reading))
  }

  readAsync<T>(reading: Reading<T>): Promise<T> {
    return this.#files.useAsync(this.path, (file) => runAsync(reading, (step, to) => file.readAsync(step.position, to)))
  }

  /**
   * Reads from this segment into buffers that are borrowed from the pool `slabs`. The buffers are reused after the read
   * (see `runLending`).
   */
  readLending<T>(reading: Reading<T>, slabs: SlabPool, readAhead?: ReadAhead): Promise<T> {
    const take = (step: ReadStep) => readAhead?.take(this, step)
    return this.#files.useAsync(this.path, (file) => runLending(file, reading, slabs, take))
  }

  isCached(position: number, length: number): boolean {
    return this.#files.use(this.path, (file) => file.underlying.isCached?.(position, length) ?? false)
  }

  /**
   * Whether an append would overwrite bytes that sendfile may still be sending. This can happen after a truncation on a
   * full disk. Normally the segment switches to a truncated copy of its file, but if there is no room for a copy, the
   * file is truncated in place.
   */
  get endsInSentRange(): boolean {
    return this.hasSentFrom(this.sizeBytes)
  }

  /** Returns whether sendfile may still be sending bytes at or after `position`. */
  hasSentFrom(position: number): boolean {
    return position < this.#sharedBytes
  }

  /**
   * Returns a file range that a socket can send with sendfile. The bytes must already be written to the file. Each
   * range keeps its file open, so this method returns undefined if too many files are already held open that way.
   */
  range(position: number, length: number, findNext: (file: DiskFile) => number | undefined): FileRange | undefined {
    const lease = this.#files.lease(this.path)
    if (lease === undefined) return undefined
    this.#sharedBytes = Math.max(this.#sharedBytes, position + length)
    const onUnreadable = () => {
      this.isUnreadable = true
    }
    const nextOffset = () => findNext(lease.file)
    return { isExternal: true, file: lease.file, position, length, onUnreadable, nextOffset, release: lease.release }
  }

  /**
   * Reads from `position` of the segment file into the buffer `into`, and returns the number of bytes read. The buffer
   * is filled unless the file ends first.
   */
  readInto(position: number, into: Buffer): Promise<number> {
    return this.#files.useAsync(this.path, (file) => file.readAsync(position, into))
  }

  /** Finds the first batch that ends at or above `offset`. Throws SuspectedDamage if unknown damage is in the way. */
  locate(offset: number): Reading<LocatedBatch | undefined> {
    return locate(this, offset)
  }

  /** Like `findBatch` from `position` to the end of the file, but continues behind known damage. */
  *find(position: number, matches: (batch: BatchView, position: number) => boolean): Reading<LocatedBatch | undefined> {
    const { writtenBytes } = this
    for (let at = this.damage.intactFrom(Math.max(0, position)); at < writtenBytes;) {
      const end = this.damage.intactEnd(at, writtenBytes)
      const found = yield* findBatch(at, end, matches)
      if (found !== undefined) return found
      at = this.damage.intactFrom(end)
    }
    return undefined
  }

  firstBatch(): BatchView | undefined {
    return this.writtenBytes === 0 ? undefined : this.readSync(this.find(0, () => true))?.batch
  }

  /**
   * A quick integrity check: the last entry of each index must agree with the .log file, and that file must end with a
   * complete batch. If the active segment fails this check at startup, it is recovered even after a clean shutdown.
   */
  get indexesFit(): boolean {
    if (this.writtenBytes === 0) return true
    const last = this.offsetIndex.last()
    if (this.offsetIndex.count > 0) {
      const located = this.readSync(this.find(last.position, () => true))
      if (located?.batch.lastOffset !== last.offset) return false
    }
    // Check that the file ends with a complete batch. Otherwise new records would be appended after garbage, where no
    // reader could find them.
    const end = this.readLast((batch, position) => position + batch.sizeInBytes) ?? last.position
    if (end !== this.writtenBytes) return false
    if (this.timeIndex.count === 0) return true
    const { offset } = this.timeIndex.last()
    return offset >= this.baseOffset && offset < this.readEndOffset()
  }

  /**
   * Returns the offset after the last batch. To find it, this method reads the batch headers from the last indexed
   * position to the end of the file.
   */
  readEndOffset(): number {
    return this.readLast((batch) => batch.nextOffset) ?? this.baseOffset
  }

  readLast(fieldOf: (batch: BatchView, position: number) => number): number | undefined {
    if (this.writtenBytes === 0) return undefined
    let field: number | undefined
    this.readSync(
      this.find(this.offsetIndex.last().position, (batch, position) => {
        field = fieldOf(batch, position)
        return false
      }),
    )
    return field
  }

  /** Returns the offset after the last batch of a closed segment. */
  *findEndOffset(): Reading<number> {
    const indexed = this.offsetIndex.peekLast()
    let end = this.baseOffset
    let isSound = indexed.position === 0
    const visit = (batch: BatchView): boolean => {
      isSound ||= batch.lastOffset === indexed.offset
      end = batch.nextOffset
      return false
    }
    if (indexed.position >= 0) yield* this.find(indexed.position, visit)
    if (isSound) return end
    // The last entry of the offset index is wrong, so read all batch headers of the segment.
    end = this.baseOffset
    yield* this.find(0, visit)
    return end
  }

  /**
   * Makes the cut, and reopens the segment for appends. `syncCut` must follow before the next append or leader epoch.
   * @param copy a synced file with the bytes that stay, which then replaces the segment's file
   */
  truncate({ position, offset, indexesFit, max }: SegmentCut, nowMs: number, copy?: string): void {
    assert(!this.isRemoved, `${this.path} is cut after it has left the log`)
    this.damage.dropFrom(position)
    this.#changedAt = markChange()
    this.age.truncated()
    this.offsetIndex.truncateTo(offset)
    this.timeIndex.truncateTo(offset)
    if (position === 0) this.txnIndex.clear()
    else this.txnIndex.truncateTo(offset)
    this.readMarks.clear()
    this.verified.clear()
    if (position < this.sizeBytes) {
      if (copy === undefined) this.#files.use(this.path, (file) => file.truncate(position))
      else this.#replaceFile(copy)
      this.#isCutUnsynced = copy === undefined
      this.sizeBytes = position
      this.writtenBytes = position
      this.flushedBytes = Math.min(this.flushedBytes, position)
    }
    if (!indexesFit) {
      this.offsetIndex.clear()
      this.timeIndex.clear()
    }
    if (this.sizeBytes === 0) {
      this.createdMs = nowMs
      this.#firstTimestamp = undefined
    }
    this.#max = max
    this.#indexesTrimmed = true
    this.openIndexes()
  }

  /** Notes that a cut has removed other segments, or moved them to `dirs`. `syncCut` must follow. */
  cutNames(dirs: readonly string[]): void {
    this.#cutDirs = [...(this.#cutDirs ?? []), ...dirs]
  }

  get hasUnsyncedCut(): boolean {
    return this.#isCutUnsynced || this.#cutDirs !== undefined
  }

  *#unsyncedDirs(): Generator<string, void, undefined> {
    const dirs = this.#cutDirs
    for (const dir of dirs ?? []) if (this.#disk.exists(dir)) yield dir
    yield this.#dir
    if (this.#cutDirs === dirs) this.#cutDirs = undefined
  }

  /**
   * Syncs the last cut, unless that is done. Otherwise the removed records could reappear after a power failure, and a
   * newer checkpoint of the high watermark could make them look committed.
   */
  syncCut(): void {
    if (this.#cutDirs) for (const dir of this.#unsyncedDirs()) this.#disk.syncDir(dir)
    if (this.#isCutUnsynced) this.#files.use(this.path, (file) => file.sync())
    this.#isCutUnsynced = false
  }

  async syncCutAsync(): Promise<void> {
    const mark = takeMark()
    if (this.#isCutUnsynced) await this.#files.useAsync(this.path, (file) => file.syncAsync())
    if (!this.hasChangedSince(mark)) this.#isCutUnsynced = false
    if (this.#cutDirs) for (const dir of this.#unsyncedDirs()) await this.#disk.syncDirAsync(dir)
  }

  #replaceFile(copyPath: string): void {
    this.closeFile()
    this.#disk.rename(copyPath, this.path)
    this.#disk.syncDir(this.#dir)
    this.#sharedBytes = 0
  }

  /** Takes `maxTimestamp` from the batch headers. */
  *scanMaxTimestamp(): Reading<void> {
    let max = { timestamp: -1, offset: this.baseOffset }
    yield* this.find(0, (batch) => {
      if (batch.maxTimestamp > max.timestamp) max = { timestamp: batch.maxTimestamp, offset: batch.lastOffset }
      return false
    })
    // An append or a truncation may have set it meanwhile.
    this.#max ??= max
  }

  /**
   * Adds the suffix `.deleted` to the names of the segment's files. The files are removed later by `removeFiles`, once
   * file.delete.delay.ms has passed.
   */
  markDeleted(): void {
    this.#changedAt = REMOVED
    // A start tells a half-done removal from a lost segment by the absence of this file, so no older one may be left.
    this.#disk.remove(this.timeIndex.path + DELETED_SUFFIX)
    this.renameTo(DELETED_SUFFIX)
  }

  /** Replaces the suffix of all file names. */
  renameTo(suffix: string): void {
    this.closeFile()
    const present = SEGMENT_SUFFIXES.map((kind) => this.#file(kind))
    this.#suffix = suffix
    this.movedTo(this.#dir)
    SEGMENT_SUFFIXES.forEach((kind, i) => {
      if (!this.#disk.exists(present[i]!)) return
      // An earlier segment may have left a .deleted file with the same name, which a reader may still have open. On
      // Windows, a rename cannot replace an open file, so remove the old file first.
      if (suffix === DELETED_SUFFIX) this.#disk.remove(this.#file(kind))
      this.#disk.rename(present[i]!, this.#file(kind))
    })
  }

  /**
   * Marks the segment as removed and closes its file, so that a new segment with the same base offset can use the file
   * name.
   */
  release(): void {
    this.#changedAt = REMOVED
    this.closeFile()
  }

  removeFiles(): void {
    this.release()
    for (const kind of SEGMENT_SUFFIXES) this.#disk.remove(this.#file(kind))
  }

  /** Gives up an unfinished copy. The directory of a closed log may belong to another log by now. */
  discard({ dir, isClosed }: LogHome): void {
    this.closeFile()
    if (isClosed) return
    this.movedTo(dir)
    this.removeFiles()
  }

  /**
   * Cleans up after an earlier segment with the same base offset. Call this method before `create`. The indexes are
   * removed. The `.log` file is only emptied, because a partition without records relies on the file's name to recover
   * its log end offset.
   */
  removeLeftovers(): void {
    for (const kind of SEGMENT_SUFFIXES) {
      const file = this.#file(kind)
      const size = this.#disk.stat(file)?.size
      if (size === undefined) continue
      if (kind !== LOG_SUFFIX) this.#disk.remove(file)
      else if (size > 0) this.#files.use(file, (log) => log.truncate(0))
    }
  }

  /** Updates the paths after the directory was renamed. Open files stay open. */
  movedTo(dir: string): void {
    this.#dir = dir
    this.path = this.#file(LOG_SUFFIX)
    this.offsetIndex.path = this.#file(OFFSET_INDEX_SUFFIX)
    this.timeIndex.path = this.#file(TIME_INDEX_SUFFIX)
    this.txnIndex.path = this.#file(TXN_INDEX_SUFFIX)
  }

  closeFile(): void {
    this.#files.drop(this.path)
  }
}
