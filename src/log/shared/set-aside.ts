import path from 'node:path'
import type { Offsets } from '../../../protocol/offsets.ts'
import { assert } from '../../base/assert.ts'
import { defaultsOf } from '../../base/config.ts'
import { asDiskError, type Disk, knownSpace } from '../../base/disk.ts'
import { fileIn } from '../../base/file-in.ts'
import type { Logger } from '../../base/logger.ts'
import type { Clock } from '../../base/time.ts'
import { parseDirName, type TopicPartition } from '../file-names.ts'
import { type DiskWork, listFiles, removeTree, runAtOnce } from '../files/disk-work.ts'
import { type LogConfig, logConfig } from '../log-config.ts'
import { type CutFile, SetAsideWriter, type Written } from './set-aside-writer.ts'
import type { Volumes } from './space/volumes.ts'

const PRECAUTION = 'records are set aside as a precaution'
const KEPT_AFTER_MOVE = 'a replica has moved to another broker; its old copy is set aside for a while'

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

/** The records from `start` up to, but not including, `end`. */
export interface CutRecords extends Offsets {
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
  /** The entries that are being written, and whether their topic has been deleted meanwhile. */
  readonly #open = new Set<{ readonly topic: string; isDeleted: boolean }>()
  /** The entries of deleted topics that wait for their removal. */
  readonly #unwanted = new WeakSet<SetAsideEntry>()

  constructor(disk: Disk, clock: Clock, logger: Logger, volumes?: Volumes) {
    this.#volumes = volumes
    this.#disk = disk
    this.#clock = clock
    this.#logger = logger
  }

  /** Reads what earlier runs have set aside in a log directory, so that it is listed and expires. */
  load(logDir: string): Set<SetAsideEntry> {
    return this.#byLogDir.getOrInsertComputed(logDir, () => {
      const root = fileIn(logDir, SET_ASIDE_DIR)
      const found = (this.#disk.exists(root) ? this.#disk.list(root) : []).filter(({ isDirectory }) => isDirectory)
      return new Set(found.flatMap(({ name }) => this.#read(fileIn(root, name)) ?? []))
    })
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

  /** Returns the directories of the entries that the log in `partitionDir` has left. */
  dirsOf(partitionDir: string): string[] {
    const { topic, partition } = parseDirName(path.basename(partitionDir))!
    const isOwn = (one: SetAsideEntry) => one.partition === partition && one.topic === topic.slice(0, MAX_TOPIC_LENGTH)
    return [...this.load(path.dirname(partitionDir))].filter(isOwn).map(({ dir }) => dir)
  }

  /**
   * Saves files of the log in `partitionDir`, in the given order, and logs one line. The caller then removes
   * whatever is left of them: on a full disk, files may be neither moved nor copied.
   *
   * @returns the directory that holds the files, or undefined if the disk is full
   */
  *keepInSteps(partitionDir: string, records: CutRecords, files: readonly CutFile[]): DiskWork<string | undefined> {
    const writer = this.open(partitionDir, records)
    try {
      yield* writer.add(files)
      return writer.dir
    } finally {
      writer.close()
    }
  }

  /** Like `keepInSteps`, but blocks. */
  keep(partitionDir: string, records: CutRecords, files: readonly CutFile[]): string | undefined {
    return runAtOnce(this.keepInSteps(partitionDir, records, files))
  }

  /** Begins an entry for records of the log in `partitionDir`. Close or discard it. */
  open(partitionDir: string, { start, end, reason }: CutRecords): SetAsideWriter {
    const of = parseDirName(path.basename(partitionDir))
    assert(of !== undefined && start >= 0 && start <= end, `cannot set aside ${start} to ${end} of ${partitionDir}`)
    const { topic, partition } = of
    const logDir = path.dirname(partitionDir)
    const entries = this.load(logDir)
    const open = { topic, isDeleted: false }
    this.#open.add(open)
    const onReport = ({ dir, wasFull }: Written): void => {
      const fields = { topic, partition, start, end, reason, dir }
      if (wasFull)
        this.#logger[IS_LOSS[reason] ? 'error' : 'warn']('cannot set aside records: the disk is full', fields)
      else if (IS_LOSS[reason])
        this.#logger.error('records that may have been committed are set aside', fields, 'loss-set-aside')
      else this.#logger.info(reason === 'reassigned' ? KEPT_AFTER_MOVE : PRECAUTION, fields, 'precaution-set-aside')
    }
    const list = ({ dir, exists, bytes }: Written): void => {
      if (!exists) return
      const entry = { ...entryAt(dir)!, bytes }
      entries.add(entry)
      if (open.isDeleted && isPrecaution(entry)) this.#unwanted.add(entry)
    }
    return new SetAsideWriter({
      disk: this.#disk,
      // Thousands of replicas can move away at once, and their records have other copies.
      sync: reason !== 'reassigned',
      freeName: () =>
        this.#freeName(logDir, `${topic.slice(0, MAX_TOPIC_LENGTH)}-${partition}.${start}-${end}.${reason}`),
      hasRoom: (bytes) => this.#volumes?.of(partitionDir)?.hasRoom('internal', bytes) !== false,
      onReport,
      onClose: (written) => {
        if (this.#open.delete(open) && written !== undefined) list(written)
      },
    })
  }

  #freeName(logDir: string, prefix: string): string {
    for (let ms = Math.floor(this.#clock.wallMs()); ; ms++) {
      const dir = fileIn(fileIn(logDir, SET_ASIDE_DIR), `${prefix}.${ms}`)
      if (!this.#disk.exists(dir)) return dir
    }
  }

  #read(dir: string): SetAsideEntry | undefined {
    const entry = entryAt(dir)
    return entry && { ...entry, bytes: runAtOnce(this.#filesIn(dir)).reduce((sum, { size }) => sum + size, 0) }
  }

  *#filesIn(dir: string): DiskWork<{ file: string; size: number }[]> {
    const files: { file: string; size: number }[] = []
    for (const name of (yield* listFiles(this.#disk, dir)).sort()) {
      const file = fileIn(dir, name)
      files.push({ file, size: this.#disk.stat(file)?.size ?? 0 })
      yield
    }
    return files
  }

  /** Applies the limits of time and space. */
  expire(): DiskWork {
    return this.#removeIn((logDir, entries) => this.#expireIn(logDir, entries))
  }

  /** Chooses the entries of deleted topics that are no loss. Returns the work that removes them. */
  removePrecautions(isDeleted: (topic: string) => boolean): DiskWork {
    for (const open of this.#open) open.isDeleted ||= isDeleted(open.topic)
    for (const entry of this.list()) if (isPrecaution(entry) && isDeleted(entry.topic)) this.#unwanted.add(entry)
    return this.#removeIn((_, entries) => this.#removeUnwanted(entries))
  }

  *#removeUnwanted(entries: Set<SetAsideEntry>): DiskWork {
    for (const entry of entries) if (this.#unwanted.has(entry)) yield* this.#remove(entry, entries)
  }

  *#removeIn(remove: (logDir: string, entries: Set<SetAsideEntry>) => DiskWork): DiskWork {
    for (const [logDir, entries] of this.#byLogDir) {
      try {
        if (entries.size > 0) yield* remove(logDir, entries)
      } catch (error) {
        this.#logger.warn('cannot remove set-aside records', { dir: logDir, reason: asDiskError(error).message })
      }
    }
  }

  /** Stops listing and removing the entries of a log directory that has failed. */
  forget(logDir: string): void {
    this.#byLogDir.delete(logDir)
  }

  *#expireIn(logDir: string, entries: Set<SetAsideEntry>): DiskWork {
    yield* this.#removeUnwanted(entries)
    const oldestMs = this.#clock.wallMs() - this.limits['odradek.set.aside.retention.ms']
    const mayGo = (entry: SetAsideEntry) => !(isMetadata(entry) && this.lacksMetadata())
    for (const entry of entries) {
      if (!this.#disk.exists(entry.dir)) entries.delete(entry)
      else if (entry.createdMs <= oldestMs && isLimited(entry) && mayGo(entry)) yield* this.#remove(entry, entries)
      yield
    }
    const ordered = [...entries].filter(isLimited).sort((a, b) => worthOf(a) - worthOf(b) || a.createdMs - b.createdMs)
    const bytes = ordered.reduce((sum, entry) => sum + entry.bytes, 0)
    // Half of the space that the logs do not use stays free for them.
    const roomBytes = (bytes + (knownSpace(this.#disk, logDir)?.usableBytes ?? Number.POSITIVE_INFINITY)) / 2
    let excessBytes = bytes - Math.min(this.limits['odradek.set.aside.retention.bytes'], roomBytes)
    for (const entry of ordered.filter(mayGo)) {
      if (excessBytes > 0 && entry.bytes > 0) excessBytes -= yield* this.#shrink(entry, excessBytes)
      // The empty directory of a loss stays, so that the loss is still reported.
      if (entries.size > MAX_ENTRIES || (entry.bytes === 0 && !entry.isLoss)) yield* this.#remove(entry, entries)
    }
  }

  /** Removes an entry's oldest files until `wantedBytes` are free. Returns the bytes freed. */
  *#shrink(entry: SetAsideEntry, wantedBytes: number): DiskWork<number> {
    const { dir, bytes: before } = entry
    const files = this.#disk.exists(dir) ? yield* this.#filesIn(dir) : []
    entry.bytes = files.reduce((sum, { size }) => sum + size, 0)
    for (const { file, size } of files) {
      if (before - entry.bytes >= wantedBytes) break
      this.#disk.remove(file)
      entry.bytes -= size
      yield
    }
    if (entry.isLoss || isMetadata(entry)) {
      const cause = 'they exceed odradek.set.aside.retention.bytes or half of the free space'
      this.#logger.warn(`removed set-aside records: ${cause}`, { dir, bytesLeft: entry.bytes })
    }
    return before - entry.bytes
  }

  *#remove(entry: SetAsideEntry, entries: Set<SetAsideEntry>): DiskWork {
    yield* removeTree(this.#disk, entry.dir)
    entries.delete(entry)
    if (entry.isLoss || (isMetadata(entry) && entry.bytes > 0))
      this.#logger.warn('removed old set-aside records', { dir: entry.dir })
    yield
  }
}

function entryAt(dir: string): Omit<SetAsideEntry, 'bytes'> | undefined {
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
  }
}

/** Returns whether an entry goes with its topic. A name that was shortened cannot be looked up. */
const isPrecaution = (entry: SetAsideEntry): boolean =>
  !entry.isLoss && !isMetadata(entry) && entry.topic.length < MAX_TOPIC_LENGTH

const isMetadata = ({ topic }: SetAsideEntry): boolean => topic === '__cluster_metadata'

/** A whole log stays until an operator removes it, as a stray partition does in Apache Kafka. */
const isLimited = ({ reason }: SetAsideEntry): boolean => reason !== 'unidentified'

/** Entries of lower worth are removed first. */
function worthOf(entry: SetAsideEntry): number {
  if (isMetadata(entry)) return 3
  if (entry.isLoss) return 2
  return entry.reason === 'reassigned' ? 0 : 1
}
