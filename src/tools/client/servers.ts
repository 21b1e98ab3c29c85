import type { HostPort } from '../../base/network.ts'
import type { System } from '../../base/ports.ts'
import { pause } from '../../base/time.ts'
import { Connector } from '../../net/connector.ts'
import { formatHostPort } from '../../net/listener.ts'
import { type Peer, PeerError } from '../../net/peer.ts'
import type { ClientOptions } from './client.ts'
import { ClientError } from './client-error.ts'
import { ensureCluster, OtherCluster, replaced } from './cluster-id.ts'
import { isPassing, isUnreachable } from './retry.ts'

/** The default time limit for connecting to a broker and for receiving its first response. */
const CONNECT_TIMEOUT_MS = 10_000
const RECONNECT_MS = 250

/** The advertised address of a broker. From this machine it may lead to another cluster than the one that has named it. */
export interface KnownBroker extends HostPort {
  readonly clusterId: string | null
}

/** The addresses through which a client can reach its cluster: those that the user gave, and those of the brokers. */
export class Servers {
  /** The address of the newest connection. */
  current: HostPort | undefined
  readonly #system: System
  readonly #given: readonly HostPort[]
  readonly #options: ClientOptions
  /** The newest address of each broker. A broker that stops is kept, since it may be the next to run. */
  readonly #brokers: Map<number, KnownBroker>

  constructor(system: System, given: readonly HostPort[], options: ClientOptions) {
    this.#system = system
    this.#given = given
    this.#options = options
    this.#brokers = options.knownBrokers ?? new Map()
  }

  /** Each known address once, by its text. The given ones come first. */
  get #known(): Map<string, HostPort | KnownBroker> {
    const known = new Map(this.#given.map((one) => [formatHostPort(one), one]))
    for (const one of this.#brokers.values()) if (!known.has(formatHostPort(one))) known.set(formatHostPort(one), one)
    return known
  }

  learn(brokers: ReadonlyMap<number, HostPort>, clusterId: string | null): void {
    for (const [nodeId, address] of brokers) this.#brokers.set(nodeId, { ...address, clusterId })
  }

  /** Connects to the first server that answers. Throws ClientError if none does. */
  async connectFirst(): Promise<Peer> {
    const { clock, timers } = this.#system
    const { retry } = this.#options
    const deadline = clock.monotonicMs() + (retry?.forMs ?? 0)
    for (let attempt = 0; ; attempt++) {
      const { peer, failures } = await this.#tryEach([...this.#known.values()], null)
      if (peer !== undefined) return peer
      const reason = reasonOf(failures, 'bootstrap server')
      if (clock.monotonicMs() >= deadline || !failures.some(isUnreachable)) throw new ClientError(reason)
      if (attempt === 0) retry?.onFirst(reason)
      await pause(timers, RECONNECT_MS)
    }
  }

  /**
   * Tries each known address once, the current one last. Throws PeerError if a later attempt may succeed.
   * @param clusterId the cluster that the given addresses must still lead to
   */
  async connectNext(clusterId: string | null): Promise<Peer> {
    const known = this.#known
    const next = [...known.keys()].indexOf(formatHostPort(this.current!)) + 1
    const all = [...known.values()]
    const { peer, failures } = await this.#tryEach([...all.slice(next), ...all.slice(0, next)], clusterId)
    if (peer !== undefined) return peer
    const reason = reasonOf(failures, 'broker')
    throw failures.some(isPassing) ? new PeerError('EHOSTUNREACH', reason) : new ClientError(reason)
  }

  async #tryEach(
    addresses: readonly (HostPort | KnownBroker)[],
    clusterId: string | null,
  ): Promise<{ peer?: Peer; failures: Error[] }> {
    const failures: Error[] = []
    for (const address of addresses) {
      const isAdvertised = 'clusterId' in address
      try {
        const peer = await connect(this.#system, address, this.#options)
        await ensureCluster(peer, address, isAdvertised ? address.clusterId : clusterId)
        this.current = address
        return { peer, failures }
      } catch (error) {
        if (error instanceof OtherCluster && !isAdvertised) throw replaced(clusterId!, error.clusterId)
        failures.push(error as Error)
      }
    }
    return { failures }
  }
}

function reasonOf(failures: readonly Error[], kind: string): string {
  const reasons = failures.map(({ message }) => message).join('; ')
  return failures.length === 1 ? reasons : `Cannot connect to any ${kind}: ${reasons}`
}

export async function connect(system: System, address: HostPort, options: ClientOptions): Promise<Peer> {
  const { clientId, software, security, timeoutMs, slabs } = options
  const limitMs = timeoutMs ?? CONNECT_TIMEOUT_MS
  const limits = { connectTimeoutMs: limitMs, requestTimeoutMs: limitMs }
  try {
    return await new Connector(system, security).connect(address, {
      isPatient: true,
      clientId,
      software,
      ...limits,
      ...(slabs && { slabs }),
    })
  } catch (error) {
    if (!(error instanceof PeerError) || error.code !== 'ETIMEDOUT') throw error
    const where = formatHostPort(address)
    throw new PeerError(
      error.code,
      `${where} did not answer within ${limitMs / 1000} s: the broker may be starting, or waiting for its controllers`,
      error,
    )
  }
}
