import type { TopicPartition } from './ports.ts'

/** The bytes that each topic adds to a transaction's record, besides its name and its partition numbers. */
const TOPIC_OVERHEAD_BYTES = 10
const PARTITION_BYTES = 4

/**
 * An immutable set of topic partitions. A modified copy shares the partition sets of all unchanged topics with the
 * original.
 */
export class PartitionSet {
  static readonly EMPTY = new PartitionSet(new Map(), 0, 0)
  readonly #topics: ReadonlyMap<string, ReadonlySet<number>>
  readonly size: number
  /** An upper bound for the bytes that these partitions take in a `__transaction_state` record. */
  readonly encodedBytes: number

  private constructor(topics: ReadonlyMap<string, ReadonlySet<number>>, size: number, encodedBytes: number) {
    this.#topics = topics
    this.size = size
    this.encodedBytes = encodedBytes
  }

  static of(partitions: Iterable<TopicPartition>): PartitionSet {
    return PartitionSet.EMPTY.with(partitions)
  }

  has({ topic, partition }: TopicPartition): boolean {
    return this.#topics.get(topic)?.has(partition) === true
  }

  with(partitions: Iterable<TopicPartition>): PartitionSet {
    const topics = new Map(this.#topics)
    const copied = new Map<string, Set<number>>()
    let { size, encodedBytes } = this
    for (const { topic, partition } of partitions) {
      let indexes = copied.get(topic)
      if (!indexes) {
        const before = topics.get(topic)
        if (!before) encodedBytes += TOPIC_OVERHEAD_BYTES + Buffer.byteLength(topic)
        indexes = new Set(before)
        copied.set(topic, indexes)
        topics.set(topic, indexes)
      }
      if (indexes.has(partition)) continue
      indexes.add(partition)
      size++
      encodedBytes += PARTITION_BYTES
    }
    return size === this.size ? this : new PartitionSet(topics, size, encodedBytes)
  }

  /** Yields the partitions by topic. */
  topics(): Iterable<[topic: string, partitions: ReadonlySet<number>]> {
    return this.#topics
  }

  *[Symbol.iterator](): Iterator<TopicPartition> {
    for (const [topic, partitions] of this.#topics) {
      for (const partition of partitions) yield { topic, partition }
    }
  }
}
