import type { Codec } from '../compression/codec.ts'
import type { Steps } from '../steps.ts'
import { BATCH_OVERHEAD, BatchField, type BatchView } from './batch.ts'
import { BatchWriter, producerFields } from './batch-writer.ts'
import type { Int64 } from './integers.ts'
import type { RecordView } from './record-view.ts'
import { walkRecords } from './walk.ts'

export interface FilterOptions {
  /**
   * The time from which compaction may remove tombstones and transaction markers (KIP-534). The default is the batch's
   * current delete horizon, if it has any.
   */
  deleteHorizonMs?: number | undefined
  /**
   * If set, the batch's offset range is shortened to end at this offset. The caller must not keep any record with a
   * higher offset.
   */
  lastOffset?: number | undefined
  /** The limit for the size of the new batch. Above it, the filter throws a ProtocolError with MESSAGE_TOO_LARGE. */
  maxBytes?: number | undefined
}

/**
 * Returns a new v2 batch with the records for which `keep` returns true, or undefined if there are none. The input may
 * have any message format. The records keep their offsets and timestamps. The generator yields so that the caller can
 * let other work run.
 *
 * @throws any error that `walkRecords` throws
 */
export function* filterRecords(
  batch: BatchView,
  keep: (record: RecordView) => boolean,
  options: FilterOptions = {},
): Steps<Buffer | undefined> {
  const deleteHorizonMs = options.deleteHorizonMs ?? deleteHorizonOf(batch)
  const maxBytes = options.maxBytes && options.maxBytes - BATCH_OVERHEAD
  const writer = new BatchWriter({ codec: batch.codec as Codec, deleteHorizonMs, maxBytes })
  let baseOffset = batch.magic === 2 ? batch.baseOffset : undefined
  yield* walkRecords(batch, (record) => {
    if (!keep(record)) return
    baseOffset ??= record.offset
    writer.add(record, record.offset - baseOffset)
  })
  if (writer.recordCount === 0) return undefined
  // If the input is a v2 batch, the new batch inherits its offset range, leader epoch and producer fields.
  return writer.finish({
    baseOffset: baseOffset!,
    ...(batch.magic === 2 && { lastOffsetDelta: batch.lastOffsetDelta }),
    ...(options.lastOffset !== undefined && { lastOffsetDelta: options.lastOffset - baseOffset! }),
    leaderEpoch: batch.partitionLeaderEpoch,
    timestampType: batch.timestampType,
    ...producerFields(batch),
  })
}

function deleteHorizonOf(batch: BatchView): Int64 | undefined {
  if (!batch.hasDeleteHorizon) return undefined
  if (Number.isSafeInteger(batch.deleteHorizonMs)) return batch.deleteHorizonMs
  return batch.buffer.readBigInt64BE(batch.start + BatchField.BASE_TIMESTAMP)
}
