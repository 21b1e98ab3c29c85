/**
 * A transaction that the coordinator is verifying. The verification takes place before the transaction's first batch is
 * appended (KIP-890).
 */
export interface Verification {
  readonly producerId: number
  epoch: number
  /**
   * The lowest base sequence among the batches that the producer sent while the coordinator was verifying the
   * transaction. The batch with this sequence must be appended first, to keep the records in order.
   */
  lowestSequence: number
  /**
   * True if the client uses transaction version 2, which bumps the producer epoch after every transaction. A producer
   * that is new to this partition must then begin at sequence 0.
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
   * Registers a pending verification (KIP-890), in which the coordinator confirms that a producer's transaction
   * includes this partition. If the producer already has a pending verification, the existing entry is updated and
   * returned.
   */
  start(wanted: Verification): Verification {
    const pending = this.#pending.getOrInsert(wanted.producerId, wanted)
    if (wanted.epoch > pending.epoch) {
      pending.epoch = wanted.epoch
      pending.lowestSequence = wanted.lowestSequence
    } else if (wanted.epoch === pending.epoch) {
      pending.lowestSequence = Math.min(pending.lowestSequence, wanted.lowestSequence)
    }
    return pending
  }

  /**
   * Drops a producer's pending transaction verification (KIP-890). Called once the log holds the transaction's first
   * batch or its end marker.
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
