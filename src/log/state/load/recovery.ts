import type { BatchView } from '../../../../protocol/records/batch.ts'
import { assert } from '../../../base/assert.ts'
import { DiskError, isDiskFull } from '../../../base/disk.ts'
import { SALVAGED_SUFFIX } from '../../file-names.ts'
import { copyRange } from '../../files/copy-range.ts'
import type { FilesReading } from '../../files/disk-reader.ts'
import { runAtOnce } from '../../files/disk-work.ts'
import type { AbortedTxn } from '../../segment/indexes/txn-index.ts'
import { eachValidBatch } from '../../segment/scan-segment.ts'
import type { Segment } from '../../segment/segment.ts'
import type { CutRecords } from '../../shared/set-aside.ts'
import type { TopicConfig } from '../../topic-config.ts'
import type { LogParts } from '../damage/check-segment.ts'
import type { ProducerState } from '../producers/producer-state.ts'
import { emptyProducers, rebuildIndexes, replayProducers } from '../replay.ts'
import type { LeaderEpochs } from '../side-files/leader-epochs.ts'
import type { Survey, ValidEnd } from './survey.ts'

/**
 * Reads the segments that a start cannot trust, and rebuilds what is derived from them. The log ends at a torn write.
 * Damage with a valid batch behind it stays in place (ADR 23).
 */
export class Recovery {
  /** True if the bytes that were cut off may have held committed records. */
  hasCutRecords = false
  readonly #survey: Survey
  readonly #log: LogParts
  readonly #producers: ProducerState
  readonly #config: TopicConfig
  readonly #savedEpochs: LeaderEpochs['entries']

  constructor(survey: Survey, producers: ProducerState, config: TopicConfig) {
    this.#survey = survey
    this.#log = survey.parts
    this.#producers = producers
    this.#config = config
    this.#savedEpochs = survey.parts.epochs.entries
  }

  /**
   * Recovers the suspect segments, and the unflushed ones.
   *
   * @returns true if the producer state now covers the unflushed segments
   */
  *run(): FilesReading<boolean> {
    const { suspects, unflushed } = this.#survey
    const { segments, epochs } = this.#log
    const producers = this.#producers
    const [first] = unflushed
    const scratch = emptyProducers(this.#log, producers.snapshots)
    for (const segment of segments.all) {
      if (segment === first) break
      if (suspects.has(segment)) yield* this.#recoverAlone(segment, scratch)
    }
    scratch.release()
    if (first === undefined) return false
    yield* replayProducers(this.#log, producers, this.#survey.facts.logStartOffset, first.baseOffset)
    // Recovery may truncate the unflushed segments, so forget their leader epochs. The epochs are then rebuilt from the
    // batches that survive.
    epochs.truncateEnd(first.baseOffset)
    for (const segment of unflushed) {
      producers.advanceTo(segment.baseOffset)
      if (segment !== first) yield* this.#meetSnapshot(segment.baseOffset)
      yield* this.#recoverSegment(segment, producers)
    }
    producers.snapshots.removeWhere((offset) => offset > producers.endOffset)
    if (!this.#dropTornRoll()) snapshotIfRoom(this.#log, producers)
    return true
  }

  /**
   * Called at the start of each segment while the log is replayed to rebuild the producer state. Loads the producer
   * snapshot for this offset, or writes one if there is none. A snapshot is more reliable than the replay, because
   * compaction may have removed transaction markers from the log.
   */
  *#meetSnapshot(baseOffset: number): FilesReading<void> {
    if (this.#producers.snapshots.latest(baseOffset) === baseOffset)
      yield* replayProducers(this.#log, this.#producers, this.#survey.facts.logStartOffset, baseOffset)
    snapshotIfRoom(this.#log, this.#producers)
  }

  /** Rebuilds the indexes of a segment below the recovery point, without changing the log's own producer state. */
  *#recoverAlone(segment: Segment, scratch: ProducerState): FilesReading<void> {
    const { baseOffset } = segment
    // Delete the offset index file first. If the process dies before all indexes are written, the restarted broker
    // notices the missing file and repeats the rebuild.
    segment.offsetIndex.discard()
    if (scratch.endOffset !== baseOffset || scratch.snapshots.latest(baseOffset) === baseOffset)
      yield* replayProducers(this.#log, scratch, this.#survey.facts.logStartOffset, baseOffset)
    yield* this.#recoverSegment(segment, scratch)
    if (!segment.damage.hasOffsets)
      this.#log.environment.logger.warn('rebuilt the indexes of a segment', { file: segment.path })
  }

  *#recoverSegment(segment: Segment, producers: ProducerState): FilesReading<void> {
    const { epochs } = this.#log
    const { clean, recoveryPoint } = this.#survey.facts
    const isSaved = (offset: number) => clean || offset < recoveryPoint
    const isStored = !this.#survey.unflushed.includes(segment) && this.#survey.hasSaneAborts(segment)
    const aborts = isStored ? segment.txnIndex.entries() : undefined
    let previous = -1
    const scan = yield* rebuildIndexes(this.#log, segment, producers, {
      intervalBytes: this.#config['index.interval.bytes'],
      epochAt: (offset) =>
        isSaved(offset) ? this.#savedEpochs.findLast(({ startOffset }) => startOffset <= offset)?.epoch : undefined,
      acceptsLastGap: (expected, batch) => this.#survey.acceptsLastGap(segment, expected, batch),
      visit: ({ partitionLeaderEpoch: epoch, baseOffset, nextOffset }) => {
        if (epoch === previous || epoch < 0) return
        previous = epoch
        if (epoch > epochs.latest) epochs.assign(epoch, baseOffset)
        else if (!epochs.agrees(epoch, baseOffset)) epochs.correct(epoch, baseOffset, nextOffset)
      },
    })
    this.#keepEpochsIn(segment)
    if (aborts !== undefined && producers.isPartial)
      keepAborts(segment, aborts, this.#log.segments.next(segment)?.baseOffset ?? scan.endOffset)
    const endsInHole = segment.damage.stretches.some(({ from, start, end }) => from === scan.endPosition && start < end)
    if (endsInHole) segment.endRecovery(segment.sizeBytes)
    else this.#cut(segment, scan)
  }

  /** Only the checkpoint file knows the leader epochs that begin inside damage. */
  #keepEpochsIn({ damage }: Segment): void {
    const { epochs } = this.#log
    for (const { start, end } of damage.stretches) {
      const highest = end < this.#producers.endOffset ? epochs.epochAt(end) : undefined
      for (const { epoch, startOffset } of this.#savedEpochs) {
        const fits = epoch > (epochs.epochAt(startOffset) ?? -1) && epoch <= (highest ?? epoch)
        if (fits && start <= startOffset && startOffset < end) epochs.correct(epoch, startOffset, startOffset + 1)
      }
    }
  }

  /** Returns whether a power failure had torn a roll, whose later segments have now left the log. */
  #dropTornRoll(): boolean {
    const { segments, environment } = this.#log
    const hasBatches = (segment: Segment): boolean => segment.readEndOffset() > segment.baseOffset
    const roll = this.#survey.findTornRoll(hasBatches)
    if (roll === undefined) return false
    const { torn, valid, later } = roll
    if (later.some(hasBatches)) {
      const fields = { file: torn.path, endOffset: valid.endOffset, formerEnd: segments.active.readEndOffset() }
      environment.logger.warn('a power failure has torn an unsynced segment; the later records are set aside', fields)
    }
    segments.remove(later)
    for (const segment of later.toReversed()) {
      if (hasBatches(segment)) this.#setAsideBehind(torn, segment)
      else this.#cut(segment, { endPosition: 0, endOffset: segment.baseOffset })
      segment.removeFiles()
      this.#producers.snapshots.remove(segment.baseOffset)
    }
    torn.damage.dropLast()
    this.#cut(torn, valid, later.find(({ sizeBytes }) => sizeBytes > 0)?.baseOffset)
    return true
  }

  #setAsideBehind(torn: Segment, segment: Segment): void {
    const { path: file, baseOffset } = segment
    const { disk, setAside } = this.#log.environment
    const { home, unsyncedMarks } = this.#survey
    assert(unsyncedMarks?.has(torn) === true, `${file} has records, and follows no torn roll`)
    const cut: CutRecords = { start: baseOffset, end: segment.readEndOffset(), reason: 'torn' }
    this.hasCutRecords = true
    segment.release()
    setAside.keep(home.dir, cut, [{ file, baseOffset }])
    if (disk.exists(file))
      throw new DiskError('ENOSPC', `there is no room to set aside ${file}, which follows a torn write`)
    // If the segment came back in another power failure, it would overlap the new records.
    disk.syncDir(home.dir)
  }

  /** A bad block may be readable later, so the file itself is set aside, and a copy of its valid part takes its place. */
  #replaceUnreadable(segment: Segment, endPosition: number, cut: CutRecords): void {
    const { disk, setAside } = this.#log.environment
    const { path: file, baseOffset } = segment
    const { dir } = this.#survey.home
    segment.closeFile()
    runAtOnce(copyRange(disk, file, file + SALVAGED_SUFFIX, { from: 0, to: endPosition }))
    disk.syncDir(dir)
    setAside.keep(dir, cut, [{ file, baseOffset }])
    if (disk.exists(file)) {
      disk.remove(file + SALVAGED_SUFFIX)
      throw new DiskError('ENOSPC', `there is no room to set aside ${file}, which has a bad block`)
    }
    disk.rename(file + SALVAGED_SUFFIX, file)
  }

  /** A segment that has come back may begin at offsets which the segment before it has used for other records. */
  #setAsideOverlap(segment: Segment, from: number): void {
    const { path: file, sizeBytes: to } = segment
    if (this.#log.segments.next(segment) === undefined || from >= to) return
    let [start, end, isLoss] = [Number.POSITIVE_INFINITY, 0, false]
    const fits = ({ baseOffset }: BatchView) => baseOffset >= segment.baseOffset
    const add = (batch: BatchView) => {
      if (batch.recordCount === 0 || !fits(batch)) return
      start = Math.min(start, batch.baseOffset)
      end = Math.max(end, batch.nextOffset)
      isLoss ||= !this.#survey.mayHaveOutlastedCut(batch)
    }
    segment.readSync(eachValidBatch(from, to, { fits, add }))
    if (end <= start) return
    const tail = { file, baseOffset: segment.baseOffset, copy: { from, to } }
    const reason = isLoss ? 'diverged' : 'unconfirmed'
    this.#log.environment.setAside.keep(this.#survey.home.dir, { start, end, reason }, [tail])
  }

  /** Removes the bytes after the last valid batch. They have held no offset from `limit` on. */
  #cut(segment: Segment, valid: ValidEnd, limit = Number.POSITIVE_INFINITY): void {
    const { environment, segments } = this.#log
    const { endPosition, endOffset } = valid
    const judged = segments.next(segment) === undefined ? this.#survey.judgeTail(segment, valid) : undefined
    if (judged !== undefined) {
      const cut = { ...judged, end: Math.min(judged.end, limit) }
      this.hasCutRecords = true
      if (cut.reason === 'damaged') this.#survey.damage.losses.damagedEnd = cut.end
      const tail = { file: segment.path, baseOffset: endOffset, copy: { from: endPosition, to: segment.sizeBytes } }
      if (environment.files.use(segment.path, (file) => file.hasBadBlocks))
        this.#replaceUnreadable(segment, endPosition, cut)
      else environment.setAside.keep(this.#survey.home.dir, cut, [tail])
    } else this.#setAsideOverlap(segment, endPosition)
    const bytes = segment.endRecovery(endPosition)
    if (bytes > 0)
      environment.logger.warn('truncated a segment after its last valid batch', { file: segment.path, bytes })
  }
}

/** An index from before the damage knows the markers in it. */
function keepAborts({ txnIndex }: Segment, aborts: readonly AbortedTxn[], endOffset: number): void {
  txnIndex.clear()
  for (const aborted of aborts) if (aborted.lastOffset < endOffset) txnIndex.append(aborted)
}

/**
 * Writes a producer snapshot. On a full disk the snapshot is skipped, so the broker has to read more of the log when it
 * next starts.
 */
export function snapshotIfRoom({ environment }: LogParts, producers: ProducerState): void {
  try {
    producers.takeSnapshot()
  } catch (error) {
    if (!isDiskFull(error)) throw error
    environment.disk.remove(producers.snapshots.path(producers.endOffset))
  }
}
