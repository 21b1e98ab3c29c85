import { type BatchView, TimestampType } from './batch.ts'
import { type DecodedRecord, headerCount, headerKeyLength, type RecordHeader } from './record.ts'
import { Cursor } from './varint.ts'

/** A record whose headers are decoded only on demand, since one record can have millions of them. */
export interface LazyRecord extends Omit<DecodedRecord, 'headers'> {
  readonly sizeInBytes: number
  readonly headerCount: number
  /** The record's headers, still encoded. `headersOf` decodes them. */
  readonly headerBytes: Buffer
}

const NO_BYTES = Buffer.alloc(0)

/**
 * Decodes the records of a v2 batch one at a time. Large records take no longer than small ones, because keys and
 * values are not copied and headers stay encoded.
 *
 * @param body the records, decompressed
 * @param recordCount the number of records in `body`, if it is only a part of the batch
 * @throws ProtocolError INVALID_RECORD if a record is malformed
 */
export function* lazyRecords(
  batch: BatchView,
  body: Buffer,
  recordCount = batch.recordCount,
): Generator<LazyRecord, void, undefined> {
  const { baseOffset, baseTimestamp, maxTimestamp } = batch
  const hasAppendTime = batch.timestampType === TimestampType.LOG_APPEND_TIME
  const records = new Cursor(body, 0, body.length)
  for (let index = 0; index < recordCount; index++) {
    const sizeInBytes = Math.max(0, records.varint())
    const cursor = new Cursor(body, records.at, records.at + sizeInBytes)
    records.skip(sizeInBytes)
    cursor.byte()
    const createTime = baseTimestamp + cursor.varlong()
    const offset = baseOffset + cursor.varint()
    const key = cursor.nullableBytes()
    const value = cursor.nullableBytes()
    const count = headerCount(cursor)
    const headerBytes = count === 0 ? NO_BYTES : body.subarray(cursor.at, cursor.end)
    const timestamp = hasAppendTime ? maxTimestamp : createTime
    yield { offset, timestamp, key, value, sizeInBytes, headerCount: count, headerBytes }
  }
}

/** Consecutive records of a batch, still encoded. */
export interface RecordRun {
  readonly bytes: Buffer
  readonly count: number
}

/** Splits the decompressed records of a v2 batch into runs of up to `most` records, for `lazyRecords`. */
export function* recordRuns(batch: BatchView, body: Buffer, most: number): Generator<RecordRun, void, undefined> {
  const records = new Cursor(body, 0, body.length)
  for (let left = batch.recordCount; left > 0; left -= most) {
    const start = records.at
    const count = Math.min(left, most)
    for (let index = 0; index < count; index++) records.skip(Math.max(0, records.varint()))
    yield { bytes: body.subarray(start, records.at), count }
  }
}

/**
 * Yields the headers of a record, with their keys still as bytes. Throws a ProtocolError with INVALID_RECORD if a
 * header is malformed.
 */
export function* headersOf(record: LazyRecord): Generator<{ key: Buffer; value: Buffer | null }, void, undefined> {
  const cursor = new Cursor(record.headerBytes, 0, record.headerBytes.length)
  for (let index = 0; index < record.headerCount; index++) {
    const key = cursor.slice(headerKeyLength(cursor))
    yield { key, value: cursor.nullableBytes() }
  }
}

/** Returns the record with all its headers. */
export function withHeaders(record: LazyRecord): DecodedRecord {
  const { offset, timestamp, key, value } = record
  const headers = Array.from(headersOf(record), (one): RecordHeader => ({ key: one.key.toString(), value: one.value }))
  return { offset, timestamp, key, value, headers }
}
