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

/** A buffer that can grow in place is a mapping of its own, which pays off above this size. It is moved in such pieces. */
const PIECE_BYTES = 64 * 1024
/** Such a buffer reserves this multiple of its first size. The largest size at once would exceed `ulimit -v`. */
const RESERVED_TIMES = 24

/** A value that has grown may grow again. Without spare room it would keep moving. */
const roomFor = (length: number): number => length + (length >> 3)

/**
 * Holds values that are overwritten again and again. A buffer for each would outlive the young generation. The one buffer
 * here is compacted in place, and grows in place or piece by piece, so its bytes never exist twice.
 */
export class ValueSpace {
  readonly #mostBytes: number
  #bytes = new Uint8Array(0)
  /** In the order of their places. */
  readonly #placed: (Placed | undefined)[] = []
  #usedBytes = 0
  #liveBytes = 0

  /** @param maxBytes the most that all values may have together */
  constructor(maxBytes: number) {
    this.#mostBytes = 3 * maxBytes + 2 * WASTE.leastBytes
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
    if (this.#usedBytes + room > this.#bytes.length) this.#grow(this.#usedBytes + room)
    place.start = this.#usedBytes
    place.room = room
    place.index = this.#placed.push(place) - 1
    this.#usedBytes += room
  }

  /** The system gives memory only to the pages that are written, and takes it back from a buffer that shrinks. */
  #grow(bytes: number): void {
    const old = this.#bytes
    if (bytes > old.buffer.maxByteLength) {
      const maxByteLength = Math.min(RESERVED_TIMES * bytes, this.#mostBytes)
      this.#bytes = new Uint8Array(
        bytes > PIECE_BYTES ? new ArrayBuffer(0, { maxByteLength }) : new ArrayBuffer(2 * bytes),
      )
    }
    const { buffer } = this.#bytes
    if (buffer.resizable) buffer.resize(Math.min(2 * bytes, buffer.maxByteLength))
    if (this.#bytes === old) return
    for (let end = this.#usedBytes; end > 0; end -= PIECE_BYTES) {
      const start = Math.max(0, end - PIECE_BYTES)
      this.#bytes.set(old.subarray(start, end), start)
      if (old.buffer.resizable) old.buffer.resize(start)
    }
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
