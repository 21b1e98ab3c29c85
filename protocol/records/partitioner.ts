import { crc32 } from '../checksum.ts'

/**
 * Returns the partition of a record with a key, as Kafka's Java client chooses it: murmur2 of the key, made positive,
 * modulo the number of partitions.
 */
export function partitionOfKey(key: Uint8Array, partitions: number): number {
  return (murmur2(key) & 0x7fffffff) % partitions
}

/**
 * The partition of a key by the default partitioners of Kafka's Java client, of librdkafka, of Sarama, of kafkajs 1
 * and of @platformatic/kafka.
 */
export const PARTITIONERS = {
  murmur2: partitionOfKey,
  crc32: (key: Buffer, partitions: number): number => (crc32(key) >>> 0) % partitions,
  // Sarama takes the remainder of the signed hash.
  fnv1a: (key: Buffer, partitions: number): number => Math.abs(fnv1a(key) % partitions),
  'kafkajs-legacy': (key: Buffer, partitions: number): number => (inexactMurmur2(key) & 0x7fffffff) % partitions,
  platformatic: (key: Buffer, partitions: number): number => (murmur2(key) >>> 0) % partitions,
}

const fnv1a = (data: Uint8Array): number =>
  data.reduce((hash, byte) => Math.imul(hash ^ byte, 0x01000193), 0x811c9dc5 | 0)

const M = 0x5bd1e995
const SEED = 0x9747b28c

/**
 * Returns the 32-bit MurmurHash2 of the data. It uses the same seed and little-endian byte order as Kafka's producers.
 */
export function murmur2(data: Uint8Array): number {
  let hash = SEED ^ data.length
  const whole = data.length & ~3
  for (let at = 0; at < whole; at += 4) {
    let word = data[at]! | (data[at + 1]! << 8) | (data[at + 2]! << 16) | (data[at + 3]! << 24)
    word = Math.imul(word, M)
    word ^= word >>> 24
    hash = Math.imul(hash, M) ^ Math.imul(word, M)
  }
  const rest = data.length - whole
  if (rest === 3) hash ^= data[whole + 2]! << 16
  if (rest >= 2) hash ^= data[whole + 1]! << 8
  if (rest >= 1) hash = Math.imul(hash ^ data[whole]!, M)
  hash = Math.imul(hash ^ (hash >>> 13), M)
  return hash ^ (hash >>> 15)
}

/**
 * The hash of kafkajs's LegacyPartitioner. It differs from MurmurHash2 in two ways: it multiplies doubles, which round,
 * and it mixes in an incomplete last word twice.
 */
function inexactMurmur2(data: Buffer): number {
  let hash = SEED ^ data.length
  let word = 0
  for (let at = 0; at < data.length; at += 4) {
    word = data.readUIntLE(at, Math.min(4, data.length - at)) | 0
    const product = word * M
    hash = (hash * M) ^ ((product ^ (product >>> 24)) * M)
  }
  if (data.length % 4 > 0) hash = (hash ^ word) * M
  hash = (hash ^ (hash >>> 13)) * M
  return hash ^ (hash >>> 15)
}
