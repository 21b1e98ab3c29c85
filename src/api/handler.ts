import type { ErrorCode } from '../../protocol/errors.ts'
import type { Message } from '../../protocol/schema/message.ts'
import type { ClientConnection, IncomingRequest } from '../base/request.ts'
import type { RequestUsage } from '../quota/request-usage.ts'
import type { Operation } from '../security/authorizer.ts'
import { ANONYMOUS } from '../security/principal.ts'

/** The placeholder connection for requests that this process sends to itself. */
export const IN_PROCESS: ClientConnection = { listener: '', remote: { host: '', port: 0 }, principal: ANONYMOUS }

export interface RequestContext {
  readonly apiVersion: number
  readonly clientId: string
  readonly connection: ClientConnection
  /** Undefined if the request has not come from a socket of this node. */
  readonly incoming?: Pick<IncomingRequest, 'release'>
  /** Used to charge the request against the client's quotas. Undefined if the client has no quotas. */
  readonly usage?: RequestUsage | undefined
  /**
   * Returns the error, if any, that a test has injected for a partition in a ShareFetch or ShareAcknowledge request.
   */
  readonly faultOf?: (topic: string, partition: number, isAcknowledgement: boolean) => ErrorCode | undefined
}

// biome-ignore lint/suspicious/noExplicitAny: a message with any fields
export type AnyMessage = Message<any>

/** A broker listener serves clients and brokers. A controller listener serves controllers and brokers. */
export type ListenerKind = 'broker' | 'controller'

/**
 * The permission that a client needs to call an API:
 * - An `Operation`: that ACL operation on the cluster. Without it, the whole request fails with
 *   CLUSTER_AUTHORIZATION_FAILED.
 * - 'per resource': the API's handler authorizes each resource in the request.
 */
export type ClusterAccess = Operation | 'per resource' | 'none'

export type Answer<Response> = Response | null | Promise<Response | null>

/**
 * The result of splitting a request into a part that the broker has handled and a part to forward to the controller.
 */
export interface SplitRequest<Request, Response> {
  /**
   * The part of the request that the broker forwards to the controller, or undefined if there is nothing to forward.
   */
  readonly forController: Request | undefined
  /** True if the whole request is forwarded to the controller unchanged. */
  readonly isUnchanged: boolean
  /** Merges the controller's response into the response for the client. */
  mergeResponse(answer: Response | undefined): Response
}

/**
 * The handler of one Kafka API. `handle` returns the response, or null if the protocol has none (Produce with acks=0).
 * `refuse` builds the response for a request that fails as a whole, like getErrorResponse in Apache Kafka.
 */
export interface Handler {
  readonly key: number
  readonly request: AnyMessage
  readonly response: AnyMessage
  readonly versions: readonly [oldest: number, newest: number]
  readonly pipelined: boolean
  readonly reusesRequestBuffer: boolean
  readonly waitsForClients: boolean
  readonly requiredClusterAccess: ClusterAccess
  readonly listeners: readonly ListenerKind[]
  readonly forwarded: boolean
  readonly splitRequest: ((request: unknown, context: RequestContext) => SplitRequest<unknown, unknown>) | undefined
  readonly splitUnforwarded: Handler['splitRequest']
  readonly arrived: ((request: unknown, context: RequestContext) => void) | undefined
  handle(request: unknown, context: RequestContext): Answer<unknown>
  refuse(request: unknown, code: ErrorCode, context: RequestContext): unknown
}

/** A handler with the request and response types of one API. */
interface TypedHandler<Request, Response> {
  readonly versions: readonly [oldest: number, newest: number]
  readonly requiredClusterAccess: ClusterAccess
  /**
   * True if the broker may start a connection's next request while a request of this API is still unanswered. The
   * responses are still sent in the order of the requests. Code that holds such a request back must keep the later
   * requests of its producer and connection from overtaking it in any of its partitions. `src/README.md` lists the
   * holds of Produce.
   */
  readonly pipelined?: boolean
  /**
   * True if the request's buffer is recycled. That happens after the answer, or earlier when the handler calls
   * `context.incoming.release`, as Produce does once all its records are written. Code around the handler must copy or
   * `hold` (base/slabs.ts) what it needs after calling the handler. If it calls the handler with only a part of the
   * request, it must leave `incoming` out of the context.
   */
  readonly reusesRequestBuffer?: boolean
  /**
   * True if the response may wait for the requests of other clients. These must not wait for memory meanwhile, so the
   * request gives up its buffer when the handler begins. The handler must keep no slice of it.
   */
  readonly waitsForClients?: boolean
  /** The kinds of listeners that serve this API. The default is broker listeners only. */
  readonly listeners?: readonly ListenerKind[]
  /** True if the active controller handles the request; brokers forward it in an Envelope (KIP-590). */
  readonly forwarded?: boolean
  /**
   * Runs on the broker before a request is forwarded. Handles the items that do not need the controller, and returns
   * the remaining request for the controller.
   */
  splitRequest?(request: Request, context: RequestContext): SplitRequest<Request, Response>
  /** Takes the place of `splitRequest` if a client sends its request straight to a controller (KIP-919). */
  splitUnforwarded?(request: Request, context: RequestContext): SplitRequest<Request, Response>
  /** Sees the requests of a connection in their order, before a limit or a test's fault can refuse or delay one. */
  arrived?(request: Request, context: RequestContext): void
  handle(request: Request, context: RequestContext): Answer<Response>
  refuse(request: Request, code: ErrorCode, context: RequestContext): Response | CloseConnection
}

/** Creates a handler; the types of request and response are inferred from the definitions in `protocol/api`. */
export function handlerFor<Q extends AnyMessage, S extends AnyMessage>(
  request: Q,
  response: S,
  handler: TypedHandler<Q['T'], S['Input']>,
): Handler {
  return {
    key: request.key,
    request,
    response,
    pipelined: false,
    reusesRequestBuffer: false,
    waitsForClients: false,
    listeners: ['broker'],
    forwarded: false,
    splitRequest: undefined,
    splitUnforwarded: undefined,
    arrived: undefined,
    ...handler,
  } as Handler
}

/**
 * A handler throws this error to close the connection without a response, for example after a failed Produce with
 * acks=0.
 */
export class CloseConnection extends Error {
  override name = 'CloseConnection'
  /** Whether a fault of a test has thrown it. */
  isInjected = false
}
