import { countWhile } from '../base/count-while.ts'

/** The first and the last of consecutive schema ids. */
export type IdRange = readonly [first: number, last: number]

/**
 * Binary keys can look like millions of ids, so only the lowest ranges are kept. Ids are given out in ascending order,
 * and this many schemas must be registered before one can reach a range that was dropped.
 */
const MAX_RANGES = 10_000

export const isIdRanges = (json: unknown): json is IdRange[] =>
  Array.isArray(json) &&
  json.every((one) => one?.length === 2 && one.every?.(Number.isSafeInteger) && 0 < one[0] && one[0] <= one[1])

/** A set of schema ids. */
export class IdRanges {
  /** Ascending, with a gap between any two. */
  readonly #ranges: IdRange[] = []

  get ranges(): readonly IdRange[] {
    return this.#ranges
  }

  get firstFree(): number {
    const [first, last] = this.#ranges[0] ?? []
    return first === 1 ? last! + 1 : 1
  }

  has(first: number, last = first): boolean {
    const range = this.#ranges[this.#countBelow(first)]
    return range !== undefined && range[0] <= first && last <= range[1]
  }

  /** Returns whether the set has changed. */
  add(first: number, last = first): boolean {
    if (last < first || this.has(first, last)) return false
    const ranges = this.#ranges
    const from = this.#countBelow(first - 1)
    if (from === MAX_RANGES) return false
    const to = countWhile(ranges.length, (at) => ranges[at]![0] <= last + 1)
    const joined: IdRange =
      from < to ? [Math.min(first, ranges[from]![0]), Math.max(last, ranges[to - 1]![1])] : [first, last]
    ranges.splice(from, to - from, joined)
    if (ranges.length > MAX_RANGES) ranges.pop()
    return true
  }

  addAll(ranges: readonly IdRange[]): void {
    for (const range of ranges) this.add(...range)
  }

  #countBelow(id: number): number {
    return countWhile(this.#ranges.length, (at) => this.#ranges[at]![1] < id)
  }
}
