import type { OwnedPartitions } from './partitions.ts'

/** Number of occurrences of each key. Keys that do not occur are absent. */
export class Tally<Key> extends Map<Key, number> {
  count(keys: Iterable<Key>, change: 1 | -1): void {
    for (const key of keys) {
      const count = (this.get(key) ?? 0) + change
      if (count > 0) this.set(key, count)
      else this.delete(key)
    }
  }
}

/** Counts how many group members own each partition. */
export class PartitionTally {
  readonly #byTopic = new Map<string, Tally<number>>()

  get isEmpty(): boolean {
    return this.#byTopic.size === 0
  }

  has(topicId: string, partition: number): boolean {
    return this.#byTopic.get(topicId)?.has(partition) === true
  }

  count(owned: OwnedPartitions, change: 1 | -1): void {
    for (const [topicId, epochs] of owned) {
      const partitions = this.#byTopic.get(topicId) ?? new Tally()
      partitions.count(epochs.keys(), change)
      if (partitions.size > 0) this.#byTopic.set(topicId, partitions)
      else this.#byTopic.delete(topicId)
    }
  }
}
