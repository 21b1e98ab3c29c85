import net from 'node:net'
import {
  type HostPort,
  type Listening,
  type ListenOptions,
  type Network,
  NetworkError,
  type Socket,
  type SocketHandlers,
} from '../network.ts'
import { descriptorLimitText, isFullOfConnections } from './descriptors.ts'
import { portHolder } from './port-holder.ts'
import { descriptorOf, provesHandleAccess, withOnread } from './socket-handle.ts'
import { SocketWriter } from './socket-writer.ts'
import { noteReceived, stepBytes } from './steps.ts'

/** Number of sockets that have begun to read. */
let readers = 0
/** Number of open accepted connections of this process. */
let connections = 0
/** Time of the last refusal for lack of descriptors. */
let refusedMs = Number.NEGATIVE_INFINITY
/** Refusals within this time of the last one are not reported again. */
const SAME_SHORTAGE_MS = 60_000

/** The operating system's TCP. */
export class SystemNetwork implements Network {
  readonly #prove: () => Promise<boolean>
  #proof: Promise<boolean> | undefined
  /** Whether sockets are read in place and written through their descriptors; else only their streams are used. */
  #usesHandles = false

  /** @param prove runs before the first listener, and returns whether the handles of sockets can be used */
  constructor(prove: () => Promise<boolean>) {
    this.#prove = prove
  }

  async listen(
    { host, port }: HostPort,
    onSocket: (socket: Socket) => void,
    { backlog = 511, onError }: ListenOptions = {},
  ): Promise<Listening> {
    this.#proof ??= this.#prove()
    this.#usesHandles = await this.#proof
    return new Promise((resolve, reject) => {
      const server = net.createServer({ noDelay: true, keepAlive: true, pauseOnConnect: true })
      server.on('connection', (socket) => {
        if (isFullOfConnections(connections)) refuse(socket, onError)
        else onSocket(this.#adopt(socket))
      })
      server.once('error', (error: NodeJS.ErrnoException) => {
        const holder = error.code === 'EADDRINUSE' ? portHolder(port) : undefined
        reject(networkError(error, holder))
      })
      server.once('listening', () => {
        server.removeAllListeners('error')
        // An error after listening concerns a single connection that could not be accepted (EMFILE); the listener
        // continues.
        server.on('error', (error) => onError?.(networkError(error)))
        resolve(new SystemListening(server))
      })
      server.listen({ port, backlog, exclusive: true, ...(host === '' ? {} : { host }) })
    })
  }

  connect({ host, port }: HostPort, { timeoutMs }: { timeoutMs: number }): Promise<Socket> {
    return new Promise((resolve, reject) => {
      const readTarget = READS_IN_PLACE ? new ReadTarget() : undefined
      const socket = net.connect({
        host,
        port,
        noDelay: true,
        keepAlive: true,
        ...(readTarget && { onread: readTarget }),
      })
      const timer = setTimeout(() => {
        socket.destroy(new NetworkError('ETIMEDOUT', `no connection to ${host}:${port} within ${timeoutMs} ms`))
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

  #adopt(accepted: net.Socket): SystemSocket {
    const readTarget = this.#usesHandles ? new ReadTarget() : undefined
    const socket = readTarget === undefined ? accepted : withOnread(accepted, readTarget)
    connections++
    socket.once('close', () => connections--)
    return new SystemSocket(socket, readTarget, this.#usesHandles ? descriptorOf(socket) : undefined)
  }
}

export const systemNetwork: Network = new SystemNetwork(async () => READS_IN_PLACE && provesHandleAccess())

/** Closes a connection whose descriptor the logs may need. */
function refuse(socket: net.Socket, onError: ListenOptions['onError']): void {
  socket.destroy()
  const isFirst = performance.now() - refusedMs > SAME_SHORTAGE_MS
  refusedMs = performance.now()
  const reason = `${connections} connections are open, and ${descriptorLimitText()}`
  if (isFirst) onError?.(new NetworkError('EMFILE', reason))
}

/** On Windows a read starts before data is available, so each socket would need its own buffer. */
const READS_IN_PLACE = process.platform !== 'win32'
/** Takes the five requests of 16 KiB that a Java producer has in flight, in one read. */
const SCRATCH_BYTES = 96 * 1024
let scratch: Buffer | undefined

/**
 * Receives data through the `onread` option of net.Socket, without which each read allocates 64 KiB. Data goes to the
 * receiver's buffer if it has one, else to a buffer shared by all sockets, which is only valid during the call.
 */
class ReadTarget {
  handlers: Pick<SocketHandlers, 'onData' | 'space'> | undefined
  paused = false

  readonly buffer = (): Buffer => {
    scratch ??= Buffer.allocUnsafeSlow(SCRATCH_BYTES)
    return this.handlers?.space?.() ?? scratch
  }

  readonly callback = (bytes: number, into: Uint8Array): boolean => {
    this.handlers!.onData((into as Buffer).subarray(0, bytes))
    // A `resume` in progress when the socket was paused restarts reading; false stops it here.
    return !this.paused
  }
}

class SystemListening implements Listening {
  readonly bound: HostPort
  readonly #server: net.Server

  constructor(server: net.Server) {
    const { address, port } = server.address() as net.AddressInfo
    this.bound = { host: address, port }
    this.#server = server
  }

  close(): Promise<void> {
    // The callback of net.Server would also wait for all connections to end; the port is free once close() returns.
    this.#server.close()
    return Promise.resolve()
  }
}

class SystemSocket implements Socket {
  readonly remote: HostPort
  readonly local: HostPort
  readonly #socket: net.Socket
  readonly #writer: SocketWriter
  readonly #readTarget: ReadTarget | undefined
  #error: Error | undefined

  /**
   * @param readTarget the `onread` option of the socket
   * @param fd see `SocketWriter`
   */
  constructor(socket: net.Socket, readTarget?: ReadTarget, fd?: number) {
    this.#socket = socket
    this.#writer = new SocketWriter(socket, stepBytes, fd)
    this.#readTarget = readTarget
    this.remote = { host: plainHost(socket.remoteAddress), port: socket.remotePort ?? 0 }
    this.local = { host: plainHost(socket.localAddress), port: socket.localPort ?? 0 }
    // Without a listener an error would be thrown; 'close' follows and reports it.
    socket.on('error', (error) => {
      this.#error = networkError(error)
    })
  }

  handle(handlers: SocketHandlers): void {
    const socket = this.#socket
    if (socket.destroyed) {
      setImmediate(() => handlers.onClose(this.#error))
      return
    }
    const reader = ++readers
    const onData = (chunk: Buffer) => {
      noteReceived(reader, this.#writer.isBulk)
      handlers.onData(chunk)
    }
    if (this.#readTarget === undefined) socket.on('data', onData)
    else this.#readTarget.handlers = { onData, space: () => handlers.space?.() }
    this.#writer.onDrain = () => handlers.onDrain()
    socket.on('drain', () => handlers.onDrain())
    // The peer sends no more data; queued data is still sent to it.
    socket.on('end', () => this.end())
    socket.on('close', () => handlers.onClose(this.#error))
    socket.resume()
  }

  write(chunks: readonly Uint8Array[], onTaken?: () => void): boolean {
    return this.#writer.write(chunks, onTaken)
  }

  get queuedBytes(): number {
    return this.#writer.queuedBytes
  }

  pause(): void {
    if (this.#readTarget !== undefined) this.#readTarget.paused = true
    this.#socket.pause()
  }

  resume(): void {
    if (this.#readTarget !== undefined) this.#readTarget.paused = false
    this.#socket.resume()
  }

  end(): void {
    this.#writer.end()
  }

  destroy(): void {
    this.#socket.destroy()
  }
}

/** Converts the ::ffff:1.2.3.4 of IPv4 peers on a dual-stack listener to 1.2.3.4, as users and ACLs write it. */
function plainHost(address: string | undefined): string {
  if (address === undefined) return ''
  return address.startsWith('::ffff:') && net.isIPv4(address.slice(7)) ? address.slice(7) : address
}

function networkError(error: Error, holder?: string): NetworkError {
  if (error instanceof NetworkError) return error
  return new NetworkError((error as NodeJS.ErrnoException).code ?? 'EUNKNOWN', error.message, error, holder)
}
