import type { Client } from './client.ts'
import type { IsolationLevel } from './offsets.ts'
import type { LedPartition } from './topic-partitions.ts'
import { type Position, TopicReader } from './topic-reader.ts'

/** Each round searches this many times as many offsets as the one before. */
const GROWTH = 4

interface Search extends LedPartition {
  readonly first: number
  /** The offsets from here on have been searched. */
  start: number
  missing: number
}

/**
 * Returns, for each partition, the offset at which its last `count` records begin. Markers, aborted records and the gaps
 * of compaction take offsets too, so the records are counted.
 */
export async function startsOfLast(
  client: Client,
  partitions: readonly (LedPartition & { readonly first: number; readonly end: number })[],
  count: number,
  isolationLevel: IsolationLevel,
): Promise<number[]> {
  const searches = partitions.map(({ end, ...one }): Search => ({ ...one, start: end, missing: count }))
  for (let span = count; ; span *= GROWTH) {
    for (const one of searches) if (one.missing > 0 && one.start - one.missing <= one.first) one.start = one.first
    const open = searches.filter(({ start, first, missing }) => missing > 0 && start > first)
    if (open.length === 0) return searches.map(({ start }) => start)
    const ranges = open.map((one) => ({ ...one, offset: Math.max(one.first, one.start - span), end: one.start }))
    for (const [at, one] of open.entries()) one.start = ranges[at]!.offset
    const found = await offsetsOfRecords(new TopicReader(client, ranges, { isolationLevel, headers: false }), count)
    for (const [at, one] of open.entries()) {
      const offsets = found.get(ranges[at]!)!.slice(-one.missing)
      one.missing -= offsets.length
      if (one.missing === 0) one.start = offsets[0]!
    }
  }
}

/** Reads to the end, and returns the offsets of at least the last `count` records of each partition. */
async function offsetsOfRecords(reader: TopicReader, count: number): Promise<Map<Position, number[]>> {
  const found = new Map(reader.positions.map((position) => [position, [] as number[]]))
  for await (const { position, records } of reader.toEnd()) {
    const offsets = found.get(position)!
    for (const { offset } of records) offsets.push(offset)
    if (offsets.length > 2 * count) offsets.splice(0, offsets.length - count)
  }
  return found
}
