import { BATCH_OVERHEAD, BatchView } from '../../../protocol/records/batch.ts'
import { type Int64, toInt64 } from '../../../protocol/records/integers.ts'
import type { RecordView } from '../../../protocol/records/record-view.ts'
import { walkRecords } from '../../../protocol/records/walk.ts'
import { lend } from '../../base/slabs.ts'
import { countWhile } from '../indexes/index-file.ts'
import type { OffsetPosition } from '../indexes/offset-index.ts'
import type { Segment } from '../segment.ts'
import type { Segments } from '../segments.ts'
import { findBatch, headerAt, type LocatedBatch, type Reading } from './disk-reader.ts'

export interface ReadOptions {
  offset: number
  /** The most bytes to return. As in Apache Kafka, the last batch may be cut off at the limit. */
  maxBytes: number
  /**
   * The offset at which the read stops (exclusive): the high watermark, the last stable offset or the log end. Only
   * batches that end below this offset are read.
   */
  upTo: number
  /** Return the first batch whole even if it is larger than `maxBytes` (KIP-74). */
  minOneBatch: boolean
  /** True for a read_committed fetch, whose result must include `abortedTransactions`. */
  isolated?: boolean
}

export interface AbortedTransaction {
  producerId: number
  firstOffset: number
}

/** The result of a fetch from a log: bytes of one segment, as they are stored. */
export interface FetchSlice<Piece = Buffer> {
  records: Piece[]
  bytes: number
  /** True if not even the first batch fits into the result completely. Clients cannot use such a response. */
  firstBatchIncomplete: boolean
  /** The base offset of the segment that was read. */
  segmentBaseOffset: number
  position: number
  abortedTransactions?: AbortedTransaction[]
}

/** The bytes that were read from one segment, with their position in the segment file. */
export interface SegmentSlice<Piece = Buffer> {
  records: Piece[]
  bytes: number
  segment: Segment
  position: number
  firstBatchBytes: number
  /**
   * The offset and file position just after the last complete batch that was read from disk. The next sequential read
   * starts there.
   */
  next?: OffsetPosition
}

/**
 * Reads a segment's batches from `offset` on, or returns undefined if the segment ends before that. A sequential read
 * needs only one disk access.
 * The returned buffers are pooled: the caller must release them with `giveBack` (base/slabs.ts).
 */
export function* readBatches(segment: Segment, options: ReadOptions): Reading<SegmentSlice | undefined> {
  const { offset, maxBytes, upTo, minOneBatch } = options
  const end = segment.writtenBytes
  let position = segment.readMark(offset)
  let firstBatchBytes = 0
  if (position === undefined || position >= end) {
    const located = yield* segment.locate(offset)
    if (located === undefined) return undefined
    position = located.position
    firstBatchBytes = located.batch.sizeInBytes
  }
  const slice: SegmentSlice = { records: [], bytes: 0, segment, position, firstBatchBytes }
  const wanted = minOneBatch ? Math.max(maxBytes, firstBatchBytes, 1) : maxBytes
  if (wanted <= 0) return slice
  let bytes = yield { position, length: Math.min(Math.max(wanted, MIN_READ_BYTES), end - position) }
  slice.firstBatchBytes = headerAt(bytes, 0)?.sizeInBytes ?? 0
  // Check whether the file ends in the middle of this batch, as it can if another program has truncated the file. If
  // so, return undefined, which tells the caller to continue with the next segment.
  const isCutShort = slice.firstBatchBytes === 0 && end - position < BATCH_OVERHEAD
  if (isCutShort || slice.firstBatchBytes > end - position) return undefined
  const limit = minOneBatch ? Math.max(maxBytes, slice.firstBatchBytes) : maxBytes
  if (slice.firstBatchBytes > bytes.length && limit > bytes.length) {
    bytes = yield { position, length: Math.min(limit, end - position) }
  }
  const cut = cutAt(bytes, slice, Math.min(limit, bytes.length), upTo)
  if (cut > 0) {
    const records = bytes.subarray(0, cut)
    lend(records)
    slice.records.push(records)
  }
  slice.bytes = cut
  return slice
}

/** The minimum size of a read, which is large enough for the header of the first batch. */
const MIN_READ_BYTES = 128

/**
 * Returns how many of the `bytes` may be sent to the client: at most `limit`, and only from batches that lie entirely
 * below the offset `upTo`. Also sets `slice.next` to where the next sequential read will begin.
 */
function cutAt(bytes: Buffer, slice: SegmentSlice, limit: number, upTo: number): number {
  let at = 0
  let next = -1
  while (at < limit) {
    const batch = headerAt(bytes, at)
    // If there are enough bytes for a batch header but they do not parse, the segment is damaged. Leave the damaged
    // bytes in the Fetch response, so that the client detects the corruption.
    if (batch === undefined && bytes.length - at >= BATCH_OVERHEAD) break
    if (batch === undefined || batch.lastOffset >= upTo) {
      limit = at
      break
    }
    if (at + batch.sizeInBytes > limit) break
    at += batch.sizeInBytes
    next = batch.nextOffset
  }
  if (next >= 0) slice.next = { offset: next, position: slice.position + at }
  return limit
}

export interface FoundRecord {
  offset: number
  /** The timestamp of the record, in milliseconds. */
  timestamp: Int64
  /** The leader epoch of the record's batch, or -1 for message formats before v2. */
  leaderEpoch: number
}

/**
 * A search for a record by timestamp. The search gives up with 'large batch' if a batch is too big to decompress in one
 * turn of the event loop. The caller then retries the search through a queue that runs such expensive searches one at a
 * time.
 */
export type Search = Reading<FoundRecord | undefined | 'large batch'>

const SEARCHED_AT_ONCE_BYTES = 4 * 1024 * 1024

/**
 * Searches one segment for the first record whose offset is at least `from` and whose timestamp is at least
 * `timestamp`.
 */
export function* findByTimestamp(segment: Segment, timestamp: Int64, from: number, isAlone: boolean): Search {
  // Timestamps above 2^53 are bigints, but the time index stores them as doubles, with a rounding error of up to 512
  // ms. Start 2048 ms earlier, so that rounding cannot make the search miss the record.
  const indexed = typeof timestamp === 'number' ? timestamp : Number(timestamp - 2048n)
  const start = Math.max(segment.timeIndex.lookup(indexed).offset, from)
  let { position } = segment.offsetIndex.lookup(start)
  const mayHold = (batch: BatchView) => batch.exactMaxTimestamp >= timestamp && batch.lastOffset >= from
  for (;;) {
    const located = yield* findBatch(position, segment.writtenBytes, mayHold)
    if (located === undefined) return undefined
    const found = yield* firstRecord(
      located,
      isAlone,
      (record) => timestampOf(record) >= timestamp && record.offset >= from,
    )
    if (found !== undefined) return found
    position = located.position + located.batch.sizeInBytes
  }
}

/** Finds the first record with the segment's largest timestamp. */
export function* findMaxTimestamp(segment: Segment, isAlone: boolean): Search {
  const first = yield* segment.locate(segment.maxTimestamp.offset)
  if (first === undefined) return undefined
  let latest = first
  if (typeof first.batch.exactMaxTimestamp === 'bigint') {
    // The segment rounds timestamps above 2^53, so the batch `first` may not really have the largest timestamp. Compare
    // the exact timestamps of `first` and all later batches.
    yield* findBatch(first.position, segment.writtenBytes, (batch, position) => {
      if (batch.exactMaxTimestamp > latest.batch.exactMaxTimestamp) latest = { batch, position }
      return false
    })
  }
  const { exactMaxTimestamp } = latest.batch
  return yield* firstRecord(latest, isAlone, (record) => timestampOf(record) === exactMaxTimestamp)
}

const timestampOf = ({ timestamp, largeTimestamp }: RecordView): Int64 =>
  largeTimestamp === undefined ? timestamp : toInt64(largeTimestamp)

function* firstRecord(located: LocatedBatch, isAlone: boolean, matches: (record: RecordView) => boolean): Search {
  const { position } = located
  const batch = BatchView.at(yield { position, length: located.batch.sizeInBytes })
  let found: FoundRecord | undefined
  const steps = walkRecords(batch, (record) => {
    if (!matches(record)) return true
    found = { offset: record.offset, timestamp: timestampOf(record), leaderEpoch: batch.partitionLeaderEpoch }
    return false
  })
  let bytes = 0
  for (const stepBytes of steps) {
    bytes += stepBytes
    // Decompressing a large batch takes a while. Ask the caller for a dummy disk read of 0 bytes, so that other clients
    // are served while that read is pending.
    if (isAlone) yield { position, length: 0 }
    else if (bytes > SEARCHED_AT_ONCE_BYTES) return 'large batch'
  }
  return found
}

/**
 * Returns the aborted transactions that overlap a fetched range, so that a read_committed client can skip their
 * records. The end of the range is estimated from the offset index, so the list may include some later transactions
 * too.
 */
export function abortedTransactions(
  segments: Segments,
  slice: { segment: Segment; position: number; bytes: number },
  fetchOffset: number,
  logEndOffset: number,
): AbortedTransaction[] {
  const { segment, position, bytes } = slice
  const next = segments.next(segment)
  const indexed = segment.offsetIndex.firstAtPosition(position + bytes)
  const upperBound = indexed?.offset ?? next?.baseOffset ?? logEndOffset
  const found: AbortedTransaction[] = []
  for (const { txnIndex } of segments.withAbortsFrom(segment)) {
    const entries = txnIndex.entries()
    const ended = countWhile(entries.length, (i) => entries[i]!.lastOffset < fetchOffset)
    for (let i = ended; i < entries.length; i++) {
      const { producerId, firstOffset, lastOffset, lastStableOffset } = entries[i]!
      if (lastOffset >= fetchOffset && firstOffset < upperBound) found.push({ producerId, firstOffset })
      if (lastStableOffset >= upperBound) return found
    }
  }
  return found
}
