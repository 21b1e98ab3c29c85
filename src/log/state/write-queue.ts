import { pushed } from '../../base/short-lists.ts'
import { release } from '../../base/slabs.ts'
import type { Segment } from '../segment/segment.ts'
import type { KeptBytes } from '../shared/tail.ts'

/** Appended bytes that are not yet written to the file. */
interface Queued extends KeptBytes {
  segment: Segment
  position: number
  lastOffset: number
}

export interface WriteWatcher {
  /** `batches` are the first bytes of the write. */
  before(segment: Segment, position: number, batches: Buffer): void
  after(segment: Segment, lastOffset: number): void
}

/**
 * Queues the appended bytes of a log until they are written to the segment files. The bytes are contiguous and in
 * order. The queue does not copy them: it refers to the buffers in which `Tail` caches the log's newest batches.
 */
export class WriteQueue {
  #queued: Queued[] = []

  get isEmpty(): boolean {
    return this.#queued.length === 0
  }

  add(segment: Segment, position: number, lastOffset: number, kept: KeptBytes): void {
    const last = this.#queued.at(-1)
    if (last !== undefined && last.chunk === kept.chunk && last.end === kept.start) {
      last.end = kept.end
      last.lastOffset = lastOffset
      release(kept.chunk.buffer)
    } else {
      this.#queued = pushed(this.#queued, {
        segment,
        position,
        lastOffset,
        chunk: kept.chunk,
        start: kept.start,
        end: kept.end,
      })
    }
  }

  /**
   * Writes all queued bytes to their files, with one vectored write for each segment.
   *
   * @throws DiskError if a write fails. The queue is then unchanged, and the log must not be used any more.
   */
  write(watcher: WriteWatcher): void {
    const queued = this.#queued
    for (let from = 0; from < queued.length;) {
      const { segment, position } = queued[from]!
      let buffers: Buffer[] = []
      let bytes = 0
      let to = from
      for (; to < queued.length && queued[to]!.segment === segment; to++) {
        const { chunk, start, end } = queued[to]!
        buffers = pushed(buffers, chunk.buffer.subarray(start, end))
        bytes += end - start
      }
      watcher.before(segment, position, buffers[0]!)
      segment.write(position, buffers, bytes)
      watcher.after(segment, queued[to - 1]!.lastOffset)
      from = to
    }
    this.clear()
  }

  clear(): void {
    for (const { chunk } of this.#queued) release(chunk.buffer)
    this.#queued = []
  }
}
