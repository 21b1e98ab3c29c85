import { AbortedTransactions } from '../../../protocol/records/aborted-transactions.ts'
import { type BatchView, batches } from '../../../protocol/records/batch.ts'
import { type DecodedRecord, readRecords } from '../../../protocol/records/record.ts'
import { countWhile } from '../../base/count-while.ts'
import { ownLoopTurn } from '../../base/system/loop-turns.ts'
import type { Partition } from '../../replica/partition.ts'
import { LatestRecords, TooManyKeysError } from '../records/latest.ts'
import { messageOf } from '../records/messages.ts'
import type { StoredMessage } from './controls.ts'

const READ_BYTES = 1024 * 1024
/** The bytes that a merge reads ahead in all partitions together. Each partition gets at least one batch. */
const MERGE_READ_BYTES = 4 * 1024 * 1024
/** A page ends when it reaches either size. */
const PAGE = { records: 500, bytes: 256 * 1024 }
const FOLDED_IN_TURN = 10_000

/** Offsets in the log of a partition's leader. */
export interface LogRange {
  readonly partition: Partition
  readonly from: number
  readonly upTo: number
}

export interface LoggedRecord {
  readonly partition: Pick<Partition, 'topic' | 'index'>
  readonly record: DecodedRecord
}

export const messagesIn = (page: readonly LoggedRecord[]): StoredMessage[] =>
  page.map(({ partition, record }) => messageOf(partition, record))

export const wholeLogs = (partitions: readonly Partition[]): LogRange[] =>
  partitions.map((partition) => ({ partition, from: 0, upTo: partition.log.lastStableOffset() }))

/**
 * Yields, in pages, the records that a consumer with read_committed would get from the given ranges.
 * The records of different partitions are merged by timestamp, and the records of each partition keep their order.
 */
export async function* committedPages(ranges: readonly LogRange[]): AsyncGenerator<LoggedRecord[], void, void> {
  const readBytes = Math.min(READ_BYTES, Math.ceil(MERGE_READ_BYTES / ranges.length))
  const all = ranges.map((range) => new RecordCursor(range, readBytes))
  await Promise.all(all.map((cursor) => cursor.nextBatch()))
  const cursors = all.filter(({ record }) => record !== undefined).sort(latestFirst)
  while (cursors.length > 0) {
    const page: LoggedRecord[] = []
    for (let bytes = 0; cursors.length > 0 && page.length < PAGE.records && bytes < PAGE.bytes;) {
      const cursor = cursors.at(-1)!
      page.push({ partition: cursor.partition, record: cursor.record! })
      bytes += bytesOf(cursor.record!)
      if (!cursor.nextInBatch() && !(await cursor.nextBatch())) cursors.pop()
      else if (cursors.length > 1 && latestFirst(cursors.at(-2)!, cursor) > 0) {
        cursors.pop()
        const place = countWhile(cursors.length, (index) => latestFirst(cursors[index]!, cursor) < 0)
        cursors.splice(place, 0, cursor)
      }
    }
    yield page
  }
}

const latestFirst = (one: RecordCursor, other: RecordCursor): number =>
  other.rank - one.rank || other.partition.index - one.partition.index

function bytesOf(record: DecodedRecord): number {
  let bytes = 1 + (record.key?.length ?? 0) + (record.value?.length ?? 0)
  for (const { key, value } of record.headers) bytes += 1 + key.length + (value?.length ?? 0)
  return bytes
}

/** A position in the committed records of a partition. Its methods return false if there is no further record. */
class RecordCursor {
  readonly partition: Partition
  record: DecodedRecord | undefined
  /** The largest timestamp so far. Merging by it keeps a partition in offset order even if its timestamps go backwards. */
  rank = Number.NEGATIVE_INFINITY
  readonly #startOffset: number
  readonly #batches: AsyncGenerator<BatchView, void, void>
  #records: Iterator<DecodedRecord> | undefined

  constructor({ partition, from, upTo }: LogRange, readBytes: number) {
    this.partition = partition
    this.#startOffset = Math.max(partition.log.logStartOffset, from)
    this.#batches = committedBatches(partition, { from, upTo, readBytes })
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
export async function countCommitted(ranges: readonly LogRange[], enough: number): Promise<number> {
  let count = 0
  for (const { partition, ...range } of ranges) {
    const { logStartOffset } = partition.log
    for await (const batch of committedBatches(partition, range)) {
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

/** Adds the committed records of these ranges to the latest of each key. @throws RangeError past its limits */
export async function foldLatest(ranges: readonly LogRange[], latest = new LatestRecords()): Promise<LatestRecords> {
  let unpaused = 0
  for (const { partition, ...range } of ranges) {
    const { topic, index, log } = partition
    for await (const batch of committedBatches(partition, range)) {
      if (batch.isControl) continue
      const records = [...readRecords(batch)].filter(({ offset }) => offset >= log.logStartOffset)
      try {
        latest.add({ topic, partition: index }, records)
      } catch (cause) {
        if (!(cause instanceof TooManyKeysError)) throw cause
        throw new RangeError(`${cause.message}, which is the limit of latest: read it with a consumer`, { cause })
      }
      unpaused += records.length
      if (unpaused < FOLDED_IN_TURN) continue
      unpaused = 0
      await ownLoopTurn()
    }
  }
  return latest
}

/** Yields the latest records in pages. `from` is as for `LatestRecords.records`. */
export function* latestPages(
  latest: LatestRecords,
  from?: (partition: number) => number,
): Generator<LoggedRecord[], void, void> {
  let [page, bytes] = [[] as LoggedRecord[], 0]
  for (const { topic, partition, record } of latest.records(from)) {
    page.push({ partition: { topic, index: partition }, record })
    bytes += bytesOf(record)
    if (page.length < PAGE.records && bytes < PAGE.bytes) continue
    yield page
    ;[page, bytes] = [[], 0]
  }
  if (page.length > 0) yield page
}

/**
 * Yields a partition's batches, skipping those of aborted transactions, or with `aborted` only those. Stops at the first
 * open transaction.
 */
export async function* committedBatches(
  { log }: Partition,
  { from = 0, upTo: end = Infinity, readBytes = READ_BYTES, aborted = false } = {},
): AsyncGenerator<BatchView, void, void> {
  const upTo = Math.min(end, log.lastStableOffset())
  for (let offset = from; ;) {
    // Skip ahead to the log start offset, since retention may have deleted records since the previous read.
    offset = Math.max(offset, log.logStartOffset)
    if (offset >= upTo) break
    const slice = await log.read({ offset, maxBytes: readBytes, upTo, minOneBatch: true, isolated: true })
    if (slice.bytes === 0) break
    const transactions = new AbortedTransactions(slice.abortedTransactions ?? [])
    for (const batch of batches(Buffer.concat(slice.records))) {
      offset = batch.nextOffset
      if (transactions.has(batch) === aborted) yield batch
    }
  }
}
