import { decodeBrokerIds, encodeBrokerIds } from '../../protocol/checkpoint/broker-ids.ts'
import {
  decodeLeaderEpochCheckpoint,
  type EpochEntry,
  encodeLeaderEpochCheckpoint,
} from '../../protocol/checkpoint/leader-epoch-checkpoint.ts'
import { decodeGapList, encodeGapList, type GapList } from '../../protocol/checkpoint/segment-gaps.ts'
import { decodeTruncations, encodeTruncations, type TruncatedRange } from '../../protocol/checkpoint/truncations.ts'
import { decodeTxnIndexChecksums, encodeTxnIndexChecksums } from '../../protocol/checkpoint/txn-index-checksums.ts'
import { DecodeError } from '../../protocol/errors.ts'
import { fileIn } from '../base/file-in.ts'

/** File names in a partition's directory, as in Apache Kafka. */
export const LOG_SUFFIX = '.log'
export const OFFSET_INDEX_SUFFIX = '.index'
export const TIME_INDEX_SUFFIX = '.timeindex'
export const TXN_INDEX_SUFFIX = '.txnindex'
export const SNAPSHOT_SUFFIX = '.snapshot'
/** Beside a producer snapshot: see `EarlierBatchFiles`. Apache Kafka has no such file. */
export const BATCHES_SUFFIX = '.batches'
export const DELETED_SUFFIX = '.deleted'
export const CLEANED_SUFFIX = '.cleaned'
export const SWAP_SUFFIX = '.swap'
/** The readable part of a segment with a bad block. It takes the segment's name once that is set aside. */
export const SALVAGED_SUFFIX = '.salvaged'
export const PARTITION_METADATA_FILE = 'partition.metadata'

export interface SideFileKind<T> {
  readonly name: string
  encode(value: T): string
  /** @throws DecodeError if the text is damaged */
  decode(text: string): T
  /** What the next start does without the file. It never costs a record. */
  readonly ifDamaged: string
  /** If there is no room for a new version: pass the error on, keep the outdated file, or remove it. */
  readonly onFullDisk: 'fail' | 'keep' | 'remove'
  /** True if the process that wrote the file may not have synced it. */
  readonly mayBeUnsynced?: boolean
}

const gapList = (
  name: string,
  use: Pick<SideFileKind<GapList>, 'ifDamaged' | 'onFullDisk'>,
): SideFileKind<GapList> => ({
  name,
  encode: encodeGapList,
  decode: decodeGapList,
  ...use,
})

/** The checkpoint files of a partition. Apache Kafka has only the first one, and ignores the others. */
export const SIDE_FILES = {
  epochs: {
    name: 'leader-epoch-checkpoint',
    encode: (entries) => (entries.length === 0 ? '' : encodeLeaderEpochCheckpoint(entries)),
    decode: decodeAscendingEpochs,
    ifDamaged: 'the next start restores it from the batches',
    onFullDisk: 'fail',
  } as SideFileKind<readonly EpochEntry[]>,
  /** See `SegmentGaps`. */
  gaps: gapList('segment-gap-checkpoint', {
    ifDamaged: 'the next start compares the gaps of the log with the other replicas',
    onFullDisk: 'remove',
  }),
  /** See `LogDamage`. */
  damage: gapList('damage-checkpoint', { ifDamaged: 'the next start reads the whole log', onFullDisk: 'keep' }),
  /** The damaged offsets whose loss a user has accepted while the node runs. The node removes the file. */
  accepted: gapList('accepted-loss', { ifDamaged: 'it has no effect', onFullDisk: 'fail' }),
  /** See `LostEnds`. */
  losses: gapList('loss-checkpoint', { ifDamaged: 'the loss that it names is no longer reported', onFullDisk: 'keep' }),
  /** See `UncheckedGaps`. */
  uncheckedGaps: gapList('unchecked-gap-checkpoint', {
    ifDamaged: 'the gaps that it names are no longer reported',
    onFullDisk: 'keep',
  }),
  /** See `RemoteRangeFile`. */
  remoteRange: gapList('remote-range-checkpoint', {
    ifDamaged: 'the next start assumes that all earlier records are in tiered storage',
    onFullDisk: 'fail',
  }),
  /**
   * The brokers that have not said whether they have the damaged records. Without the file, none was asked. The only
   * replica of a partition lists itself.
   */
  unanswered: {
    name: 'unanswered-replicas',
    encode: encodeBrokerIds,
    decode: decodeBrokerIds,
    ifDamaged: 'accept-loss refuses until the node has asked the other replicas again',
    onFullDisk: 'remove',
  } as SideFileKind<readonly number[]>,
  /** See `TruncatedBatches`. An outdated list could make intact batches count as damage. */
  truncations: {
    name: 'truncation-checkpoint',
    encode: encodeTruncations,
    decode: decodeTruncations,
    ifDamaged: 'the next start does without it',
    onFullDisk: 'remove',
    mayBeUnsynced: true,
  } as SideFileKind<readonly TruncatedRange[]>,
  /** See `TxnIndexChecksums`. An outdated checksum only costs the next start a scan of its segment. */
  txnChecksums: {
    name: 'txn-index-checkpoint',
    encode: encodeTxnIndexChecksums,
    decode: decodeTxnIndexChecksums,
    ifDamaged: 'the next start rebuilds the transaction indexes',
    onFullDisk: 'keep',
  } as SideFileKind<ReadonlyMap<number, number>>,
}

function decodeAscendingEpochs(text: string): EpochEntry[] {
  const entries = decodeLeaderEpochCheckpoint(text)
  const ascends = ({ epoch, startOffset }: EpochEntry, previous = { epoch: -1, startOffset: -1 }) =>
    epoch > previous.epoch && startOffset > previous.startOffset
  if (entries.every((entry, at) => ascends(entry, entries[at - 1]))) return entries
  throw new DecodeError('leader epoch checkpoint: epochs are out of order')
}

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

/** Returns the offsets in the names that end in `suffix`, in ascending order. */
export const offsetsOfFiles = (names: Iterable<string>, suffix: string): number[] =>
  [...names].flatMap((name) => (name.endsWith(suffix) ? (offsetOfFile(name) ?? []) : [])).sort((a, b) => a - b)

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

/** Error codes with which a file system refuses a name. */
export const NAME_PROBLEMS: ReadonlySet<string> = new Set(['ENAMETOOLONG', 'EEXIST', 'EILSEQ'])
