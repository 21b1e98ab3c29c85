// Replicas roll their segments at different offsets, so they compare digests of ranges of offsets (ADR 31).

import type { Offsets } from '../../../../protocol/offsets.ts'
import { Attribute, type BatchView } from '../../../../protocol/records/batch.ts'
import type { Reading } from '../../files/disk-reader.ts'
import type { Log } from '../../log.ts'
import { walk } from '../../segment/locate.ts'
import type { Segment } from '../../segment/segment.ts'
import { isFiller } from '../../state/damage/copies.ts'

/** What the header of a batch says of its content. */
export interface Fingerprint extends Offsets {
  readonly crc: number
  /** A filler stands for an accepted loss. Replicas compact at different times, so such batches prove nothing. */
  readonly kind: 'records' | 'filler' | 'compacted'
}

export interface StoredFingerprint extends Fingerprint {
  readonly from: number
  readonly to: number
}

export interface Digest extends Offsets {
  /** The leader epoch at `start`. */
  readonly epoch: number
  readonly sum: number
  /** True if compaction may have changed the range. */
  readonly isCompacted: boolean
}

export function fingerprintOf(batch: BatchView, log: Log): Fingerprint {
  const { baseOffset: start, nextOffset: end, crc } = batch
  if (batch.magic !== 2) return { start, end, crc, kind: 'compacted' }
  if (isFiller(batch) && !log.mayHaveGaps) return { start, end, crc, kind: 'filler' }
  const isWhole = batch.recordCount === end - start && (batch.attributes & Attribute.DELETE_HORIZON) === 0
  return { start, end, crc, kind: isWhole ? 'records' : 'compacted' }
}

/** Visits the batches of a segment that overlap the range. Reads only headers. @throws SuspectedDamage */
export function* eachFingerprint(
  log: Log,
  segment: Segment,
  { start, end }: Offsets,
  visit: (print: StoredFingerprint) => void,
): Reading<void> {
  const first = yield* segment.locate(Math.max(start, segment.baseOffset))
  if (first === undefined) return
  yield* walk(segment, first.position, (batch, from) => {
    if (batch.baseOffset < end) visit({ ...fingerprintOf(batch, log), from, to: from + batch.sizeInBytes })
    return batch.nextOffset >= end
  })
}

/**
 * Returns the digest of the part of a range that the log has on its disk, and where its last trace of compaction ends.
 * @throws ProtocolError if the range is damaged, or changes meanwhile
 */
export async function digestOf(log: Log, range: Offsets): Promise<Digest & { gapEnd: number | undefined }> {
  const start = Math.max(range.start, log.localLogStartOffset)
  const end = Math.max(0, Math.min(range.end, log.writtenEndOffset))
  const epoch = log.epochOf(start)
  let [next, sum] = [start, 0]
  let gapEnd: number | undefined
  const add = (print: Fingerprint): void => {
    if (print.kind === 'compacted') gapEnd = print.end
    else if (print.start > next) gapEnd = print.start
    sum = Math.imul(sum ^ print.crc, 0x01000193) ^ print.start
    next = print.end
  }
  if (start < end) await log.repair.readIntact({ start, end }, (one) => eachFingerprint(log, one, { start, end }, add))
  if (next < end) gapEnd = end
  return { start, end, epoch, sum, isCompacted: gapEnd !== undefined, gapEnd }
}
