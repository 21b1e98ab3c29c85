import { Codec } from '../../../protocol/compression/codec.ts'
import { ErrorCode, ProtocolError } from '../../../protocol/errors.ts'
import { BatchView, wholeBatchSize } from '../../../protocol/records/batch.ts'

/** First Produce version that must carry exactly one batch of magic 2. */
const ONE_BATCH_SINCE = 3
/** First Produce version that may carry zstd (KIP-110). */
const ZSTD_SINCE = 7

/**
 * Returns the size of the batch that starts at the position `at`. Returns 0 if the batch is incomplete, and undefined
 * if its size field or magic byte is invalid.
 */
function sizeAt(records: Buffer, at: number): number | undefined {
  try {
    return wholeBatchSize(records, at)
  } catch (error) {
    if (error instanceof ProtocolError) return undefined
    throw error
  }
}

/**
 * Returns whether the size or the magic byte of the first batch is invalid. The whole Produce request then fails, as in
 * Apache Kafka.
 */
export function isUnreadable(records: Buffer): boolean {
  return sizeAt(records, 0) === undefined
}

/**
 * Checks that the records for one partition have a form that this version of the Produce API allows: the number of
 * batches, the message format and the compression codec. Returns NONE or an error code.
 */
export function checkRecords(records: Buffer, apiVersion: number): ErrorCode {
  if (apiVersion < ONE_BATCH_SINCE) return ErrorCode.NONE
  const size = sizeAt(records, 0)
  if (size === undefined) return ErrorCode.CORRUPT_MESSAGE
  if (size === 0) return ErrorCode.INVALID_RECORD
  const batch = new BatchView(records, 0, size)
  if (batch.magic < 2) return ErrorCode.INVALID_RECORD
  if (batch.codec === Codec.ZSTD && apiVersion < ZSTD_SINCE) return ErrorCode.UNSUPPORTED_COMPRESSION_TYPE
  const next = sizeAt(records, size)
  if (next === undefined) return ErrorCode.CORRUPT_MESSAGE
  // A second complete batch is an error. An incomplete second batch (`next` is 0) is tolerated, because the log drops
  // it.
  return next === 0 ? ErrorCode.NONE : ErrorCode.INVALID_RECORD
}
