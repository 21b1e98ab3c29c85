import { fileIn } from '../base/file-in.ts'

/** File names in a partition's directory, as in Apache Kafka. */
export const LOG_SUFFIX = '.log'
export const OFFSET_INDEX_SUFFIX = '.index'
export const TIME_INDEX_SUFFIX = '.timeindex'
export const TXN_INDEX_SUFFIX = '.txnindex'
export const SNAPSHOT_SUFFIX = '.snapshot'
export const DELETED_SUFFIX = '.deleted'
export const CLEANED_SUFFIX = '.cleaned'
export const SWAP_SUFFIX = '.swap'
/** The readable part of a segment with a bad block. It takes the segment's name once that is set aside. */
export const SALVAGED_SUFFIX = '.salvaged'
export const LEADER_EPOCH_FILE = 'leader-epoch-checkpoint'
export const PARTITION_METADATA_FILE = 'partition.metadata'
/** Lists the offset gaps left by compaction (see `SegmentGaps`). Apache Kafka ignores this file and the next one. */
export const SEGMENT_GAP_FILE = 'segment-gap-checkpoint'
/** Lists the damaged offsets until they are repaired (see `LogDamage`), in the format of the gaps. */
export const DAMAGE_FILE = 'damage-checkpoint'
/** Has the offsets that only tiered storage holds, in the format of the gaps. Apache Kafka ignores it too. */
export const REMOTE_RANGE_FILE = 'remote-range-checkpoint'
/** Has the checksums of the transaction indexes, and exists only in a log that has had aborts. */
export const TXN_CHECKSUM_FILE = 'txn-index-checkpoint'
/** Lists the batches that were cut off (see `TruncatedBatches`), and exists only while there are any. */
export const TRUNCATION_FILE = 'truncation-checkpoint'

/** The suffixes of the files that make up a segment. The suffix of the log file comes first. */
export const SEGMENT_SUFFIXES = [LOG_SUFFIX, OFFSET_INDEX_SUFFIX, TIME_INDEX_SUFFIX, TXN_INDEX_SUFFIX] as const

const MAX_NAME_LENGTH = 255
/** The suffix of the new partition directory while a replica is being moved to another log directory (KIP-113). */
const FUTURE_SUFFIX = '-future'
const NO_HEX = '0'.repeat(32)

export function segmentFile(dir: string, baseOffset: number, suffix: string): string {
  return fileIn(dir, String(baseOffset).padStart(20, '0') + suffix)
}

/** Returns the offset in the name of a segment or snapshot file; undefined for other files. */
export function offsetOfFile(name: string): number | undefined {
  const match = /^(\d{20})\./.exec(name)
  return match ? Number(match[1]) : undefined
}

export interface TopicPartition {
  topic: string
  partition: number
}

export function partitionDirName({ topic, partition }: TopicPartition): string {
  return `${topic}-${partition}`
}

/**
 * Returns the directory name for a replica that is being moved to another log directory: `topic-partition.<32
 * hex>-future`. Call `canMove` first, because the name may be too long for the file system.
 */
export const futureDirName = (of: TopicPartition, hex: string): string =>
  `${partitionDirName(of)}.${hex}${FUTURE_SUFFIX}`

/**
 * Returns whether the topic name is short enough for the replica to move to another log directory. A move creates a
 * `-future` directory, whose longer name must still fit the file system's limit.
 */
export const canMove = (of: TopicPartition): boolean => futureDirName(of, NO_HEX).length <= MAX_NAME_LENGTH

export const isFutureDir = (dir: string): boolean => dir.endsWith(FUTURE_SUFFIX)

/**
 * Returns the directory name `topic-partition.<32 hex>-delete` or `topic-partition.<32 hex>-stray`. The topic name is
 * shortened if the result would be too long.
 */
export function suffixedDirName({ topic, partition }: TopicPartition, hex: string, kind: 'delete' | 'stray'): string {
  const rest = `-${partition}.${hex}-${kind}`
  return topic.slice(0, MAX_NAME_LENGTH - rest.length) + rest
}

export type DirKind = 'log' | 'delete' | 'stray' | 'future'

/** Parses the name of a partition directory, such as `orders-0`. Returns undefined for any other kind of name. */
export function parseDirName(name: string): (TopicPartition & { kind: DirKind }) | undefined {
  const marked = /^(.+)\.[0-9a-f]{32}-(delete|stray|future)$/.exec(name)
  const plain = marked?.[1] ?? name
  const dash = plain.lastIndexOf('-')
  const digits = plain.slice(dash + 1)
  if (dash <= 0 || !/^\d{1,10}$/.test(digits)) return undefined
  return { topic: plain.slice(0, dash), partition: Number(digits), kind: (marked?.[2] as DirKind) ?? 'log' }
}
