import { committedBatches } from '../../instruments/messages.ts'
import type { Partition } from '../../replica/partition.ts'
import type { History } from './history.ts'
import type { PartitionHistory } from './partition-history.ts'

/**
 * A chaos run can track only `History.maxRecords` records. The records that were already in the logs when the run began
 * may fill at most this fraction of that capacity. The rest stays free for new records.
 */
const MAX_SHARE = 0.5

/**
 * Reads the committed records that a partition already had when the chaos run began to observe the clients, and adds
 * them to the run's recorded data (`History`).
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
    if (!hasRoom || records.add(batch.bytes, partition.topicHash, (offset) => offsets.push(offset)) !== 'added') {
      partition.hasUnknownRecords = true
      partition.earlierReadTo = partition.earlierEnd!
      return
    }
    // Each entry in `History.sends` must cover consecutive offsets, so a batch is split where compaction has left gaps.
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
