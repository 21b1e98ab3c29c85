import { assert } from './assert.ts'
import { type Chunk, isFileRange } from './chunks.ts'
import { poisoning } from './poison.ts'

/**
 * Reusable buffers ("slabs") for large requests. With ordinary buffers, a busy broker spends a third of its CPU time on
 * garbage collection, because the buffers live long enough to reach the old generation.
 *
 * Slabs are reference-counted, and are reused once the last reference is released. Code that keeps the bytes after a
 * call has returned must take a reference. Releasing too early corrupts data. Forgetting to release is harmless: the
 * garbage collector then frees the slab.
 */

/**
 * Buffers below this size are not taken from the pool of reusable buffers (slabs), because Node already allocates them
 * cheaply. A full batch of the Java producer is above it also when it is compressed.
 */
export const MIN_SLAB_BYTES: number = 4 * 1024 + 1
/**
 * The size of the largest pooled buffer. This size is enough to hold a follower's Fetch response when
 * replica.fetch.response.max.bytes has its default value. Larger buffers are too rare to be worth keeping.
 */
export const MAX_SLAB_BYTES = 12 * 1024 * 1024
/** By default, the maximum total size of the unused slabs (pooled buffers) that are kept for reuse. */
const MAX_FREE_BYTES = 16 * 1024 * 1024
/**
 * A buffer can be reserved as soon as a request's size is known, before the request's body arrives. At most this many
 * bytes in total may be reserved in advance.
 */
const MAX_AHEAD_BYTES = 16 * 1024 * 1024

interface Slab {
  readonly bytes: Buffer
  readonly pool: SlabPool
  holders: number
}

const slabs = new WeakMap<ArrayBufferLike, Slab>()
const lent = new WeakMap<Uint8Array, Slab>()

/**
 * Keeps `part` from being overwritten. If `part` is a slice of a pooled buffer (a slab), the pool will not reuse the
 * slab until `release` is called with any slice of the same slab. Does nothing for unpooled memory.
 */
export function hold(part: Uint8Array): void {
  const slab = slabs.get(part.buffer)
  if (slab === undefined) return
  assert(slab.holders > 0, 'cannot hold a released slab')
  slab.holders++
}

/**
 * Decrements the reference count of the pooled buffer (slab) that contains these bytes. Call this once for each call of
 * `hold`, and once for each buffer taken from the pool.
 */
export function release(part: Uint8Array): void {
  const slab = slabs.get(part.buffer)
  if (slab !== undefined) releaseSlab(slab)
}

/**
 * Marks `part` as in use, so that the pooled buffer behind it is not reused. The borrower must later call `giveBack`
 * with the same object. For example, the log lends out records for a Fetch response, and the connection gives them back
 * once they are sent.
 */
export function lend(part: Uint8Array): void {
  const slab = slabs.get(part.buffer)
  if (slab === undefined) return
  assert(slab.holders > 0, 'cannot lend a released slab')
  slab.holders++
  lent.set(part, slab)
}

/**
 * Releases the open files and pooled buffers that a response's chunks are holding. This is the counterpart of `lend`.
 */
export function giveBack(parts: readonly Chunk[]): void {
  for (const part of parts) {
    if (isFileRange(part)) {
      part.release()
      continue
    }
    const slab = lent.get(part)
    if (slab === undefined) continue
    lent.delete(part)
    releaseSlab(slab)
  }
}

function releaseSlab(slab: Slab): void {
  assert(slab.holders > 0, 'a slab was released more often than held')
  slab.holders--
  if (slab.holders === 0) slab.pool.add(slab)
}

/** The unused pooled buffers (slabs) of one size. */
interface SizeClass {
  readonly free: Slab[]
  /**
   * The low-water mark of the free list since the pool was last trimmed. This many buffers sat unused the whole time,
   * so the next trim frees them.
   */
  fewest: number
}

export interface SlabPoolOptions {
  maxFreeBytes?: () => number
  maxAheadBytes?: number
  /** If true, a pooled buffer is overwritten when it is released, so that tests notice if it is used afterwards. */
  poison?: boolean
}

/** A pool of reusable buffers ("slabs") for one node, grouped by size. */
export class SlabPool {
  readonly #maxFreeBytes: () => number
  readonly #maxAheadBytes: number
  readonly #poison: boolean
  /** The free buffers of the pool, by size. Within each size, the least recently used buffer comes first. */
  readonly #sizeClasses = new Map<number, SizeClass>()
  #freeBytes = 0
  #aheadBytes = 0

  constructor({
    maxFreeBytes = () => MAX_FREE_BYTES,
    maxAheadBytes = MAX_AHEAD_BYTES,
    poison = poisoning.isOn,
  }: SlabPoolOptions = {}) {
    this.#maxFreeBytes = maxFreeBytes
    this.#maxAheadBytes = maxAheadBytes
    this.#poison = poison
  }

  get freeBytes(): number {
    return this.#freeBytes
  }

  /** Returns an uninitialized buffer. If it is a pooled buffer, the caller must call `release` to make it reusable. */
  take(bytes: number): Buffer {
    if (bytes < MIN_SLAB_BYTES) return Buffer.allocUnsafe(bytes)
    if (bytes > MAX_SLAB_BYTES) return Buffer.allocUnsafeSlow(bytes)
    return this.#takeFree(bytes) ?? this.#make(bytes)
  }

  /**
   * Lends out a buffer for a request whose size is known but whose body has not arrived yet. Returns undefined if no
   * buffer is available. The caller must call `arrived` once the body is complete or the request is abandoned. A client
   * could announce large requests and never send them, so this method never allocates memory, and it limits the total
   * bytes on loan.
   */
  takeAhead(bytes: number): Buffer | undefined {
    if (bytes < MIN_SLAB_BYTES || this.#aheadBytes + bytes > this.#maxAheadBytes) return undefined
    const buffer = this.#takeFree(bytes)
    if (buffer !== undefined) this.#aheadBytes += bytes
    return buffer
  }

  arrived(bytes: number): void {
    this.#aheadBytes -= bytes
  }

  /** Frees the pooled buffers that have not been used since the previous call of this method. */
  trim(): void {
    for (const [size, sizeClass] of this.#sizeClasses) {
      sizeClass.free.splice(0, sizeClass.fewest)
      this.#freeBytes -= sizeClass.fewest * size
      sizeClass.fewest = sizeClass.free.length
      if (sizeClass.free.length === 0) this.#sizeClasses.delete(size)
    }
  }

  /**
   * Puts a reusable buffer (slab) back into the pool. This method is called when the last reference to the buffer is
   * released.
   */
  add(slab: Slab): void {
    const size = slab.bytes.length
    if (this.#poison) slab.bytes.fill(0xdb)
    const sizeClass = this.#sizeClasses.get(size) ?? { free: [], fewest: 0 }
    sizeClass.free.push(slab)
    this.#freeBytes += size
    this.#sizeClasses.delete(size)
    this.#sizeClasses.set(size, sizeClass)
    const maxFreeBytes = this.#maxFreeBytes()
    while (this.#freeBytes > maxFreeBytes) this.#dropLeastUsed()
  }

  #dropLeastUsed(): void {
    for (const [size, sizeClass] of this.#sizeClasses) {
      if (sizeClass.free.pop() === undefined) {
        this.#sizeClasses.delete(size)
        continue
      }
      sizeClass.fewest = Math.min(sizeClass.fewest, sizeClass.free.length)
      this.#freeBytes -= size
      return
    }
  }

  #takeFree(bytes: number): Buffer | undefined {
    const size = slabSize(bytes)
    const sizeClass = this.#sizeClasses.get(size)
    const slab = sizeClass?.free.pop()
    if (sizeClass === undefined || slab === undefined) return undefined
    sizeClass.fewest = Math.min(sizeClass.fewest, sizeClass.free.length)
    this.#freeBytes -= size
    slab.holders = 1
    return slab.bytes.subarray(0, bytes)
  }

  #make(bytes: number): Buffer {
    const slab: Slab = { bytes: Buffer.allocUnsafeSlow(slabSize(bytes)), pool: this, holders: 1 }
    slabs.set(slab.bytes.buffer, slab)
    return slab.bytes.subarray(0, bytes)
  }
}

/**
 * Rounds up to a standard buffer size, so that requests of similar size can reuse the same pooled buffers. There are
 * four sizes per doubling, such as 64, 80, 96 and 112 KiB, so less than a quarter of a buffer is wasted.
 */
function slabSize(bytes: number): number {
  const step = 1 << (29 - Math.clz32(bytes - 1))
  return Math.ceil(bytes / step) * step
}
