import type { BatchView } from '../../../../protocol/records/batch.ts'
import { parseMarker } from '../../../../protocol/records/control.ts'
import { readRecords } from '../../../../protocol/records/record.ts'
import type { AbortedTxn } from '../../segment/indexes/txn-index.ts'

/**
 * Decides which transactional batches compaction may discard. The records of an aborted transaction may always be
 * discarded. A transaction marker may be discarded once no record of its transaction is left. All batches must be
 * passed in the order of their offsets.
 */
export class TransactionTracker {
  readonly #unread: Iterator<AbortedTxn, void>
  /** No transaction in `#unread` begins below this offset. */
  #unreadFrom = 0
  /** From `#next` on, the transactions read that begin after the last batch seen so far, sorted by their first offset. */
  readonly #later: AbortedTxn[] = []
  #next = 0
  /**
   * Aborted transactions by producer id. An entry is added when compaction reaches the transaction's first offset, and
   * removed at the abort marker. `hasBatches` becomes true when compaction sees a data batch of the transaction.
   */
  readonly #aborted = new Map<number, { readonly transaction: AbortedTxn; hasBatches: boolean }>()
  /**
   * The ids of the producers whose next commit marker must survive compaction, because records of that transaction are
   * still in the log.
   */
  readonly #committed = new Set<number>()
  readonly #onKept: (transaction: AbortedTxn) => void

  /**
   * Creates a tracker for the offset range that is being compacted.
   *
   * @param aborted all aborted transactions with records in the range, in the order of their markers. They are read
   *   only as far as the batches need them.
   * @param onKept called for each aborted transaction whose abort marker must be kept, because the range still
   *   contains data batches of that transaction
   */
  constructor(aborted: Iterator<AbortedTxn, void>, onKept: (transaction: AbortedTxn) => void = () => {}) {
    this.#unread = aborted
    this.#onKept = onKept
  }

  canDiscard(batch: BatchView): boolean {
    this.#advanceTo(batch.lastOffset)
    return batch.isControl ? this.#isMarkerWithoutBatches(batch) : this.#isAborted(batch)
  }

  #readUpTo(offset: number): void {
    if (offset < this.#unreadFrom) return
    this.#later.splice(0, this.#next)
    this.#next = 0
    while (this.#unreadFrom <= offset) {
      const { done, value } = this.#unread.next()
      this.#unreadFrom = done ? Number.POSITIVE_INFINITY : value.lastStableOffset
      if (!done) this.#later.push(value)
    }
    this.#later.sort((one, other) => one.firstOffset - other.firstOffset)
  }

  #advanceTo(offset: number): void {
    this.#readUpTo(offset)
    for (let next = this.#later[this.#next]; next !== undefined && next.firstOffset <= offset;) {
      this.#aborted.getOrInsert(next.producerId, { transaction: next, hasBatches: false })
      next = this.#later[++this.#next]
    }
  }

  #isAborted({ isTransactional, producerId }: BatchView): boolean {
    if (!isTransactional) return false
    const aborted = this.#aborted.get(producerId)
    if (aborted) aborted.hasBatches = true
    else this.#committed.add(producerId)
    return aborted !== undefined
  }

  #isMarkerWithoutBatches(batch: BatchView): boolean {
    // A control batch is empty if an earlier compaction has already removed its transaction marker.
    if (batch.recordCount === 0) return true
    const marker = parseMarker(readRecords(batch).next().value!)
    if (marker === null) return false
    const { producerId } = batch
    if (marker.isCommit) return !this.#committed.delete(producerId)
    const aborted = this.#aborted.get(producerId)
    this.#aborted.delete(producerId)
    if (!aborted?.hasBatches) return true
    this.#onKept(aborted.transaction)
    return false
  }
}
