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
   * The delivery state of the records in this offset range. Change this field and `pending` only through
   * `InFlightRecords.setState`.
   */
  readonly deliveryState: number
  deliveryCount: number
  /** Whether a member has rejected these records. The share coordinator does not store it. */
  isRejected: boolean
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
   * The offset range in which these records were first delivered. For example, if a consumer received 0-9, and that
   * range is later split into 0-4 and 5-9, both halves share the same 0-9 object.
   */
  delivery: OffsetRange
}

export const sizeOf = ({ firstOffset, lastOffset }: OffsetRange): number => lastOffset - firstOffset + 1

export const isAvailable = (run: Run): boolean => run.deliveryState === AVAILABLE

const stateOf = (run: Run): number => run.pending ?? run.deliveryState

/**
 * Tracks the delivery state of a share partition's in-flight records (KIP-932). These are the records from the oldest
 * unfinished one through the newest delivered one.
 * The states are stored as sorted ranges of offsets ("runs"), which cover [startOffset, endOffset) without gaps.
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
    // Records below the start offset are not counted in any delivery state. So `run` counts as empty if the start
    // offset has moved past it, which can happen during a write to the share coordinator.
    const size = run.lastOffset < this.#startOffset ? 0 : sizeOf(run)
    this.#count(stateOf(run), -size)
    Object.assign(run, { deliveryState, pending })
    this.#count(stateOf(run), size)
  }

  /**
   * Returns the lowest offset that a share consumer can acquire, or undefined if there is none. Once `maxLocks` records
   * are in flight, no new records are handed out, but the records in flight can still be redelivered.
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
      isRejected: false,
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
   * Returns the runs inside `range`, so that their state can be changed. A run is a sequence of offsets with the same
   * delivery state. A run that crosses a boundary of `range` is split first. Runs with a pending write to the share
   * coordinator are left out.
   */
  isolate(range: OffsetRange): Run[] {
    this.split(this.cutsFor([range]))
    return this.overlapping(range).filter(({ pending }) => pending === undefined)
  }

  /**
   * Consecutive offsets with the same delivery state are stored as one run. To change the state of `ranges`, the runs
   * must first be split where those ranges begin and end. This returns the split points: for the range 3-5 in the run
   * 0-9, they are 3 and 6. `ranges` must be sorted.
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

  /** Builds an update for the share coordinator to store. Only the offset ranges in `changed` are included. */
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
