import type { ProduceRequest } from '../../protocol/api/00-produce.ts'
import { BATCH_OVERHEAD } from '../../protocol/records/batch.ts'
import type { AppendRequest } from '../replica/types.ts'
import type { RequestContext } from './handler.ts'

export const NO_RECORDS = Buffer.alloc(0)

/**
 * Gives up the memory of a request whose records are in the log. Otherwise a stalled follower would make this broker
 * keep all that clients write meanwhile. The observer of clients still needs the first batch header of each topic.
 */
export function releaseRecords(
  topicData: ProduceRequest['topicData'],
  entries: AppendRequest['entries'],
  { incoming }: RequestContext,
): void {
  if (incoming === undefined) return
  for (const entry of entries) entry.records = NO_RECORDS
  for (const { partitionData } of topicData) {
    for (const data of partitionData)
      data.records =
        data === partitionData[0] && data.records ? Buffer.from(data.records.subarray(0, BATCH_OVERHEAD)) : null
  }
  incoming.release()
}
