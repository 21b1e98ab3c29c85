/** Computes Java's String.hashCode, which is a signed 32-bit hash of the string's UTF-16 code units. */
export function javaHash(text: string): number {
  let hash = 0
  for (let i = 0; i < text.length; i++) hash = (Math.imul(hash, 31) + text.charCodeAt(i)) | 0
  return hash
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
