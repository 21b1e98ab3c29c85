import { BATCH_OVERHEAD, type BatchView, NO_LEADER_EPOCH } from '../../protocol/records/batch.ts'
import { ObjectStoreError } from '../base/object-store.ts'
import { release } from '../base/slabs.ts'
import { headerAt } from '../log/files/disk-reader.ts'
import { ReadChecks } from '../log/operations/read/read-checks.ts'
import type { OffsetPosition } from '../log/segment/indexes/offset-index.ts'
import { SuspectedDamage } from '../log/segment/suspected-damage.ts'
import { epochAt } from './metadata/lineage.ts'
import { baseName, type SegmentToUpload } from './store/segment-store.ts'

/** A larger size in a header counts as damage, so that it costs no memory. */
const MAX_BATCH_BYTES = 256 * 1024 * 1024

/** Returns bytes of a segment in a slab, which the caller releases. */
export type Source = (position: number, length: number) => Promise<Buffer>

export interface VerifiedBatches {
  /** Has exactly the batches. The caller releases it. */
  readonly bytes: Buffer
  readonly batches: readonly BatchView[]
  readonly next: OffsetPosition
}

export const damaged = (segment: SegmentToUpload, problem: string): ObjectStoreError =>
  new ObjectStoreError(
    'damaged',
    `the segment ${baseName(segment)} of ${segment.topic}-${segment.partition} ${problem}`,
  )

/**
 * Reads at least one batch, and stops before damage. Checks the checksums, and the offsets and epochs that they omit.
 * @param from the position of a batch, and the lowest base offset that it may have
 */
export async function readVerified(
  source: Source,
  segment: SegmentToUpload,
  from: OffsetPosition,
  maxBytes: number,
): Promise<VerifiedBatches> {
  const leftBytes = segment.sizeBytes - from.position
  const read = (length: number) => source(from.position, Math.min(length + BATCH_OVERHEAD, leftBytes))
  let bytes = await read(maxBytes)
  const firstBytes = headerAt(bytes, 0)?.sizeInBytes ?? 0
  if (firstBytes > maxBytes && firstBytes <= Math.min(leftBytes, MAX_BATCH_BYTES)) {
    release(bytes)
    bytes = await read(firstBytes)
  }
  const limit = Math.min(Math.max(maxBytes, firstBytes), bytes.length)
  const batches = intactBatches(bytes, limit, segment, from)
  const last = batches.at(-1)
  if (last !== undefined)
    return {
      bytes: bytes.subarray(0, last.end),
      batches,
      next: { offset: last.nextOffset, position: from.position + last.end },
    }
  release(bytes)
  throw damaged(segment, `has no valid batch at byte ${from.position}`)
}

/** Returns the batches in the first `limit` of the bytes that were read at `from`, up to the first damage. */
function intactBatches(bytes: Buffer, limit: number, segment: SegmentToUpload, from: OffsetPosition): BatchView[] {
  const hasEpoch = (epoch: number, offset: number) =>
    epoch === NO_LEADER_EPOCH || (epochAt(segment.leaderEpochs, offset) ?? epoch) === epoch
  const end = segment.sizeBytes - from.position
  const checks = new ReadChecks(
    { path: baseName(segment), end, endOffset: segment.endOffset + 1, hasEpoch },
    from.offset,
  )
  const batches: BatchView[] = []
  try {
    for (let batch = headerAt(bytes, 0), at = 0; batch !== undefined && batch.end <= limit;) {
      checks.header(batch, at)
      checks.content(batch, at)
      at = batch.end
      const following = headerAt(bytes, at)
      if (checks.isAfterGap && at < end && (following?.baseOffset ?? -1) < batch.nextOffset) break
      batches.push(batch)
      batch = following
    }
  } catch (error) {
    if (!(error instanceof SuspectedDamage)) throw error
  }
  return batches
}
