// This file detects followers that have missed deletions. While a follower was offline, the leader's compaction may
// have removed a tombstone or transaction marker that the follower has not seen. The follower would keep the deleted
// value or the open transaction, so it must fetch the whole log again (ADR 14).

import { ProtocolError } from '../../../protocol/errors.ts'
import { batches } from '../../../protocol/records/batch.ts'
import { DiskError } from '../../base/disk.ts'
import type { Log } from '../../log/log.ts'
import { readCopies } from '../../log/operations/read/log-read.ts'
import { hasGaps } from '../../log/state/purge.ts'
import { isDeleted } from '../../log/topic-config.ts'
import type { RemoteReplica } from '../isr/remote-replica.ts'
import type { Partition } from '../partition.ts'
import type { FetchPartition } from '../types.ts'

/**
 * Detects a follower that starts from an empty log, and remembers how far compaction has removed tombstones at that
 * moment. Such a follower has no stale values, so it does not need the tombstones that are already gone. Call this
 * function before reading records for the follower.
 */
export function noteEmptyFollower({ leaderState, log }: Partition, replicaId: number, asked: FetchPartition): void {
  if (asked.fetchOffset > Math.max(0, asked.logStartOffset)) return
  const remote = leaderState?.remote(replicaId)
  if (remote === undefined) return
  remote.copyBeganAt = log.purge
  remote.copyCheck = undefined
  remote.checkedEnd = asked.fetchOffset
}

/**
 * Returns whether a follower may miss tombstones or transaction markers that compaction removed before the follower
 * could fetch them.
 */
export function mayMissDeletions(
  { leaderState, log }: Partition,
  replicaId: number,
  { fetchOffset }: FetchPartition,
): boolean {
  if (fetchOffset >= log.purge.to) return false
  // A half-copied log may itself have a value and lack its tombstone (ADR 45).
  if (leaderState?.remote(replicaId)?.copyBeganAt === log.purge && !log.damage.isHalfCopied) return false
  return log.mayHaveGaps
}

/**
 * Returns whether the records read for a follower have gaps in their offsets. A gap may be a tombstone or transaction
 * marker that compaction removed before the follower copied it. Call this only if `mayMissDeletions` has returned true.
 */
export function missesDeletions({ fetchOffset }: FetchPartition, records: readonly Buffer[]): boolean {
  return hasGaps(batches(records.length === 1 ? records[0]! : Buffer.concat(records)), fetchOffset)
}

const isOutOfSync = ({ leaderState, elr }: Partition, replicaId: number): boolean =>
  leaderState?.remote(replicaId) !== undefined && ![...leaderState.maximalIsr, ...elr].includes(replicaId)

/**
 * Returns whether a follower's log ends in a gap before a newer leader epoch. A copy of a compacted log cannot tell
 * where in that gap the epoch began, so the follower's last records may never have been committed.
 */
export function endsInGap(partition: Partition, replicaId: number, asked: FetchPartition): boolean | Promise<boolean> {
  const { log, leaderState } = partition
  const { fetchOffset, lastFetchedEpoch } = asked
  if (fetchOffset >= log.purge.to || fetchOffset <= log.localLogStartOffset || lastFetchedEpoch < 0) return false
  if (!log.mayHaveGaps) return false
  const remote = leaderState?.remote(replicaId)
  if (remote === undefined || fetchOffset >= remote.checkedEnd || !isOutOfSync(partition, replicaId)) return false
  const damaged = log.damage.at(fetchOffset - 1)
  if (damaged !== undefined) return lastFetchedEpoch < log.epochOf(damaged.end) && log.damage.mayHideEpochGap(damaged)
  return log.epochOf(fetchOffset - 1) !== log.latestEpoch && isGapBefore(log, remote, asked)
}

async function isGapBefore(log: Log, remote: RemoteReplica, asked: FetchPartition): Promise<boolean> {
  const offset = asked.fetchOffset - 1
  const [next] = await readCopies(log, { offset, upTo: log.logEndOffset, maxBytes: 1, failsFast: true })
  const isGap = next !== undefined && next.baseOffset > offset && next.partitionLeaderEpoch > asked.lastFetchedEpoch
  if (!isGap) remote.checkedEnd = asked.fetchOffset
  return isGap
}

/**
 * Returns whether a follower outside the ISR has lost its oldest segments. Such a loss is assumed if the follower's log
 * starts at a higher offset than the leader's log. The check is skipped for topics with the `delete` cleanup policy,
 * where retention could explain the difference.
 */
export function lacksLogStart(partition: Partition, replicaId: number, { logStartOffset }: FetchPartition): boolean {
  const { log } = partition
  return logStartOffset > log.logStartOffset && !isDeleted(log.config) && isOutOfSync(partition, replicaId)
}

/**
 * Returns whether this leader has just scanned its own copy of what a follower would give up. The first call begins
 * that check. Without it, the follower might empty the log that has the last intact copy of a record.
 */
export function hasExaminedCopy(
  { leaderState, log }: Partition,
  replicaId: number,
  { fetchOffset }: FetchPartition,
): boolean {
  const remote = leaderState?.remote(replicaId)
  if (remote === undefined) return false
  if (remote.copyCheck?.offset === fetchOffset) return remote.copyCheck.hasPassed
  const check = { offset: fetchOffset, hasPassed: false }
  remote.copyCheck = check
  log.repair.examineBelow(fetchOffset).then(
    () => {
      check.hasPassed = true
    },
    (error: unknown) => {
      if (!(error instanceof ProtocolError || error instanceof DiskError)) throw error
      remote.copyCheck = undefined
    },
  )
  return false
}

/**
 * Returns a `divergingEpoch` for a Fetch response (KIP-595), saying that the logs diverge at offset 0. The follower
 * then truncates its whole log, whether it runs Odradek or Apache Kafka.
 */
export const divergenceAtStart = ({ lastFetchedEpoch }: FetchPartition) => ({
  epoch: Math.max(0, lastFetchedEpoch),
  endOffset: 0,
})
