import type { HostPort, Network, TlsClient } from '../../base/network.ts'
import { createSystem } from '../../base/system/create-system.ts'
import { formatHostPort } from '../../net/listener.ts'
import type { Target } from './sessions.ts'

/**
 * Tells the web console how to connect to the brokers that run in the same process. The object holds only plain data,
 * so that it can be passed to a worker thread.
 */
export interface OwnListener {
  /**
   * Each node's advertised address, and the local address to which the console connects instead. The local address is
   * needed because the advertised address may be reachable only from other machines.
   */
  readonly nodes: readonly { readonly advertised: HostPort; readonly local: HostPort }[]
  readonly mechanisms: readonly string[]
}

/** Returns the connection settings with which the console reaches the nodes in this process. */
export function ownTarget({ nodes, mechanisms }: OwnListener, tls: TlsClient | undefined): Target {
  const locals = new Map(nodes.map(({ advertised, local }) => [formatHostPort(advertised), local]))
  const system = createSystem()
  const network: Network = {
    listen: (...args) => system.network.listen(...args),
    connect: (address, options) => {
      const local = locals.get(formatHostPort(address))
      const tls = local && options.tls ? { ...options.tls, checksHostName: false } : options.tls
      return system.network.connect(local ?? address, { ...options, tls })
    },
  }
  return {
    system: { ...system, network },
    servers: nodes.map(({ advertised }) => advertised),
    security: { tls },
    mechanisms,
    isBesideBroker: true,
  }
}
