import { BatchView, NO_TIMESTAMP } from '../../../../protocol/records/batch.ts'
import { buildBatch } from '../../../../protocol/records/build.ts'
import type { LeaderEpochs } from '../side-files/leader-epochs.ts'

/** What a log holds from some offset up to `next`. Offsets that no batch covers are a legal gap, unless `isMissing`. */
export interface Piece {
  readonly batches: readonly BatchView[]
  readonly next: number
  readonly isMissing?: boolean
  /** True if all its offsets are given up, also those that have a new transaction marker in place of a filler. */
  readonly isGivenUp?: boolean
}

/** Supplies a repair with verified batches. A piece begins at `offset`, and ends above it and at most at `end`. */
export interface CopySource {
  /** Reads damaged offsets from wherever they are intact. */
  read(offset: number, end: number): Promise<Piece>
  /** Without it only the damaged offsets are replaced. */
  readonly reference?: Reference | undefined
}

/** The one replica that a compacted log is made equal to, below `end` (ADR 45). */
export interface Reference {
  readonly end: number
  /** @throws ProtocolError if the replica lacks the offset */
  read(offset: number, end: number): Promise<Piece>
  /** @throws ProtocolError if the replica has changed what it has supplied */
  confirm(): Promise<void>
}

/** Returns an empty batch that stands for the lost offsets [start, end), so that replicas and readers see no gap. */
export const filler = (start: number, end: number, leaderEpoch: number): BatchView =>
  BatchView.at(buildBatch({ baseOffset: start, lastOffsetDelta: end - start - 1, leaderEpoch, records: [] }))

export const isFiller = (batch: BatchView): boolean =>
  batch.recordCount === 0 && !batch.hasProducerId && batch.maxTimestamp === NO_TIMESTAMP

/**
 * Returns the part of another replica's batches that belongs at [offset, end) in a log, or undefined if none does. The
 * leader epochs show whether the batches are from the log's own history, or from a replica that has diverged.
 */
export function pieceOf(
  log: { readonly epochs: LeaderEpochs; readonly logStartOffset: number },
  copy: readonly BatchView[],
  offset: number,
  end: number,
): Piece | undefined {
  const batches: BatchView[] = []
  // A start cannot see the epochs that begin inside damage, so the epoch after the damage is the only upper bound.
  const highest = log.epochs.epochAt(end) ?? Number.POSITIVE_INFINITY
  for (const batch of copy) {
    const { baseOffset, nextOffset, partitionLeaderEpoch: epoch } = batch
    if (epoch >= 0 && epoch < (log.epochs.epochAt(Math.min(Math.max(baseOffset, offset), end)) ?? 0)) break
    if (baseOffset >= end) return { batches, next: end }
    if (epoch > highest) break
    if (isFiller(batch)) {
      // A filler is a piece of its own, so that the caller can prefer a replica that has the records.
      if (batches.length === 0) batches.push(filler(Math.max(baseOffset, offset), Math.min(nextOffset, end), epoch))
      break
    }
    if (nextOffset > end || (baseOffset < offset && offset > log.logStartOffset)) break
    batches.push(batch)
  }
  return batches.length === 0 ? undefined : { batches, next: batches.at(-1)!.nextOffset }
}
