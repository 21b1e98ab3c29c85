import {
  DELIVERY_STATE,
  isDone,
  type OffsetRange,
  type Progress,
  type StateBatch,
} from '../../../protocol/share/state.ts'

const { AVAILABLE } = DELIVERY_STATE

/** Consecutive offsets that are in the same state. */
export interface Run {
  firstOffset: number
  lastOffset: number
  deliveryState: number
  deliveryCount: number
  /** While acquired: the member, and the monotonic time at which its lock ends. */
  owner: string
  lockedUntilMs: number
  /** The state that is being written. Until the write ends, the run is neither changed nor split. */
  pending: number | undefined
  /** The offsets that were first delivered together with these. Runs of one delivery share the object. */
  delivery: OffsetRange
}

export const sizeOf = ({ firstOffset, lastOffset }: OffsetRange): number => lastOffset - firstOffset + 1

export const isAvailable = (run: Run): boolean => run.deliveryState === AVAILABLE

/**
 * The offsets of a share partition from the first that is not done to the last that was delivered. KIP-932 calls these
 * the share-partition start offset and end offset.
 *
 * Invariant: the runs are sorted, and cover the offsets from `startOffset` to before `endOffset` without gaps.
 */
export class InFlightRecords {
  #runs: Run[] = []
  #startOffset: number
  #endOffset: number

  /** @param stored sorted, without overlaps. Offsets between them were acquired when the last leader ended. */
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

  /** Returns the lowest offset that can be acquired; undefined if the group has `maxLocks` records in flight. */
  nextOffset(maxLocks: number): number | undefined {
    const available = this.#runs.find(isAvailable)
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
    this.#endOffset = endOffset
  }

  /** Returns the runs that have an offset of the range. */
  overlapping({ firstOffset, lastOffset }: OffsetRange): Run[] {
    const end = this.#placeOf(lastOffset)
    const hasLast = end < this.#runs.length && this.#runs[end]!.firstOffset <= lastOffset
    return this.#runs.slice(this.#placeOf(firstOffset), hasLast ? end + 1 : end)
  }

  /** Splits runs at both ends of the range, and returns those within it. Runs that are being written are left out. */
  isolate(range: OffsetRange): Run[] {
    this.#splitAt(range.firstOffset)
    this.#splitAt(range.lastOffset + 1)
    return this.overlapping(range).filter(({ pending }) => pending === undefined)
  }

  /** Moves the start past the runs that are done. */
  advance(): void {
    const open = this.#runs.findIndex(({ deliveryState }) => !isDone(deliveryState))
    if (open === 0) return
    this.#runs = open < 0 ? [] : this.#runs.slice(open)
    this.#startOffset = this.#runs[0]?.firstOffset ?? this.#endOffset
  }

  /** Forgets the offsets below the start of the log, whatever their state. */
  dropBefore(offset: number): void {
    if (offset <= this.#startOffset) return
    this.#runs = this.#runs.slice(this.#placeOf(offset))
    if (this.#runs.length > 0) this.#runs[0]!.firstOffset = offset
    this.#startOffset = offset
    this.#endOffset = Math.max(this.#endOffset, offset)
    this.advance()
  }

  /** Returns what the share coordinator must know of a change of these runs. */
  progress(changed: readonly Run[]): Progress {
    const stateOf = (run: Run) => run.pending ?? run.deliveryState
    return {
      startOffset: this.#startOffset,
      deliveryCompleteCount: Math.min(
        this.#runs.reduce((sum, run) => sum + (isDone(stateOf(run)) ? sizeOf(run) : 0), 0),
        2 ** 31 - 1,
      ),
      stateBatches: changed.map((run) => {
        const { firstOffset, lastOffset, deliveryCount } = run
        return { firstOffset, lastOffset, deliveryState: stateOf(run), deliveryCount }
      }),
    }
  }

  /** Returns the place of the first run that ends at or after the offset. */
  #placeOf(offset: number): number {
    let low = 0
    for (let high = this.#runs.length; low < high; ) {
      const middle = (low + high) >>> 1
      if (this.#runs[middle]!.lastOffset < offset) low = middle + 1
      else high = middle
    }
    return low
  }

  /** The first part stays the same object. */
  #splitAt(offset: number): void {
    const place = this.#placeOf(offset)
    const run = this.#runs[place]
    if (!run || run.firstOffset >= offset || run.pending !== undefined) return
    this.#runs.splice(place + 1, 0, { ...run, firstOffset: offset })
    run.lastOffset = offset - 1
  }
}
