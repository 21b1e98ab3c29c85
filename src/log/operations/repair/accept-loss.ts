import type { Offsets } from '../../../../protocol/offsets.ts'
import { BatchView, NO_LEADER_EPOCH } from '../../../../protocol/records/batch.ts'
import { buildMarker } from '../../../../protocol/records/control.ts'
import type { Log } from '../../log.ts'
import { filler, type Piece } from '../../state/damage/copies.ts'
import { isAmong } from '../../state/damage/log-damage.ts'
import type { ProducerEntry } from '../../state/producers/producer-entry.ts'

type Marker = Parameters<typeof buildMarker>[0]
type Outcome = { entry: ProducerEntry; isCommit: boolean }

/**
 * Gives up the records in the known damage of a log, or in the part that `accepted` names. Empty batches take their
 * place, which other replicas can copy. Returns the ranges that were given up.
 * @param markers stand in for lost ones, by offset
 */
export async function acceptLoss(
  log: Log,
  accepted: readonly Offsets[] = log.damage.ranges,
  markers: ReadonlyMap<number, Marker> = new Map(),
): Promise<Offsets[]> {
  log.repair.acceptCompactedGaps()
  const ranges = log.damage.ranges.filter((range) => isAmong(range, accepted))
  const read = async (offset: number, end: number): Promise<Piece> => {
    if (!isAmong({ start: offset, end }, ranges)) return { batches: [], next: end, isMissing: true }
    const { entries } = log.epochs
    const leaderEpoch = log.epochs.epochAt(offset) ?? entries[0]?.epoch ?? NO_LEADER_EPOCH
    const marker = markers.get(offset)
    if (marker !== undefined) {
      const batch = BatchView.at(buildMarker({ ...marker, baseOffset: offset, leaderEpoch }))
      return { batches: [batch], next: offset + 1, isGivenUp: true }
    }
    const next = Math.min(end, entries.find(({ startOffset }) => startOffset > offset)?.startOffset ?? end)
    return { batches: [filler(offset, next, leaderEpoch)], next }
  }
  return log.repair.run({ read }, ranges)
}

/**
 * Accepts a loss in a log without other replicas. It writes lost transaction markers anew as far as the transaction
 * indexes tell the outcome. It aborts the transactions that stay open, at which read_committed consumers would wait for good.
 */
export async function acceptLossAlone(log: Log, accepted: readonly Offsets[], nowMs: number): Promise<Offsets[]> {
  const markers = new Map<number, Marker>()
  const ended = new Set<number>()
  for (const range of log.damage.ranges.filter((range) => isAmong(range, accepted))) {
    const known = (await log.repair.openTransactionsAt(range)).flatMap((entry) => endOf(log, entry, range.end) ?? [])
    // Some that have committed may still have their marker. One that has got a marker may still be open in a snapshot.
    const rank = ({ entry, isCommit }: Outcome) => (ended.has(lastOffsetOf(entry)) ? 2 : Number(isCommit))
    known.sort((one, other) => rank(one) - rank(other))
    for (const [at, { entry, isCommit }] of known.slice(0, range.end - range.start).entries()) {
      markers.set(range.start + at, markerOf(entry, isCommit, nowMs))
      ended.add(lastOffsetOf(entry))
    }
  }
  const running = new Set(
    log.producers.isPartial ? [] : log.producers.openTransactions.map(({ txnFirstOffset }) => txnFirstOffset),
  )
  const lost = await acceptLoss(log, accepted, markers)
  for (const entry of log.producers.openTransactions) {
    if (running.has(entry.txnFirstOffset) || entry.lastOffset >= (lost.at(-1)?.end ?? 0)) continue
    if (log.damage.ranges.some(({ end }) => end > entry.lastOffset)) continue
    const options = { leaderEpoch: Math.max(0, log.latestEpoch), origin: 'coordinator', nowMs } as const
    log.appendAsLeader(buildMarker(markerOf(entry, false, nowMs)), options)
  }
  await log.write()
  await log.flush()
  return lost
}

function markerOf({ producerId, epoch, coordinatorEpoch }: ProducerEntry, isCommit: boolean, nowMs: number): Marker {
  return { producerId, producerEpoch: epoch, coordinatorEpoch, isCommit, timestamp: nowMs }
}

/** Names a transaction by its last intact batch. After a lost marker, the first offset is that of an earlier one. */
const lastOffsetOf = ({ lastOffset, txnFirstOffset }: ProducerEntry): number => Math.max(lastOffset, txnFirstOffset!)

/** Says how a transaction has ended. Returns undefined if it is open, or was aborted from `lostTo` on. */
function endOf(log: Log, entry: ProducerEntry, lostTo: number): Outcome | undefined {
  const [{ producerId }, last] = [entry, lastOffsetOf(entry)]
  if ((log.producers.producers.get(producerId)?.txnFirstOffset ?? lostTo) <= last) return undefined
  for (const segment of log.segments)
    for (const aborted of log.aborts.from(segment, last)) {
      if (aborted.producerId === producerId && aborted.firstOffset <= last)
        return aborted.lastOffset < lostTo ? { entry, isCommit: false } : undefined
      if (aborted.lastStableOffset > last) return { entry, isCommit: true }
    }
  return { entry, isCommit: true }
}
