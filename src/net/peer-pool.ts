import { type ApiKey, type ApiOf, apiByKey } from '../../protocol/api/index.ts'
import { EncodeError, ErrorCode, NotInVersionError, ProtocolError } from '../../protocol/errors.ts'
import type { ConnectOptions, NodeConnector } from './connector.ts'
import { formatHostPort } from './listener.ts'
import { requestFor } from './older-peers.ts'
import { type Peer, PeerError } from './peer.ts'
import { keyOf, type NodeAddress } from './peer-check.ts'

/** A firewall may have forgotten a connection that has been idle for this long, so it is tried before a request. */
const IDLE_MS = 5000
/** If the idle connection has not answered after this time, a new one competes with it. */
const PING_MS = 250

interface Pooled {
  readonly ready: Promise<Peer>
  /** Closes the connection, and fails the requests that still wait for it. */
  drop(): void
  /** The result of `ready`. */
  peer?: Peer
}

/**
 * A pool of connections to other nodes, with one connection per node. Each connection is opened when a request first
 * needs it.
 */
export class PeerPool {
  readonly #connector: NodeConnector
  readonly #options: ConnectOptions
  readonly #connections = new Map<string, Pooled>()
  #isClosed = false

  /** If `options` has no timeout, each connection uses the timeout of the request that opens it. */
  constructor(connector: NodeConnector, options: ConnectOptions) {
    this.#connector = connector
    this.#options = options
  }

  /**
   * Sends a request in the newest API version that both sides support. Rejects if the connection fails or no response
   * arrives within `timeoutMs`. Rejects with a ProtocolError (UNSUPPORTED_VERSION) only if the other node is too old
   * for the request.
   */
  async send<Key extends ApiKey>(
    address: NodeAddress,
    apiKey: Key,
    body: ApiOf<Key>['request']['Input'],
    timeoutMs: number,
  ): Promise<ApiOf<Key>['response']['T']> {
    const peer = await this.#connect(address, timeoutMs)
    try {
      return await peer.send(apiKey, requestFor(peer, apiKey, body as never) as never, { timeoutMs })
    } catch (error) {
      // Nothing was sent in these cases, so the connection stays open for other requests.
      if (error instanceof ProtocolError) throw error
      if (isTooOld(peer, apiKey, error))
        throw new ProtocolError(ErrorCode.UNSUPPORTED_VERSION, error.message, { cause: error })
      if (error instanceof EncodeError) {
        this.#connector.warn?.(`cannot encode a request to ${formatHostPort(address)}: ${error.message}`)
        throw error
      }
      // Close the connection. After a timeout, the connection may be broken even though the socket still appears to be
      // open.
      peer.close()
      throw error
    }
  }

  /** Closes the connections to all addresses that are not in `addresses`. */
  retainOnly(addresses: readonly NodeAddress[]): void {
    const retained = new Set(addresses.map(keyOf))
    for (const [name, pooled] of this.#connections) {
      if (retained.has(name)) continue
      this.#connections.delete(name)
      pooled.drop()
    }
  }

  close(): void {
    this.#isClosed = true
    this.retainOnly([])
  }

  #connect(address: NodeAddress, timeoutMs: number): Promise<Peer> {
    const name = keyOf(address)
    if (this.#isClosed)
      return Promise.reject(
        new PeerError('ECLOSED', `not connecting to ${formatHostPort(address)}: this node is stopping`),
      )
    const known = this.#connections.get(name)
    const idle = known?.peer && known.peer.idleMs >= IDLE_MS ? known.peer : undefined
    if (known && !idle) return known.ready
    const open = () =>
      this.#connector.connect(address, { connectTimeoutMs: timeoutMs, requestTimeoutMs: timeoutMs, ...this.#options })
    const isPooled = (): boolean => this.#connections.get(name) === pooled
    const dropped = () => new PeerError('ECLOSED', `the connection to ${formatHostPort(address)} is no longer needed`)
    const opening = idle
      ? firstWorking(idle, () => (isPooled() ? open() : Promise.reject(dropped())), timeoutMs)
      : open()
    let fail = (_: PeerError) => {}
    const pooled: Pooled = {
      ready: new Promise((resolve, reject) => {
        fail = reject
        opening.then(resolve, reject)
      }),
      drop() {
        fail(dropped())
        idle?.close()
        closeOnceOpen(opening)
      },
    }
    this.#connections.set(name, pooled)
    pooled.ready.then(
      (peer) => {
        pooled.peer = peer
        if (peer !== idle || peer.closed) peer.onClose(() => this.#forget(name, peer))
      },
      () => isPooled() && this.#connections.delete(name),
    )
    return pooled.ready
  }

  #forget(name: string, closed: Peer): void {
    if (this.#connections.get(name)?.peer === closed) this.#connections.delete(name)
  }
}

/**
 * Returns the idle connection or a new one, whichever answers first, and closes the other. A request on a forgotten
 * connection would wait for its whole timeout, and could not be repeated safely.
 */
async function firstWorking(idle: Peer, open: () => Promise<Peer>, timeoutMs: number): Promise<Peer> {
  let doubt = () => {}
  const fresh = new Promise<void>((resolve) => {
    doubt = resolve
  }).then(open)
  const pinged = idle.ping(timeoutMs, PING_MS, doubt).then(() => idle)
  pinged.catch(doubt)
  const working = await Promise.any([pinged, fresh]).catch(() => undefined)
  if (working === idle) closeOnceOpen(fresh)
  else idle.close()
  return working ?? fresh
}

/** Returns whether `error` shows that the peer lacks the API, or the version that the request needs. */
function isTooOld(peer: Peer, apiKey: ApiKey, error: unknown): error is Error {
  if (error instanceof NotInVersionError) return peer.versionFor(apiKey) < apiByKey(apiKey).request.newest
  return error instanceof PeerError && error.code === 'EVERSION'
}

function closeOnceOpen(connection: Promise<Peer>): void {
  connection.then(
    (peer) => peer.close(),
    () => {},
  )
}
