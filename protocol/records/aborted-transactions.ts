import type { BatchView } from './batch.ts'

interface Aborted {
  readonly producerId: number | bigint
  readonly firstOffset: number
}

/**
 * Uses the list of aborted transactions in a Fetch response to determine which batches a read_committed consumer must
 * skip (KIP-98).
 */
export class AbortedTransactions {
  /** The aborted transactions that begin after the last batch seen so far, sorted by first offset. */
  readonly #later: Aborted[]
  /**
   * The ids of the producers that are inside an aborted transaction at the current read position. The transaction's
   * first offset has been reached, but its abort marker has not.
   */
  readonly #producers = new Set<number>()

  constructor(aborted: readonly Aborted[]) {
    this.#later = [...aborted].sort((one, other) => one.firstOffset - other.firstOffset)
  }

  /**
   * Returns whether a batch is aborted. Call it for every batch of the response in order, including control batches.
   */
  has(batch: BatchView): boolean {
    while (this.#later.length > 0 && this.#later[0]!.firstOffset <= batch.lastOffset) {
      this.#producers.add(Number(this.#later.shift()!.producerId))
    }
    // The abort marker ends the transaction. Later batches of this producer belong to another transaction.
    if (batch.isControl) this.#producers.delete(batch.producerId)
    return batch.isTransactional && this.#producers.has(batch.producerId)
  }
}
