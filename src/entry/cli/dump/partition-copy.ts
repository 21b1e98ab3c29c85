import { BatchView } from '../../../../protocol/records/batch.ts'
import { buildBatch } from '../../../../protocol/records/build.ts'
import { filterRecords } from '../../../../protocol/records/filter.ts'
import { runSteps } from '../../../../protocol/steps.ts'
import type { Position } from '../../../tools/client/topic-reader.ts'
import type { DumpedPartition } from '../../../tools/dump/manifest.ts'
import type { PartitionWriter } from '../../../tools/dump/writer.ts'

/** Copies a range of offsets of one partition into segment files, and tracks how far the copy has come. */
export class PartitionCopy {
  readonly topic: string
  readonly partition: number
  readonly end: number
  /** The next offset to fetch. */
  offset: number
  #start: number
  /** The offset that follows the last written batch, or undefined before the first write. */
  #written: number | undefined
  readonly #writer: PartitionWriter

  constructor({ topic, partition, offset, end }: Position, writer: PartitionWriter) {
    this.topic = topic
    this.partition = partition
    this.end = end
    this.offset = offset
    this.#start = offset
    this.#writer = writer
  }

  get isDone(): boolean {
    return this.offset >= this.end
  }

  /**
   * Continues the copy at `offset`. This is needed when the source cluster has deleted the records before that offset.
   */
  skipTo(offset: number): void {
    this.offset = Math.min(offset, this.end)
    if (this.#written === undefined) this.#start = this.offset
  }

  /**
   * Writes the fetched records that lie within the offset range to be copied, and returns the batches that it wrote.
   *
   * @throws ProtocolError if a batch is damaged
   * @throws DumpError if a segment file cannot be written
   */
  write(fetched: readonly BatchView[]): BatchView[] {
    const kept = fetched.flatMap((batch) => this.#withinRange(batch) ?? [])
    this.#writer.append(kept)
    this.#written = kept.at(-1)?.nextOffset ?? this.#written
    return kept
  }

  /**
   * Trims a batch to the offset range being dumped, so that deleted records do not reappear in the dump. Also converts
   * message sets from before Kafka 0.11 to the current batch format.
   */
  #withinRange(batch: BatchView): BatchView | undefined {
    const from = this.#written ?? this.#start
    if (batch.lastOffset < from || (batch.magic === 2 && batch.baseOffset >= this.end)) return undefined
    batch.ensureValid()
    if (batch.magic === 2 && batch.baseOffset >= from && batch.lastOffset < this.end) return batch
    const isKept = ({ offset }: { offset: number }) => offset >= from && offset < this.end
    const bytes = runSteps(filterRecords(batch, isKept, { lastOffset: Math.min(batch.lastOffset, this.end - 1) }))
    return bytes && BatchView.at(bytes)
  }

  /**
   * Finishes the copy, and returns its offset range and segments. The copy must have the same end offset as the source.
   * If the copy falls short because the last records were aborted or compacted away, an empty batch is written at the
   * last offset, as in Apache Kafka's compaction.
   */
  finish(): DumpedPartition {
    if ((this.#written ?? this.#start) < this.end)
      this.#writer.append([BatchView.at(buildBatch({ baseOffset: this.end - 1, lastOffsetDelta: 0, records: [] }))])
    return { startOffset: this.#start, endOffset: this.end, segments: this.#writer.segments }
  }
}
