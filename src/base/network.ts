import { ExpectedError } from '../../protocol/expected-error.ts'
import type { Chunk } from './chunks.ts'

/** Opens and accepts TCP connections. Both the real network and the simulated network implement this interface. */
export interface Network {
  /**
   * Starts to listen on an address. With port 0 the operating system chooses the port, which the `bound` field of the
   * result reports. Rejects with a NetworkError such as EADDRINUSE or EADDRNOTAVAIL.
   */
  listen(address: HostPort, onSocket: (socket: Socket) => void, options?: ListenOptions): Promise<Listening>
  /** Opens a connection. Rejects with a NetworkError if the peer cannot be reached within `timeoutMs`. */
  connect(address: HostPort, options: ConnectOptions): Promise<Socket>
}

export interface ListenOptions {
  /** The maximum number of connections that the operating system queues until the listener accepts them. */
  backlog?: number
  /** Called if a connection could not be accepted (EMFILE and others); the listener continues. */
  onError?: (error: NetworkError) => void
  tls?: TlsServer | undefined
}

export interface ConnectOptions {
  timeoutMs: number
  /**
   * If this is set, the connection uses TLS. If the handshake fails, `connect` rejects with a NetworkError whose code
   * is ETLS.
   */
  tls?: TlsClient | undefined
}

export type TlsVersion = 'TLSv1.2' | 'TLSv1.3'

/**
 * The TLS settings of one side of a connection, with key and certificates in PEM. When a setting changes, the whole
 * object is replaced.
 */
export interface TlsContext {
  readonly key: string | undefined
  readonly chain: string | undefined
  /** The trusted CA certificates. If this is undefined, the public CAs that Node knows are trusted. */
  readonly trusted: readonly string[] | undefined
  readonly versions: readonly [oldest: TlsVersion, newest: TlsVersion]
  /** The OpenSSL names of the allowed cipher suites. If the list is empty, Node's defaults apply. */
  readonly ciphers: readonly string[]
  /** Whether certificates may have short keys, or signatures with SHA-1 or MD5. */
  readonly allowsWeakCertificates: boolean
}

/**
 * An additional check that runs after OpenSSL has accepted or refused a peer's certificate. The check returns a reason
 * to refuse the peer, or undefined if it finds no such reason. A peer that OpenSSL has refused stays refused, whatever
 * the check returns.
 *
 * @param readChain returns the peer's certificate, its issuers, and possibly other certificates that it sent, in DER
 * @param reason why OpenSSL refuses the certificate; undefined if OpenSSL accepts it
 */
export type PeerCheck = (readChain: () => readonly Buffer[], reason: string | undefined) => string | undefined

/** The TLS settings of a listener. Each new connection reads them again, so they can change at runtime. */
export interface TlsServer {
  context(): TlsContext
  readonly clientAuth: 'required' | 'requested' | 'none'
  /** Time limit of a handshake, counted from its first byte. */
  readonly timeoutMs: number
  readonly checkPeer?: PeerCheck
}

export interface TlsClient {
  context(): TlsContext
  readonly checksHostName: boolean
  readonly checkPeer?: PeerCheck
}

/**
 * The result of a TLS handshake on the server. On success it holds the client's verified certificate in DER, if the
 * client has sent one. On failure it holds the reason.
 */
export type Handshake = { readonly certificate: Buffer | undefined } | { readonly problem: string }

export interface HostPort {
  host: string
  port: number
}

export interface Listening {
  readonly bound: HostPort
  /** Stops accepting connections. Established connections stay open. */
  close(): Promise<void>
}

/**
 * An established connection. The owner of the socket calls `handle` once to set the event handlers. The socket reads no
 * data before that call.
 */
export interface Socket {
  readonly remote: HostPort
  readonly local: HostPort
  /**
   * The host that is advertised to this peer instead of `localhost`. It is set only if the peer cannot reach this
   * process at `localhost`, for example from another container.
   */
  readonly hostForPeer?: string | undefined
  handle(handlers: SocketHandlers): void
  /**
   * Registers a callback for the result of the TLS handshake. Only the sockets of a TLS listener have this method. The
   * handshake begins when `handle` is called, and `done` is called before the first `onData`.
   */
  onHandshake?(done: (outcome: Handshake) => void): void
  /**
   * Queues all chunks as one gathered write. `onTaken` is called when the operating system has accepted all of them,
   * which may happen during this call. It is never called if the write fails. The chunks must not change until
   * `onTaken` is called. Returns false if the peer reads slowly, in which case the caller should wait for `onDrain`
   * before the next write. Does nothing after `end` or once the socket is closed. If a chunk is a file range, the
   * caller releases it after `onTaken` or `onClose`.
   */
  write(chunks: readonly Chunk[], onTaken?: () => void): boolean
  /**
   * Returns whether it is cheaper to send this many bytes directly from a file than from a buffer. If the method is
   * missing or returns false, records are read into buffers.
   */
  acceptsRange?(bytes: number): boolean
  /** Queued bytes that the operating system has not taken yet. */
  readonly queuedBytes: number
  pause(): void
  resume(): void
  /** Sends queued bytes, then closes. */
  end(): void
  /** Closes at once. */
  destroy(): void
}

export interface SocketHandlers {
  /**
   * Receives incoming bytes. The chunk is valid only during the call, unless it lies in a buffer that the receiver has
   * supplied through the `space` method.
   */
  onData(chunk: Buffer): void
  /**
   * The socket may call this to ask for a buffer to read into, which saves a copy. Return undefined to let the socket
   * use its own buffer. The socket may write to a returned buffer until it calls `space` again or closes.
   */
  space?(): Buffer | undefined
  onDrain(): void
  /** Called exactly once, no matter which side closed the connection. `error` is set if the connection broke. */
  onClose(error?: Error): void
}

/** A failed network operation. `code` is the error code of the operating system, such as ECONNREFUSED or EADDRINUSE. */
export class NetworkError extends ExpectedError {
  readonly code: string
  /** The program that uses the port, if the code is EADDRINUSE and the program is known. */
  readonly holder: string | undefined
  constructor(code: string, message: string, cause?: unknown, holder?: string) {
    super(message, { cause })
    this.name = 'NetworkError'
    this.code = code
    this.holder = holder
  }
}
