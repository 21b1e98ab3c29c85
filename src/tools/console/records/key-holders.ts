import type { LedPartition } from '../../client/topic-partitions.ts'
import type { Placement } from '../answers.ts'
import type { Call } from '../endpoint.ts'
import { packed, unpacked } from './cursor.ts'
import { Contents } from './filter/contents.ts'
import { filterOf } from './filter/filter.ts'
import { search } from './search.ts'

/** The user waits for this search while typing. */
const WITHIN_MS = 1500

/** Finds the partitions that have records with a key, from the newest records back. */
export async function holdersOf(
  call: Call,
  partitions: readonly LedPartition[],
  key: Buffer,
): Promise<Omit<Placement, 'partition'>> {
  const { clock } = call.client.system
  const endMs = clock.monotonicMs() + WITHIN_MS
  const filter = filterOf({ keyBytes: key }, new Contents(call.serdes, clock))
  const holders = new Set<number>()
  let cursor: string | undefined
  let isReadable = true
  do {
    const found = await search(call, partitions, {
      from: 'newest',
      at: 0,
      filter,
      limit: 1,
      cursor,
      headers: [],
      columns: [],
    })
    for (const { partition } of found.records) holders.add(partition)
    isReadable &&= found.leftOut.length === 0
    const ranges = unpacked('cursor', found.cursor ?? '', 3, partitions.length)
    cursor = packed(ranges.filter(([partition]) => !holders.has(partition!)))
  } while (cursor !== '' && clock.monotonicMs() < endMs)
  return { holders: [...holders].sort((one, other) => one - other), isComplete: isReadable && cursor === '' }
}
