import { RESPONSE_LEVELS } from '../base/budgets/table.ts'
import type { Timer, Timers } from '../base/time.ts'

/** A client has stalled if it takes none of its bytes for this long. */
export const STALLED_MS = 5000

export interface Receiver {
  /** Changes whenever the operating system takes bytes for this client. */
  readonly sendProgress: number
  /** Closes the connection at once, and drops its responses. */
  abandon(reason: string): void
}

/** Counts the unsent responses of a server. While they take too much memory, it disconnects clients that read nothing. */
export class UnsentResponses {
  /** The bytes of all connections, including those that stay in their files. */
  total = 0
  #heldBytes = 0
  /** The memory of each client that has any, in the order in which they came to have it. */
  readonly #held = new Map<Receiver, number>()
  readonly #timers: Timers
  readonly #limitBytes: () => number
  #check: Timer | undefined

  constructor(timers: Timers, limitBytes: () => number) {
    this.#timers = timers
    this.#limitBytes = limitBytes
  }

  get #evictionBytes(): number {
    return this.#limitBytes() * RESPONSE_LEVELS.eviction
  }

  /** The memory that the responses to clients hold. */
  get heldBytes(): number {
    return this.#heldBytes
  }

  hold(client: Receiver, bytes: number): void {
    this.#heldBytes += bytes - (this.#held.get(client) ?? 0)
    if (bytes === 0) this.#held.delete(client)
    else this.#held.set(client, bytes)
    if (this.#held.size > 0) return void this.#maybeWatch()
    this.#check?.cancel()
    this.#check = undefined
  }

  #maybeWatch(): void {
    if (this.#check !== undefined || this.#heldBytes <= this.#evictionBytes) return
    const before = Array.from(this.#held.keys(), (client) => [client, client.sendProgress] as const)
    this.#check = this.#timers.after(STALLED_MS, () => {
      // After a pause of this process, the sockets first get a turn in which to send.
      this.#timers.soon(() =>
        this.#evict(before.flatMap(([client, sent]) => (client.sendProgress === sent ? client : []))),
      )
    })
  }

  #evict(stalled: readonly Receiver[]): void {
    for (const client of stalled) {
      if (this.#heldBytes <= this.#evictionBytes) break
      if (!this.#held.has(client)) continue
      this.hold(client, 0)
      client.abandon(
        `the client has read nothing for ${STALLED_MS / 1000} s, and others need the memory of its response`,
      )
    }
    this.#check = undefined
    this.#maybeWatch()
  }
}
