import { shortened } from '../base/bounded.ts'
import type { ClientConnection } from '../base/request.ts'
import { clientKey, type Role } from './identity.ts'

/** One connection of a client to one broker. */
export class Link {
  readonly connection: ClientConnection
  /** Counts the connections of one broker. */
  readonly number: number
  /** That of its last request, shortened. */
  clientId = ''
  /** The `clientKey` of its client. */
  client = ''
  role: Role = 'application'
  #sentId: string | null | undefined

  constructor(connection: ClientConnection, number: number, clientId: string | null) {
    this.connection = connection
    this.number = number
    this.identify(clientId)
  }

  /** Takes the client id of a request. */
  identify(sentId: string | null): void {
    if (sentId === this.#sentId) return
    this.#sentId = sentId
    this.clientId = shortened(sentId ?? '')
    this.client = clientKey({ host: this.connection.remote.host, clientId: this.clientId })
  }

  get isTool(): boolean {
    return this.role === 'tool'
  }
}
