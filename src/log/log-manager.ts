import path from 'node:path'
import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import { defaultsFromSynonyms } from '../base/config.ts'
import { DiskError, isDiskFull } from '../base/disk.ts'
import type { Logger } from '../base/logger.ts'
import { PeriodicTasks } from '../base/periodic-tasks.ts'
import type { System } from '../base/ports.ts'
import { Slices } from '../base/slices.ts'
import { LogCleaner } from './cleaner/log-cleaner.ts'
import { createLogEnvironment, type LogEnvironment } from './environment.ts'
import { futureDirName, parseDirName, partitionDirName, suffixedDirName } from './file-names.ts'
import { Log, type LogOptions } from './log.ts'
import type { LogConfig } from './log-config.ts'
import type { Checkpoint, LogDir } from './log-dir.ts'
import { type DirInfo, type DirUsage, type Identity, LogDirError, LogDirs } from './log-dirs.ts'
import { TAIL_IDLE_MS } from './tail.ts'
import { type TopicConfig, topicConfig } from './topic-config.ts'

export type { DirInfo } from './log-dirs.ts'

export interface LogManagerOptions {
  system: Omit<System, 'network'>
  /** `log.dirs` as absolute paths. */
  dirs: readonly string[]
  /** Broker configuration, with further keys allowed. Updatable keys are read at each use. */
  config: LogConfig & Readonly<Record<string, unknown>>
  logger: Logger
  /** If given, meta.properties is created where it is missing and checked where it exists. */
  identity?: Identity
  /** Topic configuration while logs are loaded; broker defaults if it is missing or returns undefined. */
  topicConfig?: (topic: string) => TopicConfig
}

/** Directories that hold no partition log. The metadata log belongs to the quorum. */
const FOREIGN_DIRS = new Set(['__cluster_metadata-0', 'remote-log-index-cache', 'lost+found'])
const DEFAULT_HIGH_WATERMARK_CHECKPOINT_MS = 5000
/** Limit of directories remembered for future replicas; beyond it the oldest is forgotten. */
const MAX_REQUESTED_DIRS = 100_000
/** Limit of directories named in one log message. */
const MAX_NAMED = 10

/**
 * All logs of a node, in one or several directories. Loads, creates and deletes them, writes checkpoints periodically,
 * and shuts down in the order that spares the next start a recovery. A directory whose disk fails goes offline with its
 * logs; the others stay online (KIP-112).
 */
export class LogManager {
  readonly environment: LogEnvironment
  readonly #options: LogManagerOptions
  readonly #logger: Logger
  readonly #dirs: LogDirs
  readonly #logs = new Map<string, Log>()
  /** Future logs: copies being moved to another directory (KIP-113), at most one per partition. */
  readonly #futures = new Map<string, Log>()
  /** Second log of a partition, found at start in a directory that was offline for a while. */
  readonly #duplicates = new Map<string, Log>()
  /** Directory requested for a replica that does not exist yet (KIP-113), by partition. */
  readonly #requestedDirs = new Map<string, string>()
  readonly #dirFailureListeners: ((dir: string, error: DiskError) => void)[] = []
  readonly #tasks: PeriodicTasks
  readonly cleaner: LogCleaner
  /** Number of logs by directory path; undefined after a log was deleted or moved. */
  #counts: Map<string, number> | undefined
  #defaults: TopicConfig | undefined
  #flushed: number | undefined
  /** Whether the checkpoints still have logs that were deleted in this turn of the event loop. */
  #hasRemovals = false
  /** Directories renamed for deletion but not yet deleted, with the log if it may still be read. */
  readonly #deleting = new Map<string, Log | undefined>()
  /** Those of them whose delay is over. */
  readonly #removable: string[] = []

  /**
   * Locks the directories and loads all logs.
   *
   * @throws DiskError (ELOCKED if another process uses a directory), LogDirError if no directory can be used
   */
  static open(options: LogManagerOptions): LogManager {
    const manager = new LogManager(options)
    try {
      manager.#openDirs()
      for (const dir of manager.#dirs.online) {
        for (const log of manager.#storedLogs(dir)) {
          if (dir.isOnline) manager.#guardDir(dir.path, () => manager.#loaded(Log.open(log)))
        }
      }
      manager.#ready()
    } catch (error) {
      manager.abandon()
      throw error
    }
    return manager
  }

  /** Like `open`, but loads several logs side by side, and tells how far it is if that takes long. */
  static async start(options: LogManagerOptions): Promise<LogManager> {
    const manager = new LogManager(options)
    try {
      manager.#openDirs()
      await manager.#loadAll()
      manager.#ready()
    } catch (error) {
      manager.abandon()
      throw error
    }
    return manager
  }

  private constructor(options: LogManagerOptions) {
    this.#options = options
    this.#logger = options.logger
    this.environment = createLogEnvironment(options.system, options.logger)
    this.#dirs = new LogDirs(this.environment, options)
    this.#tasks = new PeriodicTasks(this.environment.timers)
    this.cleaner = new LogCleaner({
      environment: this.environment,
      config: options.config,
      logger: options.logger,
      logs: () => this.#everyLog(),
      isMoving: (log) => this.#futures.has(partitionDirName(log)),
      onCompacted: () => this.#checkpointIfRoom('compaction'),
    })
  }

  /** Cluster id from meta.properties, or a new one; undefined without `identity`. */
  get clusterId(): string | undefined {
    return this.#dirs.clusterId
  }

  get dirs(): DirInfo[] {
    return this.#dirs.infos
  }

  usage(): DirUsage[] {
    return this.#dirs.usage(this.#everyLog())
  }

  /** Ids of the directories that get no new replicas (KIP-1066). */
  get cordonedDirs(): string[] {
    return this.#dirs.cordonedIds
  }

  /** Broker epoch of the last run, if all directories recorded the same one in a clean shutdown. */
  get lastBrokerEpoch(): bigint | undefined {
    return this.#dirs.lastBrokerEpoch
  }

  /** Number of logs that `shutdown` has flushed so far; undefined before it. */
  get flushed(): number | undefined {
    return this.#flushed
  }

  get(topic: string, partition: number): Log | undefined {
    return this.#logs.get(partitionDirName({ topic, partition }))
  }

  all(): IterableIterator<Log> {
    return this.#logs.values()
  }

  /** Returns the copy of a partition log that is being moved to another directory. */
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
    return this.dirs.find((dir) => dir.path === path.dirname(log.dir))
  }

  // Loading the logs at a start

  #openDirs(): void {
    const { identity } = this.#options
    this.#dirs.open()
    const failed = (dir: LogDir, error: DiskError) => {
      if (!this.#tasks.isStopped) this.failDir(dir.path, error)
    }
    if (identity) this.#dirs.identify(identity, failed)
    this.#dirs.removeCleanShutdownMarkers(failed)
  }

  #ready(): void {
    this.#dirs.ensureOnline()
    this.#schedule()
  }

  async #loadAll(): Promise<void> {
    const { timers } = this.environment
    const stored = this.#dirs.online.map((dir) => ({ dir, logs: this.#storedLogs(dir) }))
    const count = stored.reduce((sum, { logs }) => sum + logs.length, 0)
    let loaded = 0
    const loadSome = async (dir: LogDir, logs: LogOptions[]): Promise<void> => {
      for (let next = logs.shift(); next !== undefined && dir.isOnline; next = logs.shift()) {
        const log = await Log.openAsync(next).catch((error: unknown) => {
          if (!(error instanceof DiskError)) throw error
          this.failDir(dir.path, error)
        })
        if (log && dir.isOnline) this.#loaded(log)
        else log?.abandon()
        loaded++
      }
    }
    const tell = () => {
      this.#logger.info('still loading logs', { loaded, of: count })
      waiting = timers.after(STILL_LOADING_MS, tell)
    }
    let waiting = timers.after(STILL_LOADING_MS, tell)
    const threads = this.#options.config['num.recovery.threads.per.data.dir']
    try {
      await Promise.all(stored.flatMap(({ dir, logs }) => Array.from({ length: threads }, () => loadSome(dir, logs))))
    } finally {
      waiting.cancel()
    }
  }

  /** Returns the options with which the logs in a directory are opened. Plans the removal of deleted ones. */
  #storedLogs(dir: LogDir): LogOptions[] {
    const found: LogOptions[] = []
    this.#guardDir(dir.path, () => {
      const checkpoints = {
        recoveryPoint: dir.readCheckpoint('recoveryPoint'),
        logStart: dir.readCheckpoint('logStart'),
        highWatermark: dir.readCheckpoint('highWatermark'),
        compaction: dir.readCheckpoint('compaction'),
      }
      for (const name of dir.partitionDirs()) {
        const options = this.#storedLog(dir, name, checkpoints)
        if (options !== undefined) found.push(options)
      }
    })
    return found
  }

  #storedLog(dir: LogDir, name: string, checkpoints: Record<Checkpoint, Map<string, number>>): LogOptions | undefined {
    if (FOREIGN_DIRS.has(name)) return undefined
    const parsed = parseDirName(name)
    const full = path.join(dir.path, name)
    if (parsed === undefined) {
      throw new LogDirError(`${full} is not a partition directory; move it out of the log directory`)
    }
    if (parsed.kind === 'delete') this.#removeLater(full)
    if (parsed.kind === 'delete' || parsed.kind === 'stray') return undefined
    const key = partitionDirName(parsed)
    return {
      ...this.#logOptions(full),
      topic: parsed.topic,
      partition: parsed.partition,
      topicId: ZERO_UUID,
      ...this.#configOf(parsed.topic),
      clean: dir.clean,
      recoveryPoint: checkpoints.recoveryPoint.get(key) ?? 0,
      logStartOffset: checkpoints.logStart.get(key) ?? 0,
      ...(checkpoints.compaction.has(key) ? { compactedTo: checkpoints.compaction.get(key)! } : {}),
      ...(checkpoints.highWatermark.has(key) ? { highWatermark: checkpoints.highWatermark.get(key)! } : {}),
    }
  }

  #loaded(log: Log): void {
    const logs = log.isFuture ? this.#futures : this.#logs
    const key = partitionDirName(log)
    const other = logs.get(key)
    if (other === undefined) {
      logs.set(key, log)
      return
    }
    const canBeResolved = !log.isFuture && log.topicId !== ZERO_UUID && other.topicId !== ZERO_UUID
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
      onFailure: (log: Log, error: DiskError) => this.failDir(log.dir, error),
      onTruncation: () => {
        void this.checkpoint('recoveryPoint')
        void this.checkpoint('compaction')
      },
    }
  }

  /** Returns the configuration until the cluster metadata is applied; logs without topic settings share one object. */
  #configOf(topic: string): Pick<LogOptions, 'config' | 'hasTopicConfig'> {
    const known = this.#options.topicConfig?.(topic)
    if (known !== undefined) return { config: known }
    this.#defaults ??= defaultsFromSynonyms(topicConfig, this.#options.config)
    return { config: this.#defaults, hasTopicConfig: false }
  }

  // Creating and deleting logs

  /**
   * Returns the log of a partition; creates it if it does not exist. A new log goes to the directory requested for it,
   * else the preferred one, else the one with the fewest logs.
   *
   * @throws ProtocolError INCONSISTENT_TOPIC_ID, DiskError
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
    const log = this.#make(path.join(dir.path, name), { topic, partition, topicId, config })
    this.#logs.set(name, log)
    counts.set(dir.path, (counts.get(dir.path) ?? 0) + 1)
    this.#requestedDirs.delete(name)
    return log
  }

  #countByDir(): Map<string, number> {
    const counts = new Map<string, number>()
    for (const log of this.#everyLog()) {
      const dir = path.dirname(log.dir)
      counts.set(dir, (counts.get(dir) ?? 0) + 1)
    }
    return counts
  }

  #make(dir: string, what: Pick<LogOptions, 'topic' | 'partition' | 'topicId' | 'config'>): Log {
    try {
      return Log.open({ ...this.#logOptions(dir), ...what })
    } catch (error) {
      if (error instanceof DiskError) this.failDir(dir, error)
      throw error
    }
  }

  /** Remembers the directory in which a future replica is to be created (AlterReplicaLogDirs). */
  requestDir(topic: string, partition: number, dir: string): void {
    const name = partitionDirName({ topic, partition })
    this.#requestedDirs.delete(name)
    this.#requestedDirs.set(name, dir)
    for (const oldest of this.#requestedDirs.keys())
      if (this.#requestedDirs.size > MAX_REQUESTED_DIRS) this.#requestedDirs.delete(oldest)
  }

  /** Deletes a partition, and its future log: directories are renamed now and removed later. */
  delete(topic: string, partition: number): void {
    this.deleteFuture(topic, partition)
    this.#delete(this.#logs, partitionDirName({ topic, partition }))
  }

  #delete(from: Map<string, Log>, name: string): void {
    const log = from.get(name)
    from.delete(name)
    // A replica in an offline directory is marked as stray when the directory is back.
    if (log === undefined || log.failure !== undefined) return
    this.#moveAway(log, 'delete')
    this.#removeLater(log.dir)
  }

  // Moving logs to other directories

  /**
   * Creates an empty log in another directory, to replace the current one when it has caught up.
   *
   * @throws DiskError
   */
  createFuture(current: Log, dir: string): Log {
    const { topic, partition, topicId, config } = current
    const name = futureDirName(current, this.#hex())
    const log = this.#make(path.join(dir, name), { topic, partition, topicId, config })
    this.#futures.set(partitionDirName(log), log)
    current.compaction.cancel()
    this.#counts = undefined
    return log
  }

  /** Cancels the move to another directory. */
  deleteFuture(topic: string, partition: number): void {
    const name = partitionDirName({ topic, partition })
    const log = this.#futures.get(name)
    if (log === undefined) return
    this.#guardDir(log.dir, () => this.#delete(this.#futures, name))
  }

  /**
   * Replaces the current log with the future one, which has the same records. The current log is renamed first: a crash
   * in between leaves one copy whose directory the cluster knows, instead of two indistinguishable ones. It can be read
   * until its directory is removed. If the new directory fails, the current log stays.
   *
   * @throws DiskError, ProtocolError KAFKA_STORAGE_ERROR if either directory has failed
   */
  replaceWithFuture(topic: string, partition: number): Log {
    const name = partitionDirName({ topic, partition })
    const [current, future] = [this.#logs.get(name)!, this.#futures.get(name)!]
    const home = current.dir
    future.inherit(current)
    current.relocate(path.join(path.dirname(home), suffixedDirName(current, this.#hex(), 'delete')))
    try {
      future.relocate(path.join(path.dirname(future.dir), name))
    } catch (error) {
      current.relocate(home)
      throw error
    }
    this.#futures.delete(name)
    this.#logs.set(name, future)
    this.#counts = undefined
    this.#removeLater(current.dir, current)
    void this.checkpoint('recoveryPoint')
    void this.checkpoint('logStart')
    void this.checkpoint('compaction')
    return future
  }

  /**
   * After a start, completes a `replaceWithFuture` that a crash interrupted: a future log without a current one becomes
   * the log of its partition, if `isAssignedDirectory` confirms that the cluster has the replica in that directory.
   */
  promoteFutures(isAssignedDirectory: (future: Log, dirId: string | undefined) => boolean): void {
    for (const [name, future] of [...this.#futures]) {
      if (this.#logs.has(name) || !isAssignedDirectory(future, this.dirOf(future)?.id)) continue
      this.#logger.info('completing an interrupted move to another log directory', { dir: future.dir })
      this.#guardDir(future.dir, () => {
        future.relocate(path.join(path.dirname(future.dir), name))
        this.#futures.delete(name)
        this.#logs.set(name, future)
      })
    }
  }

  #moveAway(log: Log, kind: 'delete' | 'stray'): void {
    this.#counts = undefined
    log.moveTo(path.join(path.dirname(log.dir), suffixedDirName(log, this.#hex(), kind)))
    this.#checkpointRemovals()
  }

  /**
   * Removes deleted logs from the checkpoints, once for all of this turn of the event loop. Otherwise a new log of the
   * same name would have their log start and recovery point after a crash.
   */
  #checkpointRemovals(): void {
    if (this.#hasRemovals) return
    this.#hasRemovals = true
    this.environment.timers.soon(() => {
      this.#hasRemovals = false
      if (this.#tasks.isStopped) return
      for (const name of ['recoveryPoint', 'logStart', 'compaction'] as const) void this.#checkpointIfRoom(name)
    })
  }

  #hex(): string {
    return this.environment.random.bytes(16).toString('hex')
  }

  #removeLater(dir: string, log?: Log): void {
    this.#deleting.set(dir, log)
    this.#tasks.after(this.#options.config['log.segment.delete.delay.ms'], () => {
      if (this.#removable.push(dir) === 1) void this.#removeDirs()
    })
  }

  /** Removes directories with pauses: each takes milliseconds, and a topic can have thousands. */
  async #removeDirs(): Promise<void> {
    const slices = new Slices(this.environment)
    while (this.#removable.length > 0 && !this.#tasks.isStopped) {
      const dir = this.#removable[0]!
      this.#deleting.get(dir)?.abandon()
      this.#deleting.delete(dir)
      this.#guardDir(dir, () => this.environment.disk.removeTree(dir))
      if (slices.isOver) await slices.pause()
      this.#removable.shift()
    }
  }

  /**
   * Resolves partitions with two logs after a start, before anything is served. The log that the cluster has in its
   * metadata stays. The other is from a directory that was offline while the topic was recreated, or the replica moved
   * away and back.
   *
   * @param rankOf 0: the cluster has no such replica here; 1: it has one; 2: it has one in the directory of this log
   * @throws LogDirError
   */
  resolveDuplicates(rankOf: (log: Log, dirId: string | undefined) => number): void {
    const pairs = [...this.#duplicates].map(([name, duplicate]) => {
      const log = this.#logs.get(name)!
      const advantage = rankOf(duplicate, this.dirOf(duplicate)?.id) - rankOf(log, this.dirOf(log)?.id)
      if (advantage === 0 && rankOf(log, undefined) > 0) throw twoLogs(log, duplicate)
      return advantage > 0 ? { stays: duplicate, goes: log } : { stays: log, goes: duplicate }
    })
    for (const { stays } of pairs) this.#logs.set(partitionDirName(stays), stays)
    this.#duplicates.clear()
    this.#markStray(pairs.map(({ goes }) => goes))
  }

  /** Renames every log that the cluster does not place here to -stray, and stops serving it. */
  retainOnly(isPlacedHere: (log: Log) => boolean): void {
    const strays: Log[] = []
    for (const logs of [this.#logs, this.#futures]) {
      for (const [name, log] of logs) {
        if (log.failure !== undefined || isPlacedHere(log)) continue
        logs.delete(name)
        strays.push(log)
      }
    }
    this.#markStray(strays)
  }

  #markStray(logs: readonly Log[]): void {
    const working = logs.filter(({ failure }) => failure === undefined)
    if (working.length === 0) return
    const names = working.slice(0, MAX_NAMED).map(({ dir }) => dir)
    this.#logger.warn('found logs that are not assigned to this broker; renamed their directories to -stray', {
      count: working.length,
      dirs: names.join(', ') + (working.length > MAX_NAMED ? ', ...' : ''),
    })
    for (const log of working) this.#guardDir(log.dir, () => this.#moveAway(log, 'stray'))
  }

  // Failed directories

  /** Adds a listener that is called once per failed directory, after its logs have been marked. */
  onDirFailure(listener: (dir: string, error: DiskError) => void): void {
    this.#dirFailureListeners.push(listener)
  }

  /** Takes the log directory that holds `dirPath` offline with all its logs, after a disk failure. */
  failDir(dirPath: string, error: DiskError): void {
    const dir = this.#dirs.fail(dirPath, error)
    if (dir === undefined) return
    for (const log of this.#everyLog()) if (path.dirname(log.dir) === dir.path) log.markFailed(error)
    for (const [name, log] of this.#futures) if (log.failure !== undefined) this.#futures.delete(name)
    for (const listener of this.#dirFailureListeners) listener(dir.path, error)
  }

  #guardDir(dir: string, action: () => void): void {
    try {
      action()
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      this.failDir(dir, error)
    }
  }

  // Periodic tasks

  #schedule(): void {
    const { config } = this.#options
    this.#tasks.every(config['log.flush.offset.checkpoint.interval.ms'], () => this.#checkpointIfRoom('recoveryPoint'))
    this.#tasks.every(config['log.flush.start.offset.checkpoint.interval.ms'], () => this.#checkpointIfRoom('logStart'))
    const highWatermarkMs = config['replica.high.watermark.checkpoint.interval.ms']
    this.#tasks.every(
      typeof highWatermarkMs === 'number' ? highWatermarkMs : DEFAULT_HIGH_WATERMARK_CHECKPOINT_MS,
      () => this.#checkpointIfRoom('highWatermark'),
    )
    this.#tasks.every(config['log.flush.scheduler.interval.ms'], () => this.#flushDue())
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

  /** Periodic checkpoints skip a full disk: the older file is still correct, recovery only reads more. */
  async #checkpointIfRoom(checkpoint: Checkpoint): Promise<void> {
    await this.checkpoint(checkpoint, (dir) =>
      this.#logger.warn('cannot write a checkpoint: the disk is full', { dir: dir.path, checkpoint }),
    )
  }

  /**
   * Writes one kind of checkpoint in every directory where it has changed. Never rejects.
   *
   * @param onFull called for a directory whose disk is full; by default it goes offline, as after any other failure
   */
  async checkpoint(checkpoint: Checkpoint, onFull?: (dir: LogDir) => void): Promise<void> {
    await Promise.all(
      this.#dirs.online.map(async (dir) => {
        try {
          await dir.writeCheckpoint(checkpoint, this.#checkpointEntries(dir, checkpoint))
        } catch (error) {
          if (!(error instanceof DiskError)) throw error
          if (onFull !== undefined && isDiskFull(error)) onFull(dir)
          else this.failDir(dir.path, error)
        }
      }),
    )
  }

  #checkpointEntries(dir: LogDir, checkpoint: Checkpoint) {
    const entries: { topic: string; partition: number; offset: number }[] = []
    for (const log of this.#everyLog()) {
      if (path.dirname(log.dir) !== dir.path || log.failure !== undefined) continue
      const { topic, partition } = log
      if (checkpoint === 'recoveryPoint') entries.push({ topic, partition, offset: log.checkpointOffset })
      else if (checkpoint === 'highWatermark') entries.push({ topic, partition, offset: log.highWatermark })
      else if (checkpoint === 'compaction') {
        const { compactedTo } = log
        if (compactedTo !== undefined) entries.push({ topic, partition, offset: compactedTo })
      } else if (log.logStartOffset > (log.segments[0]?.baseOffset ?? 0)) {
        entries.push({ topic, partition, offset: log.logStartOffset })
      }
    }
    return entries
  }

  #flushDue(): void {
    const nowMs = this.environment.clock.wallMs()
    for (const log of this.#everyLog()) {
      if (log.failure !== undefined || !log.isFlushDue(nowMs)) continue
      log.flush().catch(() => {
        // The log has reported its failure and its directory is offline.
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

  // Closing all logs

  /**
   * Flushes and closes all logs, writes the checkpoints and then the clean shutdown marker, and releases the
   * directories. A directory that has a log with a gap gets no marker, so that the next start finds the gap again.
   *
   * @param brokerEpoch of this run; -1 if there is none
   */
  async shutdown(brokerEpoch = -1n): Promise<void> {
    if (this.#tasks.isStopped) return
    this.#tasks.stop()
    for (const log of this.#deleting.values()) log?.abandon()
    await this.#closeAll()
    await this.checkpoint('recoveryPoint')
    await this.checkpoint('logStart')
    await this.checkpoint('highWatermark')
    const gaps = new Set(
      [...this.#everyLog()].filter(({ gapOffset }) => gapOffset !== undefined).map(({ dir }) => path.dirname(dir)),
    )
    for (const dir of this.#dirs.online) {
      if (!gaps.has(dir.path)) this.#guardDir(dir.path, () => dir.writeCleanShutdownMarker(brokerEpoch))
    }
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

  /** Closes everything without writing, as a crash would. */
  abandon(): void {
    this.#tasks.stop()
    for (const log of this.#everyLog()) log.abandon()
    for (const log of this.#deleting.values()) log?.abandon()
    this.#dirs.release()
  }
}

const twoLogs = (one: Log, other: Log) =>
  new LogDirError(
    `partition ${one.topic}-${one.partition} has two logs: ${one.dir} and ${other.dir}; move one of them away`,
  )

/** Number of logs closed in parallel; keeps the thread pool busy and lets the file system combine writes. */
const CLOSING_AT_A_TIME = 16
/** Interval of the messages about a slow start. */
const STILL_LOADING_MS = 1000
/** Interval of the messages about a slow shutdown. */
const STILL_FLUSHING_MS = 5000
