import { ErrorCode, ProtocolError } from '../../../../protocol/errors.ts'
import { type BatchView, NO_TIMESTAMP } from '../../../../protocol/records/batch.ts'
import { emptyBatchLike } from '../../../../protocol/records/build.ts'
import { filterRecords } from '../../../../protocol/records/filter.ts'
import type { RecordView } from '../../../../protocol/records/record-view.ts'
import { walkRecords } from '../../../../protocol/records/walk.ts'
import type { Steps } from '../../../../protocol/steps.ts'
import type { ProducerEntry } from '../../state/producers/producer-entry.ts'
import type { KeyOffsets } from './key-offsets.ts'
import type { Leftovers } from './leftovers.ts'
import type { TransactionTracker } from './transaction-tracker.ts'

/** The count of a batch's records remembers this many verdicts, so that the copy need not hash their keys again. */
const MAX_VERDICTS = 64 * 1024
/**
 * How much a batch may grow when it is written again, since it must fit into the memory of a small node and into a
 * client's buffer. Its producer may have compressed it better than the broker does, above all where zstd gets gzip.
 */
const MAX_GROWTH_BYTES = 32 * 1024 * 1024

export interface FilterOptions {
  readonly keys: KeyOffsets
  /** Compaction has built its key-to-offset map up to this offset. All records from here on are kept. */
  readonly keysEnd: number
  readonly transactions: TransactionTracker
  readonly leftovers: Leftovers
  readonly producers: ReadonlyMap<number, ProducerEntry>
  /**
   * The end offset of the range being compacted. To preserve this offset in the log, a v2 batch that ends here is kept
   * even if it loses all its records.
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
  /** Returns whether no replica has a value left that a tombstone in this batch deletes (ADR 48). */
  mayExpire(batch: BatchView): boolean
  /** Called with the end offset of each batch from which a tombstone or transaction marker is removed. */
  onPurged(offset: number): void
}

/**
 * Compacts one batch. Returns the bytes to keep, or undefined to drop the batch.
 * Removing a tombstone takes two compactions, so that slow consumers can still see the tombstone (KIP-534). The first
 * compaction stamps the batch with an expiry time, called the delete horizon. A compaction after that time removes the
 * tombstone. A transaction marker is removed in the same way once the transaction's records are gone.
 * Only v2 batches can store a delete horizon, so older formats are converted (KIP-724).
 * A batch stays as it is if it would grow by more than MAX_GROWTH_BYTES, or by more than `spareBytes`.
 */
export function* filterBatch(batch: BatchView, options: FilterOptions, spareBytes: number): Steps<Buffer | undefined> {
  const canDiscard = options.transactions.canDiscard(batch)
  const isDue = options.mayPurge && batch.hasDeleteHorizon && batch.deleteHorizonMs <= options.nowMs
  if (canDiscard && isDue && batch.isControl && batch.recordCount > 0) options.onPurged(batch.nextOffset)
  if (canDiscard && (isDue || !batch.isControl)) return emptied(batch, options)
  const stays = (record: RecordView): boolean => isNeeded(record, batch, options, isDue)
  const verdicts: boolean[] = []
  let kept = 0
  let keepsTombstone = false
  const count = (record: RecordView): void => {
    const verdict = stays(record)
    if (verdicts.length < MAX_VERDICTS) verdicts.push(verdict)
    if (!verdict) {
      // This counts even if the batch then stays as it is. At worst, a follower copies the log anew.
      if (!record.hasValue && isDue) options.onPurged(batch.nextOffset)
      return
    }
    kept++
    keepsTombstone ||= !record.hasValue
  }
  if (isDue || !isSuperseded(batch, options)) yield* walkRecords(batch, count)
  if (kept === 0) return batch.magic === 2 ? emptied(batch, options) : undefined
  const needsHorizon = !batch.hasDeleteHorizon && (canDiscard || (keepsTombstone && options.mayExpire(batch)))
  const deleteHorizonMs = needsHorizon ? horizonOf(options) : undefined
  if (batch.magic === 2 && kept === batch.recordCount && deleteHorizonMs === undefined) return batch.bytes
  let index = 0
  const keep = (record: RecordView): boolean => verdicts[index++] ?? stays(record)
  return yield* rewrite(batch, keep, { deleteHorizonMs, spareBytes }, options.leftovers)
}

function isNeeded(record: RecordView, batch: BatchView, options: FilterOptions, isDue: boolean): boolean {
  const { keys, keysEnd, leftovers } = options
  if (batch.isControl || record.offset >= keysEnd) return true
  return isNewest(record, keys) && (record.hasValue || leftovers.holds(record) || !isDue)
}

/** Returns a batch with the records to keep, of which there must be one, or the old batch if that would be too large. */
function* rewrite(
  batch: BatchView,
  keep: (record: RecordView) => boolean,
  { deleteHorizonMs, spareBytes }: { deleteHorizonMs: number | undefined; spareBytes: number },
  leftovers: Leftovers,
): Steps<Buffer | undefined> {
  const maxBytes = batch.sizeInBytes + Math.min(MAX_GROWTH_BYTES, spareBytes)
  try {
    return yield* filterRecords(batch, keep, { deleteHorizonMs, maxBytes })
  } catch (error) {
    if (!(error instanceof ProtocolError && error.code === ErrorCode.MESSAGE_TOO_LARGE)) throw error
  }
  if (!batch.isControl) yield* walkRecords(batch, (record) => leftovers.add(record))
  return batch.bytes
}

/**
 * A quick check for whether a whole batch can be dropped without decoding it. Returns true if all its records are known
 * to be superseded by newer records with the same keys.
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
  return bytes !== null && keys.isNewest(offset, bytes, start, end)
}

/**
 * Returns the delete horizon: the time from which tombstones may be removed. The horizon must be exact, because record
 * timestamps are stored relative to it. So if the horizon exceeds the largest safe integer, this function returns
 * undefined, and the tombstones are kept forever.
 */
function horizonOf({ nowMs, deleteRetentionMs }: FilterOptions): number | undefined {
  const horizonMs = nowMs + deleteRetentionMs
  return Number.isSafeInteger(horizonMs) ? horizonMs : undefined
}

/**
 * Returns what must stay of a batch without records, for the end of the range or the state of its producer. The data
 * batches that the producer may still retry are kept, so that a replica that copies the log knows them too. If the
 * producer has no data batches, a transaction marker with the producer's current epoch is kept instead.
 */
function emptied(batch: BatchView, { producers, end }: FilterOptions): Buffer | undefined {
  const producer = batch.hasProducerId ? producers.get(batch.producerId) : undefined
  const isOnlyState = producer?.batches.length === 0 && batch.isControl && batch.producerEpoch === producer.epoch
  if (batch.nextOffset === end || batch.lastOffset === producer?.lastOffset || isOnlyState) return emptyBatchLike(batch)
  // The transaction of a batch that is compacted has ended, so its producer has got all answers.
  const mayBeRetried = !batch.isTransactional && producer?.batches.some((one) => one.lastOffset === batch.lastOffset)
  // Apache Kafka removes such a batch, so its time must count neither for retention nor for a search.
  return mayBeRetried ? emptyBatchLike(batch, NO_TIMESTAMP) : undefined
}
