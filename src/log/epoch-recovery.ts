import type { BatchView } from '../../protocol/records/batch.ts'
import type { LeaderEpochs } from './leader-epochs.ts'
import type { Segments } from './segments.ts'

/**
 * Returns whether the leader epoch cache lacks the epochs of the oldest records. A power failure can destroy the file
 * leader-epoch-checkpoint, and log recovery then restores only the epochs of unflushed records.
 */
export function lacksEpochs(
  epochs: LeaderEpochs,
  segments: Segments,
  trusted: { readonly from: number; readonly to: number },
): boolean {
  const known = Math.min(epochs.entries[0]?.startOffset ?? Number.POSITIVE_INFINITY, trusted.to)
  if (known <= trusted.from) return false
  let first: BatchView | undefined
  for (const segment of segments.all) if (first === undefined) first = segment.firstBatch()
  return first !== undefined && first.magic >= 2 && first.partitionLeaderEpoch >= 0 && first.baseOffset < known
}

/**
 * Rebuilds the leader epoch cache from batch headers. If two consecutive segments begin in the same epoch, the first
 * one contains no epoch change and need not be scanned.
 */
export function rebuildEpochs(epochs: LeaderEpochs, segments: Segments): void {
  epochs.clear()
  const note = (batch: BatchView): void => {
    if (batch.magic >= 2 && batch.partitionLeaderEpoch > epochs.latest)
      epochs.assign(batch.partitionLeaderEpoch, batch.baseOffset)
  }
  const filled = segments.all.flatMap((segment) => {
    const first = segment.firstBatch()
    return first === undefined ? [] : { segment, first }
  })
  for (const [index, { segment, first }] of filled.entries()) {
    note(first)
    if (filled[index + 1]?.first.partitionLeaderEpoch === first.partitionLeaderEpoch) continue
    segment.readSync(
      segment.find(0, (batch) => {
        note(batch)
        return false
      }),
    )
  }
}
