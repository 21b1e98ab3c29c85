import { decompress } from '../compression/index.ts'
import { BatchField, type BatchView, NO_TIMESTAMP, TimestampType } from './batch.ts'
import { invalidRecord } from './failures.ts'
import { Cursor } from './varint.ts'

export interface RecordHeader {
  key: string
  value: Buffer | null
}

/** A record of a v2 batch. Key, value and header values share memory with the (decompressed) batch. */
export interface DecodedRecord {
  offset: number
  /** The record's timestamp in milliseconds, or -1 for none. */
  timestamp: number
  key: Buffer | null
  value: Buffer | null
  headers: readonly RecordHeader[]
}

export interface ReadOptions {
  /** The maximum size of the records of one batch after decompression. See `decompress`. */
  maxBytes?: number | undefined
  /** If false, the headers of the records are not decoded. */
  headers?: boolean
}

const NO_HEADERS: readonly RecordHeader[] = Object.freeze([])

/** Returns the uncompressed bytes of a v2 batch's records. For an uncompressed batch this is a slice, not a copy. */
export function inflateRecords(batch: BatchView, { maxBytes }: ReadOptions = {}): Buffer {
  return batch.isCompressed ? decompress(batch.codec, batch.recordBytes, { maxBytes }) : batch.recordBytes
}

/**
 * Decodes the records of a v2 batch one at a time. With LogAppendTime, every record gets the batch's timestamp.
 * @param body the result of `inflateRecords`, if the caller already has it
 * @throws ProtocolError INVALID_RECORD if a record is malformed or the number of records is wrong
 * @throws any error that `decompress` throws
 */
export function* readRecords(
  batch: BatchView,
  options: ReadOptions = {},
  body = inflateRecords(batch, options),
): Generator<DecodedRecord, void, undefined> {
  const { baseOffset, baseTimestamp, maxTimestamp, recordCount } = batch
  const stamped = batch.timestampType === TimestampType.LOG_APPEND_TIME
  const cursor = new Cursor(body, 0, body.length)
  for (let index = 0; index < recordCount; index++) {
    const record = readRecord(cursor, baseOffset, baseTimestamp, options.headers ?? true)
    if (stamped) record.timestamp = maxTimestamp
    yield record
  }
  ensureEnd(cursor)
}

function readRecord(cursor: Cursor, baseOffset: number, baseTimestamp: number, withHeaders: boolean): DecodedRecord {
  const length = cursor.varint()
  const start = cursor.at
  if (length > cursor.end - start) throw invalidRecord('a record exceeds the end of its batch')
  cursor.byte()
  const timestamp = baseTimestamp + cursor.varlong()
  const offset = baseOffset + cursor.varint()
  const key = cursor.nullableBytes()
  const value = cursor.nullableBytes()
  const count = withHeaders ? headerCount(cursor) : 0
  const headers = count === 0 ? NO_HEADERS : readHeaders(cursor, count)
  if (!withHeaders) skipHeaders(cursor)
  if (cursor.at - start !== length) throw sizeDiffers(length, cursor.at - start)
  return { offset, timestamp, key, value, headers }
}

function readHeaders(cursor: Cursor, count: number): RecordHeader[] {
  const headers: RecordHeader[] = []
  for (let index = 0; index < count; index++) {
    const key = cursor.slice(headerKeyLength(cursor)).toString()
    headers.push({ key, value: cursor.nullableBytes() })
  }
  return headers
}

/**
 * A summary of the records in a batch that a producer has sent. The broker uses the summary to validate the batch. The
 * summary is collected without decoding the records into objects.
 */
export interface RecordScan {
  /** Largest timestamp of the records in ms; -1 if none has one. */
  maxTimestamp: number
  /**
   * The smallest timestamp among the records, ignoring -1 (no timestamp). The value is Infinity if no record has a
   * timestamp.
   */
  minTimestamp: number
  hasNullKey: boolean
  /** True if the offset deltas are 0, 1, 2 and so on, without a gap. */
  isDense: boolean
}

/**
 * Checks the structure of a v2 batch's records, and returns a summary of their timestamps, keys and offsets. It is
 * faster than `walkRecords`, because it has no callback to run for each record.
 *
 * @param body the records, decompressed
 * @throws ProtocolError INVALID_RECORD if the records are malformed
 */
export function scanRecords(batch: BatchView, body?: Buffer): RecordScan {
  const { baseTimestamp, recordCount } = batch
  const cursor = body
    ? new Cursor(body, 0, body.length)
    : new Cursor(batch.buffer, batch.start + BatchField.RECORDS, batch.end)
  let maxTimestamp = NO_TIMESTAMP
  let minTimestamp = Number.POSITIVE_INFINITY
  let hasNullKey = false
  let isDense = true
  for (let index = 0; index < recordCount; index++) {
    const length = cursor.varint()
    const start = cursor.at
    if (length > cursor.end - start) throw invalidRecord('a record exceeds the end of its batch')
    cursor.byte()
    const timestamp = baseTimestamp + cursor.varlong()
    if (timestamp > maxTimestamp) maxTimestamp = timestamp
    if (timestamp < minTimestamp && timestamp !== NO_TIMESTAMP) minTimestamp = timestamp
    if (cursor.varint() !== index) isDense = false
    if (!cursor.skipNullableBytes()) hasNullKey = true
    cursor.skipNullableBytes()
    // V8 inlines no further call here, and most records have no headers.
    if (cursor.at < cursor.end && cursor.buffer[cursor.at] === 0) cursor.at++
    else skipHeaders(cursor)
    if (cursor.at - start !== length) throw sizeDiffers(length, cursor.at - start)
  }
  ensureEnd(cursor)
  return { maxTimestamp, minTimestamp, hasNullKey, isDense }
}

export function skipHeaders(cursor: Cursor): void {
  const count = headerCount(cursor)
  for (let index = 0; index < count; index++) {
    cursor.skip(headerKeyLength(cursor))
    cursor.skipNullableBytes()
  }
}

export function headerCount(cursor: Cursor): number {
  const count = cursor.varint()
  if (count < 0 || count > cursor.end - cursor.at)
    throw invalidRecord(`a record with ${count} headers in ${cursor.end - cursor.at} bytes`)
  return count
}

export function headerKeyLength(cursor: Cursor): number {
  const length = cursor.varint()
  if (length < 0) throw invalidRecord('a header without a key')
  return length
}

export const sizeDiffers = (declared: number, found: number) =>
  invalidRecord(`a record has ${found} bytes, but declares ${declared}`)

function ensureEnd(cursor: Cursor): void {
  if (cursor.at < cursor.end) throw invalidRecord(`${cursor.end - cursor.at} unexpected bytes after the last record`)
}
