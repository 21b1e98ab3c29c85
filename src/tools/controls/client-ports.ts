import type { Chunk } from '../../base/chunks.ts'
import {
  type Handshake,
  type HostPort,
  type Network,
  NetworkError,
  type Socket,
  type SocketHandlers,
} from '../../base/network.ts'

/** The network of a single broker. Its ports stay the same over restarts, and its clients' traffic can be paused. */
export class ClientPorts {
  readonly #network: Network
  readonly #isForClients: (port: number) => boolean
  /** The ports that the operating system has chosen, in the order in which a start asks for them. */
  readonly #chosen: number[] = []
  readonly #sockets = new Map<PausableSocket, number>()
  /** While paused, hands over the connections that have arrived since. */
  #arrivals: (() => void)[] | undefined

  constructor(network: Network, isForClients: (port: number) => boolean) {
    this.#network = network
    this.#isForClients = isForClients
  }

  /** Returns the network for one start of the broker. */
  forStart(): Network {
    let asked = 0
    return {
      connect: (address, options) => this.#network.connect(address, options),
      listen: async (address, onSocket, options) => {
        const place = address.port === 0 ? asked++ : undefined
        let port = place === undefined ? address.port : (this.#chosen[place] ?? 0)
        const accept = (socket: Socket): void => {
          if (this.#arrivals && this.#isForClients(port)) return void this.#arrivals.push(() => accept(socket))
          const pausable: PausableSocket = new PausableSocket(socket, () => this.#sockets.delete(pausable))
          this.#sockets.set(pausable, port)
          onSocket(pausable)
        }
        const listening = await this.#network.listen({ ...address, port }, accept, options).catch((cause) => {
          if (port === address.port || cause.code !== 'EADDRINUSE') throw cause
          const holder = cause.holder ?? 'another program'
          throw new NetworkError(
            'EPORTLOST',
            `${holder} has taken port ${port} during the restart: stop it, and restart again`,
            cause,
          )
        })
        port = listening.bound.port
        if (place !== undefined) this.#chosen[place] = port
        return listening
      },
    }
  }

  get isPaused(): boolean {
    return this.#arrivals !== undefined
  }

  /** Returns whether any connection has read something since the last call. */
  takeHasRead(): boolean {
    return [...this.#sockets.keys()].filter((socket) => socket.takeHasRead()).length > 0
  }

  pause(): void {
    this.#arrivals ??= []
    for (const [socket, port] of this.#sockets) if (this.#isForClients(port)) socket.freeze()
  }

  unpause(): void {
    const arrivals = this.#arrivals
    if (arrivals === undefined) return
    this.#arrivals = undefined
    for (const socket of [...this.#sockets.keys()]) socket.thaw()
    for (const accept of arrivals) accept()
  }
}

/** While it is frozen, it neither reads nor writes, and stays connected. */
class PausableSocket implements Socket {
  readonly remote: HostPort
  readonly local: HostPort
  readonly hostForPeer: string | undefined
  readonly usesReserve: boolean | undefined
  readonly #socket: Socket
  readonly #forget: () => void
  /** While frozen, the calls that are held back. */
  #held: (() => unknown)[] | undefined
  #isPausedByOwner = false
  #hasRead = false

  constructor(socket: Socket, forget: () => void) {
    this.remote = socket.remote
    this.local = socket.local
    this.hostForPeer = socket.hostForPeer
    this.usesReserve = socket.usesReserve
    this.#socket = socket
    this.#forget = forget
  }

  takeHasRead(): boolean {
    const hasRead = this.#hasRead
    this.#hasRead = false
    return hasRead
  }

  freeze(): void {
    this.#held ??= []
    this.#socket.pause()
  }

  thaw(): void {
    if (this.#held === undefined) return
    // A write may cause the next one, which must queue behind those that are held.
    for (const call of this.#held) call()
    this.#held = undefined
    if (!this.#isPausedByOwner) this.#socket.resume()
  }

  handle(handlers: SocketHandlers): void {
    this.#socket.handle({
      onData: (chunk) => {
        this.#hasRead = true
        return handlers.onData(chunk)
      },
      ...(handlers.space && { space: () => handlers.space!() }),
      onDrain: () => handlers.onDrain(),
      onClose: (error) => {
        this.#forget()
        handlers.onClose(error)
      },
    })
    if (this.#held) this.#socket.pause()
  }

  onHandshake(done: (outcome: Handshake) => void): void {
    this.#socket.onHandshake?.(done)
  }

  write(chunks: readonly Chunk[], onTaken?: () => void): boolean {
    if (this.#held === undefined) return this.#socket.write(chunks, onTaken)
    this.#held.push(() => this.#socket.write(chunks, onTaken))
    return true
  }

  acceptsRange(bytes: number): boolean {
    return this.#socket.acceptsRange?.(bytes) ?? false
  }

  get restOfWrite(): number | undefined {
    return this.#socket.restOfWrite
  }

  get queuedBytes(): number {
    return this.#socket.queuedBytes
  }

  pause(): void {
    this.#isPausedByOwner = true
    this.#socket.pause()
  }

  resume(): void {
    this.#isPausedByOwner = false
    if (this.#held === undefined) this.#socket.resume()
  }

  end(): void {
    if (this.#held === undefined) this.#socket.end()
    else this.#held.push(() => this.#socket.end())
  }

  destroy(how?: 'reset'): void {
    this.#socket.destroy(how)
  }
}
