import type { Offsets } from '../../../../protocol/offsets.ts'
import { NO_LEADER_EPOCH } from '../../../../protocol/records/batch.ts'
import { buildMarker } from '../../../../protocol/records/control.ts'
import type { Log } from '../../log.ts'
import { filler, type Piece } from '../../state/damage/copies.ts'
import { isAmong } from '../../state/damage/log-damage.ts'

/**
 * Gives up the records in the known damage of a log, or in the part that `accepted` names. Empty batches take their
 * place, which other replicas can copy. Returns the ranges that were given up.
 */
export async function acceptLoss(log: Log, accepted: readonly Offsets[] = log.damage.ranges): Promise<Offsets[]> {
  log.repair.acceptCompactedGaps()
  const ranges = log.damage.ranges.filter((range) => isAmong(range, accepted))
  const read = async (offset: number, end: number): Promise<Piece> => {
    if (!isAmong({ start: offset, end }, ranges)) return { batches: [], next: end, isMissing: true }
    const { entries } = log.epochs
    const next = Math.min(end, entries.find(({ startOffset }) => startOffset > offset)?.startOffset ?? end)
    const epoch = log.epochs.epochAt(offset) ?? entries[0]?.epoch ?? NO_LEADER_EPOCH
    return { batches: [filler(offset, next, epoch)], next }
  }
  return log.repair.run({ read }, ranges)
}

/**
 * Accepts a loss in a log without other replicas. It also aborts the transactions whose marker may have been lost, at
 * which read_committed consumers would wait for good.
 */
export async function acceptLossAlone(log: Log, accepted: readonly Offsets[], nowMs: number): Promise<Offsets[]> {
  const mayLackMarkers = log.producers.isPartial
  const lost = await acceptLoss(log, accepted)
  if (!mayLackMarkers || log.damage.ranges.length > 0) return lost
  const lostTo = lost.at(-1)?.end ?? 0
  for (const { producerId, epoch, coordinatorEpoch, txnFirstOffset, lastOffset } of [
    ...log.producers.producers.values(),
  ]) {
    if (txnFirstOffset === undefined || lastOffset >= lostTo) continue
    const marker = buildMarker({
      producerId,
      producerEpoch: epoch,
      coordinatorEpoch,
      isCommit: false,
      timestamp: nowMs,
    })
    log.appendAsLeader(marker, { leaderEpoch: Math.max(0, log.latestEpoch), origin: 'coordinator', nowMs })
  }
  await log.write()
  await log.flush()
  return lost
}
