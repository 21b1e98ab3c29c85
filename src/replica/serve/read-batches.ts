import { ErrorCode, ProtocolError } from '../../../protocol/errors.ts'
import { BatchView, wholeBatchSize } from '../../../protocol/records/batch.ts'
import { giveBack } from '../../base/slabs.ts'
import type { ReplicaManager } from '../replica-manager.ts'
import type { PartitionName } from '../types.ts'

/** The number of bytes that each read from the log asks for. */
const READ_BYTES = 1024 * 1024

/**
 * Yields the batches of a partition that this broker leads, beginning at the log start offset. Batches that are
 * appended after the iteration has begun are not included. Each buffer has one or more whole batches, and is
 * reused when the next one is asked for. Throws a ProtocolError if this broker does not lead the partition.
 */
export async function* readBatches(manager: ReplicaManager, name: PartitionName): AsyncGenerator<Buffer, void, void> {
  const partition = manager.find(name)
  if (typeof partition === 'number') throw new ProtocolError(partition)
  // If this broker has just become the leader, records that it fetched as a follower may not be in the log's files yet.
  // Write them now, because a coordinator that loads its state from this log must see them. That includes the
  // records whose fsync is still running, which `partition.ackableEnd` leaves out.
  manager.writer.flush()
  const upTo = partition.log.writtenEndOffset
  let offset = partition.log.logStartOffset
  while (offset < upTo) {
    const code = partition.check(-1, true)
    if (code !== ErrorCode.NONE) throw new ProtocolError(code)
    const slice = await partition.log.read({ offset, maxBytes: READ_BYTES, upTo, minOneBatch: true })
    if (slice.bytes === 0) return
    for (const buffer of slice.records) {
      let end = 0
      for (let size = wholeBatchSize(buffer, 0); size > 0; size = wholeBatchSize(buffer, end)) {
        offset = new BatchView(buffer, end, size).nextOffset
        end += size
      }
      if (end > 0) yield buffer.subarray(0, end)
    }
    giveBack(slice.records)
  }
}
