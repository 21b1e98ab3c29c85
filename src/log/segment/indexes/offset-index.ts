import { assert } from '../../../base/assert.ts'
import { countWhile } from '../../../base/count-while.ts'
import type { Disk } from '../../../base/disk.ts'
import { IndexFile } from './index-file.ts'

export const OFFSET_ENTRY_BYTES = 8
/**
 * The largest allowed difference between an offset and its segment's base offset. Index entries store that difference
 * in 31 bits.
 */
export const MAX_RELATIVE_OFFSET = 2 ** 31 - 1
/** Index entries store positions in 31 bits. Apache Kafka does not start on a larger segment. */
export const MAX_SEGMENT_BYTES = 2 ** 31 - 1

/**
 * An entry of the offset index. It maps the last offset of a batch to the position in the segment file where that batch
 * begins.
 */
export interface OffsetPosition {
  offset: number
  position: number
}

/**
 * The sparse `.index` file of a segment, which maps offsets to file positions. Each entry is an int32 offset relative
 * to the base offset, and an int32 position. Both increase from entry to entry.
 */
export class OffsetIndex extends IndexFile {
  constructor(disk: Disk, path: string, baseOffset: number, fresh: boolean) {
    super(disk, path, baseOffset, OFFSET_ENTRY_BYTES, fresh)
  }

  isFull(maxBytes: number): boolean {
    return (this.count + 1) * OFFSET_ENTRY_BYTES > maxBytes
  }

  /** The position of the last entry's batch, or 0. */
  get lastPosition(): number {
    const { count } = this
    return count === 0 ? 0 : this.#positionOf(count - 1)
  }

  append(offset: number, position: number): void {
    const last = this.last()
    assert(this.count === 0 || offset > last.offset, () => `${this.path}: offset ${offset} is not above ${last.offset}`)
    const at = this.grow()
    this.bytes.writeInt32BE((offset - this.baseOffset) | 0, at)
    this.bytes.writeInt32BE(position | 0, at + 4)
  }

  entry(entry: number): OffsetPosition {
    return { offset: this.#offsetOf(entry), position: this.#positionOf(entry) }
  }

  /** Returns the last entry. If the index is empty, returns the offset and position at which the segment starts. */
  last(): OffsetPosition {
    return this.count === 0 ? { offset: this.baseOffset, position: 0 } : this.entry(this.count - 1)
  }

  /** Returns the last entry without loading the whole index. Use this method only for the index of a closed segment. */
  peekLast(): OffsetPosition {
    if (this.isLoaded) return this.last()
    const slot = this.readLastSlot()
    return { offset: this.baseOffset + (slot?.readInt32BE(0) ?? 0), position: slot?.readInt32BE(4) ?? 0 }
  }

  /**
   * Returns the last entry at or below `offset`. If there is none, returns the offset and position at which the segment
   * starts.
   */
  lookup(offset: number): OffsetPosition {
    const found = this.#firstFrom(offset + 1) - 1
    return found < 0 ? { offset: this.baseOffset, position: 0 } : this.entry(found)
  }

  /** Returns the first index entry whose file position is at least `position`, or undefined if there is none. */
  firstAtPosition(position: number): OffsetPosition | undefined {
    const { count } = this
    const found = countWhile(count, (entry) => this.#positionOf(entry) < position)
    return found === count ? undefined : this.entry(found)
  }

  /** Returns the last indexed beginning of a batch that is not above `position`, or 0. */
  lastPositionUpTo(position: number): number {
    const below = countWhile(this.count, (entry) => this.#positionOf(entry) <= position)
    return below === 0 ? 0 : this.entry(below - 1).position
  }

  /** Removes the entries at or above `offset`. */
  truncateTo(offset: number): void {
    this.cut(this.#firstFrom(offset))
  }

  #firstFrom(offset: number): number {
    return countWhile(this.count, (entry) => this.#offsetOf(entry) < offset)
  }

  #offsetOf(entry: number): number {
    return this.baseOffset + this.bytes.readInt32BE(entry * OFFSET_ENTRY_BYTES)
  }

  #positionOf(entry: number): number {
    return this.bytes.readInt32BE(entry * OFFSET_ENTRY_BYTES + 4)
  }

  /**
   * Returns whether a slot holds a real entry, as opposed to the zero padding of a preallocated file. No real entry has
   * position 0, since a segment's first batch is never indexed.
   */
  protected isEntry(entry: number): boolean {
    return this.#positionOf(entry) > 0
  }
}
