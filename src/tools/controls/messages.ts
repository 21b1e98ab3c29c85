import { AbortedTransactions } from '../../../protocol/records/aborted-transactions.ts'
import { type BatchView, batches } from '../../../protocol/records/batch.ts'
import { type DecodedRecord, readRecords } from '../../../protocol/records/record.ts'
import { countWhile } from '../../log/segment/indexes/index-file.ts'
import type { Partition } from '../../replica/partition.ts'
import { messageOf } from '../records/messages.ts'
import type { StoredMessage } from './controls.ts'

const READ_BYTES = 1024 * 1024
/** The bytes that a merge reads ahead in all partitions together. Each partition gets at least one batch. */
const MERGE_READ_BYTES = 4 * 1024 * 1024
/** A page ends when it reaches either size. */
const PAGE = { records: 500, bytes: 256 * 1024 }

/**
 * Yields, in pages, the records that a consumer with read_committed would get from the leaders of the given partitions.
 * The records of different partitions are merged by timestamp, and the records of each partition keep their order.
 */
export async function* committedPages(partitions: readonly Partition[]): AsyncGenerator<StoredMessage[], void, void> {
  const readBytes = Math.min(READ_BYTES, Math.ceil(MERGE_READ_BYTES / partitions.length))
  const all = partitions.map((partition) => new RecordCursor(partition, readBytes))
  await Promise.all(all.map((cursor) => cursor.nextBatch()))
  const cursors = all.filter(({ record }) => record !== undefined).sort(latestFirst)
  while (cursors.length > 0) {
    const page: StoredMessage[] = []
    for (let bytes = 0; cursors.length > 0 && page.length < PAGE.records && bytes < PAGE.bytes; ) {
      const cursor = cursors.pop()!
      page.push(messageOf(cursor.partition, cursor.record!))
      bytes += bytesOf(cursor.record!)
      if (!cursor.nextInBatch() && !(await cursor.nextBatch())) continue
      const place = countWhile(cursors.length, (index) => latestFirst(cursors[index]!, cursor) < 0)
      cursors.splice(place, 0, cursor)
    }
    yield page
  }
}

const latestFirst = (one: RecordCursor, other: RecordCursor): number =>
  other.rank - one.rank || other.partition.index - one.partition.index

const bytesOf = ({ key, value, headers }: DecodedRecord): number =>
  [{ key, value }, ...headers].reduce((sum, part) => sum + 1 + (part.key?.length ?? 0) + (part.value?.length ?? 0), 0)

/** A position in the committed records of a partition. Its methods return false if there is no further record. */
class RecordCursor {
  readonly partition: Partition
  record: DecodedRecord | undefined
  /** The largest timestamp so far. Merging by it keeps a partition in offset order even if its timestamps go backwards. */
  rank = Number.NEGATIVE_INFINITY
  readonly #startOffset: number
  readonly #batches: AsyncGenerator<BatchView, void, void>
  #records: Iterator<DecodedRecord> | undefined

  constructor(partition: Partition, readBytes: number) {
    this.partition = partition
    this.#startOffset = partition.log.logStartOffset
    this.#batches = committedBatches(partition, { readBytes })
  }

  nextInBatch(): boolean {
    // DeleteRecords can move the log start offset into the middle of a batch.
    do this.record = this.#records!.next().value
    while (this.record !== undefined && this.record.offset < this.#startOffset)
    if (this.record !== undefined) this.rank = Math.max(this.rank, this.record.timestamp)
    return this.record !== undefined
  }

  async nextBatch(): Promise<boolean> {
    for (;;) {
      const { done, value: batch } = await this.#batches.next()
      if (done) return false
      if (batch.isControl) continue
      this.#records = readRecords(batch)
      if (this.nextInBatch()) return true
    }
  }
}

/** Counts the records that `committedPages` would yield, but stops when it has found `enough`. */
export async function countCommitted(partitions: readonly Partition[], enough: number): Promise<number> {
  let count = 0
  for (const partition of partitions) {
    const { logStartOffset } = partition.log
    for await (const batch of committedBatches(partition)) {
      if (!batch.isControl) count += countFrom(batch, logStartOffset)
      if (count >= enough) return count
    }
  }
  return count
}

function countFrom(batch: BatchView, startOffset: number): number {
  if (batch.baseOffset >= startOffset) return batch.recordCount
  let count = 0
  for (const { offset } of readRecords(batch)) if (offset >= startOffset) count++
  return count
}

/** Yields a partition's batches, skipping those of aborted transactions. Stops at the first open transaction. */
export async function* committedBatches(
  { log }: Partition,
  { from = 0, readBytes = READ_BYTES } = {},
): AsyncGenerator<BatchView, void, void> {
  const upTo = log.lastStableOffset()
  for (let offset = from; ; ) {
    // Skip ahead to the log start offset, since retention may have deleted records since the previous read.
    offset = Math.max(offset, log.logStartOffset)
    if (offset >= upTo) break
    const slice = await log.read({ offset, maxBytes: readBytes, upTo, minOneBatch: true, isolated: true })
    if (slice.bytes === 0) break
    const transactions = new AbortedTransactions(slice.abortedTransactions ?? [])
    for (const batch of batches(Buffer.concat(slice.records))) {
      offset = batch.nextOffset
      if (!transactions.has(batch)) yield batch
    }
  }
}
