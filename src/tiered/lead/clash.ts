// Two copies of a cluster give the same leader epochs to different records. Once a segment is listed, its epochs alone
// say whether it has the records of a log, so one of the other copy could pass for the upload of this copy's records.
import { BatchView } from '../../../protocol/records/batch.ts'
import { release } from '../../base/slabs.ts'
import type { Log } from '../../log/log.ts'
import type { RemoteSegment } from '../metadata/catalog.ts'
import { epochAt, lastEpochOf } from '../metadata/lineage.ts'
import type { TieringPorts } from '../ports.ts'
import { READ_BYTES, sourceOf } from '../scrub/verify.ts'
import { readVerified } from '../verified-batches.ts'

/** Returns whether a segment has an epoch that the leader has yet to use for these offsets. */
export const isOfComingEpoch = (segment: RemoteSegment, log: Log, leaderEpoch: number): boolean =>
  lastEpochOf(segment) > leaderEpoch || (lastEpochOf(segment) === leaderEpoch && segment.endOffset >= log.logEndOffset)

/** Returns the last offset at which a segment would stand for a local record, or replace it. */
export function contestedOffset(segment: RemoteSegment, log: Log): number | undefined {
  const offset = Math.min(segment.endOffset, log.logEndOffset - 1)
  if (offset < Math.max(segment.startOffset, log.localLogStartOffset, log.logStartOffset)) return undefined
  return (epochAt(segment.leaderEpochs, offset) ?? -1) >= log.epochOf(offset) ? offset : undefined
}

/** Compares the batches that have this offset. It downloads the segment up to there. */
export async function differsAt(
  ports: TieringPorts,
  segment: RemoteSegment,
  log: Log,
  offset: number,
): Promise<boolean> {
  const { records } = await log.read({ offset, maxBytes: 1, upTo: log.logEndOffset, minOneBatch: true })
  if (records.length === 0) return false
  const { crc } = BatchView.at(Buffer.concat(records))
  for (let at = { offset: segment.startOffset, position: 0 }; at.position < segment.sizeBytes; ) {
    const { bytes, batches, next } = await readVerified(sourceOf(ports, segment), segment, at, READ_BYTES)
    const storedCrc = batches.find(({ lastOffset }) => lastOffset >= offset)?.crc
    release(bytes)
    if (storedCrc !== undefined) return storedCrc !== crc
    at = next
  }
  return true
}
