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
  /** Returns whether another node may connect here. The listener may then use the descriptors reserved for nodes. */
  mayUseReserve?: () => boolean
}

export interface ConnectOptions {
  timeoutMs: number
  /**
   * If this is set, the connection uses TLS. If the handshake fails, `connect` rejects with a NetworkError whose code
   * is ETLS.
   */
  tls?: TlsClient | undefined
  /**
   * If this is set, the last address of a host name does not serve in place of a slow or failed look-up. The look-up may
   * then take this long, besides `timeoutMs`.
   */
  currentAddressMs?: number | undefined
  onLookup?: LookupListener | undefined
}

/** Learns of a look-up while it is slow, and when it has ended. `problem` is undefined after a quick answer. */
export type LookupListener = (host: string, problem: string | undefined) => void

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
 * An extra check of a peer's certificate, which runs after OpenSSL's verification and cannot overrule a refusal by
 * OpenSSL. Returns a reason to refuse the peer, or undefined.
 * @param readChain returns the peer's certificate, its issuers, and possibly other certificates that the peer sent, all
 *   in DER
 * @param reason why OpenSSL refused the certificate; undefined if the certificate was accepted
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
 * client has sent one. On failure it holds the reason. `isAbandoned` means that the client has left without an alert,
 * which says nothing about its settings.
 */
export type Handshake =
  { readonly certificate: Buffer | undefined } | { readonly problem: string; readonly isAbandoned?: boolean }

export interface HostPort {
  host: string
  port: number
}

/** The host of a peer that has reset its connection before it was accepted, as the health check of a proxy does. */
export const UNKNOWN_HOST = 'unknown'

export interface Listening {
  readonly bound: HostPort
  /** Frees the port as `close` does, but keeps the process alive until `close`. */
  release(): void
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
   * The host that is advertised to this peer instead of `localhost`. This field is set if the peer may not reach
   * this process at `localhost`, for example because the peer is in another container.
   */
  readonly hostForPeer?: string | undefined
  /** True if clients have used up their file descriptors, and this socket has one of those reserved for nodes. */
  readonly usesReserve?: boolean | undefined
  handle(handlers: SocketHandlers): void
  /**
   * Registers a callback for the result of the TLS handshake. Only the sockets of a TLS listener have this method. The
   * handshake begins when `handle` is called, and `done` is called before the first `onData`.
   */
  onHandshake?(done: (outcome: Handshake) => void): void
  /**
   * Queues the chunks as one gathered write. Does nothing on an ended or closed socket.
   * @param chunks must stay unchanged until `onTaken`. The caller releases any file ranges after `onTaken` or
   *   `onClose`.
   * @param onTaken called, possibly synchronously, when the operating system has accepted all chunks. It is not called
   *   if the write fails.
   * @returns false on backpressure: wait for `onDrain` before writing more
   */
  write(chunks: readonly Chunk[], onTaken?: () => void): boolean
  /**
   * Returns whether it is cheaper to send this many bytes directly from a file than from a buffer. If the method is
   * missing or returns false, records are read into buffers.
   */
  acceptsRange?(bytes: number): boolean
  /** Queued bytes that the operating system has not taken yet. */
  readonly queuedBytes: number
  /** Falls during a long write, which `queuedBytes` may count whole until its end. */
  readonly restOfWrite?: number | undefined
  pause(): void
  resume(): void
  /** Sends queued bytes, then closes. */
  end(): void
  /** Closes at once. Only a reset also drops what the operating system has yet to send. */
  destroy(how?: 'reset'): void
}

export interface SocketHandlers {
  /**
   * Receives incoming bytes. The socket may reuse the chunk's memory after the call, so the handler must copy any bytes
   * that it keeps. No copy is needed if the chunk lies in a buffer that the handler supplied through `space`.
   */
  onData(chunk: Buffer): void
  /**
   * The socket may call this method to ask for a buffer to read into, which saves a copy. If the method returns
   * undefined, the socket uses its own buffer. The socket may write to a returned buffer until the socket closes or
   * calls `space` again.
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

/** The peer has accepted the connection, but has not completed the TLS handshake in time. */
export class HandshakeTimeout extends NetworkError {}
