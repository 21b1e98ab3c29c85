import type { Timer, Timers } from '../base/time.ts'

/** While others wait for memory, an incomplete request must grow by this part of its memory in each period. */
const PROGRESS = { part: 0.1, periodMs: 2000 }

/** A connection, as the budget sees it. */
export interface BudgetWaiter {
  /** Received bytes of the incomplete request. */
  readonly arrivedBytes: number
  /** True if the client is throttled or waits for a response, so that it may be unable to send. */
  readonly isHeldUp: boolean
  /** Called when request memory is available again. */
  advance(): void
  /** Closes the connection, which frees its memory. */
  evict(reason: string): void
}

/**
 * Memory for the requests of all connections (queued.max.request.bytes, KIP-72). As in Apache Kafka, a request gets its
 * memory if any is left, so the sum can exceed the limit by one request.
 *
 * Unlike there, a request that is still arriving counts only with the memory that it has, and holds up only other
 * requests that are still arriving. So a client that announces a request and sends nothing delays no other client.
 * A client that stops in the middle of a request loses its connection when others need the memory.
 */
export class RequestBudget {
  readonly #limitBytes: number
  readonly #waiting = new Set<BudgetWaiter>()
  /** The memory of each incomplete request, oldest first. */
  readonly #arriving = new Map<BudgetWaiter, number>()
  #arrivingBytes = 0
  #wholeBytes = 0
  readonly #timers: Timers
  /** The bytes that each incomplete request must have when `#progressTimer` fires. */
  readonly #due = new Map<BudgetWaiter, number>()
  #progressTimer: Timer | undefined

  /** @param limitBytes unlimited if it is not positive */
  constructor(limitBytes: number, timers: Timers) {
    this.#timers = timers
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
    if (this.#arriving.size > 0) return
    this.#progressTimer?.cancel()
    this.#progressTimer = undefined
  }

  #wait(waiter: BudgetWaiter): false {
    this.#waiting.add(waiter)
    this.#due.delete(waiter)
    this.#watchProgress()
    return false
  }

  #watchProgress(): void {
    if (this.#progressTimer !== undefined || this.#waiting.size === 0 || this.#arriving.size === 0) return
    this.#due.clear()
    for (const [holder, bytes] of this.#arriving) {
      if (!this.#waiting.has(holder) && !holder.isHeldUp)
        this.#due.set(holder, holder.arrivedBytes + bytes * PROGRESS.part)
    }
    this.#progressTimer = this.#timers.after(PROGRESS.periodMs, () => {
      const stalled = [...this.#due].filter(([holder, bytes]) => holder.arrivedBytes < bytes && !holder.isHeldUp)
      this.#progressTimer = undefined
      for (const [holder] of stalled) {
        if (this.#waiting.size > 0)
          holder.evict('its request arrives too slowly, and others need the memory (queued.max.request.bytes)')
      }
      this.#watchProgress()
    })
  }

  #dropReservation(waiter: BudgetWaiter): void {
    this.#arrivingBytes -= this.#arriving.get(waiter) ?? 0
    this.#arriving.delete(waiter)
    this.#due.delete(waiter)
  }
}

/** Unsent response bytes of all connections of a server. */
export class UnsentBytes {
  total = 0
}
