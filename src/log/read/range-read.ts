// This file implements log reads that return a position and a length in a segment file instead of the bytes. The socket
// then sends that range straight from the page cache, with sendfile (ADR 21).
import type { AcceptsRange } from '../../base/chunks.ts'
import type { LogState } from '../log-state.ts'
import type { Segment } from '../segment.ts'
import type { Reading } from './disk-reader.ts'
import type { ReadOptions } from './log-read.ts'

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
 * Finds the byte range of the segment file that a fetch would return, by reading only batch headers. The range is
 * limited by size only, and may extend past the offset `options.upTo`.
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
 * Returns true if every batch before the file position `end` is certain to be committed and below the offset `upTo`.
 * sendfile requires this, because an uncommitted batch could be truncated away while it is being sent.
 */
export function isCommitted(log: LogState, segment: Segment, end: number, upTo: number): boolean {
  const bound = Math.min(upTo, log.highWatermark)
  if ((log.segments.next(segment)?.baseOffset ?? log.writtenEndOffset) <= bound) return true
  return (segment.offsetIndex.firstAtPosition(end)?.offset ?? bound) < bound
}
