import { API_KEY } from '../../../protocol/api/index.ts'
import { BoundedMap } from '../../base/bounded.ts'
import type { ClientConnection, RequestHeader } from '../../base/request.ts'
import type { Clock } from '../../base/time.ts'
import type { Exchange, Facts, Link } from '../witness/facts.ts'

const MAX_STARTING = 1000
/** What a producer sends before its first Produce. Any other request shows that a client has begun its work. */
const OF_START: readonly number[] = [
  API_KEY.API_VERSIONS,
  API_KEY.SASL_HANDSHAKE,
  API_KEY.SASL_AUTHENTICATE,
  API_KEY.METADATA,
  API_KEY.GET_TELEMETRY_SUBSCRIPTIONS,
  API_KEY.INIT_PRODUCER_ID,
]

/** Notices writes that no log shows yet: a producer that starts, and a Produce request that is delayed or refused. */
export class ComingWrites implements Facts {
  /** Counts the Produce requests that have been answered. */
  attempts = 0
  lastClientId = ''
  readonly #clock: Clock
  readonly #unanswered = new WeakMap<ClientConnection, number>()
  /** The newest connection of each client id that has done nothing since but prepare. */
  readonly #starting = new BoundedMap<string, { readonly number: number; readonly atMs: number }>(MAX_STARTING)

  constructor(clock: Clock) {
    this.#clock = clock
  }

  connected({ clientId, number, isTool }: Link): void {
    if (!isTool) this.#starting.set(clientId, { number, atMs: this.#clock.monotonicMs() })
  }

  disconnected({ clientId, number }: Link): void {
    if (this.#starting.get(clientId)?.number === number) this.#starting.delete(clientId)
  }

  requested(link: Link, { apiKey }: RequestHeader): void {
    if (apiKey === API_KEY.PRODUCE) {
      this.#count(link.connection, 1)
      this.#starting.delete(link.clientId)
    } else if (apiKey === API_KEY.INIT_PRODUCER_ID) this.connected(link)
    else if (!OF_START.includes(apiKey)) this.disconnected(link)
  }

  answered({ connection, clientId }: Link, { incoming }: Exchange): void {
    if (incoming.header.apiKey !== API_KEY.PRODUCE) return
    this.#count(connection, -1)
    this.attempts++
    this.lastClientId = clientId
  }

  /** Returns the id of a client that has connected within this time, and may be preparing its first write. */
  startingClient(withinMs: number): string | undefined {
    const sinceMs = this.#clock.monotonicMs() - withinMs
    return [...this.#starting].find(([, { atMs }]) => atMs > sinceMs)?.[0]
  }

  awaitsAnswer(connection: ClientConnection): boolean {
    return (this.#unanswered.get(connection) ?? 0) > 0
  }

  #count(connection: ClientConnection, change: number): void {
    this.#unanswered.set(connection, (this.#unanswered.get(connection) ?? 0) + change)
  }
}
