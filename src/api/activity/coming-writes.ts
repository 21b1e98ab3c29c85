import { API_KEY } from '../../../protocol/api/index.ts'
import type { ClientConnection, RequestHeader } from '../../base/request.ts'
import type { Exchange, Facts, Link } from '../witness/facts.ts'

/** Notices writes that no log shows yet: a producer that starts, and a Produce request that is delayed or refused. */
export class ComingWrites implements Facts {
  /** Counts the responses after which a producer may write. */
  steps = 0
  lastClientId = ''
  readonly #unanswered = new WeakMap<ClientConnection, number>()

  requested({ connection }: Link, { apiKey }: RequestHeader): void {
    if (apiKey === API_KEY.PRODUCE) this.#count(connection, 1)
  }

  answered({ connection, clientId }: Link, { incoming }: Exchange): void {
    const { apiKey } = incoming.header
    if (apiKey === API_KEY.PRODUCE) this.#count(connection, -1)
    else if (apiKey !== API_KEY.INIT_PRODUCER_ID) return
    this.steps++
    this.lastClientId = clientId
  }

  awaitsAnswer(connection: ClientConnection): boolean {
    return (this.#unanswered.get(connection) ?? 0) > 0
  }

  #count(connection: ClientConnection, change: number): void {
    this.#unanswered.set(connection, (this.#unanswered.get(connection) ?? 0) + change)
  }
}
