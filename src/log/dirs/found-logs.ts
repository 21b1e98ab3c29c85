import path from 'node:path'
import type { Offsets } from '../../../protocol/offsets.ts'
import { ZERO_UUID } from '../../../protocol/wire/uuid.ts'
import { asDiskError, DiskError, isBusy } from '../../base/disk.ts'
import { fileIn } from '../../base/file-in.ts'
import { Scheduler } from '../../base/scheduling/scheduler.ts'
import { NAME_PROBLEMS, partitionDirName } from '../file-names.ts'
import { Log, type LogOptions } from '../log.ts'
import type { Host } from './host.ts'
import { ensureNameFree } from './log-creator.ts'
import type { LogDir } from './log-dir.ts'
import { LogDirError } from './log-dirs.ts'
import { type FindOptions, findLogs, KAFKA_TIERING_DIR } from './stored-logs.ts'
import type { Stray } from './stray-logs.ts'

/** The maximum number of directories that are listed in one log message. */
const MAX_NAMED = 10
/** If the logs take a long time to load, a progress message is logged at this interval. */
const STILL_LOADING_MS = 1000

/** Loads the logs that a start finds, and decides by the cluster metadata which of them the broker serves. */
export class FoundLogs {
  readonly #host: Host
  #hasLostRecords = false
  /** The committed offsets of the logs whose directories were gone at the start, by name and topic id. */
  readonly #formerOffsets = new Map<string, Offsets>()

  constructor(host: Host) {
    this.#host = host
  }

  get hasLostRecords(): boolean {
    return this.#hasLostRecords
  }

  formerOffsets(name: string, topicId: string): Offsets | undefined {
    return this.#formerOffsets.get(`${name} ${topicId}`)
  }

  /**
   * Loads the logs in the log directories, several at a time, and reports the progress if loading takes long.
   *
   * @throws LogDirError if the content of a directory is not valid
   */
  async load(): Promise<void> {
    const { environment, config } = this.#host
    const { disk, timers, logger } = environment
    const dirs = this.#host.dirs.online
    const failed = (dir: LogDir, error: unknown): undefined => {
      this.#host.failDir(dir.path, asDiskError(error))
    }
    const inDir = <T>(dir: LogDir, look: () => T): T | undefined => {
      try {
        return dir.isOnline ? look() : undefined
      } catch (error) {
        return failed(dir, error)
      }
    }
    const hadTiering = dirs.some((dir) => inDir(dir, () => disk.exists(fileIn(dir.path, KAFKA_TIERING_DIR))))
    const stored = dirs.map((dir) => ({ dir, logs: inDir(dir, () => this.#find(dir, hadTiering)) ?? [] }))
    const count = stored.reduce((sum, { logs }) => sum + logs.length, 0)
    environment.memory.warnOfShortage(count, this.#host.logger)
    let loaded = 0
    let refusal: { error: unknown } | undefined
    const loadSome = async (dir: LogDir, logs: LogOptions[]): Promise<void> => {
      for (let next = logs.shift(); next !== undefined && dir.isOnline && refusal === undefined; next = logs.shift()) {
        try {
          const producerIdExpirationMs = this.#host.producerExpirationMs()
          const log = await Log.openAsync({ ...next, producerIdExpirationMs }).catch((error: unknown) =>
            failed(dir, error),
          )
          if (log && dir.isOnline) this.#loaded(log)
          else log?.abandon()
        } catch (error) {
          // Save the error, and throw it only after the other logs have finished loading. Otherwise a log could still be
          // opened after broker startup has failed.
          refusal ??= { error }
        }
        loaded++
      }
    }
    const waiting = new Scheduler(timers).every(STILL_LOADING_MS, () =>
      logger.info('still loading logs', { loaded, of: count }),
    )
    const length = config['num.recovery.threads.per.data.dir']
    await Promise.all(stored.flatMap(({ dir, logs }) => Array.from({ length }, () => loadSome(dir, logs))))
    waiting.cancel()
    if (refusal !== undefined) throw refusal.error
  }

  #find(dir: LogDir, hadTiering: boolean): LogOptions[] {
    const options: FindOptions = {
      environment: this.#host.environment,
      toleratesOtherDirs: this.#host.config['odradek.auto.recover.enable'],
      optionsOf: this.#host.optionsOf,
      onMissing: () => {
        this.#hasLostRecords = true
      },
      onGone: (name, topicId, former) => {
        this.#formerOffsets.set(`${name} ${topicId}`, former)
        this.#host.checkpoints.areHeld ||= former.end > 0 && topicId !== ZERO_UUID
      },
      onDeleted: (deleted) => this.#host.retired.removeLater(deleted),
    }
    return findLogs(dir, options, hadTiering)
  }

  #loaded(log: Log): void {
    if (log.wasIncomplete && !log.isFuture) this.#hasLostRecords = true
    const logs = log.isFuture ? this.#host.table.futures : this.#host.table.current
    const key = partitionDirName(log)
    const other = logs.get(key)
    if (other === undefined) {
      logs.set(key, log)
      return
    }
    const haveIds = log.topicId !== ZERO_UUID && other.topicId !== ZERO_UUID
    const canBeResolved = !log.isFuture && (haveIds || this.#host.config['odradek.auto.recover.enable'])
    if (!canBeResolved || this.#host.table.duplicates.has(key)) {
      log.abandon()
      throw twoLogs(other, log)
    }
    this.#host.table.duplicates.set(key, log)
  }

  /**
   * Handles each partition that has two logs at startup: keeps the log that better matches the cluster metadata, and
   * marks the other as stray. A partition can have two logs if a directory was offline while the topic was recreated,
   * or while the replica moved to another broker and back.
   * @param rankOf how well a log matches: 0 = wrong broker, 1 = right broker, 2 = right broker and directory
   * @throws LogDirError if both logs belong on this broker and have the same rank, unless the node accepts losses
   */
  resolveDuplicates(rankOf: (log: Log, dirId: string | undefined) => number): void {
    const pairs = [...this.#host.table.duplicates].map(([name, duplicate]) => {
      const log = this.#host.table.current.get(name)!
      let advantage = rankOf(duplicate, this.#host.dirOf(duplicate)?.id) - rankOf(log, this.#host.dirOf(log)?.id)
      const areBothPlaced = rankOf(log, undefined) > 0 && rankOf(duplicate, undefined) > 0
      const isOpen = advantage === 0 || log.logEndOffset === 0 || duplicate.logEndOffset === 0
      if (areBothPlaced && isOpen && this.#host.config['odradek.auto.recover.enable'])
        advantage = duplicate.logEndOffset - log.logEndOffset
      else if (areBothPlaced && advantage === 0) throw twoLogs(log, duplicate)
      return advantage > 0 ? { stays: duplicate, goes: log } : { stays: log, goes: duplicate }
    })
    for (const { stays } of pairs) this.#host.table.current.set(partitionDirName(stays), stays)
    this.#host.table.duplicates.clear()
    this.#markStray(pairs.map(({ goes }) => goes))
  }

  /**
   * Stops serving the logs that the cluster metadata does not assign to this broker, and adds the suffix `-stray` to
   * their directory names.
   */
  retainOnly(isPlacedHere: (log: Log) => boolean): void {
    const strays: Log[] = []
    this.#host.checkpoints.areHeld = false
    for (const logs of [this.#host.table.current, this.#host.table.futures, this.#host.table.duplicates]) {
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
    for (const stray of this.#host.strays.find()) {
      const topic = topicOf(stray)
      if (topic === undefined) continue
      this.#host.guardDir(stray.dir, () => {
        if (this.#takeBack({ ...stray, topic })) this.#hasLostRecords = true
      })
    }
  }

  /**
   * Makes a `-stray` directory the log of its partition again, and returns whether it could. A kill between the two
   * renames leaves the partition without a log, and the next start goes on from there.
   */
  #takeBack({ dir: from, topic, partition, topicId }: Stray): boolean {
    const { disk, logger, ownSegments } = this.#host.environment
    const name = partitionDirName({ topic, partition })
    const dir = fileIn(path.dirname(from), name)
    if (!this.#makeWayFor(name, topicId)) return false
    try {
      ensureNameFree(this.#host, dir, { isRenamed: true })
      this.#host.checkpoints.ensureNotListed({ topic, partition, dir })
      disk.rename(from, dir)
    } catch (error) {
      if (isBusy(error) || (error instanceof DiskError && NAME_PROBLEMS.has(error.code))) return false
      throw error
    }
    disk.syncDir(path.dirname(dir))
    const log = Log.open({ ...this.#host.optionsOf(dir), topic, partition, topicId, clean: false })
    this.#host.table.current.set(name, log)
    ownSegments.addLog(log)
    const former = this.formerOffsets(name, topicId)
    if (former !== undefined && former.end > log.logEndOffset) log.damage.losses.expect(former)
    logger.warn('took back a log that had been renamed to -stray', { dir, from })
    return true
  }

  /** Retires a partition's log if it is empty, or belongs to another topic. Returns whether no log has the name now. */
  #makeWayFor(name: string, topicId: string): boolean {
    if (this.#host.table.duplicates.has(name) || this.#host.table.futures.has(name)) return false
    const log = this.#host.table.current.get(name)
    if (log === undefined) return true
    if (log.logEndOffset > 0 && (log.topicId === topicId || log.topicId === ZERO_UUID)) return false
    this.#host.table.current.delete(name)
    if (log.logEndOffset > 0) this.#markStray([log])
    else this.#host.retire(log, 'delete')
    return path.basename(log.dir) !== name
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
