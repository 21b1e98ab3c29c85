import { SaslHandshakeRequest, SaslHandshakeResponse } from '../../protocol/api/17-sasl-handshake.ts'
import { ApiVersionsResponse } from '../../protocol/api/18-api-versions.ts'
import { SaslAuthenticateRequest, SaslAuthenticateResponse } from '../../protocol/api/36-sasl-authenticate.ts'
import { DecodeError, ErrorCode } from '../../protocol/errors.ts'
import { ResponseHeader, responseHeaderVersion } from '../../protocol/header.ts'
import type { Message } from '../../protocol/schema/message.ts'
import { Writer } from '../../protocol/wire/writer.ts'
import { buffersOf } from '../base/chunks.ts'
import type { Authenticator, ClientConnection, Dispatch, IncomingRequest, Reply } from '../base/request.ts'
import type { Clock, Timers } from '../base/time.ts'
import { quoted } from './claimed.ts'
import { isSamePrincipal, type Principal, userPrincipal } from './principal.ts'
import type { SaslExchange, SaslStep } from './sasl-exchange.ts'

const API_VERSIONS = ApiVersionsResponse.key
const SASL_HANDSHAKE = SaslHandshakeRequest.key
const SASL_AUTHENTICATE = SaslAuthenticateRequest.key
/** Minimum time between two authentications of a connection (KIP-368). */
const MIN_REAUTHENTICATION_MS = 1000

export interface SaslServerAuthenticatorOptions {
  readonly clock: Clock
  readonly timers: Timers
  /** The enabled mechanisms, in the order in which they are listed to clients. */
  readonly mechanisms: readonly string[]
  readonly maxTokenBytes: number
  /** The longest session lifetime for each SASL mechanism. A missing or non-positive value means no limit. */
  readonly maxReauthMs: ReadonlyMap<string, number>
  readonly failureDelayMs: number
  exchange(mechanism: string): SaslExchange
}

/**
 * Authenticates the client of one connection with SASL. After an optional ApiVersions request, the client sends
 * SaslHandshake and then its SASL tokens. If the session has an expiry time, the client can later authenticate again
 * (KIP-368). Any error during authentication closes the connection after a delay, and requests that the client has
 * already sent are dropped.
 */
export class SaslServerAuthenticator implements Authenticator {
  readonly #options: SaslServerAuthenticatorOptions
  #state: 'initial' | 'handshake' | 'authenticate' | 'complete' = 'initial'
  #exchange: SaslExchange | undefined
  #mechanism = ''
  /**
   * True if the client has used SaslHandshake v0, and therefore sends its SASL tokens without a request header. A
   * client that has used SaslHandshake v1 sends its tokens in SaslAuthenticate requests.
   */
  #bareTokens = false
  /**
   * Set if the client begins to re-authenticate with a different SASL mechanism than before. The authentication then
   * fails at the client's next request, with this text as the reason.
   */
  #wrongMechanism: string | undefined
  /** The principal that the client had before it began to re-authenticate. */
  #previous: Principal | undefined
  /**
   * The reason why an OAUTHBEARER token was refused. The reason is logged when the client acknowledges the refusal, or
   * when the connection closes without that acknowledgement.
   */
  refusal: string | undefined
  /**
   * The session lifetime that is reported to the client. The value is 0 if the session never expires or has already
   * expired.
   */
  #lifetimeMs = 0
  #expiresMs = Number.POSITIVE_INFINITY
  #reauthenticatedMs = Number.NEGATIVE_INFINITY

  constructor(options: SaslServerAuthenticatorOptions) {
    this.#options = options
  }

  get maxFrameBytes(): number | undefined {
    return this.#state === 'complete' ? undefined : this.#options.maxTokenBytes
  }

  get takesToken(): boolean {
    return this.#state === 'authenticate' && this.#bareTokens
  }

  async token(token: Buffer, connection: ClientConnection): Promise<Reply> {
    const step = await this.#step(token, connection)
    // After SaslHandshake v0, tokens are sent without a Kafka response around them, so there is no error field. The
    // client learns of a failure only when the connection closes.
    if (step.kind === 'failed') return this.#fail(this.#messageOf(step))
    return { kind: 'reply', chunks: [step.token] }
  }

  request(request: IncomingRequest, dispatch: Dispatch): Reply | Promise<Reply> {
    const { apiKey } = request.header
    if (this.#state !== 'complete') return this.#beforeCompletion(request, dispatch)
    const nowMs = this.#options.clock.monotonicMs()
    if (apiKey === SASL_HANDSHAKE && this.#mayReauthenticate(nowMs)) return this.#reauthenticate(request, nowMs)
    if (nowMs > this.#expiresMs)
      return { kind: 'close', reason: 'the SASL session expired and the client did not authenticate again' }
    return dispatch(request)
  }

  async #beforeCompletion(request: IncomingRequest, dispatch: Dispatch): Promise<Reply> {
    const { apiKey, apiVersion } = request.header
    if (this.#state === 'authenticate') {
      if (this.#wrongMechanism !== undefined) return this.#fail(this.#wrongMechanism)
      if (apiKey === SASL_AUTHENTICATE && SaslAuthenticateRequest.has(apiVersion)) return this.#authenticate(request)
    } else if (apiKey === SASL_HANDSHAKE && SaslHandshakeRequest.has(apiVersion)) {
      return this.#handshake(request)
    } else if (apiKey === API_VERSIONS && this.#state === 'initial') {
      const reply = await dispatch(request)
      if (isWithoutError(reply)) this.#state = 'handshake'
      return reply
    }
    const response = this.#state === 'authenticate' ? illegalState(request) : []
    return this.#fail(`the client sent API ${apiKey} v${apiVersion} before it authenticated`, response)
  }

  /** Returns whether the client may authenticate again. If not, SaslHandshake gets ILLEGAL_SASL_STATE, as in Kafka. */
  #mayReauthenticate(nowMs: number): boolean {
    return this.#expiresMs !== Number.POSITIVE_INFINITY && nowMs - this.#reauthenticatedMs >= MIN_REAUTHENTICATION_MS
  }

  #reauthenticate(request: IncomingRequest, nowMs: number): Promise<Reply> {
    this.#reauthenticatedMs = nowMs
    this.#previous = request.connection.principal
    return this.#handshake(request)
  }

  async #handshake(request: IncomingRequest): Promise<Reply> {
    const { mechanisms } = this.#options
    const body = decoded(SaslHandshakeRequest, request)
    if (body === undefined) return this.#fail('invalid SaslHandshake request')
    const { mechanism } = body
    const isEnabled = mechanisms.includes(mechanism)
    const errorCode = isEnabled ? ErrorCode.NONE : ErrorCode.UNSUPPORTED_SASL_MECHANISM
    const chunks = encoded(SaslHandshakeResponse, request, { errorCode, mechanisms: [...mechanisms] })
    if (!isEnabled) return this.#fail(`SASL mechanism ${JSON.stringify(mechanism)} is not enabled`, chunks)
    if (this.#previous !== undefined && mechanism !== this.#mechanism)
      this.#wrongMechanism = `the client changed the SASL mechanism from ${this.#mechanism} to ${mechanism}`
    this.#mechanism = mechanism
    this.#bareTokens = request.header.apiVersion === 0
    this.#exchange = this.#options.exchange(mechanism)
    this.#state = 'authenticate'
    return { kind: 'reply', chunks }
  }

  async #authenticate(request: IncomingRequest): Promise<Reply> {
    const body = decoded(SaslAuthenticateRequest, request)
    if (body === undefined) return this.#fail('invalid SaslAuthenticate request')
    const step = await this.#step(body.authBytes, request.connection)
    if (step.kind === 'failed') {
      const errorMessage = this.#messageOf(step)
      const refusal = { errorCode: ErrorCode.SASL_AUTHENTICATION_FAILED, errorMessage, authBytes: Buffer.alloc(0) }
      return this.#fail(errorMessage, encoded(SaslAuthenticateResponse, request, refusal))
    }
    const sessionLifetimeMs = step.kind === 'done' ? this.#lifetimeMs : 0
    const answer = { errorCode: ErrorCode.NONE, errorMessage: '', authBytes: step.token, sessionLifetimeMs }
    return { kind: 'reply', chunks: encoded(SaslAuthenticateResponse, request, answer) }
  }

  async #step(token: Buffer, connection: ClientConnection): Promise<SaslStep> {
    const step = await this.#exchange!.step(token)
    if (step.kind === 'challenge') this.refusal = step.refusal
    if (step.kind !== 'done') return step
    const principal = { ...userPrincipal(step.user), tokenAuthenticated: step.isDelegationToken === true }
    const previous = this.#previous
    if (previous !== undefined && !isSamePrincipal(previous, principal)) {
      const names = [previous, principal].map(({ type, name }) => `${type}.${name}`)
      const message = `Cannot change principals during re-authentication from ${names.join(': ')}`
      return { kind: 'failed', message }
    }
    connection.principal = principal
    connection.hasSaslLogin = true
    this.#exchange = undefined
    this.#state = 'complete'
    this.#beginSession(step.expiresMs)
    return step
  }

  /** A session ends when its credential expires, or after connections.max.reauth.ms if that is earlier (KIP-368). */
  #beginSession(credentialExpiresMs = Number.POSITIVE_INFINITY): void {
    const { clock, maxReauthMs } = this.#options
    const limitMs = Math.max(0, maxReauthMs.get(this.#mechanism) ?? 0) || Number.POSITIVE_INFINITY
    const leftMs = Math.min(limitMs, Math.floor(credentialExpiresMs - clock.wallMs()))
    this.#lifetimeMs = leftMs > 0 && Number.isSafeInteger(leftMs) ? leftMs : 0
    this.#expiresMs = leftMs > 0 ? clock.monotonicMs() + leftMs : Number.NEGATIVE_INFINITY
  }

  #messageOf({ message }: { readonly message?: string }): string {
    const what = this.#previous === undefined ? 'authentication' : 're-authentication'
    return (
      message ??
      `Authentication failed during ${what} due to invalid credentials with SASL mechanism ${this.#mechanism}`
    )
  }

  /** Fails the authentication, and closes the connection after a delay. The delay slows down password guessing. */
  #fail(problem: string, chunks: readonly Uint8Array[] = []): Promise<Reply> {
    const user = this.#exchange?.claimedUser
    const reason = this.refusal ?? (user ? `${problem} (claimed user: ${quoted(user)})` : problem)
    this.refusal = undefined
    return new Promise((resolve) => {
      this.#options.timers.after(this.#options.failureDelayMs, () => {
        resolve(chunks.length === 0 ? { kind: 'close', reason } : { kind: 'close', reason, chunks })
      })
    })
  }
}

// biome-ignore lint/suspicious/noExplicitAny: a message with any fields
type AnyMessage = Message<any>

/**
 * Builds the response to a request that arrives when a SASL token is expected. SaslHandshake and ApiVersions get
 * ILLEGAL_SASL_STATE. Other requests get no response.
 */
function illegalState(request: IncomingRequest): Buffer[] {
  const { apiKey, apiVersion } = request.header
  const errorCode = ErrorCode.ILLEGAL_SASL_STATE
  if (apiKey === SASL_HANDSHAKE && SaslHandshakeResponse.has(apiVersion))
    return encoded(SaslHandshakeResponse, request, { errorCode, mechanisms: [] })
  if (apiKey === API_VERSIONS && ApiVersionsResponse.has(apiVersion))
    return encoded(ApiVersionsResponse, request, { errorCode, apiKeys: [] })
  return []
}

function decoded<M extends AnyMessage>(message: M, { header, body }: IncomingRequest): M['T'] | undefined {
  try {
    return message.decode(body, header.apiVersion)
  } catch (error) {
    if (error instanceof DecodeError) return undefined
    throw error
  }
}

function encoded<M extends AnyMessage>(message: M, { header }: IncomingRequest, response: M['Input']): Buffer[] {
  const { apiKey, apiVersion, correlationId } = header
  const writer = new Writer()
  ResponseHeader.encode(writer, responseHeaderVersion(apiKey, apiVersion)!, { correlationId })
  message.encode(writer, apiVersion, response)
  return writer.finish()
}

/** Returns whether an ApiVersions response has no error. In every version the error code follows the correlation id. */
function isWithoutError(reply: Reply): boolean {
  return reply.kind === 'reply' && Buffer.concat(buffersOf(reply.chunks)).readInt16BE(4) === ErrorCode.NONE
}
