import type { BatchView } from '../../protocol/records/batch.ts'

/**
 * Holds the offset below which compaction may have removed tombstones and transaction markers from a log. A follower
 * that has missed those records would keep deleted or aborted data, so it must copy the log again (ADR 14). The log
 * creates a new `Purge` object for each removal. A leader can therefore compare objects to see whether anything was
 * removed since a follower began its copy.
 */
export interface Purge {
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
