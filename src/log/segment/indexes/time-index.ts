import { readInt64, writeInt64 } from '../../../../protocol/records/integers.ts'
import { assert } from '../../../base/assert.ts'
import { countWhile } from '../../../base/count-while.ts'
import type { Disk } from '../../../base/disk.ts'
import { grownCapacity, IndexFile } from './index-file.ts'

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
  #timestamps = new Float64Array(0)
  #offsets = new Int32Array(0)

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
    const entry = this.grow()
    this.#timestamps[entry] = timestamp
    this.#offsets[entry] = offset - this.baseOffset
  }

  entry(entry: number): TimestampOffset {
    return { timestamp: this.#timestamps[entry]!, offset: this.baseOffset + this.#offsets[entry]! }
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
    const found = countWhile(this.count, (entry) => this.#timestamps[entry]! <= timestamp) - 1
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
    const relative = offset - this.baseOffset
    return countWhile(this.count, (entry) => this.#offsets[entry]! < relative)
  }

  protected free(): void {
    this.#timestamps = new Float64Array(0)
    this.#offsets = new Int32Array(0)
  }

  protected reserve(count: number): void {
    if (count <= this.#offsets.length) return
    const capacity = grownCapacity(this.#offsets.length, count)
    const [timestamps, offsets] = [new Float64Array(capacity), new Int32Array(capacity)]
    timestamps.set(this.#timestamps)
    offsets.set(this.#offsets)
    this.#timestamps = timestamps
    this.#offsets = offsets
  }

  protected encode(entry: number, into: Buffer, at: number): void {
    writeInt64(into, this.#timestamps[entry]!, at)
    into.writeInt32BE(this.#offsets[entry]!, at + 8)
  }

  protected decode(entry: number, from: Buffer, at: number): void {
    this.#timestamps[entry] = readInt64(from, at)
    this.#offsets[entry] = from.readInt32BE(at + 8)
  }

  /**
   * Returns whether a slot holds a real entry, as opposed to the zero padding of a preallocated file. An entry with
   * timestamp 0 and relative offset 0 also looks like padding, but losing it is harmless.
   */
  protected isEntry(entry: number): boolean {
    return this.#timestamps[entry]! > 0 || this.#offsets[entry]! > 0
  }
}
