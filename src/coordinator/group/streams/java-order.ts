import { javaHash } from '../../../base/hash.ts'

/**
 * Returns the items in the iteration order of a Java HashMap that has the same keys. In Apache Kafka, the partition
 * counts of some internal topics depend on that order, and this broker must compute the same counts.
 */
export function inJavaOrder<T>(items: readonly T[], keyOf: (item: T) => string): T[] {
  let buckets = 16
  while (items.length > buckets * 0.75) buckets *= 2
  return items
    .map((item) => {
      const hash = javaHash(keyOf(item))
      return { item, bucket: (hash ^ (hash >>> 16)) & (buckets - 1) }
    })
    .sort((one, other) => one.bucket - other.bucket)
    .map(({ item }) => item)
}
