import { uuidToBytes } from '../../../protocol/wire/uuid.ts'
import { xxh3 } from '../../base/xxh3.ts'
import type { TopicDirectory } from './ports.ts'

/**
 * A group stores a hash of its topics, and rebalances when the hash changes (KIP-1101). This module hashes exactly the
 * same bytes as Apache Kafka, so that a group does not rebalance when it moves between Apache Kafka and Odradek.
 */

const FORMAT_VERSION = Buffer.of(0)

function int32(value: number): Buffer {
  const bytes = Buffer.allocUnsafe(4)
  bytes.writeInt32LE(value)
  return bytes
}

const text = (value: string): Buffer[] => [Buffer.from(value, 'utf16le'), int32(value.length)]

/** Returns the hash of one topic's metadata. For each partition, `racks` lists the racks of its replicas. */
export function topicHash(topicId: string, name: string, racks: readonly (readonly string[])[]): bigint {
  const partitions = racks.flatMap((ofPartition, index) => [
    int32(index),
    ...ofPartition.toSorted().flatMap((rack) => [int32(rack.length), ...text(rack)]),
  ])
  const topic = [FORMAT_VERSION, uuidToBytes(topicId).swap64(), ...text(name), int32(racks.length)]
  return xxh3(Buffer.concat(topic.concat(partitions)))
}

/** Returns the existing topics that are named in any of the lists. */
export function existingTopics(
  topics: Pick<TopicDirectory, 'topicIdOf'>,
  lists: Iterable<Iterable<string>>,
): Set<string> {
  const existing = new Set<string>()
  for (const names of lists) for (const name of names) if (topics.topicIdOf(name) !== undefined) existing.add(name)
  return existing
}

/**
 * Returns the combined hash of the named topics as an int64. Missing topics are skipped. If all topics are missing, the
 * hash is 0.
 */
export function metadataHash(topics: Pick<TopicDirectory, 'hashOf'>, names: Iterable<string>): bigint {
  const hashes = [...names].sort().flatMap((name) => topics.hashOf(name) ?? [])
  if (hashes.length === 0) return 0n
  const bytes = Buffer.allocUnsafe(hashes.length * 8)
  for (const [i, hash] of hashes.entries()) bytes.writeBigUInt64LE(hash, i * 8)
  return BigInt.asIntN(64, xxh3(bytes))
}
