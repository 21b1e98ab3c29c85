import { LOGIN_ERROR, type LoginError, type LoginRefusal } from '../../protocol/observations.ts'
import type { DefaultPrincipalData } from '../../protocol/principal.ts'
import { assert } from '../base/assert.ts'
import type { NodeMemory } from '../base/budgets/node-memory.ts'
import type { Logger } from '../base/logger.ts'
import { isLoopback } from '../base/loopback.ts'
import {
  type Handshake,
  type HostPort,
  type Listening,
  NetworkError,
  type Socket,
  type TlsServer,
} from '../base/network.ts'
import type { System } from '../base/ports.ts'
import type { Authenticator, Dispatch } from '../base/request.ts'
import type { SlabPool } from '../base/slabs.ts'
import { processMemory } from '../base/system/memory.ts'
import type { Timer } from '../base/time.ts'
import { type AcceptRates, AcceptThrottle } from './accept-throttle.ts'
import { RequestBudget, type RequestBudgets } from './budget.ts'
import { ClientTurns } from './client-turns.ts'
import type { NetConfig } from './config.ts'
import { Connection, type ConnectionOptions } from './connection.ts'
import { type ConnectionLimits, connectionLimits } from './connection-limits.ts'
import {
  formatHostPort,
  isWildcard,
  type ListenerSpec,
  PORT_MAPPING_ADVICE,
  portProblem,
  type SecurityProtocol,
  usesSasl,
  usesTls,
} from './listener.ts'
import { ReserveForNodes } from './reserve-for-nodes.ts'
import { UnsentResponses } from './unsent-responses.ts'

/** The maximum number of attempts to find a port that is free on both loopback addresses. */
const MAX_PORT_TRIES = 20
const MAX_ADVISED_HOSTS = 10
/** The error codes with which binding fails if the machine lacks a loopback address, such as ::1 without IPv6. */
const MISSING_ADDRESS = ['EADDRNOTAVAIL', 'EAFNOSUPPORT', 'EINVAL']
/** Maximum number of warnings about clients in one period, so that a client cannot fill the disk with log messages. */
const MAX_WARNINGS = 20
const WARNING_PERIOD_MS = 10_000
/**
 * A warning quotes at most this many characters of text from a client. A client id or a SASL mechanism name can be
 * 32,767 bytes long.
 */
const MAX_CLIENT_TEXT = 300
/**
 * Limits how often the server scans for idle connections: at most 64 times in each period of connections.max.idle.ms.
 */
const IDLE_CHECKS = 64
/** The budget for large requests of other nodes, as a part of the budget for clients. */
export const SHARE_FOR_NODES: number = 1 / 4
/** What guests may have sent together, unless the budget for requests is smaller. */
const MAX_GUEST_BYTES = 64 * 1024 * 1024

export interface ListenerTls {
  readonly server: TlsServer
  /**
   * Returns the principal of a client that presents this certificate. If no principal can be derived, returns a string
   * with the reason.
   */
  principalOf(certificate: Buffer | undefined): Readonly<DefaultPrincipalData> | string
}

export interface NetServerOptions {
  system: Pick<System, 'network' | 'clock' | 'timers' | 'socketCharge'>
  logger: Logger
  config: NetConfig
  listeners: readonly ListenerSpec[]
  /**
   * The name of the inter-broker listener. On a broker with several listeners, this one is exempt from the broker-wide
   * connection limit, so that clients cannot lock out other brokers.
   */
  interBroker?: string
  /** The host name to advertise for a listener that binds all interfaces and has no advertised host of its own. */
  hostName: string
  /** Whether such a listener advertises `localhost` instead, and gives each client the address that it connected to. */
  advertisesPerClient?: boolean
  /** Principal of clients on listeners without authentication. */
  principal: Readonly<DefaultPrincipalData>
  dispatch: Dispatch
  onRequest?: ConnectionOptions['onRequest']
  /**
   * Called when the server closes a connection because the TLS handshake or the login failed, or because the first
   * request was invalid.
   */
  onRefused?(connection: Connection, reason: LoginRefusal): void
  /** Called when the server closes a connection during its TLS handshake or its SASL login. */
  onFailedLogin?(listener: string): void
  /** Creates the authenticator for a new connection. Returns undefined if the listener does not use SASL. */
  authenticator?(listener: string): Authenticator | undefined
  /** Returns the TLS settings of a listener; undefined for a listener without TLS. */
  tls?(listener: string): ListenerTls | undefined
  /** The node's budgets, and the one for this server's requests. Without them, queued.max.request.bytes applies. */
  memory?: { readonly budgets: NodeMemory; readonly requests: 'requests' | 'controllerRequests' }
  mayBeOfNode?: ConnectionOptions['mayBeOfNode']
  /** Returns whether other nodes connect to this listener. */
  expectsNodes?(listener: string): boolean
  /** While `areTaken`, a connection above max.connections is a guest: it gets answers to some APIs while it waits. */
  guests?: { areTaken(): boolean; mayAsk(apiKey: number): boolean }
  pipelined(apiKey: number): boolean
  /**
   * Returns whether a request's buffer can be reused once the request has been answered. By default it is not reused.
   */
  reusesRequestBuffer?(apiKey: number): boolean
  slabs?: SlabPool
}

interface Port {
  readonly spec: ListenerSpec
  readonly address: HostPort
  readonly listening: Listening
}

/** Describes a listener whose port has been bound. */
export interface OpenListener {
  readonly name: string
  readonly securityProtocol: SecurityProtocol
  /** The addresses that the listener is bound to: a single address, or both loopback addresses for `localhost`. */
  readonly bound: readonly HostPort[]
  /** The address that clients are told to connect to. */
  readonly advertised: HostPort
  /** Whether each client gets the address that it has connected to, in place of the advertised host. */
  readonly isPerClient: boolean
}

/**
 * Opens the listeners, accepts connections and enforces the connection limits. `open` binds the ports, but no request
 * is read until `serve` is called. An error on a client's connection closes that connection and is not thrown.
 */
export class NetServer {
  readonly #options: NetServerOptions
  readonly #budgets: RequestBudgets
  readonly #unsent: UnsentResponses
  readonly #turns: ClientTurns
  readonly #reserve: ReserveForNodes
  readonly #connections = new Set<Connection>()
  /** Those of the connections that wait for a place under max.connections. */
  readonly #guests = new Set<Connection>()
  readonly #perAddress = new Map<string, number>()
  #config: NetConfig
  #limits: ConnectionLimits
  #listenings: Port[] = []
  readonly #closedPorts: Port[] = []
  #listeners: OpenListener[] = []
  /**
   * The accepted connections that are not served yet, because `serve` has not been called or max.connections is
   * reached.
   */
  readonly #waiting: { socket: Socket; listener: string }[] = []
  #throttle: AcceptThrottle | undefined
  readonly #advisedHosts = new Set<string>()
  #diverted: ((socket: Socket) => void) | undefined
  #serving = false
  #isClosed = false
  #closing: (() => void) | undefined
  #idleTimer: Timer | undefined
  #warnings = 0
  #warningsSinceMs = Number.NEGATIVE_INFINITY

  constructor(options: NetServerOptions) {
    this.#options = options
    this.#config = options.config
    this.#limits = connectionLimits(options.config)
    const { memory, system } = options
    const budgets = memory?.budgets ?? processMemory()
    const queuedBytes = () =>
      memory ? budgets.limitOf(memory.requests) / (1 + SHARE_FOR_NODES) : options.config['queued.max.request.bytes']
    this.#unsent = new UnsentResponses(system, () => budgets.limitOf('unsentResponses'))
    this.#turns = new ClientTurns(system, options.config['odradek.client.turns.enable'])
    this.#reserve = new ReserveForNodes(system.timers)
    this.#budgets = {
      clients: new RequestBudget(queuedBytes, system.timers),
      nodes: new RequestBudget(() => queuedBytes() * SHARE_FOR_NODES, system.timers),
    }
    memory?.budgets.meter(memory.requests, () => this.#budgets.clients.heldBytes + this.#budgets.nodes.heldBytes)
    memory?.budgets.meter('unsentResponses', () => this.heldBytes)
  }

  get listeners(): readonly OpenListener[] {
    return this.#listeners
  }

  /** The number of response bytes that are waiting to be sent, summed over all connections. */
  get unsentBytes(): number {
    return this.#unsent.total
  }

  get unsent(): Pick<UnsentResponses, 'countedHeldBytes' | 'countedUnsentBytes'> {
    return this.#unsent
  }

  /** The memory that the unsent responses to clients hold. */
  get heldBytes(): number {
    return this.#unsent.heldBytes
  }

  get connections(): ReadonlySet<Connection> {
    return this.#connections
  }

  /** Returns the advertised address of a listener. */
  advertised(name: string): HostPort | undefined {
    return this.#listeners.find((listener) => listener.name === name)?.advertised
  }

  /** Applies changed limits. Existing connections stay open. The limits of `other` admit a connection too. */
  reconfigure(config: NetConfig, other: NetConfig = config): void {
    this.#config = config
    this.#limits = connectionLimits(config, other)
    this.#serveWaiting()
  }

  /** Limits the rate of new connections. Connections that arrive faster than `rates` allows are delayed or closed. */
  limitAcceptRates(rates: AcceptRates): void {
    this.#throttle = new AcceptThrottle({
      rates,
      timers: this.#options.system.timers,
      accept: (socket, listener) => this.#accept(socket, listener),
      onRejected: ({ remote }, limit) =>
        this.#warn(`connection from ${formatHostPort(remote)} rejected: too many new connections (${limit})`),
    })
  }

  /**
   * Binds all listeners. If one cannot be bound, closes the others and throws a NetworkError with a message for the
   * user.
   */
  async open(): Promise<void> {
    try {
      for (const spec of this.#options.listeners) this.#listeners.push(await this.#openListener(spec))
    } catch (error) {
      await this.#closeListenings()
      this.#listeners = []
      throw error
    }
  }

  /**
   * Lets the operating system refuse new connections until `reopenPorts`. A port that it has chosen stays open, since
   * it might give that one to another program. Returns whether a port was closed.
   */
  closePorts(): boolean {
    const fixed = this.#listenings.filter(({ spec }) => spec.port !== 0)
    this.#listenings = this.#listenings.filter((port) => !fixed.includes(port))
    this.#closedPorts.push(...fixed)
    for (const { listening } of fixed) listening.release()
    if (fixed.length > 0) for (const { socket } of this.#waiting.splice(0)) socket.destroy()
    return fixed.length > 0
  }

  /** Gives the new connections to `take` instead of serving them, until it is called with undefined. */
  divert(take: ((socket: Socket) => void) | undefined): void {
    this.#diverted = take
    if (take) for (const { socket } of this.#waiting.splice(0)) take(socket)
  }

  /** Throws a NetworkError if a port cannot be bound. A later call tries that one again. */
  async reopenPorts(): Promise<void> {
    for (let [port] = this.#closedPorts; port !== undefined; [port] = this.#closedPorts) {
      await this.#bind(port.spec, port.address)
      await this.#closedPorts.shift()?.listening.close()
    }
    if (this.#isClosed) await this.#closeListenings()
  }

  async #closeListenings(): Promise<void> {
    const ports = [...this.#listenings.splice(0), ...this.#closedPorts.splice(0)]
    await Promise.all(ports.map(({ listening }) => listening.close()))
  }

  /** Starts to read from connections. */
  serve(): void {
    this.#serving = true
    this.#serveWaiting()
  }

  /**
   * Stops listening and starts to close every connection. Responses that are ready are still sent, and requests in
   * flight are dropped. A connection that has not finished closing after `graceMs` is destroyed. Resolves when all
   * connections are closed.
   */
  async close({ graceMs = 500 }: { graceMs?: number } = {}): Promise<void> {
    this.#serving = false
    this.#idleTimer?.cancel()
    this.#isClosed = true
    await this.#closeListenings()
    this.#throttle?.close()
    for (const { socket } of this.#waiting.splice(0)) socket.destroy()
    if (this.#connections.size === 0) return this.#turns.close()
    const gone = new Promise<void>((resolve) => {
      this.#closing = resolve
    })
    for (const connection of [...this.#connections]) connection.close()
    this.#turns.close()
    const cutOff = this.#options.system.timers.after(graceMs, () => this.destroyConnections())
    await gone
    cutOff.cancel()
  }

  /** Closes all connections immediately, as if the node had crashed. */
  destroyConnections(): void {
    for (const connection of [...this.#connections]) connection.destroy()
  }

  async #openListener(spec: ListenerSpec): Promise<OpenListener> {
    const { name, securityProtocol } = spec
    const { authenticator, tls } = this.#options
    assert(!usesSasl(securityProtocol) || authenticator !== undefined, `listener ${name} lacks its SASL settings`)
    assert(!usesTls(securityProtocol) || tls?.(name) !== undefined, `listener ${name} lacks its TLS settings`)
    const bound = spec.host === 'localhost' ? await this.#bindLoopback(spec) : [await this.#bind(spec, spec)]
    const port = bound[0]!.port
    const isPerClient = this.#isPerClient(spec)
    const host = isPerClient ? 'localhost' : isWildcard(spec.host) ? this.#options.hostName : spec.host
    const advertised = { host: spec.advertised?.host || host, port: spec.advertised?.port || port }
    return { name, securityProtocol, bound, advertised, isPerClient }
  }

  /** A TLS client checks the address against the certificate, which may have only the machine's name. */
  #isPerClient({ host, advertised, securityProtocol }: ListenerSpec): boolean {
    return this.#options.advertisesPerClient === true && isWildcard(host) && !advertised && !usesTls(securityProtocol)
  }

  #advertiseOwnEnd(socket: Socket): void {
    const [from, address] = [socket.remote.host, socket.local.host]
    Object.assign(socket, { hostForPeer: address })
    const hosts = this.#advisedHosts
    if (isLoopback(from) || from === address || hosts.has(from) || hosts.size === MAX_ADVISED_HOSTS) return
    hosts.add(from)
    this.#options.logger.info(
      `clients on ${from} are sent to ${address}, where their connections arrive. ${PORT_MAPPING_ADVICE}`,
    )
  }

  /** Binds both loopback addresses on one port: some clients resolve `localhost` to ::1, others to 127.0.0.1. */
  async #bindLoopback(spec: ListenerSpec): Promise<HostPort[]> {
    for (let tries = 1; ; tries++) {
      const [first] = await this.#bindIfPresent(spec, '127.0.0.1', spec.port)
      if (first === undefined) return [await this.#bind(spec, { host: '::1', port: spec.port })]
      try {
        return [first, ...(await this.#bindIfPresent(spec, '::1', first.port))]
      } catch (error) {
        if ((error as NetworkError).code !== 'EADDRINUSE' || spec.port !== 0 || tries === MAX_PORT_TRIES) throw error
        await this.#listenings.pop()!.listening.close()
      }
    }
  }

  /** Binds an address and returns it in a list. The list is empty if the machine does not have this address. */
  async #bindIfPresent(spec: ListenerSpec, host: string, port: number): Promise<HostPort[]> {
    try {
      return [await this.#bind(spec, { host, port })]
    } catch (error) {
      if (error instanceof NetworkError && MISSING_ADDRESS.includes(error.code)) return []
      throw error
    }
  }

  async #bind(spec: ListenerSpec, address: HostPort): Promise<HostPort> {
    const { network } = this.#options.system
    try {
      const listening = await network.listen(
        { host: address.host, port: address.port },
        (socket) => {
          this.#turns.noteAccepted()
          if (this.#isPerClient(spec)) this.#advertiseOwnEnd(socket)
          if (this.#throttle) this.#throttle.offer(socket, spec.name)
          else this.#accept(socket, spec.name)
        },
        {
          tls: this.#options.tls?.(spec.name)?.server,
          mayUseReserve: () => this.#options.expectsNodes?.(spec.name) ?? false,
          backlog: this.#config['socket.listen.backlog.size'],
          onError: (error) => this.#warn(`a connection could not be accepted: ${error.message}`),
        },
      )
      this.#listenings.push({ spec, address, listening })
      return listening.bound
    } catch (error) {
      throw error instanceof NetworkError ? describeBindError(error, spec, address) : error
    }
  }

  /**
   * Closes a socket if the client's IP address has reached max.connections.per.ip. Returns true if the socket was
   * closed.
   */
  #rejectAboveAddressLimit(socket: Socket): boolean {
    const { host } = socket.remote
    const limit = this.#limits.ofAddress(host)
    const count = this.#perAddress.get(host) ?? 0
    if (count < limit) return false
    this.#warn(
      `connection from ${formatHostPort(socket.remote)} rejected: ${host} has ${count} (max.connections.per.ip)`,
    )
    socket.destroy()
    return true
  }

  #accept(socket: Socket, listener: string): void {
    if (this.#rejectAboveAddressLimit(socket)) return
    if (this.#diverted) {
      this.#diverted(socket)
    } else if (this.#hasRoom) {
      this.#adopt(socket, listener)
    } else if (this.#serving && this.#isProtected(listener)) {
      this.#closeLeastActiveClient()
      this.#adopt(socket, listener)
    } else if (this.#serving && this.#options.guests?.areTaken()) {
      this.#adoptGuest(socket, listener)
    } else if (this.#waiting.length < this.#config['socket.listen.backlog.size']) {
      if (this.#serving) this.#warnOfWait(socket)
      this.#waiting.push({ socket, listener })
    } else {
      const reason = this.#serving
        ? `${this.#connections.size} are open (max.connections)`
        : `this node is not ready yet, and ${this.#waiting.length} connections already wait for it`
      this.#warn(`connection from ${formatHostPort(socket.remote)} rejected: ${reason}`)
      socket.destroy()
    }
  }

  get #hasRoom(): boolean {
    return this.#serving && this.#connections.size - this.#guests.size < this.#limits.total
  }

  #warnOfWait({ remote }: Socket): void {
    const open = this.#connections.size - this.#guests.size
    this.#warn(`connection from ${formatHostPort(remote)} waits: ${open} are open (max.connections)`)
  }

  /** A client that has got its answers may stay connected for ever. So the newest guest displaces the least active. */
  #adoptGuest(socket: Socket, listener: string): void {
    const guests = [...this.#guests].filter(({ isOpen }) => isOpen)
    if (guests.length >= this.#config['socket.listen.backlog.size']) leastActive(guests)!.destroy()
    this.#warnOfWait(socket)
    this.#adopt(socket, listener, { isGuest: true })
  }

  /** None of a guest's writes has started, so its client can repeat them. */
  #limitGuestBytes(guest: Connection): void {
    const bytes = [...this.#guests].reduce((sum, { arrivedBytes }) => sum + arrivedBytes, 0)
    if (bytes > Math.min(MAX_GUEST_BYTES, this.#budgets.clients.limitBytes))
      guest.abandon(`writes of ${bytes} bytes wait for a free connection (max.connections)`)
  }

  #isProtected(listener: string): boolean {
    return listener === this.#options.interBroker && this.#listeners.length > 1
  }

  /**
   * Closes the least recently active client connection to make room for a connection from another broker, as Apache
   * Kafka does (KIP-402).
   */
  #closeLeastActiveClient(): void {
    const oldest = leastActive(
      [...this.#connections].filter((one) => !this.#isProtected(one.listener) && !this.#guests.has(one)),
    )
    if (oldest === undefined) return
    this.#problem(oldest, 'another broker needs a connection (max.connections)', LOGIN_ERROR.OTHER)
    oldest.destroy()
  }

  #serveWaiting(): void {
    while (this.#waiting.length > 0 && this.#hasRoom) {
      const { socket, listener } = this.#waiting.shift()!
      if (!this.#rejectAboveAddressLimit(socket)) this.#adopt(socket, listener)
    }
    while (this.#guests.size > 0 && this.#hasRoom) {
      const guests = [...this.#guests]
      const next = guests.find(({ arrivedBytes }) => arrivedBytes > 0) ?? guests[0]!
      this.#guests.delete(next)
      next.advance()
    }
  }

  #adopt(socket: Socket, listener: string, { isGuest = false } = {}): void {
    const { system, slabs, principal, dispatch, authenticator, pipelined, reusesRequestBuffer } = this.#options
    const connection: Connection = new Connection({
      listener,
      socket,
      principal,
      clock: system.clock,
      timers: system.timers,
      maxRequestBytes: this.#config['socket.request.max.bytes'],
      sendsFiles: this.#config['odradek.sendfile.enable'],
      budgets: this.#budgets,
      mayBeOfNode: this.#options.mayBeOfNode,
      unsent: this.#unsent,
      turns: this.#turns,
      slabs,
      dispatch,
      onRequest: this.#options.onRequest,
      authenticator: authenticator?.(listener),
      pipelined,
      reusesRequestBuffer: reusesRequestBuffer ?? (() => false),
      mustWait: isGuest ? (apiKey) => this.#guests.has(connection) && !this.#options.guests!.mayAsk(apiKey) : undefined,
      onReadsOn: isGuest ? (guest) => this.#limitGuestBytes(guest) : undefined,
      onProblem: (connection, reason, error) => {
        if (connection.awaitsLogin) this.#options.onFailedLogin?.(listener)
        this.#problem(connection, reason, connection.awaitsLogin ? LOGIN_ERROR.SASL : LOGIN_ERROR.OTHER, error)
      },
      onClosed: (connection) => this.#forget(connection),
    })
    const { host } = connection.remote
    this.#perAddress.set(host, (this.#perAddress.get(host) ?? 0) + 1)
    this.#connections.add(connection)
    if (isGuest) this.#guests.add(connection)
    socket.onHandshake?.((outcome) => this.#secured(connection, outcome))
    connection.start()
    if (socket.usesReserve) this.#reserve.add(connection)
    if (this.#idleTimer === undefined) this.#checkIdleIn(this.#config['connections.max.idle.ms'])
  }

  #secured(connection: Connection, outcome: Handshake): void {
    const principal =
      'problem' in outcome
        ? `TLS handshake failed: ${outcome.problem}`
        : this.#options.tls!(connection.listener)!.principalOf(outcome.certificate)
    if (typeof principal !== 'string') {
      connection.principal = principal
      return
    }
    if ('problem' in outcome && outcome.isAbandoned) this.#problem(connection, principal, undefined)
    else {
      this.#options.onFailedLogin?.(connection.listener)
      this.#problem(connection, principal, 'problem' in outcome ? LOGIN_ERROR.TLS : LOGIN_ERROR.OTHER)
    }
    connection.close()
  }

  #forget(connection: Connection): void {
    this.#connections.delete(connection)
    this.#guests.delete(connection)
    const { host } = connection.remote
    if (connection.isOfNode) this.#reserve.noteNodeAt(host)
    const left = (this.#perAddress.get(host) ?? 1) - 1
    if (left === 0) this.#perAddress.delete(host)
    else this.#perAddress.set(host, left)
    if (this.#connections.size === 0) this.#closing?.()
    this.#serveWaiting()
  }

  #checkIdleIn(delayMs: number): void {
    if (this.#config['connections.max.idle.ms'] < 0) return
    this.#idleTimer = this.#options.system.timers.after(delayMs, () => this.#closeIdle())
  }

  /** Closes idle connections. One timer checks them all, which is cheaper than a timer that each request must reset. */
  #closeIdle(): void {
    this.#idleTimer = undefined
    const maxIdleMs = this.#config['connections.max.idle.ms']
    const nowMs = this.#options.system.clock.monotonicMs()
    let oldestMs = nowMs
    for (const connection of [...this.#connections]) {
      if (nowMs - connection.lastActiveMs >= maxIdleMs) connection.destroy()
      else oldestMs = Math.min(oldestMs, connection.lastActiveMs)
    }
    if (this.#connections.size > 0) this.#checkIdleIn(Math.max(oldestMs + maxIdleMs - nowMs, maxIdleMs / IDLE_CHECKS))
  }

  #problem(connection: Connection, reason: string, loginError: LoginError | undefined, error?: unknown): void {
    const { clientId, remote, listener } = connection
    if (loginError && connection.isUnproven)
      this.#options.onRefused?.(connection, { error: loginError, message: reason })
    const client = clientId === null ? undefined : cut(clientId)
    const fields = { client, remote: formatHostPort(remote), listener }
    if (error !== undefined) this.#options.logger.error(`connection closed: ${reason}`, { ...fields, error })
    else this.#warn(`connection closed: ${cut(reason)}`, fields)
  }

  #warn(message: string, fields = {}): void {
    const nowMs = this.#options.system.clock.monotonicMs()
    if (nowMs - this.#warningsSinceMs > WARNING_PERIOD_MS) {
      this.#warningsSinceMs = nowMs
      this.#warnings = 0
    }
    if (++this.#warnings < MAX_WARNINGS) this.#options.logger.warn(message, fields)
    else if (this.#warnings === MAX_WARNINGS) {
      this.#options.logger.warn(`${message}; further warnings are suppressed for ${WARNING_PERIOD_MS / 1000} s`, fields)
    }
  }
}

const leastActive = (connections: readonly Connection[]): Connection | undefined =>
  connections.reduce<Connection | undefined>(
    (oldest, one) => (one.lastActiveMs < (oldest?.lastActiveMs ?? Infinity) ? one : oldest),
    undefined,
  )

const cut = (text: string): string => (text.length <= MAX_CLIENT_TEXT ? text : `${text.slice(0, MAX_CLIENT_TEXT)}...`)

function describeBindError(error: NetworkError, { name }: ListenerSpec, address: HostPort): NetworkError {
  const where = formatHostPort(address)
  const texts: Record<string, string> = {
    EADDRNOTAVAIL: `listener ${name}: ${address.host} is not an address of this machine`,
    ENOTFOUND: `listener ${name}: the host name ${address.host} cannot be resolved`,
  }
  const problem =
    portProblem(error, address) ?? texts[error.code] ?? `listener ${name} cannot listen on ${where}: ${error.message}`
  const hint = error.code === 'EADDRINUSE' ? ' (port 0 lets the operating system choose)' : ''
  return new NetworkError(error.code, problem + hint, error)
}
