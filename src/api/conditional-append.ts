import { BATCH_OVERHEAD, BatchView } from '../../protocol/records/batch.ts'
import type { ProduceEntry } from '../replica/types.ts'

/**
 * Client id of the schema registries of other nodes. The base offset of their batches is the offset that the first record
 * must get (ADR 16). Apache Kafka refuses any base offset but 0.
 */
export const CONDITIONAL_PRODUCER = '__odradek_schema_registry'

export function withExpectedOffset(entry: ProduceEntry): ProduceEntry {
  const { records } = entry
  if (records.length < BATCH_OVERHEAD) return entry
  const batch = new BatchView(records, 0, records.length)
  const expectedOffset = batch.baseOffset
  batch.setBaseOffset(0)
  return { ...entry, expectedOffset }
}
