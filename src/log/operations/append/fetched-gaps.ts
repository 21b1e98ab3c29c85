import type { Offsets } from '../../../../protocol/offsets.ts'
import { type BatchView, batches } from '../../../../protocol/records/batch.ts'
import type { Flusher } from '../../state/flusher.ts'
import type { LogState } from '../../state/log-state.ts'
import { mustRoll } from '../../state/roll.ts'
import { validateForFollower } from './validator.ts'

/**
 * Lists the gaps that compaction has left in fetched batches. A start takes two kinds for damage unless they were on
 * the disk before the batches: a gap between segments, and the first gap in the active segment.
 */
export class FetchedGaps {
  readonly #log: LogState
  readonly #flusher: Flusher
  #saving: Promise<void> | undefined
  /** No gap that was listed ahead ends above this offset. */
  #aheadEnd = 0

  constructor(log: LogState, flusher: Flusher) {
    this.#log = log
    this.#flusher = flusher
  }

  /**
   * Saves the changes of the list for which the append of `records` would block. Returns undefined if there are none.
   * @throws ProtocolError if the append would refuse the records
   */
  listAhead(records: Buffer, leaderEpoch: number): Promise<void> | undefined {
    const { gaps, logEndOffset } = this.#log
    if (this.#saving !== undefined || this.#fits([...batches(records)])) return this.#saving
    const fetched = validateForFollower(records, logEndOffset, leaderEpoch)
    if (this.#fits(fetched)) return undefined
    for (const gap of this.#stale(fetched)) gaps.forget(gap)
    for (const gap of this.#unlisted(fetched)) {
      gaps.allow(gap)
      this.#aheadEnd = Math.max(this.#aheadEnd, gap.end)
    }
    const ended = () => {
      this.#saving = undefined
    }
    // A failed flush takes the log offline, which the append reports.
    this.#saving = this.#flusher.flushNames().then(ended, ended)
    return this.#saving
  }

  /**
   * Call it before each append and its roll. A new leader, also this broker, may have records in a gap that was listed
   * ahead, and their loss would pass for compaction.
   */
  dropStale(appended: readonly BatchView[]): void {
    const { gaps, logEndOffset } = this.#log
    if (logEndOffset >= this.#aheadEnd) return
    const stale = this.#stale(appended)
    for (const gap of stale) gaps.forget(gap)
    if (stale.length > 0 || this.#saving !== undefined) gaps.saveNow()
  }

  /** Call it after the roll, and before the batches are appended. */
  listNow(fetched: readonly BatchView[]): void {
    const gap = this.#firstIn(this.#log.segments.active.baseOffset, fetched)
    if (gap === undefined) return
    this.#log.gaps.allow(gap)
    this.#log.gaps.saveNow()
  }

  #fits(fetched: readonly BatchView[]): boolean {
    return this.#stale(fetched).length === 0 && this.#unlisted(fetched).length === 0
  }

  /** Returns the gaps that were listed ahead for the offsets of these batches, and that the batches do not have. */
  #stale(next: readonly BatchView[]): Offsets[] {
    const { gaps, logEndOffset } = this.#log
    if (logEndOffset >= this.#aheadEnd || (next[0]?.baseOffset ?? -1) < logEndOffset) return []
    const exists = ({ start, end }: Offsets) =>
      next.some(({ baseOffset }, at) => baseOffset === end && (next[at - 1]?.nextOffset ?? logEndOffset) === start)
    return gaps.overlapping({ start: logEndOffset, end: next.at(-1)!.nextOffset }).filter((gap) => !exists(gap))
  }

  #unlisted(fetched: readonly BatchView[]): Offsets[] {
    const { gaps, segments, config, environment, logEndOffset: start } = this.#log
    const end = fetched[0]?.baseOffset ?? -1
    if (end < start) return []
    const rolls = mustRoll(segments.active, fetched, config, environment.clock.wallMs())
    const between = rolls && start < end ? { start, end } : undefined
    const inside = this.#firstIn(rolls ? end : segments.active.baseOffset, fetched)
    return [between, inside].flatMap((gap) => (gap === undefined || gaps.has(gap) ? [] : gap))
  }

  /** Returns the first gap of the segment at `baseOffset`, unless one is listed. */
  #firstIn(baseOffset: number, fetched: readonly BatchView[]): Offsets | undefined {
    let start = Math.max(this.#log.logEndOffset, baseOffset)
    for (const { baseOffset: end, nextOffset } of fetched) {
      if (end > start) return this.#log.gaps.hasFrom(baseOffset, end) ? undefined : { start, end }
      start = nextOffset
    }
    return undefined
  }
}
