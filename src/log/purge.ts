import type { BatchView } from '../../protocol/records/batch.ts'

/**
 * Marks the offset `to` below which compaction may have removed tombstones and transaction markers. The log replaces
 * this object after every such removal. A leader compares object identity to detect a removal that happened after a
 * follower began to copy the log (ADR 14).
 */
export interface Purge {
  readonly to: number
}

/** Returns whether the batches, which should continue a log at offset `from`, skip any offset. */
export function hasGaps(batches: Iterable<BatchView>, from: number): boolean {
  let next = from
  for (const batch of batches) {
    if (batch.baseOffset > next || (batch.magic === 2 && batch.recordCount <= batch.lastOffsetDelta)) return true
    next = batch.nextOffset
  }
  return false
}
