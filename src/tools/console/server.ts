// The HTTP server of the console. This file is loaded only when a console is opened.

import { type HttpAddress, httpUrl } from '../../http/address.ts'
import { inputOf } from '../../http/endpoint.ts'
import { allOf } from '../../http/guards.ts'
import { HttpError, type HttpRequest, jsonReply, type Route, type RouteTable } from '../../http/routes.ts'
import { type HttpServerOptions, openHttpServer } from '../../http/server.ts'
import { formatHostPort } from '../../net/listener.ts'
import { VERSION } from '../../node/version.ts'
import { withNearestTopic } from '../client/missing-topic.ts'
import { controlRoute } from '../controls/http/http-controls.ts'
import type { Controlled } from '../controls/http/http-routes.ts'
import type { StatedFormats } from '../records/stated-formats.ts'
import { Access, logOutGuard, type Secrets } from './access.ts'
import type { About } from './answers.ts'
import { controllerView } from './controller-view.ts'
import { type ConsoleEndpoint, changes } from './endpoint.ts'
import { fileRoutes } from './files.ts'
import type { OpenConsole } from './open.ts'
import { CONTROLS, consoleOpenApi } from './openapi.ts'
import type { Registry } from './registry.ts'
import { answer, failure, failurePage, loggedOutPage } from './replies.ts'
import type { NodeImages } from './rights.ts'
import { ENDPOINTS } from './routes/index.ts'
import { serdesOf } from './serdes.ts'
import type { Target } from './sessions.ts'
import type { RouteThread } from './thread/route-thread.ts'

const MAX_BODY_BYTES = 1024 * 1024

export interface ConsoleOptions extends Pick<HttpServerOptions, 'key' | 'tls'>, Secrets {
  readonly at: HttpAddress
  readonly target: Target
  readonly configuredUsers?: readonly string[]
  readonly isReadOnly: boolean
  /**
   * Returns the schema registry. The console calls this function for each HTTP request and does not keep the result,
   * because schema ids may change when a test resets the broker.
   */
  readonly registry: (() => Registry) | undefined
  /** The schema registry's URL, without any password. The page shows this URL to users. */
  readonly registryUrl?: string | undefined
  readonly formats: StatedFormats
  readonly controlled: Controlled | undefined
  /**
   * Returns the metadata images of the Odradek nodes that run in this process. The console reads these images to detect
   * that a user's permissions have changed.
   */
  readonly images?: (() => NodeImages) | undefined
  /**
   * The worker thread that handles expensive HTTP requests if the console shares a process with a broker. Closing the
   * console ends the thread.
   */
  readonly thread?: RouteThread
}

/**
 * Starts the console's HTTP server. Throws NetworkError if it cannot listen at the address, and ConfigError if the web
 * page has not been built.
 */
export async function openConsole(options: ConsoleOptions): Promise<OpenConsole> {
  const { at, key, tls, target, isReadOnly, controlled } = options
  const access = new Access(target, options, options.images)
  const unlessReadOnly = (route: Route, onlyReads = false): Route =>
    isReadOnly && changes({ ...route, onlyReads }) ? { ...route, run: refuseChange } : route
  const controls: RouteTable = {
    routes: controlled ? CONTROLS.map((control) => unlessReadOnly(controlRoute(control, controlled))) : [],
    guard: allOf(access.guard, access.controlsGuard),
    failure: (error) => failure(error, 400),
  }
  const files = fileRoutes()
  const start: RouteTable = {
    routes: files.filter(({ path }) => path === '/'),
    guard: access.fileGuard,
    failure: failurePage,
  }
  // A browser sends Origin for a module script, and it differs from a Host that a proxy has rewritten.
  const parts: RouteTable = {
    routes: files.filter(({ path }) => path !== '/'),
    guard: (request) => access.fileGuard({ ...request, headers: { ...request.headers, origin: undefined } }),
    failure: (error) => failure(error, 500),
  }
  const logOut: RouteTable = {
    routes: [{ method: 'GET', path: '/logout', run: loggedOutPage }],
    guard: logOutGuard,
    failure: failurePage,
  }
  const pages: RouteTable = {
    routes: [
      { method: 'GET', path: '/openapi.json', run: () => jsonReply(consoleOpenApi(VERSION)) },
      { method: 'GET', path: '/api/about', run: async (request) => answer(await about(options, access, request)) },
      ...ENDPOINTS.map((each) => unlessReadOnly(routeOf(each, options, access), each.onlyReads)),
    ],
    guard: access.guard,
    hasAllPaths: true,
    failure: (error) => failure(error, 500),
  }
  const server = await openHttpServer({ at, key, tls, tables: [controls, start, parts, logOut, pages] })
  const close = async () => {
    await server.close()
    await Promise.all([access.sessions.close(), options.thread?.close()])
  }
  return { url: httpUrl(server.address), close }
}

function refuseChange(): never {
  throw new HttpError(403, 'This console is read-only.')
}

async function about(options: ConsoleOptions, access: Access, request: HttpRequest): Promise<About> {
  const { target, isReadOnly, registry, controlled } = options
  const hasControls = controlled !== undefined && (await access.mayControl(request))
  return {
    version: VERSION,
    bootstrapServers: target.servers.map(formatHostPort).join(),
    user: access.loginOf(request)?.user ?? null,
    hasLogin: target.mechanisms.length > 0 || options.password !== null,
    isReadOnly,
    hasControls,
    hasNodeControls: hasControls && controlled.members !== undefined,
    hasRegistry: registry !== undefined,
    registryUrl: options.registryUrl ?? null,
    isInBroker: target.isBesideBroker ?? false,
    usesTls: target.security.tls !== undefined,
    saslMechanism: target.mechanisms[0] ?? target.security.login?.mechanism ?? null,
    faults: controlled?.controls.faults.list().map(({ description }) => (hasControls ? description : 'hidden')) ?? [],
    stalled: controlled?.members?.().flatMap(({ id, isStalled }) => (isStalled ? id : [])) ?? [],
    clockAheadMs: controlled
      ? Math.max(0, Math.round(controlled.controls.clock.now.getTime() - target.system.clock.wallMs()))
      : 0,
  }
}

function routeOf(endpoint: ConsoleEndpoint, options: ConsoleOptions, access: Access): Route {
  const { formats, controlled, target, thread, configuredUsers } = options
  const clock = controlled ? { wallMs: () => controlled.controls.clock.now.getTime() } : target.system.clock
  return {
    method: endpoint.method,
    path: endpoint.path,
    run: async (request, path) => {
      const { topic = '' } = path
      const input = await inputOf(endpoint, request, path, MAX_BODY_BYTES)
      const login = access.loginOf(request)
      if (thread && endpoint.readsAll)
        return thread.run({ path: endpoint.path, topic, input, login, mechanism: access.sessions.mechanismOf(login) })
      if (changes(endpoint)) await access.beforeChange(login)
      const client = await access.clientOf(login)
      const controller = () => access.sessions.clientOf(login, 'controller').then(controllerView)
      try {
        const registry = options.registry?.()
        const serdes = serdesOf(formats, registry?.lookup)
        const topicId = input.topicId as string | undefined
        const call = { client, topic, topicId, registry, serdes, clock, controller, configuredUsers }
        return await answer(await endpoint.run(call, input, path))
      } catch (error) {
        throw await withNearestTopic(client, error)
      }
    },
  }
}
