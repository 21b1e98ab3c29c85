import { Compressor, type CompressorOptions } from '../compression/compressor.ts'
import { decompressInPieces } from '../compression/index.ts'
import type { Steps } from '../steps.ts'
import { BATCH_OVERHEAD, BatchField, type BatchView, NO_TIMESTAMP } from './batch.ts'
import { type BatchHeader, finishBatch } from './build.ts'
import type { Int64 } from './integers.ts'
import { PieceInput } from './piece-input.ts'
import { MAX_SMALL_TIMESTAMP, type RecordView } from './record-view.ts'
import { sizeOfVarint, writeExactVarlong, writeVarint, writeVarlong } from './varint.ts'

const MAX_LENGTH_BYTES = 5
/** A reused buffer for encoding the fields that come before the key of a record. */
const FRONT = Buffer.alloc(32)

export interface BatchWriterOptions extends CompressorOptions {
  /**
   * The time in ms from which compaction may remove the batch's tombstones and transaction markers. The batch header
   * stores this time in its base timestamp field (KIP-534).
   */
  deleteHorizonMs?: Int64 | undefined
}

/**
 * Builds a v2 batch from the records that `walkRecords` visits. It copies keys, values and headers without decoding
 * them, and compresses as it goes.
 */
export class BatchWriter {
  readonly #records: Compressor
  readonly #hasDeleteHorizon: boolean
  #baseTimestamp: Int64 | undefined
  #maxTimestamp: Int64 = NO_TIMESTAMP
  #count = 0
  #lastOffsetDelta = -1

  constructor({ deleteHorizonMs, ...options }: BatchWriterOptions) {
    this.#records = new Compressor(options)
    this.#hasDeleteHorizon = deleteHorizonMs !== undefined
    this.#baseTimestamp = deleteHorizonMs
  }

  get recordCount(): number {
    return this.#count
  }

  /**
   * Adds the record that `walkRecords` is visiting.
   * @param offsetDelta by default the number of records added so far
   */
  add(record: RecordView, offsetDelta = this.#count): void {
    const { keyBytes, keyStart, keyEnd, valueLength } = record
    FRONT[MAX_LENGTH_BYTES] = 0
    let end = this.#writeTimestampDelta(record, MAX_LENGTH_BYTES + 1)
    end = writeVarint(FRONT, offsetDelta, end)
    end = writeVarint(FRONT, keyBytes === null ? -1 : keyEnd - keyStart, end)
    const storedLength = Math.max(valueLength, -1)
    const size = end - MAX_LENGTH_BYTES + (keyEnd - keyStart) + sizeOfVarint(storedLength) + record.restBytes
    const start = MAX_LENGTH_BYTES - sizeOfVarint(size)
    writeVarint(FRONT, size, start)
    this.#records.write(FRONT, start, end)
    if (keyBytes !== null) this.#records.write(keyBytes, keyStart, keyEnd)
    this.#records.write(FRONT, 0, writeVarint(FRONT, storedLength, 0))
    record.sink = this.#records
    this.#maxTimestamp = record.laterTimestamp(this.#maxTimestamp)
    this.#lastOffsetDelta = offsetDelta
    this.#count++
  }

  #writeTimestampDelta(record: RecordView, at: number): number {
    this.#baseTimestamp ??= record.largeTimestamp ?? record.timestamp
    const base = this.#baseTimestamp
    if (record.largeTimestamp === undefined && typeof base === 'number' && Math.abs(base) < MAX_SMALL_TIMESTAMP)
      return writeVarlong(FRONT, record.timestamp - base, at)
    return writeExactVarlong(FRONT, record.exactTimestamp() - BigInt(base), at)
  }

  /** Returns the finished batch. Call it after `walkRecords` has ended. */
  finish(header: Omit<BatchHeader, keyof BatchWriterOptions | 'maxTimestamp'>): Buffer {
    const bytes = this.#records.finish(BATCH_OVERHEAD)
    const baseTimestamp = this.#baseTimestamp ?? NO_TIMESTAMP
    return finishBatch(bytes, {
      lastOffsetDelta: this.#lastOffsetDelta,
      ...header,
      codec: this.#records.codec,
      baseTimestamp,
      maxTimestamp: this.#maxTimestamp,
      deleteHorizonMs: this.#hasDeleteHorizon ? Number(baseTimestamp) : undefined,
      recordCount: this.#count,
    })
  }
}

/** Returns the fields of a header that identify the producer of the batch. */
export function producerFields({ producerId, producerEpoch, baseSequence, isTransactional, isControl }: BatchView) {
  return { producerId, producerEpoch, baseSequence, isTransactional, isControl }
}

/**
 * Returns a v2 batch that has the same records, compressed with another codec. The result has the base offset 0 and the
 * timestamp type CreateTime.
 * @param body the records of the batch, if the caller has decompressed them already
 */
export function* recompress(batch: BatchView, options: CompressorOptions, body?: Buffer): Steps<Buffer> {
  const records = new Compressor(options)
  const input = new PieceInput(body ? [body].values() : decompressInPieces(batch.codec, batch.recordBytes))
  try {
    for (yield* input.fill(1); input.available > 0; yield* input.fill(1)) yield* input.skip(input.available, records)
  } finally {
    input.close()
  }
  const { lastOffsetDelta, recordCount, maxTimestamp } = batch
  return finishBatch(records.finish(BATCH_OVERHEAD), {
    ...producerFields(batch),
    codec: records.codec,
    baseTimestamp: batch.buffer.readBigInt64BE(batch.start + BatchField.BASE_TIMESTAMP),
    maxTimestamp,
    lastOffsetDelta,
    recordCount,
  })
}
