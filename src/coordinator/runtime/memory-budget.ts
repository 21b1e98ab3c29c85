import type { Logger } from '../../base/logger.ts'
import type { Clock } from '../../base/time.ts'

const MIB = 1024 * 1024
const WARNING_INTERVAL_MS = 60_000
/**
 * The fraction of a coordinator's memory limit that is held in reserve, so that one client cannot lock out the others
 * by filling the memory. The group coordinator spends its reserve only on small requests. The transaction coordinator
 * spends its reserve only on transactional ids that already exist.
 */
const RESERVE = 1 / 4
/**
 * A request is considered large if it grows the coordinator's state by more than this. By default, large requests may
 * not use the last quarter of the memory budget.
 */
const LARGE_GROWTH_BYTES = 64 * 1024

export interface MemoryBudgetOptions {
  /**
   * The name of the things that this coordinator keeps in memory, such as "transactional ids". It appears in the error
   * message when the memory limit is reached.
   */
  readonly subject: string
  /**
   * Tells an operator what to do besides enlarging the heap, such as "Delete unused groups". This advice appears in the
   * error message when the memory limit is reached.
   */
  readonly advice: string
  limitBytes(): number
  /** Returns the estimated memory that the coordinator's state uses on this broker, summed over all its partitions. */
  heldBytes(): number
  readonly clock: Clock
  readonly logger: Logger
}

/**
 * Limits the memory that clients can make a coordinator use. Only requests that would add memory are refused:
 * overwriting or removing state is always allowed. The limit does not apply when a partition's state is loaded from the
 * log.
 */
export class MemoryBudget {
  readonly #options: MemoryBudgetOptions
  #warnedMs = Number.NEGATIVE_INFINITY

  constructor(options: MemoryBudgetOptions) {
    this.#options = options
  }

  /**
   * Returns whether the coordinator's state may grow by `bytes`. The reason for a refusal goes to the broker's log as a
   * rate-limited warning, because most Kafka responses have no field for an error message.
   */
  admits(bytes: number, mayUseReserve = bytes <= LARGE_GROWTH_BYTES): boolean {
    if (bytes <= 0) return true
    const { limitBytes, heldBytes, clock, logger } = this.#options
    if (heldBytes() + bytes <= (mayUseReserve ? 1 : 1 - RESERVE) * limitBytes()) return true
    if (clock.monotonicMs() - this.#warnedMs >= WARNING_INTERVAL_MS) {
      this.#warnedMs = clock.monotonicMs()
      logger.warn(`refused a request. ${this.message}`)
    }
    return false
  }

  /** The error message for a request that is refused because the memory limit is reached. */
  get message(): string {
    const { subject, advice, limitBytes } = this.#options
    return (
      `The ${subject} of this broker are near their memory limit of ${Math.round(limitBytes() / MIB)} MiB. ${advice}, ` +
      'or give the broker a larger heap with --max-old-space-size in NODE_OPTIONS.'
    )
  }
}
