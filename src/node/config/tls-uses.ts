import { securityProtocolOf, usesTls } from '../../net/listener.ts'
import type { BrokerConfig } from './config.ts'
import type { NodeListeners } from './listeners.ts'
import { namesOtherControllers } from './topology.ts'

/** The listener name under which the node's HTTP servers look up their TLS settings: `listener.name.https.ssl.*`. */
export const ADMIN_LISTENER = 'HTTPS'

/**
 * Describes a TLS listener that this node uses: either the node opens the listener itself, or it connects to that
 * listener on other nodes.
 */
export interface TlsUse {
  readonly name: string
  readonly listens: boolean
  /** Whether this node connects to other nodes through this listener. */
  readonly isBetweenNodes: boolean
  /** Returns whether there certainly is another node to connect to. A sole controller or broker only accepts connections. */
  readonly hasPeers?: () => boolean
  /** Whether a client's certificate determines its principal. That is so for SSL, but not for SASL_SSL and HTTPS. */
  readonly namesClients: boolean
}

const hasHttps = (config: BrokerConfig): boolean =>
  [
    config['odradek.admin.listener'],
    config['odradek.metrics.listener'],
    config['odradek.schema.registry.listener'],
    config['odradek.console.listener'],
  ].some((at) => at?.startsWith('https:/'))

export function tlsUses(
  config: BrokerConfig,
  listeners: NodeListeners,
  hasOtherNodes: boolean,
  hasOtherBrokers: () => boolean,
): TlsUse[] {
  const own = [...listeners.clients, ...listeners.controllers].map(({ name }) => name)
  const toNodes = hasOtherNodes ? [listeners.interBroker, listeners.controller ?? ''] : []
  const uses = [...new Set([...own, ...toNodes])].flatMap((name) => {
    const protocol = securityProtocolOf(config['listener.security.protocol.map'], name)
    const isBetweenNodes = toNodes.includes(name)
    const hasOthers = name === listeners.controller ? () => namesOtherControllers(config) : hasOtherBrokers
    const hasPeers = () => isBetweenNodes && hasOthers()
    const use = { name, listens: own.includes(name), isBetweenNodes, hasPeers }
    return usesTls(protocol) ? [{ ...use, namesClients: protocol === 'SSL' }] : []
  })
  const admin = { name: ADMIN_LISTENER, listens: true, isBetweenNodes: false, namesClients: false }
  return hasHttps(config) && !own.includes(ADMIN_LISTENER) ? [...uses, admin] : uses
}
