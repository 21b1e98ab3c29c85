// Compaction and accepted losses leave batches without records. If a response has nothing else, kafkajs and the clients
// of Fetch v0 to v3 ask for the same offset for ever. kafka-go panics at two of them in a row.
// So a consumer passes such batches as it passes a gap.
import { BATCH_OVERHEAD, batches, wholeBatchSize } from '../../../protocol/records/batch.ts'
import { type AcceptsRange, buffersOf, isFileRange } from '../../base/chunks.ts'
import { giveBack } from '../../base/slabs.ts'
import type { Log, ReadOptions } from '../../log/log.ts'
import type { SliceToSend } from '../../log/operations/read/log-reader.ts'

/**
 * Like `Log.readToSend`, but returns only empty batches if nothing readable follows them, and never two in a row.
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
  const check = (slice: SliceToSend) =>
    endOfEmpty(slice) < options.upTo ? readOn(slice).then(withoutRuns) : withoutRuns(slice)
  const read = log.readToSend(options, acceptsRange)
  return read instanceof Promise ? read.then(check) : check(read)
}

/** Leaves out each empty batch that another one follows. */
function withoutRuns(slice: SliceToSend): SliceToSend {
  if (!slice.mayHaveEmptyBatches || slice.records.some(isFileRange)) return slice
  const kept: Buffer[] = []
  let wasEmpty = false
  for (const bytes of buffersOf(slice.records)) {
    let from = 0
    for (const { recordCount, start, end } of batches(bytes)) {
      const isEmpty = recordCount === 0
      if (isEmpty) {
        if (wasEmpty) kept.pop()
        kept.push(bytes.subarray(from, start), bytes.subarray(start, end))
        from = end
      }
      wasEmpty = isEmpty
    }
    if (from < bytes.length) kept.push(bytes.subarray(from))
  }
  const bytes = kept.reduce((sum, { length }) => sum + length, 0)
  if (bytes === slice.bytes) return slice
  const records = [Buffer.concat(kept, bytes)]
  giveBack(slice.records)
  return { ...slice, records, bytes }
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
