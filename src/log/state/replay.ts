// Derives the producer state and the indexes of a log from its batches.
import type { BatchView } from '../../../protocol/records/batch.ts'
import { type FilesReading, inFile } from '../files/disk-reader.ts'
import type { AbortedTxn } from '../segment/indexes/txn-index.ts'
import type { Scan } from '../segment/scan-segment.ts'
import type { Segment } from '../segment/segment.ts'
import { type CheckOptions, checkSegment, type LogParts } from './damage/check-segment.ts'
import type { SnapshotFiles } from './producers/producer-snapshots.ts'
import { ProducerState } from './producers/producer-state.ts'

/** Returns an empty producer state that can load the snapshots without changing another state. Release it. */
export const emptyProducers = ({ environment, segments }: LogParts, snapshots: SnapshotFiles): ProducerState =>
  new ProducerState({
    snapshots,
    segments,
    clock: environment.clock,
    logger: environment.logger,
    expirationMs: Number.POSITIVE_INFINITY,
    memory: environment.producerMemory,
  })

/**
 * Restores the producer state as of the offset `end`. Loads the newest snapshot at or below `end`, and then applies the
 * batches between the snapshot's offset and `end`.
 */
export function* replayProducers(
  log: LogParts,
  producers: ProducerState,
  logStartOffset: number,
  end: number,
  logEndOffset = end,
): FilesReading<void> {
  producers.loadSnapshot(Math.min(logStartOffset, end), end)
  yield* replayTo(log, producers, end, logEndOffset)
}

/**
 * Applies the batches from the end of the producer state to `end`. Returns the transactions that each segment aborts.
 * @param logEndOffset is needed if `end` lies inside the active segment
 */
export function* replayTo(
  log: LogParts,
  producers: ProducerState,
  end: number,
  logEndOffset = end,
): FilesReading<Map<Segment, AbortedTxn[]>> {
  const from = producers.endOffset
  const aborts = new Map<Segment, AbortedTxn[]>()
  for (const segment of from < end ? log.segments.from(from) : []) {
    if (segment.baseOffset >= end) break
    const aborted: AbortedTxn[] = []
    const visit = (batch: BatchView): void => {
      const isWanted = batch.baseOffset >= from && batch.baseOffset < end
      const completed = isWanted && batch.hasProducerId ? producers.update(batch) : undefined
      if (completed?.isAborted) aborted.push(completed)
    }
    yield* inFile(segment.path, checkSegment(log, segment, { endOffset: logEndOffset, visit }))
    producers.isPartial ||= segment.damage.stretches.some(
      (stretch) => Math.min(stretch.end, end) > Math.max(stretch.start, from),
    )
    aborts.set(segment, aborted)
  }
  producers.advanceTo(end)
  return aborts
}

/** Rebuilds the indexes of a segment in memory, and applies its batches to `producers`, which must end at its base. */
export function* rebuildIndexes(
  log: LogParts,
  segment: Segment,
  producers: ProducerState,
  options: CheckOptions & { readonly intervalBytes: number },
): FilesReading<Scan> {
  const visit = (batch: BatchView, position: number): void => {
    segment.index(batch, position, options.intervalBytes)
    const completed = batch.hasProducerId ? producers.update(batch) : undefined
    if (completed?.isAborted) segment.txnIndex.append(completed)
    producers.advanceTo(batch.nextOffset)
    options.visit?.(batch, position)
  }
  segment.beginRecovery()
  const scan = yield* inFile(segment.path, checkSegment(log, segment, { ...options, visit }))
  producers.isPartial ||= segment.damage.hasOffsets
  return scan
}
