// This file implements log reads that return a position and a length in a segment file instead of the bytes. The socket
// then sends that range straight from the page cache, with sendfile (ADR 21).
import type { AcceptsRange } from '../base/chunks.ts'
import type { Reading } from './disk-reader.ts'
import type { ReadOptions } from './log-read.ts'
import type { LogState } from './log-state.ts'
import type { Segment } from './segment.ts'

/** The position and size, within a segment file, of the batches that a read returns. */
export interface Extent {
  position: number
  bytes: number
  firstBatchBytes: number
}

/**
 * Estimates whether a read can be sent straight from the segment file with sendfile, instead of being copied into
 * buffers. The estimate uses only the offset index, so it needs no search of the segment file.
 */
export function mayBeRange(log: LogState, segment: Segment, options: ReadOptions, acceptsRange: AcceptsRange): boolean {
  if (segment.isUnreadable) return false
  const { position } = segment.offsetIndex.lookup(options.offset)
  const bytes = Math.min(options.maxBytes, segment.writtenBytes - position)
  return isCommitted(log, segment, position + bytes, options.upTo) && acceptsRange(bytes)
}

/**
 * Finds the position and size of the bytes that `readBatches` would return, but ignores the offset limit
 * `options.upTo`. It reads only batch headers.
 */
export function* findExtent(segment: Segment, options: ReadOptions): Reading<Extent | undefined> {
  const located = yield* segment.locate(options.offset)
  if (located === undefined) return undefined
  const { position } = located
  const firstBatchBytes = located.batch.sizeInBytes
  const limit = options.minOneBatch ? Math.max(options.maxBytes, firstBatchBytes) : options.maxBytes
  return { position, bytes: Math.min(limit, segment.writtenBytes - position), firstBatchBytes }
}

/**
 * Returns whether the batches before the file position `end` are known to lie below both the high watermark and the
 * offset `upTo`. Only such batches are sent with sendfile, because uncommitted batches could be truncated during the
 * send.
 */
export function isCommitted(log: LogState, segment: Segment, end: number, upTo: number): boolean {
  const bound = Math.min(upTo, log.highWatermark)
  if ((log.segments.next(segment)?.baseOffset ?? log.writtenEndOffset) <= bound) return true
  return (segment.offsetIndex.firstAtPosition(end)?.offset ?? bound) < bound
}
