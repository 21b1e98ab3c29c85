// Calls the controls of a broker in another process. All that it knows of a route is in the table of routes.

import { exchangeHttp } from '../../../base/system/read-url.ts'
import { fromTemporal } from '../../../base/temporal.ts'
import { withTopicNames } from '../../../base/topic-name.ts'
import { namesInPath } from '../../../http/endpoint.ts'
import type { Shape } from '../../../http/shape.ts'
import type { WaitOptions } from '../../local-cluster/types.ts'
import { checkOptionNames, checkSignal, WaitTimeout } from '../../local-cluster/waits.ts'
import { ALL_ROUTES, type ControlEndpoint } from '../http/http-routes.ts'
import { SCHEMAS } from '../http/http-schemas.ts'

/** A wait has its own time limit, and a chaos run may last long. */
const ANSWER_LIMITS = { timeoutMs: 24 * 3600 * 1000, maxBytes: 500 * 1024 * 1024 }

export interface ControlsAddress {
  /** A port on localhost, a `host:port` pair, or a URL. */
  readonly at: string
  readonly token: string | undefined
}

/** No controls answer at the address. */
export class NoControls extends Error {
  override readonly name = 'NoControls'
  readonly hasAnswered: boolean

  constructor(at: string, hasAnswered: boolean, cause: unknown) {
    super(
      `${hasAnswered ? `${at} has no controls` : `nothing answers at ${at}`}: start the broker with --controls PORT`,
      {
        cause,
      },
    )
    this.hasAnswered = hasAnswered
  }
}

const originOf = (at: string): string =>
  at
    .replace(/\/$/, '')
    .replace(/^\d+$/, 'localhost:$&')
    .replace(/^(?!https?:\/\/)/, 'http://')

/** The parameters of a route's path, and then its required fields. */
export const argumentsOf = ({ path, fields = {} }: ControlEndpoint): string[] => [
  ...namesInPath(path),
  ...Object.keys(fields).filter((name) => fields[name]!.required),
]

/** Sends a request with the values that the route knows, and returns the JSON of the answer. */
export async function requestRoute(
  { at, token }: ControlsAddress,
  { method, path: pattern, fields = {} }: ControlEndpoint,
  values: Readonly<Record<string, unknown>>,
  parse: (text: string) => unknown = JSON.parse,
  signal?: AbortSignal,
): Promise<unknown> {
  const given = Object.entries(fields).flatMap(([name, { type }]) => {
    const value = name.endsWith('Ms') ? fromTemporal(name, 'duration', values[name]) : values[name]
    return value === undefined ? [] : [[name, type === 'string' && Array.isArray(value) ? value.join(',') : value]]
  })
  const filled = pattern.replace(/\{(\w+)\}/g, (_, name) => encodeURIComponent(String(values[name])))
  const query = method === 'POST' || given.length === 0 ? '' : `?${new URLSearchParams(given as [string, string][])}`
  const request = {
    method,
    headers: token === undefined ? {} : { authorization: `Bearer ${token}` },
    body: method === 'POST' ? JSON.stringify(Object.fromEntries(given)) : undefined,
    signal,
    ...ANSWER_LIMITS,
  }
  let answer: { status: number; body: Buffer } | undefined
  let json: { error?: string }
  try {
    answer = await exchangeHttp(new URL(originOf(at) + filled + query), request)
    json = parse(String(answer.body)) as typeof json
  } catch (cause) {
    signal?.throwIfAborted()
    throw new NoControls(at, answer !== undefined, cause)
  }
  if (answer.status === 200) return json
  throw new (answer.status === 504 ? WaitTimeout : Error)(json.error)
}

/**
 * Calls a route such as `GET /groups/{group}` as a function. Its arguments are those of `argumentsOf`, and then an object
 * with the other fields.
 */
export async function callRoute(address: ControlsAddress, name: string, args: readonly unknown[]): Promise<unknown> {
  const route = ALL_ROUTES.find(({ method, path }) => `${method} ${path}` === name)!
  const names = argumentsOf(route)
  const missing = names.find((_, at) => args[at] === undefined || args[at] === '')
  if (missing !== undefined) throw new TypeError(`the argument ${missing} is missing`)
  const options = (args[names.length] ?? {}) as WaitOptions
  // Only the packages for other languages answer questions.
  const optional = Object.keys(route.fields ?? {}).filter((field) => !names.includes(field) && field !== 'idle')
  const isWait = optional.includes('timeoutMs')
  if (optional.length > 0) checkOptionNames(options, isWait ? [...optional, 'signal'] : optional)
  if (isWait) checkSignal(options)
  const values = { ...(optional.length > 0 && options), ...Object.fromEntries(names.map((one, at) => [one, args[at]])) }
  const answer = requestRoute(address, route, withTopicNames(values), undefined, isWait ? options.signal : undefined)
  return revived(await answer, route.returns)
}

/** Turns the times of an answer into dates, and an empty answer into undefined. */
function revived(json: unknown, given: Shape<unknown>): unknown {
  const name = (given.$ref as string | undefined)?.split('/').at(-1) as keyof typeof SCHEMAS | undefined
  if (name === 'Nothing' || name === 'Asking') return undefined
  const { format, items, properties } = (name ? SCHEMAS[name] : given) as {
    format?: string
    items?: Shape<unknown>
    properties?: Record<string, Shape<unknown>>
  }
  if (format === 'date-time') return new Date(json as string)
  if (items && Array.isArray(json)) return json.map((item) => revived(item, items))
  if (!properties || json === null) return json
  const fields = Object.entries(json as object)
  return Object.fromEntries(
    fields.map(([key, value]) => [key, properties[key] ? revived(value, properties[key]) : value]),
  )
}
