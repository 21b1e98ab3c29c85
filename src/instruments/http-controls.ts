import type { IncomingMessage } from 'node:http'
import { decodeTextFile } from '../base/text-file.ts'
import type { JsonResponse } from '../node/hooks.ts'
import { isLoopback } from '../node/loopback.ts'
import { VERSION } from '../node/version.ts'
import { isSameSecret } from '../security/secrets.ts'
import type { RunningNode, TestControls } from './controls.ts'
import { ALL_ROUTES, type Endpoint } from './http-routes.ts'
import { openApi } from './openapi.ts'
import { WaitTimeout } from './waits.ts'

const MAX_BODY_BYTES = 64 * 1024
const MAX_RECORDS_BYTES = 32 * 1024 * 1024

interface Controlled {
  readonly controls: TestControls
  /** Returns the nodes of a cluster in this process. */
  readonly members: (() => readonly RunningNode[]) | undefined
}

/**
 * Answers a request for the test controls as JSON. Returns undefined for a path that the controls do not have.
 * @param token required in each request unless null
 */
export async function answerControls(
  request: IncomingMessage,
  { controls, members }: Controlled,
  token: string | null,
): Promise<JsonResponse | undefined> {
  const [pathname = '', search] = (request.url ?? '').split('?', 2)
  const routes = ALL_ROUTES.filter(({ path }) => pattern(path).test(pathname))
  const isDescription = pathname === '/openapi.json'
  if (!isDescription && routes.length === 0) return undefined
  const refusal = refusalOf(request, token)
  if (refusal !== undefined) return refusal
  if (isDescription) return { status: 200, json: openApi(VERSION) }
  const route = routes.find(({ method }) => method === request.method)
  if (route === undefined) {
    return failure(405, `${pathname} supports ${routes.map(({ method }) => method).join(' and ')}`)
  }
  try {
    const path = pathParameters(route, pathname)
    if (path.id !== undefined && !/^\d+$/.test(path.id)) throw wrongType('id', 'integer')
    const query = checkedQuery(route, Object.fromEntries(new URLSearchParams(search)))
    const body = route.takesRecords
      ? checkedRecords(await readBody(request, MAX_RECORDS_BYTES))
      : checkedBody(route, await readBody(request, MAX_BODY_BYTES))
    return { status: 200, json: await route.run(controls, { path, query, body }, members?.() ?? []) }
  } catch (error) {
    return failure(error instanceof WaitTimeout ? 504 : 400, (error as Error).message)
  }
}

/** Refuses programs without the token, and web pages, whose requests a local browser would pass on. */
function refusalOf({ headers }: IncomingMessage, token: string | null): JsonResponse | undefined {
  if (headers.origin !== undefined) return failure(403, 'web pages may not control the broker')
  if (token === null) {
    const isLocal = isLoopback((headers.host ?? '').replace(/:\d+$/, ''))
    return isLocal ? undefined : failure(403, 'without odradek.controls.token, the host in the URL must be localhost')
  }
  if (isSameSecret(headers.authorization ?? '', `Bearer ${token}`)) return undefined
  return failure(401, 'this needs the header Authorization: Bearer with the value of odradek.controls.token')
}

const failure = (status: number, error: string): JsonResponse => ({ status, json: { error } })

const PARAMETER = /\{(\w+)\}/g

const pattern = (path: string): RegExp => new RegExp(`^${path.replace(PARAMETER, '(?<$1>[^/]+)')}$`)

function pathParameters({ path }: Endpoint, pathname: string): Record<string, string> {
  const { groups = {} } = pattern(path).exec(pathname)!
  return Object.fromEntries(Object.entries(groups).map(([name, text]) => [name, decodeURIComponent(text)]))
}

async function readBody(request: IncomingMessage, maxBytes: number): Promise<Record<string, unknown>> {
  const chunks: Buffer[] = []
  let bytes = 0
  for await (const chunk of request as AsyncIterable<Buffer>) {
    bytes += chunk.length
    if (bytes > maxBytes) throw new RangeError(`a request has at most ${maxBytes} bytes`)
    chunks.push(chunk)
  }
  if (bytes === 0) return {}
  const body = parseJson(Buffer.concat(chunks))
  if (typeof body !== 'object' || body === null || Array.isArray(body))
    throw new TypeError('the body must be a JSON object')
  return body as Record<string, unknown>
}

function parseJson(bytes: Buffer): unknown {
  try {
    return JSON.parse(decodeTextFile(bytes))
  } catch (error) {
    throw new TypeError(`the body must be a JSON object: ${(error as Error).message}`, { cause: error })
  }
}

function checkedRecords(given: Record<string, unknown>): Record<string, unknown> {
  if (Object.keys(given).join() === 'records') return given
  throw new TypeError('the body must have the one field records, as in {"records":[{"key":"a","value":"b"}]}')
}

function checkedBody({ body = {} }: Endpoint, given: Record<string, unknown>): Record<string, unknown> {
  for (const [name, value] of Object.entries(given)) {
    const { type } = fieldOf(body, name, 'field')
    const isRight = type === 'integer' ? Number.isSafeInteger(value) && Number(value) >= 0 : typeof value === type
    if (!isRight) throw wrongType(name, type)
  }
  const missing = Object.keys(body).find((name) => body[name]!.required && given[name] === undefined)
  if (missing !== undefined) throw new TypeError(`the field ${missing} is missing`)
  return given
}

function checkedQuery({ query = {} }: Endpoint, given: Record<string, string>): Record<string, string> {
  for (const [name, value] of Object.entries(given)) {
    const { type } = fieldOf(query, name, 'parameter')
    if (type === 'integer' && !/^\d+$/.test(value)) throw wrongType(name, type)
  }
  return given
}

function fieldOf(fields: NonNullable<Endpoint['body']>, name: string, kind: string): { readonly type: string } {
  const field = Object.hasOwn(fields, name) ? fields[name] : undefined
  if (field !== undefined) return field
  throw new TypeError(`there is no ${kind} ${name}: ${Object.keys(fields).join(', ') || 'none is allowed here'}`)
}

const wrongType = (name: string, type: string) =>
  new TypeError(`${name} must be a ${type === 'integer' ? 'whole number, 0 or more' : type}`)
