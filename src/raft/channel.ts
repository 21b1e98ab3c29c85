import type { Clock } from '../base/time.ts'
import type { Effects } from './effects.ts'
import type { OutgoingRequest, Peer, SentApi } from './types.ts'

interface InFlight {
  readonly to: Peer
  readonly apiKey: SentApi['apiKey']
}

type RequestOf<Key extends SentApi['apiKey']> = Extract<SentApi, { readonly apiKey: Key }>['request']

/** Sends requests to other nodes: one at a time to each, and with a backoff after a failure. */
export class Channel {
  readonly #effects: Effects
  readonly #clock: Clock
  readonly #timeoutMs: number
  readonly #backoffMs: number
  readonly #inFlight = new Map<number, InFlight>()
  readonly #backoffUntilMs = new Map<number, number>()
  #nextRequestId = 1

  constructor(effects: Effects, clock: Clock, { timeoutMs, backoffMs }: { timeoutMs: number; backoffMs: number }) {
    this.#effects = effects
    this.#clock = clock
    this.#timeoutMs = timeoutMs
    this.#backoffMs = backoffMs
  }

  get inFlightIds(): Iterable<number> {
    return this.#inFlight.keys()
  }

  get isIdle(): boolean {
    return this.#inFlight.size === 0
  }

  /**
   * Returns the earliest time at which a request may be sent to node `id`, or Infinity while a request to that node is
   * in flight.
   */
  readyAtMs(id: number): number {
    for (const { to } of this.#inFlight.values()) if (to.id === id) return Number.POSITIVE_INFINITY
    return this.#backoffUntilMs.get(id) ?? 0
  }

  isReady(id: number): boolean {
    return this.readyAtMs(id) <= this.#clock.monotonicMs()
  }

  isBackingOff(id: number): boolean {
    return (this.#backoffUntilMs.get(id) ?? 0) > this.#clock.monotonicMs()
  }

  send<Key extends SentApi['apiKey']>(to: Peer, apiKey: Key, body: RequestOf<Key>): void {
    const requestId = this.#nextRequestId++
    this.#inFlight.set(requestId, { to, apiKey })
    this.#effects.request({ requestId, to, apiKey, body, timeoutMs: this.#timeoutMs } as OutgoingRequest)
  }

  /**
   * Stops tracking a request whose response or error has arrived, and returns the request. Returns undefined if the
   * request was already dropped because this node changed its role.
   */
  settle(requestId: number): InFlight | undefined {
    const request = this.#inFlight.get(requestId)
    this.#inFlight.delete(requestId)
    return request
  }

  backOff(id: number, pauseMs = this.#backoffMs): void {
    this.#backoffUntilMs.set(id, this.#clock.monotonicMs() + pauseMs)
  }

  /**
   * Forgets all pending requests and backoffs. It is called when the node changes its role, because the responses to
   * earlier requests no longer matter.
   */
  reset(): void {
    this.#inFlight.clear()
    this.#backoffUntilMs.clear()
  }
}
