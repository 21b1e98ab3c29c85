import { endpointsOf } from '../../http/endpoint.ts'
import { openApiOf } from '../../http/openapi.ts'
import { object, orNull } from '../../http/shape.ts'
import { ChaosTimeline } from '../controls/chaos-timeline.ts'
import { type ControlEndpoint, type Controlled, ROUTES } from '../controls/http/http-routes.ts'
import { SCHEMAS } from '../controls/http/http-schemas.ts'
import { About } from './answers.ts'
import { ENDPOINTS } from './routes/index.ts'

const TIMELINE = endpointsOf<Controlled, unknown>()({
  method: 'GET',
  path: '/timeline',
  doc: 'Returns the course of the current or the last chaos run: its failures, and the replicas of each partition.',
  returns: object({ run: orNull(ChaosTimeline) }),
  run: ({ timeline }) => ({ run: timeline?.() ?? null }),
})

/**
 * The endpoints with which a test controls the cluster, for example by injecting faults. A user can also call them from
 * the web page.
 */
export const CONTROLS: readonly ControlEndpoint[] = [...ROUTES, TIMELINE]
  .filter(({ path }) => /^\/(faults|clock|reset|nodes|timeline)\b/.test(path))
  .map((route) => ({
    ...route,
    path: `/api/controls${route.path}`,
  }))

const ABOUT = { method: 'GET', path: '/api/about', doc: 'Returns what this console offers.', returns: About } as const

const FAILURES = {
  400: 'The request is wrong, or a broker has refused it.',
  401: 'The console has a login or a token, and the request lacks it.',
  403: 'The request comes from another site, the console is read-only, or the ACLs of the login forbid it.',
  404: 'There is no such topic, record, group or subject.',
  409: 'The target is not what the request says that it was, and nothing was changed.',
  413: 'The body has too many bytes or too many JSON values, or the record is too large for the console.',
  429: 'The console has too many logins or bodies at a time, or too many wrong passwords came from this address.',
  501: 'The cluster cannot tell this.',
  503: 'No broker answers.',
}

export const consoleOpenApi = (version: string): object =>
  openApiOf({
    title: 'Odradek console',
    version,
    endpoints: [ABOUT, ...ENDPOINTS, ...CONTROLS],
    failures: FAILURES,
    schemas: SCHEMAS,
  })
