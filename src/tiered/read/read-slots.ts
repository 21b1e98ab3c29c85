import type { Scheduler } from '../../base/scheduling/scheduler.ts'
import type { Clock } from '../../base/time.ts'

/** Each read holds one block and one result, so this bounds their memory. */
const MAX_READS = 20
/** Requests that do not wait leave room. Otherwise a Fetch could wait for a slot that only it will free. */
const MAX_UNAWAITED_READS = 12
/** A result that its reader has not collected gives way to other reads after this time. */
const KEPT_MS = 2000
const RETRY_MS = 10

interface Slot<T> {
  readonly result: Promise<T>
  readonly startedMs: number
  endedMs: number
}

/**
 * Runs the reads from the store. A read that outlasts its request goes on, and its result or failure waits for the next
 * request with the same key. So a reader advances however slow the store is, and however many share the cache.
 */
export class ReadSlots<T extends object> {
  readonly #clock: Clock
  readonly #scheduler: Scheduler
  readonly #slots = new Map<string, Slot<T>>()

  constructor(clock: Clock, scheduler: Scheduler) {
    this.#clock = clock
    this.#scheduler = scheduler
  }

  get size(): number {
    return this.#slots.size
  }

  /** Returns undefined if there is no result by `deadlineMs`. Each result goes to one caller. */
  async run(key: string, deadlineMs: number, read: () => Promise<T>): Promise<T | undefined> {
    for (;;) {
      const leftMs = deadlineMs - this.#clock.monotonicMs()
      const slot = this.#slots.get(key) ?? this.#maybeStart(key, read, leftMs > 0 ? MAX_READS : MAX_UNAWAITED_READS)
      if (slot === undefined) {
        if (leftMs <= 0) return undefined
        await this.#scheduler.pause(RETRY_MS)
        continue
      }
      if ((await this.#scheduler.atMost(leftMs, Promise.allSettled([slot.result]))) === undefined) return undefined
      if (this.#slots.get(key) !== slot) continue
      this.#slots.delete(key)
      return slot.result
    }
  }

  has(key: string): boolean {
    return this.#slots.has(key)
  }

  runningMs(key: string): number {
    const nowMs = this.#clock.monotonicMs()
    return nowMs - (this.#slots.get(key)?.startedMs ?? nowMs)
  }

  dropUncollected(): void {
    const nowMs = this.#clock.monotonicMs()
    for (const [key, { endedMs }] of this.#slots) if (nowMs - endedMs > KEPT_MS) this.#slots.delete(key)
  }

  #maybeStart(key: string, read: () => Promise<T>, limit: number): Slot<T> | undefined {
    if (this.#slots.size >= limit) this.dropUncollected()
    if (this.#slots.size >= limit) return undefined
    const slot = { result: read(), startedMs: this.#clock.monotonicMs(), endedMs: Number.POSITIVE_INFINITY }
    void Promise.allSettled([slot.result]).then(() => {
      slot.endedMs = this.#clock.monotonicMs()
    })
    this.#slots.set(key, slot)
    return slot
  }
}
