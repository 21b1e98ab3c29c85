// Replicas compact at different times, so their digests differ there. A batch keeps its first and last offset, though.

import { ProtocolError } from '../../../protocol/errors.ts'
import type { BatchView } from '../../../protocol/records/batch.ts'
import { DiskError } from '../../base/disk.ts'
import type { Log } from '../../log/log.ts'
import { readCopies } from '../../log/operations/read/log-read.ts'
import { fingerprintOf } from '../../log/operations/scrub/digest.ts'
import { isFiller } from '../../log/state/damage/copies.ts'
import type { Partition } from '../partition.ts'
import type { PeerReader } from '../repair/peer-reader.ts'

/** Compaction changes none of these. */
const KEPT_FIELDS = ['baseOffset', 'nextOffset', 'producerId', 'producerEpoch', 'baseSequence', 'isControl'] as const

export interface Overlap {
  /** The logs are known to be the same below this offset. */
  readonly sameTo: number
  /** An offset of the lowest batch that was found to differ. */
  readonly otherAt: number | undefined
}

/**
 * Compares what compaction has left of two logs below `end`. It goes back in growing steps, until both have a batch.
 * Returns undefined if this log cannot be read, and 'later' if the broker does not answer.
 */
export async function compareRemains(
  partition: Partition,
  peers: PeerReader,
  brokerId: number,
  end: number,
): Promise<Overlap | 'later' | undefined> {
  const { log } = partition
  let otherAt: number | undefined
  for (let back = 1; ; back *= 16) {
    const offset = Math.max(log.localLogStartOffset, end - back)
    const copy = await peers.read(brokerId, partition, offset)
    if (copy === undefined) return 'later'
    const theirs = copy.batches.filter((batch) => batch.baseOffset < end && hasBounds(batch))
    const ours = theirs[0] ? await ownBatches(log, peers, Math.max(offset, theirs[0].baseOffset)) : []
    if (ours === undefined) return undefined
    const compared = compareAll(log, ours, theirs)
    const firstOther = compared.find(({ outcome }) => outcome === 'other')
    if (firstOther) otherAt = Math.min(otherAt ?? end, Math.max(offset, firstOther.start))
    const sameTo = compared.findLast((one) => one.outcome === 'same' && one.end <= (otherAt ?? end))?.end
    if (sameTo !== undefined || offset <= log.localLogStartOffset) return { sameTo: sameTo ?? offset, otherAt }
  }
}

const hasBounds = (batch: BatchView): boolean => batch.magic === 2 && !isFiller(batch)

function compareAll(log: Log, ours: readonly BatchView[], theirs: readonly BatchView[]) {
  let next = 0
  return theirs.map((other) => {
    while (next < ours.length && ours[next]!.nextOffset <= other.baseOffset) next++
    return { start: other.baseOffset, end: other.nextOffset, outcome: compareBatch(log, ours[next], other) }
  })
}

function compareBatch(log: Log, own: BatchView | undefined, other: BatchView): 'same' | 'other' | undefined {
  if (other.nextOffset > log.logEndOffset) return 'other'
  if (own === undefined || own.baseOffset >= other.nextOffset) return undefined
  if (KEPT_FIELDS.some((field) => own[field] !== other[field])) return 'other'
  if (own.crc === other.crc) return 'same'
  return [own, other].every((batch) => fingerprintOf(batch, log).kind === 'records') ? 'other' : undefined
}

async function ownBatches(log: Log, peers: PeerReader, offset: number): Promise<BatchView[] | undefined> {
  try {
    return (await peers.ownReads.run(() => readCopies(log, { offset, upTo: log.logEndOffset }))).filter(hasBounds)
  } catch (error) {
    if (!(error instanceof ProtocolError || error instanceof DiskError)) throw error
    return undefined
  }
}
