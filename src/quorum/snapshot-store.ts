import type { ControlRecord } from '../../protocol/control/index.ts'
import { DecodeError, ErrorCode, ProtocolError } from '../../protocol/errors.ts'
import { ControlType } from '../../protocol/records/control.ts'
import { assert } from '../base/assert.ts'
import type { Offset } from '../base/brand.ts'
import type { Disk, DiskFile } from '../base/disk.ts'
import { fileIn } from '../base/file-in.ts'
import type { Random } from '../base/random.ts'
import type { SnapshotId, SnapshotRead, SnapshotStep } from '../raft/types.ts'
import { decodeBatches, decodeControls, type MetadataBatch } from './batches.ts'
import { QuorumError } from './quorum-error.ts'
import { listSnapshots, partialName, snapshotName } from './snapshot.ts'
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
    return this.has(id) ? this.#disk.stat(this.#path(id))?.size : undefined
  }

  read({ id, position, length }: SnapshotRead): Buffer {
    const bytes = Buffer.alloc(length)
    const file = this.#disk.open(this.#path(id))
    try {
      return bytes.subarray(0, file.read(position, bytes))
    } finally {
      file.close()
    }
  }

  /**
   * Returns the decoded batches of a snapshot. A damaged file causes a DecodeError, or a ProtocolError with
   * CORRUPT_MESSAGE.
   */
  batches(id: SnapshotId): Generator<MetadataBatch, void, undefined> {
    return decodeBatches(this.#disk.readFile(this.#path(id)))
  }

  /**
   * Throws a QuorumError if the snapshot is damaged. If the node loaded a damaged snapshot, it would treat the metadata
   * in the missing records as deleted. Apache Kafka also refuses to start with a damaged snapshot.
   */
  ensureWhole(id: SnapshotId): void {
    try {
      checkWhole(this.batches(id))
    } catch (error) {
      if (!(error instanceof ProtocolError || error instanceof DecodeError)) throw error
      throw new QuorumError(`the metadata snapshot ${this.#path(id)} is damaged: ${error.message}`, { cause: error })
    }
  }

  /** Returns the control records at the start of a snapshot: header, kraft.version and voters. */
  controls(id: SnapshotId): readonly ControlRecord[] {
    const head = this.read({ id, position: 0, length: Math.min(this.sizeOf(id) ?? 0, MAX_HEAD_BYTES) })
    const [first] = decodeControls(head)
    return first?.records ?? []
  }

  /** Returns the time of the last record in the snapshot, in ms. */
  timestampOf(id: SnapshotId): number {
    const [header] = this.controls(id)
    return header?.type === ControlType.SNAPSHOT_HEADER ? header.value.lastContainedLogTimestamp : 0
  }

  /**
   * Carries out one step of downloading a snapshot from the leader: 'begin', 'write', 'drop' or 'install'. The step
   * 'install' checks the file and puts it in place.
   *
   * @throws ProtocolError CORRUPT_MESSAGE if the snapshot is damaged. The downloaded file is then removed.
   * @throws DecodeError if the snapshot has a record that this release cannot read
   */
  take(step: SnapshotStep): void {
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
      this.#install(download)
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

  /** Removes snapshots that end below `offset`. */
  removeBelow(offset: Offset): void {
    this.#ids = this.#ids.filter((id) => {
      if (id.offset >= offset) return true
      this.#disk.remove(this.#path(id))
      return false
    })
  }

  #path(id: SnapshotId): string {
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

  #install(partial: Partial): void {
    try {
      const bytes = this.#disk.readFile(partial.path)
      ensureSupported(bytes)
      checkWhole(decodeBatches(bytes))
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
    this.#disk.rename(from, this.#path(id))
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

/**
 * Verifies that a snapshot is intact. The snapshot must begin with a header record and end with a footer record, and
 * every batch must have a valid checksum.
 */
function checkWhole(batches: Iterable<MetadataBatch>): void {
  let first: MetadataBatch | undefined
  let last: MetadataBatch | undefined
  for (const batch of batches) {
    first ??= batch
    last = batch
  }
  const begins = first?.control === true && first.records[0]?.type === ControlType.SNAPSHOT_HEADER
  const ends = last?.control === true && last.records.at(-1)?.type === ControlType.SNAPSHOT_FOOTER
  if (!begins || !ends) throw new ProtocolError(ErrorCode.CORRUPT_MESSAGE, 'a snapshot without header or footer')
}
