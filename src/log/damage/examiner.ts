import type { BatchView } from '../../../protocol/records/batch.ts'
import { rebuildEpochs } from '../load/epoch-recovery.ts'
import type { LogState } from '../log-state.ts'
import type { Reading } from '../read/disk-reader.ts'
import type { Roller } from '../roll.ts'
import type { Segment } from '../segment.ts'
import { checkSegment } from './check-segment.ts'
import { SuspectedDamage } from './suspected-damage.ts'

/** Scans the segments of an open log in which a read suspects damage, and records what it finds. */
export class Examiner {
  readonly #log: LogState
  readonly #roller: Roller
  readonly #loadedEnd: number
  readonly #running = new Map<Segment, Promise<void>>()

  constructor(log: LogState, roller: Roller) {
    this.#log = log
    this.#roller = roller
    this.#loadedEnd = log.logEndOffset
  }

  /** Readers that meet damage in the same segment share one scan. */
  examine(segment: Segment): Promise<void> {
    if (segment.isRemoved || this.#log.isClosed) return Promise.resolve()
    const running =
      this.#running.get(segment) ?? segment.readAsync(this.#scan(segment)).finally(() => this.#running.delete(segment))
    this.#running.set(segment, running)
    return running
  }

  /** Runs a synchronous read. If it suspects damage, scans the segment and runs it once more. */
  readSync<T>(segment: Segment, start: () => Reading<T>): T {
    try {
      return segment.readSync(start())
    } catch (error) {
      if (!(error instanceof SuspectedDamage)) throw error
      segment.readSync(this.#scan(segment))
      return segment.readSync(start())
    }
  }

  /** Finds the damage that would keep a truncation from finding its place. */
  beforeCut(offset: number): void {
    const { segments, logEndOffset } = this.#log
    if (offset >= logEndOffset) return
    this.#log.writeQueued()
    const segment = segments.holding(offset - 1) ?? segments.first
    this.readSync(segment, () => segment.locate(offset - 1))
    this.readSync(segment, () => segment.locate(offset))
  }

  /**
   * Compares the leader epochs on both sides of `offset` with the batches, before a replica is truncated there: their
   * checkpoint file has no checksum. Returns true if they were wrong, and have been restored from the log.
   */
  correctEpochsAt(offset: number): boolean {
    const log = this.#log
    const { epochs, segments } = log
    const before = epochs.entries
    for (const at of [offset - 1, offset]) {
      if (at < log.localLogStartOffset || at >= Math.min(this.#loadedEnd, log.writtenEndOffset)) continue
      const segment = segments.holding(at)!
      const batch = this.readSync(segment, () => segment.locate(at))?.batch
      if (batch && !epochs.agrees(batch.partitionLeaderEpoch, batch.baseOffset)) segment.readSync(this.#scan(segment))
    }
    if (epochs.entries === before) return false
    rebuildEpochs(log)
    for (const { epoch, startOffset } of before)
      if (startOffset >= log.writtenEndOffset) epochs.assign(epoch, startOffset)
    epochs.truncateStart(log.logStartOffset)
    return true
  }

  *#scan(segment: Segment): Reading<void> {
    const log = this.#log
    const { truncations } = segment
    const isCurrent = () => !segment.isRemoved && segment.truncations === truncations
    const visit = (batch: BatchView): void => {
      log.ensureOnline()
      if (isCurrent()) this.#checkCache(segment, batch)
    }
    yield* checkSegment(log, segment, { endOffset: log.writtenEndOffset, visit })
    if (log.isClosed || !isCurrent()) return
    if (segment !== log.segments.active && segment.damage.hasOffsets && segment.growToFile())
      return yield* this.#scan(segment)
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
    epochs.correct(epoch, baseOffset, nextOffset)
    environment.logger.warn('corrected the list of leader epochs from the log', { dir, epoch, offset: baseOffset })
  }
}
