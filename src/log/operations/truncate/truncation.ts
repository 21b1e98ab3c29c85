import { assert } from '../../../base/assert.ts'
import { isDiskFull, isMissingFile, unlessFailed } from '../../../base/disk.ts'
import { ALL_CHANGES } from '../../changes.ts'
import { DELETED_SUFFIX } from '../../file-names.ts'
import { isBadBlock } from '../../files/bad-blocks.ts'
import { copyRange } from '../../files/copy-range.ts'
import { unmarkCut } from '../../files/cut-mark.ts'
import { call, type DiskWork, reads, runAtOnce } from '../../files/disk-work.ts'
import type { Segment, SegmentCut } from '../../segment/segment.ts'
import type { SetAsideReason } from '../../shared/set-aside.ts'
import type { SetAsideWriter } from '../../shared/set-aside-writer.ts'
import { fits } from '../../shared/space/volumes.ts'
import { isDoubtful } from '../../state/damage/log-damage.ts'
import type { LogState } from '../../state/log-state.ts'
import type { ProducerState } from '../../state/producers/producer-state.ts'
import { emptyProducers, replayProducers } from '../../state/replay.ts'
import { isCompacted } from '../../topic-config.ts'
import type { OperationParts } from '../parts.ts'
import type { RemoteHistory } from '../remote/remote-part.ts'
import { hasRoomToRepair } from '../repair/room.ts'
import { planCut } from './plan-cut.ts'

const SEGMENTS_PER_CUT = 16
/** A start removes such a file. The name differs from that of a deleted segment with the same base offset. */
const COPY_SUFFIX = `.cut${DELETED_SUFFIX}`

/**
 * `cut` removes every batch that has a record at or above `to`. `restart` empties the log and gives it a new start
 * offset, or with `history` a new local start offset.
 */
export type TruncationTarget =
  | { readonly kind: 'cut'; readonly to: number }
  | { readonly kind: 'restart'; readonly at: number; readonly history?: RemoteHistory | undefined }

export interface TruncationOptions {
  /** Sets the records aside. */
  readonly keepAs?: SetAsideReason | undefined
  /**
   * Damaged offsets just before the target stay as a hole, if the disk has room for its repair. Otherwise the log ends
   * before them, and they are fetched again.
   */
  readonly keepsDamage?: boolean
  /** The truncation is given up as soon as this returns false. */
  isWanted?(): boolean
  /** Called if the disk had no room for the copy that is set aside. The cut follows, unless it is no longer wanted. */
  onNoRoom?(): void
  /** Called once, just before the first record goes. */
  beforeCut?(): void
  /** Called in the same step as each change of the log's end or of its leader epochs. */
  afterCut?(): void
}

/**
 * One truncation of a log. Reads, copies and syncs come before the cut and leave the records as they are, and the cut
 * is one short step. Many segments go in several cuts. So the log is valid between any two steps, in memory and on the
 * disk, and a replica that becomes leader can give its truncation up.
 */
export class LogTruncation {
  readonly #parts: OperationParts
  readonly #log: LogState
  readonly #options: TruncationOptions
  #aside: SetAsideWriter | undefined
  #hasCut = false
  /** The offset to which the next cut will rewind the producer state. A rising high watermark can rule that out. */
  #rewindsTo = Number.POSITIVE_INFINITY

  constructor(parts: OperationParts, options: TruncationOptions) {
    this.#parts = parts
    this.#log = parts.log
    this.#options = options
  }

  /** Returns false if the truncation was given up, because it is no longer wanted or the log has changed meanwhile. */
  inSlices(target: TruncationTarget): Promise<boolean> {
    const log = this.#log
    return log.slot.run('truncation', async (job) => {
      log.ensureOnline()
      const isWanted = () =>
        job.hasSlot() && this.#rewindsTo >= log.producers.rewindFloor && this.#options.isWanted?.() !== false
      if (await log.inSlices(this.#run(target), ALL_CHANGES, isWanted)) return true
      log.environment.logger.debug('a truncation was given up', { dir: log.dir }, 'truncation-given-up')
      return false
    })
  }

  atOnce(target: TruncationTarget): void {
    const log = this.#log
    log.ensureOnline()
    log.slot.runAtOnce('truncation', () => log.guard(() => runAtOnce(this.#run(target))))
  }

  *#run(target: TruncationTarget): DiskWork<true> {
    try {
      this.#log.writeQueued()
      // An earlier truncation may have been given up after its cut.
      yield* this.#syncCut()
      yield* target.kind === 'cut' ? this.#truncateTo(target.to) : this.#startAt(target.at, target.history)
      return true
    } finally {
      if (this.#hasCut || this.#log.isClosed) this.#aside?.close()
      else this.#aside?.discard()
    }
  }

  *#truncateTo(offset: number): DiskWork {
    assert(offset >= 0, `cannot truncate to ${offset}`)
    const log = this.#log
    if (offset >= log.logEndOffset) {
      log.epochs.truncateEnd(offset)
      return this.#options.afterCut?.()
    }
    // Starting anew at 0 moves the first segment aside, which saves copying it.
    if (offset < log.segments.first.baseOffset || (offset === 0 && this.#options.keepAs !== undefined)) {
      // A tiered log has no producer state for that offset, and a higher log start would give up the store's records.
      return yield* this.#startAt(Math.min(offset, log.logStartOffset))
    }
    this.#begin(offset)
    yield* this.#cutWholeSegments(offset)
    // The removal of segments must be synced before an earlier one is cut short. A cut of its own need not block for that.
    const last = log.segments.holding(offset)!
    const next = log.segments.next(last)
    if (next !== undefined && last.baseOffset < offset && offset >= log.highWatermark)
      yield* this.#cutBetween(last, next, offset)
    if (offset < log.logEndOffset) yield* this.#cutAt(offset)
  }

  *#startAt(offset: number, history?: RemoteHistory): DiskWork {
    const { localLogStartOffset, logStartOffset, segments } = this.#log
    this.#begin(localLogStartOffset)
    yield* this.#parts.truncator.expectCut(Math.min(offset, logStartOffset, segments.first.baseOffset))
    yield* this.#cutWholeSegments(segments.first.baseOffset)
    yield* this.#prepareAside(segments.all)
    this.#commit(() => this.#parts.truncator.startAt(offset, this.#aside, history))
    yield* this.#syncCut()
  }

  #begin(start: number): void {
    const { environment, dir, logEndOffset: end } = this.#log
    const { keepAs: reason } = this.#options
    environment.logger.debug('a truncation begins', { dir, start, end }, 'truncation')
    if (reason !== undefined && start < end) this.#aside = environment.setAside.open(dir, { start, end, reason })
  }

  /** Creates and syncs the directory into which the cut will move these segments. */
  *#prepareAside(gone: readonly Segment[]): DiskWork {
    if (this.#aside && gone.some((segment) => this.#parts.truncator.hasRecords(segment)))
      yield* this.#aside.add([], false)
  }

  #commit(cut: () => void): void {
    if (!this.#hasCut) this.#options.beforeCut?.()
    this.#hasCut = true
    cut()
    this.#options.afterCut?.()
  }

  /** Removes the newest segments, until few enough for one cut begin above `offset`. */
  *#cutWholeSegments(offset: number): DiskWork {
    const { segments, environment } = this.#log
    const perCut = environment.limits?.segmentsPerCut ?? SEGMENTS_PER_CUT
    for (let index = segments.count - perCut; (segments.all[index - 1]?.baseOffset ?? 0) > offset;) {
      yield* this.#cutBetween(segments.all[index - 1]!, segments.all[index]!, offset)
      index = Math.min(index - 1, segments.count - perCut)
      yield
    }
  }

  *#cutBetween(last: Segment, { baseOffset }: Segment, finalOffset: number): DiskWork {
    yield* this.#parts.truncator.expectCut(finalOffset)
    yield* this.#parts.examiner.read(last, () => last.locate(baseOffset))
    // A cut would drop damage at its end, which is to be set aside with its file.
    if (last.damage.isEmpty) yield* this.#cutAt(baseOffset)
  }

  *#cutAt(offset: number): DiskWork {
    const { log, truncator } = this.#parts
    // The first segment stays even if it becomes empty: the log begins there.
    const segment = log.segments.holding(offset - 1) ?? log.segments.first
    const replayed = emptyProducers(log, log.producers.snapshots)
    replayed.expirationMs = log.producers.expirationMs
    try {
      const { cut, producers } = yield* this.#plan(segment, offset, replayed)
      const { path: file, baseOffset, sizeBytes } = segment
      if (this.#aside !== undefined && cut.batchPosition < sizeBytes) {
        yield* this.#aside.add([{ file, baseOffset, copy: { from: cut.batchPosition, to: sizeBytes } }])
        if (this.#aside.dir === undefined) {
          this.#options.onNoRoom?.()
          yield
        }
      }
      yield* this.#prepareAside(log.segments.from(baseOffset).slice(1))
      yield* truncator.expectCut(cut.endOffset)
      // The sync of the cut may have to block, and must not find the records of the last minute unwritten.
      if (cut.position < sizeBytes && !segment.isSynced) yield* this.#sync(segment, () => segment.flush(false))
      const isSent = cut.position < sizeBytes && segment.hasSentFrom(cut.position)
      const copy = isSent ? yield* this.#copyStart(segment, cut.position) : undefined
      const holeEnd = this.#holeEnd(segment, cut, offset)
      this.#commit(() => truncator.cut(segment, cut, { producers, copy, aside: this.#aside, holeEnd }))
    } finally {
      this.#rewindsTo = Number.POSITIVE_INFINITY
      replayed.release()
    }
    yield* this.#syncCut()
  }

  #holeEnd(segment: Segment, cut: SegmentCut, offset: number): number {
    const removed = segment.damage.stretches.find(({ from, start }) => from >= cut.position && start < offset)
    const range = removed && this.#log.damage.at(Math.min(removed.end, offset) - 1)
    if (!this.#options.keepsDamage || range === undefined || isDoubtful(range)) return 0
    const rewritten = isCompacted(this.#log.config) ? this.#log.segments.all : [segment]
    return hasRoomToRepair(this.#log, rewritten) ? Math.min(range.end, offset) : 0
  }

  *#syncCut(): DiskWork {
    const { active } = this.#log.segments
    if (active.hasUnsyncedCut) yield* this.#sync(active, () => active.syncCutAsync())
    active.syncCut()
    if (this.#hasCut) unmarkCut(this.#log.environment.disk, this.#log.dir)
  }

  /** Finds the place of the cut. Unless the log's producer state can be rewound, replays `producers` up to there. */
  *#plan(
    segment: Segment,
    offset: number,
    producers: ProducerState,
  ): DiskWork<{ cut: SegmentCut; producers?: ProducerState }> {
    const { log, examiner, hasProducers } = this.#parts
    yield* examiner.read(segment, () => segment.locate(offset - 1))
    for (let replayedTo = -1; ;) {
      const cut = yield* examiner.read(segment, () => planCut(segment, offset))
      if (cut.endOffset === replayedTo) return { cut, producers }
      if (!hasProducers) return { cut }
      if (cut.endOffset >= log.producers.rewindFloor) {
        this.#rewindsTo = cut.endOffset
        return { cut }
      }
      replayedTo = cut.endOffset
      const replay = replayProducers(log, producers, log.logStartOffset, replayedTo, log.writtenEndOffset)
      yield* reads(log.environment.files, replay)
      // The replay may have found damage, which moves the cut.
      if (!segment.damage.isEmpty) examiner.noteDamage(segment)
    }
  }

  /** Does nothing in a blocking truncation. A failed sync counts even if the truncation is given up meanwhile. */
  #sync(segment: Segment, sync: () => Promise<void>): DiskWork {
    const later = () =>
      sync().catch((error: unknown) => {
        if (!segment.isRemoved || !isMissingFile(error)) throw this.#log.fail(error)
      })
    return call({ isSync: true, now: () => {}, later })
  }

  /**
   * A cut in place would change bytes that a socket is still sending (ADR 21). Returns the path of a copy of the first
   * `size` bytes, or undefined if the disk has no room for it or cannot read them.
   */
  *#copyStart(segment: Segment, size: number): DiskWork<string | undefined> {
    const log = this.#log
    const { disk } = log.environment
    const copy = segment.path + COPY_SUFFIX
    // Other logs append meanwhile, and must not find the disk full.
    if (size > 0 && !fits(log.environment, log.dir, 'internal', size)) return undefined
    let isWhole = false
    try {
      disk.remove(copy)
      isWhole = yield* copyRange(disk, segment.path, copy, { from: 0, to: size })
    } catch (error) {
      if (size === 0 || !(isDiskFull(error) || isBadBlock(error))) throw error
    } finally {
      if (!isWhole && !log.isClosed) unlessFailed(undefined, () => disk.remove(copy))
    }
    return isWhole ? copy : undefined
  }
}
