import { ErrorCode } from '../../../protocol/errors.ts'
import type { Partition } from '../partition.ts'
import type { ReplicaManager } from '../replica-manager.ts'
import { SPECIAL_TIMESTAMP } from '../serve/list-offsets.ts'
import { type Failure, failure } from './acknowledgements.ts'
import type { ShareSettings } from './ports.ts'

const AS_CONSUMER = { replicaId: -1, isolationLevel: 0, apiVersion: 5 }

/**
 * Returns the offset at which a share group begins to read a partition if the group has no stored start offset for that
 * partition.
 */
export async function firstOffsetOf(
  replicas: ReplicaManager,
  partition: Partition,
  start: ShareSettings['start'],
): Promise<number | Failure> {
  const named = { earliest: SPECIAL_TIMESTAMP.EARLIEST, latest: SPECIAL_TIMESTAMP.LATEST }
  const timestamp = typeof start === 'number' ? Math.max(0, Math.round(replicas.clock.wallMs() - start)) : named[start]
  // A group can be configured to start from a point in time, such as one hour ago. If no record is that recent, the
  // group starts at the high watermark.
  const { highWatermark } = partition
  const entry = { topic: partition.topic, partition: partition.index, currentLeaderEpoch: -1, timestamp }
  const { errorCode, offset } = (await replicas.listOffsets(AS_CONSUMER, [entry]))[0]!
  if (errorCode === ErrorCode.NONE) return offset < 0 ? highWatermark : offset
  // A new leader returns OFFSET_NOT_AVAILABLE until its high watermark has caught up. Share consumers would not retry
  // that error, so replace it with one that they do retry.
  return failure(errorCode === ErrorCode.OFFSET_NOT_AVAILABLE ? ErrorCode.NOT_LEADER_OR_FOLLOWER : errorCode)
}
