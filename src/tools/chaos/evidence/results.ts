import { Column, type SortedNumbers } from './column.ts'

/** A list of results, such as output records. Each has the hash that identifies its input, and a time. */
export class ResultList {
  readonly hashes = new Column(Float64Array)
  readonly timesMs = new Column(Float32Array)

  add(hash: number, atMs: number): void {
    this.hashes.push(hash)
    this.timesMs.push(atMs)
  }
}

/** A snapshot of a ResultList, in which results are looked up by their hash. */
export class Results {
  readonly size: number
  readonly #sorted: SortedNumbers
  readonly #firstMs: Float32Array

  constructor({ hashes, timesMs }: ResultList) {
    this.size = hashes.length
    this.#sorted = hashes.toSorted()
    this.#firstMs = new Float32Array(this.size).fill(Number.POSITIVE_INFINITY)
    for (let at = 0; at < this.size; at++) {
      const index = this.#sorted.indexOf(hashes.get(at))
      this.#firstMs[index] = Math.min(this.#firstMs[index]!, timesMs.get(at))
    }
  }

  get hasRepeats(): boolean {
    return this.#sorted.hasRepeats
  }

  count(hash: number): number {
    return this.#sorted.count(hash)
  }

  /** Returns the time of the first result with this hash, or infinity. */
  firstMs(hash: number): number {
    return this.#firstMs[this.#sorted.indexOf(hash)] ?? Number.POSITIVE_INFINITY
  }

  /** Returns a function that uses up `count` results with a hash, or returns false if fewer are left. */
  taker(): (hash: number, count?: number) => boolean {
    const taken = new Uint32Array(this.size)
    return (hash, count = 1) => {
      const index = this.#sorted.indexOf(hash)
      if (index < 0 || taken[index]! + count > this.count(hash)) return false
      taken[index]! += count
      return true
    }
  }
}
