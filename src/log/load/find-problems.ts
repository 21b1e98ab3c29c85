import path from 'node:path'
import { decodeLeaderEpochCheckpoint } from '../../../protocol/checkpoint/leader-epoch-checkpoint.ts'
import { decodeMetaProperties } from '../../../protocol/checkpoint/meta-properties.ts'
import { decodeOffsetCheckpoint, hasChecksum } from '../../../protocol/checkpoint/offset-checkpoint.ts'
import { decodePartitionMetadata } from '../../../protocol/checkpoint/partition-metadata.ts'
import { decodeProducerSnapshot } from '../../../protocol/checkpoint/producer-snapshot.ts'
import { decodeQuorumState } from '../../../protocol/checkpoint/quorum-state.ts'
import { decodeSegmentGaps } from '../../../protocol/checkpoint/segment-gaps.ts'
import { decodeTruncations } from '../../../protocol/checkpoint/truncations.ts'
import { decodeTxnIndexChecksums } from '../../../protocol/checkpoint/txn-index-checksums.ts'
import { DecodeError } from '../../../protocol/errors.ts'
import { type Disk, DiskError } from '../../base/disk.ts'
import { FirstSegmentMark, isFirstSegmentMark } from '../damage/first-segment-mark.ts'
import { type StoredLists, storedLists } from '../damage/stored-lists.ts'
import { CHECKPOINTS, type Checkpoint, CLEAN_SHUTDOWN_FILE, isFromOthers } from '../dirs/log-dir.ts'
import {
  CLEANED_SUFFIX,
  DAMAGE_FILE,
  DELETED_SUFFIX,
  LEADER_EPOCH_FILE,
  LOG_SUFFIX,
  OFFSET_INDEX_SUFFIX,
  offsetOfFile,
  PARTITION_METADATA_FILE,
  parseDirName,
  partitionDirName,
  REMOTE_RANGE_FILE,
  SALVAGED_SUFFIX,
  SEGMENT_GAP_FILE,
  SEGMENT_SUFFIXES,
  SNAPSHOT_SUFFIX,
  SWAP_SUFFIX,
  segmentFile,
  TRUNCATION_FILE,
  TXN_CHECKSUM_FILE,
  TXN_INDEX_SUFFIX,
} from '../file-names.ts'
import { AbortChecks } from '../indexes/abort-checks.ts'
import { IndexChecks, storedIndexes } from '../indexes/index-checks.ts'
import { OFFSET_ENTRY_BYTES } from '../indexes/offset-index.ts'
import { eachBatch, runSync } from '../read/disk-reader.ts'

export interface Problem {
  /** The name of the file, without its directory. */
  readonly file: string
  readonly problem: string
}

const LEFTOVERS: readonly [suffix: string, what: string][] = [
  [CLEANED_SUFFIX, 'an interrupted compaction has left it; the next start deletes it'],
  [SWAP_SUFFIX, 'an interrupted compaction has left it; the next start completes the compaction'],
  [SALVAGED_SUFFIX, 'an interrupted start has left it; the next start needs it'],
]

const SIDE_FILES = [
  LEADER_EPOCH_FILE,
  PARTITION_METADATA_FILE,
  SEGMENT_GAP_FILE,
  REMOTE_RANGE_FILE,
  TRUNCATION_FILE,
  TXN_CHECKSUM_FILE,
]

/** Files that may be in a log's directory although they belong to no segment. */
const OTHERS = /^(quorum-(state|progress|abstain)|.*\.checkpoint(\.part)?|\.lock|.*\.tmp)$/

/** Checks all files of one log without changing them. The log must not be in use. */
export function* findProblems(disk: Disk, dir: string): Generator<Problem> {
  const names = filesIn(disk, dir)
  for (const name of names) {
    const problem = problemOfName(name, names) ?? problemOfContent(disk, path.join(dir, name))
    if (problem !== undefined) yield { file: name, problem }
  }
  const logs = names.filter((name) => name.endsWith(LOG_SUFFIX) && offsetOfFile(name) !== undefined)
  const aborts = new AbortChecks()
  const { start, end, ...lists } = readRecord(disk, dir, names) ?? {}
  const first = logs[0]
  if (first !== undefined && start !== undefined && start < offsetOfFile(first)!)
    yield { file: first, problem: `the offsets ${start} to ${offsetOfFile(first)! - 1} before it are missing` }
  if (first === undefined && end) yield { file: '.', problem: `all segments are missing, up to offset ${end - 1}` }
  for (const [index, name] of logs.entries()) {
    const next = logs[index + 1]
    try {
      yield* segmentProblems(disk, dir, offsetOfFile(name)!, next === undefined ? undefined : offsetOfFile(next), {
        aborts,
        ...lists,
        logEnd: end ?? 0,
      })
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      aborts.forget()
      yield { file: name, problem: unreadable(error) }
    }
  }
}

/** What the small files say about a log. The segments should cover the offsets [start, end). */
interface LogRecord extends StoredLists {
  readonly start: number | undefined
  readonly end: number
}

const textOf = (disk: Disk, file: string): string => (disk.exists(file) ? disk.readFile(file).toString() : '')

/** Returns undefined if a list cannot be read, which the check of that file reports. */
function readRecord(disk: Disk, dir: string, names: readonly string[]): LogRecord | undefined {
  const shared = (checkpoint: Checkpoint) => textOf(disk, path.join(dir, '..', CHECKPOINTS[checkpoint]))
  const offsetIn = (text: string): number | undefined =>
    decodeOffsetCheckpoint(text).find((entry) => partitionDirName(entry) === path.basename(path.resolve(dir)))?.offset
  try {
    const [compactions, recoveryPoints] = [shared('compaction'), shared('recoveryPoint')]
    const [compactedTo = 0, logStart = 0, recoveryPoint] = [compactions, shared('logStart'), recoveryPoints].map(
      offsetIn,
    )
    const isWrittenByOthers = isFromOthers(recoveryPoints)
    const lists = storedLists(disk, dir, names, { compactedTo, isWrittenByOthers })
    if (!hasChecksum(compactions)) lists.gaps.trustedTo = compactedTo
    lists.gaps.allow({ from: 0, to: logStart })
    const isMarked = recoveryPoint !== undefined && !isWrittenByOthers
    const start = isMarked ? Math.max(new FirstSegmentMark(disk, names).offset, logStart) : undefined
    return { ...lists, start, end: Math.min(recoveryPoint ?? 0, offsetIn(shared('highWatermark')) ?? 0) }
  } catch (error) {
    if (!(error instanceof DiskError || error instanceof DecodeError)) throw error
    return undefined
  }
}

/** Checks the files that are shared by all logs in a log directory: the checkpoint files and meta.properties. */
export function* findSharedProblems(disk: Disk, dir: string): Generator<Problem> {
  const names = filesIn(disk, dir)
  const present = new Set(
    disk
      .list(dir)
      .flatMap(({ name }) => parseDirName(name) ?? [])
      .map(partitionDirName),
  )
  for (const name of names) {
    const file = path.join(dir, name)
    const problem = problemOfContent(disk, file)
    if (problem !== undefined) yield { file: name, problem }
    // After a crash, the file may still list deleted logs.
    else if (name === CHECKPOINTS.recoveryPoint && names.includes(CLEAN_SHUTDOWN_FILE)) {
      for (const log of decodeOffsetCheckpoint(textOf(disk, file)))
        if (log.offset > 0 && !present.has(partitionDirName(log)))
          yield {
            file: partitionDirName(log),
            problem: `it is missing, and had records up to offset ${log.offset - 1}`,
          }
    }
  }
}

const filesIn = (disk: Disk, dir: string): string[] =>
  disk
    .list(dir)
    .filter(({ isDirectory }) => !isDirectory)
    .map(({ name }) => name)
    .sort()

const unreadable = (error: DiskError): string => `it cannot be read: ${error.message}`

function problemOfName(name: string, names: readonly string[]): string | undefined {
  if (name === DAMAGE_FILE) return 'it lists damage that is not repaired yet; keep it'
  if (name.endsWith(DELETED_SUFFIX)) return undefined
  const leftover = LEFTOVERS.find(([suffix]) => name.endsWith(suffix))
  if (leftover !== undefined) return leftover[1]
  const offset = offsetOfFile(name)
  const isSegment = offset !== undefined && SEGMENT_SUFFIXES.some((suffix) => name.endsWith(suffix))
  if (isSegment) {
    const log = path.basename(segmentFile('', offset, LOG_SUFFIX))
    return names.includes(log) || names.includes(log + SWAP_SUFFIX) ? undefined : `its segment ${log} is missing`
  }
  const isKnown = (offset !== undefined && name.endsWith(SNAPSHOT_SUFFIX)) || OTHERS.test(name)
  return isKnown || isFirstSegmentMark(name) || SIDE_FILES.includes(name)
    ? undefined
    : 'it does not belong to a log; move it elsewhere'
}

const DECODERS: readonly [name: RegExp, decode: (bytes: Buffer) => unknown][] = [
  [/^\d{20}\.snapshot$/, decodeProducerSnapshot],
  [/^leader-epoch-checkpoint$/, (bytes) => decodeLeaderEpochCheckpoint(bytes.toString())],
  [/^partition\.metadata$/, (bytes) => decodePartitionMetadata(bytes.toString())],
  [/^truncation-checkpoint$/, (bytes) => decodeTruncations(bytes.toString())],
  [/^txn-index-checkpoint$/, (bytes) => decodeTxnIndexChecksums(bytes.toString())],
  [/^(segment-gap|remote-range)-checkpoint$/, (bytes) => decodeSegmentGaps(bytes.toString())],
  [/^quorum-state$/, (bytes) => decodeQuorumState(bytes.toString())],
  [/-offset-checkpoint$/, (bytes) => decodeOffsetCheckpoint(bytes.toString())],
  [/^meta\.properties$/, decodeIdentity],
]
/** Matches the file names of cluster metadata snapshots. */
const METADATA_SNAPSHOT = /^(\d{20}-\d{10}|bootstrap)\.checkpoint$/

function decodeIdentity(bytes: Buffer): void {
  const { clusterId, nodeId } = decodeMetaProperties(bytes)
  if (clusterId === null && nodeId === null) throw new DecodeError('it has neither cluster.id nor node.id')
}

function problemOfContent(disk: Disk, file: string): string | undefined {
  const name = path.basename(file)
  try {
    if (METADATA_SNAPSHOT.test(name)) return problemOfBatches(disk, file)
    DECODERS.find(([pattern]) => pattern.test(name))?.[1](disk.readFile(file))
    return undefined
  } catch (error) {
    if (error instanceof DiskError) return unreadable(error)
    if (!(error instanceof DecodeError)) throw error
    return `it is damaged: ${error.message}`
  }
}

/**
 * Checks a file that consists of record batches. Returns a description of the first problem, or undefined if the file
 * is intact.
 */
function problemOfBatches(disk: Disk, path: string): string | undefined {
  const file = disk.open(path, { readOnly: true })
  try {
    const size = file.size()
    const end = runSync(
      file,
      eachBatch(0, size, (batch) => batch.verifyCrc()),
    )
    return end < size || size === 0 ? `it is damaged: there is no valid batch at position ${end}` : undefined
  } finally {
    file.close()
  }
}

/** Checks that the batches of a segment are consistent with each other and with the segment's indexes. */
function* segmentProblems(
  disk: Disk,
  dir: string,
  base: number,
  nextBase: number | undefined,
  { aborts, gaps, truncated, logEnd }: Partial<StoredLists> & { aborts: AbortChecks; logEnd: number },
): Generator<Problem> {
  const found: Problem[] = []
  const nameOf = (suffix: string) => path.basename(segmentFile(dir, base, suffix))
  const report = (suffix: string, problem: string) => {
    if (suffix === LOG_SUFFIX) aborts.forget()
    found.push({ file: nameOf(suffix), problem })
  }
  const stored = storedIndexes(disk, dir, base)
  const indexBytes = disk.stat(stored.offsetIndex.path)?.size
  if (indexBytes === undefined) report(OFFSET_INDEX_SUFFIX, 'it is missing; the next start builds it from the segment')
  if (!stored.txnIndex.isSane(base)) report(TXN_INDEX_SUFFIX, 'it is damaged; the next start builds it again')
  // A roll or a clean stop completes the indexes, and at last cuts the unused space off the offset index.
  const isClosed = indexBytes === stored.offsetIndex.count * OFFSET_ENTRY_BYTES
  const indexes = new IndexChecks(stored, {
    aborts,
    hasAllAborts: isClosed,
    hasLastTime: isClosed && nextBase !== undefined,
    report,
  })
  const file = disk.open(segmentFile(dir, base, LOG_SUFFIX), { readOnly: true })
  try {
    const size = file.size()
    let next = base
    let returned: { first: number; last: number } | undefined
    const end = runSync(
      file,
      eachBatch(0, size, (batch, position) => {
        const { baseOffset, lastOffset } = batch
        if (!batch.verifyCrc()) report(LOG_SUFFIX, `the batch at position ${position} has a wrong checksum`)
        if (baseOffset < next || lastOffset < baseOffset || lastOffset >= (nextBase ?? Number.POSITIVE_INFINITY)) {
          report(
            LOG_SUFFIX,
            `the batch at position ${position} has offsets out of order: ${baseOffset} to ${lastOffset}`,
          )
        }
        if (truncated?.wasReplaced(batch)) returned = { first: returned?.first ?? baseOffset, last: lastOffset }
        next = Math.max(next, lastOffset + 1)
        indexes.compare(batch, position)
        return true
      }),
    )
    if (returned)
      report(LOG_SUFFIX, `the offsets ${returned.first} to ${returned.last} are back from before a truncation`)
    const rest = { from: next, to: nextBase ?? logEnd }
    if (end < size) report(LOG_SUFFIX, `${size - end} bytes at position ${end} are no batch`)
    else if (rest.from < rest.to && gaps?.explains(rest, false) === false)
      report(
        LOG_SUFFIX,
        `the offsets ${rest.from} to ${rest.to - 1} behind it are missing, and no compaction is on record`,
      )
  } finally {
    file.close()
  }
  indexes.end()
  yield* found
}
