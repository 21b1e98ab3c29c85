import { Codec, compress } from '../compression/index.ts'
import { ErrorCode, ProtocolError } from '../errors.ts'
import {
  Attribute,
  BATCH_OVERHEAD,
  BatchField,
  type BatchView,
  LOG_OVERHEAD,
  NO_LEADER_EPOCH,
  NO_PRODUCER_EPOCH,
  NO_PRODUCER_ID,
  NO_SEQUENCE,
  NO_TIMESTAMP,
  TimestampType,
  writeBatchCrc,
} from './batch.ts'
import { type Int64, writeInt64 } from './integers.ts'
import type { RecordHeader } from './record.ts'
import { sizeOfVarint, sizeOfVarlong, writeVarint, writeVarlong } from './varint.ts'

export interface RecordInput {
  /** The record's timestamp in milliseconds, or -1 for none. */
  timestamp: number
  key: Buffer | null
  value: Buffer | null
  headers?: readonly RecordHeader[]
  /**
   * The record's offset relative to the batch's base offset. The deltas must increase from record to record. The
   * default is the record's index in the batch.
   */
  offsetDelta?: number
}

const NO_HEADERS: readonly RecordHeader[] = []

export interface BatchHeader {
  /** The offset of the first record. The default is 0. */
  baseOffset?: number
  /** The partition leader epoch. The default is -1, which is what clients send. */
  leaderEpoch?: number
  /** The compression codec. The default is Codec.NONE. */
  codec?: Codec
  level?: number | undefined
  /** The batch's timestamp type. The default is CreateTime. */
  timestampType?: TimestampType
  /**
   * The batch's maximum timestamp in milliseconds, by default the largest timestamp of the records. With LogAppendTime,
   * set it to the time of the append.
   */
  maxTimestamp?: number
  producerId?: number
  producerEpoch?: number
  baseSequence?: number
  isTransactional?: boolean
  isControl?: boolean
  /**
   * The time from which compaction may remove tombstones, in milliseconds. It is stored as the base timestamp
   * (KIP-534).
   */
  deleteHorizonMs?: number | undefined
  /**
   * The batch's last offset delta, by default the offset delta of the last record. A compacted batch keeps its original
   * last offset delta, even if compaction has removed the last record.
   */
  lastOffsetDelta?: number
}

export interface BatchInput extends BatchHeader {
  records: readonly RecordInput[]
}

/**
 * Builds a v2 batch.
 * @throws ProtocolError UNKNOWN_SERVER_ERROR for a timestamp below -1, as in Apache Kafka
 * @throws any error that `compress` throws
 */
export function buildBatch(input: BatchInput): Buffer {
  const { records } = input
  const baseTimestamp = input.deleteHorizonMs ?? records[0]?.timestamp ?? NO_TIMESTAMP
  checkTimestamp(baseTimestamp)
  const codec = input.codec ?? Codec.NONE
  const headerBytes = codec === Codec.NONE ? BATCH_OVERHEAD : 0
  const sizes = records.map((record, index) => sizeOfBody(record, index, baseTimestamp))
  const bytes = sizes.reduce((sum, size) => sum + sizeOfVarint(size) + size, 0)
  const body = Buffer.allocUnsafe(headerBytes + bytes)
  let at = headerBytes
  let maxTimestamp = NO_TIMESTAMP
  records.forEach((record, index) => {
    if (record.timestamp > maxTimestamp) maxTimestamp = record.timestamp
    at = writeRecord(body, at, record, index, sizes[index]!, baseTimestamp)
  })
  const lastOffsetDelta = records.at(-1)?.offsetDelta ?? records.length - 1
  const header = { lastOffsetDelta, maxTimestamp, ...input, baseTimestamp, recordCount: records.length }
  if (codec === Codec.NONE) return finishBatch(body, header)
  return finishBatch(prependHeader(compress(codec, body, { level: input.level })), header)
}

export function prependHeader(records: Buffer): Buffer {
  const batch = Buffer.allocUnsafe(BATCH_OVERHEAD + records.length)
  records.copy(batch, BATCH_OVERHEAD)
  return batch
}

interface FullHeader extends Omit<BatchHeader, 'maxTimestamp'> {
  baseTimestamp: Int64
  maxTimestamp: Int64
  lastOffsetDelta: number
  recordCount: number
}

/** Writes the header into the first 61 bytes of `batch`, which already holds the records. */
export function finishBatch(batch: Buffer, header: FullHeader): Buffer {
  writeInt64(batch, header.baseOffset ?? 0, BatchField.BASE_OFFSET)
  batch.writeInt32BE(batch.length - LOG_OVERHEAD, BatchField.LENGTH)
  batch.writeInt32BE(header.leaderEpoch ?? NO_LEADER_EPOCH, BatchField.PARTITION_LEADER_EPOCH)
  batch[BatchField.MAGIC] = 2
  batch.writeInt16BE(attributesOf(header), BatchField.ATTRIBUTES)
  batch.writeInt32BE(header.lastOffsetDelta, BatchField.LAST_OFFSET_DELTA)
  writeInt64(batch, header.baseTimestamp, BatchField.BASE_TIMESTAMP)
  writeInt64(batch, header.maxTimestamp, BatchField.MAX_TIMESTAMP)
  writeInt64(batch, header.producerId ?? NO_PRODUCER_ID, BatchField.PRODUCER_ID)
  batch.writeInt16BE(header.producerEpoch ?? NO_PRODUCER_EPOCH, BatchField.PRODUCER_EPOCH)
  batch.writeInt32BE(header.baseSequence ?? NO_SEQUENCE, BatchField.BASE_SEQUENCE)
  batch.writeInt32BE(header.recordCount, BatchField.RECORD_COUNT)
  writeBatchCrc(batch, 0, batch.length)
  return batch
}

function attributesOf(header: FullHeader): number {
  return (
    (header.codec ?? Codec.NONE) |
    (header.timestampType === TimestampType.LOG_APPEND_TIME ? Attribute.LOG_APPEND_TIME : 0) |
    (header.isTransactional ? Attribute.TRANSACTIONAL : 0) |
    (header.isControl ? Attribute.CONTROL : 0) |
    (header.deleteHorizonMs === undefined ? 0 : Attribute.DELETE_HORIZON)
  )
}

/** Throws a ProtocolError for a timestamp below -1. The error code is UNKNOWN_SERVER_ERROR, as in Apache Kafka. */
export function checkTimestamp(timestamp: number): void {
  if (timestamp < NO_TIMESTAMP) {
    throw new ProtocolError(
      ErrorCode.UNKNOWN_SERVER_ERROR,
      `invalid record timestamp ${timestamp}: must be -1 or greater`,
    )
  }
}

/** Returns the size of a record without its length field. */
export function sizeOfBody(record: RecordInput, index: number, baseTimestamp: number): number {
  checkTimestamp(record.timestamp)
  const headers = record.headers ?? NO_HEADERS
  let size =
    1 +
    sizeOfVarlong(record.timestamp - baseTimestamp) +
    sizeOfVarint(record.offsetDelta ?? index) +
    sizeOfBytes(record.key) +
    sizeOfBytes(record.value) +
    sizeOfVarint(headers.length)
  for (const header of headers) {
    const keyBytes = Buffer.byteLength(header.key)
    size += sizeOfVarint(keyBytes) + keyBytes + sizeOfBytes(header.value)
  }
  return size
}

const sizeOfBytes = (bytes: Buffer | null) => (bytes === null ? 1 : sizeOfVarint(bytes.length) + bytes.length)

export function writeRecord(
  to: Buffer,
  start: number,
  record: RecordInput,
  index: number,
  size: number,
  baseTimestamp: number,
): number {
  let at = writeVarint(to, size, start)
  to[at++] = 0
  at = writeVarlong(to, record.timestamp - baseTimestamp, at)
  at = writeVarint(to, record.offsetDelta ?? index, at)
  at = writeBytes(to, record.key, at)
  at = writeBytes(to, record.value, at)
  const headers = record.headers ?? NO_HEADERS
  at = writeVarint(to, headers.length, at)
  for (const header of headers) {
    at = writeVarint(to, Buffer.byteLength(header.key), at)
    at += to.write(header.key, at)
    at = writeBytes(to, header.value, at)
  }
  return at
}

function writeBytes(to: Buffer, bytes: Buffer | null, start: number): number {
  if (bytes === null) return writeVarint(to, -1, start)
  const at = writeVarint(to, bytes.length, start)
  to.set(bytes, at)
  return at + bytes.length
}

/**
 * Returns an empty v2 batch that preserves offsets and producer state when compaction has removed all records of
 * `batch`.
 */
export function emptyBatchLike(batch: BatchView, maxTimestamp: number = batch.maxTimestamp): Buffer {
  return buildBatch({
    baseOffset: batch.baseOffset,
    lastOffsetDelta: batch.lastOffsetDelta,
    leaderEpoch: batch.partitionLeaderEpoch,
    timestampType: batch.timestampType,
    maxTimestamp,
    producerId: batch.producerId,
    producerEpoch: batch.producerEpoch,
    baseSequence: batch.baseSequence,
    isTransactional: batch.isTransactional,
    isControl: batch.isControl,
    records: [],
  })
}
