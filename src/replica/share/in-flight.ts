import {
  DELIVERY_STATE,
  isDone,
  type OffsetRange,
  type Progress,
  placeOf,
  type StateBatch,
} from '../../../protocol/share/state.ts'

const { AVAILABLE, ACKNOWLEDGED, ARCHIVED } = DELIVERY_STATE
/**
 * The most array elements that one `splice` call inserts. They are passed as arguments, and JavaScript limits the
 * number of arguments.
 */
const MAX_SPLICED = 1000

/** A range of consecutive offsets of a share partition that have the same delivery state. */
export interface Run {
  firstOffset: number
  lastOffset: number
  /**
   * The delivery state of the records in this offset range. Only `InFlightRecords.setState` changes this field and
   * `pending`.
   */
  readonly deliveryState: number
  deliveryCount: number
  /**
   * The member that has acquired these records. It holds their lock until `lockedUntilMs` on the monotonic clock. Both
   * fields apply only while the records are acquired.
   */
  owner: string
  lockedUntilMs: number
  /**
   * The new delivery state that is being written to the share coordinator. Until the write ends, this range of offsets
   * is neither changed nor split.
   */
  readonly pending: number | undefined
  /**
   * The offsets that were handed to a consumer together when these records were first delivered. For example, if
   * offsets 0-9 were delivered and this object now covers only 5-9, `delivery` is still 0-9. Two `Run` objects come
   * from the same delivery if their `delivery` fields are identical (`===`).
   */
  delivery: OffsetRange
}

export const sizeOf = ({ firstOffset, lastOffset }: OffsetRange): number => lastOffset - firstOffset + 1

export const isAvailable = (run: Run): boolean => run.deliveryState === AVAILABLE

const stateOf = (run: Run): number => run.pending ?? run.deliveryState

/**
 * Tracks the delivery state of a share partition's records, from the first unfinished record to the last delivered
 * record. KIP-932 calls these bounds the share-partition start offset and end offset. The state is kept as runs, which
 * are ranges of consecutive offsets in the same state. The runs are sorted, and cover the offsets from `startOffset` to
 * before `endOffset` without gaps.
 */
export class InFlightRecords {
  #runs: Run[] = []
  /**
   * The number of offsets in each delivery state. Offsets whose new state is being written to the share coordinator are
   * counted under the new state.
   */
  readonly #counts = new Map<number, number>()
  #startOffset: number
  #endOffset: number

  /**
   * Restores the delivery state from the offset ranges that the share coordinator has stored. The ranges must be sorted
   * and must not overlap. Offsets in the gaps between the ranges become available for delivery.
   */
  constructor(startOffset: number, stored: readonly StateBatch[] = []) {
    this.#startOffset = startOffset
    this.#endOffset = startOffset
    for (const { firstOffset, lastOffset, deliveryState, deliveryCount } of stored) {
      this.extendTo(firstOffset)
      this.extendTo(lastOffset + 1, deliveryState, deliveryCount)
    }
    this.advance()
  }

  get startOffset(): number {
    return this.#startOffset
  }

  /** The first offset that was never delivered. */
  get endOffset(): number {
    return this.#endOffset
  }

  get runs(): readonly Run[] {
    return this.#runs
  }

  /**
   * Returns how many offsets are in the given delivery state. Offsets whose new state is being written to the share
   * coordinator are counted under the new state.
   */
  countOf(state: number): number {
    return this.#counts.get(state) ?? 0
  }

  setState(run: Run, deliveryState: number, pending?: number): void {
    // Update the number of in-flight records per delivery state. Records below the start offset are not counted. The
    // start offset can move past `run` while the state of `run` is being written to the share coordinator.
    const size = run.lastOffset < this.#startOffset ? 0 : sizeOf(run)
    this.#count(stateOf(run), -size)
    Object.assign(run, { deliveryState, pending })
    this.#count(stateOf(run), size)
  }

  /**
   * Returns the lowest offset that can be acquired. Returns undefined if the group has at least `maxLocks` records in
   * flight and none of them is available.
   */
  nextOffset(maxLocks: number): number | undefined {
    const available = this.countOf(AVAILABLE) > 0 ? this.#runs.find(isAvailable) : undefined
    if (available) return available.firstOffset
    return this.#endOffset - this.#startOffset < maxLocks ? this.#endOffset : undefined
  }

  extendTo(endOffset: number, deliveryState: number = AVAILABLE, deliveryCount = 0): void {
    if (endOffset <= this.#endOffset) return
    const delivery = { firstOffset: this.#endOffset, lastOffset: endOffset - 1 }
    this.#runs.push({
      ...delivery,
      deliveryState,
      deliveryCount,
      owner: '',
      lockedUntilMs: 0,
      pending: undefined,
      delivery,
    })
    this.#count(deliveryState, sizeOf(delivery))
    this.#endOffset = endOffset
  }

  /** Returns the runs (consecutive offsets in the same delivery state) that overlap the range. */
  overlapping({ firstOffset, lastOffset }: OffsetRange): Run[] {
    const end = placeOf(this.#runs, lastOffset)
    const hasLast = end < this.#runs.length && this.#runs[end]!.firstOffset <= lastOffset
    return this.#runs.slice(placeOf(this.#runs, firstOffset), hasLast ? end + 1 : end)
  }

  /**
   * Returns the runs (consecutive offsets in the same delivery state) inside a range, after splitting those that cross
   * its ends. Runs whose state is being written to the share coordinator are left out.
   */
  isolate(range: OffsetRange): Run[] {
    this.split(this.cutsFor([range]))
    return this.overlapping(range).filter(({ pending }) => pending === undefined)
  }

  /**
   * Returns the offsets at which runs (consecutive offsets in the same delivery state) must be split, so that no run
   * crosses an end of the given sorted ranges.
   */
  cutsFor(ranges: readonly OffsetRange[]): number[] {
    const cuts: number[] = []
    const maybeCut = (offset: number): void => {
      const run = this.#runs[placeOf(this.#runs, offset)]
      if (run && run.firstOffset < offset && run.pending === undefined && offset !== cuts.at(-1)) cuts.push(offset)
    }
    for (const { firstOffset, lastOffset } of ranges) {
      maybeCut(firstOffset)
      maybeCut(lastOffset + 1)
    }
    return cuts
  }

  /**
   * Splits runs (ranges of offsets in the same delivery state), so that a new run begins at each offset in `cuts`.
   * Existing `Run` objects are shortened in place. Use `cutsFor` to compute `cuts`.
   */
  split(cuts: readonly number[]): void {
    if (cuts.length === 0) return
    const runs = this.#runs
    const start = placeOf(runs, cuts[0]!)
    const parts = [runs[start]!]
    let end = start + 1
    for (const offset of cuts) {
      while (parts.at(-1)!.lastOffset < offset) parts.push(runs[end++]!)
      const run = parts.at(-1)!
      parts.push({ ...run, firstOffset: offset })
      run.lastOffset = offset - 1
    }
    if (parts.length <= MAX_SPLICED) runs.splice(start, end - start, ...parts)
    else this.#runs = runs.slice(0, start).concat(parts, runs.slice(end))
  }

  /**
   * Merges adjacent runs (ranges of consecutive offsets) that have the same final delivery state, as the share
   * coordinator does.
   */
  joinDoneRuns(): void {
    const joined: Run[] = []
    for (const run of this.#runs) {
      const last = joined.at(-1)
      const isAlike = last?.deliveryState === run.deliveryState && last.deliveryCount === run.deliveryCount
      if (isAlike && isDone(run.deliveryState)) last.lastOffset = run.lastOffset
      else joined.push(run)
    }
    this.#runs = joined
  }

  /** Advances the start offset to the first record that has not reached a final delivery state. */
  advance(): void {
    const open = this.#runs.findIndex(({ deliveryState }) => !isDone(deliveryState))
    if (open !== 0) this.#moveStart(this.#runs[open]?.firstOffset ?? this.#endOffset)
  }

  /** Stops tracking the offsets below `offset`, the new log start offset, whatever their delivery state. */
  dropBefore(offset: number): void {
    if (offset <= this.#startOffset) return
    this.#moveStart(offset)
    this.#endOffset = Math.max(this.#endOffset, offset)
    this.advance()
  }

  /**
   * Returns the state to store in the share coordinator: the start offset, the number of tracked records that are
   * acknowledged or archived, and the delivery state of each offset range in `changed`.
   */
  progress(changed: readonly Run[]): Progress {
    return {
      startOffset: this.#startOffset,
      deliveryCompleteCount: Math.min(this.countOf(ACKNOWLEDGED) + this.countOf(ARCHIVED), 2 ** 31 - 1),
      stateBatches: changed.map((run) => {
        const { firstOffset, lastOffset, deliveryCount } = run
        return { firstOffset, lastOffset, deliveryState: stateOf(run), deliveryCount }
      }),
    }
  }

  #moveStart(offset: number): void {
    for (const run of this.#runs.splice(0, placeOf(this.#runs, offset))) this.#count(stateOf(run), -sizeOf(run))
    const first = this.#runs[0]
    if (first) {
      this.#count(stateOf(first), first.firstOffset - offset)
      first.firstOffset = offset
    }
    this.#startOffset = offset
  }

  #count(state: number, change: number): void {
    this.#counts.set(state, this.countOf(state) + change)
  }
}
