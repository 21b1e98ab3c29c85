import { decodeCleanShutdown, encodeCleanShutdown } from '../../../protocol/checkpoint/clean-shutdown.ts'
import {
  decodeMetaProperties,
  encodeMetaProperties,
  type MetaProperties,
} from '../../../protocol/checkpoint/meta-properties.ts'
import { encodeOffsetCheckpoint, withChecksum } from '../../../protocol/checkpoint/offset-checkpoint.ts'
import { DecodeError } from '../../../protocol/errors.ts'
import { asDiskError, type Disk, DiskError, type Lock, syncFile, unless } from '../../base/disk.ts'
import { fileIn } from '../../base/file-in.ts'
import type { Logger } from '../../base/logger.ts'
import { readLimited } from '../../base/read-limited.ts'
import { replaceFileAsync, writeInPlace } from '../../base/replace-file.ts'
import { partitionDirName, type TopicPartition } from '../file-names.ts'
import { isUndecodable, readOrDamage } from '../files/bad-blocks.ts'
import { CHECKPOINTS, type Checkpoint, StoredDir } from './stored-dir.ts'

export const LOCK_FILE = '.lock'
export const META_FILE = 'meta.properties'
export const CLEAN_SHUTDOWN_FILE = '.kafka_cleanshutdown'

export type CheckpointEntry = TopicPartition & { offset: number }

/** Returns the meta.properties of a directory, or undefined if the file is missing, unreadable or incomplete. */
export function storedIdentity(disk: Disk, dir: string): MetaProperties | undefined {
  const read = () => decodeMetaProperties(readLimited(disk, fileIn(dir, META_FILE)))
  const meta = unless((error) => error instanceof DiskError || isUndecodable(error), undefined, read)
  return meta?.clusterId === null || meta?.nodeId === null ? undefined : meta
}

/**
 * Manages one directory of `log.dirs`: its lock file, meta.properties, checkpoint files and clean shutdown marker. The
 * directory is locked from construction until `release` is called.
 */
export class LogDir extends StoredDir {
  readonly #lock: Lock
  /**
   * Maps each checkpoint file to the content last written to it, so that a write that would change nothing can be
   * skipped.
   */
  readonly #written = new Map<Checkpoint, readonly CheckpointEntry[]>()
  /** The checkpoint that is being written asynchronously. Clearing this field cancels the write. */
  #inFlight: { readonly checkpoint: Checkpoint; readonly offsets: ReadonlyMap<string, number> } | undefined
  #writing: Promise<void> = Promise.resolve()
  /** The checkpoint writes that are queued but have not started, at most one for each checkpoint file. */
  readonly #waiting = new Map<Checkpoint, Promise<void>>()
  #isReleased = false
  meta: MetaProperties | undefined
  /** True if the broker process that previously used this directory shut down cleanly. */
  readonly clean: boolean
  /**
   * The epoch that the broker had before this restart. It is known only if the broker shut down cleanly and recorded
   * its epoch.
   */
  readonly lastBrokerEpoch: bigint | undefined
  /** Set when the disk fails; nothing is read or written here afterwards (KIP-112). */
  failure: DiskError | undefined

  /**
   * Opens and locks the log directory.
   *
   * @throws DiskError with the code ELOCKED if another process has locked the directory, with EDAMAGED if
   *   meta.properties is invalid, or with the code of a disk operation that failed
   */
  constructor(disk: Disk, dir: string, logger: Logger) {
    super(disk, dir, logger)
    disk.makeDir(dir)
    this.#lock = disk.lock(fileIn(dir, LOCK_FILE))
    try {
      this.meta = this.#readMeta()
      const marker = fileIn(dir, CLEAN_SHUTDOWN_FILE)
      this.clean = disk.exists(marker)
      this.lastBrokerEpoch = this.clean ? this.#readBrokerEpoch(marker) : undefined
    } catch (error) {
      this.release()
      throw error
    }
  }

  #readMeta(): MetaProperties | undefined {
    const file = fileIn(this.path, META_FILE)
    if (!this.disk.exists(file)) return undefined
    try {
      const meta = decodeMetaProperties(readLimited(this.disk, file))
      // Treat an empty meta.properties as missing, because a power failure can leave a new file empty.
      return meta.clusterId === null && meta.nodeId === null ? undefined : meta
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      throw new DiskError('EDAMAGED', `${file} is damaged: ${error.message}`, error)
    }
  }

  /**
   * Writes to open files still succeed after a removal, so the node must look for itself.
   *
   * @throws DiskError ENOENT if the directory has been removed, moved, replaced or cleaned out
   */
  ensureInPlace(): void {
    if (this.#lock.isLost?.() || (this.meta && this.disk.stat(fileIn(this.path, META_FILE)) === undefined))
      throw new DiskError('ENOENT', `${this.path} has lost its ${LOCK_FILE} or its ${META_FILE}`)
  }

  get isOnline(): boolean {
    return this.failure === undefined
  }

  /**
   * True if the file system ignores the case of names. The check looks for the file meta.properties under its
   * upper-case name, so it works only once that file exists.
   */
  get ignoresCase(): boolean {
    return this.disk.exists(fileIn(this.path, META_FILE.toUpperCase()))
  }

  #readBrokerEpoch(marker: string): bigint | undefined {
    return unless(isUndecodable, undefined, () => {
      const epoch = decodeCleanShutdown(readOrDamage(this.disk, marker).toString())
      return epoch >= 0n ? epoch : undefined
    })
  }

  /**
   * Writes meta.properties. To keep startup fast, a new file is not synced here. Call `syncMeta` to make it durable.
   */
  writeMeta(meta: MetaProperties, nowMs: number): void {
    const file = fileIn(this.path, META_FILE)
    const text = encodeMetaProperties(meta, nowMs)
    if (this.disk.exists(file)) this.disk.replaceFile(file, text, { sync: true })
    else writeInPlace(this.disk, file, Buffer.from(text))
    this.meta = meta
  }

  /**
   * Removes the clean shutdown marker and syncs the directory. Without the sync, a power failure could bring the marker
   * back, and the broker would then trust records that were never flushed. Call this only after all startup checks have
   * passed.
   */
  async removeCleanShutdownMarker(): Promise<void> {
    this.disk.remove(fileIn(this.path, CLEAN_SHUTDOWN_FILE))
    await this.disk.syncDirAsync(this.path)
  }

  async syncMeta(): Promise<void> {
    await syncFile(this.disk, fileIn(this.path, META_FILE))
    await this.disk.syncDirAsync(this.path)
  }

  /** Returns the names of all subdirectories. */
  partitionDirs(): string[] {
    return this.disk
      .list(this.path)
      .filter((entry) => entry.isDirectory)
      .map((entry) => entry.name)
  }

  /**
   * Rewrites a checkpoint file if its content has changed, and syncs the file and its directory. Writes run one at a
   * time. If a write of the same file is already queued, this call just waits for that write. No update is lost,
   * because `entries` is not called until the write starts.
   */
  writeCheckpoint(checkpoint: Checkpoint, entries: () => readonly CheckpointEntry[]): Promise<void> {
    const waiting = this.#waiting.get(checkpoint)
    if (waiting !== undefined) return waiting
    const write = async () => {
      this.#waiting.delete(checkpoint)
      if (!this.#isReleased) await this.#replaceCheckpoint(checkpoint, entries())
    }
    this.#writing = this.#writing.then(write, write)
    this.#waiting.set(checkpoint, this.#writing)
    return this.#writing
  }

  async #replaceCheckpoint(checkpoint: Checkpoint, entries: readonly CheckpointEntry[]): Promise<void> {
    if (areSame(this.#written.get(checkpoint), entries) || !this.isOnline) return
    const text = encodeOffsetCheckpoint(withChecksum(entries))
    const file = fileIn(this.path, CHECKPOINTS[checkpoint])
    const write = { checkpoint, offsets: offsetsOf(entries) }
    const isWanted = () => this.#inFlight === write
    this.#inFlight = write
    await replaceFileAsync(this.disk, () => file, text, isWanted)
    await this.disk.syncDirAsync(this.path)
    if (!isWanted()) return
    this.#inFlight = undefined
    this.#written.set(checkpoint, entries)
    this.stored.set(checkpoint, write.offsets)
  }

  /**
   * Like `writeCheckpoint`, but synchronous. If an earlier write of this checkpoint is still in progress, that write is
   * discarded.
   */
  writeCheckpointNow(checkpoint: Checkpoint, entries: readonly CheckpointEntry[]): void {
    const text = encodeOffsetCheckpoint(withChecksum(entries))
    this.disk.replaceFile(fileIn(this.path, CHECKPOINTS[checkpoint]), text, { sync: true })
    if (this.#inFlight?.checkpoint === checkpoint) this.#inFlight = undefined
    this.#written.set(checkpoint, entries)
    this.stored.set(checkpoint, offsetsOf(entries))
  }

  /**
   * Returns the partition's offset in the checkpoint file on disk. While the file is being replaced, a crash could
   * leave either the old or the new file, so this returns the higher of their two offsets, or -1 without an entry.
   */
  highestStored(checkpoint: Checkpoint, partition: TopicPartition): number {
    const name = partitionDirName(partition)
    const inFlight = this.#inFlight?.checkpoint === checkpoint ? this.#inFlight.offsets.get(name) : undefined
    return Math.max(this.stored.get(checkpoint)?.get(name) ?? -1, inFlight ?? -1)
  }

  /** Writes the clean shutdown marker. Nothing may be written in the directory afterwards. */
  writeCleanShutdownMarker(brokerEpoch: bigint): void {
    this.disk.replaceFile(fileIn(this.path, CLEAN_SHUTDOWN_FILE), encodeCleanShutdown(brokerEpoch), { sync: true })
  }

  release(): void {
    this.#isReleased = true
    try {
      this.#lock.release()
    } catch (error) {
      const reason = asDiskError(error).message
      this.logger.warn('cannot release the lock of a log directory', { dir: this.path, reason })
    }
  }
}

const areSame = (written: readonly CheckpointEntry[] | undefined, entries: readonly CheckpointEntry[]): boolean =>
  written?.length === entries.length &&
  written.every((one, at) => {
    const other = entries[at]!
    return one.offset === other.offset && one.partition === other.partition && one.topic === other.topic
  })

const offsetsOf = (entries: readonly CheckpointEntry[]): Map<string, number> =>
  new Map(entries.map((entry) => [partitionDirName(entry), entry.offset]))
