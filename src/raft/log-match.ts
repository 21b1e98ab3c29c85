import type { Offset } from '../base/brand.ts'
import type { EpochEnd, LogView, SnapshotId } from './types.ts'

/** Result of comparing the end of a follower's log with the leader's log. */
export type FetchPosition =
  | { readonly kind: 'valid' }
  | { readonly kind: 'snapshot'; readonly id: SnapshotId }
  | { readonly kind: 'diverging'; readonly end: EpochEnd }

const VALID: FetchPosition = { kind: 'valid' }

/**
 * Compares a follower's log with the leader's log. The follower's log ends at `offset`, and its last record has the
 * leader epoch `epoch`.
 */
export function positionOf(log: LogView, offset: Offset, epoch: number): FetchPosition {
  const { latestSnapshot, oldestSnapshot, startOffset } = log
  // A follower with an empty log is sent the latest snapshot even if the leader's log still starts at offset 0, because
  // the snapshot is smaller than the records that it replaces.
  if (offset === 0 && latestSnapshot !== undefined) return { kind: 'snapshot', id: latestSnapshot }
  if (offset === 0 && startOffset === 0) return VALID
  if (latestSnapshot !== undefined && oldestSnapshot !== undefined) {
    const isBelow = offset < startOffset || epoch < oldestSnapshot.epoch
    if (isBelow || (offset === startOffset && epoch !== oldestSnapshot.epoch)) {
      return { kind: 'snapshot', id: latestSnapshot }
    }
  }
  const end = log.endOfEpoch(epoch)
  return end.epoch !== epoch || end.endOffset < offset ? { kind: 'diverging', end } : VALID
}

/**
 * Returns the offset to which a follower must truncate `log`. The leader has reported that `epoch` ends at `endOffset`
 * in the leader's log.
 */
export function truncationPoint(log: LogView, { epoch, endOffset }: EpochEnd): Offset {
  if (epoch === 0) return Math.min(endOffset, log.endOffset)
  const own = log.endOfEpoch(epoch)
  return own.epoch === epoch ? Math.min(own.endOffset, endOffset) : own.endOffset
}

/**
 * Returns whether another node's log, given by its last epoch and end offset, is at least as up to date as `log`. The
 * epochs are compared first, and the offsets only if the epochs are equal.
 */
export function isUpToDate(log: LogView, { epoch, endOffset }: EpochEnd): boolean {
  return epoch > log.lastEpoch || (epoch === log.lastEpoch && endOffset >= log.endOffset)
}

/** Returns whether a log that ends at `one` is less up to date than a log that ends at `other`. */
export const isBefore = (one: EpochEnd, other: EpochEnd): boolean =>
  (one.epoch - other.epoch || one.endOffset - other.endOffset) < 0
