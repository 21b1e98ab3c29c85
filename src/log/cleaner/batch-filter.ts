import type { BatchView } from '../../../protocol/records/batch.ts'
import { emptyBatchLike } from '../../../protocol/records/build.ts'
import { filterRecords } from '../../../protocol/records/filter.ts'
import type { RecordView } from '../../../protocol/records/record-view.ts'
import { walkRecords } from '../../../protocol/records/walk.ts'
import type { Steps } from '../../../protocol/steps.ts'
import type { ProducerEntry } from '../producer-entry.ts'
import type { KeyOffsets } from './key-offsets.ts'
import type { TransactionTracker } from './transaction-tracker.ts'

export interface FilterOptions {
  readonly keys: KeyOffsets
  /** The offset up to which the log's keys were read into the table `keys`. Records from this offset on are kept. */
  readonly keysEnd: number
  readonly transactions: TransactionTracker
  readonly producers: ReadonlyMap<number, ProducerEntry>
  /**
   * The end offset of the range to compact. A v2 batch that ends at this offset is kept even if it loses all its
   * records, so that the range has no gap at its end.
   */
  readonly end: number
  readonly nowMs: number
  /** How long tombstones and transaction markers are kept (`delete.retention.ms`). */
  readonly deleteRetentionMs: number
  /**
   * Whether compaction may remove expired tombstones and transaction markers. If false, they are kept even after their
   * retention time.
   */
  readonly mayPurge: boolean
  /** Called with the end offset of each batch from which a tombstone or transaction marker is removed. */
  onPurged(offset: number): void
}

/**
 * Returns the bytes that compaction keeps of a batch, or undefined if the whole batch is dropped. A tombstone is
 * removed in two steps (KIP-534), so that slow consumers still see the tombstone. First, a compaction stores a delete
 * horizon (an expiry time) in the tombstone's batch. Then, a compaction after that time removes the tombstone. The same
 * two steps apply to the marker of a transaction that has no records left. Messages in an old format are converted to a
 * v2 batch (KIP-724), since only a v2 batch can store the delete horizon.
 */
export function* filterBatch(batch: BatchView, options: FilterOptions): Steps<Buffer | undefined> {
  const canDiscard = options.transactions.canDiscard(batch)
  const mustStay = isLastOfProducer(batch, options.producers) || batch.nextOffset === options.end
  const isDue = options.mayPurge && batch.hasDeleteHorizon && batch.deleteHorizonMs <= options.nowMs
  if (canDiscard && isDue && batch.isControl && batch.recordCount > 0) options.onPurged(batch.nextOffset)
  if (canDiscard && (isDue || !batch.isControl)) return mustStay ? emptyBatchLike(batch) : undefined
  const stays = (record: RecordView): boolean => {
    if (batch.isControl || record.offset >= options.keysEnd) return true
    return isNewest(record, options.keys) && (record.hasValue || !isDue)
  }
  let kept = 0
  let keepsTombstone = false
  const count = (record: RecordView): void => {
    if (!stays(record)) {
      if (!record.hasValue && isDue) options.onPurged(batch.nextOffset)
      return
    }
    kept++
    keepsTombstone ||= !record.hasValue
  }
  if (isDue || !isSuperseded(batch, options)) yield* walkRecords(batch, count)
  if (kept === 0) return mustStay && batch.magic === 2 ? emptyBatchLike(batch) : undefined
  const needsHorizon = !batch.hasDeleteHorizon && (canDiscard || keepsTombstone)
  const deleteHorizonMs = needsHorizon ? horizonOf(options) : undefined
  if (batch.magic === 2 && kept === batch.recordCount && deleteHorizonMs === undefined) return batch.bytes
  return yield* filterRecords(batch, stays, { deleteHorizonMs })
}

/**
 * Returns true if every record of the batch is known to have a newer record with the same key. It consults only `keys`,
 * the table of each key's newest offset, and does not decode the batch's records.
 */
function isSuperseded(batch: BatchView, { keys, keysEnd }: FilterOptions): boolean {
  if (batch.magic !== 2 || batch.isControl || batch.lastOffset >= keysEnd) return false
  return !keys.mayHaveNewest(batch.baseOffset, batch.lastOffset)
}

/**
 * Returns whether the record is the newest one with its key in the range that is being compacted. Returns false for a
 * record without a key, so that compaction removes it.
 */
function isNewest({ offset, keyBytes: bytes, keyStart: start, keyEnd: end }: RecordView, keys: KeyOffsets): boolean {
  return bytes !== null && offset >= keys.get(bytes, start, end)
}

/**
 * Returns the delete horizon: the time from which tombstones may be removed. The horizon must be a safe integer,
 * because record timestamps are stored relative to the horizon. If the horizon would be too large for a safe integer,
 * this function returns undefined, and the tombstones are never removed.
 */
function horizonOf({ nowMs, deleteRetentionMs }: FilterOptions): number | undefined {
  const horizonMs = nowMs + deleteRetentionMs
  return Number.isSafeInteger(horizonMs) ? horizonMs : undefined
}

/**
 * Returns whether the broker needs this batch to restore a producer's state after a restart. The broker needs the
 * producer's last batch of records. If no such batch is known, the broker needs a transaction marker with the
 * producer's current epoch instead.
 */
function isLastOfProducer(batch: BatchView, producers: ReadonlyMap<number, ProducerEntry>): boolean {
  const producer = batch.hasProducerId ? producers.get(batch.producerId) : undefined
  if (producer === undefined) return false
  if (producer.lastOffset >= 0) return batch.lastOffset === producer.lastOffset
  return batch.isControl && batch.producerEpoch === producer.epoch
}
