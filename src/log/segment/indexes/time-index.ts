import { readInt64, writeInt64 } from '../../../../protocol/records/integers.ts'
import { assert } from '../../../base/assert.ts'
import { countWhile } from '../../../base/count-while.ts'
import type { Disk } from '../../../base/disk.ts'
import { IndexFile } from './index-file.ts'

export const TIME_ENTRY_BYTES = 12

/** Apache Kafka and earlier releases leave the time index empty if `segment.index.bytes` has no room for one entry. */
export const hasRoomForLastTime = (maxBytes: number): boolean => maxBytes >= TIME_ENTRY_BYTES

/**
 * A time index entry. `timestamp` is the largest timestamp in the segment so far. `offset` is the last offset of the
 * batch in which that timestamp first appeared.
 */
export interface TimestampOffset {
  timestamp: number
  offset: number
}

/**
 * The sparse `.timeindex` file of a segment, which maps timestamps to offsets. Each entry is an int64 timestamp, and an
 * int32 offset relative to the base offset. Both increase from entry to entry.
 */
export class TimeIndex extends IndexFile {
  constructor(disk: Disk, path: string, baseOffset: number, fresh: boolean) {
    super(disk, path, baseOffset, TIME_ENTRY_BYTES, fresh)
  }

  /** Whether the index is full. One slot stays reserved for the entry that is added when the segment is closed. */
  isFull(maxBytes: number): boolean {
    return (this.count + 2) * TIME_ENTRY_BYTES > maxBytes
  }

  /**
   * Adds an entry if its timestamp is higher than the last entry's. If the records have no timestamps, the index stays
   * empty.
   */
  maybeAppend({ timestamp, offset }: TimestampOffset): void {
    const last = this.last()
    if (timestamp <= last.timestamp) return
    assert(this.count === 0 || offset >= last.offset, () => `${this.path}: offset ${offset} is below ${last.offset}`)
    const at = this.grow()
    writeInt64(this.bytes, timestamp, at)
    this.bytes.writeInt32BE((offset - this.baseOffset) | 0, at + 8)
  }

  entry(entry: number): TimestampOffset {
    const at = entry * TIME_ENTRY_BYTES
    return { timestamp: readInt64(this.bytes, at), offset: this.baseOffset + this.bytes.readInt32BE(at + 8) }
  }

  /**
   * Returns the last entry. If the index is empty, returns an entry with the timestamp -1 and the segment's base
   * offset.
   */
  last(): TimestampOffset {
    return this.count === 0 ? { timestamp: -1, offset: this.baseOffset } : this.entry(this.count - 1)
  }

  /**
   * Returns the last entry at or below `timestamp`. If there is none, it returns the timestamp -1 with the segment's
   * base offset.
   */
  lookup(timestamp: number): TimestampOffset {
    const found = countWhile(this.count, (entry) => this.entry(entry).timestamp <= timestamp) - 1
    return found < 0 ? { timestamp: -1, offset: this.baseOffset } : this.entry(found)
  }

  /** Returns what `last` would return after `truncateTo(offset)`. */
  lastBelow(offset: number): TimestampOffset {
    const count = this.#countBelow(offset)
    return count === 0 ? { timestamp: -1, offset: this.baseOffset } : this.entry(count - 1)
  }

  /** Removes the entries at or above `offset`. */
  truncateTo(offset: number): void {
    this.cut(this.#countBelow(offset))
  }

  #countBelow(offset: number): number {
    return countWhile(this.count, (entry) => this.entry(entry).offset < offset)
  }

  /**
   * Returns whether a slot holds a real entry, as opposed to the zero padding of a preallocated file. An entry with
   * timestamp 0 and relative offset 0 also looks like padding, but losing it is harmless.
   */
  protected isEntry(entry: number): boolean {
    const { timestamp, offset } = this.entry(entry)
    return timestamp > 0 || offset > this.baseOffset
  }
}
