import {
  decodeLeaderEpochCheckpoint,
  type EpochEntry,
  encodeLeaderEpochCheckpoint,
} from '../../protocol/checkpoint/leader-epoch-checkpoint.ts'
import { DecodeError } from '../../protocol/errors.ts'
import { assert } from '../base/assert.ts'
import type { Disk } from '../base/disk.ts'
import { replaceFileAsync } from '../base/replace-file.ts'

/** A leader epoch and the offset at which it ends. Both fields are -1 if the epoch is unknown. */
export interface EpochEnd {
  epoch: number
  endOffset: number
}

const NO_EPOCH = -1
const UNKNOWN: EpochEnd = { epoch: NO_EPOCH, endOffset: -1 }

/**
 * Tracks the start offset of each leader epoch (KIP-101). The epochs that begin below the recovery point must be saved
 * in `leader-epoch-checkpoint`. After a crash, later epochs are recovered from the log's batches.
 */
export class LeaderEpochs {
  readonly #disk: Disk
  #path: string
  /** Epochs and start offsets both increase from entry to entry. */
  #entries: EpochEntry[] = []
  /** The text that leader-epoch-checkpoint currently holds. */
  #saved = ''
  /** True if leader-epoch-checkpoint may differ from the entries in memory. */
  #changed = false
  /**
   * Counts the writes of the checkpoint file that have begun. An asynchronous write checks this counter to detect
   * whether a later write has begun. If so, the earlier write must not replace the file.
   */
  #writes = 0

  constructor(disk: Disk, path: string) {
    this.#disk = disk
    this.#path = path
  }

  /**
   * Loads the epochs from the checkpoint file. If the file's content is invalid, this method returns a description of
   * the problem. No epoch is known in that case, and recovery must find the epochs in the log.
   */
  load(): string | undefined {
    this.#saved = this.#disk.exists(this.#path) ? this.#disk.readFile(this.#path).toString() : ''
    if (this.#saved === '') return undefined
    try {
      const entries = decodeLeaderEpochCheckpoint(this.#saved)
      if (!entries.every((entry, i) => i === 0 || isBehind(entry, entries[i - 1]!)))
        throw new DecodeError('leader epoch checkpoint: epochs are out of order')
      this.#entries = entries
      return undefined
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      this.#changed = true
      return error.message
    }
  }

  movedTo(path: string): void {
    this.#path = path
  }

  get entries(): readonly EpochEntry[] {
    return this.#entries
  }

  get latest(): number {
    return this.#entries.at(-1)?.epoch ?? NO_EPOCH
  }

  /**
   * Records that `epoch` begins at `startOffset`, unless it is the latest epoch and has already begun there or earlier.
   * Epochs and start offsets must both ascend, so entries with the same or a higher epoch or start offset are removed.
   */
  assign(epoch: number, startOffset: number): void {
    assert(epoch >= 0 && startOffset >= 0, () => `epoch ${epoch} cannot begin at ${startOffset}`)
    const last = this.#entries.at(-1)
    if (last !== undefined && last.epoch === epoch && startOffset >= last.startOffset) return
    this.#entries = this.#entries.filter((entry) => entry.epoch < epoch && entry.startOffset < startOffset)
    this.#entries.push({ epoch, startOffset })
    this.#changed = true
  }

  /** Removes the epochs that begin at or above `endOffset`. */
  truncateEnd(endOffset: number): void {
    if ((this.#entries.at(-1)?.startOffset ?? -1) < endOffset) return
    this.#entries = this.#entries.filter((entry) => entry.startOffset < endOffset)
    this.#changed = true
  }

  /** Removes the epochs before the new log start offset. The epoch that contains that offset now begins there. */
  truncateStart(startOffset: number): void {
    const behind = this.#entries.findIndex((entry) => entry.startOffset > startOffset)
    const inForce = (behind < 0 ? this.#entries.length : behind) - 1
    const first = this.#entries[inForce]
    if (first === undefined || (inForce === 0 && first.startOffset === startOffset)) return
    this.#entries = [{ epoch: first.epoch, startOffset }, ...this.#entries.slice(inForce + 1)]
    this.#changed = true
  }

  clear(): void {
    if (this.#entries.length === 0) return
    this.#entries = []
    this.#changed = true
  }

  /**
   * Returns the end offset of a leader epoch, for an OffsetForLeaderEpoch response. The latest epoch ends at the log
   * end. An earlier epoch ends where the next known epoch begins, and the result then names the largest known epoch
   * that is not above the requested epoch. An epoch below all known epochs ends where the first known epoch begins.
   */
  endOffsetFor(epoch: number, logEndOffset: number): EpochEnd {
    const entries = this.#entries
    const last = entries.at(-1)
    if (last === undefined || epoch < 0 || epoch > last.epoch) return UNKNOWN
    if (epoch === last.epoch) return { epoch, endOffset: logEndOffset }
    const next = entries.findIndex((entry) => entry.epoch > epoch)
    const floor = entries[next - 1]
    return { epoch: floor?.epoch ?? epoch, endOffset: entries[next]!.startOffset }
  }

  /** Returns the epoch in force at `offset`. */
  epochAt(offset: number): number | undefined {
    return this.#entries.findLast((entry) => entry.startOffset <= offset)?.epoch
  }

  /** Returns the largest epoch below `epoch`. */
  previous(epoch: number): number | undefined {
    return this.#entries.findLast((entry) => entry.epoch < epoch)?.epoch
  }

  /** Returns whether the checkpoint file is out of date for the leader epochs that begin below `endOffset`. */
  isUnsaved(endOffset: number): boolean {
    return this.#textBelow(endOffset) !== undefined
  }

  /**
   * Writes the epochs that begin below `endOffset` to the checkpoint file, unless the file already has exactly these
   * epochs. Call this before the recovery point advances to `endOffset`.
   *
   * @returns true if the file was replaced, in which case the caller must sync the directory
   */
  async save(endOffset: number): Promise<boolean> {
    const text = this.#textBelow(endOffset)
    if (text === undefined) return false
    const write = ++this.#writes
    const replaces = () => {
      if (this.#writes !== write) return false
      this.#saved = text
      return true
    }
    await replaceFileAsync(this.#disk, () => this.#path, text, replaces)
    return true
  }

  /**
   * Writes leader-epoch-checkpoint like `save`, but blocks until the file is synced to disk. If a `save` is in
   * progress, its write is discarded. Call this when the log is truncated below the recovery point.
   */
  saveNow(endOffset: number): void {
    this.#writes++
    const text = this.#textBelow(endOffset)
    if (text === undefined) return
    this.#disk.replaceFile(this.#path, text, { sync: true })
    this.#saved = text
  }

  /** Returns the text to write to leader-epoch-checkpoint, or undefined if that file is already up to date. */
  #textBelow(endOffset: number): string | undefined {
    if (!this.#changed) return undefined
    const entries = this.#entries.filter(({ startOffset }) => startOffset < endOffset)
    const text = entries.length === 0 ? '' : encodeLeaderEpochCheckpoint(entries)
    if (text !== this.#saved) return text
    // leader-epoch-checkpoint is up to date for the epochs that begin below `endOffset`. If there are later epochs in
    // memory, keep `#changed` set, so that a call with a higher `endOffset` still saves them.
    this.#changed = entries.length < this.#entries.length
    return undefined
  }
}

const isBehind = (entry: EpochEntry, previous: EpochEntry): boolean =>
  entry.epoch > previous.epoch && entry.startOffset > previous.startOffset
