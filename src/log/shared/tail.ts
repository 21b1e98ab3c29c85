import { BY_REFERENCE_BYTES } from '../../../protocol/wire/writer.ts'
import { assert } from '../../base/assert.ts'
import { pushed } from '../../base/short-lists.ts'
import { hold, lend, MIN_SLAB_BYTES, release, SlabPool } from '../../base/slabs.ts'
import type { Segment } from '../segment/segment.ts'

/** The most bytes of recent batches that one log keeps in memory. */
export const MAX_TAIL_BYTES_PER_LOG = 8 * 1024 * 1024
/**
 * The size limit for a log's cache of recent batches, as long as all readers of the log are caught up. The limit is low
 * so that buffers are recycled quickly, while they are still in the CPU cache.
 */
const SHORT_TAIL_BYTES = 256 * 1024
/**
 * A log whose readers are caught up caches only its last few batches. This constant limits the total size of those
 * small caches. With a higher limit, buffers would live long enough to reach V8's old generation, which is rarely
 * garbage-collected.
 */
const ALL_SHORT_TAILS_BYTES = 4 * 1024 * 1024
/**
 * Cached batches that were neither written nor read for this long are released, so that an idle node uses little
 * memory.
 */
export const TAIL_IDLE_MS = 10_000

/**
 * The minimum time between two updates of a cached batch's last-used time. Updating it on every read would slow reads
 * down.
 */
const TOUCH_INTERVAL_MS = 1000

/** Batches up to this size are copied into a shared buffer, so that adjacent batches are written and sent together. */
const ALWAYS_COPY_BYTES = 4 * 1024
/**
 * Batches of at least this size are cached in their receive buffer, without a copy. The threshold is low enough to
 * include the Java producer's full batches, which are just under 16 KiB.
 */
const NEVER_COPY_BYTES = 12 * 1024
/**
 * Caching a small batch keeps its whole receive buffer in memory. To limit the waste, the batch is copied if the buffer
 * is more than this many times as large as the batch.
 */
const MAX_SLAB_RATIO = 4
const MIN_ARENA_BYTES = 4 * 1024
const MAX_ARENA_BYTES = 64 * 1024

/**
 * A buffer that caches batches of one segment. The buffer is either a reference to a single batch, or a copy of several
 * small adjacent batches.
 */
export interface Chunk {
  readonly tail: Tail
  readonly segment: Segment
  /** The position in the segment file at which these bytes begin. */
  readonly position: number
  readonly buffer: Buffer
  /** Number of bytes of `buffer` that hold batches. */
  used: number
  readonly firstOffset: number
  /** The position in `buffer` at which each batch starts. */
  readonly starts: number[]
  /** The last offset of each batch. */
  readonly lasts: number[]
  touchedMs: number
  older: Chunk | undefined
  newer: Chunk | undefined
}

/**
 * Each log caches its newest batches in memory. This class limits the total size of these caches on a node, evicting
 * the oldest data first. A cached batch is a slice of a pooled buffer and keeps that whole buffer in memory, so the
 * buffer's full size counts towards the limit.
 */
export class TailMemory {
  readonly nowMs: () => number
  readonly #limit: () => number
  readonly #pool: SlabPool
  readonly #slabs = new Map<ArrayBufferLike, number>()
  #pinnedBytes = 0
  #oldest: Chunk | undefined
  #newest: Chunk | undefined
  /** The number of logs that have batches in memory. */
  tails = 0

  /** Creates a memory budget of `limitBytes`. `nowMs` must return the time of the monotonic clock. */
  constructor(limitBytes: () => number, nowMs: () => number = () => 0, pool = new SlabPool()) {
    this.#pool = pool
    this.#limit = limitBytes
    this.nowMs = nowMs
  }

  get pinnedBytes(): number {
    return this.#pinnedBytes
  }

  get shortTailBytes(): number {
    return Math.min(SHORT_TAIL_BYTES, ALL_SHORT_TAILS_BYTES / this.tails)
  }

  /**
   * Returns a buffer for copies of small batches, which the caller must release. It outlives the young generation, so
   * only a full collection would free a new one.
   */
  takeArena(bytes: number): Buffer {
    return bytes < MIN_SLAB_BYTES ? Buffer.allocUnsafeSlow(bytes) : this.#pool.take(bytes)
  }

  add(chunk: Chunk): void {
    chunk.older = this.#newest
    if (this.#newest) this.#newest.newer = chunk
    else this.#oldest = chunk
    this.#newest = chunk
    const slab = chunk.buffer.buffer
    const users = this.#slabs.get(slab) ?? 0
    if (users === 0) {
      hold(chunk.buffer)
      this.#pinnedBytes += slab.byteLength
    }
    this.#slabs.set(slab, users + 1)
    const limit = this.#limit()
    while (this.#pinnedBytes > limit && this.#oldest !== undefined) this.#oldest.tail.evictOldest()
  }

  remove(chunk: Chunk): void {
    if (chunk.older) chunk.older.newer = chunk.newer
    else this.#oldest = chunk.newer
    if (chunk.newer) chunk.newer.older = chunk.older
    else this.#newest = chunk.older
    chunk.older = undefined
    chunk.newer = undefined
    const slab = chunk.buffer.buffer
    const users = this.#slabs.get(slab)! - 1
    if (users > 0) this.#slabs.set(slab, users)
    else {
      this.#slabs.delete(slab)
      this.#pinnedBytes -= slab.byteLength
      release(chunk.buffer)
    }
  }

  /** Releases the chunks (buffers of cached batches) that have not been written or read since `beforeMs`. */
  evictIdle(beforeMs: number): void {
    for (let chunk = this.#oldest; chunk !== undefined;) {
      const { newer } = chunk
      // `chunk` is the oldest cached chunk of its log, so `evictOldest` removes the right one. Any older chunks of that
      // log were idle too, and this loop has already evicted them.
      if (chunk.touchedMs < beforeMs) chunk.tail.evictOldest()
      chunk = newer
    }
  }
}

/**
 * Where an appended batch is held in memory while it waits to be written to the segment file. The tail may have evicted
 * the chunk already, so its buffer is held once for the receiver, who must release it.
 */
export interface KeptBytes {
  chunk: Chunk
  start: number
  end: number
}

/** An in-memory cache of the newest batches of one log. The cached batches are always consecutive. */
export class Tail {
  readonly #memory: TailMemory
  readonly #limit: number
  /**
   * The chunks (buffers of cached batches), oldest first. An evicted chunk is removed from this array at once, so that
   * its buffer can be garbage collected.
   */
  readonly #chunks: Chunk[] = []
  #bytes = 0
  #hasLateReader = false
  #arenaBytes = MIN_ARENA_BYTES

  constructor(memory: TailMemory, limitBytes = MAX_TAIL_BYTES_PER_LOG) {
    this.#memory = memory
    this.#limit = limitBytes
  }

  /** Adds a batch that was appended to `segment` at `position`. The batch's bytes must not change afterwards. */
  add(
    batch: Buffer,
    firstOffset: number,
    lastOffset: number,
    segment: Segment,
    position: number,
    nowMs: number,
  ): KeptBytes {
    const copy = mustCopy(batch)
    const open = this.#chunks.at(-1)
    let chunk = copy && open !== undefined && fits(open, batch, segment, position) ? open : undefined
    const isNew = chunk === undefined
    chunk ??= {
      tail: this,
      segment,
      position,
      buffer: copy ? this.#memory.takeArena(this.#arenaFor(batch.length)) : batch,
      used: 0,
      firstOffset,
      // Create the arrays with their first element, to save memory. Pushing onto an empty array makes V8 allocate 17
      // slots.
      starts: [0],
      lasts: [lastOffset],
      touchedMs: nowMs,
      older: undefined,
      newer: undefined,
    }
    const isFromPool = isNew && copy
    if (!isFromPool) hold(chunk.buffer)
    const start = chunk.used
    if (copy) batch.copy(chunk.buffer, start)
    chunk.used += batch.length
    chunk.touchedMs = nowMs
    this.#bytes += batch.length
    if (isNew) {
      if (this.#chunks.push(chunk) === 1) this.#memory.tails++
      this.#memory.add(chunk)
    } else {
      chunk.starts.push(start)
      chunk.lasts.push(lastOffset)
    }
    while (this.#isTooLong()) this.evictOldest()
    return { chunk, start, end: chunk.used }
  }

  #isTooLong(): boolean {
    if (this.#bytes > this.#limit) return true
    return !this.#hasLateReader && this.#chunks.length > 1 && this.#bytes > this.#memory.shortTailBytes
  }

  /**
   * Returns the size of the next buffer for caching small batches. The size doubles with each buffer, up to a limit, so
   * only busy logs get large buffers.
   */
  #arenaFor(bytes: number): number {
    const arena = Math.max(this.#arenaBytes, bytes)
    this.#arenaBytes = Math.min(2 * this.#arenaBytes, MAX_ARENA_BYTES)
    return arena
  }

  evictOldest(): void {
    const chunk = this.#chunks.shift()
    assert(chunk !== undefined, 'there is no chunk to release')
    this.#memory.remove(chunk)
    this.#bytes -= chunk.used
    if (this.#chunks.length > 0) return
    this.#memory.tails--
    this.#arenaBytes = MIN_ARENA_BYTES
    this.#hasLateReader = false
  }

  /** Releases each buffer of cached batches whose records all lie below `offset`. */
  releaseBelow(offset: number): void {
    while ((this.#chunks[0]?.lasts.at(-1) ?? offset) < offset) this.evictOldest()
  }

  clear(): void {
    while (this.#chunks.length > 0) this.evictOldest()
  }

  /**
   * Updates the last-used time of a cached chunk and of all later chunks, because a sequential reader will need those
   * next.
   */
  #touchFrom(index: number): void {
    const nowMs = this.#memory.nowMs()
    // If this chunk was marked as used a moment ago, so were all later chunks. Skip marking them again.
    if (this.#chunks[index]!.touchedMs > nowMs - TOUCH_INTERVAL_MS) return
    for (let at = index; at < this.#chunks.length; at++) {
      const chunk = this.#chunks[at]!
      if (chunk.touchedMs < nowMs) chunk.touchedMs = nowMs
    }
  }

  /**
   * Reads cached batches of one segment from `offset` on, or returns undefined on a cache miss. The caller must release
   * the returned buffers with `giveBack` (base/slabs.ts).
   * @param maxBytes the size limit. As in Apache Kafka, it may cut off the last batch.
   * @param upTo only batches that end below this offset are read
   * @param minOneBatch if true, the first batch is returned whole even if it exceeds `maxBytes`
   */
  read(offset: number, maxBytes: number, upTo: number, minOneBatch: boolean): TailSlice | undefined {
    const oldest = this.#chunks[0]
    if (oldest === undefined || offset < oldest.firstOffset) {
      this.#hasLateReader = true
      return undefined
    }
    let index = this.#chunkOf(offset)
    let chunk = this.#chunks[index]
    if (chunk === undefined) return undefined
    this.#touchFrom(index)
    const batch = firstAtLeast(chunk.lasts, offset)
    const start = chunk.starts[batch]!
    const slice: TailSlice = {
      records: [],
      bytes: 0,
      segment: chunk.segment,
      position: chunk.position + start,
      firstBatchBytes: (chunk.starts[batch + 1] ?? chunk.used) - start,
    }
    const limit = minOneBatch ? Math.max(maxBytes, slice.firstBatchBytes) : maxBytes
    for (let from = start; chunk !== undefined && chunk.segment === slice.segment; from = 0) {
      const end = endBelow(chunk, upTo)
      const to = Math.min(end, from + limit - slice.bytes)
      if (to > from) {
        slice.records = pushed(slice.records, partOf(chunk, from, to))
        slice.bytes += to - from
      }
      if (end < chunk.used || slice.bytes >= limit) break
      chunk = this.#chunks[++index]
    }
    return slice
  }

  /** Returns the index in `#chunks` of the first chunk whose last offset is at or above `offset`. */
  #chunkOf(offset: number): number {
    let [low, high] = [0, this.#chunks.length]
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.#chunks[middle]!.lasts.at(-1)! < offset) low = middle + 1
      else high = middle
    }
    return low
  }
}

export interface TailSlice {
  records: Buffer[]
  bytes: number
  segment: Segment
  /** The position in the segment file at which these bytes begin. */
  position: number
  firstBatchBytes: number
}

/** An encoder copies a small part instead of passing it on, so nothing would give that part back. */
function partOf({ buffer }: Chunk, from: number, to: number): Buffer {
  const part = buffer.subarray(from, to)
  if (part.length < BY_REFERENCE_BYTES) return Buffer.from(part)
  lend(part)
  return part
}

function mustCopy(batch: Buffer): boolean {
  if (batch.length <= ALWAYS_COPY_BYTES) return true
  return batch.length < NEVER_COPY_BYTES && batch.buffer.byteLength > MAX_SLAB_RATIO * batch.length
}

function fits(chunk: Chunk, batch: Buffer, segment: Segment, position: number): boolean {
  const isArena = chunk.starts.length > 1 || chunk.buffer.length > chunk.used
  return (
    isArena &&
    chunk.segment === segment &&
    chunk.position + chunk.used === position &&
    chunk.used + batch.length <= chunk.buffer.length
  )
}

/** Returns how many bytes of the chunk are taken up by the batches that lie entirely below the offset `upTo`. */
function endBelow(chunk: Chunk, upTo: number): number {
  if (chunk.lasts.at(-1)! < upTo) return chunk.used
  return chunk.starts[firstAtLeast(chunk.lasts, upTo)]!
}

function firstAtLeast(ascending: readonly number[], value: number): number {
  let [low, high] = [0, ascending.length]
  while (low < high) {
    const middle = (low + high) >>> 1
    if (ascending[middle]! < value) low = middle + 1
    else high = middle
  }
  return low
}
