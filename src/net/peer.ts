import { ApiVersionsRequest, type ApiVersionsResponse } from '../../protocol/api/18-api-versions.ts'
import { API_KEY, type Api, type ApiKey, type ApiOf, apiByKey } from '../../protocol/api/index.ts'
import { DecodeError, ErrorCode, errorName } from '../../protocol/errors.ts'
import { RequestHeader, ResponseHeader, requestHeaderVersion, responseHeaderVersion } from '../../protocol/header.ts'
import { nextInt32 } from '../../protocol/records/integers.ts'
import { Reader } from '../../protocol/wire/reader.ts'
import { Writer } from '../../protocol/wire/writer.ts'
import { LookupError } from '../base/name-resolver.ts'
import { type HostPort, type LookupListener, NetworkError, type Socket, type TlsClient } from '../base/network.ts'
import type { System } from '../base/ports.ts'
import { NODE_SOFTWARE_NAME } from '../base/request.ts'
import { release, type SlabPool } from '../base/slabs.ts'
import type { Timer } from '../base/time.ts'
import { FrameError, FrameReader } from './frames.ts'
import { formatHostPort } from './listener.ts'
import { Outbox } from './outbox.ts'
import { authenticate, type SaslClientAuthenticator } from './sasl-client-authenticator.ts'

/** The maximum number of requests in flight on one connection. Further requests are queued until responses arrive. */
const MAX_IN_FLIGHT = 256
/** While the connection has more unsent bytes than this, further requests wait. */
const MAX_BYTES_UNSENT = 4 * 1024 * 1024
/** The maximum number of requests that are queued for sending. Further requests fail with EOVERLOAD. */
const MAX_WAITING = 10_000
const MAX_RESPONSE_BYTES = 512 * 1024 * 1024
/** The first two bytes of the alert with which a TLS listener answers a client that does not use TLS. */
const TLS_ALERT_START = 0x1503
const TLS_ALERT_BYTES = 7
/** The fraction of the SASL session lifetime after which this client authenticates again (KIP-368). */
const REAUTHENTICATE_AFTER = 0.85

export interface PeerTraffic {
  requests: number
  responses: number
  bytesOut: number
  bytesIn: number
}

/** Judges whether a connection has reached the right node. An error that it returns closes the connection. */
export interface PeerCheck {
  /** The ids for ApiVersions (KIP-1242). */
  readonly expected: { readonly clusterId: string; readonly nodeId: number }
  readonly tellsPort: boolean
  greeted(response: ApiVersionsResponse, version: number, localPort: number): PeerError | undefined
  /** Gets each response that `send` returns. */
  answered(response: unknown): PeerError | undefined
}

export interface PeerOptions {
  system: Pick<System, 'network' | 'timers' | 'clock' | 'firstCorrelationId'>
  address: HostPort
  clientId: string
  /**
   * The client software name and version to send in ApiVersions (KIP-511). The default tells the broker that this
   * client is another node of the cluster. The broker then offers all API versions, even if it imitates an older Kafka
   * release for ordinary clients (`odradek.as.version`).
   */
  software?: { name: string; version: string }
  check?: PeerCheck | undefined
  /** Credentials for a listener with SASL. */
  login?: SaslClientAuthenticator | undefined
  tls?: TlsClient | undefined
  /** Called when TLS or authentication has failed; the connection fails as well. */
  onRefused?(reason: string, code: 'ETLS' | 'EAUTH'): void
  onLookup?: LookupListener
  /**
   * A pool of buffers for large responses. If a pool is given, the bytes in a response are valid only until the next
   * `send`, unless the caller retains them with `hold` (base/slabs.ts).
   */
  slabs?: SlabPool
  /** Counters to which the connection adds its traffic. */
  traffic?: PeerTraffic | undefined
  connectTimeoutMs?: number
  /** The maximum time between a call to `send` and the arrival of the response. */
  requestTimeoutMs?: number
  /**
   * If true, a request's time limit begins again whenever bytes arrive, and after the throttle that a response announces.
   * A slow link or a quota then fails no request that only waits for its turn, or whose response is long.
   */
  isPatient?: boolean
}

/**
 * The error for a failed connection or request. `code` is an error code of the operating system, or one of these:
 * - ECLOSED: the connection was closed.
 * - ETIMEDOUT: no response arrived in time.
 * - EVERSION: the two sides have no API version in common.
 * - EPROTOCOL: a response was invalid.
 * - EOVERLOAD: too many requests are waiting to be sent.
 * - ETLS: the TLS connection failed.
 * - EAUTH: this client or the server could not be authenticated.
 * - EPROXYREFUSED: the proxy in front of another node has refused the connection; that node may be running.
 * - EWRONGNODE, EWRONGCLUSTER: the address has not led to the expected node.
 */
export class PeerError extends NetworkError {
  override name = 'PeerError'
}

export interface SendOptions {
  /** The API version to send. The default is the newest version that both sides support. */
  version?: number
  /** Time limit for this request. The default is the peer's `requestTimeoutMs`. */
  timeoutMs?: number
}

/** A request that is waiting for its response. */
interface Pending {
  readonly correlationId: number
  readonly timer: Pick<Timer, 'cancel'>
  resolve(frame: Buffer): void
  fail(error: PeerError): void
}

/**
 * The client side of one connection, which can have many requests in flight. Once the connection is closed, this object
 * cannot be used again.
 */
export class Peer {
  readonly address: HostPort
  /** The range of versions that the peer supports for each API key. */
  readonly versions: ReadonlyMap<number, readonly [oldest: number, newest: number]> = new Map()
  readonly #options: PeerOptions
  readonly #socket: Socket
  readonly #outbox: Outbox
  readonly #frames: FrameReader
  /** The pooled buffers that hold responses already returned by `send`. The next `send` releases these buffers. */
  readonly #returned: Buffer[] = []
  readonly #pending: Pending[] = []
  readonly #waiting: { send: () => void; reject: (error: unknown) => void }[] = []
  readonly #closeHooks: (() => void)[] = []
  #nextCorrelationId: number
  #answeredMs = 0
  /** The broker reads no request until then (KIP-219). */
  #throttledUntilMs = 0
  #heardMs = 0
  #flushScheduled = false
  #closed: PeerError | undefined
  /** Whether a SASL exchange is in progress. Other requests are held back until it ends. */
  #authenticating = false
  #authenticationTimer: Timer | undefined

  /**
   * Connects, requests the peer's API versions, and authenticates.
   * @throws PeerError if one of these steps fails. The error message is meant for the user.
   */
  static async connect(options: PeerOptions): Promise<Peer> {
    const { system, address, tls, onLookup, connectTimeoutMs = 10_000 } = options
    let socket: Socket
    try {
      socket = await system.network.connect(address, { timeoutMs: connectTimeoutMs, tls, onLookup })
    } catch (error) {
      throw reported(options, error instanceof NetworkError ? unreachable(address, error) : error)
    }
    const peer = new Peer(options, socket)
    try {
      await peer.#negotiate()
      if (options.login !== undefined) await peer.#authenticate(options.login)
    } catch (error) {
      peer.close()
      throw reported(options, error)
    }
    return peer
  }

  private constructor(options: PeerOptions, socket: Socket) {
    this.#options = options
    this.address = options.address
    this.#socket = socket
    this.#nextCorrelationId = options.system.firstCorrelationId ?? 0
    this.#frames = new FrameReader(MAX_RESPONSE_BYTES, options.slabs)
    this.#outbox = new Outbox(socket)
    socket.handle({
      onData: (chunk) => this.#receive(chunk),
      space: () => this.#frames.space(),
      onDrain: () => this.#sendWaiting(),
      onClose: (error) => {
        const where = formatHostPort(this.address)
        this.#fail(
          error === undefined
            ? new PeerError('ECLOSED', `${where} closed the connection`)
            : new PeerError(
                isOfTls(error) ? 'ETLS' : 'ECLOSED',
                `the connection to ${where} failed: ${error.message}`,
                error,
              ),
        )
      },
    })
  }

  get closed(): boolean {
    return this.#closed !== undefined
  }

  /** The number of requests that are still waiting for a response. */
  get inFlight(): number {
    return this.#pending.length
  }

  /** The time since the last response; 0 while a request is in flight. */
  get idleMs(): number {
    return this.inFlight > 0 ? 0 : this.#options.system.clock.monotonicMs() - this.#answeredMs
  }

  /**
   * Resolves when the peer has answered ApiVersions, which changes nothing there.
   * @param onLate called if that takes more than `lateMs`
   */
  async ping(timeoutMs: number, lateMs: number, onLate: () => void): Promise<void> {
    const late = this.#options.system.timers.after(lateMs, onLate)
    await this.#greet(this.versionFor(API_KEY.API_VERSIONS), timeoutMs).finally(() => late.cancel())
  }

  /**
   * Returns the newest version of an API that both sides support. If there is no such version, throws a PeerError with
   * the code EVERSION.
   */
  versionFor(key: ApiKey): number {
    const api: Api = apiByKey(key)
    const { oldest, newest } = api.request
    const theirs = this.versions.get(key)
    const version = Math.min(newest, theirs?.[1] ?? -1)
    if (theirs !== undefined && version >= Math.max(oldest, theirs[0])) return version
    const served = theirs === undefined ? 'does not support it' : `supports versions ${theirs[0]} to ${theirs[1]}`
    const reason = `${api.name}: ${formatHostPort(this.address)} ${served}; this program supports ${oldest} to ${newest}`
    throw new PeerError('EVERSION', reason)
  }

  /**
   * Sends a request and returns the decoded response. Throws a PeerError if the connection fails, the request times
   * out, or the peer supports no suitable version of the API.
   */
  async send<Key extends ApiKey>(
    key: Key,
    body: ApiOf<Key>['request']['Input'],
    options: SendOptions = {},
  ): Promise<ApiOf<Key>['response']['T']> {
    const version = options.version ?? this.versionFor(key)
    while (this.#returned.length > 0) release(this.#returned.pop()!)
    const frame = await this.#exchange(apiByKey(key), version, body, options.timeoutMs)
    if (this.#options.slabs !== undefined) this.#returned.push(frame)
    const response = this.#decode(apiByKey(key), version, frame)
    const { throttleTimeMs = 0 } = response as { throttleTimeMs?: number }
    if (throttleTimeMs > 0) this.#throttledUntilMs = this.#answeredMs + throttleTimeMs
    const doubt = this.#options.check?.answered(response)
    if (doubt !== undefined) this.#abort(doubt)
    return response
  }

  /**
   * Sends a request that has no response, such as Produce with acks=0. Resolves when the request is queued for writing
   * to the socket.
   */
  async sendOneWay<Key extends ApiKey>(
    key: Key,
    body: ApiOf<Key>['request']['Input'],
    options: Pick<SendOptions, 'version'> = {},
  ): Promise<void> {
    const version = options.version ?? this.versionFor(key)
    await new Promise<void>((resolve, reject) => {
      this.#whenRoom(() => {
        this.#write(apiByKey(key), version, body)
        resolve()
      }, reject)
    })
  }

  onClose(hook: () => void): void {
    if (this.#closed !== undefined) hook()
    else this.#closeHooks.push(hook)
  }

  /** Closes the connection immediately. Requests that have no response yet are rejected. */
  close(): void {
    this.#abort(new PeerError('ECLOSED', `the connection to ${formatHostPort(this.address)} was closed by this client`))
  }

  #abort(error: PeerError): void {
    this.#socket.destroy()
    this.#fail(error)
  }

  /**
   * Finds out which API versions the server supports (KIP-35). If the ApiVersions request is itself too new, the
   * server's v0 error response says which version to use, and the request is sent again.
   */
  async #negotiate(): Promise<void> {
    let response = await this.#greet(ApiVersionsRequest.newest)
    if (response.errorCode === ErrorCode.UNSUPPORTED_VERSION) {
      const theirs = response.apiKeys.find(({ apiKey }) => apiKey === ApiVersionsRequest.key)?.maxVersion ?? 0
      response = await this.#greet(Math.min(theirs, ApiVersionsRequest.newest))
    }
    if (response.errorCode !== ErrorCode.NONE) {
      const text = `${formatHostPort(this.address)} responded to ApiVersions with ${errorName(response.errorCode)}`
      throw new PeerError('EPROTOCOL', text)
    }
    const versions = this.versions as Map<number, readonly [number, number]>
    for (const { apiKey, minVersion, maxVersion } of response.apiKeys) versions.set(apiKey, [minVersion, maxVersion])
  }

  async #greet(version: number, timeoutMs?: number): Promise<ApiVersionsResponse> {
    const { check, software = { name: NODE_SOFTWARE_NAME, version: '0' } } = this.#options
    const { name: clientSoftwareName, version: clientSoftwareVersion } = software
    const api = apiByKey(ApiVersionsRequest.key) as Api
    const clientPort = this.#socket.local.port
    const ofNode = check && { ...check.expected, clientPort: check.tellsPort ? clientPort : -1 }
    const body = version >= 3 ? { clientSoftwareName, clientSoftwareVersion, ...ofNode } : {}
    const frame = await this.#exchange(api, version, body, timeoutMs)
    const unsupported = frame.length >= 6 && frame.readInt16BE(4) === ErrorCode.UNSUPPORTED_VERSION
    const response = this.#decode(api, unsupported ? 0 : version, frame) as ApiVersionsResponse
    const wrong = check?.greeted(response, version, clientPort)
    if (wrong !== undefined) throw wrong
    return response
  }

  /** Authenticates, and schedules a re-authentication before the session expires. Other requests wait meanwhile. */
  async #authenticate(login: SaslClientAuthenticator): Promise<void> {
    this.#authenticating = true
    const send = async (key: ApiKey, body: unknown): Promise<never> => {
      const version = this.versionFor(key)
      const frame = await this.#exchange(apiByKey(key), version, body, undefined, 'ahead')
      return this.#decode(apiByKey(key), version, frame)
    }
    let lifetimeMs: number
    try {
      lifetimeMs = await authenticate(send, login)
    } catch (error) {
      if (error instanceof PeerError) throw error
      const where = formatHostPort(this.address)
      const reason = `cannot authenticate to ${where}: ${(error as Error).message}`
      this.#options.onRefused?.(reason, 'EAUTH')
      throw new PeerError('EAUTH', reason, error as Error)
    }
    this.#authenticating = false
    if (lifetimeMs > 0)
      this.#authenticationTimer = this.#options.system.timers.after(
        lifetimeMs * REAUTHENTICATE_AFTER,
        () => void this.#reauthenticate(login),
      )
    this.#sendWaiting()
  }

  async #reauthenticate(login: SaslClientAuthenticator): Promise<void> {
    try {
      await this.#authenticate(login)
    } catch (error) {
      this.#abort(error instanceof PeerError ? error : new PeerError('EAUTH', (error as Error).message, error as Error))
    }
  }

  #exchange(api: Api, version: number, body: unknown, timeoutMs: number | undefined, place?: 'ahead'): Promise<Buffer> {
    const { requestTimeoutMs = 30_000 } = this.#options
    const limitMs = timeoutMs ?? requestTimeoutMs
    return new Promise((resolve, reject) => {
      let expired = false
      const timer = this.#timeLimit(limitMs, () => {
        expired = true
        const where = formatHostPort(this.address)
        reject(new PeerError('ETIMEDOUT', `${where} did not answer ${api.name} within ${Math.round(limitMs)} ms`))
      })
      const fail = (error: unknown) => {
        timer.cancel()
        reject(error)
      }
      const send = () => {
        if (expired) return
        const correlationId = this.#write(api, version, body)
        // The request stays in the list of pending requests even after a timeout. Otherwise its late response would be
        // mistaken for the response to the next request.
        this.#pending.push({ correlationId, timer, resolve, fail })
      }
      try {
        if (place === 'ahead' && this.#closed === undefined) send()
        else this.#whenRoom(send, fail)
      } catch (error) {
        fail(error)
      }
    })
  }

  #timeLimit(limitMs: number, expire: () => void): Pick<Timer, 'cancel'> {
    const { timers, clock } = this.#options.system
    if (!this.#options.isPatient) return timers.after(limitMs, expire)
    let sinceMs = clock.monotonicMs()
    const check = (): void => {
      const turnMs = Math.max(this.#heardMs, this.#throttledUntilMs)
      if (turnMs <= sinceMs) expire()
      else timer = timers.after(Math.max(0, turnMs + limitMs - clock.monotonicMs()), check)
      sinceMs = turnMs
    }
    let timer = timers.after(limitMs, check)
    return { cancel: () => timer.cancel() }
  }

  /**
   * Calls `send` now, or queues it until the connection is below its limits for requests in flight and unsent bytes.
   * Queued requests are sent in order.
   */
  #whenRoom(send: () => void, reject: (error: unknown) => void): void {
    if (this.#closed !== undefined) {
      reject(this.#closed)
    } else if (this.#waiting.length === 0 && this.#hasRoom()) {
      send()
    } else if (this.#waiting.length >= MAX_WAITING) {
      const where = formatHostPort(this.address)
      reject(new PeerError('EOVERLOAD', `${MAX_WAITING} requests to ${where} are waiting already`))
    } else {
      this.#waiting.push({ send, reject })
    }
  }

  #hasRoom(): boolean {
    return !this.#authenticating && this.#pending.length < MAX_IN_FLIGHT && this.#outbox.bytes < MAX_BYTES_UNSENT
  }

  #sendWaiting(): void {
    while (this.#waiting.length > 0 && this.#hasRoom()) {
      const { send, reject } = this.#waiting.shift()!
      try {
        send()
      } catch (error) {
        reject(error)
      }
    }
  }

  /** Queues a request for the socket, and returns its correlation id. */
  #write(api: Api, version: number, body: unknown): number {
    const correlationId = this.#nextCorrelationId
    this.#nextCorrelationId = nextInt32(correlationId)
    const writer = new Writer()
    RequestHeader.encode(writer, requestHeaderVersion(api.key, version)!, {
      requestApiKey: api.key,
      requestApiVersion: version,
      correlationId,
      clientId: this.#options.clientId,
    })
    api.request.encode(writer, version, body as never)
    const { pendingBytes } = this.#outbox
    this.#outbox.add(writer.finish())
    const { traffic } = this.#options
    if (traffic) {
      traffic.requests += 1
      traffic.bytesOut += this.#outbox.pendingBytes - pendingBytes
    }
    this.#flushSoon()
    return correlationId
  }

  /** All requests from one turn of the event loop are sent in one write. */
  #flushSoon(): void {
    if (this.#flushScheduled) return
    this.#flushScheduled = true
    this.#options.system.timers.soon(() => {
      this.#flushScheduled = false
      this.#outbox.flush()
      // Queued requests are normally sent when the socket drains. There is no drain event if the operating system has
      // accepted all bytes at once, so try to send the queued requests here too.
      this.#sendWaiting()
    })
  }

  #receive(chunk: Buffer): void {
    if (this.#closed !== undefined) return
    if (this.versions.size === 0 && chunk.length === TLS_ALERT_BYTES && chunk.readUInt16BE(0) === TLS_ALERT_START) {
      const where = formatHostPort(this.address)
      this.#abort(new PeerError('ETLS', `${where} uses TLS; connect with the security protocol SSL or SASL_SSL`))
      return
    }
    if (this.#options.traffic) this.#options.traffic.bytesIn += chunk.length
    if (this.#options.isPatient) this.#heardMs = this.#options.system.clock.monotonicMs()
    this.#frames.push(chunk)
    try {
      for (let frame = this.#frames.take(); frame !== undefined; frame = this.#frames.take()) this.#answer(frame)
    } catch (error) {
      if (!(error instanceof FrameError || error instanceof PeerError)) throw error
      this.#abort(error instanceof PeerError ? error : this.#invalid(error.message, error))
    }
  }

  #answer(frame: Buffer): void {
    const pending = this.#pending[0]
    if (pending === undefined) throw this.#invalid('a response without a request')
    if (frame.length < 4) throw this.#invalid('a response without a correlation id')
    const id = frame.readInt32BE(0)
    if (id !== pending.correlationId) throw this.#invalid(`correlation id ${id} instead of ${pending.correlationId}`)
    this.#pending.shift()
    this.#answeredMs = this.#options.system.clock.monotonicMs()
    if (this.#options.traffic) this.#options.traffic.responses += 1
    pending.timer.cancel()
    pending.resolve(frame)
    this.#sendWaiting()
  }

  #decode(api: Api, version: number, frame: Buffer): never {
    try {
      const reader = new Reader(frame)
      ResponseHeader.decode(reader, responseHeaderVersion(api.key, version)!)
      return api.response.decode(reader, version) as never
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      throw this.#invalid(`an invalid response to ${api.name} v${version}: ${error.message}`, error)
    }
  }

  #invalid(what: string, cause?: Error): PeerError {
    const where = formatHostPort(this.address)
    const question = this.#options.tls === undefined ? 'is it a Kafka broker, without TLS?' : 'is it a Kafka broker?'
    return new PeerError('EPROTOCOL', `${where} sent ${what}; ${question}`, cause)
  }

  #fail(error: PeerError): void {
    if (this.#closed !== undefined) return
    this.#closed = error
    this.#frames.clear()
    this.#authenticationTimer?.cancel()
    for (const pending of this.#pending.splice(0)) pending.fail(error)
    for (const { reject } of this.#waiting.splice(0)) reject(error)
    for (const hook of this.#closeHooks.splice(0)) hook()
  }
}

const isOfTls = (error: unknown): error is NetworkError => error instanceof NetworkError && error.code === 'ETLS'

function reported({ onRefused }: PeerOptions, error: unknown): unknown {
  if (isOfTls(error)) onRefused?.(error.message, 'ETLS')
  return error
}

function unreachable(address: HostPort, error: NetworkError): PeerError {
  if (error instanceof LookupError) return new PeerError(error.code, error.message, error)
  const where = formatHostPort(address)
  const texts: Record<string, string> = {
    ECONNREFUSED: `nothing listens on ${where}; is the broker running there?`,
    ENOTFOUND: `the host name ${address.host} cannot be resolved`,
    ETIMEDOUT: `connecting to ${where} timed out`,
  }
  return new PeerError(error.code, texts[error.code] ?? `cannot connect to ${where}: ${error.message}`, error)
}
