import type { BatchView } from './batch.ts'

interface Aborted {
  readonly producerId: number | bigint
  readonly firstOffset: number
}

/** Finds the batches that a read_committed consumer skips, by the list of a Fetch response (KIP-98). */
export class AbortedTransactions {
  /** The transactions that begin after the last batch, by first offset. */
  readonly #later: Aborted[]
  /** Producers whose aborted transaction has begun, and has not had its marker yet. */
  readonly #producers = new Set<number>()

  constructor(aborted: readonly Aborted[]) {
    this.#later = [...aborted].sort((one, other) => one.firstOffset - other.firstOffset)
  }

  /** Must be called for all batches of the response in order, also for markers. */
  has(batch: BatchView): boolean {
    while (this.#later.length > 0 && this.#later[0]!.firstOffset <= batch.lastOffset) {
      this.#producers.add(Number(this.#later.shift()!.producerId))
    }
    // A producer may begin another transaction after its marker, which is the last batch of the aborted one.
    if (batch.isControl) this.#producers.delete(batch.producerId)
    return batch.isTransactional && this.#producers.has(batch.producerId)
  }
}
