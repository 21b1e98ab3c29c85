// A quorum that was restored from a backup uses leader epochs again, so equal epochs no longer prove equal records.
// Such histories part once and for all, so a follower need only compare its last batch with the leader's (ADR 31).

import { ErrorCode, ProtocolError } from '../../../protocol/errors.ts'
import type { Offsets } from '../../../protocol/offsets.ts'
import { DiskError } from '../../base/disk.ts'
import { readCopies } from '../../log/operations/read/log-read.ts'
import { digestOf, fingerprintOf } from '../../log/operations/scrub/digest.ts'
import type { Partition } from '../partition.ts'
import type { PartitionAnswer } from '../ports.ts'
import type { PeerReader } from '../repair/peer-reader.ts'
import { compareRemains, type Overlap } from './compacted-history.ts'
import type { FetchState } from './fetch-state.ts'
import { isDiverging } from './follower.ts'

/** After these, asking again would not help. */
const FINAL: ReadonlySet<number> = new Set([
  ErrorCode.UNSUPPORTED_VERSION,
  ErrorCode.CORRUPT_MESSAGE,
  ErrorCode.OFFSET_OUT_OF_RANGE,
  // Apache Kafka demands READ for a fetch that is not a follower's.
  ErrorCode.TOPIC_AUTHORIZATION_FAILED,
])

/** 'unknown' if damage is in the way, 'ended' if the peer's log ends earlier, and 'later' without an answer. */
type Outcome = 'same' | 'other' | 'ended' | 'compacted' | 'unknown' | 'later'

const outcomeOf = (code: number | undefined) => (code !== undefined && FINAL.has(code) ? 'unknown' : 'later')

/**
 * Returns where the leader's log parts from this one, if it does: the leader's answer if the epochs show it (KIP-595),
 * or else the offset of the first other batch. In a compacted log it may be an earlier offset.
 */
export async function findOtherHistory(
  { partition, lastFetchedEpoch }: FetchState,
  peers: PeerReader,
): Promise<PartitionAnswer | number | 'later' | undefined> {
  const { log, leader } = partition
  const compare = (brokerId: number, offset: number) => compareAt(partition, peers, brokerId, offset)
  const high = log.logEndOffset - 1
  let last = await compareEnd(partition, peers, high)
  if (last.outcome === 'other' || last.outcome === 'ended') {
    // The next fetch cannot be left to find this out: by then the leader may have grown in the reused epoch.
    const answer = await peers.probe(leader, partition, lastFetchedEpoch)
    if (answer?.errorCode !== ErrorCode.NONE) last = { outcome: outcomeOf(answer?.errorCode) }
    else if (isDiverging(answer)) return answer
    else last = await compareEnd(partition, peers, high)
  }
  const { outcome, overlap } = last
  if (outcome !== 'other') return outcome === 'later' ? outcome : undefined
  // If a third replica agrees with this one, the leader is the odd one, which is for a round of the scrubber.
  for (const id of peers.of(partition))
    if (id !== leader && (await compare(id, overlap?.otherAt ?? high)) === 'same') return undefined
  return overlap?.sameTo ?? findFirstOther(partition, peers, high)
}

/** Returns whether the leader's log passes these offsets without any batch. */
export async function isGapOfLeader(
  partition: Partition,
  peers: PeerReader,
  range: Offsets,
): Promise<boolean | 'later'> {
  const theirs = await peers.digest(partition.leader, partition, range)
  if (typeof theirs !== 'object') return outcomeOf(theirs) === 'later' && 'later'
  return theirs.end === range.end && theirs.isCompacted && theirs.sum === 0
}

async function compareEnd(
  partition: Partition,
  peers: PeerReader,
  high: number,
): Promise<{ outcome: Outcome; overlap?: Overlap }> {
  const outcome = await compareAt(partition, peers, partition.leader, high)
  if (outcome !== 'compacted') return { outcome }
  const overlap = await compareRemains(partition, peers, partition.leader, high + 1)
  if (overlap === 'later') return { outcome: overlap }
  return overlap?.otherAt === undefined ? { outcome: 'unknown' } : { outcome: 'other', overlap }
}

async function findFirstOther(partition: Partition, peers: PeerReader, otherAt: number): Promise<number | 'later'> {
  const { log, leader } = partition
  let high = otherAt
  for (let low = log.localLogStartOffset; low < high;) {
    const middle = Math.floor((low + high) / 2)
    const outcome = await compareAt(partition, peers, leader, middle)
    if (outcome === 'later') return outcome
    if (outcome === 'compacted') {
      const below = await compareRemains(partition, peers, leader, high)
      return typeof below === 'object' ? below.sameTo : (below ?? high)
    }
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
    if (typeof theirs !== 'object') return outcomeOf(theirs)
    if (theirs.end <= offset) return 'ended'
    const own = await peers.ownReads.run(() => digestOf(log, range))
    if (theirs.start >= theirs.end || own.start >= own.end) return 'unknown'
    if (own.isCompacted || theirs.isCompacted) return 'compacted'
    if (own.sum === theirs.sum) return 'same'
    // Digests come from headers that may be damaged, so only verified batches decide.
    const copy = await peers.read(brokerId, partition, offset)
    if (copy === undefined) return 'later'
    const [stored] = await readCopies(log, { offset, maxBytes: 1, upTo: log.logEndOffset })
    const ours = stored && fingerprintOf(stored, log)
    const other = copy.batches[0] && fingerprintOf(copy.batches[0], log)
    if (ours?.kind !== 'records' || other?.kind !== 'records' || other.start > offset) return 'unknown'
    return ours.start === other.start && ours.crc === other.crc ? 'same' : 'other'
  } catch (error) {
    if (!(error instanceof ProtocolError || error instanceof DiskError)) throw error
    return 'unknown'
  }
}
