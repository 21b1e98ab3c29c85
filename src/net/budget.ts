import type { Timer, Timers } from '../base/time.ts'

/**
 * The minimum progress of a client that is sending a request while other connections wait for memory. Every `periodMs`,
 * the client must send at least the fraction `part` of the bytes reserved for its request. Otherwise its connection is
 * closed.
 */
const PROGRESS = { part: 0.1, periodMs: 2000 }

/**
 * The interface through which the shared memory budget for requests inspects, resumes and closes a client connection.
 */
export interface BudgetWaiter {
  /** The number of bytes that have arrived so far for the request that the connection is receiving. */
  readonly arrivedBytes: number
  /**
   * True if the client is throttled or is waiting for a response. In both cases it may be unable to send more bytes.
   */
  readonly isHeldUp: boolean
  /** Called when request memory is available again. */
  advance(): void
  /** Closes the connection, which frees its memory. */
  evict(reason: string): void
}

/**
 * Limits the memory for the requests of all connections (queued.max.request.bytes, KIP-72). As in Apache Kafka, a
 * request is admitted if any memory is left, so the total can exceed the limit.
 */
export class RequestBudget {
  readonly #limitBytes: number
  readonly #waiting = new Set<BudgetWaiter>()
  /**
   * The bytes charged for each partly received request, oldest request first. Unlike in Apache Kafka, only the memory
   * allocated so far is charged. So a client that merely announces a large request delays no other client.
   */
  readonly #arriving = new Map<BudgetWaiter, number>()
  #arrivingBytes = 0
  #wholeBytes = 0
  readonly #timers: Timers
  /**
   * For each connection with a partly received request, how many bytes of the request must have arrived by the next
   * progress check. A connection that falls short counts as stalled.
   */
  readonly #due = new Map<BudgetWaiter, number>()
  #progressTimer: Timer | undefined

  /** Creates a budget of `limitBytes`. A limit of 0 or less means that the memory is unlimited. */
  constructor(limitBytes: number, timers: Timers) {
    this.#timers = timers
    this.#limitBytes = limitBytes > 0 ? limitBytes : Number.POSITIVE_INFINITY
  }

  /**
   * Reserves memory for a complete request. Returns false if no memory is left, and then notifies `waiter` when memory
   * may be available again.
   */
  take(bytes: number, waiter: BudgetWaiter): boolean {
    const reserved = this.#arriving.get(waiter) ?? 0
    // When checking the limit, ignore the memory of partly received requests. Otherwise slow senders could fill the
    // budget and block this complete request.
    if (reserved < bytes && this.#wholeBytes >= this.#limitBytes) return this.#wait(waiter)
    this.#wholeBytes += bytes
    this.#dropReservation(waiter)
    return true
  }

  /**
   * Reserves `bytes` in total for a partly received request, including what earlier calls reserved. Returns false if no
   * memory is left, and notifies `waiter` when it should try again.
   */
  reserve(bytes: number, waiter: BudgetWaiter): boolean {
    const reserved = this.#arriving.get(waiter) ?? 0
    if (bytes <= reserved || this.#limitBytes === Number.POSITIVE_INFINITY) return true
    // When the oldest partly received request asks for memory, ignore the memory that the other partly received
    // requests hold. Without this exception, partly received requests could fill the budget and wait for each other
    // forever.
    const isOldest = this.#arriving.keys().next().value === waiter
    if (this.#wholeBytes + (isOldest ? 0 : this.#arrivingBytes - reserved) >= this.#limitBytes)
      return this.#wait(waiter)
    this.#arriving.set(waiter, bytes)
    this.#arrivingBytes += bytes - reserved
    return true
  }

  /** Releases `bytes` of the memory that fully received requests were using, and resumes the waiting connections. */
  release(bytes: number): void {
    this.#wholeBytes -= bytes
    if (this.#waiting.size === 0) return
    for (const waiter of [...this.#waiting]) {
      if (this.#wholeBytes >= this.#limitBytes) break
      if (this.#waiting.delete(waiter)) waiter.advance()
    }
  }

  /**
   * Removes a connection from the budget, and frees the memory reserved for its partly received request. This method
   * does not resume the connections that are waiting for memory, so the caller must call `release` afterwards.
   */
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

  /** While connections wait for memory, disconnects the clients that stall in the middle of a request. */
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

/** Counts the unsent response bytes of all connections of a server. */
export class UnsentBytes {
  total = 0
}
