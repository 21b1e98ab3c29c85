/** Computes Java's String.hashCode, which is a signed 32-bit hash of the string's UTF-16 code units. */
export function javaHash(text: string): number {
  let hash = 0
  for (let i = 0; i < text.length; i++) hash = (Math.imul(hash, 31) + text.charCodeAt(i)) | 0
  return hash
}

/** Computes Java's Long.hashCode. */
export const javaLongHash = (value: number): number => value ^ Math.floor(value / 2 ** 32)

/**
 * Returns the items in the order in which a Java HashMap would iterate over them. This assumes that the map was created
 * with the initial capacity `capacity`, and that the items were inserted one by one. Buckets of more than eight entries,
 * which Java turns into trees, are not modelled.
 */
export function inHashOrder<T>(items: readonly T[], hashOf: (item: T) => number, capacity = 16): T[] {
  let size = 1
  while (size < capacity || items.length > size * 0.75) size *= 2
  const bucketOf = (hash: number) => (hash ^ (hash >>> 16)) & (size - 1)
  return items
    .map((item) => ({ item, bucket: bucketOf(hashOf(item)) }))
    .sort((one, other) => one.bucket - other.bucket)
    .map(({ item }) => item)
}

/**
 * Maps a group id to its partition of __consumer_offsets, or a transactional id to its partition of
 * __transaction_state. A key that hashes to -2^31 maps to partition 0, as in Apache Kafka, because that hash has no
 * 32-bit absolute value.
 */
export function coordinatorPartition(key: string, partitions: number): number {
  const hash = javaHash(key)
  return (hash === -(2 ** 31) ? 0 : Math.abs(hash)) % partitions
}
