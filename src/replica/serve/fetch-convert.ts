import { ProtocolError } from '../../../protocol/errors.ts'
import { type ConversionBudget, downConvert } from '../../../protocol/records/convert.ts'
import { buffersOf, bytesOf } from '../../base/chunks.ts'
import type { FetchPartition, FetchPartitionResult, FetchRequest } from '../types.ts'

/** The first Fetch version whose responses may use message format 1 (magic 1, KIP-32). Format 2 needs Fetch v4. */
const MAGIC_1_SINCE = 2

/**
 * Converts a partition's records to the old message format that Fetch versions below 4 require. `budget` holds the
 * number of bytes that may still be converted for this request. Once the budget is used up, the result has no records.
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
    // Nothing was converted, perhaps because the first batch did not fit in the fetch size. An old client notices that
    // its fetch size is too small only when it receives a truncated message. So send a fake truncated message of the
    // same size as the data that was read.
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
