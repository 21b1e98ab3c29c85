// This file detects followers that have missed deletions. While a follower was offline, the leader's compaction may
// have removed a tombstone or transaction marker that the follower has not seen. The follower would keep the deleted
// value or the open transaction, so it must fetch the whole log again (ADR 14).

import { ProtocolError } from '../../../protocol/errors.ts'
import { batches } from '../../../protocol/records/batch.ts'
import { DiskError, unless } from '../../base/disk.ts'
import { briefly, type Reading } from '../../log/files/disk-reader.ts'
import type { Segment } from '../../log/segment/segment.ts'
import { SuspectedDamage } from '../../log/segment/suspected-damage.ts'
import { hasGaps } from '../../log/state/purge.ts'
import { isCompacted, isDeleted } from '../../log/topic-config.ts'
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
  return isCompacted(log.config) || log.compactedTo !== undefined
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
 * Returns false if a brief look cannot tell, since most followers that return stand at the end of an epoch.
 */
export function endsInGap(partition: Partition, replicaId: number, asked: FetchPartition): boolean {
  const { log } = partition
  const { fetchOffset, lastFetchedEpoch } = asked
  const last = fetchOffset - 1
  if (lastFetchedEpoch < 0 || log.epochOf(fetchOffset) <= lastFetchedEpoch || log.damage.at(last)) return false
  if (last < log.localLogStartOffset || last >= log.writtenEndOffset || !isOutOfSync(partition, replicaId)) return false
  const segment = log.segments.findLast(({ baseOffset }) => baseOffset <= last)
  const isUnreadable = (error: unknown) => error instanceof SuspectedDamage || error instanceof DiskError
  return !segment || unless(isUnreadable, false, () => segment.readSync(briefly(lacks(segment, last))) ?? false)
}

function* lacks(segment: Segment, offset: number): Reading<boolean> {
  const found = yield* segment.locate(offset)
  return found === undefined || found.batch.baseOffset > offset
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
  if (remote.copyCheck !== undefined) return remote.copyCheck === 'passed'
  remote.copyCheck = 'running'
  log.repair.examineBelow(fetchOffset).then(
    () => {
      remote.copyCheck = 'passed'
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
