import { ClientError } from '../../client/client-error.ts'
import type { LedPartition } from '../../client/topic-partitions.ts'
import type { Placement } from '../answers.ts'
import type { Call } from '../endpoint.ts'
import { packed, unpacked } from './cursor.ts'
import { Contents } from './filter/contents.ts'
import { filterOf } from './filter/filter.ts'
import type { Sink } from './partition-scan.ts'
import { pour } from './search.ts'

/** The user waits for this search while typing. */
const WITHIN_MS = 1500

/** Finds the partitions that have records with each of some keys, from the newest records back. */
export async function holdersOf(
  call: Call,
  partitions: readonly LedPartition[],
  keys: readonly (Buffer | null)[],
): Promise<Omit<Placement, 'partition'>[]> {
  const holders = new Map(keys.flatMap((key) => (key ? [[key.toString('latin1'), new Set<number>()] as const] : [])))
  const isComplete =
    holders.size === 0 ||
    partitions.length === 1 ||
    (await collect(call, partitions, holders).catch((error) => {
      // A user may write a topic without the right to read it.
      if (error instanceof ClientError) return false
      throw error
    }))
  return keys.map((key) => ({
    holders: key ? [...holders.get(key.toString('latin1'))!].sort((one, other) => one - other) : [],
    isComplete: isComplete || !key,
  }))
}

/** Adds the partitions to the sets of their keys, and returns whether it has found all. */
async function collect(call: Call, partitions: readonly LedPartition[], holders: ReadonlyMap<string, Set<number>>) {
  const { clock } = call.client.system
  const endMs = clock.monotonicMs() + WITHIN_MS
  // The filter for a single key passes over whole batches.
  const keyBytes = holders.size === 1 ? Buffer.from(holders.keys().next().value!, 'latin1') : undefined
  const filter = keyBytes && filterOf({ keyBytes }, new Contents(call.serdes, clock))
  const sink: Sink = {
    add: ({ partition, record: { key } }) => key && holders.get(key.toString('latin1'))?.add(partition),
    isFull: false,
  }
  let cursor: string | undefined
  let isReadable = true
  do {
    const { step } = await pour(call, partitions, { from: 'newest', at: 0, filter, cursor }, sink, { isBackward: true })
    isReadable &&= step.leftOut.length === 0
    const ranges = unpacked('cursor', step.cursor ?? '', 3, partitions.length)
    cursor = packed(ranges.filter(([partition]) => holders.values().some((found) => !found.has(partition!))))
  } while (cursor !== '' && clock.monotonicMs() < endMs)
  return isReadable && cursor === ''
}
