import { hostname } from 'node:os'
import { isLoopback } from '../../base/loopback.ts'
import { isWildcard, type ListenerSpec } from '../../net/listener.ts'
import type { BrokerConfig } from './config.ts'
import { controllerListeners, isBroker, isController, staticVoterIds } from './listeners.ts'
import type { NodeSetup } from './options.ts'

/**
 * - `alone`: the only broker and the only controller.
 * - `names-itself`: the same today, but it is its own bootstrap server, as is the first node of a quorum that will grow.
 * - `has-others`: it lacks a role, or its quorum has another controller.
 */
export type Topology = 'alone' | 'names-itself' | 'has-others'

/**
 * Returns whether a node is its whole cluster.
 *
 * @param storedVoters returns the ids of the voters in the node's metadata log. They know more than the bootstrap
 *   servers do: the quorum may have grown, and a node does not know every name of its host.
 */
export function topologyOf(config: BrokerConfig, storedVoters: () => readonly number[] = () => []): Topology {
  if (!isBroker(config) || !isController(config)) return 'has-others'
  const servers = config['controller.quorum.bootstrap.servers']
  const stored = servers.length === 1 ? storedVoters() : []
  if (stored.length > 0 ? stored.some((id) => id !== config['node.id']) : namesOtherControllers(config))
    return 'has-others'
  return servers.length === 0 ? 'alone' : 'names-itself'
}

/** Returns whether all nodes of the cluster run in this process. Others could join through a controller listener, but
 * from another machine only if that is not on loopback. */
export const isInOneProcess = ({ config: { values }, nodesInProcess }: NodeSetup): boolean =>
  nodesInProcess !== undefined ||
  (topologyOf(values) === 'alone' && controllerListeners(values).every(({ host }) => isLoopback(host)))

/** Returns whether the configuration names a controller other than this node. Static voters overrule the servers. */
export function namesOtherControllers(config: BrokerConfig): boolean {
  const voters = staticVoterIds(config)
  if (voters.length > 0) return voters.some((id) => id !== config['node.id'])
  const own = controllerListeners(config)
  return config['controller.quorum.bootstrap.servers'].some((server) => !own.some((one) => isReachedAt(one, server)))
}

function isReachedAt({ host: bound, port: boundPort, advertised }: ListenerSpec, server: string): boolean {
  const [, host = '', port] = /^\[?(.*?)\]?:(\d+)$/.exec(server) ?? []
  const ownHost = isWildcard(bound) ? hostname() : bound
  // Nodes on one machine may have the same port on different loopback addresses.
  const isLocal = isLoopback(host) && (!isLoopback(bound) || loopbackAddress(host) === loopbackAddress(bound))
  const isAdvertised = Number(port) === (advertised?.port || boundPort)
  return isAdvertised && (isLocal || host === (advertised?.host || ownHost))
}

const loopbackAddress = (host: string): string => (host.startsWith('127.') ? host : '127.0.0.1')
