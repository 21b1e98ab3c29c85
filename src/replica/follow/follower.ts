import { ErrorCode } from '../../../protocol/errors.ts'
import type { LeaderEpoch, Offset } from '../../base/brand.ts'
import type { TruncationTarget } from '../../log/operations/truncate/truncation.ts'
import type { SetAsideReason } from '../../log/shared/set-aside.ts'

/** The information about a follower's log that is needed to decide where to truncate the log. */
export interface FollowerLog {
  readonly logStartOffset: Offset
  readonly logEndOffset: Offset
  readonly highWatermark: Offset
  /** The newest leader epoch in the log's leader epoch cache, or -1 if the cache is empty. */
  readonly latestEpoch: LeaderEpoch
  /**
   * Looks up where `epoch` ends in this log, as OffsetForLeaderEpoch does. For example, in a log with the epochs 3 and
   * 5:
   * - 3 and 4 both give epoch 3 and its end offset
   * - 2 gives epoch 2 and the start offset of epoch 3
   * - 6, or a negative epoch, gives -1 in both fields
   */
  endOffsetForEpoch(epoch: LeaderEpoch): { epoch: LeaderEpoch; endOffset: Offset }
}

/** Says how a follower's log must be truncated before the next fetch. */
export type Truncation = { kind: 'none' } | TruncationTarget

const NONE: Truncation = { kind: 'none' }

/**
 * Returns how a follower must truncate its log before its first fetch from a leader. A log with leader epochs is not
 * truncated yet, since the Fetch response will reveal where the logs diverge (KIP-101). A log without epochs is
 * truncated to its high watermark, since only the records below that offset are known to match the leader's.
 */
export function truncationAtStart(log: FollowerLog): Truncation {
  if (log.latestEpoch >= 0 || log.highWatermark >= log.logEndOffset) return NONE
  return { kind: 'cut', to: log.highWatermark }
}

/**
 * Returns how a follower must truncate its log when a Fetch response reports a diverging epoch. For example, the
 * follower's log ends in epoch 5, but the leader has only epochs 3 and 6. The response then gives epoch 3 and the
 * offset at which epoch 3 ends on the leader. The follower truncates to that offset, or to its own end of epoch 3 if
 * that is lower.
 */
export function truncationForDivergence(
  log: FollowerLog,
  leader: { epoch: LeaderEpoch; endOffset: Offset },
  fetchOffset: Offset,
): Truncation {
  if (leader.endOffset < 0) return { kind: 'cut', to: fetchOffset }
  if (leader.epoch < 0) return { kind: 'cut', to: Math.min(leader.endOffset, log.logEndOffset) }
  const own = log.endOffsetForEpoch(leader.epoch)
  if (own.endOffset < 0) return { kind: 'cut', to: Math.min(leader.endOffset, log.logEndOffset) }
  // The follower has no records of the epoch that the leader has reported. The follower truncates to the end of the
  // closest earlier epoch in its own log. The next fetch compares the two logs again.
  if (own.epoch !== leader.epoch) return { kind: 'cut', to: Math.min(own.endOffset, log.logEndOffset) }
  return { kind: 'cut', to: Math.min(leader.endOffset, own.endOffset, log.logEndOffset) }
}

/**
 * Returns how a follower must truncate its log after OFFSET_OUT_OF_RANGE. A log that is longer than the leader's, which
 * can happen after an unclean election, is truncated to the leader's log end offset. A log that ends before the
 * leader's log start offset is emptied and begins again at that offset. Any other log stays as it is.
 */
export function truncationOutOfRange(log: FollowerLog, leader: { start: Offset; end: Offset }): Truncation {
  if (leader.end < log.logEndOffset) return { kind: 'cut', to: leader.end }
  if (leader.start > log.logEndOffset) return { kind: 'restart', at: leader.start }
  return NONE
}

/** What a follower knows when it truncates its log. */
export interface TruncationContext {
  readonly highWatermark: Offset
  readonly isInSync: boolean
  /** True if the leader was elected uncleanly, and may lack committed records that this follower has. */
  readonly mayExceedLeader: boolean
  /** True if the leader seems to demand a new copy of the log (ADR 14). */
  readonly isRefetched: boolean
}

/**
 * Returns why the truncated records are set aside, or undefined if the leader has deleted them or they were never
 * committed. A follower's high watermark lags, so only being in the ISR proves that: an unclean election resets the ISR.
 */
export function reasonToKeep(truncation: Truncation, context: TruncationContext): SetAsideReason | undefined {
  if (truncation.kind !== 'cut') return undefined
  if (context.mayExceedLeader) return 'diverged'
  if (context.isRefetched) return 'refetched'
  if (truncation.to < context.highWatermark) return 'diverged'
  return context.isInSync ? undefined : 'unconfirmed'
}

/** How a follower reacts to the error code of a partition in a Fetch response. */
export type Reaction = 'retry' | 'out of range' | 'fail'

/**
 * Decides how a follower reacts to a partition's error code in a Fetch response. `isSameEpoch` is true if the request's
 * leader epoch is still current on this broker.
 */
export function reactionTo(code: ErrorCode, isSameEpoch: boolean): Reaction {
  if (code === ErrorCode.OFFSET_OUT_OF_RANGE) return 'out of range'
  // A newer leader epoch exists that this broker does not know yet. Fetching stops until the metadata with that epoch
  // arrives.
  if (code === ErrorCode.FENCED_LEADER_EPOCH && isSameEpoch) return 'fail'
  return 'retry'
}

export const isDiverging = ({ divergingEpoch }: { divergingEpoch: { epoch: number; endOffset: number } }): boolean =>
  divergingEpoch.endOffset >= 0 || divergingEpoch.epoch >= 0
