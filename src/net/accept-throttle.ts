import type { Socket } from '../base/network.ts'
import type { Timer, Timers } from '../base/time.ts'

/** Measures the rate of new connections, and checks it against the configured limits (KIP-612). */
export interface AcceptRates {
  /**
   * Applies the per-IP connection rate quota to a new connection. Returns 0 if the connection is admitted, or else the
   * number of ms to wait before closing the connection. An admitted connection counts against the quota.
   */
  refusalMs(listener: string, host: string): number
  /** Counts a new connection on `listener`, and returns how long to wait before accepting the connection. */
  delayMs(listener: string): number
}

export interface AcceptThrottleOptions {
  readonly rates: AcceptRates
  readonly timers: Timers
  accept(socket: Socket, listener: string): void
  /** Called when a connection is closed because it exceeds a limit. `limit` is the name of that limit. */
  onRejected(socket: Socket, limit: string): void
}

/**
 * The maximum number of connections that may wait to be accepted on one listener. Further connections are closed at
 * once.
 */
const MAX_HELD = 1000

/**
 * Delays new connections while they arrive faster than a rate limit allows. Nothing is read from a delayed connection.
 */
export class AcceptThrottle {
  readonly #options: AcceptThrottleOptions
  /** The waiting connections of each listener, oldest first. A timer runs only for the oldest connection. */
  readonly #queues = new Map<string, Socket[]>()
  readonly #refused = new Set<Socket>()
  readonly #timers = new Set<Timer>()

  constructor(options: AcceptThrottleOptions) {
    this.#options = options
  }

  offer(socket: Socket, listener: string): void {
    const { rates, onRejected } = this.#options
    const refusalMs = rates.refusalMs(listener, socket.remote.host)
    const queue = this.#queues.get(listener)
    if (refusalMs > 0) {
      onRejected(socket, 'connection_creation_rate')
      this.#refuse(socket, refusalMs)
    } else if (queue === undefined) {
      this.#acceptInTurn(listener, [socket])
    } else if (queue.length < MAX_HELD) {
      queue.push(socket)
    } else {
      onRejected(socket, 'max.connection.creation.rate')
      socket.destroy()
    }
  }

  /** Closes all connections that are still waiting to be accepted or refused. */
  close(): void {
    for (const timer of this.#timers) timer.cancel()
    for (const socket of [...this.#refused, ...[...this.#queues.values()].flat()]) socket.destroy()
    for (const held of [this.#timers, this.#refused, this.#queues]) held.clear()
  }

  /** Closes a connection after a delay, which slows down a client that reconnects as soon as its connection closes. */
  #refuse(socket: Socket, delayMs: number): void {
    // Close this connection at once if too many refused connections, counted across all listeners, are already waiting
    // to be closed.
    if (this.#refused.size >= MAX_HELD) {
      socket.destroy()
      return
    }
    this.#refused.add(socket)
    this.#after(delayMs, () => {
      this.#refused.delete(socket)
      socket.destroy()
    })
  }

  #acceptInTurn(listener: string, queue: Socket[]): void {
    const { rates, accept } = this.#options
    while (queue.length > 0) {
      const delayMs = rates.delayMs(listener)
      if (delayMs > 0) {
        this.#queues.set(listener, queue)
        this.#after(delayMs, () => {
          accept(queue.shift()!, listener)
          this.#acceptInTurn(listener, queue)
        })
        return
      }
      accept(queue.shift()!, listener)
    }
    this.#queues.delete(listener)
  }

  #after(delayMs: number, task: () => void): void {
    const timer = this.#options.timers.after(delayMs, () => {
      this.#timers.delete(timer)
      task()
    })
    this.#timers.add(timer)
  }
}
