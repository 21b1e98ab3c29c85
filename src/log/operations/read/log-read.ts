import { BATCH_OVERHEAD, type BatchView, batches } from '../../../../protocol/records/batch.ts'
import { type Int64, toInt64 } from '../../../../protocol/records/integers.ts'
import type { RecordView } from '../../../../protocol/records/record-view.ts'
import { walkRecords } from '../../../../protocol/records/walk.ts'
import { giveBack, lend } from '../../../base/slabs.ts'
import { headerAt, type Reading } from '../../files/disk-reader.ts'
import type { OffsetPosition } from '../../segment/indexes/offset-index.ts'
import type { AbortedTxn } from '../../segment/indexes/txn-index.ts'
import { walk } from '../../segment/locate.ts'
import { isValidAt } from '../../segment/scan-segment.ts'
import type { Segment } from '../../segment/segment.ts'
import type { Segments } from '../../segment/segments.ts'
import { SuspectedDamage } from '../../segment/suspected-damage.ts'
import type { TailSlice } from '../../shared/tail.ts'
import type { LogState } from '../../state/log-state.ts'
import { ReadChecks } from './read-checks.ts'
import type { TxnIndexReader } from './txn-index-reader.ts'

export interface ReadOptions {
  /** True if damage must fail the read at once. Replicas that wait for each other's repairs would never end. */
  failsFast?: boolean
  offset: number
  /** The most bytes to return. As in Apache Kafka, the last batch may be cut off at the limit. */
  maxBytes: number
  /**
   * A read from the disk leaves out a batch that is cut off, if the whole batches before it have this many bytes. A
   * client would only fetch that batch again, but its part counts towards `fetch.min.bytes`.
   */
  enoughBytes?: number
  /**
   * The offset at which the read stops (exclusive): the high watermark, the last stable offset or the log end. Only
   * batches that end below this offset are read.
   */
  upTo: number
  /** Return the first batch whole even if it is larger than `maxBytes` (KIP-74). */
  minOneBatch: boolean
  /** True for a read_committed fetch, whose result must include `abortedTransactions`. */
  isolated?: boolean
  /** A read from tiered storage returns no records after this time. Without it, the read waits for the store. */
  remoteWaitMs?: number | undefined
}

export type AbortedTransaction = Pick<AbortedTxn, 'producerId' | 'firstOffset'>

/** The result of a fetch from a log: bytes of one segment, as they are stored. */
export interface FetchSlice<Piece = Buffer> {
  records: Piece[]
  bytes: number
  /** The size of the cut-off batch that `enoughBytes` has left out. */
  leftOutBytes?: number
  /** True if not even the first batch fits into the result completely. Clients cannot use such a response. */
  firstBatchIncomplete: boolean
  /** The base offset of the segment that was read. */
  segmentBaseOffset: number
  position: number
  abortedTransactions?: AbortedTransaction[]
  mayHaveEmptyBatches?: true
}

/** The bytes that were read from one segment, with their position in the segment file. */
export interface SegmentSlice<Piece = Buffer> extends Omit<TailSlice, 'records'> {
  records: Piece[]
  leftOutBytes?: number
  /**
   * The offset and file position just after the last complete batch that was read from disk. The next sequential read
   * starts there.
   */
  next?: OffsetPosition
}

/**
 * Reads and verifies a segment's batches from `offset` on, or returns undefined if the segment ends before that. The
 * read ends before known damage. The caller must release the returned buffers with `giveBack` (base/slabs.ts).
 * @param mark the position at which an earlier read ended with `offset`. With it, one disk access suffices.
 * @throws SuspectedDamage
 */
export function* readBatches(
  log: LogState,
  segment: Segment,
  options: ReadOptions,
  mark?: number,
): Reading<SegmentSlice | undefined> {
  const { offset, maxBytes, upTo, minOneBatch } = options
  const isMarked = mark !== undefined && mark < segment.damage.intactEnd(mark, segment.writtenBytes)
  const located = isMarked ? undefined : yield* segment.locate(offset)
  const position = isMarked ? mark : located?.position
  if (position === undefined) {
    ReadChecks.of(log, segment, 0, Math.max(offset, segment.baseOffset)).atEnd()
    return undefined
  }
  const firstBatchBytes = located?.batch.sizeInBytes ?? 0
  const slice: SegmentSlice = { records: [], bytes: 0, segment, position, firstBatchBytes }
  const wanted = minOneBatch ? Math.max(maxBytes, firstBatchBytes, 1) : maxBytes
  if (wanted <= 0) return slice
  const beginsEarlier = located !== undefined && located.batch.baseOffset < offset
  const checks = ReadChecks.of(log, segment, position, beginsEarlier ? segment.baseOffset : offset)
  let bytes = yield* readFully(checks, position, Math.max(wanted, MIN_READ_BYTES))
  const first = headerAt(bytes, 0)
  if (first === undefined) throw checks.suspect(position)
  checks.header(first, position)
  slice.firstBatchBytes = first.sizeInBytes
  const limit = minOneBatch ? Math.max(maxBytes, first.sizeInBytes) : maxBytes
  if (first.sizeInBytes > bytes.length && limit > bytes.length) bytes = yield* readFully(checks, position, limit)
  const allowed = cutAt(bytes, slice, Math.min(limit, bytes.length), upTo, checks)
  const end = slice.next?.position ?? position
  slice.bytes = bytesToReturn(options, end - position, allowed)
  slice.leftOutBytes = allowed - slice.bytes
  yield* checks.finish(end)
  if (slice.bytes > 0) {
    const records = bytes.subarray(0, slice.bytes)
    lend(records)
    slice.records.push(records)
  }
  return slice
}

/** Chooses between the whole batches of a read and all the bytes that its limits allow. */
export const bytesToReturn = ({ enoughBytes }: ReadOptions, whole: number, allowed: number): number =>
  enoughBytes !== undefined && whole > 0 && whole >= enoughBytes ? whole : allowed

function* readFully(checks: ReadChecks, position: number, maxBytes: number): Reading<Buffer> {
  const length = Math.max(0, Math.min(maxBytes, checks.end - position))
  const bytes = yield { position, length }
  if (bytes.length < length) throw checks.suspect(position + bytes.length)
  return bytes
}

/** The minimum size of a read, which is large enough for the header of the first batch. */
const MIN_READ_BYTES = 128

/**
 * Returns how many of the `bytes` may be sent to the client: at most `limit`, and only from batches that lie entirely
 * below the offset `upTo`. Also sets `slice.next` to where the next sequential read will begin.
 */
function cutAt(bytes: Buffer, slice: SegmentSlice, limit: number, upTo: number, checks: ReadChecks): number {
  let at = 0
  let next = -1
  while (at < limit) {
    const batch = headerAt(bytes, at)
    if (batch !== undefined) checks.header(batch, slice.position + at)
    else if (bytes.length - at >= BATCH_OVERHEAD) throw checks.suspect(slice.position + at)
    if (batch === undefined || batch.lastOffset >= upTo) {
      limit = at
      break
    }
    if (at + batch.sizeInBytes > limit) break
    checks.content(batch, slice.position + at)
    slice.segment.noteIfEmpty(batch, slice.position + at)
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
export function* findByTimestamp(
  log: LogState,
  segment: Segment,
  timestamp: Int64,
  from: number,
  isAlone: boolean,
): Search {
  // Timestamps above 2^53 are bigints, but the time index stores them as doubles, with a rounding error of up to 512
  // ms. Start 2048 ms earlier, so that rounding cannot make the search miss the record.
  const indexed = typeof timestamp === 'number' ? timestamp : Number(timestamp - 2048n)
  const entry = segment.timeIndex.lookup(indexed)
  const named = yield* segment.locate(entry.offset)
  const isRight = named?.batch.maxTimestamp === entry.timestamp && entry.offset >= from
  let position = (isRight ? named : yield* segment.locate(Math.max(from, segment.baseOffset)))?.position ?? 0
  let passed: number | undefined
  const mayHold = (batch: BatchView, at: number): boolean => {
    if (batch.lastOffset < from) return false
    if (batch.exactMaxTimestamp < timestamp) passed = at
    return passed !== at
  }
  for (;;) {
    const located = yield* walk(segment, position, mayHold)
    // The batch before the result would be the first match if damage has lowered its timestamp.
    if (passed !== undefined && !(yield* isValidAt(passed, segment.writtenBytes)))
      throw new SuspectedDamage(segment.path, passed)
    if (located === undefined) return undefined
    const found = yield* firstRecord(
      log,
      segment,
      located,
      isAlone,
      (record) => timestampOf(record) >= timestamp && record.offset >= from,
    )
    if (found !== undefined) return found
    position = located.position + located.batch.sizeInBytes
  }
}

/** Both fields must agree, since damage may have changed one. */
const isEmptyBatch = (batch: BatchView): boolean => batch.recordCount === 0 && batch.sizeInBytes === BATCH_OVERHEAD

/** Finds the first of the segment's records with the largest timestamp. */
export function* findMaxTimestamp(log: LogState, segment: Segment, isAlone: boolean): Search {
  const first = yield* segment.locate(segment.maxTimestamp.offset)
  if (first === undefined) return undefined
  const isEmpty = isEmptyBatch(first.batch)
  let exactMaxTimestamp = isEmpty ? -1 : first.batch.exactMaxTimestamp
  let [{ position }, { sizeInBytes }] = [first, first.batch]
  if (isEmpty || typeof exactMaxTimestamp === 'bigint') {
    // A batch keeps its timestamp when compaction empties it, and the segment rounds timestamps above 2^53.
    yield* walk(segment, isEmpty ? 0 : position, (batch, at) => {
      if (isEmptyBatch(batch) || batch.exactMaxTimestamp <= exactMaxTimestamp) return false
      exactMaxTimestamp = batch.exactMaxTimestamp
      sizeInBytes = batch.sizeInBytes
      position = at
      return exactMaxTimestamp === segment.maxTimestamp.timestamp
    })
  }
  const latest = { position, batch: { sizeInBytes } }
  return yield* firstRecord(log, segment, latest, isAlone, (record) => timestampOf(record) === exactMaxTimestamp)
}

export const timestampOf = ({ timestamp, largeTimestamp }: RecordView): Int64 =>
  largeTimestamp === undefined ? timestamp : toInt64(largeTimestamp)

function* firstRecord(
  log: LogState,
  segment: Segment,
  located: { position: number; batch: { sizeInBytes: number } },
  isAlone: boolean,
  matches: (record: RecordView) => boolean,
): Search {
  const { position } = located
  const batch = headerAt(yield { position, length: located.batch.sizeInBytes }, 0)
  const checks = ReadChecks.of(log, segment, position, segment.baseOffset)
  if (batch === undefined || batch.end > batch.buffer.length) throw checks.suspect(position)
  checks.header(batch, position)
  checks.content(batch, position)
  yield* checks.finish(position + batch.sizeInBytes)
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
  aborts: TxnIndexReader,
  slice: { segment: Segment; position: number; bytes: number },
  fetchOffset: number,
  logEndOffset: number,
): AbortedTransaction[] {
  const { segment, position, bytes } = slice
  const next = segments.next(segment)
  const indexed = segment.offsetIndex.firstAtPosition(position + bytes)
  const upperBound = indexed?.offset ?? next?.baseOffset ?? logEndOffset
  const found: AbortedTransaction[] = []
  for (const later of segments.withAbortsFrom(segment)) {
    for (const { producerId, firstOffset, lastStableOffset } of aborts.from(later, fetchOffset)) {
      if (firstOffset < upperBound) found.push({ producerId, firstOffset })
      if (lastStableOffset >= upperBound) return found
    }
  }
  return found
}

/** Reads batches that the caller may keep: by default about 1 MiB of them, and the first one whole. */
export async function readCopies(
  from: { read(options: ReadOptions): FetchSlice | Promise<FetchSlice> },
  options: Pick<ReadOptions, 'offset' | 'upTo'> & Partial<ReadOptions>,
): Promise<BatchView[]> {
  const { records } = await from.read({ maxBytes: 1024 * 1024, minOneBatch: true, ...options })
  const copy = Buffer.concat(records)
  giveBack(records)
  return [...batches(copy)]
}
