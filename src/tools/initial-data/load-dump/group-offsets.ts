import type { Logger } from '../../../base/logger.ts'
import { listed, offsetRange } from '../../../base/words.ts'
import type { Client } from '../../client/client.ts'
import { OFFSET_OF, offsetsAt } from '../../client/offsets.ts'
import { retrying } from '../../client/retry.ts'
import { ledPartitions, partitionKey } from '../../client/topic-partitions.ts'
import type { DumpedGroup } from '../../dump/manifest.ts'
import { RETRY_FOR_MS } from './load-client.ts'

/**
 * Returns a function that moves a group's offsets into the restored partitions, and drops those of other topics. A
 * consumer with an offset out of range would follow its `auto.offset.reset`, and might skip the whole partition.
 */
export async function fittingOffsets(client: Client, topics: readonly string[], logger: Logger) {
  const offsetsOf = async (which: number) =>
    offsetsAt(client, topics.length > 0 ? ledPartitions(await client.topics(topics)) : [], which)
  const [starts, ends] = await retrying(
    client,
    () => Promise.all([offsetsOf(OFFSET_OF.EARLIEST), offsetsOf(OFFSET_OF.LATEST)]),
    { forMs: RETRY_FOR_MS },
  )
  return (group: DumpedGroup): DumpedGroup => {
    const unread: string[] = []
    const offsets = group.offsets.flatMap((committed) => {
      const key = partitionKey(committed)
      const start = starts.get(key)?.offset
      if (start === undefined) return []
      if (committed.offset < start) unread.push(`the ${offsetRange(committed.offset, start)} of ${key}`)
      return { ...committed, offset: Math.min(Math.max(committed.offset, start), ends.get(key)!.offset) }
    })
    if (unread.length > 0)
      logger.warn(`group ${group.groupId} continues at the log start, behind records that are gone: ${listed(unread)}`)
    return { ...group, offsets }
  }
}
