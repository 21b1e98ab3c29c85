import path from 'node:path'
import { ZERO_UUID } from '../../../protocol/wire/uuid.ts'
import { defaultsFromSynonyms } from '../../base/config.ts'
import { DiskError } from '../../base/disk.ts'
import { fileIn } from '../../base/file-in.ts'
import { GatheredLines } from '../../base/gathered-lines.ts'
import type { Logger } from '../../base/logger.ts'
import { PeriodicTasks } from '../../base/periodic-tasks.ts'
import type { System } from '../../base/ports.ts'
import { futureDirName, NAME_PROBLEMS, partitionDirName } from '../file-names.ts'
import type { DiskWork } from '../files/disk-work.ts'
import { Log, type LogOptions } from '../log.ts'
import type { LogConfig } from '../log-config.ts'
import { NO_REMOTE_LOGS, type RemoteLogs } from '../operations/remote/remote-logs.ts'
import { createLogEnvironment, type LogEnvironment } from '../shared/environment.ts'
import { readSegmentEnds, type SegmentEnds } from '../shared/own-segments.ts'
import { writerOf } from '../shared/space/volume.ts'
import type { Volumes } from '../shared/space/volumes.ts'
import { TAIL_IDLE_MS } from '../shared/tail.ts'
import { type TopicConfig, topicConfig } from '../topic-config.ts'
import { Checkpoints } from './checkpoints.ts'
import { DirLimit } from './dir-limit.ts'
import { LogCleaner } from './log-cleaner.ts'
import type { LogDir } from './log-dir.ts'
import { type DirInfo, type DirUsage, type Identity, LogDirError, LogDirs } from './log-dirs.ts'
import { RemovalCheckpoints } from './removal-checkpoints.ts'
import { ReplacedFiles } from './replaced-files.ts'
import { RetiredLogs, type Retirement, whenNotBusy } from './retired-logs.ts'
import { loadStoredLogs } from './stored-logs.ts'
import { type Stray, StrayLogs } from './stray-logs.ts'
import { type StrayHost, takeBack } from './take-back.ts'
import { TopicIdRepair } from './topic-ids.ts'

export type { DirInfo } from './log-dirs.ts'

export interface LogManagerOptions {
  system: Omit<System, 'network'>
  /** `log.dirs` as absolute paths. */
  dirs: readonly string[]
  /**
   * The whole broker configuration. Dynamic configs are read from it each time they are needed, so changes take effect
   * at runtime.
   */
  config: LogConfig & Readonly<Record<string, unknown>>
  logger: Logger
  /**
   * The node id and cluster id. If this option is given, an existing meta.properties file is checked against these ids,
   * and a missing meta.properties file is created.
   */
  identity?: Identity
  /**
   * The maximum total size in bytes of the recent batches that all logs keep in memory. The default is MAX_TAIL_BYTES.
   */
  maxTailBytes?: number | undefined
  /** Returns the broker's heap size, which limits the producer states. By default there is no limit. */
  heapBytes?: () => number
  /** Without them no space is kept in reserve. */
  volumes?: Volumes
}

/** The blocks that the directory and the first files of a log take. */
const NEW_LOG_BYTES = 12 * 1024
const TOPIC_ID_CHECKPOINT_MS = 5000
const SET_ASIDE_CHECK_MS = 5000
const OWN_SEGMENTS_CHECK_MS = 60_000
const DEFAULT_HIGH_WATERMARK_CHECKPOINT_MS = 5000
/**
 * AlterReplicaLogDirs can choose a log directory for a replica that does not exist yet. The broker remembers up to this
 * many of these choices, and forgets the oldest first.
 */
const MAX_REQUESTED_DIRS = 100_000
/** The maximum number of directories that are listed in one log message. */
const MAX_NAMED = 10

/**
 * Manages all logs of a node, in one or several log directories. It loads, creates and deletes logs, and writes
 * checkpoints periodically. After an orderly shutdown, the next start needs no log recovery. If a disk fails, only that
 * directory and its logs go offline (KIP-112).
 */
export class LogManager {
  readonly environment: LogEnvironment
  readonly #options: LogManagerOptions
  readonly #logger: Logger
  /** A power failure can leave a file of every log empty. */
  readonly #lines: GatheredLines
  readonly #dirs: LogDirs
  readonly #logs = new Map<string, Log>()
  /**
   * The future logs, at most one per partition. While a replica moves to another log directory, its future log is the
   * copy that is being built in the destination directory (KIP-113).
   */
  readonly #futures = new Map<string, Log>()
  /**
   * If two logs of one partition are found at startup, this map holds the log that was found second.
   * `resolveDuplicates` decides which log to keep.
   */
  readonly #duplicates = new Map<string, Log>()
  /**
   * For each partition, the log directory in which its replica is to be created. AlterReplicaLogDirs can choose the
   * directory before the replica exists (KIP-113).
   */
  readonly #requestedDirs = new Map<string, string>()
  readonly #dirFailureListeners: ((dir: string, error: DiskError) => void)[] = []
  readonly #tasks: PeriodicTasks
  readonly #retired: RetiredLogs
  readonly checkpoints: Checkpoints
  readonly cleaner: LogCleaner
  readonly limit: DirLimit
  readonly #replaced: ReplacedFiles
  /** A broker with tiered storage replaces this before it hosts partitions. */
  remote: RemoteLogs = NO_REMOTE_LOGS
  readonly topicIds: TopicIdRepair
  readonly strays: StrayLogs
  /** Caches the number of logs in each log directory, by path. The cache is cleared when a log is deleted or moved. */
  #counts: Map<string, number> | undefined
  #defaults: TopicConfig | undefined
  #flushed: number | undefined
  #hasLostRecords = false
  /** The committed ends of the logs whose directories were gone at the start, by name and topic id. */
  readonly #formerEnds = new Map<string, number>()
  readonly #removals: RemovalCheckpoints

  /**
   * Locks the log directories and loads all logs.
   *
   * @throws DiskError with the code ELOCKED if another process has locked one of the directories
   * @throws DiskError or LogDirError if none of the directories can be used
   */
  static async start(options: LogManagerOptions): Promise<LogManager> {
    const manager = new LogManager(options)
    try {
      manager.#openDirs()
      manager.#lines.begin()
      await manager.#loadAll().finally(() => manager.#lines.end())
      manager.#dirs.ensureOnline()
      manager.#schedule()
    } catch (error) {
      manager.abandon()
      throw error
    }
    return manager
  }

  private constructor(options: LogManagerOptions) {
    this.#options = options
    this.#logger = options.logger
    const { system, maxTailBytes, heapBytes, volumes } = options
    // An operator needs to know each log that has lost records.
    this.#lines = new GatheredLines(
      options.logger,
      this.config['odradek.auto.recover.enable'] ? ['warn', 'error'] : ['warn'],
    )
    const { logger } = this.#lines
    this.environment = createLogEnvironment(system, logger, maxTailBytes, heapBytes, volumes)
    this.limit = new DirLimit(this.environment)
    this.#replaced = new ReplacedFiles(this.environment, () => this.#everyLog())
    this.environment.setAside.limits = options.config
    this.#dirs = new LogDirs(this.environment, options)
    this.strays = new StrayLogs(this.environment.disk, () => this.#dirs.online)
    this.#tasks = new PeriodicTasks(this.environment.timers)
    this.#retired = new RetiredLogs({
      environment: this.environment,
      tasks: this.#tasks,
      deleteDelayMs: () => options.config['log.segment.delete.delay.ms'],
      onFailure: (dir, error) => this.failDir(dir, error),
    })
    this.checkpoints = new Checkpoints({
      logger: options.logger,
      dirs: () => this.#dirs.online,
      logs: () => this.#everyLog(),
      onFailure: (dir, error) => this.failDir(dir.path, error),
    })
    this.#removals = new RemovalCheckpoints(this.checkpoints, this.environment.timers, this.#tasks)
    this.topicIds = new TopicIdRepair({
      logger,
      tasks: this.#tasks,
      checkpoints: this.checkpoints,
      forEachLog: (visit) => {
        this.#lines.begin()
        this.#forEachOnline(visit)
        this.#lines.end()
      },
    })
    this.cleaner = new LogCleaner({
      environment: this.environment,
      config: options.config,
      logger: options.logger,
      logs: () => this.#everyLog(),
      isMoving: (log) => this.#futures.has(partitionDirName(log)),
      onCompacted: () => this.checkpoints.writeIfRoom('compaction'),
    })
  }

  /**
   * The cluster id, which is read from meta.properties or newly assigned. It is undefined if the `identity` option was
   * not given.
   */
  get clusterId(): string | undefined {
    return this.#dirs.clusterId
  }

  get dirs(): DirInfo[] {
    return this.#dirs.infos
  }

  get wasShutDownCleanly(): boolean {
    return this.#dirs.areClean
  }

  /** True if a log directory is on a file system that ignores the case of names, as on macOS and Windows. */
  get ignoresCase(): boolean {
    return this.#dirs.online.some((dir) => dir.ignoresCase)
  }

  get config(): LogConfig {
    return this.#options.config
  }

  usage(): DirUsage[] {
    return this.#dirs.usage(this.#everyLog())
  }

  /** Ids of the directories that get no new replicas (KIP-1066). */
  get cordonedDirs(): string[] {
    return this.#dirs.cordonedIds
  }

  /**
   * The broker's epoch at its last clean shutdown. It is undefined if the log directories disagree on the epoch, or if
   * a log has lost records. The controller then assumes an unclean shutdown, and drops the broker from the eligible
   * leader replicas (KIP-966).
   */
  get lastBrokerEpoch(): bigint | undefined {
    return this.#hasLostRecords || this.topicIds.hasDoubts ? undefined : this.#dirs.lastBrokerEpoch
  }

  /** The number of logs that `shutdown` has flushed so far, or undefined if the shutdown has not begun. */
  get flushed(): number | undefined {
    return this.#flushed
  }

  get(topic: string, partition: number): Log | undefined {
    return this.#logs.get(partitionDirName({ topic, partition }))
  }

  all(): IterableIterator<Log> {
    return this.#logs.values()
  }

  /** Returns a partition's future log: the copy that is built while the replica moves to another log directory. */
  future(topic: string, partition: number): Log | undefined {
    return this.#futures.get(partitionDirName({ topic, partition }))
  }

  *#everyLog(): Generator<Log, void, undefined> {
    yield* this.#logs.values()
    yield* this.#futures.values()
    yield* this.#duplicates.values()
  }

  /** Returns the log directory of a log. */
  dirOf(log: Log): DirInfo | undefined {
    return this.dirs.find((dir) => dir.path === log.parentDir)
  }

  // The following methods load the logs when the broker starts.

  #openDirs(): void {
    const { identity } = this.#options
    this.#dirs.open()
    const failed = (dir: LogDir, error: DiskError) => {
      if (!this.#tasks.isStopped) this.failDir(dir.path, error)
    }
    if (identity) this.#dirs.identify(identity, failed)
    this.#dirs.removeCleanShutdownMarkers(failed)
  }

  #loadAll(): Promise<void> {
    return loadStoredLogs(this.#dirs.online, {
      environment: this.environment,
      logsAtATime: this.#options.config['num.recovery.threads.per.data.dir'],
      toleratesOtherDirs: this.config['odradek.auto.recover.enable'],
      optionsOf: (dir) => ({ ...this.#logOptions(dir), ...this.#startConfig() }),
      onLoaded: (log) => this.#loaded(log),
      onMissing: () => {
        this.#hasLostRecords = true
      },
      onGone: (name, topicId, formerEnd) => {
        this.#formerEnds.set(`${name} ${topicId}`, formerEnd)
        this.checkpoints.areHeld ||= formerEnd > 0 && topicId !== ZERO_UUID
      },
      onDeleted: (dir) => this.#retired.removeLater(dir),
      onFailure: (dir, error) => this.failDir(dir.path, error),
    })
  }

  #loaded(log: Log): void {
    if (log.wasIncomplete && !log.isFuture) this.#hasLostRecords = true
    const logs = log.isFuture ? this.#futures : this.#logs
    const key = partitionDirName(log)
    const other = logs.get(key)
    if (other === undefined) {
      logs.set(key, log)
      return
    }
    const haveIds = log.topicId !== ZERO_UUID && other.topicId !== ZERO_UUID
    const canBeResolved = !log.isFuture && (haveIds || this.config['odradek.auto.recover.enable'])
    if (!canBeResolved || this.#duplicates.has(key)) {
      log.abandon()
      throw twoLogs(other, log)
    }
    this.#duplicates.set(key, log)
  }

  #logOptions(dir: string) {
    return {
      environment: this.environment,
      dir,
      producerIdExpirationMs: this.#options.config['producer.id.expiration.ms'],
      remote: () => this.remote,
      onFailure: (log: Log, error: DiskError) => this.failDir(log.dir, error),
      onWrite: (log: Log) => this.#replaced.noteWrite(log),
      onLogStart: () => this.checkpoints.writeIfRoom('logStart'),
      onTruncation: () => {
        void this.checkpoints.write('recoveryPoint')
        void this.checkpoints.write('compaction')
        void this.checkpoints.write('logStart')
      },
      lowerCheckpoints: (log: Log) => this.checkpoints.ensureNotAbove(log),
      saveRecoveryPoint: (log: Log) => this.checkpoints.lowerRecoveryPoint(log),
    }
  }

  /** Logs are opened with the broker's defaults, since the cluster metadata has not been applied yet. */
  #startConfig(): Pick<LogOptions, 'config' | 'hasTopicConfig'> {
    this.#defaults ??= defaultsFromSynonyms(topicConfig, this.#options.config)
    return { config: this.#defaults, hasTopicConfig: false }
  }

  // The following methods create and delete logs.

  /**
   * Returns the log of a partition, and creates the log if it does not exist. A new log goes to the directory that
   * AlterReplicaLogDirs requested for it, or otherwise to the directory `preferredDirId`. If neither is available, it
   * goes to the directory with the fewest logs.
   *
   * @throws ProtocolError INCONSISTENT_TOPIC_ID if the existing log has a different topic id
   * @throws DiskError if the log is offline or cannot be created
   */
  getOrCreate(topic: string, partition: number, topicId: string, config: TopicConfig, preferredDirId?: string): Log {
    const name = partitionDirName({ topic, partition })
    const known = this.#logs.get(name)
    if (known !== undefined) {
      if (known.failure !== undefined) throw known.failure
      known.assignTopicId(topicId)
      known.config = config
      return known
    }
    const counts = this.#counts ?? this.#countByDir()
    this.#counts = counts
    const dir = this.#dirs.forNew(preferredDirId, this.#requestedDirs.get(name), counts)
    const log = this.#make(fileIn(dir.path, name), { topic, partition, topicId, config })
    const end = this.#formerEnds.get(`${name} ${topicId}`)
    if (end) this.#guardDir(log.dir, () => log.damage.losses.expect({ start: 0, end }))
    this.#logs.set(name, log)
    counts.set(dir.path, (counts.get(dir.path) ?? 0) + 1)
    this.topicIds.saveSoon()
    this.#requestedDirs.delete(name)
    return log
  }

  #countByDir(): Map<string, number> {
    const counts = new Map<string, number>()
    for (const log of this.#everyLog()) {
      const dir = log.parentDir
      counts.set(dir, (counts.get(dir) ?? 0) + 1)
    }
    return counts
  }

  /**
   * Creates a partition's log. A disk error normally takes the whole log directory offline. But if the partition's
   * folder name is merely taken or invalid, only this partition fails.
   */
  #make(dir: string, what: Pick<LogOptions, 'topic' | 'partition' | 'topicId' | 'config'>): Log {
    const isNew = !this.environment.disk.exists(dir)
    if (!isNew) this.#ensureNameFree(dir)
    if (this.environment.volumes.of(dir)?.admits(writerOf(what.topic), NEW_LOG_BYTES) === false)
      throw new DiskError('ENOSPC', `cannot create a log in ${path.dirname(dir)}: the disk is full`)
    try {
      this.checkpoints.ensureNotListed({ dir, ...what })
      return Log.open({ isNew, ...this.#logOptions(dir), ...what })
    } catch (error) {
      if (error instanceof DiskError && !NAME_PROBLEMS.has(error.code)) this.failDir(dir, error)
      throw error
    }
  }

  /** Throws a DiskError with the code EEXIST if the name of the new log's directory is already taken. */
  #ensureNameFree(dir: string, { isRenamed } = { isRenamed: false }): void {
    const { disk } = this.environment
    if (!disk.exists(dir)) return
    // A kill leaves an empty directory, and git or a file manager one with only hidden files.
    const entries = disk.stat(dir)?.isDirectory ? disk.list(dir) : undefined
    if (isRenamed && entries?.length === 0) disk.removeTree(dir)
    if (isRenamed ? entries?.length === 0 : entries?.every(({ name }) => name.startsWith('.'))) return
    const reason = this.ignoresCase
      ? 'the disk ignores case, and has a directory of that name; delete one of two topics whose names differ only in case'
      : 'a file or directory of that name is in the way'
    throw new DiskError('EEXIST', `cannot create a log in ${path.dirname(dir)}: ${reason}`)
  }

  /** Remembers the log directory that AlterReplicaLogDirs has requested for a replica that does not exist yet. */
  requestDir(topic: string, partition: number, dir: string): void {
    const name = partitionDirName({ topic, partition })
    this.#requestedDirs.delete(name)
    this.#requestedDirs.set(name, dir)
    for (const oldest of this.#requestedDirs.keys())
      if (this.#requestedDirs.size > MAX_REQUESTED_DIRS) this.#requestedDirs.delete(oldest)
  }

  /**
   * Deletes a partition's log, and its future log if it has one. Their directories are renamed now and removed later.
   * The records of a log that has `moved` are set aside.
   */
  delete(topic: string, partition: number, kind: 'delete' | 'moved' = 'delete'): void {
    this.deleteFuture(topic, partition)
    this.#delete(this.#logs, partitionDirName({ topic, partition }), kind)
  }

  /** Removes what was set aside of deleted topics, unless it is a loss. A user may have to erase those records. */
  removePrecautions(isDeleted: (topic: string) => boolean): void {
    this.#retired.removeOriginals(isDeleted)
    void this.#inSlices(this.environment.setAside.removePrecautions(isDeleted))
  }

  async #inSlices(work: DiskWork): Promise<false> {
    await this.environment.worker.run(work, { isWanted: () => !this.#tasks.isStopped })
    return false
  }

  #delete(from: Map<string, Log>, name: string, kind: Retirement = 'delete'): void {
    const log = from.get(name)
    from.delete(name)
    // A log on a failed disk cannot be deleted. If the disk is available at a later start, the broker finds the
    // leftover log and renames the log's directory with the suffix `-stray`.
    if (log === undefined || log.failure !== undefined) return
    this.#retire(log, kind)
  }

  /**
   * A deleted log's directory must be renamed before a new log can use the same name. This promise resolves when all
   * pending renames are done, or after a timeout. The getter returns undefined if no rename is pending.
   */
  get renaming(): Promise<unknown> | undefined {
    return this.#retired.renaming
  }

  // The following methods move logs to other log directories.

  /**
   * Creates an empty future log in another log directory. The future log replaces `current` once it has caught up.
   *
   * @throws DiskError if the log cannot be created
   */
  createFuture(current: Log, dir: string): Log {
    const { topic, partition, topicId, config } = current
    const name = futureDirName(current, this.environment.random.bytes(16).toString('hex'))
    const log = this.#make(fileIn(dir, name), { topic, partition, topicId, config })
    this.#futures.set(partitionDirName(log), log)
    current.compaction.cancel()
    this.#counts = undefined
    return log
  }

  /** Deletes a partition's future log, which cancels the partition's move to another log directory. */
  deleteFuture(topic: string, partition: number): void {
    this.#delete(this.#futures, partitionDirName({ topic, partition }))
  }

  /**
   * Completes a move between log directories by replacing the current log with its caught-up copy, the future log.
   * This takes two renames. First the current log is renamed for deletion, and then the future log gets the partition's
   * name. In this order, a crash never leaves two logs with the same name. If the second rename fails, the first is
   * undone. The old log stays readable until its files are removed.
   * @throws DiskError if a disk operation fails. The call may be retried if `isBusy(error)` is true.
   * @throws ProtocolError KAFKA_STORAGE_ERROR if either directory is offline
   */
  replaceWithFuture(topic: string, partition: number): Log {
    const name = partitionDirName({ topic, partition })
    const [current, future] = [this.#logs.get(name)!, this.#futures.get(name)!]
    const home = current.dir
    const target = fileIn(path.dirname(future.dir), name)
    this.#ensureNameFree(target, { isRenamed: true })
    future.inherit(current)
    current.relocate(this.#retired.pathFor(current, 'moved'))
    try {
      future.relocate(target)
    } catch (error) {
      this.#guardDir(home, () => current.relocate(home))
      throw error
    }
    this.#futures.delete(name)
    this.#logs.set(name, future)
    this.#counts = undefined
    this.#retired.removeLater(current.dir, current)
    void this.checkpoints.write('recoveryPoint')
    void this.checkpoints.write('logStart')
    void this.checkpoints.write('compaction')
    return future
  }

  /**
   * At startup, finishes the moves between log directories that a crash interrupted. A crash can leave a partition with
   * only its future log (the copy in the destination directory). That copy becomes the partition's log if the cluster
   * metadata already assigns the replica to the destination.
   */
  async promoteFutures(isAssignedDirectory: (future: Log, dirId: string | undefined) => boolean): Promise<void> {
    for (const [name, future] of [...this.#futures]) {
      if (this.#logs.has(name) || !isAssignedDirectory(future, this.dirOf(future)?.id)) continue
      this.#logger.info('completing an interrupted move to another log directory', { dir: future.dir })
      try {
        await whenNotBusy(this.environment, () => future.relocate(fileIn(path.dirname(future.dir), name)))
        this.#futures.delete(name)
        this.#logs.set(name, future)
      } catch (error) {
        if (!(error instanceof DiskError)) throw error
        this.failDir(future.dir, error)
      }
    }
  }

  #retire(log: Log, kind: Retirement): void {
    this.#counts = undefined
    this.#retired.retire(log, kind)
    this.#removals.logRemoved()
  }

  #forEachOnline(visit: (log: Log, dir: LogDir) => void): void {
    for (const dir of this.#dirs.online) {
      this.#guardDir(dir.path, () => {
        for (const log of this.#everyLog()) if (log.parentDir === dir.path) visit(log, dir)
      })
    }
  }

  /**
   * Handles each partition that has two logs at startup: keeps the log that better matches the cluster metadata, and
   * marks the other as stray. A partition can have two logs if a directory was offline while the topic was recreated,
   * or while the replica moved to another broker and back.
   * @param rankOf how well a log matches: 0 = wrong broker, 1 = right broker, 2 = right broker and directory
   * @throws LogDirError if both logs belong on this broker and have the same rank, unless the node accepts losses
   */
  resolveDuplicates(rankOf: (log: Log, dirId: string | undefined) => number): void {
    const pairs = [...this.#duplicates].map(([name, duplicate]) => {
      const log = this.#logs.get(name)!
      let advantage = rankOf(duplicate, this.dirOf(duplicate)?.id) - rankOf(log, this.dirOf(log)?.id)
      const areBothPlaced = rankOf(log, undefined) > 0 && rankOf(duplicate, undefined) > 0
      const isOpen = advantage === 0 || log.logEndOffset === 0 || duplicate.logEndOffset === 0
      if (areBothPlaced && isOpen && this.config['odradek.auto.recover.enable'])
        advantage = duplicate.logEndOffset - log.logEndOffset
      else if (areBothPlaced && advantage === 0) throw twoLogs(log, duplicate)
      return advantage > 0 ? { stays: duplicate, goes: log } : { stays: log, goes: duplicate }
    })
    for (const { stays } of pairs) this.#logs.set(partitionDirName(stays), stays)
    this.#duplicates.clear()
    this.#markStray(pairs.map(({ goes }) => goes))
  }

  /**
   * Stops serving the logs that the cluster metadata does not assign to this broker, and adds the suffix `-stray` to
   * their directory names.
   */
  retainOnly(isPlacedHere: (log: Log) => boolean): void {
    const strays: Log[] = []
    this.checkpoints.areHeld = false
    for (const logs of [this.#logs, this.#futures, this.#duplicates]) {
      for (const [name, log] of logs) {
        if (log.failure !== undefined || isPlacedHere(log)) continue
        logs.delete(name)
        strays.push(log)
      }
    }
    this.#markStray(strays)
  }

  /** Takes the present segments for this node's own, in development. Call it before the logs take records. */
  listOwnSegments(ends?: SegmentEnds): void {
    const { ownSegments } = this.environment
    for (const { path: dir } of this.#dirs.online) {
      const logs = [...this.#everyLog()].filter((log) => log.parentDir === dir)
      this.#guardDir(dir, () =>
        this.config['odradek.auto.recover.enable'] ? ownSegments.list(dir, logs, ends) : ownSegments.forget(dir),
      )
    }
  }

  *#renewOwnSegments(): DiskWork {
    if (this.#dirs.online.some((dir) => this.environment.ownSegments.isDue(dir.path)))
      this.listOwnSegments(yield* readSegmentEnds([...this.#everyLog()]))
  }

  /**
   * Serves `-stray` directories again whose partitions have no records here, as after their metadata has come back.
   *
   * @param topicOf returns the name of the topic, if this broker is to have the partition with that topic id
   */
  takeBack(topicOf: (stray: Stray) => string | undefined): void {
    // An offline directory may have a newer log.
    if (this.dirs.some(({ isOnline }) => !isOnline)) return
    const host: StrayHost = {
      environment: this.environment,
      checkpoints: this.checkpoints,
      logs: this.#logs,
      hasSecondLog: (name) => this.#duplicates.has(name) || this.#futures.has(name),
      ensureNameFree: (dir) => this.#ensureNameFree(dir, { isRenamed: true }),
      retire: (log) => (log.logEndOffset > 0 ? this.#markStray([log]) : this.#retire(log, 'delete')),
      optionsOf: (dir) => ({ ...this.#logOptions(dir), ...this.#startConfig() }),
      formerEnds: this.#formerEnds,
    }
    for (const stray of this.strays.find()) {
      const topic = topicOf(stray)
      if (topic === undefined) continue
      this.#guardDir(stray.dir, () => {
        if (takeBack(host, { ...stray, topic })) this.#hasLostRecords = true
      })
    }
  }

  #markStray(logs: readonly Log[]): void {
    for (const log of logs)
      if (!log.isClosed && log.logStartOffset < log.logEndOffset && this.topicIds.isUnidentified(log))
        this.#guardDir(log.dir, () => log.moveAside('unidentified'))
    const working = logs.filter(({ failure }) => failure === undefined)
    if (working.length === 0) return
    const names = working.slice(0, MAX_NAMED).map(({ dir }) => dir)
    this.#logger.warn('found logs that are not assigned to this broker; renamed their directories to -stray', {
      count: working.length,
      dirs: names.join(', ') + (working.length > MAX_NAMED ? ', ...' : ''),
    })
    for (const log of working) this.#retire(log, 'stray')
  }

  // The following methods handle log directories whose disk has failed.

  /** Adds a listener that is called once for each log directory that fails, after its logs have been taken offline. */
  onDirFailure(listener: (dir: string, error: DiskError) => void): void {
    this.#dirFailureListeners.push(listener)
  }

  /**
   * Handles a disk failure at `dirPath`. The log directory that contains this path is taken offline with all its logs.
   */
  failDir(dirPath: string, error: DiskError): void {
    const dir = this.#dirs.fail(dirPath, error)
    if (dir === undefined) return
    this.environment.setAside.forget(dir.path)
    for (const log of this.#everyLog()) if (log.parentDir === dir.path) log.markFailed(error)
    for (const [name, log] of this.#futures) if (log.failure !== undefined) this.#futures.delete(name)
    for (const listener of this.#dirFailureListeners) listener(dir.path, error)
  }

  /**
   * Takes the log directories offline that have been removed, or in which a file in use has been replaced.
   *
   * @param metadataLog is checked too. Its error is returned, since it may lie outside the log directories.
   */
  checkDirs(scope: 'due' | 'all', metadataLog?: Log): DiskError | undefined {
    for (const dir of this.#dirs.online) this.#guardDir(dir.path, () => dir.ensureInPlace())
    const others = metadataLog && this.dirOf(metadataLog)?.isOnline !== false ? [metadataLog] : []
    const errors = this.#replaced.find(others, scope)
    for (const [log, error] of errors) this.failDir(log.dir, error)
    return metadataLog && errors.get(metadataLog)
  }

  #guardDir(dir: string, action: () => void): void {
    try {
      action()
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      this.failDir(dir, error)
    }
  }

  // The following methods schedule and run the periodic tasks.

  #schedule(): void {
    const { config } = this.#options
    this.#tasks.every(config['log.flush.offset.checkpoint.interval.ms'], () =>
      this.checkpoints.writeIfRoom('recoveryPoint'),
    )
    this.#tasks.every(config['log.flush.start.offset.checkpoint.interval.ms'], () =>
      this.checkpoints.writeIfRoom('logStart'),
    )
    const highWatermarkMs = config['replica.high.watermark.checkpoint.interval.ms']
    this.#tasks.every(
      typeof highWatermarkMs === 'number' ? highWatermarkMs : DEFAULT_HIGH_WATERMARK_CHECKPOINT_MS,
      () => this.checkpoints.writeIfRoom('highWatermark'),
    )
    this.#tasks.every(config['log.flush.scheduler.interval.ms'], () => this.#flushDue())
    this.#tasks.everyAsync(SET_ASIDE_CHECK_MS, () => this.#inSlices(this.environment.setAside.expire()))
    this.#tasks.every(TOPIC_ID_CHECKPOINT_MS, () => this.topicIds.save())
    this.#tasks.everyAsync(OWN_SEGMENTS_CHECK_MS, () => this.#inSlices(this.#renewOwnSegments()))
    this.cleaner.start(this.#tasks)
    this.#tasks.every(config['producer.id.expiration.check.interval.ms'], () => this.#expireProducers())
    this.#tasks.every(TAIL_IDLE_MS / 2, () => {
      const { clock, tails, readAhead, slabs } = this.environment
      const beforeMs = clock.monotonicMs() - TAIL_IDLE_MS
      tails.evictIdle(beforeMs)
      readAhead.evictIdle(beforeMs)
      slabs.trim()
    })
  }

  /** Applies the limit of the log directories. On a full disk, retention and deletions do not wait for their time. */
  async freeSpace(): Promise<void> {
    const limitBytes = this.#options.config['odradek.log.dir.retention.bytes']
    if (limitBytes >= 0) await this.limit.apply(this.#everyLog(), limitBytes)
    if (!this.environment.volumes.isAnyFull) return
    await this.cleaner.removeOldUncompacted()
    this.environment.removals.runNow()
  }

  #flushDue(): void {
    const nowMs = this.environment.clock.wallMs()
    for (const log of this.#everyLog()) {
      if (log.failure !== undefined || !log.isFlushDue(nowMs)) continue
      log.flush().catch(() => {
        // The error can be ignored here: the log has already reported the error, and the log directory is offline.
      })
    }
  }

  #expireProducers(): void {
    const nowMs = this.environment.clock.wallMs()
    for (const { producers } of this.#everyLog()) {
      producers.expirationMs = this.#options.config['producer.id.expiration.ms']
      producers.removeExpired(nowMs)
    }
  }

  // The following methods close all logs when the broker stops.

  /**
   * Flushes and closes all logs, writes the checkpoints and then the clean shutdown marker, and releases the
   * directories.
   *
   * @param brokerEpoch the broker epoch to store in the marker, or -1 if the broker has no epoch
   */
  async shutdown(brokerEpoch = -1n): Promise<void> {
    // Wait until the directories of deleted logs have been renamed. After a restart, the broker relies on the new names
    // to know which directories to delete.
    if (this.renaming !== undefined) await this.renaming
    if (this.#tasks.isStopped) return
    this.#tasks.stop()
    this.#retired.close()
    this.checkDirs('all')
    await this.#closeAll()
    await this.checkpoints.write('recoveryPoint')
    await this.checkpoints.write('logStart')
    await this.checkpoints.write('highWatermark')
    await this.topicIds.save()
    for (const dir of this.#dirs.online) this.#guardDir(dir.path, () => dir.writeCleanShutdownMarker(brokerEpoch))
    this.#dirs.release()
  }

  async #closeAll(): Promise<void> {
    const { timers } = this.environment
    const logs = [...this.#everyLog()]
    this.#flushed = 0
    let next = 0
    const closeSome = async (): Promise<void> => {
      for (let log = logs[next++]; log !== undefined; log = logs[next++]) {
        await log.close().catch((error: unknown) => {
          if (!(error instanceof DiskError)) throw error
        })
        this.#flushed!++
      }
    }
    const tell = () => {
      this.#logger.warn('still flushing logs to disk', { flushed: this.#flushed, of: logs.length })
      waiting = timers.after(STILL_FLUSHING_MS, tell)
    }
    let waiting = timers.after(STILL_FLUSHING_MS, tell)
    await Promise.all(Array.from({ length: CLOSING_AT_A_TIME }, closeSome))
    waiting.cancel()
  }

  /** Closes all logs and releases the log directories without writing anything, as a crash would. */
  abandon(): void {
    this.#tasks.stop()
    for (const log of this.#everyLog()) log.abandon()
    this.#retired.close()
    this.#dirs.release()
  }
}

const twoLogs = (one: Log, other: Log) =>
  new LogDirError(
    `partition ${one.topic}-${one.partition} has two logs: ${one.dir} and ${other.dir}; move one of them away`,
  )

/**
 * The number of logs that are closed in parallel at shutdown. Closing several at once keeps the thread pool busy and
 * lets the file system combine writes.
 */
const CLOSING_AT_A_TIME = 16
/** The interval between the progress messages that are logged during a slow shutdown. */
const STILL_FLUSHING_MS = 5000
