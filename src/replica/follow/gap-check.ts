// A leader that skips its own damage, as Apache Kafka and earlier releases may, sends a gap. So does the leader of a
// topic that was once compacted, or loaded from a dump. The other replicas show the difference (ADR 23).
import { type BatchView, batches } from '../../../protocol/records/batch.ts'
import { isCompacted } from '../../log/topic-config.ts'
import type { Partition } from '../partition.ts'
import type { PeerReader } from '../repair/peer-reader.ts'

/** Returns whether fetched records skip committed offsets of a topic that is not compacted. */
export function hasUnexplainedGap({ log }: Partition, records: Buffer, highWatermark: number): boolean {
  let next = log.logEndOffset
  if (next >= highWatermark || isCompacted(log.config)) return false
  for (const batch of batches(records)) {
    if (batch.baseOffset > next) return next < highWatermark
    next = batch.nextOffset
  }
  return false
}

export type GapVerdict =
  /** No other replica has records in the gaps of these batches. */
  | { kind: 'confirmed'; batches: readonly BatchView[] }
  /** A replica has the record at `offset`, which the leader has skipped. Its batches replace those of the leader. */
  | { kind: 'refuted'; brokerId: number; offset: number; batches: readonly BatchView[] }
  | { kind: 'undecided'; brokerId: number }

/** Compares the batches that the leader sent for `offset` with those of the other replicas. */
export async function checkGaps(
  peers: PeerReader,
  partition: Partition,
  offset: number,
  fetched: readonly BatchView[],
): Promise<GapVerdict> {
  const bases = new Set(fetched.map(({ baseOffset }) => baseOffset))
  const last = fetched.at(-1)!
  let end = last.nextOffset
  for (const brokerId of peers.of(partition)) {
    if (brokerId === partition.leader) continue
    const isInSync = partition.isr.includes(brokerId)
    const copy = await peers.read(brokerId, partition, offset)
    if (copy === undefined && isInSync) return { kind: 'undecided', brokerId }
    // A replica outside the ISR may have diverged, but not within an epoch that the leader's batches continue.
    const theirs = copy?.batches.filter(({ nextOffset }) => nextOffset <= last.nextOffset) ?? []
    if (!isInSync && theirs.at(-1)?.partitionLeaderEpoch !== last.partitionLeaderEpoch) continue
    const skipped = theirs.find(({ baseOffset, recordCount }) => recordCount !== 0 && !bases.has(baseOffset))
    if (skipped !== undefined) return { kind: 'refuted', brokerId, offset: skipped.baseOffset, batches: theirs }
    end = Math.min(end, copy?.batches.at(-1)?.nextOffset ?? end)
  }
  return { kind: 'confirmed', batches: fetched.filter(({ nextOffset }, i) => i === 0 || nextOffset <= end) }
}
