// This file implements log reads that return a position and a length in a segment file instead of the bytes. The socket
// then sends that range straight from the page cache, with sendfile (ADR 21).

import type { AcceptsRange } from '../../../base/chunks.ts'
import { type DiskFile, unlessFailed } from '../../../base/disk.ts'
import { briefly, findBatch, runSync } from '../../files/disk-reader.ts'
import type { Segment } from '../../segment/segment.ts'
import type { LogState } from '../../state/log-state.ts'
import { bytesToReturn, type ReadOptions, type SegmentSlice } from './log-read.ts'

/**
 * Estimates whether a read can be sent straight from the segment file with sendfile, instead of being copied into
 * buffers. The estimate uses only the offset index, so it needs no search of the segment file.
 */
export function mayBeRange(log: LogState, segment: Segment, options: ReadOptions, acceptsRange: AcceptsRange): boolean {
  if (segment.isUnreadable || log.damage.ranges.length > 0) return false
  const { position } = segment.offsetIndex.lookup(options.offset)
  const bytes = Math.min(options.maxBytes, segment.writtenBytes - position)
  return isCommitted(log, segment, position + bytes, options.upTo) && acceptsRange(bytes)
}

/**
 * Returns the bytes of a read without reading them, if this process has written or verified them and the page cache
 * still has them. The result is limited by size only, and may extend past the offset `options.upTo`.
 * @throws SuspectedDamage
 */
export function findVerified(segment: Segment, options: ReadOptions, nowMs: number): SegmentSlice<never> | undefined {
  const { offset, maxBytes } = options
  const { offsetIndex, verified, writtenBytes } = segment
  const indexed = Math.max(0, offsetIndex.lookup(offset).position)
  verified.expire(nowMs)
  if (indexed >= writtenBytes || !segment.isCached(indexed, Math.min(maxBytes, writtenBytes - indexed))) {
    // The kernel reads ahead, so pages behind the missing ones may be about to come from the disk too.
    verified.clear()
    return undefined
  }
  const middle = Math.floor((indexed + Math.min(indexed + maxBytes, writtenBytes)) / 2)
  const first = verified.has(middle, middle + 1) ? segment.readSync(briefly(segment.locate(offset))) : undefined
  if (first === undefined) return undefined
  const {
    position,
    batch: { sizeInBytes: firstBatchBytes },
  } = first
  const allowed = Math.min(maxBytes, writtenBytes - position)
  const end = position + allowed
  const lastStart = end === writtenBytes ? end : offsetIndex.lastPositionUpTo(end)
  if (lastStart < position + firstBatchBytes) return undefined
  const bytes = bytesToReturn(options, lastStart - position, allowed)
  if (!verified.has(position, position + bytes) || !segment.isCached(position, bytes)) return undefined
  const slice = { records: [], bytes, leftOutBytes: allowed - bytes, segment, position, firstBatchBytes }
  return bytes === firstBatchBytes ? { ...slice, next: { offset: first.batch.nextOffset, position: lastStart } } : slice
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

/** Returns the offset after the last whole batch of a range that is about to be sent, and so is in the page cache. */
export function offsetAfterRange(
  segment: Segment,
  file: DiskFile,
  position: number,
  length: number,
): number | undefined {
  const end = position + length
  // Sending the range meets the same error, and reports it.
  return unlessFailed(undefined, () => {
    let next: number | undefined
    // The last indexed batch may be the one that is cut off.
    const { offsetIndex } = segment
    const from = Math.max(position, offsetIndex.lastPositionUpTo(offsetIndex.lastPositionUpTo(end) - 1))
    const search = findBatch(from, end, (batch) => {
      next = batch.nextOffset
      return false
    })
    runSync(file, search)
    return next
  })
}
