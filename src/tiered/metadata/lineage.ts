// After an unclean election the store has records that the log has lost, at offsets that it uses again. A record in the
// store belongs to a log only if both give its offset the same leader epoch.
import type { EpochEntry } from '../../../protocol/checkpoint/leader-epoch-checkpoint.ts'
import { countWhile } from '../../base/count-while.ts'
import type { Log } from '../../log/log.ts'
import type { Catalog, RemoteSegment } from './catalog.ts'

export type Epochs = readonly Readonly<EpochEntry>[]

/** A segment, of which the records below `end` belong to the log. */
export interface Piece {
  readonly segment: RemoteSegment
  readonly end: number
}

const begunBy = (epochs: Epochs, offset: number): number =>
  countWhile(epochs.length, (i) => epochs[i]!.startOffset <= offset)

export const epochAt = (epochs: Epochs, offset: number): number | undefined =>
  epochs[begunBy(epochs, offset) - 1]?.epoch

const nextChange = (epochs: Epochs, offset: number): number =>
  epochs[begunBy(epochs, offset)]?.startOffset ?? Number.POSITIVE_INFINITY

/** Returns the first offset from `from` on that the segment does not share with a log of these epochs. */
export function sharedEnd({ leaderEpochs: own, endOffset }: RemoteSegment, epochs: Epochs, from: number): number {
  // A segment lists no epochs below the log start offset of its writer. Logs that share a record share the earlier ones.
  let offset = Math.max(from, own[0]?.startOffset ?? from)
  if (own.length === 0 || epochAt(own, offset) !== epochAt(epochs, offset)) return from
  while (offset <= endOffset && epochAt(own, offset) === epochAt(epochs, offset))
    offset = Math.min(nextChange(own, offset), nextChange(epochs, offset))
  return Math.min(offset, endOffset + 1)
}

export const belongsTo = (segment: RemoteSegment, { epochs, logStartOffset, logEndOffset }: Log): boolean =>
  segment.endOffset < logEndOffset &&
  sharedEnd(segment, epochs.entries, Math.max(segment.startOffset, logStartOffset)) > segment.endOffset

/** Returns whether the log has other records than the segment from their first common offset on, and of a later epoch. */
export function isReplaced(segment: RemoteSegment, { epochs, logStartOffset, logEndOffset }: Log): boolean {
  const from = Math.max(segment.startOffset, logStartOffset)
  const epoch = epochAt(epochs.entries, Math.min(from, logEndOffset - 1))
  return epoch !== undefined && epoch > lastEpochOf(segment)
}

/** Prefers a copy that is not known to be lost or damaged. */
export function pieceAt(catalog: Catalog, epochs: Epochs, offset: number): Piece | undefined {
  let lost: Piece | undefined
  for (const segment of catalog.holding(offset)) {
    const end = sharedEnd(segment, epochs, offset)
    if (end <= offset) continue
    if (!catalog.losses.has(segment)) return { segment, end }
    lost = { segment, end }
  }
  return lost
}

/** Returns the pieces of a log from `from` on, and passes over offsets that the store lacks. */
export function piecesFrom(catalog: Catalog, epochs: Epochs, from: number): (Piece & { readonly start: number })[] {
  const pieces = []
  let offset = from
  for (const segment of catalog.finished.toSorted((one, other) => one.startOffset - other.startOffset)) {
    const start = Math.max(offset, segment.startOffset)
    const end = sharedEnd(segment, epochs, start)
    if (end <= start) continue
    pieces.push({ segment, start, end })
    offset = end
  }
  return pieces
}

/**
 * Returns the offset up to which the store has every local record. A segment counts only if all of it belongs to the
 * log, because a new follower takes the producer state at its end.
 */
export function uploadedEnd(catalog: Catalog, log: Log): number {
  const endFrom = (offset: number): number => {
    for (const segment of catalog.holding(offset))
      if (!catalog.losses.has(segment) && belongsTo(segment, log)) return segment.endOffset + 1
    return offset
  }
  let offset = log.localLogStartOffset
  for (let end = endFrom(offset); end > offset; end = endFrom(offset)) offset = end
  return offset
}

/** Returns the highest offset that was uploaded, or -1. As in Apache Kafka, it may lie below the log start offset. */
export function lastUploaded(catalog: Catalog, log: Log): number {
  const end = uploadedEnd(catalog, log)
  if (end > log.logStartOffset) return end - 1
  const lastExpired = catalog.finished.findLast(({ endOffset }) => endOffset < end)?.endOffset ?? -1
  return Math.max(lastExpired, Math.min(catalog.deletedEnd, end) - 1)
}

/** A log that has lost its file of leader epochs finds only those of its local records. Adds the earlier ones. */
export function restoreEpochs(catalog: Catalog, { epochs, logStartOffset, localLogStartOffset }: Log): void {
  for (;;) {
    const first = epochs.entries[0]
    const known = Math.min(first?.startOffset ?? localLogStartOffset, localLogStartOffset)
    if (known <= logStartOffset) return
    const [newest] = [...catalog.holding(known - 1)]
      .flatMap(({ leaderEpochs }) => leaderEpochs[begunBy(leaderEpochs, known - 1) - 1] ?? [])
      .filter(({ epoch }) => epoch <= (first?.epoch ?? epoch))
      .sort((one, other) => other.epoch - one.epoch)
    if (newest === undefined) return
    epochs.correct(newest.epoch, Math.max(newest.startOffset, logStartOffset), known)
  }
}

export const lastEpochOf = ({ leaderEpochs }: RemoteSegment): number => leaderEpochs.at(-1)?.epoch ?? -1

/** The log that the latest leader has uploaded. */
export interface StoredLog {
  readonly last: RemoteSegment
  readonly epochs: Epochs
}

export function storedLog({ finished }: Catalog): StoredLog | undefined {
  const [last, ...others] = finished.toSorted(
    (one, other) => lastEpochOf(other) - lastEpochOf(one) || other.endOffset - one.endOffset,
  )
  if (last === undefined || last.leaderEpochs.length === 0) return undefined
  let epochs = last.leaderEpochs
  for (const { leaderEpochs } of others) {
    const first = epochs[0]!
    const earlier = leaderEpochs.filter((one) => one.startOffset < first.startOffset && one.epoch <= first.epoch)
    epochs = [...earlier, ...epochs.slice(earlier.at(-1)?.epoch === first.epoch ? 1 : 0)]
  }
  return { last, epochs }
}

/** Returns the ranges in [from, to) for which no segment of a log with these epochs is listed. */
export function gapsIn(catalog: Catalog, epochs: Epochs, from: number, to: number): { start: number; end: number }[] {
  const gaps = []
  let offset = from
  for (const { start, end } of [...piecesFrom(catalog, epochs, from), { start: to, end: to }]) {
    if (offset < Math.min(start, to)) gaps.push({ start: offset, end: Math.min(start, to) })
    offset = end
  }
  return gaps
}

/** Returns whether some offsets of a segment are neither on the disk nor in a complete segment. */
export function fillsGap({ startOffset, endOffset }: RemoteSegment, catalog: Catalog, log: Log): boolean {
  const [from, to] = [Math.max(startOffset, log.logStartOffset), Math.min(endOffset + 1, log.localLogStartOffset)]
  return from < to && gapsIn(catalog, log.epochs.entries, from, to).length > 0
}

/** Returns the epochs of the offsets [start, end), as a segment lists them. */
export const epochsIn = (epochs: Epochs, start: number, end: number): Epochs =>
  epochs
    .filter(({ startOffset }, i) => startOffset < end && (epochs[i + 1]?.startOffset ?? end) > start)
    .map(({ epoch, startOffset }) => ({ epoch, startOffset: Math.max(startOffset, start) }))
