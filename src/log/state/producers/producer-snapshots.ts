import type { Steps } from '../../../../protocol/steps.ts'
import { countWhile } from '../../../base/count-while.ts'
import { syncFile } from '../../../base/disk.ts'
import type { Logger } from '../../../base/logger.ts'
import { writeInPlace } from '../../../base/replace-file.ts'
import { DELETED_SUFFIX, offsetsOfFiles, SNAPSHOT_SUFFIX, segmentFile } from '../../file-names.ts'
import { readOrDamage } from '../../files/bad-blocks.ts'
import type { LogHome } from '../../files/side-file.ts'
import { EarlierBatchFiles } from './earlier-batch-files.ts'
import { writeInSteps } from './snapshot-io.ts'

/** The most that Node reads at once. */
export const MAX_SNAPSHOT_BYTES = 2 ** 31 - 1

/**
 * Manages the `.snapshot` files of a log. Each file is named after an offset, and holds the producer state as of that
 * offset. Its list of earlier batches is written before it, and removed with it.
 */
export class SnapshotFiles {
  readonly earlierBatches: EarlierBatchFiles
  readonly #home: LogHome
  /** Offsets of all snapshots, ascending. */
  #offsets: number[] = []

  constructor(home: LogHome) {
    this.#home = home
    this.earlierBatches = new EarlierBatchFiles(home)
  }

  /** Finds the snapshots among `names`, which lists all files in the log's directory. */
  load(names: readonly string[]): void {
    this.#offsets = offsetsOfFiles(names, SNAPSHOT_SUFFIX)
    this.earlierBatches.load(names, (offset) => this.#has(offset))
  }

  get offsets(): readonly number[] {
    return this.#offsets
  }

  /** Returns the largest snapshot offset at or below `offset`. */
  latest(offset = Number.POSITIVE_INFINITY): number | undefined {
    return this.#offsets.findLast((known) => known <= offset)
  }

  path(offset: number): string {
    return segmentFile(this.#home.dir, offset, SNAPSHOT_SUFFIX)
  }

  read(offset: number): Buffer {
    return readOrDamage(this.#home.disk, this.path(offset), MAX_SNAPSHOT_BYTES)
  }

  /**
   * Writes a snapshot file without syncing it. If a crash leaves the file incomplete, recovery notices the wrong
   * checksum and falls back to an older snapshot.
   */
  write(offset: number, bytes: Buffer, earlierBatches?: Buffer): void {
    this.earlierBatches.write(offset, earlierBatches)
    writeInPlace(this.#home.disk, this.path(offset), bytes)
    this.#add(offset)
  }

  /**
   * Writes a snapshot file in several steps, so that the caller can yield to the event loop in between. The snapshot is
   * listed in `offsets` only after the last step.
   */
  *writeInSteps(offset: number, bytes: Buffer, earlierBatches: Buffer | undefined): Steps<void> {
    yield* this.earlierBatches.writeInSteps(offset, earlierBatches)
    yield* writeInSteps(this.#home.disk, () => this.path(offset), bytes)
    this.#add(offset)
  }

  /** Removes the partial file that a cancelled snapshot write has left behind. */
  removeIncomplete(offset: number): void {
    if (this.#has(offset)) return
    this.#home.disk.remove(this.path(offset))
    this.earlierBatches.remove(offset)
  }

  #add(offset: number): void {
    if (!this.#has(offset)) this.#offsets.splice(this.#below(offset), 0, offset)
  }

  /** Returns the number of snapshots below `offset`. */
  #below(offset: number): number {
    return countWhile(this.#offsets.length, (i) => this.#offsets[i]! < offset)
  }

  #has(offset: number): boolean {
    return this.#offsets[this.#below(offset)] === offset
  }

  async sync(offset: number): Promise<void> {
    if (!this.#has(offset)) return
    await Promise.all([syncFile(this.#home.disk, this.path(offset)), this.earlierBatches.sync(offset)])
  }

  remove(offset: number): void {
    if (!this.#has(offset)) return
    this.#home.disk.remove(this.path(offset))
    this.#forget(offset)
  }

  #forget(offset: number): void {
    this.#offsets.splice(this.#below(offset), 1)
    this.earlierBatches.remove(offset)
  }

  removeUnreadable(offset: number, { message: reason }: Error, logger: Logger): void {
    logger.warn('removing an unreadable producer snapshot', { file: this.path(offset), reason })
    this.remove(offset)
  }

  /**
   * Renames the producer snapshot of a segment that is being deleted. A later call of `removeMarked` deletes the file.
   */
  markDeleted(offset: number): void {
    if (!this.#has(offset)) return
    const path = this.path(offset)
    if (this.#home.disk.exists(path)) this.#home.disk.rename(path, path + DELETED_SUFFIX)
    this.#forget(offset)
  }

  removeMarked(offset: number): void {
    this.#home.disk.remove(this.path(offset) + DELETED_SUFFIX)
  }

  removeWhere(matches: (offset: number) => boolean): void {
    for (const offset of this.#offsets.filter(matches)) this.remove(offset)
  }

  /**
   * Removes the producer snapshots that are not at the base offset of a segment. One exception: a clean shutdown writes
   * a snapshot at the log end, so the newest snapshot inside the last segment is kept.
   */
  removeStrays(segmentBases: readonly number[]): void {
    const bases = new Set(segmentBases)
    const newest = segmentBases.at(-1)!
    const largest = this.#offsets.at(-1)
    this.removeWhere((offset) => !bases.has(offset) && !(offset === largest && offset > newest))
  }
}
