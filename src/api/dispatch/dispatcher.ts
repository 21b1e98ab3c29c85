import { ApiVersionsResponse } from '../../../protocol/api/18-api-versions.ts'
import { apiByKey } from '../../../protocol/api/index.ts'
import { DecodeError, ErrorCode, ProtocolError } from '../../../protocol/errors.ts'
import type { KafkaRelease } from '../../../protocol/kafka-releases.ts'
import { withDefaults } from '../../../protocol/schema/with-defaults.ts'
import { AssertionFailure } from '../../base/assert.ts'
import type { Logger } from '../../base/logger.ts'
import { type ClientConnection, type IncomingRequest, isFromNode, type Reply } from '../../base/request.ts'
import type { ServedApi } from '../18-api-versions.ts'
import { demand } from '../authorize.ts'
import { withFaults } from '../faults/with-faults.ts'
import {
  type Answer,
  CloseConnection,
  type Handler,
  IN_PROCESS,
  type ListenerKind,
  type RequestContext,
} from '../handler.ts'
import { createHandlers } from '../handlers.ts'
import { isOfNode, mayBeOfNode } from '../of-cluster.ts'
import { withReferral } from '../referral.ts'
import { ReleaseLimits } from '../release-limits.ts'
import type { Services } from '../services.ts'
import { witnessOfController } from '../witness/witness.ts'
import {
  encodeResponse,
  ForwardingToController,
  handleForwarded,
  handleUnforwarded,
  smallResponse,
} from './forwarding.ts'
import { inParts } from './in-parts.ts'
import { withElementBudget } from './large-requests.ts'
import { mayExceedPiece, RequestDecoder } from './request-decoder.ts'
import type { DecodedRequest, Respond } from './respond.ts'
import { contextOf, throttled } from './throttling.ts'
import { withWaitingRequests } from './waiting-requests.ts'

/** Finds and runs the handler for each request, and encodes the resulting response or error. */
export class Dispatcher {
  readonly kind: ListenerKind
  /** The APIs and versions that an ApiVersions response lists. */
  readonly served: readonly ServedApi[]
  /** Gets each response before it is encoded. */
  onResponse: ((apiKey: number, response: unknown) => void) | undefined
  readonly #handlers: ReadonlyMap<number, Handler>
  readonly #services: Services
  readonly #decoder: RequestDecoder
  /** Forwards requests to the active controller. This field is undefined on controller listeners. */
  readonly #forwarding: ForwardingToController | undefined
  readonly #controllerWitness: Services['witness']
  readonly #limits: ReleaseLimits | undefined
  /**
   * Handles a decoded request. Returns the response, null if the request has no response, or a CloseConnection if the
   * connection must be closed. Errors are returned as error responses of the request's API.
   */
  readonly #respond: Respond

  /**
   * Creates the dispatcher for one kind of listener. If `release` is given, clients are limited to the API versions of
   * that Apache Kafka release; other nodes are not limited.
   */
  constructor(services: Services, kind: ListenerKind, release: KafkaRelease | null = null) {
    this.kind = kind
    this.#services = services
    this.#decoder = new RequestDecoder(services, kind)
    this.#limits = release === null ? undefined : new ReleaseLimits(release)
    this.#forwarding = kind === 'broker' ? new ForwardingToController(services, this.#run) : undefined
    this.#controllerWitness = kind === 'controller' ? witnessOfController(services) : undefined
    this.#respond = this.#stages()
    const handlers = createHandlers(services, this)
    this.#handlers = new Map(handlers.map((handler) => [handler.key, handler]))
    this.served = handlers
      .map(({ key, versions: [minVersion, maxVersion] }) => ({ apiKey: key, minVersion, maxVersion }))
      .sort((one, other) => one.apiKey - other.apiKey)
  }

  /**
   * Returns whether the broker may start a connection's next request while a request of this API is still unanswered.
   */
  readonly pipelined = (apiKey: number): boolean => this.#handlers.get(apiKey)?.pipelined ?? false
  /** Returns whether the buffer that holds a request of this API may be reused once the request has been answered. */
  readonly reusesRequestBuffer = (apiKey: number): boolean => this.#handlers.get(apiKey)?.reusesRequestBuffer ?? false
  readonly mayBeOfNode = (apiKey: number, connection: ClientConnection): boolean => {
    const handler = this.#handlers.get(apiKey)
    return handler !== undefined && mayBeOfNode(this.#services, handler, connection, this.kind)
  }

  /**
   * Builds the function that answers requests, by wrapping the handlers in the middleware that this node needs, such as
   * quotas and fault injection. The code adds the wrappers from the inside out, so a request passes through them in the
   * opposite order.
   */
  #stages(): Respond {
    const { faults, logger } = this.#services
    let respond: Respond = ({ handler, request, incoming, context }) => {
      if (!handler.forwarded) return this.#run(handler, request, context)
      if (this.#forwarding === undefined) return handleUnforwarded(handler, request, context, this.#run)
      return this.#forwarding.handle(handler, request, incoming, context)
    }
    respond = inParts(withWaitingRequests(respond, this.#services.memory), this.#services)
    if (faults !== undefined) respond = withFaults(respond, faults, this.#services, (...args) => this.call(...args))
    if (this.kind === 'broker') respond = withReferral(respond, this.#services)
    respond = withElementBudget(withErrorResponses(respond, logger), this.#services, this.kind)
    return throttled(withArrivals(respond, logger))
  }

  /**
   * Returns whether a request must be decoded before it is forwarded to the controller. Decoding is needed to charge a
   * quota, to check the request limits, and for test features such as fault injection.
   */
  #needsDecoding({ body }: IncomingRequest, { usage }: RequestContext): boolean {
    const { requests, faults, referral } = this.#services
    if (referral?.isActive) return true
    return usage !== undefined || mayExceedPiece(body) || requests !== undefined || faults?.isEmpty === false
  }

  readonly dispatch = async (incoming: IncomingRequest): Promise<Reply> => {
    // A variable for the body would keep its buffer alive after the request has released it.
    const { header, connection } = incoming
    const { apiKey, apiVersion, correlationId } = header
    const handler = this.#handlers.get(apiKey)
    const versions = handler && this.#versionsOf(handler, connection)
    if (handler === undefined || versions === undefined || apiVersion < versions[0] || apiVersion > versions[1])
      return apiKey === ApiVersionsResponse.key
        ? this.#unsupportedApiVersions(correlationId, versions!)
        : this.#notServed(incoming, versions)
    const context = contextOf(this.#services, handler, incoming, this.kind)
    if (this.#forwarding?.isDirect(handler) && !this.#needsDecoding(incoming, context))
      return this.#forward(handler, incoming, context, versions)
    let request: unknown
    try {
      request = this.#decoder.decode(handler, incoming.body, context)
      if (request instanceof Promise) request = await request
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      this.#witness?.closed(incoming, undefined)
      return { kind: 'close', reason: `${handler.request.name} v${apiVersion}: ${error.message}` }
    }
    const startedMs = this.#witness?.requested(incoming, request)
    const decoded = { handler, request, incoming, context }
    const response = await this.#respond(decoded)
    connection.isOfNode ||= isOfNode(this.#services, decoded, this.kind)
    this.#witness?.answered(
      incoming,
      request,
      response,
      handler.requiredClusterAccess,
      startedMs,
      context.usage?.throttleMs,
    )
    if (response instanceof CloseConnection) return { kind: 'close', reason: response.message }
    if (response === null) return { kind: 'none' }
    this.onResponse?.(apiKey, response)
    if (apiKey === ApiVersionsResponse.key && isUnsupported(response))
      return this.#unsupportedApiVersions(correlationId, versions)
    const chunks = encodeResponse(handler, apiVersion, correlationId, response)
    context.usage?.encoded(chunks)
    return { kind: 'reply', chunks }
  }

  get #witness(): Services['witness'] {
    return this.kind === 'broker' ? this.#services.witness : this.#controllerWitness
  }

  /** Passes a request to the controller without decoding it. */
  async #forward(
    handler: Handler,
    incoming: IncomingRequest,
    context: RequestContext,
    versions: Handler['versions'],
  ): Promise<Reply> {
    const reply = await this.#forwarding!.forward(handler, incoming, context)
    if (reply?.kind !== 'reply') return reply ?? this.#notServed(incoming, versions)
    const response = smallResponse(handler, context.apiVersion, reply.chunks)
    this.#witness?.answered(incoming, undefined, response, handler.requiredClusterAccess)
    this.onResponse?.(handler.key, response)
    return reply
  }

  /**
   * Handles a request for an API or version that is not served. As in Apache Kafka, the connection is closed without a
   * response.
   */
  #notServed(incoming: IncomingRequest, versions: Handler['versions'] | undefined): Reply {
    const { apiKey, apiVersion, clientId } = incoming.header
    const requested = `${apiByKey(apiKey)?.name ?? `API ${apiKey}`} v${apiVersion}`
    const supported = versions ? `; supported versions: ${versions.join(' to ')}` : ', which is not supported'
    this.#witness?.closed(incoming, undefined, 'UNSUPPORTED_VERSION')
    return { kind: 'close', reason: `client ${clientId ?? ''} requested ${requested}${supported}` }
  }

  /**
   * Returns the API version limits of the Kafka release that the broker imitates (`odradek.as.version`), if any.
   * Connections from other nodes are never limited.
   */
  limitsOf(connection: ClientConnection): ReleaseLimits | undefined {
    return isFromNode(connection) ? undefined : this.#limits
  }

  #versionsOf({ key, versions }: Handler, connection: ClientConnection): Handler['versions'] | undefined {
    const limits = this.limitsOf(connection)
    return limits === undefined ? versions : limits.versionsOf(key, versions)
  }

  /**
   * Handles a request that comes from this process, without encoding it. `version` defaults to the newest version of
   * the API. Request and response get the defaults that the wire would give them. If the handler throws, the returned
   * promise rejects with that error.
   */
  async call(apiKey: number, request: unknown, version?: number): Promise<unknown> {
    const handler = this.#handlers.get(apiKey)
    if (handler === undefined) throw new ProtocolError(ErrorCode.UNSUPPORTED_VERSION)
    const apiVersion = version ?? handler.versions[1]
    const context = { apiVersion, clientId: '', connection: IN_PROCESS }
    const response = await this.#run(handler, withDefaults(handler.request, apiVersion, request), context)
    return response instanceof CloseConnection ? response : withDefaults(handler.response, apiVersion, response)
  }

  /** Handles a client's request that a broker has forwarded in an Envelope (KIP-590). */
  handleForwarded(frame: Buffer, connection: ClientConnection): Promise<Buffer> {
    return handleForwarded(frame, connection, this.#handlers, this.#run, this.#services.quotas)
  }

  /** Checks that the client has the cluster permission that the API requires, and then runs the API's handler. */
  readonly #run = (handler: Handler, request: unknown, context: RequestContext): Answer<unknown> => {
    const { requiredClusterAccess: operation } = handler
    if (operation !== 'per resource' && operation !== 'none') demand(this.#services, context, operation, 'CLUSTER')
    return handler.handle(request, context)
  }

  /**
   * Answers an ApiVersions request of an unsupported version. The response has the v0 format, which every client can
   * decode.
   */
  #unsupportedApiVersions(correlationId: number, [minVersion, maxVersion]: Handler['versions']): Reply {
    const handler = this.#handlers.get(ApiVersionsResponse.key)!
    const apiKeys = [{ apiKey: handler.key, minVersion, maxVersion }]
    const response = { errorCode: ErrorCode.UNSUPPORTED_VERSION, apiKeys }
    return { kind: 'reply', chunks: encodeResponse(handler, 0, correlationId, response) }
  }
}

const withArrivals =
  (respond: Respond, logger: Logger): Respond =>
  (decoded) => {
    try {
      decoded.handler.arrived?.(decoded.request, decoded.context)
    } catch (error) {
      return errorResponse(decoded, error, logger)
    }
    return respond(decoded)
  }

/** Catches the errors that a handler throws, and returns them as error responses in the format of its API. */
const withErrorResponses =
  (respond: Respond, logger: Logger): Respond =>
  (decoded) => {
    const refuse = (error: unknown) => errorResponse(decoded, error, logger)
    try {
      return Promise.resolve(respond(decoded)).catch(refuse)
    } catch (error) {
      return refuse(error)
    }
  }

function errorResponse({ handler, request, context }: DecodedRequest, error: unknown, logger: Logger): unknown {
  if (error instanceof CloseConnection) return error
  if (error instanceof ProtocolError) return handler.refuse(request, error.code, context)
  // A failed assertion stops the node and must not end up in a response.
  if (error instanceof AssertionFailure) throw error
  logger.error(`${handler.request.name} v${context.apiVersion} failed`, { error })
  return handler.refuse(request, ErrorCode.UNKNOWN_SERVER_ERROR, context)
}

const isUnsupported = (response: unknown): boolean =>
  (response as typeof ApiVersionsResponse.Input).errorCode === ErrorCode.UNSUPPORTED_VERSION
