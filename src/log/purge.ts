import type { BatchView } from '../../protocol/records/batch.ts'

/**
 * Says that compaction may have removed tombstones and transaction markers below the offset `to`. The log creates a new
 * object of this type after every such removal. By comparing object identity, a leader can thus tell whether a removal
 * has happened since a follower began to copy the log (ADR 14).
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
