// This file detects followers that have missed deletions. While a follower was offline, the leader's compaction may
// have removed a tombstone or transaction marker that the follower has not seen. The follower would keep the deleted
// value or the open transaction, so it must fetch the whole log again (ADR 14).
import { batches } from '../../../protocol/records/batch.ts'
import { hasGaps } from '../../log/purge.ts'
import { isCompacted, isDeleted } from '../../log/topic-config.ts'
import type { Partition } from '../partition.ts'
import type { FetchPartition } from '../types.ts'

/**
 * If a follower's log is empty, notes that the follower does not need the tombstones that compaction has removed so
 * far: it has no old records to delete. Call this function before reading records for the follower.
 */
export function noteEmptyFollower({ leaderState, log }: Partition, replicaId: number, asked: FetchPartition): void {
  if (asked.fetchOffset > Math.max(0, asked.logStartOffset)) return
  const remote = leaderState?.remote(replicaId)
  if (remote !== undefined) remote.copyBeganAt = log.purge
}

/** Returns whether a follower fetches from offsets at which compaction may have removed tombstones or markers. */
export function mayMissDeletions(
  { leaderState, log }: Partition,
  replicaId: number,
  { fetchOffset }: FetchPartition,
): boolean {
  if (fetchOffset >= log.purge.to || leaderState?.remote(replicaId)?.copyBeganAt === log.purge) return false
  return isCompacted(log.config) || log.compactedTo !== undefined
}

/**
 * Returns whether the records that were read for a follower may lack a tombstone or transaction marker that it needs.
 * Call it only if `mayMissDeletions` has returned true.
 */
export function missesDeletions({ fetchOffset }: FetchPartition, records: readonly Buffer[]): boolean {
  return hasGaps(batches(records.length === 1 ? records[0]! : Buffer.concat(records)), fetchOffset)
}

/**
 * Returns whether a follower outside of the ISR has lost the first segments of its log. The sign of such a loss is a
 * log start offset above the leader's. Returns false if cleanup.policy includes `delete`, because retention could have
 * removed those segments.
 */
export function lacksLogStart(
  { leaderState, log, elr }: Partition,
  replicaId: number,
  { logStartOffset }: FetchPartition,
): boolean {
  if (logStartOffset <= log.logStartOffset || isDeleted(log.config)) return false
  return leaderState?.remote(replicaId) !== undefined && ![...leaderState.maximalIsr, ...elr].includes(replicaId)
}

/** Returns the diverging epoch that makes an Odradek or Apache Kafka follower truncate its whole log (KIP-595). */
export const divergenceAtStart = ({ lastFetchedEpoch }: FetchPartition) => ({
  epoch: Math.max(0, lastFetchedEpoch),
  endOffset: 0,
})
