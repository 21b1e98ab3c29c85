/** Where a value lies in a `ValueSpace`. A new one has -1 as its `index`, and no room. */
export interface Placed {
  start: number
  length: number
  /** The bytes that are reserved for the value. */
  room: number
  index: number
}

/** Unused bytes are dropped when they exceed this part of the used ones, and the least size. */
const WASTE = { part: 1 / 4, leastBytes: 64 * 1024 }

/** A value that has grown may grow again. Without spare room it would keep moving. */
const roomFor = (length: number): number => length + (length >> 3)

/**
 * Holds values that are overwritten again and again. A buffer for each would outlive the young generation. The one buffer
 * here grows and is compacted in place, so its bytes never exist twice.
 */
export class ValueSpace {
  readonly #buffer: ArrayBuffer
  readonly #bytes: Uint8Array
  /** In the order of their places. */
  readonly #placed: (Placed | undefined)[] = []
  #usedBytes = 0
  #liveBytes = 0

  /** @param maxBytes the most that all values may have together */
  constructor(maxBytes: number) {
    this.#buffer = new ArrayBuffer(0, { maxByteLength: 3 * maxBytes + 2 * WASTE.leastBytes })
    this.#bytes = new Uint8Array(this.#buffer)
  }

  get usedBytes(): number {
    return this.#usedBytes
  }

  get({ start, length }: Placed): Buffer {
    return Buffer.from(this.#bytes.subarray(start, start + length))
  }

  set(place: Placed, value: Uint8Array): void {
    if (value.length > place.room) {
      const room = place.index < 0 ? value.length : roomFor(value.length)
      this.delete(place)
      this.#append(place, room)
    }
    this.#liveBytes += value.length - place.length
    place.length = value.length
    if (value.length > 0) this.#bytes.set(value, place.start)
  }

  delete(place: Placed): void {
    if (place.index >= 0) this.#placed[place.index] = undefined
    this.#liveBytes -= place.length
    place.length = 0
  }

  #append(place: Placed, room: number): void {
    if (this.#usedBytes > (1 + WASTE.part) * this.#liveBytes + WASTE.leastBytes) this.#compact()
    place.start = this.#usedBytes
    place.room = room
    place.index = this.#placed.push(place) - 1
    this.#usedBytes += room
    // The system gives memory only to the pages that are written.
    if (this.#usedBytes > this.#buffer.byteLength)
      this.#buffer.resize(Math.min(2 * this.#usedBytes, this.#buffer.maxByteLength))
  }

  #compact(): void {
    let count = 0
    this.#usedBytes = 0
    for (const place of this.#placed) {
      if (place === undefined) continue
      const { start, length } = place
      if (start > this.#usedBytes) this.#bytes.copyWithin(this.#usedBytes, start, start + length)
      place.start = this.#usedBytes
      place.room = Math.min(place.room, roomFor(length))
      place.index = count
      this.#placed[count++] = place
      this.#usedBytes += place.room
    }
    this.#placed.length = count
  }
}
