import net from 'node:net'
import {
  type ConnectOptions,
  type HostPort,
  type Listening,
  type ListenOptions,
  type Network,
  NetworkError,
  type Socket,
  type TlsServer,
} from '../network.ts'
import { descriptorLimitText, isFullOfConnections, isReserveUsedUp } from './descriptors.ts'
import { connectByName, type Target } from './names.ts'
import { portHolder } from './port-holder.ts'
import { KEEP_ALIVE_MS, networkError, ReadTarget, SystemSocket } from './socket.ts'
import { descriptorOf, provesHandleAccess, withOnread } from './socket-handle.ts'

/** The number of incoming connections that this process currently has open. */
let connections = 0
/** The last time at which a connection was refused because file descriptors were running out. */
let refusedMs = Number.NEGATIVE_INFINITY
/**
 * A shortage of file descriptors is reported once, not for every refused connection. A new shortage is reported only if
 * no connection has been refused for this long.
 */
const SAME_SHORTAGE_MS = 60_000
const HOUR_MS = 3_600_000

/** Implements `Network` with the real TCP sockets of the operating system. */
export class SystemNetwork implements Network {
  readonly #prove: () => Promise<boolean>
  #proof: Promise<boolean> | undefined
  /**
   * If true, incoming data is read into reused buffers, and outgoing data is written directly to each socket's file
   * descriptor. If false, only Node's streams are used.
   */
  #usesHandles = false

  /**
   * Socket I/O is faster through Node's private socket handles than through streams, but not every runtime supports the
   * handles. `prove` is called once, before the first listener starts, to test whether the handles work in this
   * runtime.
   */
  constructor(prove: () => Promise<boolean>) {
    this.#prove = prove
  }

  async listen(
    { host, port }: HostPort,
    onSocket: (socket: Socket) => void,
    { backlog = 511, onError, tls, mayUseReserve }: ListenOptions = {},
  ): Promise<Listening> {
    this.#proof ??= this.#prove()
    this.#usesHandles = await this.#proof
    const adopt = tls === undefined ? (socket: net.Socket) => this.#adopt(socket) : await this.#adopterWith(tls)
    return new Promise((resolve, reject) => {
      const server = net.createServer({
        noDelay: true,
        keepAlive: true,
        keepAliveInitialDelay: KEEP_ALIVE_MS.accepted,
        pauseOnConnect: true,
      })
      server.on('connection', (socket) => {
        if (!isFullOfConnections(connections)) return onSocket(adopt(socket))
        reportShortage(onError)
        if (isReserveUsedUp(connections) || !mayUseReserve?.()) socket.destroy()
        else onSocket(Object.assign(adopt(socket), { usesReserve: true }))
      })
      server.once('error', (error: NodeJS.ErrnoException) => {
        const holder = error.code === 'EADDRINUSE' ? portHolder(port) : undefined
        reject(networkError(error, holder))
      })
      server.once('listening', () => {
        server.removeAllListeners('error')
        // Once the server is listening, an error concerns only a single connection that could not be accepted (EMFILE).
        // The server keeps listening.
        server.on('error', (error) => onError?.(networkError(error)))
        resolve(new SystemListening(server))
      })
      server.listen({ port, backlog, exclusive: true, ...(host === '' ? {} : { host }) })
    })
  }

  async connect(address: HostPort, options: ConnectOptions): Promise<Socket> {
    const { tls } = options
    if (tls === undefined) return connectByName(address, options, (target, leftMs) => this.#open(target, leftMs))
    const { connectTls } = await import('./tls.ts')
    return connectByName(address, options, (target, leftMs) => connectTls(target, leftMs, tls))
  }

  #open(target: Target, timeoutMs: number): Promise<Socket> {
    const { host, port } = target
    return new Promise((resolve, reject) => {
      const readTarget = READS_IN_PLACE ? new ReadTarget() : undefined
      const socket = net.connect({
        ...target,
        noDelay: true,
        keepAlive: true,
        keepAliveInitialDelay: KEEP_ALIVE_MS.opened,
        ...(readTarget && { onread: readTarget }),
      })
      const timer = setTimeout(() => {
        socket.destroy(
          new NetworkError('ETIMEDOUT', `no connection to ${host}:${port} within ${Math.round(timeoutMs)} ms`),
        )
      }, timeoutMs)
      const failed = (error: Error) => {
        clearTimeout(timer)
        reject(networkError(error))
      }
      socket.once('error', failed)
      socket.once('connect', () => {
        clearTimeout(timer)
        socket.removeListener('error', failed)
        socket.pause()
        resolve(new SystemSocket(socket, readTarget, this.#usesHandles ? descriptorOf(socket) : undefined))
      })
    })
  }

  async #adopterWith(server: TlsServer): Promise<(accepted: net.Socket) => Socket> {
    const { AcceptedTlsSocket } = await import('./tls.ts')
    return (accepted) => {
      count(accepted)
      return new AcceptedTlsSocket(accepted, server, this.#usesHandles ? descriptorOf(accepted) : undefined)
    }
  }

  #adopt(accepted: net.Socket): SystemSocket {
    const readTarget = this.#usesHandles ? new ReadTarget() : undefined
    const socket = readTarget === undefined ? accepted : withOnread(accepted, readTarget)
    count(socket)
    return new SystemSocket(socket, readTarget, this.#usesHandles ? descriptorOf(socket) : undefined)
  }
}

export const systemNetwork: Network = new SystemNetwork(async () => READS_IN_PLACE && provesHandleAccess())

function count(socket: net.Socket): void {
  connections++
  socket.once('close', () => connections--)
}

function reportShortage(onError: ListenOptions['onError']): void {
  const isFirst = performance.now() - refusedMs > SAME_SHORTAGE_MS
  refusedMs = performance.now()
  const reason = `${connections} connections are open, and ${descriptorLimitText()}`
  if (isFirst) onError?.(new NetworkError('EMFILE', reason))
}

/**
 * Whether all sockets can share one read buffer. They cannot on Windows, where a socket occupies its buffer for as long
 * as it waits for data.
 */
const READS_IN_PLACE = process.platform !== 'win32'
class SystemListening implements Listening {
  readonly bound: HostPort
  readonly #server: net.Server
  #keepAlive: NodeJS.Timeout | undefined

  constructor(server: net.Server) {
    const { address, port } = server.address() as net.AddressInfo
    this.bound = { host: address, port }
    this.#server = server
  }

  release(): void {
    this.#server.close()
    this.#keepAlive ??= setInterval(() => {}, HOUR_MS)
  }

  close(): Promise<void> {
    clearInterval(this.#keepAlive)
    // The close callback of net.Server is not awaited, because it would wait for all connections to end. The port is
    // free as soon as close() returns.
    this.#server.close()
    return Promise.resolve()
  }
}
