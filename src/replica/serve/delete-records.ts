import { ErrorCode } from '../../../protocol/errors.ts'
import { ZERO_UUID } from '../../../protocol/wire/uuid.ts'
import type { Offset } from '../../base/brand.ts'
import { errorCodeOf } from '../error-code.ts'
import type { Partition } from '../partition.ts'
import type { ReplicaManager } from '../replica-manager.ts'
import type { DeleteRecordsEntry, DeleteRecordsResult } from '../types.ts'
import { PartitionWait } from './partition-wait.ts'

/** The special offset with which a request asks to delete all records below the high watermark. */
const UP_TO_HIGH_WATERMARK = -1

/**
 * A partition in which the leader has raised its log start offset. The request waits until the followers have raised
 * their log start offsets too.
 */
interface Deletion {
  readonly partition: Partition
  readonly offset: Offset
  readonly result: DeleteRecordsResult
}

/**
 * Deletes records by raising log start offsets (KIP-107). Resolves when all live replicas have applied the new offsets.
 * Partitions that are still waiting after `timeoutMs` get REQUEST_TIMED_OUT. The caller is responsible for rejecting
 * internal topics.
 */
export async function deleteRecords(
  manager: ReplicaManager,
  timeoutMs: number,
  entries: readonly DeleteRecordsEntry[],
): Promise<DeleteRecordsResult[]> {
  const deletions: Deletion[] = []
  const results = entries.map((entry) => deleteFrom(manager, entry, deletions))
  const saved = deletions.map(({ partition }) => partition.log.logStartSaved)
  await new Promise<void>((resolve) => {
    new PartitionWait(deletions, isReplicated, () => resolve()).start(manager.deletions, timeoutMs)
  })
  // The response waits until the new log start offsets are checkpointed. Otherwise a crash would bring the deleted
  // records back.
  await Promise.all(saved)
  return results
}

/**
 * Handles DeleteRecords for one partition by raising the leader's log start offset. On success, adds the partition to
 * `deletions`, so that the caller can wait for the followers to do the same.
 */
function deleteFrom(
  manager: ReplicaManager,
  { topic, partition: index, offset }: DeleteRecordsEntry,
  deletions: Deletion[],
): DeleteRecordsResult {
  const result: DeleteRecordsResult = { topic, partition: index, errorCode: ErrorCode.NONE, lowWatermark: -1 }
  const partition = manager.find({ topic, topicId: ZERO_UUID, partition: index })
  result.errorCode = typeof partition === 'number' ? partition : partition.check(-1, true)
  if (typeof partition === 'number' || result.errorCode !== ErrorCode.NONE) return result
  const policy = partition.config['cleanup.policy']
  const upTo = offset === UP_TO_HIGH_WATERMARK ? partition.highWatermark : offset
  if (policy.includes('compact') && !policy.includes('delete')) result.errorCode = ErrorCode.POLICY_VIOLATION
  else if (upTo < 0 || upTo > partition.highWatermark) result.errorCode = ErrorCode.OFFSET_OUT_OF_RANGE
  else result.errorCode = advanceLogStart(manager, partition, upTo)
  if (result.errorCode === ErrorCode.NONE) deletions.push({ partition, offset: upTo, result })
  return result
}

function advanceLogStart(manager: ReplicaManager, partition: Partition, offset: Offset): ErrorCode {
  try {
    if (partition.log.advanceLogStart(offset)) manager.changed(partition)
    return ErrorCode.NONE
  } catch (error) {
    return errorCodeOf(error)
  }
}

/**
 * Returns whether the wait for the followers is over. It is over when all live replicas have deleted the records, or
 * when this broker no longer leads the partition.
 */
function isReplicated({ partition, offset, result }: Deletion): boolean {
  result.errorCode = partition.check(-1, true)
  if (result.errorCode !== ErrorCode.NONE) return true
  const { lowWatermark } = partition.leaderState!
  if (lowWatermark < offset) return false
  result.lowWatermark = lowWatermark
  return true
}
