import path from 'node:path'
import { ExpectedError } from '../../../protocol/expected-error.ts'
import { isSameClusterId } from '../../../protocol/wire/uuid.ts'
import { asDiskError, type Disk, DiskError, REPLACED, unlessFailed } from '../../base/disk.ts'
import { fileIn } from '../../base/file-in.ts'
import type { Logger } from '../../base/logger.ts'
import { randomUuid } from '../../base/random.ts'
import type { Log } from '../log.ts'
import type { LogConfig } from '../log-config.ts'
import type { LogEnvironment } from '../shared/environment.ts'
import { holdsLogs } from './holds-logs.ts'
import { LogDir, META_FILE, storedIdentity } from './log-dir.ts'
import { CHECKPOINTS } from './stored-dir.ts'

export interface Identity {
  readonly nodeId: number
  /** The expected cluster id. If it is set, a log directory that stores a different id is refused. */
  readonly clusterId?: string | undefined
  /**
   * The cluster id to assign to a node that has no data yet, if `clusterId` is not given. The default is a random id.
   */
  readonly freshClusterId?: string | undefined
  /** The arguments with which `odradek storage` finds the node. */
  readonly storageArguments?: string | undefined
}

export interface DirInfo {
  path: string
  /** The directory id (KIP-858), or undefined if the directory has no meta.properties file. */
  id: string | undefined
  isOnline: boolean
  /** The error that took the directory offline, or undefined if it is online. */
  failure: DiskError | undefined
}

/** Describes the disk space of a log directory and the logs that it holds. */
export interface DirUsage {
  path: string
  isOnline: boolean
  /** True if the directory gets no new replicas (KIP-1066). */
  isCordoned: boolean
  /** Size of the volume; -1 if unknown. */
  totalBytes: number
  usableBytes: number
  /**
   * The logs in the directory, including those that are being moved into it. The list is empty if the directory is
   * offline.
   */
  logs: Log[]
}

export interface LogDirsOptions {
  /** The directories in `log.dirs`, as absolute paths. */
  readonly dirs: readonly string[]
  /** The broker's configuration. Its key `cordoned.log.dirs` may change at runtime. */
  readonly config: LogConfig
  readonly logger: Logger
}

/** Explanations for the error codes of a directory that cannot be opened. */
const PROBLEMS: ReadonlyMap<string, string> = new Map([
  ['EEXIST', 'it is a file'],
  ['ENOTDIR', 'it or one of its parents is a file'],
  ['EROFS', 'its file system is read-only'],
  ['EACCES', 'this user may not write to it'],
  ['EPERM', 'this user may not write to it'],
  ['ENOSPC', 'its disk is full'],
])

const CAUSES: ReadonlyMap<string, string> = new Map([
  ['ENOENT', 'its files were removed'],
  [REPLACED, 'its files were replaced'],
])

/** Thrown if the log directories cannot be used. The operator sees the message. */
export class LogDirError extends ExpectedError {
  override name = 'LogDirError'
}

/** A directory that could not be opened. It and its replicas stay offline until the node restarts. */
interface UnopenedDir {
  readonly path: string
  readonly isOnline: false
  readonly failure: DiskError
  readonly meta?: undefined
  readonly lastBrokerEpoch?: undefined
  readonly clean?: undefined
}

/** At startup, the log directories are synced in the background. This callback is called if such an fsync fails. */
type Failed = (dir: LogDir, error: DiskError) => void

/**
 * Throws if one of a node's directories is empty while another has been used, which usually means that a disk is not
 * mounted. As in Apache Kafka, a directory that really is new must be formatted first. The check changes nothing.
 */
export function ensureNoneMissing(disk: Disk, dirs: readonly string[], storageArguments = ''): void {
  if (dirs.length < 2) return
  const isEmpty = (dir: string) =>
    !disk.exists(dir) || !(disk.stat(fileIn(dir, META_FILE))?.size || holdsLogs(disk, dir))
  const isUsed = (dir: string) => holdsLogs(disk, dir) || disk.exists(fileIn(dir, CHECKPOINTS.topicId))
  const empty = dirs.find((dir) => unlessFailed(false, () => isEmpty(dir)))
  const used = empty && dirs.find((dir) => storedIdentity(disk, dir) && unlessFailed(false, () => isUsed(dir)))
  if (!used) return
  const { nodeId, clusterId } = storedIdentity(disk, used)!
  throw new LogDirError(
    `log directory ${empty} is empty, while ${used} is in use by node ${nodeId}: mount its disk, ` +
      'or, if the directory is new or its data is lost, accept it with ' +
      `"odradek storage format --ignore-formatted --no-initial-controllers --cluster-id ${clusterId} ${storageArguments}"`,
  )
}

/**
 * Manages a node's log directories: checks that they belong to this node and cluster, tracks which directories have
 * failed, and chooses the directory for each new replica.
 */
export class LogDirs {
  readonly #environment: LogEnvironment
  readonly #options: LogDirsOptions
  readonly #dirs: (LogDir | UnopenedDir)[] = []
  /** The most recent disk error. It is thrown when no log directory is online any more. */
  #failure: DiskError | undefined
  #clusterId: string | undefined

  constructor(environment: LogEnvironment, options: LogDirsOptions) {
    this.#environment = environment
    this.#options = options
  }

  /** The cluster id, which is undefined until `identify` has run. */
  get clusterId(): string | undefined {
    return this.#clusterId
  }

  get online(): LogDir[] {
    return this.#dirs.filter((dir): dir is LogDir => dir.isOnline)
  }

  /** Whether the former process has shut down cleanly. */
  get areClean(): boolean {
    return this.#dirs.every(({ clean }) => clean)
  }

  get infos(): DirInfo[] {
    return this.#dirs.map(({ path: dir, meta, isOnline, failure }) => ({
      path: dir,
      id: meta?.directoryId ?? undefined,
      isOnline,
      failure,
    }))
  }

  /**
   * The epoch that the broker had before this restart. It is known only if a clean shutdown stored the same epoch in
   * all log directories.
   */
  get lastBrokerEpoch(): bigint | undefined {
    const epochs = new Set(this.#dirs.map((dir) => dir.lastBrokerEpoch))
    const [epoch] = epochs
    return epochs.size === 1 ? epoch : undefined
  }

  // The following methods open the log directories when the node starts.

  /**
   * Opens and locks the log directories, so that no other process uses them.
   *
   * @throws DiskError if another process has locked one of the directories
   * @throws DiskError or LogDirError if none of the directories can be used
   */
  open(): void {
    for (const dir of this.#options.dirs) this.#openDir(path.resolve(dir))
    this.ensureOnline()
  }

  #openDir(dirPath: string): void {
    const { logger } = this.#options
    try {
      this.#dirs.push(new LogDir(this.#environment.disk, dirPath, logger))
    } catch (error) {
      if (!(error instanceof DiskError) || error.code === 'ELOCKED') throw error
      const { code, user } = error
      const problem = user
        ? `uid ${user.uid} may not write to it; run chown -R ${user.uid}:${user.gid} on it, or on the volume that holds it`
        : (PROBLEMS.get(code) ?? error.message)
      this.#failure = new DiskError(code, `log directory ${dirPath} cannot be used: ${problem}`, error)
      this.#dirs.push({ path: dirPath, isOnline: false, failure: this.#failure })
      logger.error('cannot open a log directory; its replicas stay offline until the node restarts', {
        dir: dirPath,
        code,
        reason: problem,
      })
    }
  }

  ensureOnline(): void {
    if (this.online.length === 0) throw this.#failure ?? new LogDirError('no log directory is configured')
  }

  /**
   * Checks that all log directories belong to this node and cluster, and assigns a directory id to each directory that
   * has none.
   *
   * @param failed called if the background sync of a meta.properties file fails
   */
  identify({ nodeId, clusterId, freshClusterId, storageArguments }: Identity, failed: Failed): void {
    const { random, clock, disk } = this.#environment
    const known = this.#clusterOf(nodeId, clusterId) ?? freshClusterId ?? randomUuid(random)
    const paths = this.online.map((dir) => dir.path)
    ensureNoneMissing(disk, paths, storageArguments)
    this.#clusterId = known
    for (const dir of this.online) {
      const { meta } = dir
      if (meta?.version === 1 && meta.directoryId !== null) continue
      const directoryId = meta?.directoryId ?? randomUuid(random)
      if (meta === undefined && holdsLogs(disk, dir.path))
        this.#options.logger.warn(
          'meta.properties was missing and is written anew; docs/recovery.md says how to restore its ids',
          { dir: dir.path, clusterId: known, directoryId },
        )
      dir.writeMeta({ version: 1, clusterId: known, nodeId, directoryId }, clock.wallMs())
      dir.syncMeta().catch((error: unknown) => failed(dir, asDiskError(error)))
    }
  }

  /** Removes the clean shutdown markers, since the logs are about to change. */
  removeCleanShutdownMarkers(failed: Failed): void {
    for (const dir of this.online)
      if (dir.clean) dir.removeCleanShutdownMarker().catch((error: unknown) => failed(dir, asDiskError(error)))
  }

  /** Returns the cluster id that is stored in the directories, or `clusterId` if none of them stores an id. */
  #clusterOf(nodeId: number, clusterId: string | undefined): string | undefined {
    const ids = new Set<string>()
    let stored: string | undefined
    for (const { path: dir, meta } of this.online) {
      if (meta === undefined) continue
      stored ??= meta.clusterId ?? undefined
      const known = clusterId ?? stored
      if (meta.clusterId !== null && !isSameClusterId(meta.clusterId, known!)) {
        throw new LogDirError(`${dir} belongs to cluster ${meta.clusterId}, not to ${known}`)
      }
      if (meta.nodeId !== null && meta.nodeId !== nodeId) {
        throw new LogDirError(`${dir} belongs to node ${meta.nodeId}, not to ${nodeId}`)
      }
      if (meta.directoryId === null) continue
      if (ids.has(meta.directoryId)) throw new LogDirError(`two log directories have the id ${meta.directoryId}`)
      ids.add(meta.directoryId)
    }
    return stored ?? clusterId
  }

  // The following methods report disk usage and choose the log directory for a new log.

  usage(logs: Iterable<Log>): DirUsage[] {
    const all = [...logs]
    const cordoned = this.#cordoned()
    return this.#dirs.map((dir) => {
      const space = dir.isOnline ? unlessFailed(undefined, () => this.#environment.disk.space(dir.path)) : undefined
      return {
        path: dir.path,
        isOnline: dir.isOnline,
        isCordoned: cordoned.has(dir.path),
        totalBytes: space?.totalBytes ?? -1,
        usableBytes: space?.usableBytes ?? -1,
        logs: dir.isOnline ? all.filter((log) => log.parentDir === dir.path) : [],
      }
    })
  }

  /** Ids of the directories that get no new replicas (KIP-1066). */
  get cordonedIds(): string[] {
    const cordoned = this.#cordoned()
    return this.infos.flatMap(({ path: dir, id }) => (id !== undefined && cordoned.has(dir) ? id : []))
  }

  #cordoned(): ReadonlySet<string> {
    const named = this.#options.config['cordoned.log.dirs']
    return new Set(named.includes('*') ? this.#dirs.map(({ path: dir }) => dir) : named.map((dir) => path.resolve(dir)))
  }

  /**
   * Chooses the directory for a new log. The first choice is `requestedPath`, and the second is the directory with the
   * id `preferredId`. If neither is online, the log goes to the uncordoned directory with the fewest logs.
   *
   * @param counts the number of logs in each directory, keyed by the directory's path
   */
  forNew(
    preferredId: string | undefined,
    requestedPath: string | undefined,
    counts: ReadonlyMap<string, number>,
  ): LogDir {
    this.ensureOnline()
    const { online } = this
    const preferred =
      online.find((dir) => dir.path === requestedPath) ??
      online.find((dir) => preferredId !== undefined && dir.meta?.directoryId === preferredId)
    if (preferred !== undefined) return preferred
    const cordoned = this.#cordoned()
    const uncordoned = online.filter((dir) => !cordoned.has(dir.path))
    const withRoom = uncordoned.filter((dir) => !this.#environment.volumes.of(dir.path)?.isFull)
    const open = withRoom.length > 0 ? withRoom : uncordoned
    let best = open[0] ?? online[0]!
    for (const dir of open) if ((counts.get(dir.path) ?? 0) < (counts.get(best.path) ?? 0)) best = dir
    return best
  }

  // The following methods handle failed directories and the shutdown.

  /**
   * Finds the log directory that contains the path `at`, marks that directory as offline, and returns it. Returns
   * undefined if no online log directory contains the path.
   */
  fail(at: string, error: DiskError): LogDir | undefined {
    const dir = this.#dirs.find(({ path: own }) => at === own || at.startsWith(own + path.sep))
    if (!dir?.isOnline) return undefined
    dir.failure = error
    this.#failure = error
    const { code, message: reason } = error
    const cause = CAUSES.get(code) ?? 'a disk failure'
    this.#options.logger.error(`log directory is offline after ${cause}`, { dir: dir.path, code, reason })
    return dir
  }

  release(): void {
    for (const dir of this.#dirs) if ('release' in dir) dir.release()
  }
}
