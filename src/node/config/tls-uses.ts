import { securityProtocolOf, usesTls } from '../../net/listener.ts'
import type { BrokerConfig } from './config.ts'
import type { NodeListeners } from './listeners.ts'

/** Name of the HTTP listeners in `listener.name.<listener>.ssl.*`. */
export const ADMIN_LISTENER = 'HTTPS'

/** A listener with TLS that a node has, or connects to. */
export interface TlsUse {
  readonly name: string
  readonly listens: boolean
  /** Whether this node has other nodes, and connects to them at this listener. */
  readonly isBetweenNodes: boolean
  /** True for SSL, where the certificate of a client gives its principal. False for SASL_SSL and HTTPS. */
  readonly namesClients: boolean
}

const hasHttps = (config: BrokerConfig): boolean =>
  [
    config['odradek.admin.listener'],
    config['odradek.metrics.listener'],
    config['odradek.schema.registry.listener'],
    config['odradek.console.listener'],
  ].some((at) => at?.startsWith('https:/'))

export function tlsUses(config: BrokerConfig, listeners: NodeListeners, hasOtherNodes: boolean): TlsUse[] {
  const own = [...listeners.clients, ...listeners.controllers].map(({ name }) => name)
  const toNodes = hasOtherNodes ? [listeners.interBroker, listeners.controller ?? ''] : []
  const uses = [...new Set([...own, ...toNodes])].flatMap((name) => {
    const protocol = securityProtocolOf(config['listener.security.protocol.map'], name)
    const use = { name, listens: own.includes(name), isBetweenNodes: toNodes.includes(name) }
    return usesTls(protocol) ? [{ ...use, namesClients: protocol === 'SSL' }] : []
  })
  const admin = { name: ADMIN_LISTENER, listens: true, isBetweenNodes: false, namesClients: false }
  return hasHttps(config) && !own.includes(ADMIN_LISTENER) ? [...uses, admin] : uses
}
