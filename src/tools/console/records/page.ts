import type { KeptRecord } from './kept.ts'
import type { PartitionScan } from './partition-scan.ts'

interface Entry {
  readonly record: KeptRecord
  readonly scan: PartitionScan
  readonly rank: number
}

/** Collects one page of search results. Matches that do not fit are left for the next request. */
export class Page {
  readonly #limit: number
  readonly #sign: number
  readonly #entries: Entry[] = []
  readonly #ofScans = new Map<PartitionScan, { rank: number; count: number; firstDropped?: number }>()

  constructor(limit: number, isBackward: boolean) {
    this.#limit = limit
    this.#sign = isBackward ? -1 : 1
  }

  /** Returns true if this page of results cannot take any more matches from the given partition scan. */
  isClosedTo(scan: PartitionScan): boolean {
    const { count = 0, firstDropped } = this.#ofScans.get(scan) ?? {}
    return count >= this.#limit || firstDropped !== undefined
  }

  add(scan: PartitionScan, records: readonly KeptRecord[]): void {
    if (records.length === 0) return
    const state = this.#ofScans.get(scan) ?? { rank: Number.NEGATIVE_INFINITY, count: 0 }
    this.#ofScans.set(scan, state)
    state.count += records.length
    for (const record of records) {
      // Records are sorted by `rank`, which is their timestamp (negated for newest first). The sort must not reorder a
      // partition's records, because paging continues by offset and would then skip some. So the rank never decreases
      // within a partition, even if the timestamps are out of order.
      state.rank = Math.max(state.rank, this.#sign * record.timestamp)
      this.#entries.push({ record, scan, rank: state.rank })
    }
    this.#entries.sort((one, other) => one.rank - other.rank)
    const first = this.#sign > 0 ? Math.min : Math.max
    for (const { scan: dropping, record } of this.#entries.splice(this.#limit)) {
      const ofScan = this.#ofScans.get(dropping)!
      ofScan.firstDropped = first(ofScan.firstDropped ?? record.offset, record.offset)
    }
  }

  finish(): readonly Entry[] {
    for (const [scan, { firstDropped }] of this.#ofScans) if (firstDropped !== undefined) scan.putBack(firstDropped)
    return this.#entries
  }
}
