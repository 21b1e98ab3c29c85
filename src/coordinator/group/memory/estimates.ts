/** Estimates of the memory that groups take in V8, including their indexes and timers. */

import type { MemberProtocol } from '../classic/member.ts'
import type { GroupRecord, OffsetRecord, StoredOffset } from '../records.ts'

const BYTES = {
  /**
   * The memory, in bytes, that a string uses in addition to its characters. This includes the array and map entries
   * that refer to the string.
   */
  string: 64,
  character: 2,
  /** The memory, in bytes, that an object or array uses in addition to its contents. */
  object: 100,
  /** The same for a Buffer with its ArrayBuffer. */
  buffer: 300,
  field: 8,
  /** The memory, in bytes, that an empty group and its maps use. */
  group: 3000,
  /** The memory, in bytes, that a member and its timers use. The member's metadata is not included. */
  member: 1500,
  /**
   * The bytes of memory for each topic assigned to a member. Like `partition` below, the figure includes two copies:
   * one in the member's target assignment and one in its current assignment.
   */
  topic: 800,
  partition: 128,
  offset: 300,
  /** The fixed overhead, in bytes, of the maps that hold one group's committed offsets. */
  offsetGroup: 800,
  taskOffset: 80,
  /** What the share coordinator keeps for one partition of a share group. That coordinator has no budget of its own. */
  shareState: 800,
} as const

/**
 * The estimated number of copies of each group id and member id in memory. The ids are repeated in timer names and map
 * keys.
 */
const COPIES_OF_IDS = 4

const bytesOfIds = (groupId: string, memberId = ''): number =>
  COPIES_OF_IDS * BYTES.character * (groupId.length + memberId.length)

/** Estimates the memory of plain data, maps and sets, in bytes. */
function bytesOf(value: unknown): number {
  if (typeof value === 'string') return BYTES.string + BYTES.character * value.length
  if (typeof value !== 'object' || value === null) return BYTES.field
  if (value instanceof Uint8Array) return BYTES.buffer + value.length
  let bytes: number = BYTES.object
  for (const item of Symbol.iterator in value ? (value as Iterable<unknown>) : Object.values(value)) {
    bytes += bytesOf(item)
  }
  return bytes
}

type ByTopic = ReadonlyMap<string, readonly number[] | ReadonlyMap<number, number>>

/** Estimates the memory of an assignment. A streams group's assignment has a separate map for each task role. */
function bytesOfPartitions(partitions: ByTopic | Readonly<Record<string, ByTopic>>): number {
  let bytes = 0
  for (const byTopic of 'size' in partitions ? [partitions as ByTopic] : Object.values(partitions)) {
    for (const ofTopic of byTopic.values()) {
      bytes += BYTES.topic + BYTES.partition * ('size' in ofTopic ? ofTopic.size : ofTopic.length)
    }
  }
  return bytes
}

/**
 * Estimates the bytes of memory that the coordinator needs to hold the contents of a group record. Returns 0 for a
 * tombstone.
 */
export function bytesOfRecord(record: Exclude<GroupRecord, OffsetRecord>): number {
  if (record.value === null) return 0
  const ofGroup = BYTES.group + bytesOfIds(record.groupId)
  if (record.type === 'group') return ofGroup + bytesOf(record.value)
  switch (record.part) {
    case 'group':
      return ofGroup
    case 'member':
      return BYTES.member + bytesOfIds(record.groupId, record.memberId) + bytesOf(record.value)
    case 'member target':
      return bytesOfPartitions(record.value)
    case 'member assignment':
      // The member's assigned partitions are already in the estimate, as part of its target assignment. Add only the
      // partitions that are being revoked.
      return 'revoking' in record.value ? bytesOfPartitions(record.value.revoking) : 0
    case 'state': {
      const topics = [...record.value.initializingTopics, ...record.value.initializedTopics]
      const partitions = topics.reduce((sum, topic) => sum + topic.partitions.length, 0)
      return bytesOf(record.value) + partitions * (BYTES.shareState + bytesOfIds(record.groupId))
    }
    default:
      return bytesOf('regex' in record ? [record.regex, record.value] : record.value)
  }
}

export const bytesOfOffset = (topic: string, { metadata }: StoredOffset): number =>
  BYTES.offset + BYTES.character * (topic.length + metadata.length)

export const bytesOfOffsetGroup = (groupId: string): number => BYTES.offsetGroup + bytesOfIds(groupId)

/** Estimates the memory of `count` task offsets that a streams member has reported for one subtopology. */
export const bytesOfTaskOffsets = (count: number): number => 3 * BYTES.object + BYTES.taskOffset * count

/**
 * Estimates the bytes of memory that a member of a classic group uses, not counting its protocols. The same estimate
 * applies to a pending member id.
 */
export const bytesOfClassicMember = (groupId: string, memberId: string): number =>
  BYTES.member + bytesOfIds(groupId, memberId)

/**
 * Estimates the memory of a member's protocols, including the topic names that the group parses from a consumer's
 * metadata.
 */
export function bytesOfProtocols(protocols: readonly MemberProtocol[]): number {
  const names = protocols.reduce((most, { metadata }) => Math.max(most, topicCountOf(metadata)), 0)
  return bytesOf(protocols) + BYTES.string * names
}

/** Returns the number of topics in a consumer's subscription metadata, or 0 for metadata of another format. */
function topicCountOf(metadata: Buffer): number {
  const count = metadata.length < 6 ? 0 : metadata.readUInt32BE(2)
  return count <= metadata.length / 2 ? count : 0
}
