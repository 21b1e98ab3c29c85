import { NO_LEADER_EPOCH } from '../../../../protocol/records/batch.ts'
import type { Log } from '../../log.ts'
import { filler, type Piece } from '../../state/damage/copies.ts'

/** Gives up the records in the known damage of a log. Empty batches take their place, which other replicas can copy. */
export async function acceptLoss(log: Log): Promise<void> {
  log.repair.acceptCompactedGaps()
  const read = async (offset: number, end: number): Promise<Piece> => {
    const { entries } = log.epochs
    const next = Math.min(end, entries.find(({ startOffset }) => startOffset > offset)?.startOffset ?? end)
    const epoch = log.epochs.epochAt(offset) ?? entries[0]?.epoch ?? NO_LEADER_EPOCH
    return { batches: [filler(offset, next, epoch)], next }
  }
  await log.repair.run({ read }, log.damage.ranges)
}
