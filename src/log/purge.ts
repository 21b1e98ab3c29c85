import type { BatchView } from '../../protocol/records/batch.ts'

/**
 * Says that compaction may have removed tombstones and transaction markers below the offset `to`. The log replaces its
 * `Purge` object after every such removal. A leader remembers which object the log had when a follower began to copy
 * the log. If the log now has a different object, a removal has happened in the meantime (ADR 14).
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
