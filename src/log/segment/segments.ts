import { assert } from '../../base/assert.ts'
import { countWhile } from '../../base/count-while.ts'
import { LogChanges } from '../changes.ts'
import type { Segment } from './segment.ts'

/** With the default index interval, a log of this size has no entry in its offset index. */
const TINY_LOG_BYTES = 4096

export const sizeOf = (all: readonly { readonly sizeBytes: number }[]): number =>
  all.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)

const hasAborts = (segment: Segment): boolean => segment.txnIndex.count > 0

/**
 * Holds the segments of a log in offset order. An open log always has at least one segment. The last segment is the
 * active segment, which receives the appends.
 */
export class Segments {
  readonly #segments: Segment[] = []
  /**
   * Caches the list of closed segments that contain aborted transactions. The cache is cleared when segments are
   * removed or replaced.
   */
  #withAborts: Segment[] | undefined
  readonly changes = new LogChanges()

  get all(): readonly Segment[] {
    return this.#segments
  }

  get first(): Segment {
    const first = this.#segments[0]
    assert(first !== undefined, 'the log has no segments')
    return first
  }

  get active(): Segment {
    const active = this.#segments.at(-1)
    assert(active !== undefined, 'the log has no segments')
    return active
  }

  /** True if reading all batches costs no more than reading a side file. */
  get isTiny(): boolean {
    return this.all.length === 1 && this.active.sizeBytes <= TINY_LOG_BYTES
  }

  get count(): number {
    return this.#segments.length
  }

  add(segment: Segment): void {
    const last = this.#segments.at(-1)
    assert(
      last === undefined || last.baseOffset < segment.baseOffset,
      'the new segment does not begin above the last one',
    )
    if (last !== undefined && this.#withAborts !== undefined && hasAborts(last)) this.#withAborts.push(last)
    this.#segments.push(segment)
    this.changes.note('growth')
  }

  /** Returns the last segment whose base offset is at or below `offset`. */
  holding(offset: number): Segment | undefined {
    return this.#segments[this.#after(offset) - 1]
  }

  next(segment: Segment): Segment | undefined {
    return this.#segments[this.#after(segment.baseOffset)]
  }

  /** Returns the segment that holds `offset`, followed by all later segments. */
  from(offset: number): Segment[] {
    return this.#segments.slice(Math.max(0, this.#after(offset) - 1))
  }

  /**
   * Yields the segments to search for aborted transactions, starting at `first`. Closed segments without aborts are
   * skipped. The active segment is always included.
   */
  *withAbortsFrom(first: Segment): Generator<Segment, void, undefined> {
    this.#withAborts ??= this.#segments.slice(0, -1).filter(hasAborts)
    const closed = this.#withAborts
    const skipped = countWhile(closed.length, (i) => closed[i]!.baseOffset < first.baseOffset)
    for (let i = skipped; i < closed.length; i++) yield closed[i]!
    yield this.active
  }

  /** Removes the given segments, which must be consecutive, from this list. */
  remove(segments: readonly Segment[]): void {
    this.#withAborts = undefined
    if (segments.length > 0) this.replace(segments)
  }

  /** Replaces several adjacent segments with others. */
  replace(old: readonly Segment[], ...segments: Segment[]): void {
    const first = this.#segments.indexOf(old[0]!)
    assert(first >= 0, 'the removed segments are not in the log')
    this.#withAborts = undefined
    this.changes.note('removal')
    this.#segments.splice(first, old.length, ...segments)
  }

  #after(offset: number): number {
    return countWhile(this.#segments.length, (i) => this.#segments[i]!.baseOffset <= offset)
  }
}
