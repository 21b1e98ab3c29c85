import { localHost } from '../../http/guards.ts'
import { type Guard, jsonReply, type RouteTable, statusOf, textReply } from '../../http/routes.ts'
import type { AdminOptions } from './admin-server.ts'
import { Probes } from './probes.ts'
import { Scraper } from './scraper.ts'

/**
 * Keeps the names of topics and groups from a web site that points its name at this machine. Browsers always send
 * Accept-Language. Scrapers do not, and may reach a loopback port under any name, such as host.docker.internal.
 */
export const notRebound: Guard = (request) => {
  const { headers } = request
  // Node's fetch sends it too, with Sec-Fetch-Mode alone. A browser sends that only with Sec-Fetch-Site, and no page can set either.
  const isNodeFetch = headers['sec-fetch-mode'] !== undefined && headers['sec-fetch-site'] === undefined
  if (headers['accept-language'] === undefined || isNodeFetch) return
  return localHost('in a browser, the host in the URL must be localhost')(request)
}

/** Returns the routes for Prometheus and for supervisors. */
export function monitoringTable(options: AdminOptions): RouteTable & { stop(): void } {
  const { config } = options
  const nodeId = config['node.id']
  const probes = new Probes(nodeId, options)
  const health = () => {
    const { status, ...details } = probes.health()
    return jsonReply({ status, nodeId, roles: config['process.roles'], ...details }, status === 'ok' ? 200 : 503)
  }
  const ready = () => {
    const readiness = probes.readiness()
    return jsonReply(readiness, readiness.status === 'ready' ? 200 : 503)
  }
  const scraper = new Scraper(options, probes)
  const metrics = async () => {
    const { contentType, text } = await scraper.scrape()
    return { type: contentType, body: text }
  }
  return {
    routes: [
      { method: 'GET', path: '/live', run: () => jsonReply({ status: 'live' }) },
      { method: 'GET', path: '/ready', run: ready },
      { method: 'GET', path: '/health', run: health },
      { method: 'GET', path: '/metrics', run: metrics },
    ],
    failure: (error) => textReply(error.message, statusOf(error, 500)),
    stop: () => scraper.close(),
  }
}
