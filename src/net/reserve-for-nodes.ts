import { RecentMap } from '../base/bounded.ts'
import type { Timer, Timers } from '../base/time.ts'
import type { Connection } from './connection.ts'

/** Time for a handshake, a login and the first request. */
export const PROOF_MS = 3000
/** With more, clients that keep connecting would fill the reserve. */
export const MAX_UNPROVEN = 12
const REMEMBERED_HOSTS = 256

/**
 * Keeps the file descriptors that are reserved for nodes free of clients. Both may use one listener, so a connection
 * is accepted first, and closed unless its requests show that it comes from a node.
 */
export class ReserveForNodes {
  readonly #timers: Timers
  readonly #unproven = new Map<Connection, Timer>()
  readonly #hostsOfNodes = new RecentMap<string, true>(REMEMBERED_HOSTS)

  constructor(timers: Timers) {
    this.#timers = timers
  }

  /** A node's login takes a while, in which a flood of clients must not displace it. */
  noteNodeAt(host: string): void {
    this.#hostsOfNodes.set(host, true)
  }

  add(connection: Connection): void {
    if (this.#unproven.size === MAX_UNPROVEN) {
      const unproven = [...this.#unproven.keys()]
      this.#judge(unproven.find(({ remote }) => !this.#hostsOfNodes.get(remote.host)) ?? unproven[0]!)
    }
    this.#unproven.set(
      connection,
      this.#timers.after(PROOF_MS, () => this.#judge(connection)),
    )
    connection.whenClosed(() => this.#forget(connection))
  }

  #judge(connection: Connection): void {
    this.#forget(connection)
    if (!connection.isOfNode) connection.destroy()
  }

  #forget(connection: Connection): void {
    this.#unproven.get(connection)?.cancel()
    this.#unproven.delete(connection)
  }
}
