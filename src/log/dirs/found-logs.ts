import type { Offsets } from '../../../protocol/offsets.ts'
import { ZERO_UUID } from '../../../protocol/wire/uuid.ts'
import type { DiskError } from '../../base/disk.ts'
import type { Logger } from '../../base/logger.ts'
import { partitionDirName } from '../file-names.ts'
import type { Log, LogOptions } from '../log.ts'
import type { LogConfig } from '../log-config.ts'
import type { LogEnvironment } from '../shared/environment.ts'
import type { Checkpoints } from './checkpoints.ts'
import type { LogCreator } from './log-creator.ts'
import { type DirInfo, LogDirError, type LogDirs } from './log-dirs.ts'
import type { LogTable } from './log-table.ts'
import type { RetiredLogs, Retirement } from './retired-logs.ts'
import { loadStoredLogs } from './stored-logs.ts'
import type { Stray, StrayLogs } from './stray-logs.ts'
import { type StrayHost, takeBack } from './take-back.ts'
import type { TopicIdRepair } from './topic-ids.ts'

/** The maximum number of directories that are listed in one log message. */
const MAX_NAMED = 10

/** The parts of the log manager that `FoundLogs` needs. */
interface Host {
  readonly environment: LogEnvironment
  readonly checkpoints: Checkpoints
  readonly logger: Logger
  readonly table: LogTable
  readonly creator: LogCreator
  readonly config: LogConfig
  readonly dirs: LogDirs
  readonly retired: RetiredLogs
  readonly strays: StrayLogs
  readonly topicIds: TopicIdRepair
  optionsOf(dir: string): Omit<LogOptions, 'topic' | 'partition' | 'topicId'>
  producerExpirationMs(): number
  retire(log: Log, kind: Retirement): void
  dirOf(log: Log): DirInfo | undefined
  guardDir(dir: string, action: () => void): void
  failDir(dir: string, error: DiskError): void
}

/** Loads the logs that a start finds, and decides by the cluster metadata which of them the broker serves. */
export class FoundLogs {
  readonly #host: Host
  readonly #table: LogTable
  #hasLostRecords = false
  /** The committed offsets of the logs whose directories were gone at the start, by name and topic id. */
  readonly #formerOffsets = new Map<string, Offsets>()

  constructor(host: Host) {
    this.#host = host
    this.#table = host.table
  }

  get hasLostRecords(): boolean {
    return this.#hasLostRecords
  }

  formerOffsets(name: string, topicId: string): Offsets | undefined {
    return this.#formerOffsets.get(`${name} ${topicId}`)
  }

  load(): Promise<void> {
    return loadStoredLogs(this.#host.dirs.online, {
      environment: this.#host.environment,
      logsAtATime: this.#host.config['num.recovery.threads.per.data.dir'],
      toleratesOtherDirs: this.#host.config['odradek.auto.recover.enable'],
      optionsOf: this.#host.optionsOf,
      producerExpirationMs: this.#host.producerExpirationMs,
      onCounted: (count) => this.#host.environment.memory.warnOfShortage(count, this.#host.logger),
      onLoaded: (log) => this.#loaded(log),
      onMissing: () => {
        this.#hasLostRecords = true
      },
      onGone: (name, topicId, former) => {
        this.#formerOffsets.set(`${name} ${topicId}`, former)
        this.#host.checkpoints.areHeld ||= former.end > 0 && topicId !== ZERO_UUID
      },
      onDeleted: (dir) => this.#host.retired.removeLater(dir),
      onFailure: (dir, error) => this.#host.failDir(dir.path, error),
    })
  }

  #loaded(log: Log): void {
    if (log.wasIncomplete && !log.isFuture) this.#hasLostRecords = true
    const logs = log.isFuture ? this.#table.futures : this.#table.current
    const key = partitionDirName(log)
    const other = logs.get(key)
    if (other === undefined) {
      logs.set(key, log)
      return
    }
    const haveIds = log.topicId !== ZERO_UUID && other.topicId !== ZERO_UUID
    const canBeResolved = !log.isFuture && (haveIds || this.#host.config['odradek.auto.recover.enable'])
    if (!canBeResolved || this.#table.duplicates.has(key)) {
      log.abandon()
      throw twoLogs(other, log)
    }
    this.#table.duplicates.set(key, log)
  }

  /**
   * Handles each partition that has two logs at startup: keeps the log that better matches the cluster metadata, and
   * marks the other as stray. A partition can have two logs if a directory was offline while the topic was recreated,
   * or while the replica moved to another broker and back.
   * @param rankOf how well a log matches: 0 = wrong broker, 1 = right broker, 2 = right broker and directory
   * @throws LogDirError if both logs belong on this broker and have the same rank, unless the node accepts losses
   */
  resolveDuplicates(rankOf: (log: Log, dirId: string | undefined) => number): void {
    const pairs = [...this.#table.duplicates].map(([name, duplicate]) => {
      const log = this.#table.current.get(name)!
      let advantage = rankOf(duplicate, this.#host.dirOf(duplicate)?.id) - rankOf(log, this.#host.dirOf(log)?.id)
      const areBothPlaced = rankOf(log, undefined) > 0 && rankOf(duplicate, undefined) > 0
      const isOpen = advantage === 0 || log.logEndOffset === 0 || duplicate.logEndOffset === 0
      if (areBothPlaced && isOpen && this.#host.config['odradek.auto.recover.enable'])
        advantage = duplicate.logEndOffset - log.logEndOffset
      else if (areBothPlaced && advantage === 0) throw twoLogs(log, duplicate)
      return advantage > 0 ? { stays: duplicate, goes: log } : { stays: log, goes: duplicate }
    })
    for (const { stays } of pairs) this.#table.current.set(partitionDirName(stays), stays)
    this.#table.duplicates.clear()
    this.#markStray(pairs.map(({ goes }) => goes))
  }

  /**
   * Stops serving the logs that the cluster metadata does not assign to this broker, and adds the suffix `-stray` to
   * their directory names.
   */
  retainOnly(isPlacedHere: (log: Log) => boolean): void {
    const strays: Log[] = []
    this.#host.checkpoints.areHeld = false
    for (const logs of [this.#table.current, this.#table.futures, this.#table.duplicates]) {
      for (const [name, log] of logs) {
        if (log.failure !== undefined || isPlacedHere(log)) continue
        logs.delete(name)
        strays.push(log)
      }
    }
    this.#markStray(strays)
  }

  /**
   * Serves `-stray` directories again whose partitions have no records here, as after their metadata has come back.
   *
   * @param topicOf returns the name of the topic, if this broker is to have the partition with that topic id
   */
  takeBack(topicOf: (stray: Stray) => string | undefined): void {
    // An offline directory may have a newer log.
    if (this.#host.dirs.infos.some(({ isOnline }) => !isOnline)) return
    const host: StrayHost = {
      environment: this.#host.environment,
      checkpoints: this.#host.checkpoints,
      logs: this.#table.current,
      hasSecondLog: (name) => this.#table.duplicates.has(name) || this.#table.futures.has(name),
      ensureNameFree: (dir) => this.#host.creator.ensureNameFree(dir, { isRenamed: true }),
      retire: (log) => (log.logEndOffset > 0 ? this.#markStray([log]) : this.#host.retire(log, 'delete')),
      optionsOf: this.#host.optionsOf,
      formerOffsets: this.#formerOffsets,
    }
    for (const stray of this.#host.strays.find()) {
      const topic = topicOf(stray)
      if (topic === undefined) continue
      this.#host.guardDir(stray.dir, () => {
        if (takeBack(host, { ...stray, topic })) this.#hasLostRecords = true
      })
    }
  }

  #markStray(logs: readonly Log[]): void {
    for (const log of logs)
      if (!log.isClosed && log.logStartOffset < log.logEndOffset && this.#host.topicIds.isUnidentified(log))
        this.#host.guardDir(log.dir, () => log.moveAside('unidentified'))
    const working = logs.filter(({ failure }) => failure === undefined)
    if (working.length === 0) return
    const names = working.slice(0, MAX_NAMED).map(({ dir }) => dir)
    this.#host.logger.warn('found logs that are not assigned to this broker; renamed their directories to -stray', {
      count: working.length,
      dirs: names.join(', ') + (working.length > MAX_NAMED ? ', ...' : ''),
    })
    for (const log of working) this.#host.retire(log, 'stray')
  }
}

const twoLogs = (one: Log, other: Log) =>
  new LogDirError(
    `partition ${one.topic}-${one.partition} has two logs: ${one.dir} and ${other.dir}; move one of them away`,
  )
