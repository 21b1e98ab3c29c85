import type { SegmentGap } from '../../protocol/checkpoint/segment-gaps.ts'
import { type BatchView, batches } from '../../protocol/records/batch.ts'
import type { Flusher } from './flusher.ts'
import type { LogState } from './log-state.ts'
import { mustRoll } from './roll.ts'
import { validateForFollower } from './validator.ts'

/**
 * Lists the gaps that compaction has left in fetched batches. A start takes two kinds for damage unless they were on
 * the disk before the batches: a gap between segments, and the first gap in the active segment.
 */
export class FetchedGaps {
  readonly #log: LogState
  readonly #flusher: Flusher
  #saving: Promise<void> | undefined

  constructor(log: LogState, flusher: Flusher) {
    this.#log = log
    this.#flusher = flusher
  }

  /**
   * Saves the gaps for which the append of `records` would block. Returns undefined if there are none.
   * @throws ProtocolError if the append would refuse the records
   */
  listAhead(records: Buffer, leaderEpoch: number): Promise<void> | undefined {
    const { gaps, logEndOffset } = this.#log
    if (this.#saving !== undefined || this.#unlisted([...batches(records)]).length === 0) return this.#saving
    const unlisted = this.#unlisted(validateForFollower(records, logEndOffset, leaderEpoch))
    if (unlisted.length === 0) return undefined
    for (const gap of unlisted) gaps.allow(gap)
    const ended = () => {
      this.#saving = undefined
    }
    // A failed flush takes the log offline, which the append reports.
    this.#saving = this.#flusher.flushNames().then(ended, ended)
    return this.#saving
  }

  /** Call it after the roll, and before the batches are appended. */
  listNow(fetched: readonly BatchView[]): void {
    const gap = this.#firstIn(this.#log.segments.active.baseOffset, fetched)
    if (gap === undefined) return
    this.#log.gaps.allow(gap)
    this.#log.gaps.saveNow()
  }

  #unlisted(fetched: readonly BatchView[]): SegmentGap[] {
    const { gaps, segments, config, environment, logEndOffset: from } = this.#log
    const to = fetched[0]?.baseOffset ?? -1
    if (to < from) return []
    const rolls = mustRoll(segments.active, fetched, config, environment.clock.wallMs())
    const between = rolls && from < to ? { from, to } : undefined
    const inside = this.#firstIn(rolls ? to : segments.active.baseOffset, fetched)
    return [between, inside].flatMap((gap) => (gap === undefined || gaps.has(gap) ? [] : gap))
  }

  /** Returns the first gap of the segment at `baseOffset`, unless one is listed. */
  #firstIn(baseOffset: number, fetched: readonly BatchView[]): SegmentGap | undefined {
    let from = Math.max(this.#log.logEndOffset, baseOffset)
    for (const { baseOffset: to, nextOffset } of fetched) {
      if (to > from) return this.#log.gaps.hasFrom(baseOffset) ? undefined : { from, to }
      from = nextOffset
    }
    return undefined
  }
}
