import { ErrorCode } from '../../../protocol/errors.ts'
import type { Offset } from '../../base/brand.ts'
import type { Partition } from '../partition.ts'
import type { LeaderLink } from '../ports.ts'
import { SPECIAL_TIMESTAMP } from '../serve/list-offsets.ts'
import { listOffsetsVersion } from './inter-broker-versions.ts'

/**
 * Asks the leader for its log start offset and log end offset, which a follower needs after OFFSET_OUT_OF_RANGE.
 * Returns an error code if the request fails.
 */
export async function leaderRange(
  link: LeaderLink | undefined,
  partition: Partition,
  { brokerId, metadataVersion }: { brokerId: number; metadataVersion: number },
): Promise<{ start: Offset; end: Offset } | ErrorCode> {
  if (link === undefined) return ErrorCode.NETWORK_EXCEPTION
  const ask = async (timestamp: number): Promise<{ offset: Offset } | ErrorCode> => {
    const entry = {
      partitionIndex: partition.index,
      currentLeaderEpoch: partition.leaderEpoch,
      timestamp: BigInt(timestamp),
    }
    const request = { replicaId: brokerId, isolationLevel: 0, topics: [{ name: partition.topic, partitions: [entry] }] }
    const { topics } = await link.listOffsets(request, listOffsetsVersion(metadataVersion))
    const answer = topics[0]?.partitions[0]
    if (answer === undefined) return ErrorCode.UNKNOWN_SERVER_ERROR
    return answer.errorCode === ErrorCode.NONE ? answer : (answer.errorCode as ErrorCode)
  }
  try {
    const end = await ask(SPECIAL_TIMESTAMP.LATEST)
    if (typeof end === 'number') return end
    const start = await ask(SPECIAL_TIMESTAMP.EARLIEST)
    return typeof start === 'number' ? start : { start: start.offset, end: end.offset }
  } catch {
    // The connection is broken. There is no need to reconnect here: the follower does so when its next Fetch fails.
    return ErrorCode.NETWORK_EXCEPTION
  }
}
