import { ProtocolError } from '../../../../protocol/errors.ts'
import type { BatchView } from '../../../../protocol/records/batch.ts'
import { DiskError, unless } from '../../../base/disk.ts'
import { takeMark } from '../../changes.ts'
import { briefly, inFile, type Reading } from '../../files/disk-reader.ts'
import { type DiskWork, reads } from '../../files/disk-work.ts'
import type { Segment } from '../../segment/segment.ts'
import { SuspectedDamage } from '../../segment/suspected-damage.ts'
import { checkSegment } from '../../state/damage/check-segment.ts'
import { readEpochs } from '../../state/load/epoch-recovery.ts'
import type { LogState } from '../../state/log-state.ts'
import type { Roller } from '../../state/roll.ts'

const MAX_CHECKED_OFFSETS = 16

/** Scans the segments of an open log in which a read suspects damage, and records what it finds. */
export class Examiner {
  readonly #log: LogState
  readonly #roller: Roller
  readonly #loadedEnd: number
  readonly #running = new Map<Segment, Promise<void>>()
  /** The last offsets at which the leader epochs were doubted, and have been checked since. */
  #checkedOffsets: number[] = []
  /** True from a correction of the leader epochs until all of them have been read from the log. */
  #areEpochsWrong = false
  #corrections = 0
  #correcting: Promise<void> | undefined

  constructor(log: LogState, roller: Roller) {
    this.#log = log
    this.#roller = roller
    this.#loadedEnd = log.logEndOffset
  }

  /** Readers that meet damage in the same segment share one scan. */
  examine(segment: Segment): Promise<void> {
    if (segment.isRemoved || this.#log.isClosed) return Promise.resolve()
    return this.#running.getOrInsertComputed(segment, () =>
      segment.readAsync(this.#scan(segment)).finally(() => this.#running.delete(segment)),
    )
  }

  /** Runs a read. If it suspects damage, scans the segment and runs it once more. */
  *read<T>(segment: Segment, start: () => Reading<T>): DiskWork<T> {
    try {
      return yield* this.#reads(segment, start())
    } catch (error) {
      if (!(error instanceof SuspectedDamage)) throw error
      yield* this.#reads(segment, this.#scan(segment))
      return yield* this.#reads(segment, start())
    }
  }

  #reads<T>(segment: Segment, reading: Reading<T>): DiskWork<T> {
    return reads(this.#log.environment.files, inFile(segment.path, reading))
  }

  /**
   * Compares the leader epochs on both sides of `offset` with the batches, before a replica is truncated there: their
   * checkpoint file has no checksum. Returns undefined if they hold. Otherwise they are checked in slices, and restored
   * from the log if they are wrong. Judge anew when the promise has resolved.
   */
  checkEpochsAt(offset: number): Promise<void> | undefined {
    const isChecked = () =>
      this.#checkedOffsets.includes(offset) || this.#sidesOf(offset).every((at) => this.#agrees(at))
    if (this.#correcting === undefined && (this.#areEpochsWrong || !isChecked())) {
      this.#correcting = this.#log.inSlices(this.#correctEpochsAt(offset)).finally(() => {
        this.#correcting = undefined
      })
      // A leader does not wait for it. A disk error has taken the log offline, and damage is met again.
      this.#correcting.catch((error: unknown) => {
        if (!(error instanceof DiskError || error instanceof ProtocolError)) throw error
      })
    }
    return this.#correcting
  }

  /** Returns the offsets next to a cut whose epochs come from the checkpoint file. */
  #sidesOf(offset: number): number[] {
    const { localLogStartOffset, writtenEndOffset } = this.#log
    const end = Math.min(this.#loadedEnd, writtenEndOffset)
    return [offset - 1, offset].filter((at) => at >= localLogStartOffset && at < end)
  }

  /** Returns false also if a brief look cannot tell. */
  #agrees(offset: number): boolean {
    const segment = this.#log.segments.holding(offset)!
    const isSuspected = (error: unknown) => error instanceof SuspectedDamage
    return unless(isSuspected, false, () => segment.readSync(briefly(this.#compareEpoch(segment, offset))) ?? false)
  }

  *#compareEpoch(segment: Segment, offset: number): Reading<boolean> {
    const batch = (yield* segment.locate(offset))?.batch
    return batch === undefined || this.#log.epochs.agrees(batch.partitionLeaderEpoch, batch.baseOffset)
  }

  *#correctEpochsAt(offset: number): DiskWork {
    const log = this.#log
    const { epochs, segments, writtenEndOffset: end } = log
    const unwritten = () => epochs.entries.filter(({ startOffset }) => startOffset >= end)
    const [before, corrections] = [unwritten(), this.#corrections]
    try {
      for (const at of this.#sidesOf(offset)) {
        const segment = segments.holding(at)!
        const agrees = yield* this.read(segment, () => this.#compareEpoch(segment, at))
        if (!agrees) yield* this.#reads(segment, this.#scan(segment))
      }
    } finally {
      this.#areEpochsWrong ||= this.#corrections > corrections
    }
    if (this.#areEpochsWrong) {
      const read = (yield* reads(log.environment.files, readEpochs(log))).filter(({ startOffset }) => startOffset < end)
      const entries = [...read, ...before, ...unwritten()]
      epochs.clear()
      for (const { epoch, startOffset } of entries) epochs.assign(epoch, startOffset)
      epochs.truncateStart(log.logStartOffset)
      this.#areEpochsWrong = false
    }
    this.#checkedOffsets = [...this.#checkedOffsets, offset].slice(-MAX_CHECKED_OFFSETS)
  }

  *#scan(segment: Segment): Reading<void> {
    const log = this.#log
    const mark = takeMark()
    const isCurrent = () => !segment.hasChangedSince(mark)
    const visit = (batch: BatchView): void => {
      log.ensureOnline()
      if (isCurrent()) this.#checkCache(segment, batch)
    }
    yield* checkSegment(log, segment, { endOffset: log.writtenEndOffset, visit })
    if (log.isClosed || !isCurrent()) return
    if (segment !== log.segments.active && segment.damage.hasOffsets && segment.growToFile())
      return yield* this.#scan(segment)
    this.noteDamage(segment)
  }

  /** Records what a scan of the segment has found. */
  noteDamage(segment: Segment): void {
    const log = this.#log
    // A start would take damage at the end of the log for a torn write. The name of a new segment keeps the end offset.
    if (segment === log.segments.active && segment.damage.hasOffsets) this.#roller.roll(log.logEndOffset)
    // The next scan then tries bad blocks again. A file that has lost its name keeps its records only while it is open.
    if (log.environment.disk.exists(segment.path)) segment.closeFile()
    log.damageChanged()
  }

  /** The scan has confirmed the epoch of this batch, so a cache that differs comes from a damaged checkpoint file. */
  #checkCache(segment: Segment, { partitionLeaderEpoch: epoch, baseOffset, nextOffset }: BatchView): void {
    const { epochs, environment, dir } = this.#log
    if (epochs.agrees(epoch, baseOffset)) return
    if (epoch > epochs.latest || epoch < 0) {
      segment.hasUnlistedEpochs = true
      return
    }
    this.#corrections++
    epochs.correct(epoch, baseOffset, nextOffset)
    environment.logger.warn('corrected the list of leader epochs from the log', { dir, epoch, offset: baseOffset })
  }
}
