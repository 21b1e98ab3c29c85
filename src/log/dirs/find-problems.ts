import path from 'node:path'
import { decodeEarlierBatches } from '../../../protocol/checkpoint/earlier-batches.ts'
import { decodeMetaProperties } from '../../../protocol/checkpoint/meta-properties.ts'
import { decodeOffsetCheckpoint } from '../../../protocol/checkpoint/offset-checkpoint.ts'
import { decodePartitionMetadata } from '../../../protocol/checkpoint/partition-metadata.ts'
import { decodeProducerSnapshot } from '../../../protocol/checkpoint/producer-snapshot.ts'
import { decodeQuorumState } from '../../../protocol/checkpoint/quorum-state.ts'
import { DecodeError } from '../../../protocol/errors.ts'
import type { Offsets } from '../../../protocol/offsets.ts'
import { asDiskError, type Disk, withFile } from '../../base/disk.ts'
import { silentLogger } from '../../base/logger.ts'
import { readLimited } from '../../base/read-limited.ts'
import {
  BATCHES_SUFFIX,
  CLEANED_SUFFIX,
  DELETED_SUFFIX,
  LOG_SUFFIX,
  OFFSET_INDEX_SUFFIX,
  offsetOfFile,
  parseDirName,
  partitionDirName,
  SALVAGED_SUFFIX,
  SEGMENT_SUFFIXES,
  SIDE_FILES,
  SNAPSHOT_SUFFIX,
  SWAP_SUFFIX,
  TXN_INDEX_SUFFIX,
} from '../file-names.ts'
import { eachBatch, runSync } from '../files/disk-reader.ts'
import { listFiles, runAtOnce } from '../files/disk-work.ts'
import { OFFSET_ENTRY_BYTES } from '../segment/indexes/offset-index.ts'
import type { Segment } from '../segment/segment.ts'
import type { LogEnvironment } from '../shared/environment.ts'
import { AbortChecks } from '../state/damage/abort-checks.ts'
import { IndexChecks, storedIndexes } from '../state/damage/index-checks.ts'
import { examineLog, type SegmentWatcher, type Verdict } from '../state/load/examine.ts'
import type { LogFacts } from '../state/load/log-facts.ts'
import { nameOf } from '../state/load/log-files.ts'
import { MAX_SNAPSHOT_BYTES } from '../state/producers/producer-snapshots.ts'
import { isUnsyncedMark } from '../state/side-files/unsynced-marks.ts'
import { isSideFile } from './holds-logs.ts'
import { CLEAN_SHUTDOWN_FILE } from './log-dir.ts'
import { CHECKPOINTS, MAX_CHECKPOINT_BYTES, StoredDir } from './stored-dir.ts'
import { KAFKA_TIERING_DIR, readFacts } from './stored-logs.ts'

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

const sideFileNamed = (name: string) => Object.values(SIDE_FILES).find((kind) => kind.name === name)

/** Files that may be in a log's directory although they belong to no segment. */
const OTHERS = /^(quorum-(state|progress|abstain)|.*\.checkpoint(\.part)?|\.lock|.*\.tmp)$/

/** Checks all files of one log without changing them. The log must not be in use. */
export function* findProblems(environment: LogEnvironment, dir: string): Generator<Problem> {
  const { disk } = environment
  const names = filesIn(disk, dir)
  for (const name of names) {
    const problem = problemOfName(name, names) ?? problemOfContent(disk, path.join(dir, name))
    if (problem !== undefined) yield { file: name, problem }
  }
  const aborts = new AbortChecks()
  const found: Problem[] = []
  try {
    const options = { environment, dir, ...factsOf(disk, dir) }
    yield* problemsIn(
      examineLog(options, (segment, isActive) => watchSegment(disk, segment, { aborts, isActive, found })),
    )
  } catch (error) {
    yield { file: '.', problem: unreadable(error) }
  }
  yield* found
}

function factsOf(disk: Disk, dir: string): Partial<LogFacts> {
  const [parent, name] = [path.join(dir, '..'), parseDirName(path.basename(path.resolve(dir)))]
  if (name === undefined) return {}
  if (name.topic === '__cluster_metadata') return { isMetadataLog: true }
  const has = (file: string) => disk.exists(path.join(parent, file))
  const state = { clean: has(CLEAN_SHUTDOWN_FILE), hadTiering: has(KAFKA_TIERING_DIR) }
  const facts = readFacts(disk, new StoredDir(disk, parent, silentLogger), state).factsOf(partitionDirName(name))
  // The checkpoints of a partition say nothing about its retired logs and unfinished copies.
  return name.kind === 'log' ? facts : { lastWriter: 'others' }
}

function* problemsIn({ ranges, missingEnd, lost, outdated, behindTear, endOffset }: Verdict): Generator<Problem> {
  const offsets = ({ start, end }: Offsets) => `the offsets ${start} to ${end - 1}`
  for (const file of outdated)
    yield { file: path.basename(file), problem: 'the log begins after it; the next start sets it aside' }
  for (const file of behindTear)
    yield {
      file: path.basename(file),
      problem: `a torn write ends the log at offset ${endOffset}; the next start sets it aside`,
    }
  for (const range of ranges.filter(({ mayBeCompacted }) => !mayBeCompacted)) {
    const doubt = range.mayBeExpired ? ', unless the retention of another program has removed it' : ''
    yield { file: path.basename(range.file), problem: `${offsets(range)} are damaged: ${range.reason}${doubt}` }
  }
  if (missingEnd) yield { file: '.', problem: `${offsets(missingEnd)} are missing at the end of the log` }
  for (const one of lost)
    yield { file: SIDE_FILES.losses.name, problem: `${offsets(one)} were lost, and are used again` }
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
      for (const log of decodeOffsetCheckpoint(disk.readFile(file).toString()))
        if (log.offset > 0 && !present.has(partitionDirName(log)))
          yield {
            file: partitionDirName(log),
            problem: `it is missing, and had records up to offset ${log.offset - 1}`,
          }
    }
  }
}

const filesIn = (disk: Disk, dir: string): string[] => runAtOnce(listFiles(disk, dir)).sort()

const unreadable = (error: unknown): string => `it cannot be read: ${asDiskError(error).message}`

function problemOfName(name: string, names: readonly string[]): string | undefined {
  if (name.endsWith(DELETED_SUFFIX)) return undefined
  const leftover = LEFTOVERS.find(([suffix]) => name.endsWith(suffix))
  if (leftover !== undefined) return leftover[1]
  const offset = offsetOfFile(name)
  const isSegment = offset !== undefined && SEGMENT_SUFFIXES.some((suffix) => name.endsWith(suffix))
  if (isSegment) {
    const log = nameOf(offset, LOG_SUFFIX)
    return names.includes(log) || names.includes(log + SWAP_SUFFIX) ? undefined : `its segment ${log} is missing`
  }
  const isKnown =
    (offset !== undefined && (name.endsWith(SNAPSHOT_SUFFIX) || name.endsWith(BATCHES_SUFFIX))) || OTHERS.test(name)
  return isKnown || isSideFile(name) || isUnsyncedMark(name)
    ? undefined
    : 'it does not belong to a log; move it elsewhere'
}

const DECODERS: readonly [name: RegExp, decode: (bytes: Buffer) => unknown, maxBytes?: number][] = [
  [/^\d{20}\.snapshot$/, decodeProducerSnapshot, MAX_SNAPSHOT_BYTES],
  [/^\d{20}\.batches$/, decodeEarlierBatches, MAX_SNAPSHOT_BYTES],
  [/^partition\.metadata$/, (bytes) => decodePartitionMetadata(bytes.toString())],
  [/^quorum-state$/, (bytes) => decodeQuorumState(bytes.toString())],
  [/-offset-checkpoint$/, (bytes) => decodeOffsetCheckpoint(bytes.toString()), MAX_CHECKPOINT_BYTES],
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
  const sideFile = sideFileNamed(name)
  try {
    if (METADATA_SNAPSHOT.test(name)) return problemOfBatches(disk, file)
    sideFile?.decode(readLimited(disk, file).toString())
    const [, decode, maxBytes] = DECODERS.find(([pattern]) => pattern.test(name)) ?? []
    decode?.(readLimited(disk, file, maxBytes))
    return undefined
  } catch (error) {
    if (!(error instanceof DecodeError)) return unreadable(error)
    return `it is damaged: ${error.message}${sideFile ? `; ${sideFile.ifDamaged}` : ''}`
  }
}

/**
 * Checks a file that consists of record batches. Returns a description of the first problem, or undefined if the file
 * is intact.
 */
function problemOfBatches(disk: Disk, path: string): string | undefined {
  return withFile(disk.open(path, { readOnly: true }), (file) => {
    const size = file.size()
    const end = runSync(
      file,
      eachBatch(0, size, (batch) => batch.verifyCrc()),
    )
    return end < size || size === 0 ? `it is damaged: there is no valid batch at position ${end}` : undefined
  })
}

/** Compares the indexes of an intact segment with its batches, and looks for bytes that hold no records. */
function watchSegment(
  disk: Disk,
  segment: Segment,
  { aborts, isActive, found }: { aborts: AbortChecks; isActive: boolean; found: Problem[] },
): SegmentWatcher {
  const { baseOffset: base, sizeBytes } = segment
  const problems: Problem[] = []
  const report = (suffix: string, problem: string) => void problems.push({ file: nameOf(base, suffix), problem })
  const stored = storedIndexes(disk, path.dirname(segment.path), base)
  const indexBytes = disk.stat(stored.offsetIndex.path)?.size
  if (indexBytes === undefined) report(OFFSET_INDEX_SUFFIX, 'it is missing; the next start builds it from the segment')
  const hasSaneAborts = stored.txnIndex.isSane(base)
  if (!hasSaneAborts) {
    report(TXN_INDEX_SUFFIX, 'it is damaged; the next start builds it again')
    stored.txnIndex.clear()
  }
  // A roll or a clean stop completes the indexes, and at last cuts the unused space off the offset index.
  const isClosed = indexBytes === stored.offsetIndex.count * OFFSET_ENTRY_BYTES
  const indexes = new IndexChecks(stored, {
    aborts,
    hasAllAborts: isClosed && hasSaneAborts,
    hasLastTime: isClosed && !isActive,
    report,
  })
  return {
    visit: (batch, position) => indexes.compare(batch, position),
    end: ({ endPosition }) => {
      indexes.end()
      const { stretches, last } = segment.damage
      const tail = endPosition < sizeBytes && last?.from !== endPosition ? [{ from: endPosition, to: sizeBytes }] : []
      for (const { from, to } of [...stretches.filter(({ start, end }) => start >= end), ...tail])
        found.push({
          file: path.basename(segment.path),
          problem: `${to - from} bytes at position ${from} are no batch`,
        })
      const isIntact = stretches.length === 0 && tail.length === 0 && segment.path.endsWith(LOG_SUFFIX)
      if (isIntact) found.push(...problems)
      else aborts.forget()
    },
  }
}
