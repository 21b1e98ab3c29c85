// A leader that skips its own damage, as Apache Kafka and earlier releases may, sends a gap. So does the leader of a
// topic that was loaded from a dump. The other replicas show the difference (ADR 23).

import { type BatchView, batches } from '../../../protocol/records/batch.ts'
import { hasGaps } from '../../log/state/purge.ts'
import { isCompacted } from '../../log/topic-config.ts'
import type { Partition } from '../partition.ts'
import type { PartitionAnswer } from '../ports.ts'
import type { PeerReader } from '../repair/peer-reader.ts'
import { batchesBelow, firstSkipped } from '../repair/shared-gaps.ts'
import type { FetchState } from './fetch-state.ts'

/** Returns whether fetched records skip committed offsets, and neither the policy nor the leader names compaction. */
export function hasUnexplainedGap({ log }: Partition, records: Buffer, answer: PartitionAnswer): boolean {
  const { highWatermark, compactedTo } = answer
  let next = log.logEndOffset
  if (next >= highWatermark || compactedTo >= 0 || isCompacted(log.config)) return false
  for (const batch of batches(records)) {
    if (batch.baseOffset > next) return next < highWatermark
    next = batch.nextOffset
  }
  return false
}

export interface GapVerdict {
  /** The batches to append: those of the leader, or those of a replica that has what the leader skips. */
  readonly records?: Buffer
  /** Why the leader's batches are not taken. */
  readonly refusal?: string | undefined
}

/** Compares the batches that the leader has sent with those of the other replicas. */
export async function checkGaps(
  peers: PeerReader,
  { partition, fetchOffset: offset }: FetchState,
  fetched: readonly BatchView[],
): Promise<GapVerdict> {
  if (fetched.length === 0) return {}
  let taken = fetched
  let refusal: string | undefined
  for (const brokerId of peers.of(partition)) {
    if (brokerId === partition.leader) continue
    const isInSync = partition.isr.includes(brokerId)
    const copy = await peers.read(brokerId, partition, offset)
    if (copy === undefined && isInSync)
      return { refusal: `the leader skips offsets, and broker ${brokerId} does not say whether it has them` }
    const last = taken.at(-1)!
    // A replica outside the ISR may have diverged, but not within an epoch that the leader's batches continue.
    const theirs = copy?.batches.filter(({ nextOffset }) => nextOffset <= last.nextOffset) ?? []
    if (!isInSync && theirs.at(-1)?.partitionLeaderEpoch !== last.partitionLeaderEpoch) continue
    const skipped = firstSkipped(taken, theirs)
    const skippedByThem = firstSkipped(theirs, taken)
    if (skipped < skippedByThem) {
      taken = batchesBelow(theirs, skippedByThem)
      refusal = `the leader skips offset ${skipped}; copying it from broker ${brokerId}`
      if (!hasGaps(taken, offset)) break
    } else {
      taken = batchesBelow(taken, Math.min(skipped, copy?.batches.at(-1)?.nextOffset ?? skipped))
    }
  }
  return { records: Buffer.concat(taken.map(({ bytes }) => bytes)), refusal }
}
