import { MAX_DECOMPRESSED_BYTES } from '../../../protocol/compression/index.ts'
import { type BatchView, batches } from '../../../protocol/records/batch.ts'
import { buildBatch } from '../../../protocol/records/build.ts'
import { corrupt } from '../../../protocol/records/failures.ts'
import { readRecords } from '../../../protocol/records/record.ts'
import type { BatchRules, EncodedRecord, TransactionalProducer } from './ports.ts'

export const BATCH_HEADER_BYTES = 61
/** Writes are merged up to this size at most, which bounds the work of one turn under a high max.message.bytes. */
export const MAX_MERGED_BYTES = 1048588

/** A record with its wall-clock timestamp in ms. */
export interface TimedRecord extends EncodedRecord {
  readonly timestamp: number
}

/**
 * The maximum number of bytes that a record takes in addition to its key and value. These bytes hold its length,
 * attributes, timestamp delta, offset delta, key length, value length and header count.
 */
const RECORD_OVERHEAD_BYTES = 5 + 1 + 10 + 5 + 5 + 5 + 1

/** Returns an upper bound for the bytes that this record takes in an uncompressed batch. */
export function recordSizeBound({ key, value }: EncodedRecord): number {
  return RECORD_OVERHEAD_BYTES + key.length + (value?.length ?? 0)
}

export const sizeBound = (records: readonly EncodedRecord[]): number =>
  records.reduce((sum, record) => sum + recordSizeBound(record), 0)

/** Returns the uncompressed size up to which a batch surely fits. A codec enlarges random bytes, snappy by up to 1/6. */
export const mergeLimitOf = ({ maxBytes, codec }: BatchRules): number =>
  Math.min(codec === 0 ? maxBytes : 0.8 * maxBytes, MAX_MERGED_BYTES)

/** Encodes records as a v2 record batch with the timestamp type CreateTime and base sequence 0. */
export function encodeBatch(
  records: readonly TimedRecord[],
  { codec, level }: BatchRules,
  producer?: TransactionalProducer,
): Buffer {
  return buildBatch({
    records,
    codec: codec as 0,
    level,
    baseSequence: 0,
    ...(producer && { ...producer, isTransactional: true }),
  })
}

/** Returns undefined if the log would refuse the batch for its size, or if it could not be decompressed again. */
export function encodeIfFits(
  records: readonly TimedRecord[],
  rules: BatchRules,
  producer?: TransactionalProducer,
): Buffer | undefined {
  const bytes = sizeBound(records)
  const isHopeless =
    rules.codec === 0 ? bytes - records.length * RECORD_OVERHEAD_BYTES > rules.maxBytes : bytes > MAX_DECOMPRESSED_BYTES
  const batch = isHopeless ? undefined : encodeBatch(records, rules, producer)
  return batch !== undefined && batch.length <= rules.maxBytes ? batch : undefined
}

export interface LoadedBatch {
  readonly lastOffset: number
  readonly records: readonly { offset: number; key: Buffer; value: Buffer | null }[]
  /** The producer, if the batch holds records of a transaction or its end marker. */
  readonly producer: TransactionalProducer | undefined
  /** The outcome of the transaction if the batch is an end marker; otherwise undefined. */
  readonly marker: 'commit' | 'abort' | undefined
}

/** The types of control records. The type is the second int16 in a control record's key (KIP-98). */
const ABORT_MARKER = 0
const COMMIT_MARKER = 1

/**
 * Yields the batches in a buffer.
 * @throws ProtocolError or DecodeError if the bytes are damaged
 */
export function* readBatches(buffer: Buffer): Generator<LoadedBatch, void, undefined> {
  for (const batch of batches(buffer)) {
    if (batch.magic !== 2) throw corrupt(`the coordinator topic has a batch of magic ${batch.magic}, expected 2`)
    batch.ensureValid()
    yield batch.isControl ? controlBatch(batch) : dataBatch(batch)
  }
}

function controlBatch(batch: BatchView): LoadedBatch {
  const { lastOffset, producerId, producerEpoch } = batch
  const [record] = readRecords(batch)
  const type = record?.key && record.key.length >= 4 ? record.key.readInt16BE(2) : undefined
  const marker = type === COMMIT_MARKER ? 'commit' : type === ABORT_MARKER ? 'abort' : undefined
  return { lastOffset, records: [], producer: { producerId, producerEpoch }, marker }
}

function dataBatch(batch: BatchView): LoadedBatch {
  const { lastOffset, producerId, producerEpoch, isTransactional } = batch
  const producer = isTransactional ? { producerId, producerEpoch } : undefined
  const records = []
  for (const { offset, key, value } of readRecords(batch)) {
    // Skip records without a key, since they have no meaning in a compacted topic.
    if (key !== null) records.push({ offset, key, value })
  }
  return { lastOffset, records, producer, marker: undefined }
}
