import type { IncomingHttpHeaders } from 'node:http'
import type { HostPort } from '../base/network.ts'

export interface HttpRequest {
  readonly method: string
  /** The path of the URL, without the query and not percent-decoded. */
  readonly pathname: string
  readonly query: URLSearchParams
  readonly headers: IncomingHttpHeaders
  readonly remote: HostPort
  /** Aborted when the client has gone, the server closes, or the reply has been sent completely. */
  readonly signal: AbortSignal
  /**
   * Reads the request body as a JSON object; a missing body gives `{}`. Call it at most once per request.
   * @param parse used instead of JSON.parse. It may be called several times, because a long array is parsed in slices,
   *   separately from the rest of the body.
   * @throws HttpError
   */
  json(maxBytes: number, parse?: (text: string) => unknown): Promise<Record<string, unknown>>
}

export interface Reply {
  /** The HTTP status code. The default is 200. */
  readonly status?: number
  /** The Content-Type. */
  readonly type: string
  readonly headers?: Readonly<Record<string, string>>
  /** The response body. If it is a stream, its next chunk is read only when the client has taken the previous chunk. */
  readonly body: string | Uint8Array | AsyncIterable<string | Uint8Array>
}

export interface Route {
  /** The HTTP method. A GET route also answers HEAD requests. */
  readonly method: 'GET' | 'POST' | 'PUT' | 'DELETE'
  /** The path pattern. `{name}` matches one path segment, and `{name*}` matches all remaining segments. */
  readonly path: string
  /** Handles a request. `path` holds the decoded path parameters, by name. */
  run(request: HttpRequest, path: Readonly<Record<string, string>>): Reply | Promise<Reply>
}

/** An access check that runs before a route. To refuse the request, it throws an HttpError. */
export type Guard = (request: HttpRequest) => unknown

/** Groups the HTTP routes of one feature with the access check and the error handling that they share. */
export interface RouteTable {
  readonly routes: readonly Route[]
  /** A check that runs for every request to one of this table's paths, before the route's handler is called. */
  readonly guard?: Guard
  /**
   * Makes this route table a catch-all: it answers unknown paths with 404 instead of passing them on to the next table.
   */
  readonly hasAllPaths?: boolean
  /** If true, extra slashes are ignored, so that `//a/` matches the path `/a`. */
  readonly ignoresExtraSlashes?: boolean
  /** Converts an error that the guard, the router or a route has thrown into an HTTP reply. */
  failure(error: Error): Reply
}

export class HttpError extends Error {
  readonly status: number
  /** HTTP headers to add to the reply for this error. */
  readonly headers: Readonly<Record<string, string>>

  constructor(status: number, message: string, headers: Readonly<Record<string, string>> = {}) {
    super(message)
    this.status = status
    this.headers = headers
  }
}

export const jsonReply = (json: unknown, status = 200): Reply => ({
  status,
  type: 'application/json',
  body: `${JSON.stringify(json)}\n`,
})

export const textReply = (text: string, status = 200): Reply => ({ status, type: 'text/plain', body: `${text}\n` })

export const statusOf = (error: Error, otherwise: number): number =>
  error instanceof HttpError ? error.status : otherwise
