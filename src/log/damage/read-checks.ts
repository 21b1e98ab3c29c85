import { type BatchView, NO_LEADER_EPOCH } from '../../../protocol/records/batch.ts'
import type { LogState } from '../log-state.ts'
import { findBatch, type Reading } from '../read/disk-reader.ts'
import type { Segment } from '../segment.ts'
import { SuspectedDamage } from './suspected-damage.ts'

/** Checks the consecutive batches that one read takes from a segment file. Each check throws SuspectedDamage. */
export class ReadChecks {
  /** The position at which the segment, or its intact part, ends. */
  readonly end: number
  readonly #log: LogState
  readonly #segment: Segment
  readonly #endOffset: number
  #next: number
  #epoch = NO_LEADER_EPOCH
  #isAfterGap = false

  /** The read begins at `position`, where no batch may begin below `offset`. */
  constructor(log: LogState, segment: Segment, position: number, offset: number) {
    this.#log = log
    this.#segment = segment
    this.#next = offset
    this.end = segment.intactEnd(position)
    this.#endOffset = log.segments.next(segment)?.baseOffset ?? log.writtenEndOffset
  }

  /** Checks the fields that the checksum omits. */
  header(batch: BatchView, position: number): void {
    const { baseOffset, nextOffset, partitionLeaderEpoch: epoch } = batch
    const fits = position + batch.sizeInBytes <= this.end && baseOffset >= this.#next && nextOffset <= this.#endOffset
    if (!fits || nextOffset <= baseOffset) throw this.suspect(position)
    if (this.#log.truncated?.wasReplaced(batch)) throw this.suspect(position)
    this.#isAfterGap = false
    if (epoch === this.#epoch) return
    if (!this.#log.epochs.agrees(epoch, baseOffset) && !this.#segment.hasUnlistedEpochs) throw this.suspect(position)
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
    const { gaps, logStartOffset, segments } = this.#log
    if (Math.max(this.#next, logStartOffset) >= this.#endOffset) return
    if (this.#segment === segments.active || this.#segment.damage.length > 0) return
    if (!gaps.explains({ from: this.#next, to: this.#endOffset }, false)) throw this.suspect(this.end)
  }

  /** Ends the read at `position`. Only the next header can tell a gap from a base offset that is too high. */
  *finish(position: number): Reading<void> {
    if (!this.#isAfterGap || position >= this.end) return
    const following = yield* findBatch(position, this.end, () => true)
    if (following === undefined) throw this.suspect(position)
    this.header(following.batch, position)
  }

  suspect(position: number): SuspectedDamage {
    return new SuspectedDamage(this.#segment.path, position)
  }
}
