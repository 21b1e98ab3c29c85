import type { ControlRecord } from '../../protocol/control/index.ts'
import type { MetadataRecord } from '../../protocol/metadata/index.ts'
import { assert } from '../base/assert.ts'
import type { Offset } from '../base/brand.ts'
import type { Disk, DiskFile } from '../base/disk.ts'
import { fileIn } from '../base/file-in.ts'
import type { Random } from '../base/random.ts'
import type { SnapshotId, SnapshotRead, SnapshotStep } from '../raft/types.ts'
import { decodeControls } from './batches.ts'
import { DamagedMetadataError, isDamage, type MetadataDamage, snapshotDamage } from './damage/metadata-damage.ts'
import { decodeSnapshot, lastTimestampIn, listSnapshots, partialName, recordsOf, snapshotName } from './snapshot.ts'
import { ensureSupported } from './supported-levels.ts'

/** The maximum number of bytes to read when looking for a snapshot's first batch, which holds the voters. */
const MAX_HEAD_BYTES = 1024 * 1024

const isFormatting = ({ offset }: SnapshotId): boolean => offset === 0

const sameId = (one: SnapshotId, other: SnapshotId): boolean => one.offset === other.offset && one.epoch === other.epoch

/**
 * A snapshot file that is still being written. If the node stops before the file is complete, the file is removed at
 * the next startup.
 */
interface Partial {
  readonly id: SnapshotId
  readonly path: string
  readonly file: DiskFile
  position: number
}

type Approval = (records: readonly MetadataRecord[]) => void

export interface SnapshotWriter {
  write(bytes: Buffer): void
  /**
   * Syncs the snapshot file to disk. Afterwards, `isWanted` decides whether to keep or discard the snapshot. Resolves
   * with true if it was kept.
   */
  finish(isWanted: () => boolean): Promise<boolean>
  abandon(): void
}

/**
 * Manages the snapshot files of the metadata log. These include the bootstrap snapshot (offset 0, epoch 0), which is
 * written when the storage is formatted and is never sent to other nodes.
 */
export class SnapshotStore {
  readonly #disk: Disk
  readonly #random: Random
  readonly #dir: string
  #ids: SnapshotId[]
  #download: Partial | undefined

  /** Lists the snapshots in `dir`, and removes the files of incomplete snapshots. */
  constructor({ disk, random }: { disk: Disk; random: Random }, dir: string) {
    this.#disk = disk
    this.#random = random
    this.#dir = dir
    this.#ids = listSnapshots(disk, dir)
  }

  /**
   * Reloads the list of snapshots. Call it after the directory has been formatted, because formatting can add a
   * snapshot file.
   */
  refresh(): void {
    this.#ids = listSnapshots(this.#disk, this.#dir)
  }

  /**
   * The ids of the snapshots, oldest first. The list includes the snapshot with offset 0 and epoch 0, if one was
   * written when the directory was formatted.
   */
  get ids(): readonly SnapshotId[] {
    return this.#ids
  }

  get latest(): SnapshotId | undefined {
    return this.#ids.findLast((id) => !isFormatting(id))
  }

  get oldest(): SnapshotId | undefined {
    return this.#ids.find((id) => !isFormatting(id))
  }

  has(id: SnapshotId): boolean {
    return this.#ids.some((known) => sameId(known, id))
  }

  /** Returns the size in bytes; undefined if there is no such snapshot. */
  sizeOf(id: SnapshotId): number | undefined {
    return this.has(id) ? this.#disk.stat(this.pathOf(id))?.size : undefined
  }

  read({ id, position, length }: SnapshotRead): Buffer {
    const bytes = Buffer.alloc(length)
    const file = this.#disk.open(this.pathOf(id))
    try {
      return bytes.subarray(0, file.read(position, bytes))
    } finally {
      file.close()
    }
  }

  /** Returns the metadata records of a snapshot. @throws DamagedMetadataError */
  records(id: SnapshotId): MetadataRecord[] {
    const file = this.pathOf(id)
    try {
      return recordsOf(decodeSnapshot(this.#disk.readFile(file)))
    } catch (error) {
      throw isDamage(error) ? new DamagedMetadataError({ file, reason: error.message }) : error
    }
  }

  /** Reads a whole snapshot, and returns undefined if it is intact. */
  damageOf(id: SnapshotId): MetadataDamage | undefined {
    return snapshotDamage(this.#disk, this.pathOf(id), id)
  }

  /** Returns the control records at the start of a snapshot: header, kraft.version and voters. */
  controls(id: SnapshotId): readonly ControlRecord[] {
    const head = this.read({ id, position: 0, length: Math.min(this.sizeOf(id) ?? 0, MAX_HEAD_BYTES) })
    const [first] = decodeControls(head)
    return first?.records ?? []
  }

  /** Returns the time of the last record in the snapshot, in ms. A damaged snapshot counts as old. */
  timestampOf(id: SnapshotId): number {
    try {
      return lastTimestampIn(this.controls(id))
    } catch (error) {
      if (!isDamage(error)) throw error
      return 0
    }
  }

  /**
   * Carries out one step of downloading a snapshot from the leader: 'begin', 'write', 'drop' or 'install'. The step
   * 'install' checks the file and puts it in place.
   *
   * @param approve is called before the file is put in place, and may refuse it by throwing
   * @throws ProtocolError CORRUPT_MESSAGE if the snapshot is damaged. The downloaded file is then removed.
   * @throws DecodeError if the snapshot has a record that this release cannot read
   */
  take(step: SnapshotStep, approve?: Approval): void {
    if (step.step === 'begin') {
      this.#drop()
      this.#download = this.#begin(step.id)
      return
    }
    if (step.step === 'drop') {
      this.#drop()
      return
    }
    const download = this.#download
    assert(download !== undefined && sameId(download.id, step.id), 'the snapshot is not being downloaded')
    if (step.step === 'write') {
      assert(
        download.position === step.position,
        `the snapshot part starts at ${step.position}, expected ${download.position}`,
      )
      this.#append(download, step.bytes)
    } else {
      this.#download = undefined
      this.#install(download, approve)
    }
  }

  /**
   * Creates a writer for a new snapshot of this node's metadata. The caller writes the snapshot batch by batch, to
   * avoid blocking the event loop.
   */
  create(id: SnapshotId): SnapshotWriter {
    const partial = this.#begin(id)
    return {
      write: (bytes) => this.#append(partial, bytes),
      finish: (isWanted) => this.#finish(partial, isWanted),
      abandon: () => this.#discard(partial),
    }
  }

  /** Writes and syncs a snapshot at once. It replaces a snapshot with the same id. */
  put(id: SnapshotId, batches: Iterable<Buffer>): void {
    const partial = this.#begin(id)
    for (const batch of batches) this.#append(partial, batch)
    this.#install(partial)
  }

  /** Removes snapshots that end below `offset`. */
  removeBelow(offset: Offset): void {
    this.#ids = this.#ids.filter((id) => {
      if (id.offset >= offset) return true
      this.#disk.remove(this.pathOf(id))
      return false
    })
  }

  pathOf(id: SnapshotId): string {
    return fileIn(this.#dir, snapshotName(id))
  }

  #begin(id: SnapshotId): Partial {
    const file = this.#disk.open(fileIn(this.#dir, partialName(id, this.#random)), { create: true })
    return { id, path: file.path, file, position: 0 }
  }

  #append(partial: Partial, bytes: Buffer): void {
    partial.file.write(partial.position, [bytes])
    partial.position += bytes.length
  }

  #install(partial: Partial, approve?: Approval): void {
    try {
      const bytes = this.#disk.readFile(partial.path)
      ensureSupported(bytes)
      const records = recordsOf(decodeSnapshot(bytes))
      approve?.(records)
    } catch (error) {
      this.#discard(partial)
      throw error
    }
    partial.file.sync()
    this.#putInPlace(partial)
    this.#disk.syncDir(this.#dir)
  }

  async #finish(partial: Partial, isWanted: () => boolean): Promise<boolean> {
    await partial.file.syncAsync()
    if (!isWanted()) {
      this.#discard(partial)
      return false
    }
    this.#putInPlace(partial)
    await this.#disk.syncDirAsync(this.#dir)
    return true
  }

  #putInPlace({ id, path: from, file }: Partial): void {
    file.close()
    this.#disk.rename(from, this.pathOf(id))
    this.#ids = [...this.#ids.filter((known) => !sameId(known, id)), id].sort(
      (one, other) => one.offset - other.offset || one.epoch - other.epoch,
    )
  }

  #drop(): void {
    if (this.#download) this.#discard(this.#download)
    this.#download = undefined
  }

  #discard({ path: file, file: handle }: Partial): void {
    handle.close()
    this.#disk.remove(file)
  }
}
