import type { Offsets } from '../../../protocol/offsets.ts'
import type { BatchView } from '../../../protocol/records/batch.ts'

export interface TopicInDump {
  readonly name: string
  /** Earlier releases note none. */
  readonly id?: string | undefined
  readonly configs: Readonly<Record<string, string>>
  readonly partitions: readonly { readonly startOffset: number; readonly endOffset: number }[]
  readonly followsUploads?: boolean | undefined
  readonly records: number
  /** How many groups have offsets in it. */
  readonly groups: number
}

/** A dump as a restore sees it. Within the range of a partition it has all markers and all committed records. */
export interface DumpedRecords {
  readonly takenMs: number
  readonly topics: readonly TopicInDump[]
  /** Yields the batches from `from` on, and possibly earlier ones. The caller may change them. */
  batches(topic: string, partition: number, from: number): AsyncIterable<readonly BatchView[]>
}

/** One partition of a dump. It has the offsets [start, end). */
export interface PartitionInDump {
  readonly start: number
  readonly end: number
  /** True if it has left out the earlier records because the store had them. */
  readonly followsUploads: boolean
  /** Yields the batches that end at `from` or later. */
  batches(from: number): AsyncIterable<BatchView>
}

export function partitionIn(dump: DumpedRecords, topic: TopicInDump, index: number): PartitionInDump | undefined {
  const range = topic.partitions[index]
  return (
    range && {
      start: range.startOffset,
      end: range.endOffset,
      followsUploads: topic.followsUploads === true,
      async *batches(from) {
        if (from >= range.endOffset) return
        for await (const chunk of dump.batches(topic.name, index, from))
          yield* chunk.filter(({ lastOffset }) => lastOffset >= from)
      },
    }
  )
}

/** Returns the parts of a range that a dump lacks. */
export function outside(range: Offsets, dumped: Offsets | undefined): Offsets[] {
  const { start, end } = range
  const parts =
    dumped === undefined || dumped.start === dumped.end
      ? [range]
      : [
          { start, end: Math.min(end, dumped.start) },
          { start: Math.max(start, dumped.end), end },
        ]
  return parts.filter((part) => part.start < part.end)
}
