import type { Timer, Timers } from '../base/time.ts'

/**
 * The minimum upload speed for a request when memory is scarce. While other connections are waiting for request memory,
 * a client must send 10% of the bytes reserved for it every 2 seconds. A slower client is disconnected to free that
 * memory.
 */
const PROGRESS = { part: 0.1, periodMs: 2000 }

/** A client connection, as seen by the memory budget that all incoming requests share. */
export interface BudgetWaiter {
  /** The number of bytes that have arrived so far for the request that the connection is receiving. */
  readonly arrivedBytes: number
  /**
   * True if the client is throttled or is waiting for a response. Such a client is not disconnected for sending its
   * next request slowly, because the delay may be the broker's fault.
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
  readonly #limit: () => number
  /** The connections that wait with a complete request. */
  readonly #waitingWhole = new Set<BudgetWaiter>()
  /** The connections that wait to read the rest of a request. */
  readonly #waitingPart = new Set<BudgetWaiter>()
  /**
   * The bytes allocated so far for each partly received request, oldest request first. Only these bytes count against
   * the memory limit, so a client cannot block others just by announcing a large request. Apache Kafka counts the full
   * announced size instead.
   */
  readonly #arriving = new Map<BudgetWaiter, number>()
  #arrivingBytes = 0
  #wholeBytes = 0
  readonly #timers: Timers
  /**
   * Used to detect connections that stall in the middle of a request. Maps each connection to the number of bytes that
   * it must have received by the next check.
   */
  readonly #due = new Map<BudgetWaiter, number>()
  #progressTimer: Timer | undefined

  /** Creates a budget of `limitBytes`. A limit of 0 or less means that the memory is unlimited. */
  constructor(limitBytes: () => number, timers: Timers) {
    this.#timers = timers
    this.#limit = limitBytes
  }

  get limitBytes(): number {
    const bytes = this.#limit()
    return bytes > 0 ? bytes : Number.POSITIVE_INFINITY
  }

  get heldBytes(): number {
    return this.#wholeBytes + this.#arrivingBytes
  }

  /**
   * Reserves memory for a complete request. Returns false if no memory is left, and then notifies `waiter` when memory
   * may be available again.
   */
  take(bytes: number, waiter: BudgetWaiter): boolean {
    const reserved = this.#arriving.get(waiter) ?? 0
    // When checking the limit, ignore the memory of partly received requests. Otherwise slow senders could fill the
    // budget and block this complete request.
    if (reserved < bytes && this.#wholeBytes >= this.limitBytes) return this.#wait(waiter, this.#waitingWhole)
    this.admit(bytes, waiter)
    return true
  }

  /** Counts a complete request, whether or not memory is left. */
  admit(bytes: number, waiter: BudgetWaiter): void {
    this.#wholeBytes += bytes
    this.#remove(waiter)
  }

  /**
   * Grows the memory reservation of a partly received request to `bytes`. If no memory is left, returns false, and
   * later tells `waiter` to try again.
   */
  reserve(bytes: number, waiter: BudgetWaiter): boolean {
    const reserved = this.#arriving.get(waiter) ?? 0
    if (bytes <= reserved || this.limitBytes === Number.POSITIVE_INFINITY) return true
    if (!this.#mayGrow(waiter)) return this.#wait(waiter, this.#waitingPart)
    this.#waitingPart.delete(waiter)
    this.#arriving.set(waiter, bytes)
    this.#arrivingBytes += bytes - reserved
    return true
  }

  #mayGrow(waiter: BudgetWaiter): boolean {
    // Partly received requests could fill the whole budget, and then none of them could finish. To avoid this deadlock,
    // the oldest one ignores the memory that the others hold.
    const othersBytes = this.#oldest === waiter ? 0 : this.#arrivingBytes - (this.#arriving.get(waiter) ?? 0)
    return this.#wholeBytes + othersBytes < this.limitBytes
  }

  get #oldest(): BudgetWaiter | undefined {
    return this.#arriving.keys().next().value
  }

  get #isAwaited(): boolean {
    return this.#waitingWhole.size + this.#waitingPart.size > 0
  }

  /**
   * Returns the memory of fully received requests to the budget, and resumes connections that were waiting for memory.
   */
  release(bytes: number): void {
    this.#wholeBytes -= bytes
    if (!this.#isAwaited) return
    this.#resume()
    this.#watchProgress()
  }

  #resume(): void {
    for (const waiter of this.#waitingWhole) {
      if (this.#wholeBytes >= this.limitBytes) return
      this.#waitingWhole.delete(waiter)
      waiter.advance()
    }
    const oldest = this.#oldest
    if (oldest !== undefined && this.#mayGrow(oldest) && this.#waitingPart.delete(oldest)) oldest.advance()
    for (const waiter of this.#waitingPart) {
      if (!this.#mayGrow(waiter)) return
      this.#waitingPart.delete(waiter)
      waiter.advance()
    }
  }

  /**
   * Removes a connection from the budget, and frees the memory reserved for its partly received request. This method
   * does not resume the connections that are waiting for memory, so the caller must call `release` afterwards.
   */
  forget(waiter: BudgetWaiter): void {
    this.#remove(waiter)
    if (this.#arriving.size > 0) return
    this.#progressTimer?.cancel()
    this.#progressTimer = undefined
  }

  #wait(waiter: BudgetWaiter, queue: Set<BudgetWaiter>): false {
    queue.add(waiter)
    this.#due.delete(waiter)
    this.#watchProgress()
    return false
  }

  /** While connections wait for memory, disconnects the clients that stall in the middle of a request. */
  #watchProgress(): void {
    if (this.#progressTimer !== undefined || !this.#isAwaited || this.#arriving.size === 0) return
    this.#due.clear()
    for (const [holder, bytes] of this.#arriving) {
      if (!this.#waitingWhole.has(holder) && !this.#waitingPart.has(holder) && !holder.isHeldUp)
        this.#due.set(holder, holder.arrivedBytes + bytes * PROGRESS.part)
    }
    this.#progressTimer = this.#timers.after(PROGRESS.periodMs, () => {
      const stalled = [...this.#due].filter(([holder, bytes]) => holder.arrivedBytes < bytes && !holder.isHeldUp)
      this.#progressTimer = undefined
      for (const [holder] of stalled) {
        if (this.#isAwaited)
          holder.evict('its request arrives too slowly, and others need the memory (queued.max.request.bytes)')
      }
      this.#watchProgress()
    })
  }

  #remove(waiter: BudgetWaiter): void {
    this.#waitingWhole.delete(waiter)
    this.#waitingPart.delete(waiter)
    this.#arrivingBytes -= this.#arriving.get(waiter) ?? 0
    this.#arriving.delete(waiter)
    this.#due.delete(waiter)
  }
}

/** Large requests of other nodes have a budget of their own, because the requests of clients may be waiting for them. */
export interface RequestBudgets {
  readonly clients: RequestBudget
  readonly nodes: RequestBudget
}
