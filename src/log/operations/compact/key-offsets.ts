import type { Slices } from '../../../base/scheduling/slices.ts'
import { freeBuffer } from '../../../base/system/free-buffer.ts'
import { KeyHash } from './key-hash.ts'

/** The memory needed for each key, which is stored as a 128-bit hash plus an offset. */
const BYTES_PER_KEY = 24
const MAX_BITMAP_BYTES = 4 * 1024 * 1024
/** Usual size of a page of memory. */
const PAGE_BYTES = 4096

/**
 * A fixed-size table that maps each record key to its newest offset. As in Apache Kafka, it stores only hashes of the
 * keys. The hashes have 128 bits, so accidental collisions are negligible. The hash function uses a secret, so clients
 * cannot craft collisions.
 */
export class KeyOffsets {
  readonly #slots: number
  readonly #maxKeys: number
  readonly #hashes: Int32Array
  /** For each slot, the key's newest offset plus 1. A free slot holds 0, and a marked key is negated. */
  readonly #offsets: Float64Array
  readonly #hash: KeyHash
  /** A bit for each offset from `#firstOffset` on, which is set if its record is the newest for its key. */
  readonly #newest: Uint8Array
  /** The offsets that have a bit. None has once `set` has met offsets out of order, which a plain batch may have. */
  #bits: number
  #firstOffset = -1
  #lastOffset = -1
  #count = 0

  /**
   * Creates an empty hash table that maps record keys to offsets. The key hashes and offsets take at most `maxBytes` of
   * memory.
   * @param records the maximum number of keys that will be added; a small number saves memory
   * @param loadFactor the fraction of the table's slots that may be filled
   * @param secret 16 random bytes that seed the hash function
   */
  constructor(
    { records, maxBytes, loadFactor }: { records: number; maxBytes: number; loadFactor: number },
    secret: Buffer,
  ) {
    this.#hash = new KeyHash(secret)
    this.#slots = Math.max(2, Math.min(Math.floor(maxBytes / BYTES_PER_KEY), Math.ceil(records / loadFactor) + 1))
    this.#maxKeys = Math.max(1, Math.min(Math.floor(this.#slots * loadFactor), this.#slots - 1))
    const bitmapBytes = Math.min(Math.ceil(Math.min(records, maxBytes) / 8), MAX_BITMAP_BYTES)
    const memory = new ArrayBuffer(BYTES_PER_KEY * this.#slots + bitmapBytes)
    this.#bits = 8 * bitmapBytes
    this.#hashes = new Int32Array(memory, 0, 4 * this.#slots)
    this.#offsets = new Float64Array(memory, this.#hashes.byteLength, this.#slots)
    this.#newest = new Uint8Array(memory, BYTES_PER_KEY * this.#slots)
  }

  get sizeBytes(): number {
    return this.#hashes.buffer.byteLength
  }

  /** Leaves the memory to the next compaction. The garbage collector would let several tables pile up. */
  free(): void {
    freeBuffer(Buffer.from(this.#hashes.buffer))
  }

  /**
   * Warms up the hash table by touching each of its memory pages, with pauses for other work. The first access to a
   * page is slow. In a cold table, even a small batch of keys would hit enough new pages to block the event loop.
   */
  async usePages(slices: Pick<Slices, 'isOver' | 'rest'>): Promise<void> {
    for (let slot = 0; slot < this.#slots; slot += PAGE_BYTES / (4 * Int32Array.BYTES_PER_ELEMENT)) {
      this.#hashes[4 * slot] = 0
      this.#offsets[slot] = 0
      if (slices.isOver) await slices.rest()
    }
  }

  /**
   * Stores `offset` as the newest offset of a key. The key is `bytes.subarray(start, end)`. Returns false if the table
   * is full, even if it already contains the key.
   */
  set(offset: number, bytes: Buffer, start = 0, end = bytes.length): boolean {
    if (this.#count >= this.#maxKeys) return false
    const slot = this.#find(bytes, start, end)
    if (offset <= this.#lastOffset) this.#bits = 0
    if (this.#firstOffset < 0) this.#firstOffset = offset
    this.#lastOffset = offset
    if (this.#offsets[slot] === 0) this.#occupy(slot)
    else this.#flipBit(this.#offsets[slot]! - 1)
    this.#flipBit(offset)
    this.#offsets[slot] = offset + 1
    return true
  }

  /**
   * Adds the key of a record that precedes all those of `set`, after the last call of `set`. Returns false if the table
   * is full.
   */
  addEarlier(offset: number, bytes: Buffer, start: number, end: number): boolean {
    if (this.#count >= this.#maxKeys) return false
    const slot = this.#find(bytes, start, end)
    if (this.#offsets[slot] === 0) this.#occupy(slot)
    this.#offsets[slot] = Math.max(this.#offsets[slot]!, offset + 1)
    return true
  }

  /** Marks a key of the table. No key may be added afterwards. */
  mark(bytes: Buffer, start: number, end: number): void {
    const slot = this.#find(bytes, start, end)
    this.#offsets[slot] = -Math.abs(this.#offsets[slot]!)
  }

  isMarked(bytes: Buffer, start: number, end: number): boolean {
    return this.#offsets[this.#find(bytes, start, end)]! < 0
  }

  /**
   * Returns false if every record in [first, last] is known to be superseded by a newer one with the same key.
   * Compaction can then drop the range without decoding it. All keys up to offset `last` must already be in this table.
   */
  mayHaveNewest(first: number, last: number): boolean {
    const [from, to] = [this.#bitOf(first), this.#bitOf(last)]
    return from < 0 || to < 0 || this.#newest.subarray(from >> 3, (to >> 3) + 1).some((bits) => bits !== 0)
  }

  /** Whether no later record has the key of this one. A bit spares the hash, but only the key can drop a record. */
  isNewest(offset: number, bytes: Buffer, start: number, end: number): boolean {
    const bit = this.#bitOf(offset)
    return (bit >= 0 && (this.#newest[bit >> 3]! & (1 << (bit & 7))) !== 0) || offset >= this.get(bytes, start, end)
  }

  /** Returns a negative number if the offset has no bit. */
  #bitOf(offset: number): number {
    const bit = offset - this.#firstOffset
    return this.#firstOffset >= 0 && bit < this.#bits ? bit : -1
  }

  #flipBit(offset: number): void {
    const bit = this.#bitOf(offset)
    if (bit >= 0) this.#newest[bit >> 3]! ^= 1 << (bit & 7)
  }

  /** Gives a free slot to the key that `#find` has hashed. */
  #occupy(slot: number): void {
    const { words } = this.#hash
    for (let word = 0; word < 4; word++) this.#hashes[4 * slot + word] = words[word]!
    this.#count++
  }

  /** Returns the newest offset of a key, or -1 for an unknown key. */
  get(bytes: Buffer, start = 0, end = bytes.length): number {
    return Math.abs(this.#offsets[this.#find(bytes, start, end)]!) - 1
  }

  /** Returns the slot that holds the key or, for a new key, the free slot where it belongs. */
  #find(bytes: Buffer, start: number, end: number): number {
    this.#hash.compute(bytes, start, end)
    const hash = this.#hash.words
    const a = hash[0]!
    let slot = (a & 0x7fffffff) % this.#slots
    while (this.#offsets[slot] !== 0) {
      const at = 4 * slot
      const hashes = this.#hashes
      if (hashes[at] === a && hashes[at + 1] === hash[1] && hashes[at + 2] === hash[2] && hashes[at + 3] === hash[3])
        break
      slot = slot + 1 === this.#slots ? 0 : slot + 1
    }
    return slot
  }
}
