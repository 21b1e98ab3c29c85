import { ProtocolError } from '../../../protocol/errors.ts'
import { type ConversionBudget, downConvert } from '../../../protocol/records/convert.ts'
import { buffersOf, bytesOf } from '../../base/chunks.ts'
import type { FetchPartition, FetchPartitionResult, FetchRequest } from '../types.ts'

/** The first Fetch version whose responses may use message format 1 (magic 1, KIP-32). Format 2 needs Fetch v4. */
const MAGIC_1_SINCE = 2

/**
 * Converts records to the old message format that clients below Fetch v4 need. If `result` holds only the beginning of
 * a batch, the client gets a truncated message of the same size as that beginning. A truncated message tells such a
 * client that the whole message exceeds the client's size limit. Once the request has used up `budget`, the remaining
 * partitions get no records.
 */
export function downConvertResult(
  result: FetchPartitionResult,
  asked: FetchPartition,
  request: FetchRequest,
  budget: ConversionBudget,
): FetchPartitionResult {
  if (budget.bytes <= 0) return { ...result, records: [] }
  const magic = request.apiVersion < MAGIC_1_SINCE ? 0 : 1
  try {
    const converted = downConvert(buffersOf(result.records), magic, { firstOffset: asked.fetchOffset, budget })
    if (converted.length > 0) return { ...result, records: [converted] }
    const fillToBytes = bytesOf(result.records)
    return { ...result, records: [downConvert([], magic, { fillToBytes })] }
  } catch (error) {
    if (!(error instanceof ProtocolError)) throw error
    return {
      ...result,
      errorCode: error.code,
      highWatermark: -1,
      lastStableOffset: -1,
      logStartOffset: -1,
      records: [],
    }
  }
}
