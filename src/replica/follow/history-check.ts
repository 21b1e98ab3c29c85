// A quorum that was restored from a backup uses leader epochs again, so equal epochs no longer prove equal records.
// Such histories part once and for all, so a follower need only compare its last batch with the leader's (ADR 31).

import { ErrorCode, ProtocolError } from '../../../protocol/errors.ts'
import { batches } from '../../../protocol/records/batch.ts'
import { DiskError } from '../../base/disk.ts'
import { giveBack } from '../../base/slabs.ts'
import { digestOf, fingerprintOf } from '../../log/scrub/digest.ts'
import type { Partition } from '../partition.ts'
import type { PeerReader } from '../repair/peer-reader.ts'

/** After these, asking again would not help. */
const FINAL: ReadonlySet<number> = new Set([
  ErrorCode.UNSUPPORTED_VERSION,
  ErrorCode.CORRUPT_MESSAGE,
  ErrorCode.OFFSET_OUT_OF_RANGE,
])

/** 'unknown' if compaction, damage or different leader epochs are in the way, and 'later' without an answer. */
type Outcome = 'same' | 'other' | 'unknown' | 'later'

/** Returns the offset from which the leader has other records in the same leader epoch, if it has. */
export async function findOtherHistory(partition: Partition, peers: PeerReader): Promise<number | 'later' | undefined> {
  const { log, leader } = partition
  const compare = (brokerId: number, offset: number) => compareAt(partition, peers, brokerId, offset)
  let high = log.logEndOffset - 1
  const last = await compare(leader, high)
  if (last !== 'other') return last === 'later' ? last : undefined
  // If a third replica agrees with this one, the leader is the odd one, which is for a round of the scrubber.
  for (const id of peers.of(partition)) if (id !== leader && (await compare(id, high)) === 'same') return undefined
  for (let low = log.localLogStartOffset; low < high; ) {
    const middle = Math.floor((low + high) / 2)
    const outcome = await compare(leader, middle)
    if (outcome === 'later') return outcome
    if (outcome === 'other') high = middle
    else low = middle + 1
  }
  return high
}

async function compareAt(partition: Partition, peers: PeerReader, brokerId: number, offset: number): Promise<Outcome> {
  const { log } = partition
  const range = { start: offset, end: offset + 1 }
  try {
    const theirs = await peers.digest(brokerId, partition, range)
    if (typeof theirs !== 'object') return theirs !== undefined && FINAL.has(theirs) ? 'unknown' : 'later'
    const own = await digestOf(log, range)
    if (own.isCompacted || theirs.isCompacted || theirs.start >= theirs.end || own.start >= own.end) return 'unknown'
    if (own.sum === theirs.sum) return 'same'
    if (own.epoch !== theirs.epoch) return 'unknown'
    // Digests come from headers that may be damaged, so only verified batches decide.
    const copy = await peers.read(brokerId, partition, offset)
    if (copy === undefined) return 'later'
    const { records } = await log.read({ offset, maxBytes: 1, upTo: log.logEndOffset, minOneBatch: true })
    const [ours] = [...batches(Buffer.concat(records))].map((batch) => fingerprintOf(batch, log))
    giveBack(records)
    const other = copy.batches[0] && fingerprintOf(copy.batches[0], log)
    if (ours?.kind !== 'records' || other?.kind !== 'records' || other.start > offset) return 'unknown'
    return ours.start === other.start && ours.crc === other.crc ? 'same' : 'other'
  } catch (error) {
    if (!(error instanceof ProtocolError || error instanceof DiskError)) throw error
    return 'unknown'
  }
}
