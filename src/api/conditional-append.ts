import { BATCH_OVERHEAD, BatchView } from '../../protocol/records/batch.ts'
import type { ProduceEntry } from '../replica/types.ts'

/**
 * A batch that the built-in schema registry produces to another node is appended only if its base offset equals the log
 * end offset, which makes the write a compare-and-set (ADR 16). Apache Kafka, in contrast, refuses any base offset but 0.
 */
export function withExpectedOffset(entry: ProduceEntry): ProduceEntry {
  const { records } = entry
  if (records.length < BATCH_OVERHEAD) return entry
  const batch = new BatchView(records, 0, records.length)
  const expectedOffset = batch.baseOffset
  batch.setBaseOffset(0)
  return { ...entry, expectedOffset }
}
