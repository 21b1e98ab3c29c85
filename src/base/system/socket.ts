import net from 'node:net'
import type { Chunk } from '../chunks.ts'
import { type HostPort, NetworkError, type Socket, type SocketHandlers, UNKNOWN_HOST } from '../network.ts'
import { maybePoison } from '../poison.ts'
import { restOfWrite } from './socket-handle.ts'
import { SocketWriter } from './socket-writer.ts'
import { noteReceived, stepBytes, stepBytesAlways } from './steps.ts'

/**
 * The idle time after which TCP sends keep-alives. Those of opened connections keep a firewall from forgetting them;
 * those of accepted connections find clients that have vanished.
 */
export const KEEP_ALIVE_MS = { opened: 30_000, accepted: 120_000 } as const

/** Counts the sockets that have begun to read, to give each of them a unique number. */
let readers = 0
/**
 * The size of the read buffer that all sockets share. It is large enough to read a Java producer's five in-flight
 * requests of 16 KiB at once.
 */
const SCRATCH_BYTES = 96 * 1024
let scratch: Buffer | undefined

/**
 * Supplies the buffers for net.Socket's `onread` option, so that Node does not allocate 64 KiB for each read. The
 * receiver may offer its own buffer. Otherwise, one buffer is shared by all sockets, and the data is valid only during
 * the `onData` callback.
 */
export class ReadTarget {
  handlers: Pick<SocketHandlers, 'onData' | 'space'> | undefined
  paused = false

  readonly buffer = (): Buffer => {
    scratch ??= Buffer.allocUnsafeSlow(SCRATCH_BYTES)
    return this.handlers?.space?.() ?? scratch
  }

  readonly callback = (bytes: number, into: Uint8Array): boolean => {
    const chunk = (into as Buffer).subarray(0, bytes)
    this.handlers!.onData(chunk)
    if (into === scratch) maybePoison(chunk)
    // Returning false tells Node to stop reading. `socket.pause()` alone is not enough, because an earlier `resume()`
    // can take effect late and restart the reading.
    return !this.paused
  }
}

/** An established connection, with or without TLS. */
export class SystemSocket implements Socket {
  readonly remote: HostPort
  readonly local: HostPort
  readonly #socket: net.Socket
  readonly #writer: SocketWriter
  readonly #readTarget: ReadTarget | undefined
  #error: Error | undefined

  /**
   * Wraps a connected Node socket.
   *
   * @param readTarget the `onread` option of the socket
   * @param fd the descriptor of a plain TCP socket, which `SocketWriter` writes to directly
   */
  constructor(socket: net.Socket, readTarget?: ReadTarget, fd?: number) {
    this.#socket = socket
    // Node encrypts a whole TLS write before it sends the first byte. So split large TLS writes: the peer can then
    // decrypt one part while this side encrypts the next.
    this.#writer = new SocketWriter(socket, 'encrypted' in socket ? stepBytesAlways : stepBytes, fd)
    this.#readTarget = readTarget
    const { remote, local } = addressesOf(socket)
    this.remote = remote
    this.local = local
    // This listener keeps Node from throwing socket errors. A 'close' event follows each error, and the 'close' handler
    // reports the error.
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
    // When the peer has finished sending, the socket still sends its queued data before it closes.
    socket.on('end', () => this.end())
    socket.on('close', () => handlers.onClose(this.#error))
    socket.resume()
  }

  write(chunks: readonly Chunk[], onTaken?: () => void): boolean {
    return this.#writer.write(chunks, onTaken)
  }

  acceptsRange(bytes: number): boolean {
    return this.#writer.acceptsRange(bytes)
  }

  get restOfWrite(): number {
    return restOfWrite(this.#socket)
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

  destroy(how?: 'reset'): void {
    if (how === 'reset') tryToReset(this.#socket)
    this.#socket.destroy()
  }
}

export function tryToReset(socket: net.Socket): void {
  // libuv refuses the reset of a socket that is shutting down, and Node would then never close it.
  if (socket.destroyed || socket.writableEnded) return
  try {
    socket.resetAndDestroy()
  } catch {
    // Not every runtime can reset a connection.
  }
}

export const addressesOf = (socket: net.Socket): Pick<Socket, 'remote' | 'local'> => ({
  remote: { host: plainHost(socket.remoteAddress), port: socket.remotePort ?? 0 },
  local: { host: plainHost(socket.localAddress), port: socket.localPort ?? 0 },
})

/**
 * Converts an IPv4-mapped address such as ::ffff:1.2.3.4 to 1.2.3.4, which is the form that users and ACLs use. A
 * dual-stack listener reports its IPv4 peers in the mapped form.
 */
function plainHost(address: string | undefined): string {
  if (address === undefined) return UNKNOWN_HOST
  return address.startsWith('::ffff:') && net.isIPv4(address.slice(7)) ? address.slice(7) : address
}

export function networkError(error: Error, holder?: string): NetworkError {
  if (error instanceof NetworkError) return error
  const { code = 'EUNKNOWN', reason } = error as { code?: string; reason?: string }
  if (code.startsWith('ERR_SSL_')) return new NetworkError('ETLS', `TLS failed: ${reason ?? error.message}`, error)
  return new NetworkError(code, error.message, error, holder)
}
