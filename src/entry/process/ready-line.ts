import { ignoreWriteErrors } from '../../base/system/output.ts'
import { httpUrl, parseHttpAddress } from '../../http/address.ts'
import { formatHostPort } from '../../net/listener.ts'
import type { BrokerConfig } from '../../node/config/config.ts'
import type { Node } from '../../node/node.ts'
import { VERSION } from '../../node/version.ts'

/** The addresses of one node's services. An address is null if the node does not offer that service. */
export interface NodeAddresses {
  readonly id: number
  readonly bootstrap: string | null
  readonly controls: string | null
  readonly metrics: string | null
  readonly console: string | null
  readonly schemaRegistry: string | null
}

export function nodeAddresses(node: Node, config: BrokerConfig, consoleUrl?: string): NodeAddresses {
  const { nodeId, listeners, adminAddress } = node
  const metricsAddress = adminAddress && (parseHttpAddress(config['odradek.metrics.listener'] ?? '') ?? adminAddress)
  return {
    id: nodeId,
    bootstrap: listeners[0] ? formatHostPort(listeners[0].advertised) : null,
    controls: config['odradek.controls.enable'] && adminAddress ? httpUrl(adminAddress) : null,
    metrics: metricsAddress ? `${httpUrl(metricsAddress)}/metrics` : null,
    console: consoleUrl ?? null,
    schemaRegistry: node.registry?.url.replace(/\/\/(?:0\.0\.0\.0|\[::\]):/, '//localhost:') ?? null,
  }
}

/**
 * Returns what `start --owned` reports when the cluster is ready. Other programs parse it, so existing fields must not
 * change. New fields may be added.
 */
const readyOf = (clusterId: string, nodes: readonly NodeAddresses[], clientDir: string | undefined) => ({
  bootstrap: nodes.flatMap(({ bootstrap }) => bootstrap ?? []).join(',') || null,
  controls: nodes[0]!.controls,
  metrics: nodes[0]!.metrics,
  console: nodes[0]!.console,
  schemaRegistry: nodes[0]!.schemaRegistry,
  clusterId,
  nodes,
  clientDir,
  pid: process.pid,
  version: VERSION,
})

export type Ready = ReturnType<typeof readyOf>

/** Tells the program that owns this process where the cluster is: `odradek run` by IPC, others by a line of JSON. */
export function reportReady(
  clusterId: string,
  nodes: readonly NodeAddresses[],
  { clientDir, isBesideCommand }: { readonly clientDir?: string; readonly isBesideCommand?: boolean },
): void {
  const ready = readyOf(clusterId, nodes, clientDir)
  if (isBesideCommand) process.send?.({ odradekReady: ready }, () => {})
  else ignoreWriteErrors(process.stdout).write(`${JSON.stringify(ready)}\n`)
}
