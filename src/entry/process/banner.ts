import { join } from 'node:path'
import { formatHostPort } from '../../net/listener.ts'
import type { NodeSetup } from '../../node/config/options.ts'
import type { Node } from '../../node/node.ts'
import { VERSION } from '../../node/version.ts'
import type { ChildReport } from './child-nodes.ts'
import type { NodeAddresses } from './ready-line.ts'

type DataDirs = Pick<NodeSetup, 'dataDirs' | 'temporary'> & { readonly clientDir?: string | undefined }

/** Returns the text that is printed when a node is ready: its bootstrap address, listeners and data directory. */
export function banner(node: Node, own: NodeAddresses, data: DataDirs, children: readonly ChildReport[] = []): string {
  const controller = node.controllerEndpoint
  return text([
    `odradek ${VERSION}  node ${node.nodeId}  cluster ${node.clusterId}`,
    ...addressLine('bootstrap', [own]),
    ...(controller ? [`controller: ${formatHostPort(controller)}`] : []),
    ...node.listeners.map(
      ({ name, bound, advertised, isPerClient }) =>
        `listening ${name} ${bound.map(formatHostPort).join(', ')} -> advertised as ${formatHostPort(advertised)}` +
        (isPerClient
          ? ', or the address at which a connection arrives (odradek.advertise.connected.address.enable)'
          : ''),
    ),
    dataLine(data),
    `profile: ${node.profile}`,
    ...clientLines(data),
    ...addressLine('schemaRegistry', [own]),
    ...addressLine('metrics', [own]),
    ...addressLine('controls', [own]),
    ...addressLine('console', [own]),
    ...children.map(({ addresses, pid }) =>
      [`node ${addresses.id}: ${addresses.bootstrap}`, `pid ${pid}`, ...addressLine('metrics', [addresses])].join('  '),
    ),
  ])
}

/**
 * Returns the startup banner for a cluster whose nodes all run in this process. The banner is printed once the cluster
 * is ready.
 */
export function clusterBanner(first: Node, nodes: readonly NodeAddresses[], data: DataDirs): string {
  const controllers = nodes.filter(({ bootstrap }) => bootstrap === null).map(({ id }) => `node ${id}`)
  return text([
    `odradek ${VERSION}  nodes ${nodes.map(({ id }) => id).join(', ')}  cluster ${first.clusterId}`,
    ...addressLine('bootstrap', nodes),
    ...(controllers.length === 0 ? [] : [`controllers: ${controllers.join(', ')}`]),
    dataLine(data),
    `profile: ${first.profile}`,
    ...clientLines(data),
    ...addressLine('schemaRegistry', nodes),
    ...addressLine('metrics', nodes),
    ...addressLine('controls', nodes),
    ...addressLine('console', nodes.slice(0, 1)),
  ])
}

const text = (lines: readonly string[]): string => `${lines.join('\n')}\nready in ${Math.round(performance.now())} ms\n`

const dataLine = ({ temporary, dataDirs }: DataDirs): string =>
  `data: ${temporary ? 'a temporary directory, removed at exit (keep it with --data-dir)' : dataDirs.join(', ')}`

const clientLines = ({ clientDir }: DataDirs): string[] =>
  clientDir === undefined
    ? []
    : [
        `files for clients: ${clientDir}`,
        `  odradek and Java: --command-config ${join(clientDir, 'client.properties')}`,
        `  kcat: -F ${join(clientDir, 'kcat.conf')}`,
      ]

function addressLine(kind: Exclude<keyof NodeAddresses, 'id'>, nodes: readonly NodeAddresses[]): string[] {
  const addresses = nodes.flatMap((node) => node[kind] ?? [])
  const label = kind === 'schemaRegistry' ? 'schema registry' : kind
  // The lists of bootstrap addresses and schema registry URLs contain no spaces, so that they can be pasted into the
  // configuration of a client.
  const separator = kind === 'bootstrap' || kind === 'schemaRegistry' ? ',' : ', '
  return addresses.length === 0 ? [] : [`${label}: ${addresses.join(separator)}`]
}
