import { type HostPort, NetworkError, type Socket } from '../../base/network.ts'
import type { System } from '../../base/ports.ts'
import type { Timer } from '../../base/time.ts'
import type { BrokerImage, MetadataImage } from '../../metadata/image.ts'

const CONNECT_MS = 2000
const LOOKUP_MS = 30_000
/**
 * The initial delay before the controller reconnects to a broker. A crash shows up as a refused connection, so a short
 * delay lets the controller detect the crash quickly. Detection can take two attempts, because a dying process may
 * still accept the first connection.
 */
const FIRST_RETRY_MS = 5
const LAST_RETRY_MS = 30_000
/** After a connection has lasted this long, the reconnect delay starts again at FIRST_RETRY_MS. */
const STABLE_MS = 1000
/**
 * How long this controller keeps trying to fence a broker that refuses connections. Only the active controller can
 * fence brokers, so this controller may need time to win an election first.
 */
const REFUSAL_COUNTS_MS = 2000

export interface BrokerWatchOptions {
  readonly system: Pick<System, 'network' | 'timers' | 'clock'>
  readonly nodeId: number
  /**
   * The name of the inter-broker listener, if known. The controller connects to this listener to detect that a broker
   * has crashed. A client listener is less reliable for that: a proxy in front of it would keep accepting connections.
   */
  readonly listener: string | undefined
  /** Exchanges ApiVersions with a broker if this node can, from which `isProxied` learns. */
  greet(broker: BrokerImage): Promise<void>
  isProxied(address: HostPort): boolean
  /** Called if a broker's address refuses connections. `askedMs` is the monotonic time at which the attempt began. */
  onRefused(broker: BrokerImage, askedMs: number): void
}

/**
 * Detects dead broker processes (ADR 11). It keeps an idle connection to each unfenced broker. If the connection closes
 * and reconnecting is refused, the broker is considered dead. Standby controllers watch too, because the dead process
 * may also have hosted the active controller.
 */
export class BrokerWatch {
  readonly #options: BrokerWatchOptions
  readonly #watched = new Map<number, WatchedBroker>()
  #isClosed = false

  constructor(options: BrokerWatchOptions) {
    this.#options = options
  }

  apply({ cluster: { brokers } }: MetadataImage): void {
    if (this.#isClosed) return
    for (const [id, watched] of this.#watched) {
      const broker = brokers.get(id)
      if (broker?.epoch === watched.broker.epoch && !broker.fenced) continue
      watched.close()
      this.#watched.delete(id)
    }
    const { nodeId, listener } = this.#options
    for (const broker of brokers.values()) {
      if (broker.fenced || broker.id === nodeId || this.#watched.has(broker.id)) continue
      const address = broker.endpoints.find(({ name }) => name === listener || broker.endpoints.length === 1)
      if (address !== undefined) this.#watched.set(broker.id, new WatchedBroker(broker, address, this.#options))
    }
  }

  /** Connects at once to each broker that has no connection, without waiting for its reconnect delay. */
  retry(): void {
    for (const watched of this.#watched.values()) watched.retry()
  }

  /** Replaces the connection to a broker that may have died. If a firewall has forgotten it, it shows nothing. */
  doubt(brokerId: number): void {
    this.#watched.get(brokerId)?.reconnect()
  }

  close(): void {
    this.#isClosed = true
    for (const watched of this.#watched.values()) watched.close()
    this.#watched.clear()
  }
}

/**
 * Keeps the monitoring connection to one broker. An instance is created when the broker is unfenced, and is closed when
 * the broker is fenced or registers again.
 */
class WatchedBroker {
  readonly broker: BrokerImage
  readonly #address: HostPort
  readonly #options: BrokerWatchOptions
  #socket: Socket | undefined
  #pause: Timer | undefined
  #retryMs = FIRST_RETRY_MS
  /**
   * Whether this controller has been able to connect to the broker. If an address that used to work refuses
   * connections, the broker has probably died. An address that never worked may just be firewalled, or lead to another
   * machine.
   */
  #wasReached = false
  #isGreeted = false
  /** When the broker began to refuse connections, on the monotonic clock. */
  #refusedSinceMs: number | undefined
  #isClosed = false

  constructor(broker: BrokerImage, { host, port }: HostPort, options: BrokerWatchOptions) {
    this.broker = broker
    this.#address = { host, port }
    this.#options = options
    void this.#connect()
  }

  retry(): void {
    if (this.#pause === undefined) return
    this.#pause.cancel()
    this.#pause = undefined
    void this.#connect()
  }

  reconnect(): void {
    this.#socket?.destroy()
  }

  close(): void {
    this.#isClosed = true
    this.#pause?.cancel()
    this.#socket?.destroy()
  }

  async #connect(): Promise<void> {
    const { system } = this.#options
    const askedMs = system.clock.monotonicMs()
    // An address from before this registration may lead to another process, whose end says nothing about the broker.
    const currentAddressMs = this.#wasReached ? undefined : LOOKUP_MS
    try {
      this.#keep(await system.network.connect(this.#address, { timeoutMs: CONNECT_MS, currentAddressMs }))
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error
      if (error.code === 'ECONNREFUSED' && this.#wasReached && !this.#isClosed) this.#refused(askedMs)
      this.#retryLater()
    }
  }

  #refused(askedMs: number): void {
    this.#refusedSinceMs ??= askedMs
    // A refused connection suggests a crash, so the controller tries to fence the broker. If the broker is still
    // unfenced after a while, the controller gives up: the broker is then probably alive, and merely unreachable from
    // this controller.
    if (askedMs - this.#refusedSinceMs > REFUSAL_COUNTS_MS) this.#wasReached = false
    else if (!this.#options.isProxied(this.#address)) this.#options.onRefused(this.broker, askedMs)
  }

  #keep(socket: Socket): void {
    const { clock } = this.#options.system
    const connectedMs = clock.monotonicMs()
    if (!this.#wasReached) this.#retryMs = FIRST_RETRY_MS
    this.#wasReached = true
    this.#refusedSinceMs = undefined
    this.#socket = socket
    socket.handle({
      onData: () => {},
      onDrain: () => {},
      onClose: () => {
        this.#socket = undefined
        if (clock.monotonicMs() - connectedMs >= STABLE_MS) this.#retryMs = FIRST_RETRY_MS
        this.#retryLater()
      },
    })
    if (this.#isClosed) socket.destroy()
    else if (!this.#isGreeted) void this.#greet()
  }

  async #greet(): Promise<void> {
    this.#isGreeted = true
    try {
      await this.#options.greet(this.broker)
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error
      this.#isGreeted = false
    }
  }

  #retryLater(): void {
    if (this.#isClosed) return
    this.#pause = this.#options.system.timers.after(this.#retryMs, () => this.retry())
    this.#retryMs = Math.min(2 * this.#retryMs, LAST_RETRY_MS)
  }
}
