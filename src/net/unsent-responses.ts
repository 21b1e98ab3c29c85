import { RESPONSE_LEVELS } from '../base/budgets/table.ts'
import type { System } from '../base/ports.ts'
import type { Timer, Timers } from '../base/time.ts'
import { SocketPressure } from './socket-pressure.ts'

/** A client has stalled if it takes none of its bytes for this long. */
export const STALLED_MS = 5000
/** Fewer bytes of a client are not worth keeping track of. */
const FEW_BYTES = 32 * 1024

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
  readonly #queued: Tally
  readonly #held: Tally
  readonly #unconfirmed: Tally
  readonly #sockets: SocketPressure | undefined
  readonly #timers: Timers
  readonly #limitBytes: () => number
  #check: Timer | undefined

  constructor(
    { timers, clock, socketCharge }: Pick<System, 'timers' | 'clock' | 'socketCharge'>,
    limitBytes: () => number,
  ) {
    const usualBytes = () => limitBytes() * RESPONSE_LEVELS.oneResponse
    const charge = socketCharge?.()
    this.#queued = new Tally(usualBytes)
    this.#held = new Tally(usualBytes)
    this.#unconfirmed = new Tally(usualBytes)
    this.#sockets = charge && new SocketPressure(charge, clock)
    this.#timers = timers
    this.#limitBytes = limitBytes
  }

  /** The memory that the responses to clients hold. */
  get heldBytes(): number {
    return this.#held.sum
  }

  /** What counts for RESPONSE_LEVELS: that memory, or the buffers of sockets on the scale of the budget. */
  get countedHeldBytes(): number {
    return Math.max(this.#held.sum - this.#held.excessOfLargest, this.#socketLevel * this.#limitBytes())
  }

  /** What makes new responses smaller. */
  get countedUnsentBytes(): number {
    return Math.max(this.total - this.#queued.excessOfLargest, this.#socketLevel * this.#limitBytes())
  }

  get #socketLevel(): number {
    return this.#sockets?.levelWith(this.#unconfirmed.sum) ?? 0
  }

  get #isShort(): boolean {
    return this.countedHeldBytes > this.#limitBytes() * RESPONSE_LEVELS.eviction
  }

  /** Notes that the unsent bytes of a connection have changed. */
  queue(client: Receiver, formerBytes: number, bytes: number): void {
    this.total += bytes - formerBytes
    if (Math.max(formerBytes, bytes) > FEW_BYTES) this.#queued.set(client, bytes > FEW_BYTES ? bytes : 0)
  }

  hold(client: Receiver, bytes: number): void {
    this.#held.set(client, bytes)
    this.#maybeWatch()
  }

  /** Notes the response that may lie in a consumer's socket. Only its next request shows that it has read all of it. */
  awaitConfirmation(client: Receiver, bytes: number): void {
    if (this.#sockets === undefined) return
    const growth = this.#unconfirmed.set(client, bytes > FEW_BYTES ? bytes : 0)
    if (growth > 0) this.#sockets.sent(growth)
    if (growth !== 0) this.#maybeWatch()
  }

  #maybeWatch(): void {
    if (this.#held.sum + this.#unconfirmed.sum === 0) {
      this.#check?.cancel()
      this.#check = undefined
    }
    if (this.#check !== undefined || !this.#isShort) return
    const clients = new Set([...this.#held.clients.keys(), ...this.#unconfirmed.clients.keys()])
    const before = Array.from(clients, (client) => [client, client.sendProgress] as const)
    this.#check = this.#timers.after(STALLED_MS, () => {
      // After a pause of this process, the sockets first get a turn in which to send.
      this.#timers.soon(() =>
        this.#evict(before.flatMap(([client, sent]) => (client.sendProgress === sent ? client : []))),
      )
    })
  }

  #evict(stalled: readonly Receiver[]): void {
    // One stalled response alone is not what has used up the budget.
    const areSeveral = stalled.filter((client) => this.#held.clients.has(client)).length > 1
    for (const client of stalled) {
      if (!this.#isShort) break
      const isHolder = areSeveral && this.#held.clients.has(client)
      if (!isHolder && !(this.#unconfirmed.clients.has(client) && this.#socketLevel > RESPONSE_LEVELS.eviction))
        continue
      this.#held.set(client, 0)
      this.#unconfirmed.set(client, 0)
      client.abandon(
        `the client has ${isHolder ? 'read nothing' : 'not fetched again'} for ${STALLED_MS / 1000} s, and others need the memory of its response`,
      )
      this.#sockets?.forget()
    }
    this.#check = undefined
    this.#maybeWatch()
  }
}

class Tally {
  sum = 0
  /** The bytes of each client that has any, in the order in which they came to have them. */
  readonly clients = new Map<Receiver, number>()
  readonly #large = new Set<Receiver>()
  readonly #usualBytes: () => number

  constructor(usualBytes: () => number) {
    this.#usualBytes = usualBytes
  }

  /** Returns the growth. */
  set(client: Receiver, bytes: number): number {
    const growth = bytes - (this.clients.get(client) ?? 0)
    if (growth === 0) return 0
    this.sum += growth
    if (bytes === 0) this.clients.delete(client)
    else this.clients.set(client, bytes)
    if (bytes > this.#usualBytes()) this.#large.add(client)
    else this.#large.delete(client)
    return growth
  }

  /** A batch is sent whole (KIP-74). So the largest response counts as a usual one, or it could use up the budget alone. */
  get excessOfLargest(): number {
    if (this.#large.size === 0) return 0
    let largest = 0
    for (const client of this.#large) largest = Math.max(largest, this.clients.get(client)!)
    return Math.max(0, largest - this.#usualBytes())
  }
}
