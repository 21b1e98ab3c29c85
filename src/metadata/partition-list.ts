import { assert } from '../base/assert.ts'
import type { PartitionImage } from './image.ts'

/** An immutable map that holds the partitions of a topic, keyed by partition number. It is backed by an array. */
export class PartitionList implements ReadonlyMap<number, PartitionImage> {
  static readonly EMPTY = new PartitionList([])
  readonly #partitions: readonly PartitionImage[]

  private constructor(partitions: readonly PartitionImage[]) {
    this.#partitions = partitions
  }

  get size(): number {
    return this.#partitions.length
  }

  get(index: number): PartitionImage | undefined {
    return this.#partitions[index]
  }

  has(index: number): boolean {
    return this.#partitions[index] !== undefined
  }

  /**
   * Returns a copy of this list with the given partitions replaced or added. An assertion fails if that would leave a
   * gap in the partition numbers.
   */
  with(changes: ReadonlyMap<number, PartitionImage>): PartitionList {
    if (changes.size === 0) return this
    const partitions = [...this.#partitions]
    for (const [index, partition] of changes) partitions[index] = partition
    for (let i = this.size; i < partitions.length; i++) assert(partitions[i], `topic has no partition ${i}`)
    return new PartitionList(partitions)
  }

  forEach(visit: (value: PartitionImage, key: number, map: ReadonlyMap<number, PartitionImage>) => void): void {
    for (const partition of this.#partitions) visit(partition, partition.index, this)
  }

  entries(): MapIterator<[number, PartitionImage]> {
    return this.#partitions.entries()
  }

  keys(): MapIterator<number> {
    return this.#partitions.keys()
  }

  values(): MapIterator<PartitionImage> {
    return this.#partitions.values()
  }

  [Symbol.iterator](): MapIterator<[number, PartitionImage]> {
    return this.entries()
  }
}
