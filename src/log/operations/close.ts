import type { Flusher } from '../state/flusher.ts'
import type { LogState } from '../state/log-state.ts'

/** Leaves the files of a log so that the next start needs no recovery. */
export async function closeLog(log: LogState, flusher: Flusher): Promise<void> {
  if (log.isClosed) return
  log.guard(() => finish(log, flusher))
  await flusher.flush(Number.POSITIVE_INFINITY)
  log.abandon()
}

function finish(log: LogState, flusher: Flusher): void {
  log.writeQueued()
  if (log.isHalfCompacted) outdateEarlierGapLists(log)
  const { segments, producers, epochs } = log
  const { active } = segments
  // A stop saves syncs on a tiny log. If a power failure takes its time index, its snapshot or its first epochs, the next
  // start notices that and reads the batches.
  const isTiny = segments.isTiny && active.txnIndex.count === 0 && !log.remoteRange
  // If the active segment is empty, its indexes have no entries to lose, so they need no flush.
  if (active.close() && active.sizeBytes > 0 && !isTiny) flusher.ended(active)
  if (isTiny && active.sizeBytes > 0) epochs.saveIfFirst(log.writtenEndOffset)
  const newest = producers.snapshots.latest()
  producers.takeSnapshot()
  // After a clean stop, a missing producer snapshot stands for an empty one, unless the start reads the batches.
  const needsSnapshot = !isTiny || (active.sizeBytes === 0 && producers.producers.size > 0)
  if (producers.snapshots.latest() !== newest && needsSnapshot) flusher.namesChanged()
}

/**
 * A start knows an earlier list of gaps by its offset of compaction, which an unfinished compaction has not moved. One
 * less is always true, and so is that the first record is compacted.
 */
function outdateEarlierGapLists(log: LogState): void {
  const { compactedTo = 0, logStartOffset } = log
  log.compactedTo = compactedTo > logStartOffset ? compactedTo - 1 : logStartOffset + 1
  log.gaps.noteCompaction(log.compactedTo)
}
