import { tooLarge } from '../compression/failures.ts'
import { Codec, codecName } from '../compression/index.ts'
import { ErrorCode, ProtocolError } from '../errors.ts'
import { BATCH_OVERHEAD, BatchField, type BatchView, batches, LOG_OVERHEAD, TimestampType } from './batch.ts'
import { buildMessageSet, type LegacyInput, type LegacyMagic, readMessages } from './legacy.ts'
import { inflateRecords, readRecords } from './record.ts'

/**
 * Conversion work is measured in bytes. Each record counts as this many extra bytes, to account for its fixed overhead.
 */
const RECORD_COST_BYTES = 256
/**
 * The largest batch that can be converted, measured as its decompressed size plus a fixed overhead per record.
 * Conversion holds all of a batch's records in memory at once.
 */
const MAX_BATCH_COST_BYTES = 64 * 1024 * 1024

/** How many more bytes one Fetch request may convert to a legacy format. The last batch may overshoot the budget. */
export interface ConversionBudget {
  bytes: number
}

export interface DownConvertOptions {
  budget?: ConversionBudget
  /**
   * The offset from which the client fetches. When an uncompressed batch is converted, records before this offset are
   * left out. A compressed batch keeps all its records.
   */
  firstOffset?: number
  /**
   * The minimum size of the result. A shorter result is padded to this size with a truncated batch, which the client
   * ignores.
   */
  fillToBytes?: number
}

/**
 * Converts stored batches to the message format that an old client reads. Fetch v0 and v1 need magic 0, and v2 and v3
 * need magic 1. Control batches and record headers are dropped. Data that is already in the target format or an older
 * one is not changed. The conversion stops at a zstd batch, which these clients cannot read.
 *
 * @param entries buffers of stored batches. A truncated batch at the end of a buffer is skipped.
 * @throws ProtocolError UNSUPPORTED_COMPRESSION_TYPE if the first batch to be converted is compressed with zstd
 * @throws ProtocolError MESSAGE_TOO_LARGE if a batch is too large to convert
 * @throws any error that occurs while the records of a batch are decompressed or decoded
 */
export function downConvert(entries: readonly Buffer[], magic: LegacyMagic, options: DownConvertOptions = {}): Buffer {
  const parts: Buffer[] = []
  let bytes = 0
  for (const entry of allBatches(entries)) {
    if (options.budget !== undefined && options.budget.bytes <= 0) break
    if (entry.isControl) continue
    if (entry.codec === Codec.ZSTD && entry.magic === 2) {
      if (parts.length > 0) break
      throw new ProtocolError(
        ErrorCode.UNSUPPORTED_COMPRESSION_TYPE,
        `this Fetch version reads record format (magic) ${magic}, which does not support zstd; upgrade the client`,
      )
    }
    const converted = entry.magic <= magic ? entry.bytes : downConvertEntry(entry, magic, options)
    if (converted.length === 0) continue
    parts.push(converted)
    bytes += converted.length
  }
  const missing = (options.fillToBytes ?? 0) - bytes
  if (missing > 0) parts.push(overflowHeader(missing))
  return Buffer.concat(parts)
}

function* allBatches(buffers: readonly Buffer[]): Generator<BatchView> {
  for (const buffer of buffers) yield* batches(buffer)
}

function downConvertEntry(entry: BatchView, magic: LegacyMagic, options: DownConvertOptions): Buffer {
  const { firstOffset = 0, budget = { bytes: 0 } } = options
  const read = entry.magic === 2 ? readBatch(entry, budget) : readLegacyEntry(entry, budget)
  const records: LegacyInput[] = []
  for (const record of read) if (entry.isCompressed || record.offset >= firstOffset) records.push(record)
  return buildMessageSet({
    magic,
    codec: entry.codec as Codec,
    timestampType: entry.timestampType,
    ...(entry.timestampType === TimestampType.LOG_APPEND_TIME ? { logAppendTimeMs: entry.maxTimestamp } : {}),
    records,
  })
}

function readBatch(batch: BatchView, budget: ConversionBudget): Iterable<LegacyInput> {
  const recordsCost = batch.recordCount * RECORD_COST_BYTES
  if (recordsCost > MAX_BATCH_COST_BYTES) throw tooLarge(codecName(batch.codec), MAX_BATCH_COST_BYTES)
  const body = charged(budget, () => inflateRecords(batch, { maxBytes: MAX_BATCH_COST_BYTES - recordsCost }))
  budget.bytes -= body.length + recordsCost
  return readRecords(batch, { headers: false }, body)
}

function readLegacyEntry(entry: BatchView, budget: ConversionBudget): Iterable<LegacyInput> {
  const messages = charged(budget, () => readMessages(entry, { maxBytes: MAX_BATCH_COST_BYTES }))
  for (const { key, value } of messages) budget.bytes -= RECORD_COST_BYTES + (key?.length ?? 0) + (value?.length ?? 0)
  return messages
}

/**
 * Runs `decompress`. If it throws, `budget` is charged the maximum cost of a batch, because the amount decompressed
 * before the error is unknown.
 */
function charged<T>(budget: ConversionBudget, decompress: () => T): T {
  try {
    return decompress()
  } catch (error) {
    budget.bytes -= MAX_BATCH_COST_BYTES
    throw error
  }
}

/**
 * Returns padding of the given length for a Fetch response. Clients ignore the padding, because it looks like the
 * header of a batch that did not fit into the response.
 */
function overflowHeader(bytes: number): Buffer {
  const filler = Buffer.alloc(Math.max(bytes, LOG_OVERHEAD))
  filler.writeBigInt64BE(-1n, BatchField.BASE_OFFSET)
  filler.writeInt32BE(Math.max(bytes + 1, BATCH_OVERHEAD), BatchField.LENGTH)
  return filler.subarray(0, bytes)
}
