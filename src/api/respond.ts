import type { IncomingRequest } from '../base/request.ts'
import type { Answer, Handler, RequestContext } from './handler.ts'

/** A client's request with its decoded body. */
export interface DecodedRequest {
  readonly handler: Handler
  readonly request: unknown
  readonly incoming: IncomingRequest
  readonly context: RequestContext
}

/** One stage between decoding a request and encoding its response. Each stage wraps the next. */
export type Respond = (decoded: DecodedRequest) => Answer<unknown>
