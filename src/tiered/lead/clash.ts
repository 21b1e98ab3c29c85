// Two copies of a cluster give the same leader epochs to different records. Once a segment is listed, its epochs alone
// say whether it has the records of a log, so one of the other copy could pass for the upload of this copy's records.
import { type BatchView, NO_LEADER_EPOCH } from '../../../protocol/records/batch.ts'
import { release } from '../../base/slabs.ts'
import type { Log } from '../../log/log.ts'
import { readCopies } from '../../log/operations/read/log-read.ts'
import { isFiller } from '../../log/state/damage/copies.ts'
import type { Catalog, RemoteSegment } from '../metadata/catalog.ts'
import { epochAt, fillsGap, lastEpochOf, pieceAt } from '../metadata/lineage.ts'
import { formerIdsIn } from '../owner/notes.ts'
import type { TieringPorts } from '../ports.ts'
import { READ_BYTES, sourceOf } from '../scrub/verify.ts'
import { isOwnId } from '../segment-ids.ts'
import { readVerified } from '../verified-batches.ts'

/** Returns whether a segment has an epoch that the leader has yet to use for these offsets. */
export const isOfComingEpoch = (segment: RemoteSegment, log: Log, leaderEpoch: number): boolean =>
  lastEpochOf(segment) > leaderEpoch || (lastEpochOf(segment) === leaderEpoch && segment.endOffset >= log.logEndOffset)

/** Returns the last offset to which a segment and the log give the same epoch, or -1. */
function lastOfSameEpoch({ leaderEpochs, endOffset }: RemoteSegment, log: Log): number {
  const last = Math.min(endOffset, log.logEndOffset - 1)
  const ends = [...leaderEpochs, ...log.epochs.entries].map(({ startOffset }) => startOffset - 1)
  return [last, ...ends]
    .filter((offset) => offset <= last && epochAt(leaderEpochs, offset) === log.epochOf(offset))
    .reduce((most, offset) => Math.max(most, offset), -1)
}

/** Returns the last offset at which a segment would stand for a local record, or replace it. */
export function contestedOffset(segment: RemoteSegment, log: Log): number | undefined {
  const from = Math.max(segment.startOffset, log.localLogStartOffset, log.logStartOffset)
  const last = Math.min(segment.endOffset, log.logEndOffset - 1)
  if (last < from) return undefined
  if ((epochAt(segment.leaderEpochs, last) ?? -1) >= log.epochOf(last)) return last
  const offset = lastOfSameEpoch(segment, log)
  // After an unclean election, damage on the disk may be waiting for this very segment.
  return offset >= from && log.damage.at(offset) === undefined ? offset : undefined
}

/** Compares the batches that have this offset. It downloads the segment up to there. */
export async function differsAt(
  ports: TieringPorts,
  segment: RemoteSegment,
  log: Log,
  offset: number,
): Promise<boolean> {
  const [batch] = await readCopies(log, { offset, maxBytes: 1, upTo: log.logEndOffset })
  if (batch === undefined) return false
  // A loss that was given up says nothing against the segment of an earlier leader.
  if (isFiller(batch) && lastEpochOf(segment) < log.epochOf(Math.min(segment.endOffset, log.logEndOffset - 1)))
    return false
  return (await storedBatchFrom(ports, segment, offset))?.crc !== batch.crc
}

/** Compares a segment with a listed one, if the offsets that it shares with the log have all left the disk. */
export async function differsFromListed(
  ports: TieringPorts,
  segment: RemoteSegment,
  log: Log,
  catalog: Catalog,
): Promise<boolean> {
  const { segmentId, startOffset, endOffset } = segment
  const { cluster } = ports
  // A restore rewrites the batches of a dump, and a slow copy of the store may bring their originals later.
  if (!isOwnId(segmentId, [cluster.id]) || isOwnId(segmentId, formerIdsIn(cluster.image()))) return false
  // The log may need its other records.
  if (endOffset >= log.logEndOffset || fillsGap(segment, catalog, log)) return false
  const from = Math.max(startOffset, log.logStartOffset)
  for (let offset = lastOfSameEpoch(segment, log); offset >= from && offset < log.localLogStartOffset;) {
    const listed = pieceAt(catalog, log.epochs.entries, offset)?.segment
    if (listed === undefined) return false
    const [ours, theirs] = await Promise.all([listed, segment].map((one) => storedBatchFrom(ports, one, offset)))
    // One of the two may lack records that were given up, or have a marker in their place.
    const isOfLog = (batch: StoredBatch | undefined): batch is StoredBatch =>
      batch !== undefined && batch.baseOffset <= offset && batch.partitionLeaderEpoch !== NO_LEADER_EPOCH
    if (!isOfLog(ours) || !isOfLog(theirs)) return false
    if (!ours.isFiller) return ours.crc !== theirs.crc
    // These records were given up before the upload, so the batch before them decides.
    offset = ours.baseOffset - 1
  }
  return false
}

type StoredBatch = Pick<BatchView, 'baseOffset' | 'partitionLeaderEpoch' | 'crc'> & { readonly isFiller: boolean }

async function storedBatchFrom(
  ports: TieringPorts,
  segment: RemoteSegment,
  offset: number,
): Promise<StoredBatch | undefined> {
  for (let at = { offset: segment.startOffset, position: 0 }; at.position < segment.sizeBytes;) {
    const { bytes, batches, next } = await readVerified(sourceOf(ports, segment), segment, at, READ_BYTES)
    const batch = batches.find(({ lastOffset }) => lastOffset >= offset)
    const found = batch && {
      baseOffset: batch.baseOffset,
      partitionLeaderEpoch: batch.partitionLeaderEpoch,
      crc: batch.crc,
      isFiller: isFiller(batch),
    }
    release(bytes)
    if (found !== undefined) return found
    at = next
  }
  return undefined
}
