/**
 * Reproduces the iteration order of a java.util.HashMap<Long, V>: by bucket, then by insertion. Apache Kafka writes the
 * entries of producer snapshots in that order, so this broker must use the same order to write identical files. Buckets
 * of more than eight entries, which Java turns into trees, are not modelled.
 */
export class JavaHashOrder {
  #capacity = 16

  /**
   * Call this after each insertion, to track the capacity that a Java HashMap with `size` entries would have. As in
   * Java, the capacity never shrinks.
   */
  grewTo(size: number): void {
    while (size > this.#capacity * 0.75) this.#capacity *= 2
  }

  /** Returns the keys in the order in which a Java HashMap would iterate them. Pass them in order of insertion. */
  order(keys: readonly number[]): number[] {
    return keys
      .map((key) => ({ key, bucket: this.#bucket(key) }))
      .sort((a, b) => a.bucket - b.bucket)
      .map(({ key }) => key)
  }

  #bucket(key: number): number {
    const low = key | 0
    const high = Math.floor(key / 2 ** 32) | 0
    const hash = low ^ high
    return (hash ^ (hash >>> 16)) & (this.#capacity - 1)
  }
}
