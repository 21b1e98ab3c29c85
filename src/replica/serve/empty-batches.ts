// Compaction and accepted losses leave batches without records. If a response has nothing else, kafkajs and the clients
// of Fetch v0 to v3 ask for the same offset for ever. So a consumer passes such batches as it passes a gap.
import { BATCH_OVERHEAD, batches, wholeBatchSize } from '../../../protocol/records/batch.ts'
import { type AcceptsRange, buffersOf, isFileRange } from '../../base/chunks.ts'
import { giveBack } from '../../base/slabs.ts'
import type { Log, ReadOptions } from '../../log/log.ts'
import type { SliceToSend } from '../../log/operations/read/log-reader.ts'

/**
 * Like `Log.readToSend`, but returns only empty batches if nothing readable follows them.
 * @param takesCutBatch true for a client that learns from a cut-off first batch that its limit is too low
 */
export function readPastEmpty(
  log: Log,
  options: ReadOptions,
  acceptsRange: AcceptsRange | undefined,
  takesCutBatch = false,
): SliceToSend | Promise<SliceToSend> {
  const readOn = async (first: SliceToSend): Promise<SliceToSend> => {
    let slice = first
    for (let offset = endOfEmpty(slice); offset < options.upTo; offset = endOfEmpty(slice)) {
      let unused = slice
      try {
        const next = await log.readToSend({ ...options, offset }, acceptsRange)
        // Without the empty batches, each later Fetch would read them all again.
        if (next.bytes === 0 || (next.firstBatchIncomplete && !takesCutBatch)) {
          unused = next
          return slice
        }
        slice = next
      } finally {
        giveBack(unused.records)
      }
    }
    return slice
  }
  const check = (slice: SliceToSend) => (endOfEmpty(slice) < options.upTo ? readOn(slice) : slice)
  const read = log.readToSend(options, acceptsRange)
  return read instanceof Promise ? read.then(check) : check(read)
}

/** Returns the offset after the whole batches of a slice if all are empty, and Infinity otherwise. */
function endOfEmpty({ records }: SliceToSend): number {
  const [first] = records
  let end = Number.POSITIVE_INFINITY
  if (first === undefined || isFileRange(first) || wholeBatchSize(first, 0) !== BATCH_OVERHEAD) return end
  for (const bytes of buffersOf(records))
    for (const batch of batches(bytes)) {
      if (batch.recordCount !== 0) return Number.POSITIVE_INFINITY
      end = batch.nextOffset
    }
  return end
}
