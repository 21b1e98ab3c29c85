import type { Partition } from '../../../replica/partition.ts'
import { committedBatches } from '../../controls/messages.ts'
import type { History } from './history.ts'
import type { PartitionHistory } from './partition-history.ts'

/**
 * A chaos run can track only a limited number of records. Records from before the run may take up at most this fraction
 * of the limit, so that there is room for new records.
 */
const MAX_SHARE = 0.5

/**
 * Reads the committed records that a partition already held when the chaos run began, and adds them to the run's
 * history.
 */
export async function readEarlierRecords(
  history: History,
  partition: PartitionHistory,
  leader: Partition,
): Promise<void> {
  const { records, sends } = history
  const stableEnd = leader.lastStableOffset
  if (leader.log.logStartOffset > partition.earlierReadTo) partition.hasUnknownRecords = true
  const sourceIndex = history.sourceIndex({
    link: undefined,
    partition,
    acks: -1,
    producerId: -1,
    isTransactional: false,
  })
  for await (const batch of committedBatches(leader, { from: partition.earlierReadTo })) {
    if (batch.baseOffset >= partition.earlierEnd!) break
    partition.earlierReadTo = batch.nextOffset
    if (batch.isControl) continue
    const first = records.length
    const offsets: number[] = []
    const hasRoom = first + batch.recordCount <= history.maxRecords * MAX_SHARE
    if (!hasRoom || history.addRecords(batch.bytes, partition, (offset) => offsets.push(offset)) !== 'added') {
      partition.hasUnknownRecords = true
      partition.earlierReadTo = partition.earlierEnd!
      return
    }
    // A compacted batch can have gaps in its offsets. Record each run of consecutive offsets as a separate entry,
    // because an entry cannot represent a gap.
    for (let start = 0, end = 1; end <= offsets.length; end++) {
      if (offsets[end] === offsets[end - 1]! + 1) continue
      const send = sends.add(sourceIndex, first + end, 0)
      sends.offsets.set(send, offsets[start]!)
      partition.earlierSends.push(send)
      start = end
    }
  }
  partition.earlierReadTo = Math.max(partition.earlierReadTo, Math.min(stableEnd, partition.earlierEnd!))
}
