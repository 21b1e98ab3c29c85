import type { BatchView } from '../../../protocol/records/batch.ts'
import type { LogState } from '../log-state.ts'
import type { Segment } from '../segment.ts'

/**
 * Returns the time of a segment's newest record without trusting its time index. Retention asks before it removes the
 * segment, because all followers then remove their copies too.
 */
export function newestTimestampMs({ segments }: LogState, segment: Segment): number {
  if (segment.hasDamagedOffsets) {
    // The damaged records are taken to be as old as the first record of a later segment.
    const later = segments.from(segment.baseOffset).find((one) => one !== segment && one.sizeBytes > 0)
    if (later === undefined) return segments.active.modifiedMs
    return later.firstTimestamp() >= 0 ? later.firstTimestamp() : later.modifiedMs
  }
  const { timestamp, offset } = segment.maxTimestamp
  let newest = -1
  const readFrom = (position: number, isLast: (batch: BatchView) => boolean = () => false): void => {
    const visit = (batch: BatchView): boolean => {
      newest = Math.max(newest, batch.maxTimestamp)
      return isLast(batch)
    }
    segment.readSync(segment.find(position, visit))
  }
  // The index is believed if it agrees with the batch that it names and with the last batches.
  readFrom(segment.offsetIndex.lookup(offset).position, (batch) => batch.lastOffset >= offset)
  readFrom(segment.offsetIndex.last().position)
  if (newest !== timestamp) readFrom(0)
  return newest >= 0 ? newest : segment.largestTimestampMs
}
