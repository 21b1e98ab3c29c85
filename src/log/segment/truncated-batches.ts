import type { EpochEntry } from '../../../protocol/checkpoint/leader-epoch-checkpoint.ts'
import type { TruncatedRange } from '../../../protocol/checkpoint/truncations.ts'
import type { BatchView } from '../../../protocol/records/batch.ts'
import { SIDE_FILES } from '../file-names.ts'
import type { Reading } from '../files/disk-reader.ts'
import { type LogHome, SideFile } from '../files/side-file.ts'
import type { Segment } from './segment.ts'
import { SuspectedDamage } from './suspected-damage.ts'

const MAX_RANGES = 100

/**
 * Remembers the batches that a log has cut off. If a disk loses the writes that replaced them, they are back with valid
 * checksums. The list of leader epochs cannot decide that: it has no checksum, and is rebuilt from the batches.
 */
export class TruncatedBatches {
  /** Asks for a flush. A change of leader does not wait for the sync of the file. */
  onUnsynced: (() => void) | undefined
  readonly #file: SideFile<readonly TruncatedRange[]>
  #ranges: readonly TruncatedRange[] = []

  constructor(home: LogHome) {
    this.#file = new SideFile(home, SIDE_FILES.truncations)
  }

  /** Another program may have fetched the listed batches again, so its start leaves the list without meaning. */
  load(names: ReadonlySet<string>, { isOutdated }: { isOutdated: boolean }): void {
    const ranges = this.#file.read(names) ?? []
    if (!isOutdated) this.#ranges = ranges
  }

  removeFile(): void {
    this.#file.saveNow(undefined)
  }

  get hasFile(): boolean {
    return this.#file.exists || this.#ranges.length > 0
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
  beforeAppend(batch: BatchView, logEndOffset: number): void {
    if (this.#ranges.length === 0 || !this.#ranges.some((range) => holds(range, batch))) return
    const before = this.#ranges
    const isOwn = ({ epoch }: TruncatedRange) => epoch === batch.partitionLeaderEpoch
    // What followed a replaced batch is replaced with it, and so is what lay in a gap before this batch.
    const replaces = before.some((range) => !range.isReplaced && !isOwn(range) && holds(range, batch))
    const after = before.map((range) => {
      if (isOwn(range)) return holds(range, batch) ? { ...range, from: batch.nextOffset, isReplaced: false } : range
      return range.isReplaced || !replaces || range.to <= batch.baseOffset
        ? range
        : { ...range, from: Math.max(range.from, logEndOffset), isReplaced: true }
    })
    const changed = before.filter(({ isReplaced }, index) => isReplaced !== after[index]!.isReplaced)
    this.#ranges = after.filter(({ from, to }) => from < to)
    if (changed.length > 0) this.#write({ sync: changed.some(({ isReplaced }) => isReplaced) })
  }

  /** Syncs the file without waiting for a flush. */
  syncNow(): void {
    if (this.#ranges.length > 0) this.#write({ sync: true })
  }

  #write({ sync }: { sync: boolean }): void {
    if (!sync) this.onUnsynced?.()
    this.#file.saveNow(this.#ranges, { sync })
  }

  /**
   * Forgets the batches that were fetched again or lie below the local log, and syncs the rest.
   * @returns true if the caller must sync the directory
   */
  save(log: { localLogStartOffset: number; logEndOffset: number }): Promise<boolean> {
    this.#ranges = this.#ranges.filter(
      ({ to, isReplaced }) => to > (isReplaced ? log.localLogStartOffset : log.logEndOffset),
    )
    return this.#file.save(this.#ranges.length > 0 ? this.#ranges : undefined)
  }
}

const holds = ({ from, to }: TruncatedRange, batch: BatchView): boolean =>
  from < batch.nextOffset && batch.baseOffset < to
