import { ErrorCode, ProtocolError } from '../../../../protocol/errors.ts'
import { reads, runAtOnce, runFilesSync } from '../../files/disk-work.ts'
import type { Job } from '../../state/job-slot.ts'
import { emptyProducers, replayTo } from '../../state/replay.ts'
import type { OperationParts } from '../parts.ts'
import { COPY_BYTES, writeAborts } from './segment-repair.ts'

/**
 * Gives a tiered log the producer snapshot at its local start back, and derives the aborts anew until the transactions
 * in that snapshot have ended. The snapshot is written last, so that an interrupted run is repeated.
 */
export async function restoreFirstSnapshot(
  parts: OperationParts,
  job: Job,
  offset: number,
  bytes: Buffer,
): Promise<void> {
  const { log, roller, flusher } = parts
  const { segments, producers, environment } = log
  using replayed = emptyProducers(log, producers.snapshots)
  const isOpen = () => replayed.openTransactions.some(({ txnFirstOffset }) => txnFirstOffset! < offset)
  const ensureUsable = (isComplete = true): void => {
    if (!isComplete || !job.hasSlot() || segments.first.baseOffset !== offset || replayed.isPartial)
      throw new ProtocolError(ErrorCode.OPERATION_NOT_ATTEMPTED, `${log.dir} is damaged, or has changed meanwhile`)
  }
  ensureUsable()
  replayed.restore(offset, bytes)
  while (isOpen() && replayed.endOffset < log.logEndOffset) {
    const isLast = segments.holding(replayed.endOffset) === segments.active
    if (isLast && segments.active.sizeBytes > COPY_BYTES) log.guard(() => roller.roll(log.logEndOffset))
    const end = segments.next(segments.holding(replayed.endOffset)!)?.baseOffset
    log.guard(() => log.writeQueued())
    const replay = replayTo(log, replayed, end ?? log.logEndOffset)
    const aborts =
      end === undefined
        ? log.guard(() => runFilesSync(environment.files, replay))
        : await log.inSlices(reads(environment.files, replay))
    ensureUsable(aborts !== undefined)
    runAtOnce(writeAborts(parts, aborts!))
  }
  const trusted = replayed.endOffset + (isOpen() ? 1 : 0)
  log.guard(() => producers.snapshots.removeWhere((other) => other < trusted))
  if (isOpen()) producers.adopt(replayed)
  producers.onHighWatermark(log.highWatermark)
  flusher.namesChanged()
  await flusher.flushNames()
  ensureUsable()
  log.guard(() => producers.snapshots.write(offset, bytes))
}
