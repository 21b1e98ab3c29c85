import type { HostPort } from '../base/network.ts'
import { Peer, type PeerOptions } from './peer.ts'
import type { NodeAddress } from './peer-check.ts'

/** The TLS settings and the login that a client needs for a listener. Empty for PLAINTEXT. */
export type ClientSecurity = Pick<PeerOptions, 'login' | 'tls' | 'onRefused'>

export type ConnectOptions = Omit<PeerOptions, 'system' | 'address' | keyof ClientSecurity>

/** Opens connections from a node to other nodes, each of which checks which node it has reached. */
export interface NodeConnector {
  connect(address: NodeAddress, options: ConnectOptions): Promise<Peer>
  /** Logs a failure that the sender of a request would only retry. */
  warn?(reason: string): void
}

/**
 * Opens connections to a named listener on any node of the cluster. Each connection uses TLS and logs in if the
 * listener requires that.
 */
export class Connector {
  readonly #system: PeerOptions['system']
  readonly #security: ClientSecurity

  constructor(system: PeerOptions['system'], security: ClientSecurity = {}) {
    this.#system = system
    this.#security = security
  }

  /**
   * Opens a connection to the given address. On failure it rejects with a PeerError whose message is meant for the
   * user.
   */
  connect({ host, port }: HostPort, options: ConnectOptions): Promise<Peer> {
    return Peer.connect({ ...options, ...this.#security, system: this.#system, address: { host, port } })
  }
}
