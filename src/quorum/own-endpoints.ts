import { isLoopback } from '../base/loopback.ts'
import type { HostPort } from '../base/network.ts'
import type { VoterEndpoint, VoterSet } from '../raft/types.ts'
import { voterOf } from '../raft/voters.ts'
import type { Addresses } from './setup.ts'

export interface ListenerEndpoint extends VoterEndpoint {
  /** True if the listener binds all interfaces and is not advertised, so that `host` is only the machine's name. */
  readonly isGuessed?: boolean
}

/**
 * Returns the addresses that a controller gives other nodes. The name under which the configuration lists it replaces
 * the machine's name, which others may not resolve, and which its certificate may lack.
 */
export function ownEndpoints(
  nodeId: number,
  listeners: readonly ListenerEndpoint[],
  addresses: Addresses,
  logged: VoterSet = [],
): VoterEndpoint[] {
  const listed = listedAddress(nodeId, addresses, logged)
  return listeners.map(({ isGuessed, ...endpoint }) => {
    if (!isGuessed || listed === undefined) return endpoint
    const isListed = endpoint.name === addresses.listenerName.toUpperCase()
    return { ...endpoint, host: listed.host, port: (isListed && listed.port) || endpoint.port }
  })
}

function listedAddress(
  nodeId: number,
  { staticVoters, bootstrapServers }: Addresses,
  logged: VoterSet,
): { readonly host: string; readonly port?: number } | undefined {
  const all: readonly HostPort[] =
    staticVoters.length > 0 ? staticVoters.flatMap(({ endpoints }) => endpoints) : bootstrapServers
  // A stored name that the configuration lacks may be that of a former container. A stored port may have changed.
  const stored = voterOf(logged, nodeId)?.endpoints.find(({ host }) => all.some((one) => one.host === host))
  const own = voterOf(staticVoters, nodeId)?.endpoints[0] ?? (stored && { host: stored.host })
  // A node may call itself localhost, while the files of other machines have its real name.
  const isOneMachine = all.length > 1 && all.every(({ host }) => isLoopback(host))
  return own && (isOneMachine || !isLoopback(own.host)) ? own : undefined
}
