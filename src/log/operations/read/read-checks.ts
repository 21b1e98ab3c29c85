import { type BatchView, NO_LEADER_EPOCH } from '../../../../protocol/records/batch.ts'
import { findBatch, type Reading } from '../../files/disk-reader.ts'
import type { Segment } from '../../segment/segment.ts'
import { SuspectedDamage } from '../../segment/suspected-damage.ts'
import type { LogState } from '../../state/log-state.ts'

/** What the batches of a segment are checked against, beside their checksums. */
export interface ReadBounds {
  readonly path: string
  /** The position at which the segment, or its intact part, ends. */
  readonly end: number
  /** The offset that no record of the segment reaches. */
  readonly endOffset: number
  hasEpoch(epoch: number, offset: number): boolean
  wasReplaced?(batch: BatchView): boolean
  /** Returns whether the last batch may end at `offset`, below `endOffset`. By default it may. */
  mayEndAt?(offset: number): boolean
}

/** Checks the consecutive batches that one read takes from a segment. Each check throws SuspectedDamage. */
export class ReadChecks {
  readonly end: number
  readonly #bounds: ReadBounds
  #next: number
  #epoch = NO_LEADER_EPOCH
  #isAfterGap = false

  /** Checks a read of a local segment that begins at `position`, where no batch may begin below `offset`. */
  static of(log: LogState, segment: Segment, position: number, offset: number): ReadChecks {
    const endOffset = log.segments.next(segment)?.baseOffset ?? log.writtenEndOffset
    const bounds: ReadBounds = {
      path: segment.path,
      end: segment.damage.intactEnd(position, segment.writtenBytes),
      endOffset,
      hasEpoch: (epoch, at) => log.epochs.agrees(epoch, at) || segment.hasUnlistedEpochs,
      wasReplaced: (batch) => log.truncated?.wasReplaced(batch) ?? false,
      mayEndAt: (start) =>
        log.logStartOffset >= endOffset ||
        segment === log.segments.active ||
        !segment.damage.isEmpty ||
        log.gaps.explains({ start, end: endOffset }, false),
    }
    return new ReadChecks(bounds, offset)
  }

  constructor(bounds: ReadBounds, offset: number) {
    this.#bounds = bounds
    this.#next = offset
    this.end = bounds.end
  }

  /** True if only the next header can tell whether the last batch is behind a gap, or has too high a base offset. */
  get isAfterGap(): boolean {
    return this.#isAfterGap
  }

  /** Checks the fields that the checksum omits. */
  header(batch: BatchView, position: number): void {
    const { baseOffset, nextOffset, partitionLeaderEpoch: epoch } = batch
    const fits =
      position + batch.sizeInBytes <= this.end && baseOffset >= this.#next && nextOffset <= this.#bounds.endOffset
    if (!fits || nextOffset <= baseOffset) throw this.suspect(position)
    if (this.#bounds.wasReplaced?.(batch)) throw this.suspect(position)
    this.#isAfterGap = false
    if (epoch === this.#epoch) return
    if (!this.#bounds.hasEpoch(epoch, baseOffset)) throw this.suspect(position)
    this.#epoch = epoch
  }

  /** Checks the checksum of a whole batch whose header has passed. */
  content(batch: BatchView, position: number): void {
    if (!batch.verifyCrc()) throw this.suspect(position)
    this.#isAfterGap = batch.baseOffset > this.#next
    this.#next = batch.nextOffset
    if (position + batch.sizeInBytes === this.end) this.atEnd()
  }

  /** Checks that the offsets between the last batch and the next segment are a listed gap. */
  atEnd(): void {
    if (this.#next < this.#bounds.endOffset && this.#bounds.mayEndAt?.(this.#next) === false)
      throw this.suspect(this.end)
  }

  /** Ends the read at `position`. */
  *finish(position: number): Reading<void> {
    if (!this.#isAfterGap || position >= this.end) return
    const following = yield* findBatch(position, this.end, () => true)
    if (following === undefined) throw this.suspect(position)
    this.header(following.batch, position)
  }

  suspect(position: number): SuspectedDamage {
    return new SuspectedDamage(this.#bounds.path, position)
  }
}
