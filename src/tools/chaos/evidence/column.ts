type Numbers = Uint8Array | Int16Array | Uint16Array | Int32Array | Uint32Array | Float32Array | Float64Array

const CHUNK_BITS = 12
const CHUNK_LENGTH = 1 << CHUNK_BITS

/**
 * A growable list of numbers that is backed by typed arrays. A chaos run stores each field of the recorded data in one
 * such list, because one object per record would need several times the memory. The list grows by adding chunks, so its
 * content is never copied.
 */
export class Column {
  length = 0
  readonly #chunks: Numbers[] = []
  readonly #Chunk: new (
    length: number,
  ) => Numbers

  constructor(Chunk: new (length: number) => Numbers) {
    this.#Chunk = Chunk
  }

  push(value: number): void {
    if (this.length === this.#chunks.length * CHUNK_LENGTH) this.#chunks.push(new this.#Chunk(CHUNK_LENGTH))
    this.set(this.length++, value)
  }

  get(index: number): number {
    return this.#chunks[index >>> CHUNK_BITS]![index & (CHUNK_LENGTH - 1)]!
  }

  set(index: number, value: number): void {
    this.#chunks[index >>> CHUNK_BITS]![index & (CHUNK_LENGTH - 1)] = value
  }

  toSorted(): SortedNumbers {
    const numbers = new Float64Array(this.length)
    for (let index = 0; index < this.length; index++) numbers[index] = this.get(index)
    return new SortedNumbers(numbers.sort())
  }
}

/** A sorted list of numbers that can count how often a number occurs. It needs far less memory than a Map of counts. */
export class SortedNumbers {
  readonly #numbers: Float64Array

  constructor(sorted: Float64Array) {
    this.#numbers = sorted
  }

  get hasRepeats(): boolean {
    return this.#numbers.some((value, at, all) => value === all[at + 1])
  }

  /** Returns the position of the first occurrence of `value`, or -1. */
  indexOf(value: number): number {
    const numbers = this.#numbers
    const first = firstIndex(numbers.length, (index) => numbers[index]! >= value)
    return numbers[first] === value ? first : -1
  }

  /** Returns how many times the integer `value` occurs among the stored numbers. */
  count(value: number): number {
    const numbers = this.#numbers
    const from = this.indexOf(value)
    if (from < 0) return 0
    return numbers[from + 1] === value ? firstIndex(numbers.length, (index) => numbers[index]! > value) - from : 1
  }
}

/**
 * Returns the first index below `length` for which `holds` is true, or `length` if there is none. It uses binary
 * search, so `holds` must also be true for all later indexes.
 */
export function firstIndex(length: number, holds: (index: number) => boolean): number {
  let low = 0
  for (let high = length; low < high;) {
    const middle = (low + high) >>> 1
    if (holds(middle)) high = middle
    else low = middle + 1
  }
  return low
}
