import { type Disk, DiskError } from '../base/disk.ts'
import { MAX_SLAB_BYTES, release, type SlabPool } from '../base/slabs.ts'
import type { Clock } from '../base/time.ts'
import type { ReadStep } from './disk-reader.ts'
import type { Segment } from './segment.ts'

/**
 * The most bytes that all logs of a node may have read ahead. Above it no new read starts, since evicting unused bytes
 * would mean reading them twice.
 */
export const MAX_AHEAD_BYTES = 32 * 1024 * 1024
/**
 * The minimum size of a read that is started ahead of a consumer's request. It keeps the number of such reads in memory
 * low.
 */
export const MIN_AHEAD_BYTES = 128 * 1024

interface Ahead extends ReadStep {
  readonly segment: Segment
  readonly truncations: number
  readonly startedMs: number
  /**
   * The bytes that were read ahead. They are undefined if the read failed, in which case the consumer's own read
   * reports the failure.
   */
  readonly bytes: Promise<Buffer | undefined>
}

/**
 * Reads the next bytes for a sequential consumer while it still receives its previous response. A consumer has one
 * Fetch in flight, so it would otherwise wait for each read. The operating system's read-ahead only fills the page
 * cache.
 */
export class ReadAhead {
  readonly #slabs: SlabPool
  readonly #clock: Clock
  readonly #disk: Disk
  /** The reads that no consumer has taken yet, oldest first. */
  readonly #waiting = new Set<Ahead>()
  #bytes = 0

  constructor(slabs: SlabPool, clock: Clock, disk: Disk) {
    this.#slabs = slabs
    this.#clock = clock
    this.#disk = disk
  }

  /** Size of the reads that no reader has taken yet. */
  get bytes(): number {
    return this.#bytes
  }

  /** Starts a read, if all of its bytes are written and it is within the limits. */
  maybeStart(segment: Segment, { position, length }: ReadStep): void {
    if (length < MIN_AHEAD_BYTES || length > MAX_SLAB_BYTES || position + length > segment.writtenBytes) return
    // Do not read ahead while disk reads are being paced, since that would use the CPU time that pacing frees for other
    // clients.
    if (this.#bytes + length > MAX_AHEAD_BYTES || this.#disk.isPacing?.()) return
    const into = this.#slabs.take(length)
    const bytes = segment.readInto(position, into).then(
      (read) => into.subarray(0, read),
      (error) => {
        if (error instanceof DiskError) return undefined
        throw error
      },
    )
    const { truncations } = segment
    this.#waiting.add({ segment, truncations, position, length, bytes, startedMs: this.#clock.monotonicMs() })
    this.#bytes += length
  }

  /** Returns the requested bytes if they are being read ahead. The caller must release them. */
  take(segment: Segment, { position, length }: ReadStep): Promise<Buffer | undefined> | undefined {
    for (const ahead of this.#waiting) {
      if (ahead.segment !== segment || ahead.position !== position) continue
      if (ahead.length < length || ahead.truncations !== segment.truncations) {
        this.#discard(ahead)
      } else {
        this.#remove(ahead)
        return ahead.bytes.then((bytes) => bytes?.subarray(0, length))
      }
    }
    return undefined
  }

  /** Releases the bytes of reads that were started before `beforeMs`: their readers have not returned. */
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
