/** Notified when request memory is available again. */
export interface BudgetWaiter {
  advance(): void
}

/**
 * Memory for the requests of all connections (queued.max.request.bytes, KIP-72). As in Apache Kafka, a request gets its
 * memory if any is left, so the sum can exceed the limit by one request.
 *
 * Unlike there, a request that is still arriving counts only with the memory that it has, and holds up only other
 * requests that are still arriving. So a client that announces a request and sends nothing delays no other client.
 */
export class RequestBudget {
  readonly #limitBytes: number
  readonly #waiting = new Set<BudgetWaiter>()
  /** The memory of each incomplete request, oldest first. */
  readonly #arriving = new Map<BudgetWaiter, number>()
  #arrivingBytes = 0
  #wholeBytes = 0

  /** @param limitBytes unlimited if it is not positive */
  constructor(limitBytes: number) {
    this.#limitBytes = limitBytes > 0 ? limitBytes : Number.POSITIVE_INFINITY
  }

  /** Takes memory for a whole request. Returns false if none is left; `waiter` is notified when there may be some. */
  take(bytes: number, waiter: BudgetWaiter): boolean {
    const reserved = this.#arriving.get(waiter) ?? 0
    if (reserved < bytes && this.#wholeBytes >= this.#limitBytes) return this.#wait(waiter)
    this.#wholeBytes += bytes
    this.#dropReservation(waiter)
    return true
  }

  /** Like `take`, for an incomplete request that now has `bytes` of memory in all. */
  reserve(bytes: number, waiter: BudgetWaiter): boolean {
    const reserved = this.#arriving.get(waiter) ?? 0
    if (bytes <= reserved || this.#limitBytes === Number.POSITIVE_INFINITY) return true
    // The oldest request does not wait for the others, which could all be waiting for each other.
    const isOldest = this.#arriving.keys().next().value === waiter
    if (this.#wholeBytes + (isOldest ? 0 : this.#arrivingBytes - reserved) >= this.#limitBytes)
      return this.#wait(waiter)
    this.#arriving.set(waiter, bytes)
    this.#arrivingBytes += bytes - reserved
    return true
  }

  /** Gives back the memory of whole requests. */
  release(bytes: number): void {
    this.#wholeBytes -= bytes
    if (this.#waiting.size === 0) return
    for (const waiter of [...this.#waiting]) {
      if (this.#wholeBytes >= this.#limitBytes) break
      if (this.#waiting.delete(waiter)) waiter.advance()
    }
  }

  /** Forgets a connection and its incomplete request. Call `release` afterwards. */
  forget(waiter: BudgetWaiter): void {
    this.#waiting.delete(waiter)
    this.#dropReservation(waiter)
  }

  #wait(waiter: BudgetWaiter): false {
    this.#waiting.add(waiter)
    return false
  }

  #dropReservation(waiter: BudgetWaiter): void {
    this.#arrivingBytes -= this.#arriving.get(waiter) ?? 0
    this.#arriving.delete(waiter)
  }
}

/** Unsent response bytes of all connections of a server. */
export class UnsentBytes {
  total = 0
}
