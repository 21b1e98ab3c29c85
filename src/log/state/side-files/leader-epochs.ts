import type { EpochEntry } from '../../../../protocol/checkpoint/leader-epoch-checkpoint.ts'
import { assert } from '../../../base/assert.ts'
import { SIDE_FILES } from '../../file-names.ts'
import { type LogHome, SideFile } from '../../files/side-file.ts'

/** A leader epoch and the offset at which it ends. Both fields are -1 if the epoch is unknown. */
export interface EpochEnd {
  epoch: number
  endOffset: number
}

const NO_EPOCH = -1
const UNKNOWN: EpochEnd = { epoch: NO_EPOCH, endOffset: -1 }

/**
 * Tracks the start offset of each leader epoch (KIP-101). After a crash, only the batches above the recovery point are
 * scanned for epochs. So epochs that start below the recovery point must already be saved in `leader-epoch-checkpoint`.
 */
export class LeaderEpochs {
  readonly #file: SideFile<readonly EpochEntry[]>
  /** Epochs and start offsets both increase from entry to entry. */
  #entries: EpochEntry[] = []
  /** True if leader-epoch-checkpoint may differ from the entries in memory. */
  #changed = false
  onChange: (() => void) | undefined

  constructor(home: LogHome) {
    this.#file = new SideFile(home, SIDE_FILES.epochs)
  }

  /**
   * Loads the epochs from the checkpoint file. If the file's content is invalid, this method returns a description of
   * the problem. No epoch is known in that case, and recovery must find the epochs in the log.
   */
  load(names: ReadonlySet<string>): string | undefined {
    this.#entries = [...(this.#file.read(names) ?? [])]
    this.#changed = this.#file.problem !== undefined
    return this.#file.problem
  }

  get entries(): readonly EpochEntry[] {
    return this.#entries
  }

  #replace(entries: EpochEntry[]): void {
    this.#entries = entries
    this.#changed = true
    this.onChange?.()
  }

  get latest(): number {
    return this.#entries.at(-1)?.epoch ?? NO_EPOCH
  }

  /**
   * Records that `epoch` begins at `startOffset`. The entries must ascend by both epoch and offset, so older entries
   * that would break this order are removed. Repeating the latest epoch with a later offset has no effect.
   */
  assign(epoch: number, startOffset: number): void {
    assert(epoch >= 0 && startOffset >= 0, () => `epoch ${epoch} cannot begin at ${startOffset}`)
    const last = this.#entries.at(-1)
    if (last !== undefined && last.epoch === epoch && startOffset >= last.startOffset) return
    const earlier = this.#entries.filter((entry) => entry.epoch < epoch && entry.startOffset < startOffset)
    this.#replace(earlier.concat({ epoch, startOffset }))
  }

  /** Returns false if the cache gives another epoch than that of the stored batch at `offset`. */
  agrees(epoch: number, offset: number): boolean {
    return epoch === NO_EPOCH || (this.epochAt(offset) ?? epoch) === epoch
  }

  /**
   * Makes `epoch` the epoch of the offsets [from, to), and removes the entries that contradict it. A later epoch that was
   * in force at `to` now begins there.
   */
  correct(epoch: number, from: number, to: number): void {
    const before = this.#entries.filter((entry) => entry.startOffset < from && entry.epoch <= epoch)
    const rest = [
      { epoch: this.epochAt(to) ?? NO_EPOCH, startOffset: to },
      ...this.#entries.filter((entry) => entry.startOffset > to),
    ]
    const after = rest.filter((entry) => entry.epoch > epoch)
    const own = before.at(-1)?.epoch === epoch ? [] : [{ epoch, startOffset: from }]
    this.#replace([...before, ...own, ...after])
  }

  /** Removes the epochs that begin at or above `endOffset`. */
  truncateEnd(endOffset: number): void {
    if ((this.#entries.at(-1)?.startOffset ?? -1) < endOffset) return
    this.#replace(this.#entries.filter((entry) => entry.startOffset < endOffset))
  }

  /**
   * Removes the epochs before the new log start offset. If the offset falls inside an epoch, that epoch is shortened to
   * begin there.
   */
  truncateStart(startOffset: number): void {
    const inForce = this.#entries.findLastIndex((entry) => entry.startOffset <= startOffset)
    const first = this.#entries[inForce]
    if (first === undefined || (inForce === 0 && first.startOffset === startOffset)) return
    this.#replace([{ epoch: first.epoch, startOffset }, ...this.#entries.slice(inForce + 1)])
  }

  clear(): void {
    if (this.#entries.length === 0) return
    this.#replace([])
  }

  /**
   * Returns where a leader epoch ends, for OffsetForLeaderEpoch. For example, if epoch 3 starts at offset 10 and epoch
   * 5 at offset 20:
   * - 5 gives epoch 5 and the log end offset
   * - 3 and 4 give epoch 3 and offset 20
   * - 2 gives epoch 2 and offset 10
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

  /** Returns whether the checkpoint file is out of date for the leader epochs that begin below `endOffset`. */
  isUnsaved(endOffset: number): boolean {
    return this.#unsavedBelow(endOffset) !== undefined
  }

  /**
   * Writes the epochs that begin below `endOffset` to the checkpoint file, unless the file already has exactly these
   * epochs. Call this before the recovery point advances to `endOffset`.
   *
   * @returns true if the file was replaced, in which case the caller must sync the directory
   */
  async save(endOffset: number): Promise<boolean> {
    const entries = this.#unsavedBelow(endOffset)
    return entries !== undefined && this.#file.save(entries)
  }

  /**
   * Writes and syncs leader-epoch-checkpoint synchronously, superseding any asynchronous write in progress. Call it
   * when the log is truncated below the recovery point.
   */
  saveNow(endOffset: number): void {
    const entries = this.#below(endOffset)
    this.#changed ||= entries.length < this.#entries.length
    this.#file.saveNow(entries.length > 0 || this.#file.exists ? entries : undefined)
  }

  /** Makes the next `save` leave out the epochs above a recovery point that has been lowered. */
  expectCut(): void {
    this.#changed = true
  }

  /** Writes the file without a sync, unless it has older content that a power failure could destroy. */
  saveIfFirst(endOffset: number): void {
    const entries = this.#unsavedBelow(endOffset)
    if (entries !== undefined) this.#file.saveIfFirst(entries)
  }

  #below(endOffset: number): EpochEntry[] {
    return this.#entries.filter(({ startOffset }) => startOffset < endOffset)
  }

  /** Returns the entries to write to leader-epoch-checkpoint, or undefined if that file is already up to date. */
  #unsavedBelow(endOffset: number): EpochEntry[] | undefined {
    if (!this.#changed) return undefined
    const entries = this.#below(endOffset)
    if (this.#file.exists ? !this.#file.has(entries) : entries.length > 0) return entries
    // The checkpoint file already has all epochs that start below `endOffset`. If there are newer epochs, keep the
    // dirty flag set, so that a later call saves them.
    this.#changed = entries.length < this.#entries.length
    return undefined
  }
}
