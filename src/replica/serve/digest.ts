import { ErrorCode } from '../../../protocol/errors.ts'
import type { Offsets } from '../../../protocol/offsets.ts'
import { type Digest, digestOf } from '../../log/operations/scrub/digest.ts'
import { errorCodeOf } from '../error-code.ts'
import type { Partition } from '../partition.ts'

/**
 * Returns the digest of the part of a range that this replica vouches for: a leader for its whole log, and a follower in
 * the ISR for its committed records. Other replicas may have records that they are about to truncate.
 */
export async function serveDigest(
  partition: Partition,
  leaderEpoch: number,
  range: Offsets,
): Promise<Digest | ErrorCode> {
  const code = partition.check(leaderEpoch, !partition.isInSync)
  if (code !== ErrorCode.NONE) return code
  const end = Math.min(range.end, partition.isLeader ? partition.ackableEnd : partition.highWatermark)
  return digestOf(partition.log, { start: range.start, end }).catch(errorCodeOf)
}
