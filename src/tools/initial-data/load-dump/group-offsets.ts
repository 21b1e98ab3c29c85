import type { Logger } from '../../../base/logger.ts'
import { listed, offsetRange } from '../../../base/words.ts'
import type { Client } from '../../client/client.ts'
import { OFFSET_OF, offsetsAt } from '../../client/offsets.ts'
import { retrying } from '../../client/retry.ts'
import { ledPartitions, partitionKey } from '../../client/topic-partitions.ts'
import type { DumpedGroup } from '../../dump/manifest.ts'
import { RETRY_FOR_MS } from './load-client.ts'
import type { LoadPlan } from './load-record.ts'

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
      logger.warn(`group ${group.groupId} continues at the log start, past records that are gone: ${listed(unread)}`)
    return { ...group, offsets }
  }
}

/** Moves a group back before the stored records of topics that it may never have read. */
export function rewound(group: DumpedGroup, unproven: NonNullable<LoadPlan['unproven']>, logger: Logger): DumpedGroup {
  const limits = new Map(unproven.map((one) => [partitionKey(one), one.offset]))
  const moves: string[] = []
  const offsets = group.offsets.map((committed) => {
    const key = partitionKey(committed)
    const offset = Math.min(committed.offset, limits.get(key) ?? committed.offset)
    if (offset < committed.offset) moves.push(`${key} from offset ${offset} instead of ${committed.offset}`)
    return { ...committed, offset }
  })
  if (moves.length > 0)
    logger.warn(
      `group ${group.groupId} reads ${listed(moves)}, since its offsets may be those of an earlier topic of the same name; ` +
        'if they are not, set them with "odradek groups reset-offsets"',
    )
  return { ...group, offsets }
}
