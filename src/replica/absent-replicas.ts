import type { Logger } from '../base/logger.ts'
import type { Timer, Timers } from '../base/time.ts'

/** How long to collect missing replicas before reporting them together in one log message. */
const GATHER_MS = 1000
/** The maximum number of partitions that are listed in one log message. */
const MAX_NAMED = 10

/**
 * Tracks the replicas that are assigned to this broker but are missing from its disks, and logs why they are missing.
 */
export class AbsentReplicas {
  readonly #timers: Timers
  readonly #logger: Logger
  readonly #names = new Set<string>()
  /**
   * The partitions whose replica is missing, grouped by why it is missing. A partition stays in this map until a
   * message about it has been logged.
   */
  readonly #unreported = new Map<string, string[]>()
  #timer: Timer | undefined

  constructor({ timers, logger }: { timers: Timers; logger: Logger }) {
    this.#timers = timers
    this.#logger = logger
  }

  get count(): number {
    return this.#names.size
  }

  has(topic: string, index: number): boolean {
    return this.#names.has(`${topic}-${index}`)
  }

  add(topic: string, index: number, reason: string): void {
    const name = `${topic}-${index}`
    if (this.#names.has(name)) return
    this.#names.add(name)
    const unreported = this.#unreported.get(reason)
    if (unreported === undefined) this.#unreported.set(reason, [name])
    else unreported.push(name)
    this.#timer ??= this.#timers.after(GATHER_MS, () => this.#report())
  }

  delete(topic: string, index: number): void {
    this.#names.delete(`${topic}-${index}`)
  }

  close(): void {
    this.#timer?.cancel()
    this.#report()
  }

  #report(): void {
    this.#timer = undefined
    for (const [reason, names] of this.#unreported) {
      const more = names.length > MAX_NAMED ? ', ...' : ''
      const partitions = names.slice(0, MAX_NAMED).join(', ') + more
      this.#logger.error(`replicas are not available: ${reason}`, { count: names.length, partitions })
    }
    this.#unreported.clear()
  }
}
