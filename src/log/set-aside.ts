import path from 'node:path'
import { assert } from '../base/assert.ts'
import { defaultsOf } from '../base/config.ts'
import { type Disk, DiskError, isDiskFull, knownSpace } from '../base/disk.ts'
import { fileIn } from '../base/file-in.ts'
import type { Logger } from '../base/logger.ts'
import type { Clock } from '../base/time.ts'
import { type ByteRange, copyRange } from './copy-range.ts'
import { LOG_SUFFIX, parseDirName, segmentFile, type TopicPartition } from './file-names.ts'
import { type LogConfig, logConfig } from './log-config.ts'
import type { Volumes } from './space/volumes.ts'

/**
 * Apache Kafka and earlier releases refuse to start on a directory with an unknown name. They tolerate a stray
 * partition, and do not look into its subdirectories.
 */
export const SET_ASIDE_DIR = `set-aside-0.${'0'.repeat(32)}-stray`

/** The reasons for which records leave a log. True if the cluster may have lost committed records with them. */
const IS_LOSS = {
  /** The leader lacks them, and they may have been committed. */
  diverged: true,
  /** They are damaged, or cannot stay because of damage. */
  damaged: true,
  /** Their log has lost its topic id, and may be that of a deleted topic of the same name. */
  unidentified: true,
  /** Another program has replaced their file while the log had it open. */
  replaced: true,
  /** Their files have come back below the start of the log, so they may be other records than it has deleted. */
  returned: true,
  /** The leader lacks them, and nothing suggests that they were committed. */
  unconfirmed: false,
  /** The log had not synced them, and a power failure has taken some of their bytes, or earlier ones. */
  torn: false,
  /** The replica copies them again. */
  refetched: false,
  /** The log starts after them, although no client is known to have deleted them. */
  outdated: false,
  /** The replica has moved to another broker or log directory. */
  reassigned: false,
} as const
export type SetAsideReason = keyof typeof IS_LOSS

/** Enough for the two directories that hold what is set aside. */
export const ENTRY_BYTES = 16 * 1024
const ENTRY_NAME = /^(.+)-(\d+)\.(\d+)-(\d+)\.([a-z]+)\.(\d+)$/
/** Leaves room for the rest of an entry's name within 255 characters. */
const MAX_TOPIC_LENGTH = 180
/** The limit for each log directory. */
const MAX_ENTRIES = 10_000

/** A segment file, or a part of one. */
export interface CutFile {
  readonly file: string
  /** Names the file that is set aside. It must not exceed the offset of the first batch. */
  readonly baseOffset: number
  /** The name for a file that is not a segment. */
  readonly name?: string
  /** The byte range to copy. Without it, the whole file is moved out of the log, and must be closed. */
  readonly copy?: ByteRange
}

/** The records from `start` up to, but not including, `end`. */
export interface CutRecords {
  readonly start: number
  readonly end: number
  readonly reason: SetAsideReason
}

export interface SetAsideEntry extends CutRecords, Readonly<TopicPartition> {
  /** The directory with the segment files. */
  readonly dir: string
  /** True if an operator should look at the records. The other entries are a precaution. */
  readonly isLoss: boolean
  readonly createdMs: number
  bytes: number
}

type Limits = Pick<LogConfig, 'odradek.set.aside.retention.bytes' | 'odradek.set.aside.retention.ms'>

/** Keeps records that must leave a log although they may be the last copy of committed data (ADR 25). */
export class SetAside {
  /** Replaced by the node's configuration. */
  limits: Limits = defaultsOf(logConfig)
  /** While this returns true, metadata outlasts all limits: `odradek storage recover` may need it. */
  lacksMetadata = (): boolean => false
  readonly #disk: Disk
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #volumes: Volumes | undefined
  readonly #byLogDir = new Map<string, Set<SetAsideEntry>>()

  constructor(disk: Disk, clock: Clock, logger: Logger, volumes?: Volumes) {
    this.#volumes = volumes
    this.#disk = disk
    this.#clock = clock
    this.#logger = logger
  }

  /** Reads what earlier runs have set aside in a log directory, so that it is listed and expires. */
  load(logDir: string): Set<SetAsideEntry> {
    const known = this.#byLogDir.get(logDir)
    if (known !== undefined) return known
    const root = fileIn(logDir, SET_ASIDE_DIR)
    const found = (this.#disk.exists(root) ? this.#disk.list(root) : []).filter(({ isDirectory }) => isDirectory)
    const entries = new Set(found.flatMap(({ name }) => this.#read(fileIn(root, name)) ?? []))
    this.#byLogDir.set(logDir, entries)
    return entries
  }

  /** Like `load`, after another instance has set files aside. */
  reload(logDir: string): void {
    this.forget(logDir)
    this.load(logDir)
  }

  /** Returns all entries. One that an operator has removed is listed until the next `expire`. */
  list(): Readonly<SetAsideEntry>[] {
    return [...this.#byLogDir.values()].flatMap((entries) => [...entries])
  }

  /**
   * Saves files of the log in `partitionDir`, in the given order, and logs one line. The caller then removes
   * whatever is left of them: on a full disk, files may be neither moved nor copied.
   *
   * @returns the directory that holds the files, or undefined if the disk is full
   */
  keep(partitionDir: string, { start, end, reason }: CutRecords, files: readonly CutFile[]): string | undefined {
    const of = parseDirName(path.basename(partitionDir))
    assert(of !== undefined && start >= 0 && start <= end, `cannot set aside ${start} to ${end} of ${partitionDir}`)
    const logDir = path.dirname(partitionDir)
    const entries = this.load(logDir)
    const dir = this.#freeName(
      logDir,
      `${of.topic.slice(0, MAX_TOPIC_LENGTH)}-${of.partition}.${start}-${end}.${reason}`,
    )
    const fields = { topic: of.topic, partition: of.partition, start, end, reason, dir }
    try {
      // Thousands of replicas can move away at once, and their records have other copies.
      this.#store(dir, files, { sync: reason !== 'reassigned' })
      if (IS_LOSS[reason]) this.#logger.error('set aside records that may have been committed', fields)
      else this.#logger.info('set aside records as a precaution', fields)
      return dir
    } catch (error) {
      if (!isDiskFull(error)) throw error
      this.#logger[IS_LOSS[reason] ? 'error' : 'warn']('cannot set aside records: the disk is full', fields)
      return undefined
    } finally {
      if (this.#disk.exists(dir)) entries.add(this.#read(dir)!)
    }
  }

  #freeName(logDir: string, prefix: string): string {
    for (let ms = Math.floor(this.#clock.wallMs()); ; ms++) {
      const dir = fileIn(fileIn(logDir, SET_ASIDE_DIR), `${prefix}.${ms}`)
      if (!this.#disk.exists(dir)) return dir
    }
  }

  #store(dir: string, files: readonly CutFile[], { sync }: { sync: boolean }): void {
    const disk = this.#disk
    const root = path.dirname(dir)
    disk.makeDir(dir)
    if (sync) for (const parent of [path.dirname(root), root]) disk.syncDir(parent)
    for (const { file, baseOffset, name, copy } of files) {
      const target = name ? fileIn(dir, name) : segmentFile(dir, baseOffset, LOG_SUFFIX)
      if (!copy?.open && !disk.exists(file)) continue
      if (copy && this.#volumes?.of(dir)?.hasRoom('internal', copy.to - copy.from) === false)
        throw new DiskError('ENOSPC', `a copy of ${file} would use up the reserve`)
      if (copy === undefined) disk.rename(file, target)
      else copyRange(disk, file, target, copy)
    }
    if (sync) disk.syncDir(dir)
  }

  #read(dir: string): SetAsideEntry | undefined {
    const [, topic, partition, start, end, word = '', createdMs] = ENTRY_NAME.exec(path.basename(dir)) ?? []
    if (topic === undefined || !Object.hasOwn(IS_LOSS, word)) return undefined
    const reason = word as SetAsideReason
    return {
      dir,
      topic,
      partition: Number(partition),
      start: Number(start),
      end: Number(end),
      reason,
      isLoss: IS_LOSS[reason],
      createdMs: Number(createdMs),
      bytes: this.#filesIn(dir).reduce((sum, { size }) => sum + size, 0),
    }
  }

  #filesIn(dir: string): { file: string; size: number }[] {
    const files = this.#disk.list(dir).flatMap(({ name, isDirectory }) => (isDirectory ? [] : fileIn(dir, name)))
    return files.sort().map((file) => ({ file, size: this.#disk.stat(file)?.size ?? 0 }))
  }

  /** Applies the limits of time and space. */
  expire(): void {
    this.#removeIn((logDir, entries) => this.#expireIn(logDir, entries))
  }

  /** Removes the entries of deleted topics that are no loss. A name that was shortened cannot be looked up. */
  removePrecautions(isDeleted: (topic: string) => boolean): void {
    const goes = (entry: SetAsideEntry) =>
      !entry.isLoss && !isMetadata(entry) && entry.topic.length < MAX_TOPIC_LENGTH && isDeleted(entry.topic)
    this.#removeIn((_, entries) => {
      for (const entry of entries) if (goes(entry)) this.#remove(entry, entries)
    })
  }

  #removeIn(remove: (logDir: string, entries: Set<SetAsideEntry>) => void): void {
    for (const [logDir, entries] of this.#byLogDir) {
      try {
        if (entries.size > 0) remove(logDir, entries)
      } catch (error) {
        if (!(error instanceof DiskError)) throw error
        this.#logger.warn('cannot remove records that were set aside', { dir: logDir, reason: error.message })
      }
    }
  }

  /** Stops listing and removing the entries of a log directory that has failed. */
  forget(logDir: string): void {
    this.#byLogDir.delete(logDir)
  }

  #expireIn(logDir: string, entries: Set<SetAsideEntry>): void {
    const oldestMs = this.#clock.wallMs() - this.limits['odradek.set.aside.retention.ms']
    const mayGo = (entry: SetAsideEntry) => !(isMetadata(entry) && this.lacksMetadata())
    for (const entry of entries) {
      if (!this.#disk.exists(entry.dir)) entries.delete(entry)
      else if (entry.createdMs <= oldestMs && isLimited(entry) && mayGo(entry)) this.#remove(entry, entries)
    }
    const ordered = [...entries].filter(isLimited).sort((a, b) => worthOf(a) - worthOf(b) || a.createdMs - b.createdMs)
    const bytes = ordered.reduce((sum, entry) => sum + entry.bytes, 0)
    // Half of the space that the logs do not use stays free for them.
    const roomBytes = (bytes + (knownSpace(this.#disk, logDir)?.usableBytes ?? Number.POSITIVE_INFINITY)) / 2
    let excessBytes = bytes - Math.min(this.limits['odradek.set.aside.retention.bytes'], roomBytes)
    for (const entry of ordered.filter(mayGo)) {
      if (excessBytes > 0 && entry.bytes > 0) excessBytes -= this.#shrink(entry, excessBytes)
      // The empty directory of a loss stays, so that the loss is still reported.
      if (entries.size > MAX_ENTRIES || (entry.bytes === 0 && !entry.isLoss)) this.#remove(entry, entries)
    }
  }

  /** Removes an entry's oldest files until `wantedBytes` are free. Returns the bytes freed. */
  #shrink(entry: SetAsideEntry, wantedBytes: number): number {
    const { dir, bytes: before } = entry
    const files = this.#filesIn(dir)
    entry.bytes = files.reduce((sum, { size }) => sum + size, 0)
    for (const { file, size } of files) {
      if (before - entry.bytes >= wantedBytes) break
      this.#disk.remove(file)
      entry.bytes -= size
    }
    if (entry.isLoss || isMetadata(entry)) {
      const cause = 'they exceed odradek.set.aside.retention.bytes or half of the free space'
      this.#logger.warn(`removed records that were set aside: ${cause}`, { dir, bytesLeft: entry.bytes })
    }
    return before - entry.bytes
  }

  #remove(entry: SetAsideEntry, entries: Set<SetAsideEntry>): void {
    this.#disk.removeTree(entry.dir)
    entries.delete(entry)
    if (entry.isLoss || (isMetadata(entry) && entry.bytes > 0))
      this.#logger.warn('removed old records that were set aside', { dir: entry.dir })
  }
}

const isMetadata = ({ topic }: SetAsideEntry): boolean => topic === '__cluster_metadata'

/** A whole log stays until an operator removes it, as a stray partition does in Apache Kafka. */
const isLimited = ({ reason }: SetAsideEntry): boolean => reason !== 'unidentified'

/** Entries of lower worth are removed first. */
function worthOf(entry: SetAsideEntry): number {
  if (isMetadata(entry)) return 3
  if (entry.isLoss) return 2
  return entry.reason === 'reassigned' ? 0 : 1
}
