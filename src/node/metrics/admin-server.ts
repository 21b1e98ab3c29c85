import { isLoopback } from '../../base/loopback.ts'
import type { HostPort } from '../../base/network.ts'
import type { Clock } from '../../base/time.ts'
import { parseHttpAddress } from '../../http/address.ts'
import { type RouteTable, textReply } from '../../http/routes.ts'
import type { HttpServer } from '../../http/server.ts'
import type { BrokerConfig } from '../config/config.ts'
import type { NodeHooks } from '../hooks.ts'
import type { NodeComponents } from '../node-components.ts'
import type { NodeTls } from '../tls.ts'

/**
 * Returns the HTTP listener settings for an extra node on this machine. The extra node cannot listen on the first
 * node's addresses, so `move` picks a replacement for each address. `config` is the first node's configuration.
 */
export function movedAdminListeners(config: BrokerConfig, move: (first: HostPort) => string): Record<string, string> {
  const moved = (
    ['odradek.admin.listener', 'odradek.metrics.listener', 'odradek.schema.registry.listener'] as const
  ).flatMap((key) => {
    const first = parseHttpAddress(config[key] ?? '')
    return first === undefined ? [] : [[key, `${first.isHttps ? 'https://' : ''}${move(first)}`]]
  })
  return Object.fromEntries(moved)
}

/**
 * Returns a message that says why the HTTP endpoints for tests (the test controls) cannot be used with these settings,
 * or undefined if there is no problem.
 */
export function problemOfControls(config: BrokerConfig): string | undefined {
  if (!config['odradek.controls.enable']) return undefined
  const listener = parseHttpAddress(config['odradek.admin.listener'] ?? '')
  if (listener === undefined) return 'odradek.controls.enable needs odradek.admin.listener, where it takes requests'
  if (config['odradek.controls.token'] !== null || isLoopback(listener.host)) return undefined
  return `odradek.controls.enable needs odradek.controls.token, since others reach odradek.admin.listener at ${listener.host}`
}

/**
 * Returns a warning if the HTTP test endpoints are enabled without a token and would therefore let any local program
 * bypass the ACLs.
 */
export function warningOfControls(config: BrokerConfig): string | undefined {
  const isOpen = config['odradek.controls.enable'] && !config['odradek.controls.token']
  if (!isOpen || config['authorizer.class.name'] === '') return undefined
  return (
    'the test controls ignore ACLs, so every program on this machine can read and change all topics through them: ' +
    'set odradek.controls.token'
  )
}

export interface AdminOptions {
  readonly config: BrokerConfig
  readonly clock: Clock
  readonly hooks: NodeHooks | undefined
  readonly tls?: NodeTls | undefined
  components(): NodeComponents | undefined
  status(): 'ok' | 'starting' | 'stopping'
}

const notFound = (places: string): RouteTable => ({
  routes: [],
  hasAllPaths: true,
  failure: () => textReply(`Not found. This server has ${places}.`, 404),
})

async function otherTables({ hooks, config }: AdminOptions, hasControls: boolean): Promise<RouteTable[]> {
  if (hooks === undefined || !hasControls) return [notFound('/metrics, /live, /ready and /health')]
  return [
    await hooks.loadControls(config['odradek.controls.token']),
    notFound('/metrics, /live, /ready, /health, and the test controls that /openapi.json describes'),
  ]
}

/**
 * Starts the server for metrics and health if `odradek.admin.listener` is set. The server's modules are imported now
 * and not on the first request, because an upgrade may have replaced the program's files by the time a request arrives.
 */
export async function openAdmin(options: AdminOptions): Promise<HttpServer | undefined> {
  const { config, tls } = options
  if (config['odradek.admin.listener'] === null) return undefined
  const [{ openHttpServer }, { monitoringTable, notRebound }] = await Promise.all([
    import('../../http/server.ts'),
    import('./routes.ts'),
  ])
  const metrics = monitoringTable(options)
  const servers: HttpServer[] = []
  const open = async (key: 'odradek.admin.listener' | 'odradek.metrics.listener', hasControls: boolean) => {
    const at = parseHttpAddress(config[key] ?? '')
    if (at === undefined) return
    const table = isLoopback(at.host) ? { ...metrics, guard: notRebound } : metrics
    servers.push(await openHttpServer({ at, key, tls, tables: [table, ...(await otherTables(options, hasControls))] }))
  }
  const close = async () => {
    metrics.stop()
    for (const server of servers) await server.close()
  }
  try {
    await open('odradek.admin.listener', config['odradek.controls.enable'])
    await open('odradek.metrics.listener', false)
    return { address: servers[0]!.address, close }
  } catch (error) {
    await close()
    throw error
  }
}
