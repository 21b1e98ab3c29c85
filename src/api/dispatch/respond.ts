import type { IncomingRequest } from '../../base/request.ts'
import type { Answer, Handler, RequestContext } from '../handler.ts'

/** A client's request with its decoded body. */
export interface DecodedRequest {
  readonly handler: Handler
  readonly request: unknown
  readonly incoming: IncomingRequest
  readonly context: RequestContext
}

/**
 * A function that turns a decoded request into its response. Middleware, such as quotas, wraps one such function in
 * another.
 */
export type Respond = (decoded: DecodedRequest) => Answer<unknown>
