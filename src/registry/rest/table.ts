import type { Logger } from '../../base/logger.ts'
import type { TimeSlicer } from '../../base/scheduling/time-slicer.ts'
import { fitCache, meteredCache } from '../../base/system/memory.ts'
import { BodyTooLarge } from '../../http/body.ts'
import { allOf, basicLogin, localHost, sameOrigin } from '../../http/guards.ts'
import { type Guard, HttpError, type HttpRequest, type Reply, type RouteTable } from '../../http/routes.ts'
import { isSameSecret } from '../../security/secrets.ts'
import { parseLogins, type RegistryConfig } from '../config.ts'
import { CODE, RegistryError } from '../errors.ts'
import type { JobRunner } from '../jobs/runner.ts'
import type { Store } from '../store.ts'
import { type Call, ENDPOINTS, type Endpoint } from './endpoints.ts'

const CONTENT_TYPE = 'application/vnd.schemaregistry.v1+json'
/**
 * The maximum size of a request body. It leaves room for the largest allowed schema, even when the schema's quotation
 * marks and line ends are escaped.
 */
const MAX_BODY_BYTES = 2_500_000
const MAX_DESCRIPTOR_BYTES = 8 * 1024 * 1024

export interface RestOptions {
  readonly store: Store
  readonly slicer: TimeSlicer
  readonly jobs: JobRunner
  readonly config: RegistryConfig
  readonly logger: Logger
  /** Rejects HTTP requests that the node is not ready to serve. This check runs after authentication. */
  readonly guard: Guard
}

/** Returns the REST API that the clients of Confluent's Schema Registry use. */
export function restTable({ store, slicer, jobs, config, logger, guard }: RestOptions): RouteTable {
  const descriptors: Call['descriptors'] = meteredCache(fitCache(MAX_DESCRIPTOR_BYTES))
  const answer = async (endpoint: Endpoint, request: HttpRequest, path: Call['path']): Promise<Reply> => {
    const hasBody = endpoint.method === 'POST' || endpoint.method === 'PUT'
    const body = hasBody ? await request.json(MAX_BODY_BYTES) : {}
    const client = (request.headers['confluent-client-version'] ?? request.headers['user-agent'])?.toString()
    const call = { path, query: request.query, body, client, store, jobs, descriptors }
    const result = await ('write' in endpoint
      ? store.write(endpoint.write(call))
      : store.read((state) => slicer.run(() => endpoint.read(state, call))))
    return { type: CONTENT_TYPE, body: await bodyOf(endpoint, result, slicer) }
  }
  return {
    routes: ENDPOINTS.map((endpoint) => ({
      method: endpoint.method,
      path: endpoint.path,
      run: (request, path) => answer(endpoint, request, path),
    })),
    guard: allOf(sameOrigin, accessOf(config), guard),
    hasAllPaths: true,
    ignoresExtraSlashes: true,
    failure: (error) => failure(error, logger),
  }
}

function bodyOf({ form }: Endpoint, result: unknown, slicer: TimeSlicer): Reply['body'] | Promise<string> {
  if (form === 'list') return listOf(result as unknown[], slicer)
  return form === 'text' ? (result as string) : slicer.run(() => JSON.stringify(result))
}

async function* listOf(items: readonly unknown[], slicer: TimeSlicer): AsyncIterable<string> {
  yield '['
  for (const [at, item] of items.entries()) yield await slicer.run(() => `${at > 0 ? ',' : ''}${JSON.stringify(item)}`)
  yield ']'
}

function accessOf(config: RegistryConfig): Guard {
  const users = config['odradek.schema.registry.users']
  if (users !== null) {
    const logins = parseLogins(users)!.map(({ user, password }) => `${user}:${password}`)
    return basicLogin('Schema registry', ({ user, password }) =>
      logins.some((login) => isSameSecret(login, `${user}:${password}`)),
    )
  }
  if (config['odradek.schema.registry.unprotected']) return () => {}
  return localHost(
    'the host in the URL must be localhost, unless odradek.schema.registry.users or odradek.schema.registry.unprotected is set',
  )
}

/**
 * Converts an error to a JSON response with an `error_code`. Even the 404 for an unknown route needs this format,
 * because clients parse it to detect which routes a registry supports.
 */
function failure(error: Error, logger: Logger): Reply {
  const reply = (status: number, code: number, message = error.message): Reply => ({
    status,
    type: CONTENT_TYPE,
    body: JSON.stringify({ error_code: code, message }),
  })
  if (error instanceof BodyTooLarge) return reply(422, CODE.TOO_LARGE, `Invalid schema: ${error.message}`)
  if (error instanceof HttpError) return reply(error.status, error.status)
  if (error instanceof RegistryError) return reply(error.status, error.code)
  logger.error('a request to the schema registry failed', { error })
  return reply(500, 500)
}
