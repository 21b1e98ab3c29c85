import type { Offsets } from '../../../protocol/offsets.ts'
import { ZERO_UUID } from '../../../protocol/wire/uuid.ts'
import type { Disk } from '../../base/disk.ts'
import { fileIn } from '../../base/file-in.ts'
import { parseDirName, partitionDirName } from '../file-names.ts'
import type { LogOptions } from '../log.ts'
import type { LogEnvironment } from '../shared/environment.ts'
import type { LogFacts } from '../state/load/log-facts.ts'
import { isLogFolder } from './holds-logs.ts'
import type { LogDir } from './log-dir.ts'
import { LogDirError } from './log-dirs.ts'
import { CHECKPOINTS, type StoredDir } from './stored-dir.ts'
import { syncedEpochsIn } from './synced-epochs.ts'
import { isOfOtherTopic, recordedTopicIds } from './topic-ids.ts'

/** Apache Kafka creates this in one log directory if it runs with tiered storage. */
export const KAFKA_TIERING_DIR = 'remote-log-index-cache'
/**
 * The names of the subdirectories that are skipped when partition logs are loaded. The metadata log is among them,
 * because the Raft layer loads it.
 */
const FOREIGN_DIRS = new Set(['__cluster_metadata-0', KAFKA_TIERING_DIR, 'lost+found'])

export interface FindOptions {
  readonly environment: LogEnvironment
  /** Whether to leave alone what a user has put into a data directory, such as `.git`. */
  readonly toleratesOtherDirs?: boolean
  /**
   * Returns the options for opening a log. The result leaves out the topic, the partition and the topic id, because the
   * loader reads those three from the log's directory.
   */
  optionsOf(dir: string): Omit<LogOptions, 'topic' | 'partition' | 'topicId'>
  /** Called if a log had records at the last clean shutdown, and may be missing now. */
  onMissing(): void
  /** Called for a log of this topic id whose directory is gone. It has had no committed records outside of `former`. */
  onGone?(name: string, topicId: string, former: Offsets): void
  /** Called for each leftover directory of a log that was deleted before the broker restarted. */
  onDeleted(dir: string): void
}

/** Finds the partition logs in a log directory. Returns, for each log, the options needed to open it. */
export function findLogs(dir: LogDir, options: FindOptions, hadTiering = false): LogOptions[] {
  const { environment, optionsOf, onDeleted } = options
  environment.setAside.load(dir.path)
  const { factsOf, hasCheckpoints, ...offsets } = readFacts(environment.disk, dir, { clean: dir.clean, hadTiering })
  const found: LogOptions[] = []
  // A directory that no broker has used may have been named by mistake.
  const isTolerated = (name: string) =>
    options.toleratesOtherDirs && parseDirName(name) === undefined && (hasCheckpoints || name.startsWith('.'))
  for (const name of dir.partitionDirs().filter((name) => !FOREIGN_DIRS.has(name) && !isTolerated(name))) {
    const parsed = parseDirName(name)
    const full = fileIn(dir.path, name)
    if (parsed === undefined) {
      throw new LogDirError(`${full} is not a partition directory; move it out of the log directory`)
    }
    if (parsed.kind === 'delete') onDeleted(full)
    if (parsed.kind === 'delete' || parsed.kind === 'stray') continue
    if (parsed.kind === 'log' && !offsets.recoveryPoints.has(name) && !isLogFolder(environment.disk, full)) continue
    const { topic, partition } = parsed
    found.push({
      ...optionsOf(full),
      topic,
      partition,
      topicId: ZERO_UUID,
      ...factsOf(partitionDirName(parsed)),
    })
  }
  findMissing(dir, offsets, found, options)
  return found
}

/** Reads the checkpoint files of a log directory. `factsOf` returns what they say about a `topic-partition`. */
export function readFacts(disk: Disk, dir: StoredDir, { clean, hadTiering }: { clean: boolean; hadTiering: boolean }) {
  const recoveryPoints = dir.readCheckpoint('recoveryPoint')
  const syncedEpochs = syncedEpochsIn(recoveryPoints)
  const logStarts = readLogStarts(dir, disk)
  const highWatermarks = dir.readCheckpoint('highWatermark')
  const compactions = dir.readCheckpoint('compaction')
  // Another program writes the high watermarks within seconds, and the recovery points only after a minute.
  const isFromOthers = dir.wasFromOthers('recoveryPoint') || dir.wasFromOthers('highWatermark')
  const hasCheckpoints = recoveryPoints.size > 0 || disk.exists(fileIn(dir.path, CHECKPOINTS.topicId))
  const factsOf = (key: string): Partial<LogFacts> => ({
    clean,
    lastWriter: isFromOthers ? 'others' : hasCheckpoints ? 'us' : 'unknown',
    recoveryPoint: recoveryPoints.get(key) ?? 0,
    syncedEpoch: syncedEpochs.get(key),
    logStartOffset: logStarts.get(key) ?? 0,
    hasLogStarts: dir.wasIntact('logStart'),
    hasCompactions: dir.wasIntact('compaction'),
    // Tiered logs are always listed, and others only if they begin inside a segment. After a clean shutdown, a start
    // below the first segment that nothing explains is taken for a hole, which gives no records up either.
    mayBeTiered: logStarts.get(key) === 0 || (logStarts.has(key) && (!clean || hadTiering)),
    isStartFromOthers: dir.wasFromOthers('logStart'),
    isCompactedByOthers: dir.wasFromOthers('compaction'),
    ...(compactions.has(key) && { compactedTo: compactions.get(key)! }),
    ...(highWatermarks.has(key) && { highWatermark: highWatermarks.get(key)! }),
  })
  return { factsOf, hasCheckpoints, recoveryPoints, highWatermarks, logStarts }
}

/** An earlier copy of the checkpoint may have the start of a deleted topic, which all followers would take over. */
function readLogStarts(dir: StoredDir, disk: Disk): Map<string, number> {
  const starts = [...dir.readCheckpoint('logStart')]
  const ids = recordedTopicIds(starts.length > 0 ? dir.linesOf('logStart') : [])
  return new Map(starts.filter(([name]) => !isOfOtherTopic(disk, fileIn(dir.path, name), ids.get(name))))
}

/** After a crash, the checkpoints may also list logs that were deleted or moved. */
function findMissing(
  dir: LogDir,
  { recoveryPoints, highWatermarks, logStarts }: Omit<ReturnType<typeof readFacts>, 'factsOf' | 'hasCheckpoints'>,
  found: readonly LogOptions[],
  { environment, onMissing, onGone }: FindOptions,
): void {
  // Without the recovery points, a log that is missing or cut short would go unnoticed.
  if (dir.clean && !dir.wasIntact('recoveryPoint')) onMissing()
  const present = new Set(found.map(partitionDirName))
  let ids: ReadonlyMap<string, string> | undefined
  let idsOfStarts: typeof ids
  for (const [name, recoveryPoint] of recoveryPoints) {
    if (recoveryPoint === 0 || present.has(name)) continue
    ids ??= recordedTopicIds(dir.linesOf('topicId'))
    idsOfStarts ??= recordedTopicIds(logStarts.size > 0 ? dir.linesOf('logStart') : [])
    const topicId = ids.get(name) ?? ZERO_UUID
    const end = Math.min(recoveryPoint, highWatermarks.get(name) ?? 0)
    const start = idsOfStarts.get(name) === topicId ? Math.min(logStarts.get(name) ?? 0, end) : 0
    onGone?.(name, topicId, { start, end })
    if (!dir.clean) continue
    environment.logger.warn(
      'the directory of a log is missing',
      { dir: fileIn(dir.path, name), recoveryPoint },
      'damage',
    )
    onMissing()
  }
}
