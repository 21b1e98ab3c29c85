// Chooses the offsets at which the dump of each partition begins and ends.
import { ProtocolError } from '../../../../protocol/errors.ts'
import type { BatchView } from '../../../../protocol/records/batch.ts'
import { readRecords } from '../../../../protocol/records/record.ts'
import type { Client } from '../../client/client.ts'
import { ISOLATION, OFFSET_OF, offsetsAt, tryOffsetsAt } from '../../client/offsets.ts'
import { type LedPartition, partitionKey, type TopicPartition } from '../../client/topic-partitions.ts'
import type { PartitionRead } from './copy.ts'

/** The search for records before `--until` gives up after this many bytes in a row without one. */
export const SEARCH_BYTES = 8 * 1024 * 1024

export interface Period {
  readonly sinceMs: number | undefined
  readonly untilMs: number | undefined
}

export interface Range extends TopicPartition {
  readonly offset: number
  readonly end: number
}

/** The range that a period selects, and the offsets of the whole partition. */
export interface PlannedRange extends Range {
  readonly logStart: number
  readonly lastStable: number
  readonly highWatermark: number
}

/** Each range begins at the first record of `sinceMs` or later, and ends at the first record of `untilMs` or later. */
export async function planRanges(
  client: Client,
  partitions: readonly LedPartition[],
  { sinceMs, untilMs }: Period,
): Promise<PlannedRange[]> {
  const committedAt = (timestamp: number) => offsetsAt(client, partitions, timestamp, ISOLATION.READ_COMMITTED)
  const starts = await committedAt(OFFSET_OF.EARLIEST)
  // In this order, a last stable offset below the high watermark proves that a transaction is open.
  const highWatermarks = await offsetsAt(client, partitions, OFFSET_OF.LATEST)
  const lastStables = await committedAt(OFFSET_OF.LATEST)
  const sinces = sinceMs === undefined ? starts : await committedAt(sinceMs)
  const untils = untilMs === undefined ? lastStables : await committedAt(untilMs)
  return partitions.map(({ topic, partition }) => {
    const of = (found: typeof starts) => found.get(partitionKey({ topic, partition }))!.offset
    const [logStart, lastStable] = [of(starts), of(lastStables)]
    const inLog = (offset: number) => (offset < 0 ? lastStable : Math.min(Math.max(offset, logStart), lastStable))
    const offset = inLog(of(sinces))
    const end = Math.max(offset, inLog(of(untils)))
    return { topic, partition, offset, end, logStart, lastStable, highWatermark: of(highWatermarks) }
  })
}

/** Returns the offset up to which tiered storage has each partition, by `partitionKey`. */
export async function uploadedEnds(client: Client, partitions: readonly LedPartition[]): Promise<Map<string, number>> {
  const { found } = await tryOffsetsAt(client, partitions, OFFSET_OF.LATEST_TIERED)
  // Brokers before Kafka 3.9 cannot tell, but the store has at least what has left their disks.
  const unknown = partitions.filter((partition) => !found.has(partitionKey(partition)))
  const local = await offsetsAt(client, unknown, OFFSET_OF.EARLIEST_LOCAL)
  return new Map([
    ...Array.from(found, ([key, { offset }]) => [key, offset + 1] as const),
    ...Array.from(local, ([key, { offset }]) => [key, offset] as const),
  ])
}

/**
 * Searches behind the end of a range for more records of the period. Producers choose timestamps, so a single wrong
 * clock can end a range much too early, and ListOffsets cannot find the last record before a time.
 */
export class EndSearch implements PartitionRead {
  readonly topic: string
  readonly partition: number
  offset: number
  end: number
  /** The end of the range, including all records of the period that were found so far. */
  foundEnd: number
  /** Whether the search has stopped before the end of the partition. */
  hasGivenUp = false
  readonly #period: Period
  #bytesInVain = 0

  constructor({ topic, partition, end, lastStable }: PlannedRange, period: Period) {
    this.topic = topic
    this.partition = partition
    this.offset = end
    this.end = lastStable
    this.foundEnd = end
    this.#period = period
  }

  take(batches: readonly BatchView[]): void {
    for (const batch of batches) {
      const last = batch.isControl || batch.lastOffset >= this.end ? -1 : this.#lastInPeriod(batch)
      this.#bytesInVain = last < 0 ? this.#bytesInVain + batch.sizeInBytes : 0
      this.foundEnd = Math.max(this.foundEnd, last + 1)
    }
    if (this.#bytesInVain < SEARCH_BYTES || this.offset >= this.end) return
    this.hasGivenUp = true
    this.end = this.offset
  }

  /** Returns the offset of the batch's last record in the period, or -1. */
  #lastInPeriod(batch: BatchView): number {
    const { sinceMs = Number.NEGATIVE_INFINITY, untilMs = Number.POSITIVE_INFINITY } = this.#period
    const isInPeriod = (timestamp: number) => timestamp >= sinceMs && timestamp < untilMs
    try {
      let last = -1
      for (const { offset, timestamp } of readRecords(batch)) if (isInPeriod(Number(timestamp))) last = offset
      return last
    } catch (error) {
      // The user may be taking the dump to investigate this batch.
      if (!(error instanceof ProtocolError)) throw error
      return isInPeriod(batch.maxTimestamp) ? batch.lastOffset : -1
    }
  }
}
