import { API_KEY } from '../../protocol/api/index.ts'
import { type ClientConnection, type Dispatch, type IncomingRequest, isFromNode, type Reply } from '../base/request.ts'
import { FOLLOWER } from './metrics/requests.ts'

/**
 * Makes clients wait while a new cluster gets its initial data. A single broker simply reads no request until then, but
 * the brokers of a cluster must already serve each other, often on the clients' listener.
 */
export class ClientHold {
  #isHolding = true
  readonly #waiting = new Set<() => void>()

  get isHolding(): boolean {
    return this.#isHolding
  }

  release(): void {
    this.#isHolding = false
    for (const resume of this.#waiting) resume()
  }

  wrap(dispatch: Dispatch): Dispatch {
    return (request) => (this.#isHolding && !isFromBroker(request) ? this.#held(request, dispatch) : dispatch(request))
  }

  async #held(request: IncomingRequest, dispatch: Dispatch): Promise<Reply> {
    const { header, connection } = request
    if (header.apiKey !== API_KEY.API_VERSIONS) {
      await this.#releasedOrClosed(connection)
      return connection.isOpen ? dispatch(request) : { kind: 'none' }
    }
    // Only this request reveals whether the peer is a node. A client does not get the response yet, so that it sends no
    // records, which would use up queued.max.request.bytes. Clients that name no software (KIP-511) do get it: kafkajs
    // is one, and does not recover if this request times out.
    const reply = await dispatch(request)
    if (connection.softwareName !== undefined && !isFromNode(connection)) await this.#releasedOrClosed(connection)
    return reply
  }

  async #releasedOrClosed(connection: ClientConnection): Promise<void> {
    if (!this.#isHolding || !connection.isOpen) return
    await new Promise<void>((resolve) => {
      const resume = () => {
        this.#waiting.delete(resume)
        resolve()
      }
      this.#waiting.add(resume)
      connection.whenClosed?.(resume)
    })
  }
}

/** A follower that runs Apache Kafka is known only by its client id. */
const isFromBroker = ({ connection, header }: IncomingRequest): boolean =>
  isFromNode(connection) || FOLLOWER.test(header.clientId ?? '')
