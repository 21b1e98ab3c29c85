import { AssertionFailure } from '../../base/assert.ts'
import type { Timer, Timers } from '../../base/time.ts'
import type { LeaderLink } from '../ports.ts'

/**
 * To start replicating a new partition, a follower aborts its pending Fetch and sends a new one. Before aborting, the
 * follower waits this long for the response, which is usually enough if the leader has records to send.
 */
const ANSWER_MS = 50

export interface Interruptible {
  /** Opens a second connection to the leader. */
  connect(): Promise<LeaderLink>
  /** Aborts the Fetch in flight, and goes on with this connection. */
  replace(link: LeaderLink): void
}

/**
 * Aborts a follower's long-polling Fetch request when a new partition must be fetched from the same leader. Otherwise,
 * an acks=all write to the new partition would be delayed by up to replica.fetch.wait.max.ms.
 *
 * Only closing its connection aborts a Fetch. New connections may fail while the old one works, so the old one stays
 * until another has logged in.
 */
export class FetchInterrupter {
  readonly #timers: Timers
  readonly #connection: Interruptible
  #timer: Timer | undefined
  #mayInterrupt = false
  #isConnecting = false

  constructor(timers: Timers, connection: Interruptible) {
    this.#timers = timers
    this.#connection = connection
  }

  /**
   * Called when a Fetch request is sent. `mayWait` is true for a long poll, which the leader may hold until records
   * arrive. Only long polls are interrupted.
   */
  fetchStarted(mayWait: boolean): void {
    this.#mayInterrupt = mayWait
  }

  fetchEnded(): void {
    this.#mayInterrupt = false
    this.#timer?.cancel()
    this.#timer = undefined
  }

  partitionAdded(): void {
    if (this.#mayInterrupt) this.#timer ??= this.#timers.after(ANSWER_MS, () => void this.#interrupt())
  }

  async #interrupt(): Promise<void> {
    if (this.#isConnecting) return
    this.#isConnecting = true
    try {
      const link = await this.#connection.connect()
      const isWanted = this.#timer !== undefined
      if (!isWanted) return link.close()
      this.fetchEnded()
      this.#connection.replace(link)
    } catch (error) {
      // Without a second connection, the new partition waits until the Fetch ends by itself.
      if (error instanceof AssertionFailure) throw error
    } finally {
      this.#isConnecting = false
    }
  }
}
