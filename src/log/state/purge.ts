import type { BatchView } from '../../../protocol/records/batch.ts'

/**
 * The offset up to which compaction has removed tombstones and transaction markers from a log. Each removal creates a
 * new `Purge` object, so a caller can detect a later removal by comparing objects with `===`.
 */
export interface Purge {
  /**
   * Compaction may have removed tombstones and transaction markers below this offset. A follower that has not reached
   * this offset could miss those tombstones and markers, and may have to copy the whole log again (ADR 14).
   */
  readonly to: number
}

/**
 * Returns whether any offset is missing between `from` and the end of the last batch. `from` is the offset at which the
 * first batch is expected to begin.
 */
export function hasGaps(batches: Iterable<BatchView>, from: number): boolean {
  let next = from
  for (const batch of batches) {
    if (batch.baseOffset > next || (batch.magic === 2 && batch.recordCount <= batch.lastOffsetDelta)) return true
    next = batch.nextOffset
  }
  return false
}
