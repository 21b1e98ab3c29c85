// Implements TLS with Node's `tls` module. This file is not loaded until a listener or connection needs TLS.

import { constants, createPrivateKey } from 'node:crypto'
import { writeSync } from 'node:fs'
import type { Server } from 'node:http'
import net from 'node:net'
import tls from 'node:tls'
import { isProxyHeader, PROXY_HEADER_PROBLEM } from '../../../protocol/proxy-header.ts'
import type { Chunk } from '../chunks.ts'
import {
  type Handshake,
  HandshakeTimeout,
  type HostPort,
  NetworkError,
  type Socket,
  type SocketHandlers,
  type TlsClient,
  type TlsContext,
  type TlsServer,
} from '../network.ts'
import type { Target } from './names.ts'
import { addressesOf, KEEP_ALIVE_MS, networkError, SystemSocket, tryToReset } from './socket.ts'
import { systemTimers } from './time.ts'

/** The first byte of a TLS record that contains handshake messages. */
const HANDSHAKE_RECORD = 0x16
const ALERT = { certificateUnknown: 46, internalError: 80 } as const
/**
 * The maximum number of TLS handshakes that start in one iteration of the event loop. Each handshake blocks the loop
 * for milliseconds, which delays the clients that are already connected.
 */
const HANDSHAKES_A_TURN = 2

/**
 * The `sigalgs` to use with an Ed448 private key. Some OpenSSL builds need Ed448 to be listed explicitly. An explicit
 * list replaces the defaults, so it also includes the common algorithms that peers may use.
 */
const SIGNATURES_WITH_ED448 = ['ed448', 'ed25519'].concat(
  [256, 384, 512].flatMap((bits) =>
    ['ECDSA+SHA', 'rsa_pss_rsae_sha', 'rsa_pss_pss_sha', 'RSA+SHA'].map((name) => name + bits),
  ),
)

/** BoringSSL, which Bun uses, has no DHE cipher suites, and refuses the option that enables them. */
const HAS_DHE = !(process.features as { openssl_is_boringssl?: boolean }).openssl_is_boringssl

const contexts = new WeakMap<TlsContext, tls.SecureContext>()

/**
 * Returns Node's secure context for the TLS settings. Throws a NetworkError with the code ETLS if OpenSSL refuses the
 * key or the cipher suites.
 */
export function secureContextOf(context: TlsContext): tls.SecureContext {
  const known = contexts.get(context)
  if (known !== undefined) return known
  const { key, chain, trusted, versions } = context
  const ciphers = cipherList(context)
  try {
    const isEd448 = key !== undefined && createPrivateKey(key).asymmetricKeyType === 'ed448'
    const made = tls.createSecureContext({
      ...(isEd448 && { sigalgs: SIGNATURES_WITH_ED448.join(':') }),
      ...(key !== undefined && { key, cert: chain }),
      // As in Java, a trusted certificate need not be a root.
      ...(trusted !== undefined && { ca: [...trusted], allowPartialTrustChain: true }),
      ...(ciphers !== '' && { ciphers }),
      minVersion: versions[0],
      maxVersion: versions[1],
      ...(HAS_DHE && { dhparam: 'auto' }),
      honorCipherOrder: true,
      // Sessions are not resumed, so that each connection must present a certificate that is still valid.
      secureOptions: constants.SSL_OP_NO_TICKET | constants.SSL_OP_NO_RENEGOTIATION,
      sessionIdContext: 'odradek',
    })
    contexts.set(context, made)
    return made
  } catch (cause) {
    throw new NetworkError('ETLS', reasonOf(cause as Error), cause)
  }
}

/**
 * Returns the cipher list for OpenSSL, with `@SECLEVEL=0` appended if weak certificates are allowed. OpenSSL accepts
 * that suffix only on a list that includes a TLS 1.2 cipher suite, so TLS 1.2 suites are added if the list has none.
 */
function cipherList({ ciphers, allowsWeakCertificates }: TlsContext): string {
  if (!allowsWeakCertificates) return ciphers.join(':')
  const suites = ciphers.length === 0 ? [tls.DEFAULT_CIPHERS] : ciphers
  const hasOnlyTls13 = ciphers.length > 0 && ciphers.every((name) => name.startsWith('TLS_'))
  return [...suites, ...(hasOnlyTls13 ? ['HIGH'] : []), '@SECLEVEL=0'].join(':')
}

/**
 * Resolves when the handshake is complete. With TLS 1.3 the server may still refuse this client's certificate
 * afterwards.
 */
export function connectTls(target: Target, timeoutMs: number, client: TlsClient): Promise<Socket> {
  const { host, port } = target
  return new Promise((resolve, reject) => {
    const socket = tls.connect({
      ...target,
      secureContext: secureContextOf(client.context()),
      rejectUnauthorized: true,
      ...(net.isIP(host) === 0 && { servername: host }),
      ...(!client.checksHostName && { checkServerIdentity: () => undefined }),
    })
    socket.setNoDelay(true).setKeepAlive(true, KEEP_ALIVE_MS.opened)
    let isConnected = false
    const timer = systemTimers.after(timeoutMs, () => {
      const Timeout = isConnected ? HandshakeTimeout : NetworkError
      socket.destroy(new Timeout('ETIMEDOUT', `no connection to ${host}:${port} within ${Math.round(timeoutMs)} ms`))
    })
    let refusal: NetworkError | undefined
    const failed = (error: Error) => {
      timer.cancel()
      reject(
        refusal ?? (isConnected && !(error instanceof NetworkError) ? refusedByClient(error) : networkError(error)),
      )
    }
    socket.once('connect', () => {
      isConnected = true
    })
    socket.on('error', failed)
    // Check the peer's certificate before Node's own handler of the 'secure' event runs. If Node's handler refuses the
    // certificate, it closes the connection, and the peer's certificates can then no longer be read.
    socket.prependOnceListener('secure', () => {
      const problem = client.checkPeer?.(() => peerChain(socket), verificationProblem(socket))
      if (problem !== undefined) refusal = new NetworkError('ETLS', `its certificate is refused: ${problem}`)
    })
    socket.once('secureConnect', () => {
      if (refusal !== undefined) return void socket.destroy(refusal)
      timer.cancel()
      socket.removeListener('error', failed).pause()
      resolve(new SystemSocket(socket))
    })
  })
}

function refusedByClient(error: NodeJS.ErrnoException): NetworkError {
  const isPlain = error.code === 'ECONNRESET' || error.code === 'ERR_SSL_WRONG_VERSION_NUMBER'
  if (isPlain) return new NetworkError('ETLS', 'no answer to the TLS handshake; does this listener use TLS?', error)
  if (error.code?.startsWith('ERR_SSL_')) return networkError(error)
  return new NetworkError('ETLS', `its certificate is refused: ${error.message}`, error)
}

const reasonOf = (error: Error): string => (error as { reason?: string }).reason ?? error.message

/** Node.js sends no alert when it refuses a certificate, so a timeout and distrust look the same. */
const CLOSED_BY_CLIENT =
  'the client left without a reason; its own log tells whether it timed out or refused the certificate'

/** The TLS handshakes that are waiting to start in a later iteration of the event loop. */
const waiting: (() => void)[] = []

function inTurn(begin: () => void): void {
  const run = () => {
    const turn = waiting.splice(0, HANDSHAKES_A_TURN)
    if (waiting.length > 0) systemTimers.soon(run)
    for (const next of turn) next()
  }
  if (waiting.push(begin) === 1) systemTimers.soon(run)
}

/**
 * Performs the server side of one TLS handshake. TLS is set up only when the client sends its first byte. A silent
 * connection therefore costs no TLS memory, and is not reported as a failed handshake.
 */
class ServerHandshake {
  readonly #raw: net.Socket
  readonly #server: TlsServer
  readonly #fd: number | undefined
  #secure: tls.TLSSocket | undefined
  #done: ((outcome: Handshake, socket?: tls.TLSSocket) => void) | undefined

  /**
   * Prepares the TLS handshake of an accepted socket. `fd` is the socket's descriptor, which is used to send the TLS
   * alerts that Node cannot send.
   */
  constructor(raw: net.Socket, server: TlsServer, fd?: number) {
    this.#raw = raw
    this.#server = server
    this.#fd = fd
    // Errors need no handling here, because a 'close' event follows each of them.
    raw.on('error', () => {})
  }

  /** Starts the handshake. Calls `done` at most once, and passes the TLS socket only if the handshake has succeeded. */
  start(done: (outcome: Handshake, socket?: tls.TLSSocket) => void): void {
    const raw = this.#raw
    this.#done = done
    raw.once('data', (first: Buffer) => {
      if (isProxyHeader(first)) return this.#fail(PROXY_HEADER_PROBLEM, ALERT.internalError)
      if (first[0] !== HANDSHAKE_RECORD) return this.#fail('the client does not use TLS', ALERT.internalError)
      raw.pause().unshift(first)
      const { timeoutMs } = this.#server
      const timer = systemTimers.after(timeoutMs, () => this.#fail(`it was not complete after ${timeoutMs} ms`))
      raw.once('close', () => {
        timer.cancel()
        this.#fail(CLOSED_BY_CLIENT)
      })
      inTurn(() => this.#begin(() => timer.cancel()))
    })
    raw.resume()
  }

  get hasEnded(): boolean {
    return this.#secure?.writableEnded ?? false
  }

  /** Closes the connection without reporting a failure. */
  cancel(): void {
    this.#done = undefined
    ;(this.#secure ?? this.#raw).destroy()
  }

  #begin(onSecure: () => void): void {
    if (this.#raw.destroyed) return
    const { clientAuth, context } = this.#server
    const socket = new tls.TLSSocket(this.#raw, {
      isServer: true,
      secureContext: secureContextOf(context()),
      requestCert: clientAuth !== 'none',
      // This option makes OpenSSL refuse a client without a certificate. An invalid certificate is refused later, when
      // the handshake is verified.
      rejectUnauthorized: clientAuth === 'required',
    })
    this.#secure = socket
    socket.on('error', (error) => this.#fail('syscall' in error ? CLOSED_BY_CLIENT : reasonOf(error)))
    socket.once('secure', () => {
      onSecure()
      this.#verify(socket)
    })
  }

  #verify(socket: tls.TLSSocket): void {
    const { clientAuth, checkPeer } = this.#server
    const reason = verificationProblem(socket)
    // Call `peerChain` first. In some Node versions, the socket's certificate chain loses its issuers once
    // `sentByClient` has called getPeerX509Certificate.
    const readChain = () => [...peerChain(socket), ...(reason === undefined ? sentByClient(socket) : [])]
    const problem = clientAuth === 'none' ? reason : (checkPeer?.(readChain, reason) ?? reason)
    const certificate = socket.getPeerX509Certificate()
    if (certificate !== undefined || clientAuth === 'required') {
      if (problem !== undefined) {
        const subject = certificate?.subject?.split('\n').reverse().join()
        this.#fail(`the certificate of ${subject} is refused: ${problem}`, ALERT.certificateUnknown)
        return
      }
    }
    const done = this.#done
    this.#done = undefined
    done?.({ certificate: certificate?.raw }, socket)
  }

  #fail(problem: string, alert?: number): void {
    const done = this.#done
    if (done === undefined) return
    if (alert !== undefined) this.#alert(alert)
    this.cancel()
    done({ problem, isAbandoned: problem === CLOSED_BY_CLIENT })
  }

  /** Sends a TLS alert. Without it, a Java client would retry until its timeout instead of failing at once. */
  #alert(description: number): void {
    if (this.#fd === undefined || this.#raw.destroyed) return
    try {
      writeSync(this.#fd, Buffer.of(0x15, 3, 3, 0, 2, 2, description))
    } catch {
      // The error is ignored: the alert cannot be sent if the client has already closed the connection.
    }
  }
}

/**
 * Returns why OpenSSL rejects the peer's certificate, or undefined if the certificate is valid. This function has to
 * use Node's private `ssl.verifyError`, because on the server side the public `authorized` flag is set only by
 * tls.Server, which the broker does not use (ADR 15). If the runtime lacks `ssl.verifyError`, every certificate is
 * rejected.
 */
function verificationProblem(socket: tls.TLSSocket): string | undefined {
  const { ssl } = socket as { ssl?: { verifyError?(): Error | null } }
  return ssl?.verifyError === undefined ? 'this runtime cannot verify it' : ssl.verifyError()?.message
}

/**
 * Returns the peer's certificate chain, starting with its own certificate. The issuers come from the handshake or the
 * trust store, so the chain may be incomplete.
 */
function peerChain(socket: tls.TLSSocket): Buffer[] {
  const links = new Set<tls.DetailedPeerCertificate>()
  // The loop stops at a certificate that it has already seen, because a root certificate is its own issuer.
  for (let link = socket.getPeerCertificate(true); link?.raw && !links.has(link); link = link.issuerCertificate)
    links.add(link)
  return [...links].map(({ raw }) => raw)
}

/** Returns all certificates that a client has sent, even if they are not in chain order. */
function sentByClient(socket: tls.TLSSocket): Buffer[] {
  const sent: Buffer[] = []
  for (let link = socket.getPeerX509Certificate(); link !== undefined; link = link.issuerCertificate)
    sent.push(link.raw)
  return sent
}

/**
 * A connection that a TLS listener has accepted. The handshake starts only when the `handle` method is called, which
 * happens after the connection limits have been checked.
 */
export class AcceptedTlsSocket implements Socket {
  readonly remote: HostPort
  readonly local: HostPort
  readonly #raw: net.Socket
  readonly #handshake: ServerHandshake
  #secure: SystemSocket | undefined
  #onHandshake: ((outcome: Handshake) => void) | undefined

  constructor(raw: net.Socket, server: TlsServer, fd: number | undefined) {
    const { remote, local } = addressesOf(raw)
    this.remote = remote
    this.local = local
    this.#raw = raw
    this.#handshake = new ServerHandshake(raw, server, fd)
  }

  onHandshake(done: (outcome: Handshake) => void): void {
    this.#onHandshake = done
  }

  handle(handlers: SocketHandlers): void {
    const closed = () => handlers.onClose()
    if (this.#raw.closed) {
      systemTimers.soon(closed)
      return
    }
    this.#raw.once('close', closed)
    this.#handshake.start((outcome, socket) => {
      if (socket !== undefined) {
        this.#raw.removeListener('close', closed)
        this.#secure = new SystemSocket(socket)
        this.#secure.handle(handlers)
      }
      this.#onHandshake?.(outcome)
    })
  }

  /** Writes to the TLS socket. If the handshake is not complete yet, the chunks are dropped. */
  write(chunks: readonly Chunk[], onTaken?: () => void): boolean {
    return this.#secure?.write(chunks, onTaken) ?? true
  }

  get restOfWrite(): number | undefined {
    return this.#secure?.restOfWrite
  }

  get queuedBytes(): number {
    return this.#secure?.queuedBytes ?? 0
  }

  pause(): void {
    this.#secure?.pause()
  }

  resume(): void {
    this.#secure?.resume()
  }

  end(): void {
    if (this.#secure === undefined) this.destroy()
    else this.#secure.end()
  }

  destroy(how?: 'reset'): void {
    if (how === 'reset' && !this.#handshake.hasEnded) tryToReset(this.#raw)
    this.#handshake.cancel()
  }
}

/**
 * Makes an HTTP server serve HTTPS, with the same handshake code as the Kafka listeners. Returns a function that closes
 * the connections whose handshake is not complete.
 */
export function serveHttps(http: Server, server: TlsServer, onProblem: (from: HostPort, problem: string) => void) {
  const serve = http.listeners('connection')
  const pending = new Set<ServerHandshake>()
  http.removeAllListeners('connection').on('connection', (raw) => {
    const { remote } = addressesOf(raw)
    const handshake = new ServerHandshake(raw, server)
    // This timer closes a connection whose client never starts the handshake. The HTTP server's own timeouts begin only
    // after the handshake.
    const silence = systemTimers.after(2 * server.timeoutMs, () => handshake.cancel())
    const forget = () => {
      silence.cancel()
      pending.delete(handshake)
    }
    pending.add(handshake)
    raw.once('close', forget)
    handshake.start((outcome, socket) => {
      forget()
      if ('problem' in outcome) onProblem(remote, outcome.problem)
      else for (const listener of serve) listener.call(http, socket!)
    })
  })
  return (): void => {
    for (const handshake of pending) handshake.cancel()
  }
}
