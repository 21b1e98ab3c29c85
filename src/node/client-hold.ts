import { API_KEY } from '../../protocol/api/index.ts'
import type { Logger } from '../base/logger.ts'
import { type ClientConnection, type Dispatch, type IncomingRequest, isFromNode, type Reply } from '../base/request.ts'
import type { MetadataLoader } from '../metadata/loader.ts'
import { isBroker } from './config/listeners.ts'
import type { LiveConfig } from './config/live-config.ts'
import type { NodeSetup } from './config/options.ts'
import { FOLLOWER } from './metrics/requests.ts'

export const AWAIT_LOAD = 'odradek.await.load'

/**
 * Makes clients wait while a new cluster gets its initial data. Its brokers must already serve each other, often on the
 * clients' listener.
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

/** Returns a hold for a node that loads a dump or awaits another node's, unless its whole cluster already has one. */
export function ownHoldOf({ clientHold, loadsBackup, config: { values } }: NodeSetup): ClientHold | undefined {
  const isNeeded = isBroker(values) && (loadsBackup || values[AWAIT_LOAD])
  return isNeeded && clientHold === undefined ? new ClientHold() : undefined
}

/** Releases the hold of a started node, at once or when the metadata says that the cluster's load is complete. */
export function releaseAfterLoad(hold: ClientHold, live: LiveConfig, loader: MetadataLoader, logger: Logger): void {
  const maybeRelease = () => {
    if (!live.values[AWAIT_LOAD]) hold.release()
  }
  maybeRelease()
  if (!hold.isHolding) return
  logger.warn(
    `clients wait until a node has completed its --load; to serve them without one, start without ${AWAIT_LOAD}`,
  )
  loader.subscribe(maybeRelease)
}
