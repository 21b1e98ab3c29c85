import { dirname } from 'node:path'
import type { EpochEntry } from '../../../protocol/checkpoint/leader-epoch-checkpoint.ts'
import { decodeTruncations, encodeTruncations, type TruncatedRange } from '../../../protocol/checkpoint/truncations.ts'
import { DecodeError } from '../../../protocol/errors.ts'
import type { BatchView } from '../../../protocol/records/batch.ts'
import { type Disk, isDiskFull } from '../../base/disk.ts'
import { fileIn } from '../../base/file-in.ts'
import { replaceFileAsync } from '../../base/replace-file.ts'
import { TRUNCATION_FILE } from '../file-names.ts'
import type { Reading } from '../read/disk-reader.ts'
import type { Segment } from '../segment.ts'
import { readOrDamage } from './bad-blocks.ts'
import { SuspectedDamage } from './suspected-damage.ts'

const MAX_RANGES = 100

/**
 * Remembers the batches that a log has cut off. If a disk loses the writes that replaced them, they are back with valid
 * checksums. The list of leader epochs cannot decide that: it has no checksum, and is rebuilt from the batches.
 */
export class TruncatedBatches {
  /** Asks for a flush. A change of leader does not wait for the sync of the file. */
  onUnsynced: (() => void) | undefined
  readonly #disk: Disk
  #path: string
  #ranges: readonly TruncatedRange[] = []
  #isUnsynced = false

  constructor(disk: Disk, dir: string) {
    this.#disk = disk
    this.#path = fileIn(dir, TRUNCATION_FILE)
  }

  movedTo(dir: string): void {
    this.#path = fileIn(dir, TRUNCATION_FILE)
  }

  load(): void {
    this.#isUnsynced = true
    try {
      this.#ranges = decodeTruncations(readOrDamage(this.#disk, this.#path).toString())
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
    }
  }

  get hasFile(): boolean {
    return this.#isUnsynced || this.#ranges.length > 0
  }

  overlaps(start: number, end: number): boolean {
    return this.#ranges.some(({ from, to }) => from < end && start < to)
  }

  has(batch: BatchView): boolean {
    return this.#ranges.some((range) => range.epoch === batch.partitionLeaderEpoch && holds(range, batch))
  }

  wasReplaced(batch: BatchView): boolean {
    return this.#ranges.some(
      (range) => range.isReplaced && range.epoch === batch.partitionLeaderEpoch && holds(range, batch),
    )
  }

  /**
   * Checks that the file of a segment is not one from before a truncation, whose timestamps would be too old.
   * @throws SuspectedDamage
   */
  *check(segment: Segment, next: Segment | undefined): Reading<void> {
    for (const { from, to, isReplaced } of this.#ranges) {
      if (!isReplaced || to <= segment.baseOffset || (next !== undefined && from >= next.baseOffset)) continue
      const found = yield* segment.locate(Math.max(from, segment.baseOffset))
      if (found !== undefined && this.wasReplaced(found.batch)) throw new SuspectedDamage(segment.path, found.position)
    }
  }

  /** Notes that a log of these epochs loses the offsets [start, end). */
  add(epochs: readonly EpochEntry[], start: number, end: number): void {
    const added = epochs
      .map(({ epoch, startOffset }, index) => {
        const to = Math.min(epochs[index + 1]?.startOffset ?? end, end)
        return { epoch, from: Math.max(startOffset, start), to, isReplaced: false }
      })
      .filter(({ from, to }) => from < to)
    if (added.length === 0) return
    const all = [...this.#ranges, ...added]
    this.#ranges = all.slice(-MAX_RANGES)
    this.#write({ sync: all.length > MAX_RANGES })
  }

  /** Forgets the ranges of a batch that a repair takes from another replica. */
  beforeRepair(batch: BatchView): void {
    if (!this.wasReplaced(batch)) return
    this.#ranges = this.#ranges.filter((range) => range.epoch !== batch.partitionLeaderEpoch || !holds(range, batch))
    this.#write({ sync: true })
  }

  /** Call it before a batch is appended. A later leader may bring replaced batches back, which no crash may forget. */
  beforeAppend(batch: BatchView): void {
    if (this.#ranges.length === 0 || !this.overlaps(batch.baseOffset, batch.nextOffset)) return
    const before = this.#ranges
    const isOwn = ({ epoch }: TruncatedRange) => epoch === batch.partitionLeaderEpoch
    // What followed a replaced batch is replaced with it.
    const replaces = before.some((range) => !range.isReplaced && !isOwn(range) && holds(range, batch))
    const after = before.map((range) => {
      if (isOwn(range)) return holds(range, batch) ? { ...range, from: batch.nextOffset, isReplaced: false } : range
      return range.isReplaced || !replaces || range.to <= batch.baseOffset
        ? range
        : { ...range, from: Math.max(range.from, batch.baseOffset), isReplaced: true }
    })
    const changed = before.filter(({ isReplaced }, index) => isReplaced !== after[index]!.isReplaced)
    this.#ranges = after.filter(({ from, to }) => from < to)
    this.#isUnsynced ||= this.#ranges.length < after.length
    if (changed.length > 0) this.#write({ sync: changed.some(({ isReplaced }) => isReplaced) })
  }

  /** On a full disk the file is removed, since an outdated one could make intact batches count as damage. */
  #write({ sync }: { sync: boolean }): void {
    this.#isUnsynced = true
    if (!sync) this.onUnsynced?.()
    try {
      this.#disk.replaceFile(this.#path, encodeTruncations(this.#ranges), { sync })
    } catch (error) {
      if (!isDiskFull(error)) throw error
      this.#disk.remove(this.#path)
      if (sync) this.#disk.syncDir(dirname(this.#path))
    }
  }

  /**
   * Forgets the batches that were fetched again or lie below the local log, and syncs the rest.
   * @returns true if the caller must sync the directory
   */
  async save(log: { localLogStartOffset: number; logEndOffset: number; isClosed: boolean }): Promise<boolean> {
    const ranges = this.#ranges.filter(
      ({ to, isReplaced }) => to > (isReplaced ? log.localLogStartOffset : log.logEndOffset),
    )
    if (!this.#isUnsynced && ranges.length === this.#ranges.length) return false
    this.#ranges = ranges
    this.#isUnsynced = false
    const isWanted = () => !this.#isUnsynced && !log.isClosed
    try {
      if (ranges.length === 0) this.#disk.remove(this.#path)
      else await replaceFileAsync(this.#disk, () => this.#path, encodeTruncations(ranges), isWanted)
    } catch (error) {
      if (!isDiskFull(error)) throw error
      this.#isUnsynced = true
    }
    return true
  }
}

const holds = ({ from, to }: TruncatedRange, batch: BatchView): boolean =>
  from < batch.nextOffset && batch.baseOffset < to
