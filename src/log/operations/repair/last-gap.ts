import type { Offsets } from '../../../../protocol/offsets.ts'
import type { Log } from '../../log.ts'
import { digestOf } from '../scrub/digest.ts'

/**
 * Returns the offset from which the log has every tombstone and marker, or undefined if it shows no trace of compaction.
 * After a start `log.purge` is only an upper bound, so this reads batch headers.
 * @param hasStale true if a replica outside the ISR answers, since its uncommitted records may fit into damage
 * @throws ProtocolError if it meets new damage, or the log changes meanwhile
 */
export async function endOfLastGap(log: Log, hasStale: boolean): Promise<number | undefined> {
  let end = Math.min(log.purge.to, log.logEndOffset)
  for (const damaged of log.damage.ranges.filter(({ start }) => start < end).toReversed()) {
    const start = Math.min(damaged.end, end)
    const gapEnd = await lastGapIn(log, { start, end })
    // A gap in doubt may come to count as compaction, whereas damage stays until a copy replaces it.
    const isInDoubt = damaged.mayBeCompacted && log.compactedTo !== undefined
    if (gapEnd !== undefined || isInDoubt || (hasStale && log.damage.mayHideEpochGap(damaged))) return gapEnd ?? start
    end = damaged.start
  }
  return lastGapIn(log, { start: log.localLogStartOffset, end })
}

/** Records that are not written yet may have gaps. */
const lastGapIn = async (log: Log, range: Offsets): Promise<number | undefined> =>
  Math.max(range.start, log.writtenEndOffset) < range.end ? range.end : (await digestOf(log, range)).gapEnd
