/** A transaction that the coordinator is verifying before its first batch is appended (KIP-890). */
export interface Verification {
  readonly producerId: number
  epoch: number
  /**
   * The lowest base sequence among the batches that arrived while the coordinator was verifying the transaction. Only
   * the batch with that sequence may begin the transaction.
   */
  lowestSequence: number
  /**
   * True if the client uses transaction version 2, which bumps the producer epoch after every transaction. In that
   * version, a producer for which this partition has no state must begin at sequence 0.
   */
  readonly supportsEpochBump: boolean
  readonly sinceMs: number
}

/** Tracks this partition's pending transaction verifications (KIP-890). Each producer has at most one. */
export class Verifications {
  readonly #pending = new Map<number, Verification>()

  get(producerId: number): Verification | undefined {
    return this.#pending.get(producerId)
  }

  /**
   * Notes that the transaction coordinator is being asked whether this partition belongs to a producer's transaction
   * (KIP-890). If such a verification is already pending for the producer, updates and returns the pending one.
   */
  start(wanted: Verification): Verification {
    const pending = this.#pending.get(wanted.producerId)
    if (pending === undefined) {
      this.#pending.set(wanted.producerId, wanted)
      return wanted
    }
    if (wanted.epoch > pending.epoch) {
      pending.epoch = wanted.epoch
      pending.lowestSequence = wanted.lowestSequence
    } else if (wanted.epoch === pending.epoch) {
      pending.lowestSequence = Math.min(pending.lowestSequence, wanted.lowestSequence)
    }
    return pending
  }

  /**
   * Forgets a producer's pending transaction verification. It is called once that transaction has begun in the log or
   * has ended.
   */
  finish(producerId: number): void {
    this.#pending.delete(producerId)
  }

  removeOlderThan(sinceMs: number): void {
    for (const { producerId, sinceMs: since } of this.#pending.values()) {
      if (since <= sinceMs) this.#pending.delete(producerId)
    }
  }
}
