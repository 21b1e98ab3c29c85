import { existsSync, readdirSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { isSameClusterId } from '../../../protocol/wire/uuid.ts'
import type { NodeMemory } from '../../base/budgets/node-memory.ts'
import { type Disk, DiskError } from '../../base/disk.ts'
import { type Logger, silentLogger } from '../../base/logger.ts'
import type { System } from '../../base/ports.ts'
import { randomUuid } from '../../base/random.ts'
import { shellWord } from '../../base/shell-word.ts'
import { awaitLockState, HOLDER_GONE_AFTER_MS } from '../../base/system/lock.ts'
import { isTemporary } from '../../base/system/temporary-directory.ts'
import { LogDir, META_FILE, storedIdentity } from '../../log/dirs/log-dir.ts'
import { LogDirError } from '../../log/dirs/log-dirs.ts'
import { Volume } from '../../log/shared/space/volume.ts'
import { Volumes } from '../../log/shared/space/volumes.ts'
import { WriteBack } from '../../log/shared/space/write-back.ts'
import { ProgressStore } from '../../quorum/damage/progress-store.ts'
import { hasMetadata } from '../../quorum/damage/start-repair.ts'
import { surveyLog } from '../../quorum/damage/survey.ts'
import { metadataLogDir } from '../../quorum/metadata-log.ts'
import { flagsOf } from '../config/cluster-layout.ts'
import type { NodeSetup } from '../config/options.ts'
import { storedLayout } from './stored-layout.ts'

const LOG_START = { epoch: 0, endOffset: 0 }

/** Returns a node's own data directory, which is a subdirectory of the directory `dir` that several nodes share. */
export const nodeDirectory = (dir: string, nodeId: number): string => join(dir, `node-${nodeId}`)

export const isFormatted = (dir: string): boolean => existsSync(join(dir, META_FILE))

/** Returns the names of the per-node subdirectories of `dir`, such as `node-1`. */
export const nodesIn = (dir: string): string[] =>
  namesIn(dir).filter((name) => /^node-\d+$/.test(name) && isFormatted(join(dir, name)))

export const nodeIdsIn = (dir: string): number[] =>
  nodesIn(dir)
    .map((name) => Number(name.slice('node-'.length)))
    .sort((one, other) => one - other)

/** Returns the directories of the nodes if `dir` is that of a local cluster, and otherwise `dir` itself. */
export function ownDirs(dir: string): string[] {
  const ids = isFormatted(dir) ? [] : nodeIdsIn(dir)
  return ids.length === 0 ? [dir] : ids.map((id) => nodeDirectory(dir, id))
}

/**
 * Prevents a single node from starting in the data directory of a multi-node cluster. The node would mistake the
 * subdirectory `node-1` for partition 1 of a topic named `node`.
 */
export function refuseShared(dir: string): void {
  const nodes = nodesIn(dir)
  if (nodes.length === 0) return
  const layout = storedLayout(dir, nodeIdsIn(dir))
  const flags = layout.controllers > 0 ? flagsOf(layout) : '--processes or --brokers'
  throw new LogDirError(
    `${dir} holds the directories of other nodes (${nodes.join(', ')}): give ${flags} as in the run that created them, or use another directory.`,
  )
}

/**
 * Throws if the user starts a multi-node cluster in the data directory of a standalone broker. The cluster would ignore
 * the existing data and add its own `node-N` subdirectories. After that, the standalone broker would refuse to start
 * there.
 */
export function refuseSingleNode(dir: string): void {
  if (isFormatted(dir) && nodesIn(dir).length === 0)
    throw new LogDirError(
      `${dir} holds the data of a single broker: start one broker on it, or give the cluster another directory.`,
    )
}

export const LOST_CONTROLLERS_REMEDY =
  'start the cluster once with --set odradek.auto.recover.enable=true, which rebuilds it from the copies of the brokers.'

/**
 * Prevents a local cluster from waiting forever, because its empty voters do not vote and the others are too few.
 * @param nodeDirs the directories of the voters
 * @param brokerDirs those of the other nodes
 */
export function refuseTooManyEmpty(
  system: System,
  dir: string,
  nodeDirs: readonly string[],
  brokerDirs: readonly string[],
): void {
  const logDirs = nodeDirs.map(metadataLogDir).filter((logDir) => system.disk.exists(logDir))
  const hasCopy = (logDir: string) =>
    system.disk.exists(logDir) && hasMetadata(surveyLog(system.disk, logDir, LOG_START))
  if (logDirs.length === 0 && brokerDirs.map(metadataLogDir).some(hasCopy))
    throw new LogDirError(`${dir} has lost the metadata of its controllers: ${LOST_CONTROLLERS_REMEDY}`)
  const known = logDirs.map((logDir) => new ProgressStore({ ...system, logger: silentLogger }, logDir).current)
  const needsMajority =
    known.some(({ synced }) => synced.endOffset > 0) && known.every(({ standing }) => standing.kind !== 'recovered')
  // One of two voters has every committed record.
  if (needsMajority && nodeDirs.length > 2 && 2 * logDirs.length <= nodeDirs.length)
    throw new LogDirError(
      `${dir} has the metadata of only ${logDirs.length} of ${nodeDirs.length} nodes, too few to elect a leader: give --brokers as before, ` +
        `or run "odradek storage recover --data-dir ${shellWord(dir)} --execute". Removing ${dir} gives a fresh cluster without data.`,
    )
}

/** Returns the ids of the voters that the metadata log in a data directory names, or none if it cannot be read. */
export function storedVoters(disk: Disk, dir: string): number[] {
  try {
    return surveyLog(disk, metadataLogDir(dir), LOG_START, { skipsCovered: true }).voters?.map(({ id }) => id) ?? []
  } catch (error) {
    if (!(error instanceof DiskError)) throw error
    return []
  }
}

/** Returns the cluster id that most of these directories have. */
export function commonClusterId(disk: Disk, dirs: readonly string[]): string | undefined {
  const ids = dirs.flatMap((dir) => storedIdentity(disk, dir)?.clusterId ?? [])
  return [...Map.groupBy(ids, (id) => id).values()].sort((one, other) => other.length - one.length)[0]?.[0]
}

/**
 * Returns the names in a directory, or an empty list if the directory cannot be read. Read errors are ignored here,
 * because the node handles them later, when it opens the directory.
 */
function namesIn(dir: string): string[] {
  try {
    return readdirSync(dir)
  } catch {
    return []
  }
}

/**
 * Waits for stale locks to expire, so that the caller can lock the data directories. If a lock was taken on another
 * machine, this node cannot check whether the lock's holder is still running. Such a lock expires once the lock file
 * has not changed for several seconds.
 * @throws LogDirError if a directory holds the data of a whole local cluster (`node-1`, `node-2`, ...)
 */
export async function awaitDataDirs(dirs: readonly string[], logger: Logger): Promise<void> {
  dirs.forEach(refuseShared)
  const waiting = dirs.map((dir) =>
    awaitLockState(join(dir, '.lock'), (holder) => {
      const seconds = HOLDER_GONE_AFTER_MS / 1000
      logger.warn(`${dir} was in use by ${holder}: waiting up to ${seconds} s to see whether it still runs`)
    }),
  )
  await Promise.all(waiting)
}

/** Returns metadata.log.dir, or else the first of log.dirs. */
export const metadataDirOf = ({ config, dataDirs }: Pick<NodeSetup, 'config' | 'dataDirs'>): string =>
  resolve(config.values['metadata.log.dir'] ?? dataDirs[0]!)

/** Returns the log directories, and the metadata directory if it is a separate one. */
export const allDirsOf = (setup: NodeSetup): string[] => [
  ...new Set([...setup.dataDirs.map((dir) => resolve(dir)), metadataDirOf(setup)]),
]

export function volumesOf(system: System, setup: NodeSetup, memory: NodeMemory, logger: Logger): Volumes {
  const options = { system, config: setup.config.values, logger: logger.child({}, 'odradek.log') }
  const wantsFile = options.config['odradek.disk.reserve.file.enable'] && setup.hooks === undefined && !setup.temporary
  const isKept = (dir: string) => wantsFile && !isTemporary(dir)
  const dirs = allDirsOf(setup)
  const isPaced = options.config['odradek.disk.pacing.enable'] && !setup.temporary
  const maxBurstBytes = memory.limitOf('unwrittenPages') / setup.dataDirs.length
  const writeBackOf = (dir: string) =>
    isPaced && !isTemporary(dir) ? new WriteBack({ ...options, dir, maxBurstBytes }) : undefined
  return new Volumes(
    dirs.map((dir) => new Volume(dir, { ...options, isKept: isKept(dir), writeBack: writeBackOf(dir) })),
  )
}

/**
 * A metadata.log.dir that is not one of log.dirs. It holds no partitions and is not part of the broker's registration.
 * Like a log directory, it is locked and has its own meta.properties.
 */
export class SeparateMetadataDir {
  readonly #system: Pick<System, 'clock' | 'disk' | 'random'>
  readonly #dir: LogDir

  /** Locks the directory. @throws DiskError, with code ELOCKED if another process uses it */
  constructor(system: Pick<System, 'clock' | 'disk' | 'random'>, path: string, logger: Logger) {
    this.#system = system
    this.#dir = new LogDir(system.disk, path, logger)
  }

  /** Returns the stored cluster id. Returns undefined for a new directory, or if `given` names another cluster. */
  storedClusterId(given: string | undefined): string | undefined {
    const stored = this.#dir.meta?.clusterId
    return stored && isSameClusterId(stored, given ?? stored) ? stored : undefined
  }

  /**
   * Returns the id of the directory. If the directory is new, this assigns the id and writes meta.properties.
   *
   * @param onFailure called if meta.properties cannot be synced
   * @throws LogDirError if the directory belongs to another node or cluster
   */
  identify(nodeId: number, clusterId: string, onFailure: (error: Error) => void): string {
    const { path, meta } = this.#dir
    const { clock, random } = this.#system
    if (meta && meta.clusterId !== null && !isSameClusterId(meta.clusterId, clusterId))
      throw new LogDirError(`${path} belongs to cluster ${meta.clusterId}, not to ${clusterId}`)
    if (meta && meta.nodeId !== null && meta.nodeId !== nodeId)
      throw new LogDirError(`${path} belongs to node ${meta.nodeId}, not to ${nodeId}`)
    // This directory holds only the metadata log, so it needs no clean-shutdown file. Remove any such file that is left
    // over from a time when the directory was listed in log.dirs.
    if (this.#dir.clean) this.#dir.removeCleanShutdownMarker().catch(onFailure)
    if (meta?.version === 1 && meta.directoryId !== null) return meta.directoryId
    const directoryId = meta?.directoryId ?? randomUuid(random)
    this.#dir.writeMeta({ version: 1, clusterId, nodeId, directoryId }, clock.wallMs())
    this.#dir.syncMeta().catch(onFailure)
    return directoryId
  }

  /** Reports it if the directory has been removed. */
  check(onFailure: (error: DiskError) => void): void {
    try {
      this.#dir.ensureInPlace()
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      onFailure(error)
    }
  }

  release(): void {
    this.#dir.release()
  }
}
