import { assert } from '../../../base/assert.ts'
import { isDiskFull, unless } from '../../../base/disk.ts'
import { SWAP_SUFFIX } from '../../file-names.ts'
import { markCut } from '../../files/cut-mark.ts'
import { call, type DiskWork, runAtOnce } from '../../files/disk-work.ts'
import type { Segment, SegmentCut } from '../../segment/segment.ts'
import { ENTRY_BYTES, type SetAsideReason } from '../../shared/set-aside.ts'
import type { SetAsideWriter } from '../../shared/set-aside-writer.ts'
import { fits } from '../../shared/space/volumes.ts'
import type { Flusher } from '../../state/flusher.ts'
import type { Job } from '../../state/job-slot.ts'
import type { LogState } from '../../state/log-state.ts'
import type { ProducerState } from '../../state/producers/producer-state.ts'
import type { Roller } from '../../state/roll.ts'
import { isCompacted } from '../../topic-config.ts'
import type { RemoteHistory } from '../remote/remote-part.ts'
import { installHistory, prepareOffload, saveRemoteRange } from '../remote/remote-part.ts'

/** Writes the checkpoint files of the log's directory. */
interface CheckpointWriter {
  /** Returns when no file has a higher offset than the log. */
  lowerNow(): void
  writeSoon(): void
  /** Resolves with false if the file still has a higher offset, as on a full disk. */
  saveRecoveryPoint(): Promise<boolean>
}

/** What `LogTruncation` has prepared for a cut. */
interface Prepared {
  /** The producer state at the new end. Without it, the log's own is rewound. */
  readonly producers: ProducerState | undefined
  /** The file that replaces the segment's. */
  readonly copy: string | undefined
  readonly aside: SetAsideWriter | undefined
  /** If the cut removes damage before its target, the offsets up to this one stay as a hole. */
  readonly holeEnd: number
}

/**
 * Removes records from a log: truncates its end to match the leader, deletes its oldest segments for retention, and
 * replaces segments with compacted segments.
 */
export class LogTruncator {
  readonly #log: LogState
  readonly #roller: Roller
  readonly #flusher: Flusher
  readonly #checkpoints: CheckpointWriter
  /**
   * The segments whose files can be deleted now: they were removed from the log at least `file.delete.delay.ms` ago.
   */
  readonly #removable: Segment[] = []
  /** True from the lowering of the recovery point until the end of the cut. */
  #isLowered = false

  constructor(log: LogState, roller: Roller, flusher: Flusher, checkpoints: CheckpointWriter) {
    this.#log = log
    this.#roller = roller
    this.#flusher = flusher
    this.#checkpoints = checkpoints
  }

  /** Cuts `last`, and removes the segments after it. */
  cut(last: Segment, cut: SegmentCut, { producers, copy, aside, holeEnd }: Prepared): void {
    const log = this.#log
    const { segments, environment } = log
    const epochs = log.epochs.entries
    assert(log.queue.isEmpty, `${log.dir} has taken records since its cut was planned`)
    this.#beginCut()
    log.tail.clear()
    this.#lowerRecoveryPoint(cut.endOffset)
    this.#lowerCheckpoints()
    markCut(environment.disk, log.dir)
    const gone = segments.from(last.baseOffset).slice(1)
    const isCommitted = cut.endOffset < log.highWatermark
    const asideDirs = aside === undefined ? [] : this.#moveAside(gone, aside, isCommitted)
    aside?.report()
    this.#remove(gone)
    if (gone.length > 0) last.cutNames(asideDirs)
    // Segments that a power failure brings back must not follow one that is cut short.
    if (gone.length > 0 && cut.position < last.sizeBytes) last.syncCut()
    if (cut.position < last.sizeBytes) log.ownSegments?.beforeEnd(log.dir, last, cut.position)
    last.truncate(cut, environment.clock.wallMs(), copy)
    // Lower checkpoints of committed offsets must not reach the disk before the cut.
    if (isCommitted) last.syncCut()
    if (producers === undefined) log.producers.rewindTo(cut.endOffset)
    else log.producers.adopt(producers)
    this.#afterTruncation(cut.endOffset)
    // Nor must a list that lacks the gaps between the removed records.
    if (log.gaps.isUnsaved) last.syncCut()
    this.#roller.takeSnapshot()
    if (holeEnd <= cut.endOffset) return
    last.syncCut()
    for (const { epoch, startOffset } of epochs)
      if (cut.endOffset <= startOffset && startOffset < holeEnd) log.epochs.assign(epoch, startOffset)
    // No batch can tell a start these epochs.
    log.epochs.saveNow(holeEnd)
    this.#roller.rollPastHole(holeEnd)
  }

  #beginCut(): void {
    assert(this.#log.slot.isHeldBy('truncation'), `${this.#log.dir} is cut by a job without the slot`)
    this.#log.changes.note('cut')
  }

  /** Returns whether the disk has room to set aside the records from `offset` on. Whole segments are only renamed. */
  canSetAside(offset: number): boolean {
    const { segments, environment, dir } = this.#log
    const cut = segments.holding(offset)
    const copiedBytes = cut && cut.baseOffset < offset ? cut.sizeBytes - cut.offsetIndex.lookup(offset).position : 0
    return fits(environment, dir, 'internal', copiedBytes + ENTRY_BYTES)
  }

  /** Removes all records, so that the next record is appended at `offset`. */
  startAt(offset: number, aside?: SetAsideWriter, history?: RemoteHistory): void {
    const log = this.#log
    // After a power failure, the old segments may be back beside newer checkpoints. Those must not be below any record.
    const mustSync =
      history !== undefined || (offset < log.logEndOffset && log.segments.first.baseOffset < log.logEndOffset)
    this.#beginCut()
    const lowestEnd = Math.min(offset, log.logStartOffset, log.segments.first.baseOffset)
    this.#lowerRecoveryPoint(lowestEnd)
    this.#lowerCheckpoints()
    // A crash may leave no segment. A tiered log then loads at its stored start, which must not be lower.
    if (log.isTiered && (log.remoteRange?.start ?? lowestEnd) < lowestEnd)
      saveRemoteRange(log, { start: lowestEnd, end: log.segments.first.baseOffset })
    log.ownSegments?.beforeLogStart(log.dir, offset)
    markCut(log.environment.disk, log.dir)
    const asideDirs = aside === undefined ? [] : this.#moveAside(log.segments.all, aside, mustSync)
    aside?.report()
    log.queue.clear()
    log.tail.clear()
    this.#remove(log.segments.all)
    // Remove the old leader epochs and producer snapshots before creating the new segment. Otherwise a crash in between
    // would make recovery apply this stale state to the new segment.
    log.truncated?.add(log.epochs.entries, offset, log.logEndOffset)
    log.epochs.clear()
    log.epochs.saveNow(offset)
    log.producers.snapshots.removeWhere(() => true)
    if (history === undefined) saveRemoteRange(log, { start: offset, end: offset })
    else installHistory(log, history)
    this.#markFirst(offset)
    this.#roller.addSegment(offset)
    log.segments.active.cutNames(asideDirs)
    if (mustSync) log.segments.active.syncCut()
    log.producers.loadSnapshot(offset, offset)
    log.logStartOffset = history?.logStartOffset ?? offset
    this.#afterTruncation(offset)
  }

  /** Moves all segment files out of the log. */
  moveAside(reason: SetAsideReason): void {
    const log = this.#log
    this.#beginCut()
    log.writeQueued()
    const { localLogStartOffset: start, logEndOffset: end } = log
    const aside = log.environment.setAside.open(log.dir, { start, end, reason })
    try {
      if (start < end) this.#moveAside(log.segments.all, aside, true)
    } finally {
      aside.close()
    }
  }

  /**
   * Sets aside the last segments. The newest goes first, so that a crash leaves no gap in the log.
   * @returns the directories that are still to be synced
   */
  #moveAside(gone: readonly Segment[], aside: SetAsideWriter, sync: boolean): string[] {
    const { dir, queue } = this.#log
    assert(queue.isEmpty, `${dir} has unwritten records, which would not be set aside`)
    const filled = gone.filter((segment) => this.hasRecords(segment))
    const files = filled.toReversed().map(({ path, baseOffset }) => ({ file: path, baseOffset }))
    if (files.length === 0) return []
    for (const segment of gone) segment.release()
    // An empty active segment would outlast the moved ones in a crash, behind a gap.
    for (const segment of gone) if (segment.sizeBytes === 0) segment.removeFiles()
    runAtOnce(aside.add(files, sync))
    return sync || aside.dir === undefined ? [] : [aside.dir]
  }

  /** Returns false for a segment that is not worth setting aside. */
  hasRecords(segment: Segment): boolean {
    const { segments, logStartOffset, logEndOffset } = this.#log
    return segment.sizeBytes > 0 && (segments.next(segment)?.baseOffset ?? logEndOffset) > logStartOffset
  }

  /** Lowers the recovery point ahead of a cut, which then need not block for its checkpoint or the leader epochs. */
  *expectCut(end: number): DiskWork {
    const isAbove = this.#flusher.recoveryPoint > end
    this.#lowerRecoveryPoint(end)
    if (isAbove) yield* call({ now: () => {}, later: () => this.#saveLowered() })
  }

  /** Recovery finds the epochs above the stored recovery point in the batches, so their file may lose them early. */
  async #saveLowered(): Promise<void> {
    if (!(await this.#checkpoints.saveRecoveryPoint()) || this.#log.isClosed) return
    this.#log.epochs.expectCut()
    await this.#flusher.flush(0)
  }

  #lowerRecoveryPoint(offset: number): void {
    this.#isLowered ||= offset < this.#flusher.recoveryPoint
    this.#flusher.truncated(offset)
  }

  /** Comes before a cut, because a start takes a log that ends below its stored recovery point for a loss. */
  #lowerCheckpoints(): void {
    // The cut may free the room for the write that follows it.
    unless(isDiskFull, undefined, () => this.#checkpoints.lowerNow())
  }

  #afterTruncation(end: number): void {
    const log = this.#log
    const { producers } = log
    if (log.compactedTo !== undefined) log.compactedTo = Math.min(log.compactedTo, end)
    log.truncated?.add(log.epochs.entries, end, log.logEndOffset)
    log.epochs.truncateEnd(end)
    log.logEndOffset = end
    log.writtenEndOffset = end
    this.#lowerRecoveryPoint(end)
    if (this.#isLowered) log.epochs.saveNow(end)
    if (this.#isLowered || end < log.highWatermark) this.#checkpoints.writeSoon()
    this.#isLowered = false
    log.logStartOffset = Math.min(log.logStartOffset, end)
    log.startDoubtedTo = Math.min(log.startDoubtedTo, end)
    if (end < (log.remoteRange?.start ?? 0)) saveRemoteRange(log, { start: end, end })
    log.gaps.truncateEnd(end)
    producers.snapshots.removeWhere((offset) => offset > end)
    log.highWatermark = Math.min(log.highWatermark, end)
    log.damageChanged()
    log.assertOrder(this.#flusher.recoveryPoint)
  }

  /**
   * Removes the last segments of the log. The newest is removed first, so that a crash partway through leaves no gap in
   * the log.
   */
  #remove(segments: readonly Segment[]): void {
    const log = this.#log
    const newestFirst = segments.toReversed()
    log.segments.remove(segments)
    // The files are closed first, so that none stays open if one of the following steps fails.
    for (const segment of newestFirst) segment.release()
    for (const segment of newestFirst) {
      segment.removeFiles()
      log.producers.snapshots.remove(segment.baseOffset)
    }
    this.#flusher.namesChanged()
  }

  /**
   * Removes the oldest `count` segments, never the active one. Their files are renamed now and deleted after
   * `file.delete.delay.ms`. Nothing is removed during a truncation.
   *
   * @param areUploaded true if tiered storage has the records, so that the log start offset stays
   * @returns the total size of the removed segments
   */
  removeOldest(count: number, areUploaded = false): number {
    const { segments, slot } = this.#log
    const gone = segments.all.slice(0, Math.min(count, segments.count - 1))
    const next = segments.all[gone.length]
    if (gone.length === 0 || next === undefined || slot.isTruncating) return 0
    slot.runAtOnce('retention', () => this.#removeBefore(next, gone, areUploaded))
    return gone.reduce((bytes, segment) => bytes + segment.sizeBytes, 0)
  }

  #removeBefore(next: Segment, gone: readonly Segment[], areUploaded: boolean): void {
    const { segments, producers } = this.#log
    this.#log.ownSegments?.beforeLogStart(this.#log.dir, next.baseOffset)
    if (areUploaded) prepareOffload(this.#log, this.#log.logStartOffset, next.baseOffset)
    else saveRemoteRange(this.#log, { start: next.baseOffset, end: next.baseOffset })
    this.#markFirst(next.baseOffset)
    segments.remove(gone)
    if (!areUploaded) this.#log.advanceLogStart(next.baseOffset)
    else if (this.#log.damage.ranges.length > 0) this.#log.damageChanged()
    for (const segment of gone) producers.snapshots.markDeleted(segment.baseOffset)
    this.#retire(gone)
    this.#log.ownSegments?.afterRemoval(this.#log.dir, gone)
    this.#log.assertOrder(this.#flusher.recoveryPoint)
  }

  #markFirst(baseOffset: number): void {
    const { firstSegmentMark, remoteRange } = this.#log
    firstSegmentMark?.set(baseOffset, remoteRange !== undefined)
  }

  /**
   * Replaces the `old` segments with their compacted version. The replacement is crash-safe: after a crash, the broker
   * either still has the old segments, or completes the replacement from the .swap files.
   * @param compacted the new segment. Its files must already be synced and have the suffix .cleaned. Its base offset
   *   may be higher than that of the first old segment.
   */
  replace(job: Job, old: readonly Segment[], compacted: Segment): void {
    const { segments, producers, tail, ownSegments, dir } = this.#log
    assert(job.hasSlot(), `a ${job.kind} replaces segments of ${dir} without the slot`)
    assert(!old.some((one) => one.hasChangedSince(job.mark)), `segments of ${dir} have changed during a ${job.kind}`)
    ownSegments?.beforeEnd(dir, compacted)
    compacted.renameTo(SWAP_SUFFIX)
    segments.replace(old, compacted)
    this.#log.gaps.segmentsChanged(isCompacted(this.#log.config))
    tail.releaseBelow(segments.next(compacted)!.baseOffset)
    for (const { baseOffset } of old) {
      if (baseOffset !== compacted.baseOffset) producers.snapshots.markDeleted(baseOffset)
    }
    this.#retire(old)
    compacted.renameTo('')
    ownSegments?.afterRemoval(dir, old, compacted)
  }

  /**
   * Marks the files of removed segments as deleted by renaming them, and schedules the deletion of those files after
   * `file.delete.delay.ms`.
   */
  #retire(segments: readonly Segment[]): void {
    const { environment, config } = this.#log
    // The files are closed first, so that none stays open if one of the following steps fails.
    for (const segment of segments) segment.closeFile()
    for (const segment of segments) segment.markDeleted()
    environment.removals.add(config['file.delete.delay.ms'], () => {
      if (this.#removable.length === 0) environment.timers.soon(() => void environment.worker.run(this.#removeDue()))
      for (const segment of segments) this.#removable.push(segment)
    })
    this.#flusher.namesChanged()
  }

  /**
   * Deletes the files of segments that were removed from the log and whose `file.delete.delay.ms` has passed. Yields to
   * the event loop regularly, because thousands of segments can become due at once.
   */
  *#removeDue(): DiskWork {
    for (const segment of this.#removable) {
      this.#removeMarked(segment)
      yield
    }
    this.#removable.length = 0
  }

  #removeMarked(segment: Segment): void {
    const log = this.#log
    if (log.isClosed) return
    try {
      segment.movedTo(log.dir)
      segment.removeFiles()
      log.producers.snapshots.removeMarked(segment.baseOffset)
      this.#markFirst(log.segments.first.baseOffset)
    } catch (error) {
      log.fail(error)
    }
  }
}
