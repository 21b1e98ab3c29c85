import { ProtocolError } from '../../../../protocol/errors.ts'
import { DiskError } from '../../../base/disk.ts'
import type { Log } from '../../log.ts'
import type { Segment } from '../../segment/segment.ts'
import { AbortChecks } from '../../state/damage/abort-checks.ts'
import type { ScrubPace } from './pace.ts'
import { type Flaw, SegmentChanged } from './segment-scrub.ts'

export interface LogScrubOptions {
  readonly pace: ScrubPace
  /** Replaces the files of a segment. It throws a DiskError or a ProtocolError if it cannot. */
  mend(segment: Segment, flaw: Flaw): Promise<void>
  onFlaw(flaw: Flaw): void
  /** Called when all segments below `offset` are checked. */
  onProgress(offset: number): void
}

/** How often a segment is begun if the log keeps changing under the check or the repair. */
const ATTEMPTS = 3

/** Scrubs the segments of a log from the offset `from` to its present end. Damaged records go to `log.damage`. */
export async function scrubLog(log: Log, from: number, options: LogScrubOptions): Promise<void> {
  const aborts = new AbortChecks()
  const end = log.logEndOffset
  let previous: Segment | undefined
  for (let offset = from; offset <= end && !log.isClosed;) {
    const wanted = Math.max(offset, log.logStartOffset)
    const index = Math.max(
      0,
      log.segments.findLastIndex(({ baseOffset }) => baseOffset <= wanted),
    )
    const [segment, next] = [log.segments[index]!, log.segments[index + 1]]
    // Compaction removes the records of an aborted transaction first, and then its entry in a later segment.
    if (log.segments[index - 1] !== previous) aborts.forget()
    const flaw = await scrubSegment(log, segment, aborts, options)
    if (flaw !== undefined) options.onFlaw(flaw)
    if (next === undefined) return
    previous = flaw?.isRepaired ? log.segments.find(({ baseOffset }) => baseOffset === segment.baseOffset) : segment
    offset = next.baseOffset
    options.onProgress(offset)
  }
}

/** A segment that is replaced meanwhile needs no check, since compaction and repair verify what they copy. */
async function scrubSegment(
  log: Log,
  segment: Segment,
  aborts: AbortChecks,
  { pace, mend }: LogScrubOptions,
): Promise<Flaw | undefined> {
  let flaw: Flaw | undefined
  for (let attempt = 1; !log.isClosed && !segment.isRemoved; attempt++) {
    try {
      flaw ??= await log.repair.scrub(segment, pace, aborts)
      if (flaw !== undefined && !flaw.isRepaired) await mend(segment, flaw)
      return flaw && { ...flaw, isRepaired: true }
    } catch (error) {
      if (!(error instanceof SegmentChanged || error instanceof DiskError || error instanceof ProtocolError))
        throw error
      pace.ensureRunning()
      aborts.forget()
      if (attempt === ATTEMPTS) return failure(flaw ?? { file: segment.path, reason: 'it was not checked' }, error)
    }
  }
  return undefined
}

const failure = ({ file, reason }: Flaw, { message }: Error): Flaw => ({ file, reason: `${reason} (${message})` })
