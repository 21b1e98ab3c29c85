import { asDiskError } from '../../base/disk.ts'
import { release, type SlabPool } from '../../base/slabs.ts'
import { type Clock, endOfTurn, type Timers } from '../../base/time.ts'
import { type Mark, takeMark } from '../changes.ts'
import type { ReadStep } from '../files/disk-reader.ts'
import type { Segment } from './segment.ts'

/** The minimum size of a prefetch. It keeps the prefetch memory from being divided among many tiny reads. */
export const MIN_AHEAD_BYTES = 128 * 1024
/** The maximum size of a single prefetch. */
const MAX_READ_BYTES = 4 * 1024 * 1024

interface Ahead extends ReadStep {
  readonly segment: Segment
  readonly mark: Mark
  readonly startedMs: number
  /**
   * Resolves to the prefetched bytes, or to undefined if the prefetch failed. The failure is then reported by the
   * regular read for the consumer's fetch.
   */
  readonly bytes: Promise<Buffer | undefined>
}

/**
 * Prefetches the next bytes of a segment while a sequential consumer is still receiving its previous response. A
 * consumer has only one Fetch in flight, so it would otherwise wait for every disk read. The operating system's
 * read-ahead is not enough, because it only fills the page cache.
 */
export class ReadAhead {
  readonly #slabs: SlabPool
  readonly #clock: Clock
  readonly #timers: Timers
  /** The prefetches whose bytes no reader has requested yet, oldest first. */
  readonly #waiting = new Set<Ahead>()
  readonly #limitBytes: () => number
  #bytes = 0

  /** At the limit no new prefetch starts. Older data is not evicted, because it would then have to be read twice. */
  constructor(slabs: SlabPool, clock: Clock, timers: Timers, limitBytes: () => number) {
    this.#limitBytes = limitBytes
    this.#timers = timers
    this.#slabs = slabs
    this.#clock = clock
  }

  /** The number of prefetched bytes that no reader has requested yet. */
  get bytes(): number {
    return this.#bytes
  }

  /**
   * Starts to prefetch a byte range of a segment, provided that the whole range is already in the file and the prefetch
   * limits allow it.
   */
  maybeStart(segment: Segment, { position, length }: ReadStep): void {
    if (length < MIN_AHEAD_BYTES || length > MAX_READ_BYTES || position + length > segment.writtenBytes) return
    if (this.#bytes + length > this.#limitBytes()) return
    const into = this.#slabs.take(length)
    const bytes = segment.readInto(position, into).then(
      (read) => into.subarray(0, read),
      (error) => void asDiskError(error),
    )
    const mark = takeMark()
    this.#waiting.add({ segment, mark, position, length, bytes, startedMs: this.#clock.monotonicMs() })
    this.#bytes += length
  }

  has(segment: Segment, position: number): boolean {
    for (const ahead of this.#waiting) if (ahead.segment === segment && ahead.position === position) return true
    return false
  }

  /**
   * Returns the requested bytes if a prefetch for them has been started. The caller must release the returned buffer.
   */
  take(segment: Segment, { position, length }: ReadStep): Promise<Buffer | undefined> | undefined {
    for (const ahead of this.#waiting) {
      if (ahead.segment !== segment || ahead.position !== position) continue
      if (ahead.length < length || segment.hasChangedSince(ahead.mark)) {
        this.#discard(ahead)
      } else {
        this.#remove(ahead)
        // Without a turn for other clients, a fetch would verify the prefetches of all its partitions in one go.
        return Promise.all([ahead.bytes, endOfTurn(this.#timers)]).then(([bytes]) => bytes?.subarray(0, length))
      }
    }
    return undefined
  }

  /**
   * Discards stale prefetched data that no consumer has asked for. A prefetch is stale if it started before `beforeMs`.
   */
  evictIdle(beforeMs: number): void {
    for (const ahead of this.#waiting) {
      if (ahead.startedMs >= beforeMs) return
      this.#discard(ahead)
    }
  }

  #discard(ahead: Ahead): void {
    this.#remove(ahead)
    // Release the buffer only after the read has finished, since the operating system may still be writing to it.
    void ahead.bytes.then((bytes) => bytes && release(bytes))
  }

  #remove(ahead: Ahead): void {
    this.#waiting.delete(ahead)
    this.#bytes -= ahead.length
  }
}
