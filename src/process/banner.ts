import type { Cluster } from '../library/cluster.ts'
import { formatHostPort } from '../net/listener.ts'
import type { NodeSetup } from '../node/config/options.ts'
import type { Node } from '../node/node.ts'
import { VERSION } from '../node/version.ts'

/** Returns the text on standard output when the broker is ready: bootstrap address, listeners, data directory. */
export function banner(broker: Node, setup: NodeSetup, readyMs: number, childLines: readonly string[] = []): string {
  const [first] = broker.listeners
  const controller = broker.controllerEndpoint
  const lines = [
    `odradek ${VERSION}  node ${broker.nodeId}  cluster ${broker.clusterId}`,
    ...(first ? [`bootstrap: ${formatHostPort(first.advertised)}`] : []),
    ...(controller ? [`controller: ${formatHostPort(controller)}`] : []),
    ...broker.listeners.map(
      ({ name, bound, advertised }) =>
        `listening ${name} ${bound.map(formatHostPort).join(', ')} -> advertised as ${formatHostPort(advertised)}`,
    ),
    setup.temporary
      ? 'data: a temporary directory, removed at exit (keep it with --data-dir)'
      : `data: ${setup.dataDirs.join(', ')}`,
    ...adminLine([broker]),
    ...childLines,
    `ready in ${Math.round(readyMs)} ms`,
  ]
  return `${lines.join('\n')}\n`
}

/** Returns the line for a further node of `start --processes`, which is this process. */
export const childLine = (broker: Node): string =>
  [
    `node ${broker.nodeId}: ${formatHostPort(broker.listeners[0]!.advertised)}`,
    `pid ${process.pid}`,
    ...adminLine([broker]),
  ].join('  ')

function adminLine(brokers: readonly Node[]): string[] {
  const urls = brokers.flatMap(({ adminAddress }) =>
    adminAddress ? `http://${formatHostPort(adminAddress)}/metrics` : [],
  )
  return urls.length === 0 ? [] : [`metrics: ${urls.join(', ')}`]
}

/** Returns the text for a cluster in one process. */
export function clusterBanner(cluster: Cluster, dataDir: string, temporary: boolean, readyMs: number): string {
  const lines = [
    `odradek ${VERSION}  nodes ${cluster.nodes.map(({ id }) => id).join(', ')}  cluster ${cluster.clusterId}`,
    `bootstrap: ${cluster.nodes.map(({ broker }) => formatHostPort(broker!.listeners[0]!.advertised)).join(',')}`,
    temporary ? 'data: a temporary directory, removed at exit (keep it with --data-dir)' : `data: ${dataDir}`,
    ...adminLine(cluster.nodes.map(({ broker }) => broker!)),
    `ready in ${Math.round(readyMs)} ms`,
  ]
  return `${lines.join('\n')}\n`
}
