import type { Offsets } from '../../../protocol/offsets.ts'

/** Ranges of offsets, which may overlap. A query takes logarithmic time. */
export class Coverage {
  /** In the order of their starts, each with the highest end so far. */
  readonly #ranges: readonly Offsets[]

  constructor(ranges: readonly Offsets[]) {
    let highest = 0
    this.#ranges = ranges
      .filter(({ start, end }) => start < end)
      .sort((one, other) => one.start - other.start)
      .map(({ start, end }) => {
        highest = Math.max(highest, end)
        return { start, end: highest }
      })
  }

  overlaps({ start, end }: Offsets): boolean {
    let [low, high] = [0, this.#ranges.length]
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.#ranges[middle]!.start < end) low = middle + 1
      else high = middle
    }
    return low > 0 && this.#ranges[low - 1]!.end > start
  }
}
