import { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { router } from '../../http/router.ts'
import { HttpError } from '../../http/routes.ts'
import type { NodeRegistry } from '../../node/registry/node-registry.ts'
import type { SchemaLookup } from '../../registry/records/lookup.ts'
import { type RegistryClient, RegistryClientError } from '../../registry/records/registry-client.ts'

/** A schema registry, in this process or behind a URL. */
export interface Registry {
  readonly lookup: SchemaLookup
  /** Sends a request to the registry's REST API, and returns the response body. A GET gives undefined for status 404. */
  request(method: 'GET' | 'POST' | 'DELETE', path: string, body?: object): Promise<unknown>
}

/** A change whose answer is lost may have been made. The status 502 tells the page so. */
function inDoubt(error: Error): never {
  const isLost = error instanceof RegistryClientError && error.message.includes('cannot be reached')
  throw isLost ? new HttpError(502, error.message) : error
}

export const remoteRegistry = (client: RegistryClient): Registry => ({
  lookup: client,
  request: (method, path, body) =>
    method === 'GET' ? client.get(path) : client.request(method, path, body).catch(inDoubt),
})

/**
 * Returns a client for the schema registry of a node in this process. The client calls the registry's route handlers
 * directly, without HTTP or a login.
 */
export function localRegistry(registry: NodeRegistry | undefined, mayChange: boolean): Registry {
  if (registry === undefined) throw new HttpError(503, 'No node is running.')
  let route: ReturnType<typeof router> | undefined
  const request: Registry['request'] = async (method, path, json = {}) => {
    if (method !== 'GET' && !mayChange)
      throw new HttpError(403, 'The schema registry has a login, so the console needs a login to change schemas.')
    const [pathname = '', search] = path.split('?')
    route ??= router([registry.table])
    const { status = 200, body } = await route({
      method,
      pathname,
      query: new URLSearchParams(search),
      headers: {},
      remote: { host: '', port: 0 },
      signal: new AbortController().signal,
      json: async () => ({ ...json }),
    })
    const answer = JSON.parse(await text(Readable.from(body)))
    if (status === 200 || (status === 404 && method === 'GET')) return status === 200 ? answer : undefined
    if (status < 500) throw new HttpError(400, answer.message)
    throw new HttpError(502, `The schema registry: ${answer.message}`)
  }
  return { lookup: registry.lookup, request }
}
