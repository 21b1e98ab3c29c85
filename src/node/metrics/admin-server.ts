import type { IncomingMessage, Server, ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { type HostPort, NetworkError } from '../../base/network.ts'
import type { Clock } from '../../base/time.ts'
import { formatHostPort } from '../../net/listener.ts'
import type { BrokerConfig } from '../config/config.ts'
import type { ControlsHandler, NodeHooks } from '../hooks.ts'
import { isLoopback, loopbackHost } from '../loopback.ts'
import type { NodeComponents } from '../node-components.ts'
import type { NodeTls } from '../tls.ts'
import type { RenderedMetrics } from './render.ts'

export interface AdminAddress extends HostPort {
  readonly isHttps?: boolean
}

export const adminUrl = (address: AdminAddress): string =>
  `${address.isHttps ? 'https' : 'http'}://${formatHostPort(address)}`

/** Parses `host:port` or a port alone, which means 127.0.0.1. Returns undefined for any other text. */
export function parseAdminListener(text: string): AdminAddress | undefined {
  const match = /^(?:https?:\/\/)?(?:(?:\[([^\]]+)\]|([^:[\]/]+)):)?(\d{1,5})\/?$/.exec(text.trim())
  const port = Number(match?.[3])
  if (!match || port > 65_535) return undefined
  return { host: match[1] ?? match[2] ?? loopbackHost(), port, ...(/^\s*https:\//.test(text) && { isHttps: true }) }
}

/** Returns the settings of the HTTP listeners for a further node on this machine. */
export function movedAdminListeners(config: BrokerConfig, move: (first: HostPort) => string): Record<string, string> {
  const moved = (['odradek.admin.listener', 'odradek.metrics.listener'] as const).flatMap((key) => {
    const first = parseAdminListener(config[key] ?? '')
    return first === undefined ? [] : [[key, `${first.isHttps ? 'https://' : ''}${move(first)}`]]
  })
  return Object.fromEntries(moved)
}

/** Returns why the test controls cannot be used with these settings. */
export function problemOfControls(config: BrokerConfig): string | undefined {
  if (!config['odradek.controls.enable']) return undefined
  const listener = parseAdminListener(config['odradek.admin.listener'] ?? '')
  if (listener === undefined) return 'odradek.controls.enable needs odradek.admin.listener, where it takes requests'
  if (config['odradek.controls.token'] !== null || isLoopback(listener.host)) return undefined
  return `odradek.controls.enable needs odradek.controls.token, since others reach odradek.admin.listener at ${listener.host}`
}

interface Health {
  readonly status: 'ok' | 'starting' | 'stopping'
  readonly nodeId: number
  readonly roles: readonly string[]
  /** Leader of the metadata quorum; -1 if unknown. */
  readonly controllerId: number
}

export interface AdminPages {
  readonly controls?: ControlsHandler
  health(): Health
  metrics(): Promise<RenderedMetrics>
}

/** Serves `GET /metrics` for Prometheus and `GET /health` for supervisors: 200 if the node is up, otherwise 503. */
export class AdminServer {
  readonly address: AdminAddress
  readonly #server: Server
  /** Undefined without TLS. */
  readonly #endHandshakes: (() => void) | undefined

  private constructor(server: Server, at: AdminAddress, endHandshakes: (() => void) | undefined) {
    this.#endHandshakes = endHandshakes
    this.#server = server
    this.address = { ...at, port: (server.address() as AddressInfo).port }
  }

  /** @throws NetworkError if it cannot listen at this address */
  static async open(
    at: AdminAddress,
    pages: AdminPages,
    tls: NodeTls | undefined,
    key = 'odradek.admin.listener',
  ): Promise<AdminServer> {
    const { createServer } = await import('node:http')
    const server = createServer((request, response) => void answer(request, response, pages))
    const endHandshakes = at.isHttps ? tls!.secureAdmin(server) : undefined
    return new Promise((resolve, reject) => {
      server.once('error', (error: NodeJS.ErrnoException) =>
        reject(new NetworkError(error.code ?? 'EIO', `${key} ${formatHostPort(at)}: ${error.message}`)),
      )
      // This server alone must not keep the process alive.
      server.listen(at.port, at.host, () => resolve(new AdminServer(server.unref(), at, endHandshakes)))
    })
  }

  close(): Promise<void> {
    return new Promise((resolve) => {
      this.#server.close(() => resolve())
      this.#server.closeAllConnections()
      this.#endHandshakes?.()
    })
  }
}

async function answer(request: IncomingMessage, response: ServerResponse, pages: AdminPages): Promise<void> {
  const controlled = await pages.controls?.(request)
  if (controlled) return send(response, controlled.status, 'application/json', `${JSON.stringify(controlled.json)}\n`)
  const { method, url = '/' } = request
  const path = url.split('?')[0]
  if (path !== '/health' && path !== '/metrics')
    return send(response, 404, 'text/plain', `Not found. This server has ${placesOf(pages)}.\n`)
  if (method !== 'GET' && method !== 'HEAD')
    return send(response, 405, 'text/plain', 'Only GET and HEAD are supported.\n')
  if (path === '/health') {
    const health = pages.health()
    return send(response, health.status === 'ok' ? 200 : 503, 'application/json', `${JSON.stringify(health)}\n`)
  }
  try {
    const { contentType, text } = await pages.metrics()
    send(response, 200, contentType, text)
  } catch (error) {
    send(response, 500, 'text/plain', `${(error as Error).message}\n`)
  }
}

const placesOf = ({ controls }: AdminPages): string =>
  controls ? '/metrics, /health, and the test controls that /openapi.json describes' : '/metrics and /health'

function send(response: ServerResponse, status: number, type: string, body: string): void {
  response.writeHead(status, { 'content-type': type, 'content-length': Buffer.byteLength(body) }).end(body)
}

export interface AdminOptions {
  readonly config: BrokerConfig
  readonly clock: Clock
  readonly hooks: NodeHooks | undefined
  readonly tls?: NodeTls | undefined
  components(): NodeComponents | undefined
  status(): Health['status']
}

async function controlPages({ hooks, config }: AdminOptions): Promise<Partial<AdminPages>> {
  if (hooks === undefined || !config['odradek.controls.enable']) return {}
  return { controls: await hooks.loadControlsHandler(config['odradek.controls.token']) }
}

/**
 * Starts the server for metrics and health if `odradek.admin.listener` is set. Loads all the code it needs at once: an
 * upgrade may replace the program's files while the node runs.
 */
export async function openAdmin(options: AdminOptions): Promise<Pick<AdminServer, 'address' | 'close'> | undefined> {
  const { config, clock, components, status } = options
  const listener = parseAdminListener(config['odradek.admin.listener'] ?? '')
  if (listener === undefined) return undefined
  const [{ nodeMetrics }, { renderMetrics }] = await Promise.all([import('./node-metrics.ts'), import('./render.ts')])
  const pages: AdminPages = {
    health: () => ({
      status: status(),
      nodeId: config['node.id'],
      roles: config['process.roles'],
      controllerId: components()?.quorum.leader.id ?? -1,
    }),
    metrics: async () => {
      const open = components()
      const metrics =
        open &&
        nodeMetrics(open, {
          nodeId: config['node.id'],
          partitions: config['odradek.metrics.partitions'],
          nowMs: () => clock.monotonicMs(),
        })
      return renderMetrics(metrics ?? [])
    },
  }
  const admin = await AdminServer.open(listener, { ...pages, ...(await controlPages(options)) }, options.tls)
  const second = parseAdminListener(config['odradek.metrics.listener'] ?? '')
  if (second === undefined) return admin
  try {
    const metrics = await AdminServer.open(second, pages, options.tls, 'odradek.metrics.listener')
    return { address: admin.address, close: () => admin.close().then(() => metrics.close()) }
  } catch (error) {
    await admin.close()
    throw error
  }
}
