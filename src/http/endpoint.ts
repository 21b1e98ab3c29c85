// This module lets a server declare its JSON routes. Each declaration determines the route's TypeScript types, the
// validation of its input, and its entry in the OpenAPI document.

import { checkedFields, type Fields, type InputOf, typedQuery, wholeNumber } from './fields.ts'
import type { PagedList } from './long-reply.ts'
import type { HttpRequest } from './routes.ts'
import type { Shape } from './shape.ts'

/**
 * Describes a route. Both the OpenAPI document and the validation of the route's input are derived from this
 * description.
 */
export interface EndpointDescription<F extends Fields = Fields, Answer = unknown, Path extends string = string> {
  readonly method: 'GET' | 'POST' | 'DELETE'
  /**
   * The path of the route. A segment in braces is a parameter. A parameter that is named `{id}` must be a whole number.
   */
  readonly path: Path
  readonly doc: string
  /** The input fields. They are in the body for a POST, and in the query for other methods. */
  readonly fields?: F
  /** The size limit for this route's request body, if it differs from the server's default. */
  readonly maxBodyBytes?: number
  /** Replaces `JSON.parse` for the request body, for example so that large numbers in records keep all their digits. */
  readonly parse?: (text: string) => unknown
  readonly returns: Shape<Answer>
}

type NamesIn<Path> = Path extends `${string}{${infer Name}}${infer Rest}` ? Name | NamesIn<Rest> : never

/**
 * An HTTP route: its description and its handler. `Context` is the type of the object that the server passes to every
 * handler.
 */
export interface Endpoint<Context, F extends Fields = Fields, Answer = unknown, Path extends string = string>
  extends EndpointDescription<F, Answer, Path> {
  run(
    context: Context,
    input: InputOf<F>,
    path: Readonly<Record<NamesIn<Path>, string>>,
  ): NoInfer<Answer> | Promise<NoInfer<Answer> | PagedList>
}

/**
 * Returns a helper for defining the routes of one server. The helper makes the compiler check each route's handler
 * against its path parameters, input fields and response type. `Extra` declares additional properties that this
 * server's routes must have.
 */
export const endpointsOf =
  <Context, Extra>() =>
  <const F extends Fields, Answer, const Path extends string>(
    definition: Endpoint<Context, F, Answer, Path> & Extra,
  ): Endpoint<Context> & Extra =>
    definition as unknown as Endpoint<Context> & Extra

/** Returns the names of the parameters in a path. */
export const namesInPath = (path: string): string[] => [...path.matchAll(/\{(\w+)\}/g)].map(([, name]) => name!)

/** Returns where a route expects its fields: in the body for POST, and in the query string for all other methods. */
export const fieldsByPlace = ({ method, fields = {} }: EndpointDescription): { query: Fields; body: Fields } =>
  method === 'POST' ? { query: {}, body: fields } : { query: fields, body: {} }

/**
 * Returns the validated fields of a request. It is an error to send a query parameter in the body, or a body field in
 * the query. If a misplaced field were silently ignored, a request to delete one item could end up deleting all items.
 * @throws HttpError
 */
export async function inputOf(
  endpoint: EndpointDescription,
  request: HttpRequest,
  path: Readonly<Record<string, string>>,
  maxBodyBytes: number,
): Promise<InputOf<Fields>> {
  if (path.id !== undefined) wholeNumber('id', path.id)
  const fields = fieldsByPlace(endpoint)
  const query = checkedFields(fields.query, typedQuery(fields.query, request.query))
  const body = checkedFields(fields.body, await request.json(endpoint.maxBodyBytes ?? maxBodyBytes, endpoint.parse))
  return { ...query, ...body }
}
