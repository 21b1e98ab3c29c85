import type { SegmentGap } from '../../../protocol/checkpoint/segment-gaps.ts'
import type { BatchView } from '../../../protocol/records/batch.ts'
import { DiskError, isDiskFull } from '../../base/disk.ts'
import { copyRange } from '../copy-range.ts'
import type { LogParts } from '../damage/check-segment.ts'
import { flippedBits } from '../damage/flipped-bits.ts'
import type { Scan } from '../damage/scan-segment.ts'
import { SALVAGED_SUFFIX } from '../file-names.ts'
import type { LeaderEpochs } from '../leader-epochs.ts'
import type { ProducerState } from '../producers/producer-state.ts'
import { type FilesReading, findBatch } from '../read/disk-reader.ts'
import { rebuildIndexes, replayProducers, scratchProducers } from '../replay.ts'
import type { Segment } from '../segment.ts'
import type { LoadOptions } from './loader.ts'

/**
 * Reads the segments that a start cannot trust, and rebuilds what is derived from them. Only a torn last write is cut
 * off. Damage with a valid batch behind it stays in place (ADR 23).
 */
export class Recovery {
  /** True if the bytes that were cut off may have held committed records. */
  hasCutRecords = false
  readonly #log: LogParts
  readonly #producers: ProducerState
  readonly #options: LoadOptions
  readonly #listed: readonly SegmentGap[]
  readonly #savedEpochs: LeaderEpochs['entries']

  /** `listed` is the damage that was known before the start. */
  constructor(log: LogParts, producers: ProducerState, options: LoadOptions, listed: readonly SegmentGap[]) {
    this.#log = log
    this.#producers = producers
    this.#options = options
    this.#listed = listed
    this.#savedEpochs = log.epochs.entries
  }

  /**
   * Recovers the damaged segments, and the unflushed ones, which reach from the recovery point to the end of the log.
   *
   * @returns true if the producer state now covers the unflushed segments
   */
  *run(damaged: ReadonlySet<Segment>, unflushed: readonly Segment[]): FilesReading<boolean> {
    const { segments, epochs } = this.#log
    const producers = this.#producers
    const [first] = unflushed
    const scratch = scratchProducers(this.#log, producers)
    for (const segment of segments.all) {
      if (segment === first) break
      if (damaged.has(segment)) yield* this.#recoverAlone(segment, scratch)
    }
    scratch.release()
    if (first === undefined) return false
    yield* replayProducers(this.#log, producers, this.#options.logStartOffset, first.baseOffset)
    // Recovery may truncate the unflushed segments, so forget their leader epochs. The epochs are then rebuilt from the
    // batches that survive.
    epochs.truncateEnd(first.baseOffset)
    for (const segment of unflushed) {
      producers.advanceTo(segment.baseOffset)
      if (segment !== first) yield* this.#meetSnapshot(segment.baseOffset)
      yield* this.#recoverSegment(segment, producers)
    }
    producers.snapshots.removeWhere((offset) => offset > producers.endOffset)
    if (!this.#dropTornRolls(unflushed)) snapshotIfRoom(this.#log, producers)
    return true
  }

  /**
   * Called at the start of each segment while the log is replayed to rebuild the producer state. Loads the producer
   * snapshot for this offset, or writes one if there is none. A snapshot is more reliable than the replay, because
   * compaction may have removed transaction markers from the log.
   */
  *#meetSnapshot(baseOffset: number): FilesReading<void> {
    if (this.#producers.snapshots.latest(baseOffset) === baseOffset)
      yield* replayProducers(this.#log, this.#producers, this.#options.logStartOffset, baseOffset)
    snapshotIfRoom(this.#log, this.#producers)
  }

  /** Rebuilds the indexes of a segment below the recovery point, without changing the log's own producer state. */
  *#recoverAlone(segment: Segment, scratch: ProducerState): FilesReading<void> {
    const { baseOffset } = segment
    // Delete the offset index file first. If the process dies before all indexes are written, the restarted broker
    // notices the missing file and repeats the rebuild.
    segment.offsetIndex.discard()
    if (scratch.endOffset !== baseOffset || scratch.snapshots.latest(baseOffset) === baseOffset)
      yield* replayProducers(this.#log, scratch, this.#options.logStartOffset, baseOffset)
    yield* this.#recoverSegment(segment, scratch)
    if (!segment.damage.hasOffsets)
      this.#log.environment.logger.warn('rebuilt the indexes of a segment', { file: segment.path })
  }

  *#recoverSegment(segment: Segment, producers: ProducerState): FilesReading<void> {
    const { epochs, segments } = this.#log
    const { config, clean, recoveryPoint } = this.#options
    const isSaved = (offset: number) => clean || offset < recoveryPoint
    let previous = -1
    const scan = yield* rebuildIndexes(this.#log, segment, producers, {
      intervalBytes: config['index.interval.bytes'],
      epochAt: (offset) =>
        isSaved(offset) ? this.#savedEpochs.findLast(({ startOffset }) => startOffset <= offset)?.epoch : undefined,
      acceptsLastGap: (expected, batch) => segment !== segments.active || this.#isLegalGap(expected, batch),
      visit: ({ partitionLeaderEpoch: epoch, baseOffset, nextOffset }) => {
        if (epoch === previous || epoch < 0) return
        previous = epoch
        if (epoch > epochs.latest) epochs.assign(epoch, baseOffset)
        else if (!epochs.agrees(epoch, baseOffset)) epochs.correct(epoch, baseOffset, nextOffset)
      },
    })
    this.#keepEpochsIn(segment)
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

  /** Returns false if a gap before the last batch of the log looks like one flipped bit in its base offset. */
  #isLegalGap(expected: number, { baseOffset, nextOffset, lastOffsetDelta }: BatchView): boolean {
    const { gaps, segments } = this.#log
    const { recoveryPoint, highWatermark } = this.#options
    if (gaps.hasFrom(segments.active.baseOffset) || this.#producers.snapshots.latest() === nextOffset) return true
    if (Math.max(recoveryPoint, highWatermark) > expected + lastOffsetDelta + 1) return true
    return flippedBits(expected, baseOffset) > 1
  }

  /**
   * A power failure can take the last writes of a segment, and keep the empty segment that followed. Removes such
   * segments, and returns whether there were any.
   */
  #dropTornRolls(unflushed: readonly Segment[]): boolean {
    const last = unflushed.findLast((segment) => segment.readEndOffset() > segment.baseOffset) ?? unflushed[0]!
    const later = unflushed.slice(unflushed.indexOf(last) + 1)
    const torn = [last, ...later].find(({ damage, sizeBytes }) => damage.last?.to === sizeBytes)
    const tail = torn?.damage.last
    if (torn === undefined || tail === undefined || tail.start < this.#options.recoveryPoint) return false
    if (this.#listed.some(({ to }) => to > tail.start)) return false
    const dropped = later.filter(({ baseOffset }) => baseOffset > torn.baseOffset)
    this.#log.segments.remove(dropped)
    for (const segment of dropped.toReversed()) {
      this.#cut(segment, { endPosition: 0, endOffset: segment.baseOffset })
      segment.removeFiles()
      this.#producers.snapshots.remove(segment.baseOffset)
    }
    torn.damage.dropLast()
    this.#cut(torn, { endPosition: tail.from, endOffset: tail.start })
    return true
  }

  /** A bad block may be readable later, so the file itself is set aside, and a copy of its valid part takes its place. */
  #replaceUnreadable(segment: Segment, { endPosition, endOffset }: Omit<Scan, 'stretches'>, end: number): void {
    const { disk, setAside } = this.#log.environment
    const { path: file, baseOffset } = segment
    const { dir } = this.#options
    this.hasCutRecords = true
    segment.closeFile()
    copyRange(disk, file, file + SALVAGED_SUFFIX, { from: 0, to: endPosition })
    disk.syncDir(dir)
    setAside.keep(dir, { start: endOffset, end, reason: 'damaged' }, [{ file, baseOffset }])
    if (disk.exists(file)) {
      disk.remove(file + SALVAGED_SUFFIX)
      throw new DiskError('ENOSPC', `there is no room to set aside ${file}, which has a bad block`)
    }
    disk.rename(file + SALVAGED_SUFFIX, file)
  }

  /** Removes the bytes after the last valid batch. */
  #cut(segment: Segment, { endPosition, endOffset }: Omit<Scan, 'stretches'>): void {
    const { environment, segments } = this.#log
    const { recoveryPoint, highWatermark } = this.#options
    if (endPosition < segment.sizeBytes && segments.next(segment) === undefined) {
      // A batch that has its full length was probably written whole, and damaged later.
      const whole = segment.readSync(findBatch(endPosition, segment.sizeBytes, () => true))
      const end = Math.max(recoveryPoint, highWatermark, whole === undefined ? 0 : endOffset + 1)
      if (environment.files.use(segment.path, (file) => file.hasBadBlocks)) {
        this.#replaceUnreadable(segment, { endPosition, endOffset }, Math.max(end, endOffset + 1))
      } else if (end > endOffset) {
        this.hasCutRecords = true
        const tail = { file: segment.path, baseOffset: endOffset, copy: { from: endPosition, to: segment.sizeBytes } }
        environment.setAside.keep(this.#options.dir, { start: endOffset, end, reason: 'damaged' }, [tail])
      }
    }
    const bytes = segment.endRecovery(endPosition)
    if (bytes > 0)
      environment.logger.warn('truncated a segment after its last valid batch', { file: segment.path, bytes })
  }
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
