import type { NodeMemory } from '../../base/budgets/node-memory.ts'
import { defaultsFromSynonyms } from '../../base/config.ts'
import { type DiskError, onDiskError } from '../../base/disk.ts'
import { fileIn } from '../../base/file-in.ts'
import { GatheredLines } from '../../base/gathered-lines.ts'
import type { Logger } from '../../base/logger.ts'
import type { System } from '../../base/ports.ts'
import { Scheduler } from '../../base/scheduling/scheduler.ts'
import { partitionDirName } from '../file-names.ts'
import type { DiskWork } from '../files/disk-work.ts'
import type { Log, LogOptions } from '../log.ts'
import type { LogConfig } from '../log-config.ts'
import { NO_REMOTE_LOGS, type RemoteLogs } from '../operations/remote/remote-logs.ts'
import { createLogEnvironment, type LogEnvironment } from '../shared/environment.ts'
import { readSegmentEnds, type SegmentEnds } from '../shared/own-segments.ts'
import type { Volumes } from '../shared/space/volumes.ts'
import { TAIL_IDLE_MS } from '../shared/tail.ts'
import { ignoreFailedFlush } from '../state/flusher.ts'
import { type TopicConfig, topicConfig } from '../topic-config.ts'
import { Checkpoints } from './checkpoints.ts'
import { closeLogs } from './close-logs.ts'
import { DirLimit } from './dir-limit.ts'
import { FoundLogs } from './found-logs.ts'
import { removeIfEmpty } from './holds-logs.ts'
import type { Host, HostCore } from './host.ts'
import { LogCleaner } from './log-cleaner.ts'
import { createLog } from './log-creator.ts'
import type { LogDir } from './log-dir.ts'
import { type DirInfo, type DirUsage, type Identity, LogDirs } from './log-dirs.ts'
import { LogMoves } from './log-moves.ts'
import { LogTable } from './log-table.ts'
import { RemovalCheckpoints } from './removal-checkpoints.ts'
import { ReplacedFiles } from './replaced-files.ts'
import { RetiredLogs, type Retirement } from './retired-logs.ts'
import type { Checkpoint } from './stored-dir.ts'
import { StrayLogs } from './stray-logs.ts'
import { TopicIdRepair } from './topic-ids.ts'

export interface LogManagerOptions {
  system: Omit<System, 'network'>
  /** `log.dirs` as absolute paths. */
  dirs: readonly string[]
  /**
   * The whole broker configuration. Dynamic configs are read from it each time they are needed, so changes take effect
   * at runtime.
   */
  config: LogConfig & Readonly<Record<string, unknown>>
  /** If true, the dynamic configs in `config` may be outdated until the first call of `reconfigured`. */
  awaitsConfig?: boolean
  logger: Logger
  /**
   * The node id and cluster id. If this option is given, an existing meta.properties file is checked against these ids,
   * and a missing meta.properties file is created.
   */
  identity?: Identity
  /** The budgets of the node. The default is those of the process. */
  memory?: NodeMemory | undefined
  /** Without them no space is kept in reserve. */
  volumes?: Volumes
}

const TOPIC_ID_CHECKPOINT_MS = 5000
const SET_ASIDE_CHECK_MS = 5000
const OWN_SEGMENTS_CHECK_MS = 60_000
/** Producers that may have expired are kept up to this fill level of their memory, where they displace no others. */
const DOUBTFUL_PRODUCERS_LEVEL = 1 / 4
const DEFAULT_HIGH_WATERMARK_CHECKPOINT_MS = 5000

/**
 * Manages all logs of a node, in one or several log directories. It loads, creates and deletes logs, and writes
 * checkpoints periodically. After an orderly shutdown, the next start needs no log recovery. If a disk fails, only that
 * directory and its logs go offline (KIP-112).
 */
export class LogManager {
  readonly environment: LogEnvironment
  readonly #options: LogManagerOptions
  /** A power failure can leave a file of every log empty. */
  readonly #lines: GatheredLines
  readonly #dirs: LogDirs
  readonly #table = new LogTable()
  readonly #host: Host
  readonly moves: LogMoves
  readonly found: FoundLogs
  readonly #dirFailureListeners: ((dir: string, error: DiskError) => void)[] = []
  readonly #tasks: Scheduler
  readonly #retired: RetiredLogs
  readonly checkpoints: Checkpoints
  readonly cleaner: LogCleaner
  readonly limit: DirLimit
  readonly #replaced: ReplacedFiles
  /** A broker with tiered storage replaces this before it hosts partitions. */
  remote: RemoteLogs = NO_REMOTE_LOGS
  readonly topicIds: TopicIdRepair
  readonly strays: StrayLogs
  #defaults: TopicConfig | undefined
  /** True while the cluster may have a longer producer.id.expiration.ms than this node knows. */
  #keepsProducers: boolean
  #closing: { flushed: number } | undefined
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
      await manager.found.load().finally(() => manager.#lines.end())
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
    this.#keepsProducers = options.awaitsConfig ?? false
    const { system, memory, volumes } = options
    // An operator needs to know each log that has lost records.
    this.#lines = new GatheredLines(
      options.logger,
      this.config['odradek.auto.recover.enable'] ? ['warn', 'error'] : ['warn'],
    )
    this.environment = createLogEnvironment(system, this.#lines.logger, memory, volumes)
    this.environment.memory.followReplicas(() => this.#table.current.size + this.#table.futures.size)
    this.limit = new DirLimit(this.environment)
    this.#replaced = new ReplacedFiles(this.environment, () => this.#table.every())
    this.environment.setAside.limits = options.config
    this.#dirs = new LogDirs(this.environment, options)
    this.#tasks = new Scheduler(this.environment.timers)
    const core: HostCore = {
      environment: this.environment,
      logger: options.logger,
      config: options.config,
      tasks: this.#tasks,
      table: this.#table,
      dirs: this.#dirs,
      failDir: (dir, error) => this.failDir(dir, error),
    }
    this.strays = new StrayLogs(core)
    this.#retired = new RetiredLogs(core)
    this.checkpoints = new Checkpoints(core)
    this.#removals = new RemovalCheckpoints(this.checkpoints, this.environment.timers, this.#tasks)
    this.topicIds = new TopicIdRepair({
      ...core,
      checkpoints: this.checkpoints,
      forEachLog: (visit) => {
        this.#lines.begin()
        this.#forEachOnline(visit)
        this.#lines.end()
      },
    })
    this.cleaner = new LogCleaner({ ...core, checkpoints: this.checkpoints })
    this.#host = {
      ...core,
      checkpoints: this.checkpoints,
      retired: this.#retired,
      dirOf: (log: Log) => this.dirOf(log),
      guardDir: (dir: string, action: () => void) => this.#guardDir(dir, action),
      logOptions: (dir) => this.#logOptions(dir),
      strays: this.strays,
      topicIds: this.topicIds,
      optionsOf: (dir) => ({ ...this.#logOptions(dir), ...this.#startConfig() }),
      producerExpirationMs: () => {
        if (this.environment.producerMemory.level > DOUBTFUL_PRODUCERS_LEVEL) this.#stopKeepingProducers()
        return this.#producerExpirationMs
      },
      retire: (log, kind) => this.#retire(log, kind),
    }
    this.moves = new LogMoves(this.#host)
    this.found = new FoundLogs(this.#host)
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
    return this.#dirs.usage(this.#table.every())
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
    return this.found.hasLostRecords || this.topicIds.hasDoubts ? undefined : this.#dirs.lastBrokerEpoch
  }

  /** The number of logs that `shutdown` has flushed so far, or undefined if the shutdown has not begun. */
  get flushed(): number | undefined {
    return this.#closing?.flushed
  }

  get(topic: string, partition: number): Log | undefined {
    return this.#table.current.get(partitionDirName({ topic, partition }))
  }

  all(): IterableIterator<Log> {
    return this.#table.current.values()
  }

  /** Returns a partition's future log: the copy that is built while the replica moves to another log directory. */
  future(topic: string, partition: number): Log | undefined {
    return this.#table.futures.get(partitionDirName({ topic, partition }))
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

  #logOptions(dir: string) {
    return {
      environment: this.environment,
      dir,
      producerIdExpirationMs: this.#producerExpirationMs,
      remote: () => this.remote,
      onFailure: (log: Log, error: DiskError) => this.failDir(log.dir, error),
      onWrite: (log: Log) => this.#replaced.noteWrite(log),
      onLogStart: () => this.checkpoints.writeIfRoom('logStart'),
      onOnceCompacted: () => void this.checkpoints.writeIfRoom('compaction'),
      onTruncation: (log: Log) => this.checkpoints.afterTruncation(log),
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
    const known = this.#table.current.get(name)
    if (known !== undefined) {
      if (known.failure !== undefined) throw known.failure
      known.assignTopicId(topicId)
      known.config = config
      return known
    }
    const dir = this.#dirs.forNew(preferredDirId, this.moves.requestedDirs.get(name), this.#table.countsByDir)
    // A crash can leave the empty folder of a new log, and Apache Kafka refuses a partition in two directories.
    for (const { path: other } of this.#dirs.online)
      if (other !== dir.path) removeIfEmpty(this.environment.disk, fileIn(other, name))
    const log = createLog(this.#host, fileIn(dir.path, name), { topic, partition, topicId, config })
    const former = this.found.formerOffsets(name, topicId)
    if (former?.end) this.#guardDir(log.dir, () => log.damage.losses.expect(former))
    this.#table.addNew(log)
    this.topicIds.saveSoon()
    this.moves.requestedDirs.delete(name)
    return log
  }

  /**
   * Deletes a partition's log, and its future log if it has one. Their directories are renamed now and removed later.
   * The records of a log that has `moved` are set aside.
   */
  delete(topic: string, partition: number, kind: 'delete' | 'moved' = 'delete'): void {
    this.deleteFuture(topic, partition)
    this.#delete(this.#table.current, partitionDirName({ topic, partition }), kind)
  }

  /** Deletes a partition's future log, which cancels the partition's move to another log directory. */
  deleteFuture(topic: string, partition: number): void {
    this.#delete(this.#table.futures, partitionDirName({ topic, partition }))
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

  #retire(log: Log, kind: Retirement): void {
    this.#table.forgetCounts()
    this.#retired.retire(log, kind)
    this.#removals.logRemoved()
  }

  #forEachOnline(visit: (log: Log, dir: LogDir) => void): void {
    for (const dir of this.#dirs.online) {
      this.#guardDir(dir.path, () => {
        for (const log of this.#table.every()) if (log.parentDir === dir.path) visit(log, dir)
      })
    }
  }

  /** Takes the present segments for this node's own, in development. Call it before the logs take records. */
  listOwnSegments(ends?: SegmentEnds): void {
    const { ownSegments } = this.environment
    for (const { path: dir } of this.#dirs.online) {
      const logs = [...this.#table.every()].filter((log) => log.parentDir === dir)
      this.#guardDir(dir, () =>
        this.config['odradek.auto.recover.enable'] ? ownSegments.list(dir, logs, ends) : ownSegments.forget(dir),
      )
    }
  }

  *#renewOwnSegments(): DiskWork {
    if (this.#dirs.online.some((dir) => this.environment.ownSegments.isDue(dir.path)))
      this.listOwnSegments(yield* readSegmentEnds([...this.#table.every()]))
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
    for (const log of this.#table.every()) if (log.parentDir === dir.path) log.markFailed(error)
    for (const [name, log] of this.#table.futures) if (log.failure !== undefined) this.#table.futures.delete(name)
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
    onDiskError(action, (error) => this.failDir(dir, error))
  }

  // The following methods schedule and run the periodic tasks.

  #schedule(): void {
    const { config } = this.#options
    const save = (checkpoint: Checkpoint, ms: number) =>
      this.#tasks.every(ms, () => this.checkpoints.writeIfRoom(checkpoint))
    save('recoveryPoint', config['log.flush.offset.checkpoint.interval.ms'])
    save('logStart', config['log.flush.start.offset.checkpoint.interval.ms'])
    const highWatermarkMs = config['replica.high.watermark.checkpoint.interval.ms']
    save('highWatermark', typeof highWatermarkMs === 'number' ? highWatermarkMs : DEFAULT_HIGH_WATERMARK_CHECKPOINT_MS)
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
    if (limitBytes >= 0) await this.limit.apply(this.#table.every(), limitBytes)
    if (!this.environment.volumes.isAnyFull) return
    await this.cleaner.removeOldUncompacted()
    this.environment.removals.runNow()
  }

  #flushDue(): void {
    const nowMs = this.environment.clock.wallMs()
    for (const log of this.#table.every()) {
      if (log.failure !== undefined || !log.isFlushDue(nowMs)) continue
      log.flush().catch(ignoreFailedFlush)
    }
  }

  #expireProducers(): void {
    for (const { producers } of this.#table.every()) {
      producers.expirationMs = this.#producerExpirationMs
      producers.removeExpired()
    }
  }

  get #producerExpirationMs(): number {
    return this.#keepsProducers ? Number.POSITIVE_INFINITY : this.#options.config['producer.id.expiration.ms']
  }

  #stopKeepingProducers(): void {
    if (!this.#keepsProducers) return
    this.#keepsProducers = false
    this.#expireProducers()
  }

  /** Applies the dynamic configs that are not read at each use. */
  reconfigured(): void {
    this.#stopKeepingProducers()
    for (const { producers } of this.#table.every()) producers.expirationMs = this.#producerExpirationMs
    this.cleaner.reconfigured()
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
    this.#closing = { flushed: 0 }
    await closeLogs(
      [...this.#table.every()],
      { timers: this.environment.timers, logger: this.#options.logger },
      this.#closing,
    )
    for (const kind of ['recoveryPoint', 'logStart', 'highWatermark'] as const) await this.checkpoints.write(kind)
    // A start compares this file with the lists of gaps, which are up to date now. It must have our checksum, and the
    // offset that closing has given a half-compacted log.
    const hasLists = this.#table.every().some((log) => log.compactedTo !== undefined || log.segments.length > 1)
    if (hasLists || this.#dirs.online.some((dir) => dir.wasFromOthers('compaction')))
      await this.checkpoints.writeIfRoom('compaction')
    await this.topicIds.save()
    for (const dir of this.#dirs.online) this.#guardDir(dir.path, () => dir.writeCleanShutdownMarker(brokerEpoch))
    this.#dirs.release()
  }

  /** Closes all logs and releases the log directories without writing anything, as a crash would. */
  abandon(): void {
    this.#tasks.stop()
    for (const log of this.#table.every()) log.abandon()
    this.#retired.close()
    this.#dirs.release()
  }
}
