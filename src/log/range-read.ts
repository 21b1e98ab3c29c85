// Reads that return a range of a segment file instead of its bytes, for sockets that send from the page cache (ADR 21).
import type { AcceptsRange } from '../base/chunks.ts'
import type { Reading } from './disk-reader.ts'
import type { ReadOptions } from './log-read.ts'
import type { LogState } from './log-state.ts'
import type { Segment } from './segment.ts'

/** The place of the batches that a read returns, in the file of their segment. */
export interface Extent {
  position: number
  bytes: number
  firstBatchBytes: number
}

/**
 * Returns whether a read may return a file range, judging only by the index. This spares reads that need buffers anyway
 * the search for their first batch.
 */
export function mayBeRange(log: LogState, segment: Segment, options: ReadOptions, acceptsRange: AcceptsRange): boolean {
  if (segment.isUnreadable) return false
  const { position } = segment.offsetIndex.lookup(options.offset)
  const bytes = Math.min(options.maxBytes, segment.writtenBytes - position)
  return isCommitted(log, segment, position + bytes, options.upTo) && acceptsRange(bytes)
}

/** Finds the bytes that `readBatches` would return if there were no `upTo`. It reads only batch headers. */
export function* findExtent(segment: Segment, options: ReadOptions): Reading<Extent | undefined> {
  const located = yield* segment.locate(options.offset)
  if (located === undefined) return undefined
  const { position } = located
  const firstBatchBytes = located.batch.sizeInBytes
  const limit = options.minOneBatch ? Math.max(options.maxBytes, firstBatchBytes) : options.maxBytes
  return { position, bytes: Math.min(limit, segment.writtenBytes - position), firstBatchBytes }
}

/**
 * Returns whether all batches that begin before the file position `end` are known to be below both `upTo` and the high
 * watermark. Only such batches are sent as a range, since truncating them would cost a copy of the segment.
 */
export function isCommitted(log: LogState, segment: Segment, end: number, upTo: number): boolean {
  const bound = Math.min(upTo, log.highWatermark)
  if ((log.segments.next(segment)?.baseOffset ?? log.writtenEndOffset) <= bound) return true
  return (segment.offsetIndex.firstAtPosition(end)?.offset ?? bound) < bound
}
