// This file implements log reads that return a position and a length in a segment file instead of the bytes. The socket
// then sends that range straight from the page cache, with sendfile (ADR 21).

import { Attribute, BATCH_OVERHEAD, BatchField, BatchView, LOG_OVERHEAD } from '../../../protocol/records/batch.ts'
import type { AcceptsRange } from '../../base/chunks.ts'
import type { DiskFile } from '../../base/disk.ts'
import type { OffsetPosition } from '../indexes/offset-index.ts'
import type { LogState } from '../log-state.ts'
import type { Segment } from '../segment.ts'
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

/** Enough for a batch header, and for a whole transaction marker. */
const HEADER_BYTES = 128
/** Behind a batch of less than this size, one read of a window is cheaper than a read for each header. */
const SMALL_BATCH_BYTES = 8 * 1024
const WINDOW_BYTES = 64 * 1024
let window: { all: Buffer; header: Buffer; fields: DataView } | undefined

/**
 * Finds the bytes that continue a sequential read at `position`, and checks only their batch headers. Returns undefined
 * if the bytes are not in the page cache, or if a header is in any way unusual. The caller then verifies the checksums.
 * The result is limited by size only, and may extend past the offset `options.upTo`.
 */
export function findExtent(
  log: LogState,
  segment: Segment,
  options: ReadOptions,
  position: number,
): SegmentSlice<never> | undefined {
  const { offset, maxBytes } = options
  const end = segment.damage.intactEnd(position, segment.writtenBytes)
  const bytes = Math.min(maxBytes, end - position)
  const endOffset = log.segments.next(segment)?.baseOffset ?? log.writtenEndOffset
  if (bytes <= 0) return undefined
  const next = { offset, position }
  const follow = (file: DiskFile) => followHeaders(file, log, next, position + bytes, end)
  const firstBatchBytes = segment.readIfCached(position, bytes, follow)
  const isConfirmed = next.position < end || next.offset === endOffset
  if (!firstBatchBytes || !isConfirmed || log.truncated?.overlaps(offset, next.offset)) return undefined
  const length = bytesToReturn(options, next.position - position, bytes)
  return { records: [], bytes: length, leftOutBytes: bytes - length, segment, position, firstBatchBytes, next }
}

/**
 * Moves `next` past the batches that end by `limit`. Returns the size of the first one, or 0 if a header is unusual.
 * A catch-up is mostly over before V8 has optimized this loop, so it avoids the many small calls of a `BatchView`.
 */
function followHeaders(file: DiskFile, { epochs }: LogState, next: OffsetPosition, limit: number, end: number): number {
  window ??= newWindow()
  const { all, header, fields } = window
  let firstBatchBytes = 0
  let into = header
  let agreedEpoch: number | undefined
  for (let at = 0, filled = 0, size = 0; next.position < end; at += size) {
    if (at + HEADER_BYTES > filled) {
      filled = file.read(next.position, into)
      at = 0
    }
    size = LOG_OVERHEAD + fields.getInt32(at + BatchField.LENGTH)
    if (filled < BATCH_OVERHEAD || size < BATCH_OVERHEAD || all[at + BatchField.MAGIC] !== 2) return 0
    if (fields.getInt32(at) * 2 ** 32 + fields.getUint32(at + 4) !== next.offset) return 0
    // A client that checks no checksums would skip records if the count or the control flag were wrong.
    const count = fields.getInt32(at + BatchField.RECORD_COUNT)
    if (count !== fields.getInt32(at + BatchField.LAST_OFFSET_DELTA) + 1) return 0
    const isControl = (fields.getInt16(at + BatchField.ATTRIBUTES) & Attribute.CONTROL) !== 0
    if (isControl && !hasChecksum(all.subarray(at, filled), size)) return 0
    const epoch = fields.getInt32(at + BatchField.PARTITION_LEADER_EPOCH)
    if (epoch !== agreedEpoch && !epochs.agrees(epoch, next.offset)) return 0
    agreedEpoch = epoch
    if (next.position + size > limit) break
    firstBatchBytes ||= size
    next.position += size
    next.offset += count
    into = size < SMALL_BATCH_BYTES ? all : header
  }
  return firstBatchBytes
}

const hasChecksum = (bytes: Buffer, size: number): boolean =>
  size <= bytes.length && new BatchView(bytes, 0, size).verifyCrc()

function newWindow(): NonNullable<typeof window> {
  const all = Buffer.allocUnsafeSlow(WINDOW_BYTES)
  return { all, header: all.subarray(0, HEADER_BYTES), fields: new DataView(all.buffer) }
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
