import { inputOf } from '../../../http/endpoint.ts'
import { allOf, bearerToken, localHost, noWebPages } from '../../../http/guards.ts'
import { longJsonReply } from '../../../http/long-reply.ts'
import { openApiOf } from '../../../http/openapi.ts'
import { jsonReply, type Route, type RouteTable, statusOf } from '../../../http/routes.ts'
import { VERSION } from '../../../node/version.ts'
import { WaitTimeout } from '../../local-cluster/waits.ts'
import { ALL_ROUTES, type ControlEndpoint, type Controlled } from './http-routes.ts'
import { SCHEMAS } from './http-schemas.ts'

const MAX_BODY_BYTES = 64 * 1024

const FAILURES = {
  400: 'The request is wrong.',
  401: 'The broker has a token, and the request lacks it.',
  403: 'The request comes from a web page or, without a token, not from this machine.',
  413: 'The body has too many bytes or too many JSON values.',
  429: 'The broker holds too many bodies of other requests.',
  504: 'The wait has reached its time limit.',
}

export const openApi = (version: string): object =>
  openApiOf({ title: 'Odradek in tests', version, endpoints: ALL_ROUTES, failures: FAILURES, schemas: SCHEMAS })

/**
 * Returns the HTTP routes through which a test controls the broker. Each request must send `token` as its bearer token,
 * unless `token` is null.
 */
export function controlsTable(controlled: Controlled, token: string | null): RouteTable {
  const access =
    token === null
      ? localHost('without odradek.controls.token, the host in the URL must be localhost')
      : bearerToken(token, 'this needs the header Authorization: Bearer with the value of odradek.controls.token')
  return {
    routes: [
      { method: 'GET', path: '/openapi.json', run: () => jsonReply(openApi(VERSION)) },
      ...ALL_ROUTES.map((endpoint) => controlRoute(endpoint, controlled)),
    ],
    guard: allOf(noWebPages('web pages may not control the broker'), access),
    failure: (error) => jsonReply({ error: error.message }, error instanceof WaitTimeout ? 504 : statusOf(error, 400)),
  }
}

export const controlRoute = (endpoint: ControlEndpoint, controlled: Controlled): Route => ({
  method: endpoint.method,
  path: endpoint.path,
  run: async (request, path) => {
    const input = await inputOf(endpoint, request, path, MAX_BODY_BYTES)
    return longJsonReply(await endpoint.run(controlled, input, path))
  },
})
