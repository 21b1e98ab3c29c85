/** Notified when request memory is available again. */
export interface BudgetWaiter {
  advance(): void
}

/**
 * Memory for the requests of all connections (queued.max.request.bytes, KIP-72). As in Apache Kafka, a request gets all
 * of its memory if any is left, so the sum can exceed the limit by one request, and every request that has begun can be
 * completed.
 */
export class RequestBudget {
  readonly #limitBytes: number
  readonly #waiting = new Set<BudgetWaiter>()
  #usedBytes = 0

  /** @param limitBytes unlimited if it is not positive */
  constructor(limitBytes: number) {
    this.#limitBytes = limitBytes > 0 ? limitBytes : Number.POSITIVE_INFINITY
  }

  get usedBytes(): number {
    return this.#usedBytes
  }

  /** Returns false if no memory is left; `waiter` is notified when there is some. */
  take(bytes: number, waiter: BudgetWaiter): boolean {
    if (this.#usedBytes >= this.#limitBytes) {
      this.#waiting.add(waiter)
      return false
    }
    this.#usedBytes += bytes
    return true
  }

  release(bytes: number): void {
    this.#usedBytes -= bytes
    for (const waiter of this.#waiting) {
      if (this.#usedBytes >= this.#limitBytes) break
      this.#waiting.delete(waiter)
      waiter.advance()
    }
  }

  forget(waiter: BudgetWaiter): void {
    this.#waiting.delete(waiter)
  }
}

/** Unsent response bytes of all connections of a server. */
export class UnsentBytes {
  total = 0
}
