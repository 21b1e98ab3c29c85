import type { EpochEntry } from '../../../protocol/checkpoint/leader-epoch-checkpoint.ts'
import { decodeTruncations, encodeTruncations, type TruncatedRange } from '../../../protocol/checkpoint/truncations.ts'
import { DecodeError } from '../../../protocol/errors.ts'
import type { BatchView } from '../../../protocol/records/batch.ts'
import { type Disk, isDiskFull } from '../../base/disk.ts'
import { fileIn } from '../../base/file-in.ts'
import { replaceFileAsync } from '../../base/replace-file.ts'
import { TRUNCATION_FILE } from '../file-names.ts'
import { epochIn } from '../leader-epochs.ts'
import type { LogState } from '../log-state.ts'
import { readOrDamage } from './bad-blocks.ts'

const MAX_RANGES = 100

/**
 * Remembers the batches that a log has cut off. If a disk loses the writes that replaced them, they are back with valid
 * checksums. The list of leader epochs contradicts them then, but it may be damaged itself, so both files must agree.
 */
export class TruncatedBatches {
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

  /** Returns whether another batch has taken the place of this one. `epochs` may lack entries from `completeTo` on. */
  wasReplaced(batch: BatchView, epochs: readonly EpochEntry[], completeTo = Number.POSITIVE_INFINITY): boolean {
    if (this.#ranges.length === 0) return false
    const { partitionLeaderEpoch: stored, baseOffset: offset } = batch
    if (!this.#ranges.some(({ epoch, from, to }) => epoch === stored && from <= offset && offset < to)) return false
    return (epochIn(epochs, offset) ?? stored) !== stored && (offset < completeTo || epochs.at(-1)!.epoch > stored)
  }

  /** Notes that a log of these epochs loses the offsets [start, end). A change of leader does not wait for the sync. */
  add(epochs: readonly EpochEntry[], start: number, end: number): void {
    const added = epochs
      .map(({ epoch, startOffset }, index) => {
        const to = Math.min(epochs[index + 1]?.startOffset ?? end, end)
        return { epoch, from: Math.max(startOffset, start), to }
      })
      .filter(({ from, to }) => from < to)
    if (added.length === 0) return
    this.#ranges = [...this.#ranges, ...added].slice(-MAX_RANGES)
    this.#isUnsynced = true
    try {
      this.#disk.replaceFile(this.#path, encodeTruncations(this.#ranges))
    } catch (error) {
      if (!isDiskFull(error)) throw error
    }
  }

  /**
   * Forgets the batches that were fetched again or lie below the local log, and syncs the rest.
   * @returns true if the caller must sync the directory
   */
  async save(log: LogState): Promise<boolean> {
    const ranges = this.#ranges.map((range) => stillMissing(range, log)).filter(({ from, to }) => from < to)
    const text = encodeTruncations(ranges)
    if (!this.#isUnsynced && text === encodeTruncations(this.#ranges)) return false
    this.#ranges = ranges
    this.#isUnsynced = false
    const isWanted = () => this.#ranges === ranges && !log.isClosed
    try {
      if (ranges.length === 0) this.#disk.remove(this.#path)
      else await replaceFileAsync(this.#disk, () => this.#path, text, isWanted)
    } catch (error) {
      if (!isDiskFull(error)) throw error
      this.#isUnsynced = true
    }
    return true
  }
}

function stillMissing({ epoch, from, to }: TruncatedRange, log: LogState): TruncatedRange {
  const present = log.epochs.endOffsetFor(epoch, log.logEndOffset)
  const hasEpoch = log.epochs.entries.some((entry) => entry.epoch === epoch)
  return { epoch, from: Math.max(from, log.localLogStartOffset, hasEpoch ? present.endOffset : 0), to }
}
