import { assert } from '../base/assert.ts'
import type { AcceptsRange, Chunk } from '../base/chunks.ts'
import { DiskError } from '../base/disk.ts'
import {
  type HostPort,
  type Listening,
  type Network,
  NetworkError,
  type Socket,
  type SocketHandlers,
} from '../base/network.ts'
import type { Timers } from '../base/time.ts'
import { QueuedWrite } from './queued-write.ts'

/** The maximum number of bytes that may be in transit or waiting for the peer to read them, like a TCP window. */
const WINDOW_BYTES = 65536
/** A socket's `write` returns false when at least this many bytes are queued, as in Node. */
const QUEUED_BYTES_MARK = 16384
const STALE = 0xdb
const FIRST_FREE_PORT = 49152
const LAST_PORT = 65535

export interface MemoryNetworkOptions {
  timers: Timers
  /** Returns the latency between two hosts. The bytes of a connection arrive in order even if the latency varies. */
  latencyMs?: (from: string, to: string) => number
  /**
   * Returns how many of the `available` bytes are delivered as the next chunk. The result must be at least 1. By
   * default all available bytes are delivered.
   */
  chunkBytes?: (available: number) => number
  /**
   * Decides whether the broker may send records with a simulated sendfile(2), instead of reading them into buffers
   * first. The argument is the size of the records in bytes. By default sendfile is never used.
   */
  acceptsRange?: AcceptsRange
}

/**
 * A simulated network of hosts inside one process. All activity is scheduled through `timers`, so with a manual clock
 * the same random seed always gives the same run. Tests can slow down, cut and reset links while connections are open.
 */
export class MemoryNetwork {
  readonly #timers: Timers
  readonly #latencyMs: (from: string, to: string) => number
  readonly #chunkBytes: (available: number) => number
  readonly #acceptsRange: AcceptsRange
  readonly #listeners = new Map<string, MemoryListening>()
  /** Maps each host to the hosts that it cannot send to because the link is cut. */
  readonly #cut = new Map<string, Set<string>>()
  /**
   * The hosts on which `loseHost` has simulated a power failure. No traffic flows to or from them until `restoreHost`.
   */
  readonly #down = new Set<string>()
  /** The connections that `block` holds back, as `from to:port`. */
  readonly #blocked = new Set<string>()
  /** The hosts to which `misdirect` makes names lead. */
  readonly #names = new Map<string, string>()
  /** The error codes of `failNewConnections`, by host. */
  readonly #failing = new Map<string, string>()
  /** Connection attempts that are stuck on a cut network link. Calling an entry retries the attempt. */
  #stalled: (() => void)[] = []
  readonly #connections = new Set<MemoryConnection>()
  #nextPort = FIRST_FREE_PORT

  constructor({
    timers,
    latencyMs = () => 0,
    chunkBytes = (available) => available,
    acceptsRange = () => false,
  }: MemoryNetworkOptions) {
    this.#timers = timers
    this.#latencyMs = latencyMs
    this.#chunkBytes = chunkBytes
    this.#acceptsRange = acceptsRange
  }

  /**
   * Returns a host's view of the network. The host may listen on its own name, on `localhost`, or on all addresses (''
   * or 0.0.0.0).
   */
  host(name: string): Network {
    return {
      listen: (address, onSocket) => this.#listen(name, address, onSocket),
      connect: (address, { timeoutMs }) => this.#connect(name, address, timeoutMs),
    }
  }

  /**
   * Holds back all bytes between two hosts, like an unplugged cable: there is no error, and new connections time out.
   */
  cut(a: string, b: string): void {
    this.cutOneWay(a, b)
    this.cutOneWay(b, a)
  }

  /** Cuts the link in one direction only: the bytes that `from` sends to `to` are held back until `heal` is called. */
  cutOneWay(from: string, to: string): void {
    const receivers = this.#cut.get(from)
    if (receivers === undefined) this.#cut.set(from, new Set([to]))
    else receivers.add(to)
  }

  /** Restores the link between two hosts, and delivers the bytes that were held back while it was cut. */
  heal(a: string, b: string): void {
    this.#cut.get(a)?.delete(b)
    this.#cut.get(b)?.delete(a)
    this.#flow()
  }

  /** Holds back the connections from a host to one port of another, as a firewall does, until `healAll`. */
  block(from: string, { host, port }: HostPort): void {
    this.#blocked.add(`${from} ${host}:${port}`)
  }

  /** Makes new connections from `from` to the host `name` reach the host `to`, as an outdated DNS answer does. */
  misdirect(from: string, name: string, to: string): void {
    this.#names.set(`${from} ${name}`, to)
  }

  /** Makes the look-ups or new connections of a host fail with `code`, while its open ones work. Undefined ends that. */
  failNewConnections(from: string, code: string | undefined): void {
    if (code === undefined) this.#failing.delete(from)
    else this.#failing.set(from, code)
    this.#flow()
  }

  /** True if each host reaches each other one under its name. */
  get isWhole(): boolean {
    const faults = [this.#down, this.#blocked, this.#names, this.#failing, ...this.#cut.values()]
    return faults.every(({ size }) => size === 0)
  }

  correctNames(): void {
    this.#names.clear()
  }

  #isBlocked(from: string, to: string, port: number): boolean {
    return this.#blocked.size > 0 && this.#blocked.has(`${from} ${to}:${port}`)
  }

  healAll(): void {
    this.#blocked.clear()
    this.#cut.clear()
    this.#flow()
  }

  /**
   * Cuts the power of a host: its sockets disappear without notice to peers, and bytes sent to it are lost. After
   * `restoreHost`, the host answers with a reset when data arrives on a connection from before the power cut.
   */
  loseHost(host: string): void {
    this.#down.add(host)
    for (const key of this.#listeners.keys()) if (isOf(host, key)) this.#listeners.delete(key)
    for (const { sockets, pipes } of [...this.#connections]) {
      for (const [side, socket] of sockets.entries()) {
        const out = pipes[side]!
        if (out.link.from !== host) continue
        out.lose()
        socket.lose()
      }
    }
  }

  restoreHost(host: string): void {
    this.#down.delete(host)
    this.#flow()
  }

  #flow(): void {
    for (const { pipes } of this.#connections) for (const pipe of pipes) pipe.heal()
    for (const attempt of this.#stalled.splice(0)) this.#timers.soon(attempt)
  }

  /** Breaks all connections between two hosts with ECONNRESET; bytes in transit are lost. */
  reset(a: string, b: string): void {
    for (const { sockets } of this.#between(a, b)) {
      for (const socket of sockets)
        socket.close(new NetworkError('ECONNRESET', `connection between ${a} and ${b} was reset`))
    }
  }

  /**
   * Makes the open connections between two hosts silently drop all further data, as if a firewall had lost track of
   * those connections.
   */
  silence(a: string, b: string): void {
    for (const { pipes } of this.#between(a, b)) for (const pipe of pipes) pipe.lose()
  }

  #between(a: string, b: string) {
    return [...this.#connections].filter(({ pipes: [{ link }] }) => {
      return (link.from === a && link.to === b) || (link.from === b && link.to === a)
    })
  }

  #isCut(from: string, to: string): boolean {
    return this.#down.has(to) || this.#down.has(from) || this.#cut.get(from)?.has(to) === true
  }

  /**
   * Listens on a port of a simulated host. The listener occupies the port on all of the host's addresses, except that
   * ::1 is tracked separately. So ::1 and 127.0.0.1 can each have a listener on the same port, as on a real system.
   */
  async #listen(host: string, address: HostPort, onSocket: (socket: Socket) => void): Promise<Listening> {
    const port = address.port === 0 ? this.#freePort(host) : address.port
    const key = address.host === '::1' ? `[${host}]:${port}` : `${host}:${port}`
    if (this.#listeners.has(key)) throw new NetworkError('EADDRINUSE', `${key} is in use`)
    const listening: MemoryListening = new MemoryListening({ host: address.host || '::', port }, onSocket, () => {
      if (this.#listeners.get(key) === listening) this.#listeners.delete(key)
    })
    this.#listeners.set(key, listening)
    return listening
  }

  #freePort(host: string): number {
    for (let tries = FIRST_FREE_PORT; tries <= LAST_PORT; tries++) {
      const port = this.#nextPort
      this.#nextPort = port === LAST_PORT ? FIRST_FREE_PORT : port + 1
      if (!this.#listeners.has(`${host}:${port}`)) return port
    }
    throw new NetworkError('EADDRINUSE', `${host} has no free port`)
  }

  #connect(from: string, address: HostPort, timeoutMs: number): Promise<Socket> {
    const to = isLoopback(address.host) ? from : (this.#names.get(`${from} ${address.host}`) ?? address.host)
    return new Promise((resolve, reject) => {
      let expired = false
      const deadline = this.#timers.after(timeoutMs, () => {
        expired = true
        reject(new NetworkError('ETIMEDOUT', `no connection to ${to}:${address.port} within ${timeoutMs} ms`))
      })
      const arrive = () => {
        if (expired) return
        const code = this.#failing.get(from)
        const isDropped = code === 'ETIMEDOUT'
        if (code !== undefined && !isDropped) {
          deadline.cancel()
          reject(new NetworkError(code, `cannot connect to ${address.host}:${address.port}: ${code}`))
          return
        }
        // A TCP handshake needs both directions of the link. While either is cut, the connection attempt is retried
        // until it times out.
        if (isDropped || this.#isCut(from, to) || this.#isCut(to, from) || this.#isBlocked(from, to, address.port)) {
          this.#stalled.push(arrive)
          return
        }
        deadline.cancel()
        const listening = this.#listeners.get(
          address.host === '::1' ? `[${to}]:${address.port}` : `${to}:${address.port}`,
        )
        if (listening === undefined) {
          reject(new NetworkError('ECONNREFUSED', `connection refused by ${to}:${address.port}`))
          return
        }
        const near = { host: isLoopback(address.host) ? address.host : from, port: this.#freePort(from) }
        const [client, server] = this.#join(from, to, near, { host: address.host, port: address.port })
        resolve(client)
        listening.onSocket(server)
      }
      this.#timers.after(this.#latencyMs(from, to), arrive)
    })
  }

  #join(from: string, to: string, near: HostPort, far: HostPort): [Socket, Socket] {
    const gone = () => {
      if (++closed === 2) this.#connections.delete(connection)
    }
    let closed = 0
    const client = new MemorySocket(near, far, this.#timers, gone)
    const server = new MemorySocket(far, near, this.#timers, gone)
    const isCut = () => this.#isCut(from, to) || this.#isBlocked(from, to, far.port)
    const up = new Pipe({ ...this.#link(from, to), isCut }, client, server)
    const down = new Pipe(this.#link(to, from), server, client)
    client.join(down, up)
    server.join(up, down)
    const connection: MemoryConnection = { sockets: [client, server], pipes: [up, down] }
    this.#connections.add(connection)
    return [client, server]
  }

  #link(from: string, to: string): Link {
    return {
      from,
      to,
      timers: this.#timers,
      latencyMs: () => this.#latencyMs(from, to),
      chunkBytes: this.#chunkBytes,
      acceptsRange: this.#acceptsRange,
      isCut: () => this.#isCut(from, to),
    }
  }
}

interface MemoryConnection {
  readonly sockets: readonly MemorySocket[]
  readonly pipes: readonly [Pipe, Pipe]
}

/** Returns whether `key`, which is a listener's address in the form `host:port`, belongs to the host named `host`. */
function isOf(host: string, key: string): boolean {
  return key.startsWith(`${host}:`) || key.startsWith(`[${host}]:`)
}

function isLoopback(host: string): boolean {
  return host === 'localhost' || host === '127.0.0.1' || host === '::1'
}

class MemoryListening implements Listening {
  readonly bound: HostPort
  readonly onSocket: (socket: Socket) => void
  readonly #closed: () => void

  constructor(bound: HostPort, onSocket: (socket: Socket) => void, closed: () => void) {
    this.bound = bound
    this.onSocket = onSocket
    this.#closed = closed
  }

  release(): void {
    this.#closed()
  }

  async close(): Promise<void> {
    this.#closed()
  }
}

/**
 * The simulated network path from one host to another: its latency, how it splits data into chunks, and whether it is
 * cut. A connection has one link for each direction.
 */
interface Link {
  readonly from: string
  readonly to: string
  readonly timers: Timers
  latencyMs(): number
  chunkBytes(available: number): number
  readonly acceptsRange: AcceptsRange
  isCut(): boolean
}

/**
 * One direction of a simulated connection. Each byte is first queued at the sender, then in transit, and then received
 * but unread. The TCP window limits the sum of the bytes in transit and the unread bytes.
 */
class Pipe {
  readonly link: Link
  queuedBytes = 0
  readonly #source: MemorySocket
  readonly #sink: MemorySocket
  readonly #queued: QueuedWrite[] = []
  /** Bytes in transit, in order; null marks the end of the stream. */
  readonly #line: (Buffer | null)[] = []
  readonly #arrived: Buffer[] = []
  #unreadBytes = 0
  /** The number of chunks that would have arrived by now but are held back because the link is cut. */
  #stalled = 0
  #ending = false
  #endSent = false
  #endArrived = false
  #lost = false

  constructor(link: Link, source: MemorySocket, sink: MemorySocket) {
    this.link = link
    this.#source = source
    this.#sink = sink
  }

  /**
   * Queues chunks for sending, without copying them. As in a real system, the bytes are taken from the chunks only when
   * the TCP window has room, which may be after this call has returned.
   */
  write(chunks: readonly Chunk[], onTaken?: () => void): void {
    const write = new QueuedWrite(chunks, onTaken)
    if (write.bytes === 0) return
    this.#queued.push(write)
    this.queuedBytes += write.bytes
    this.#send()
  }

  /** Ends the stream once the queued bytes have been sent. */
  end(): void {
    this.#ending = true
    this.#send()
  }

  /**
   * Discards the bytes that have not been sent yet. The peer still receives the bytes in transit, followed by the end
   * of the stream.
   */
  abandon(): void {
    this.#queued.length = 0
    this.queuedBytes = 0
    this.end()
  }

  /**
   * Permanently stops one direction of a connection without telling the receiver, as when the sender loses power.
   * Queued bytes and later writes are dropped. Bytes already in transit still arrive, possibly after the sender has
   * restarted.
   */
  lose(): void {
    this.#queued.length = 0
    this.queuedBytes = 0
    this.#lost = true
  }

  heal(): void {
    const due = this.#stalled
    this.#stalled = 0
    for (let i = 0; i < due; i++) this.#schedule()
  }

  #send(): void {
    if (this.#lost) return
    const hadQueued = this.queuedBytes > 0
    while (this.#queued.length > 0 && this.#unreadBytes < WINDOW_BYTES) {
      const first = this.#queued[0]!
      // This queued write reads from a file, as sendfile(2) does. The sender has closed its socket and may have closed
      // the file too, so drop the write. Drop all later writes as well, since a byte stream cannot have a gap.
      if (first.hasRanges && this.#source.isClosed) {
        this.abandon()
        return
      }
      const part = this.#take(first)
      if (part === undefined) return
      if (first.bytes === 0) {
        this.#queued.shift()
        if (first.onTaken !== undefined) this.link.timers.soon(first.onTaken)
      }
      this.queuedBytes -= part.length
      this.#unreadBytes += part.length
      this.#line.push(part)
      this.#schedule()
    }
    if (hadQueued && this.queuedBytes === 0) this.#source.drained()
    if (this.#ending && !this.#endSent && this.queuedBytes === 0) {
      this.#endSent = true
      this.#source.close()
      this.#line.push(null)
      this.#schedule()
    }
  }

  /** Returns the next bytes of a write. If its file is unreadable, ends the connection, as a failed sendfile(2) does. */
  #take(write: QueuedWrite): Buffer | undefined {
    try {
      return write.take(WINDOW_BYTES - this.#unreadBytes)
    } catch (error) {
      if (!(error instanceof DiskError) || error.code !== 'EIO') throw error
      this.#source.destroy()
      return undefined
    }
  }

  /**
   * Schedules the arrival of one chunk at the receiver. Each arrival delivers the oldest chunk in transit, so that
   * varying delays never reorder the bytes.
   */
  #schedule(): void {
    const latencyMs = this.link.latencyMs()
    if (latencyMs > 0) this.link.timers.after(latencyMs, this.#arrive)
    else this.link.timers.soon(this.#arrive)
  }

  readonly #arrive = (): void => {
    if (this.link.isCut()) {
      this.#stalled++
      return
    }
    if (this.#sink.isLost) {
      this.#source.close(new NetworkError('ECONNRESET', `connection reset by ${this.link.to}`))
      return
    }
    const item = this.#line.shift()
    if (item === null) this.#endArrived = true
    else if (item !== undefined) this.#arrived.push(item)
    this.deliver()
  }

  /** Passes received bytes to the socket's reader until none are left or the reader pauses the socket. */
  readonly deliver = (): void => {
    while (this.#arrived.length > 0 && this.#sink.takesData) {
      const first = this.#arrived[0]!
      const wanted = Math.min(first.length, this.link.chunkBytes(first.length), this.#sink.roomBytes)
      const size = Math.max(1, wanted)
      if (size === first.length) this.#arrived.shift()
      else this.#arrived[0] = first.subarray(size)
      this.#unreadBytes -= size
      this.#sink.data(first.subarray(0, size))
    }
    this.#send()
    if (this.#endArrived && this.#arrived.length === 0 && this.#sink.takesData) this.#sink.end()
  }
}

class MemorySocket implements Socket {
  readonly local: HostPort
  readonly remote: HostPort
  readonly #timers: Timers
  readonly #gone: () => void
  #handlers: SocketHandlers | undefined
  #in: Pipe | undefined
  #out: Pipe | undefined
  /** The buffer that the socket's reader has provided to receive the next bytes, if any. */
  #space: Buffer | undefined
  #paused = false
  #wantsDrain = false
  #ending = false
  #closed = false
  #error: Error | undefined
  /** True after the machine lost power. */
  isLost = false

  constructor(local: HostPort, remote: HostPort, timers: Timers, gone: () => void) {
    this.local = local
    this.remote = remote
    this.#timers = timers
    this.#gone = gone
  }

  join(incoming: Pipe, outgoing: Pipe): void {
    this.#in = incoming
    this.#out = outgoing
  }

  /**
   * Whether the socket accepts incoming bytes now. A closed socket accepts and discards them, so that the peer's end of
   * stream can still arrive.
   */
  get takesData(): boolean {
    return this.#closed || (this.#handlers !== undefined && !this.#paused)
  }

  get isClosed(): boolean {
    return this.#closed
  }

  acceptsRange(bytes: number): boolean {
    return this.#out?.link.acceptsRange(bytes) ?? false
  }

  get queuedBytes(): number {
    return this.#out?.queuedBytes ?? 0
  }

  handle(handlers: SocketHandlers): void {
    assert(this.#handlers === undefined, 'the handlers of this socket are already set')
    this.#handlers = handlers
    if (this.#closed) this.#timers.soon(() => handlers.onClose(this.#error))
    else this.resume()
  }

  write(chunks: readonly Chunk[], onTaken?: () => void): boolean {
    if (this.#ending || this.#closed) return true
    this.#out?.write(chunks, onTaken)
    const keepsUp = this.queuedBytes < QUEUED_BYTES_MARK
    if (!keepsUp) this.#wantsDrain = true
    return keepsUp
  }

  pause(): void {
    this.#paused = true
  }

  resume(): void {
    this.#paused = false
    if (this.#in !== undefined) this.#timers.soon(this.#in.deliver)
  }

  end(): void {
    if (this.#ending || this.#closed) return
    this.#ending = true
    this.#out?.end()
  }

  destroy(): void {
    if (this.#closed) return
    this.close()
    this.#out?.abandon()
  }

  /** The maximum size in bytes of the next chunk that is delivered to this socket. */
  get roomBytes(): number {
    return this.#space?.length ?? Number.POSITIVE_INFINITY
  }

  data(chunk: Buffer): void {
    if (this.#closed || this.#handlers === undefined) return
    const space = this.#space
    if (space === undefined) {
      const copy = Buffer.from(chunk)
      this.#handlers.onData(copy)
      // The buffer is valid only during `onData`. Overwrite it now, so that tests catch code that keeps using it.
      copy.fill(STALE)
    } else {
      chunk.copy(space)
      this.#handlers.onData(space.subarray(0, chunk.length))
    }
    this.#space = this.#handlers.space?.()
  }

  drained(): void {
    if (!this.#wantsDrain) return
    this.#wantsDrain = false
    this.#timers.soon(() => {
      if (!this.#closed) this.#handlers?.onDrain()
    })
  }

  lose(): void {
    this.isLost = true
    this.close()
  }

  close(error?: Error): void {
    if (this.#closed) return
    this.#closed = true
    this.#error = error
    this.#gone()
    const handlers = this.#handlers
    if (handlers !== undefined) this.#timers.soon(() => handlers.onClose(error))
    if (this.#in !== undefined) this.#timers.soon(this.#in.deliver)
  }
}
