// A replica may skip its own damage, so a gap in its batches counts only if the other replicas have it too (ADR 23).

import type { BatchView } from '../../../protocol/records/batch.ts'

/** Returns the offset of the first batch with records that `other` has and `copy` lacks, or Infinity. */
export function firstSkipped(copy: readonly BatchView[], other: readonly BatchView[]): number {
  const bases = new Set(copy.map(({ baseOffset }) => baseOffset))
  const skipped = other.find(({ baseOffset, recordCount }) => recordCount !== 0 && !bases.has(baseOffset))
  return skipped?.baseOffset ?? Number.POSITIVE_INFINITY
}

/** Returns the batches below `end`, and always the first, so that copying makes progress. */
export const batchesBelow = (copy: readonly BatchView[], end: number): BatchView[] =>
  copy.filter(({ nextOffset }, place) => place === 0 || nextOffset <= end)
