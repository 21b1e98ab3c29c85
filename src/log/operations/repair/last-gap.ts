import type { Log } from '../../log.ts'
import { eachFingerprint, type Fingerprint } from '../scrub/digest.ts'

/**
 * Returns an offset from which the log has every tombstone and marker. After a start `log.purge` is only an upper
 * bound, so this reads the batch headers between the last damage and that bound.
 * @throws ProtocolError if they are damaged too, or change meanwhile
 */
export async function endOfLastGap(log: Log): Promise<number> {
  const end = Math.min(log.purge.to, log.logEndOffset)
  const start = Math.min(end, log.damage.ranges.at(-1)?.end ?? log.localLogStartOffset)
  const range = { start, end: Math.min(end, log.writtenEndOffset) }
  let [gapEnd, next] = [start, start]
  const visit = (print: Fingerprint): void => {
    if (print.kind === 'compacted') gapEnd = print.end
    else if (print.start > next) gapEnd = print.start
    next = print.end
  }
  if (start < range.end) await log.repair.readIntact(range, (segment) => eachFingerprint(log, segment, range, visit))
  return next < end ? end : gapEnd
}
