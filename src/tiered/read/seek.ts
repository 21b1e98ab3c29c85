// Finds places in a remote segment. Its indexes have no checksum, so an entry counts only if its batch confirms it.
import { BATCH_OVERHEAD, type BatchView } from '../../../protocol/records/batch.ts'
import { readInt64 } from '../../../protocol/records/integers.ts'
import { countWhile } from '../../base/count-while.ts'
import { release } from '../../base/slabs.ts'
import { headerAt } from '../../log/files/disk-reader.ts'
import { OFFSET_ENTRY_BYTES, type OffsetPosition } from '../../log/segment/indexes/offset-index.ts'
import { TIME_ENTRY_BYTES } from '../../log/segment/indexes/time-index.ts'
import type { RemoteSegment } from '../metadata/catalog.ts'
import { BLOCK_BYTES, type CachedStore } from './cached-store.ts'

const SCAN_BYTES = 64 * 1024

/** Returns the place of the first batch from `from` on that matches, or the end of the segment. */
export async function scanTo(
  store: CachedStore,
  segment: RemoteSegment,
  from: OffsetPosition,
  matches: (batch: BatchView) => boolean,
): Promise<OffsetPosition> {
  let at = from
  for (let step = SCAN_BYTES; at.position < segment.sizeBytes; step = Math.min(2 * step, BLOCK_BYTES)) {
    const { bytes, batches, next } = await store.batches(segment, at, step)
    const found = batches.find(matches)
    at = found === undefined ? next : { offset: found.baseOffset, position: at.position + found.start }
    release(bytes)
    store.spend(segment.segmentId, at.position)
    if (found !== undefined) break
  }
  return at
}

async function headerOf(store: CachedStore, segment: RemoteSegment, position: number): Promise<BatchView | undefined> {
  if (position < 0 || position + BATCH_OVERHEAD > segment.sizeBytes) return undefined
  return headerAt(await store.bytes(segment, position, BATCH_OVERHEAD), 0)
}

function lastEntry(index: Buffer, entryBytes: number, isBelow: (at: number) => boolean): Buffer | undefined {
  const count = countWhile(Math.floor(index.length / entryBytes), (entry) => isBelow(entry * entryBytes))
  return count === 0 ? undefined : index.subarray((count - 1) * entryBytes)
}

/** Returns the place of the first batch that ends at or above `offset`. */
export async function seekOffset(store: CachedStore, segment: RemoteSegment, offset: number): Promise<OffsetPosition> {
  const { startOffset } = segment
  if (offset <= startOffset) return { offset: startOffset, position: 0 }
  const index = await store.sparseIndex(segment, 'offset')
  const entry = lastEntry(index, OFFSET_ENTRY_BYTES, (at) => startOffset + index.readInt32BE(at) < offset)
  const indexed = entry && (await headerOf(store, segment, entry.readInt32BE(4)))
  const fits = entry && indexed && startOffset <= indexed.baseOffset && indexed.lastOffset < offset
  const from = { offset: startOffset, position: fits ? entry.readInt32BE(4) : 0 }
  return scanTo(store, segment, from, ({ lastOffset }) => lastOffset >= offset)
}

/** Returns an offset below which the segment has only earlier timestamps. */
export async function seekTimestamp(store: CachedStore, segment: RemoteSegment, timestampMs: number): Promise<number> {
  const index = await store.sparseIndex(segment, 'timestamp')
  const entry = lastEntry(index, TIME_ENTRY_BYTES, (at) => readInt64(index, at) < timestampMs)
  if (entry === undefined) return segment.startOffset
  const offset = segment.startOffset + entry.readInt32BE(8)
  const indexed = await headerOf(store, segment, (await seekOffset(store, segment, offset)).position)
  return indexed?.maxTimestamp === readInt64(entry, 0) ? offset : segment.startOffset
}
