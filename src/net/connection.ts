import { API_KEY } from '../../protocol/api/index.ts'
import { DecodeError } from '../../protocol/errors.ts'
import type { DefaultPrincipalData } from '../../protocol/principal.ts'
import { AssertionFailure } from '../base/assert.ts'
import type { HostPort, Socket } from '../base/network.ts'
import type { Authenticator, ClientConnection, Dispatch, IncomingRequest, Reply } from '../base/request.ts'
import { giveBack, type SlabPool } from '../base/slabs.ts'
import type { Clock, Timer, Timers } from '../base/time.ts'
import type { RequestBudget, RequestBudgets } from './budget.ts'
import type { ClientTurns } from './client-turns.ts'
import { FrameError, FrameReader, MAX_ALLOCATION_FACTOR } from './frames.ts'
import { Outbox } from './outbox.ts'
import { ReceivedRequest } from './received-request.ts'
import type { UnsentResponses } from './unsent-responses.ts'

/** Maximum number of pipelined requests that a connection runs at the same time. */
export const MAX_REQUESTS_IN_FLIGHT = 64
/**
 * A connection stops starting new requests once its in-flight requests total this many bytes. This does not limit the
 * size of a single request.
 */
export const MAX_BYTES_IN_FLIGHT = 8 * 1024 * 1024
/**
 * The most bytes that a connection buffers while it cannot start its next request. At this limit, it stops reading from
 * the socket.
 */
export const MAX_BYTES_READ_AHEAD = 64 * 1024
/**
 * A request up to this size gets all its memory at once. If it were reserved in steps, many clients could each hold a
 * part, and would then finish one at a time.
 */
const RESERVED_WHOLE_BYTES = 2 * 1024 * 1024
/** While a connection has more unsent response bytes than this, it starts no further requests. */
export const MAX_BYTES_UNSENT = 256 * 1024
/** The maximum number of requests that one connection starts in one turn of the event loop. */
const MAX_STARTS_A_TURN = 64
/** Time for the client to read the last responses before a closing connection is destroyed. */
const MAX_ENDING_MS = 10_000

export interface ConnectionOptions {
  listener: string
  socket: Socket
  /** The principal that the connection has until the client has authenticated. */
  principal: Readonly<DefaultPrincipalData>
  clock: Clock
  timers: Timers
  maxRequestBytes: number
  /**
   * Whether the connection may send response bytes directly from a file. The option has no effect if the socket cannot
   * send from files.
   */
  sendsFiles?: boolean
  budgets: RequestBudgets
  /** Returns whether a request of this API on this connection may come from another node. */
  mayBeOfNode?: ((apiKey: number, connection: ClientConnection) => boolean) | undefined
  unsent: UnsentResponses
  turns: ClientTurns
  /** The pool of buffers into which large requests are read. */
  slabs?: SlabPool | undefined
  dispatch: Dispatch
  /** Called for every request, including the requests that the authenticator handles. */
  onRequest?: ((header: IncomingRequest['header']) => void) | undefined
  /** Authenticates the client. Only listeners with SASL have an authenticator. */
  authenticator?: Authenticator | undefined
  /** Returns whether the next request may start while a request of this API is still waiting for its response. */
  pipelined(apiKey: number): boolean
  /**
   * Returns whether, for this API, a request's buffer can go back to the buffer pool once the request has been
   * answered. A handler that still needs some of the bytes must retain them with `hold` (base/slabs.ts).
   */
  reusesRequestBuffer(apiKey: number): boolean
  /** Returns whether a request of this API must stay unread. Call `advance` when that changes. */
  mustWait?: ((apiKey: number) => boolean) | undefined
  /** Called before the connection is closed because of an invalid or failed request. */
  onProblem(connection: Connection, reason: string, error?: unknown): void
  onClosed(connection: Connection): void
}

/**
 * The result of trying to start a request. `blocked` means that the request must wait for an earlier request's
 * response, for memory, or for the next turn of the event loop.
 */
type Step = 'started' | 'needs data' | 'blocked'

/**
 * A connection goes through these states in order, and may skip any.
 * - `lingering`: the client has closed its socket, and the requests that it has sent still start.
 * - `draining`: running requests finish, and no new ones start.
 * - `ending`: the last responses are sent.
 * - `destroyed`: nothing more is sent, and the socket has yet to report its close.
 */
type State = 'open' | 'lingering' | 'draining' | 'ending' | 'destroyed' | 'closed'

/** The state of one request that has started and whose response has not been sent yet. */
interface Slot {
  readonly frameBytes: number
  readonly pipelined: boolean
  readonly request: ReceivedRequest | Token
  reply: Reply | Failure | undefined
  onNextWaits?: ((apiKey: number) => void) | undefined
}

/** A raw SASL token to send, which is framed without a Kafka protocol header. */
interface Token {
  readonly frame: Buffer
  isReusable?: false
  release(): void
}

/** The outcome of a request whose handler failed unexpectedly. It makes the connection close. */
interface Failure {
  readonly kind: 'close'
  readonly reason: string
  readonly error?: unknown
}

/**
 * One client connection. It dispatches the requests and sends the responses in the same order.
 *
 * As in Apache Kafka, requests normally run one at a time. Two kinds are pipelined instead: Produce requests, and
 * client requests that a broker forwards to the controller.
 */
export class Connection implements ClientConnection {
  readonly listener: string
  readonly remote: HostPort
  readonly hostForPeer: string | undefined
  principal: Readonly<DefaultPrincipalData>
  /** Client id of the latest request. */
  clientId: string | null = null
  softwareName?: string
  softwareVersion?: string
  isEndedByClient = false
  isOfNode = false
  /** Monotonic time of the last received or sent bytes. */
  lastActiveMs: number
  readonly #options: ConnectionOptions
  readonly #socket: Socket
  readonly #frames: FrameReader
  readonly #outbox: Outbox
  /** The number of unsent response bytes that this connection has added to the server-wide total. */
  #countedUnsent = 0
  #countedHeld = 0
  /** Whether `#next` is in the queue of clients, or has just come out of it. */
  #turn: 'awaited' | 'granted' | undefined
  #state: State = 'open'
  #next: ReceivedRequest | Token | undefined
  /** The budget of the frame that is arriving, once it has been chosen. */
  #budget: RequestBudget | undefined
  /**
   * The bytes reserved in `#budget` for the request whose header is being decoded. If the header is invalid, they stay
   * reserved until the connection closes.
   */
  #admittedBytes = 0
  readonly #inFlight: Slot[] = []
  readonly #closeTasks: (() => void)[] = []
  #bytesInFlight = 0
  #startedThisTurn = 0
  #turnScheduled = false
  #advancing = false
  #paused = false
  #hasRequest = false
  #hasProduced = false
  #isBlocked = false
  #endTimer: Timer | undefined
  /** The timer that ends the throttling of this client. It is undefined while the client is not throttled. */
  #muteTimer: Timer | undefined
  /** One for each volume that holds this producer. */
  #produceHolds: readonly Promise<void>[] = []

  constructor(options: ConnectionOptions) {
    const { socket } = options
    this.#options = options
    this.#socket = socket
    this.listener = options.listener
    this.remote = socket.remote
    this.hostForPeer = socket.hostForPeer
    this.principal = options.principal
    this.lastActiveMs = options.clock.monotonicMs()
    this.#frames = new FrameReader(options.authenticator?.maxFrameBytes ?? options.maxRequestBytes, options.slabs)
    this.#outbox = new Outbox(socket, () => this.#countUnsent())
  }

  /** Starts reading. */
  start(): void {
    this.#socket.handle({
      onData: (chunk) => this.#receive(chunk),
      space: () => this.#frames.space(),
      onDrain: () => {
        this.#touch()
        this.advance()
      },
      onClose: (error) => {
        if (error === undefined && this.#state === 'open' && this.#hasBacklog) this.#linger()
        else this.#closed()
      },
    })
  }

  get isOpen(): boolean {
    return this.#state === 'open' || this.#state === 'lingering'
  }

  get #takesResponses(): boolean {
    return this.isOpen || this.#state === 'draining'
  }

  get #isGone(): boolean {
    return this.#state === 'destroyed' || this.#state === 'closed'
  }

  whenClosed(task: () => void): void {
    this.#closeTasks.push(task)
  }

  whenNextWaits(task: (apiKey: number) => void): void {
    const slot = this.#inFlight.at(-1)
    if (slot === undefined) return
    slot.onNextWaits = task
    this.#reportNext(slot)
  }

  #reportNext(slot: Slot): void {
    const task = slot.onNextWaits
    const apiKey = task && this.#frames.peekApiKey()
    if (apiKey === undefined) return
    slot.onNextWaits = undefined
    task!(apiKey)
  }

  acceptsRange(bytes: number): boolean {
    return this.#options.sendsFiles === true && (this.#socket.acceptsRange?.(bytes) ?? false)
  }

  /** True if the client has not sent a valid request yet, or has not completed a required SASL login. */
  get isUnproven(): boolean {
    return !this.#hasRequest || this.awaitsLogin
  }

  get awaitsLogin(): boolean {
    return this.#options.authenticator?.maxFrameBytes !== undefined
  }

  get isMuted(): boolean {
    return this.#muteTimer !== undefined
  }

  /** Stops handling new requests on this connection for `durationMs`. Requests in flight still get their responses. */
  mute(durationMs: number): void {
    if (!this.isOpen) return
    this.#muteTimer?.cancel()
    this.#muteTimer = this.#options.timers.after(durationMs, () => {
      this.#muteTimer = undefined
      this.advance()
    })
  }

  holdProduce(hold: Promise<void>): void {
    if (this.#produceHolds.includes(hold)) return
    this.#produceHolds = [...this.#produceHolds, hold]
    void hold.then(() => {
      this.#produceHolds = this.#produceHolds.filter((other) => other !== hold)
      this.advance()
    })
  }

  get isHeldUp(): boolean {
    return this.isMuted || this.#produceHolds.length > 0 || this.#inFlight.length > 0 || this.#turn !== undefined
  }

  get arrivedBytes(): number {
    return this.#frames.bufferedBytes
  }

  get sendProgress(): number {
    return this.#outbox.addedBytes - this.#outbox.bytes - (this.#socket.restOfWrite ?? 0)
  }

  abandon(reason: string): void {
    this.#options.onProblem(this, reason)
    this.destroy()
  }

  resume(apiKey: number, task: () => void): void {
    if (this.#goesFirst(apiKey)) task()
    else this.#options.turns.resume(apiKey, task)
  }

  #goesFirst(apiKey: number): boolean {
    return this.isOfNode && this.#options.mayBeOfNode?.(apiKey, this) === true
  }

  /** Returns whether the next request may start in this turn of the event loop. If not, it joins the queue of clients. */
  #takeTurn(apiKey: number): boolean {
    const { turns } = this.#options
    if (this.#turn === 'awaited') return false
    const mayStart = this.#turn === 'granted' || this.#goesFirst(apiKey) || turns.admits()
    this.#turn = mayStart ? undefined : 'awaited'
    if (!mayStart) turns.wait(apiKey, () => this.#grantTurn())
    return mayStart
  }

  #grantTurn(): void {
    if (this.#turn !== 'awaited') return
    this.#turn = 'granted'
    this.advance()
  }

  evict(reason: string): void {
    this.#options.onProblem(this, reason)
    this.close()
  }

  /**
   * The number of bytes that this connection holds in memory: requests in flight, bytes read ahead, and unsent
   * responses.
   */
  get bufferedBytes(): number {
    return this.#frames.bufferedBytes + this.#bytesInFlight + this.#outbox.bytes
  }

  /**
   * Sends the responses that are ready and closes the connection. As in Apache Kafka, requests in flight get no
   * response.
   */
  close(): void {
    if (this.#takesResponses) this.#end()
  }

  /** Closes at once, without sending responses. */
  destroy(): void {
    if (this.#isGone) return
    this.#stopLingering()
    this.#state = 'destroyed'
    this.#socket.destroy()
  }

  #touch(): void {
    this.lastActiveMs = this.#options.clock.monotonicMs()
  }

  #receive(chunk: Buffer): void {
    this.#touch()
    if (this.#state !== 'open') return
    this.#frames.push(chunk)
    this.advance()
  }

  /**
   * Starts handling received requests, and sends the responses that are ready. Also pauses or resumes reading from the
   * socket, to stay within the connection's limits for requests in flight and buffered bytes.
   */
  advance(): void {
    // Ignore a re-entrant call, which happens when a request handler responds synchronously. The loop of the outer call
    // sends that response.
    if (this.#advancing) return
    this.#advancing = true
    let step: Step = 'blocked'
    try {
      do {
        this.#sendReady()
        step = this.#startNext()
      } while (step === 'started')
    } finally {
      this.#advancing = false
    }
    this.#flushOrGather()
    this.#countUnsent()
    this.#isBlocked = step === 'blocked'
    this.#readOrPause()
    if (this.#state === 'lingering' && !this.#hasBacklog) this.#stopLingering()
  }

  #countUnsent(): void {
    const { unsent } = this.#options
    const bytes = this.#isGone ? 0 : this.#outbox.bytes
    unsent.total += bytes - this.#countedUnsent
    this.#countedUnsent = bytes
    const heldBytes = this.#isGone || this.isOfNode ? 0 : this.#outbox.heldBytes
    if (heldBytes !== this.#countedHeld) unsent.hold(this, heldBytes)
    this.#countedHeld = heldBytes
  }

  /** Queues the finished responses for writing to the socket, in the order of their requests. */
  #sendReady(): void {
    while (this.#inFlight.length > 0 && this.#inFlight[0]!.reply !== undefined) {
      const { reply, frameBytes } = this.#inFlight.shift()!
      this.#bytesInFlight -= frameBytes
      this.#send(reply!)
    }
    if (this.#state === 'draining' && this.#inFlight.length === 0) this.#end()
  }

  #send(reply: Reply | Failure): void {
    const chunks = 'chunks' in reply ? reply.chunks : undefined
    if (!this.#takesResponses) {
      giveBack(chunks ?? [])
      return
    }
    if (chunks !== undefined) this.#outbox.add(chunks)
    if (reply.kind !== 'close') return
    this.#options.onProblem(this, reply.reason, 'error' in reply ? reply.error : undefined)
    this.#end()
  }

  #startNext(): Step {
    if (!this.isOpen || this.isMuted) return 'blocked'
    if (this.#startedThisTurn >= MAX_STARTS_A_TURN) {
      this.#scheduleTurn()
      return 'blocked'
    }
    // While a request that cannot be pipelined is in flight, no other request may start. So do not read the next
    // request yet.
    const last = this.#inFlight.at(-1)
    if (last?.pipelined === false) {
      this.#reportNext(last)
      return 'blocked'
    }
    if (this.#inFlight.length >= MAX_REQUESTS_IN_FLIGHT || this.#bytesInFlight >= MAX_BYTES_IN_FLIGHT) return 'blocked'
    if (this.#outbox.bytes > MAX_BYTES_UNSENT) {
      this.#outbox.flush()
      if (this.#outbox.bytes > MAX_BYTES_UNSENT) return 'blocked'
    }
    if (this.#next === undefined) {
      const step = this.#read()
      if (step !== 'started') return step
    }
    const request = this.#next!
    if (!('header' in request)) return this.#startToken(request)
    const { apiKey } = request.header
    const pipelined = this.#options.pipelined(apiKey)
    if ((this.#inFlight.length > 0 && !pipelined) || !this.#takeTurn(apiKey)) return 'blocked'
    this.#next = undefined
    this.#startedThisTurn++
    request.isReusable = this.#options.reusesRequestBuffer(apiKey)
    const { authenticator, dispatch } = this.#options
    this.clientId = request.header.clientId
    this.#hasRequest = true
    this.#hasProduced ||= apiKey === API_KEY.PRODUCE
    this.#options.onRequest?.(request.header)
    this.#run({ frameBytes: request.bytes, pipelined, request, reply: undefined }, () =>
      authenticator === undefined ? dispatch(request) : authenticator.request(request, dispatch),
    )
    return 'started'
  }

  #startToken(request: Token): Step {
    const { frame } = request
    if (this.#inFlight.length > 0 || !this.#takeTurn(API_KEY.SASL_AUTHENTICATE)) return 'blocked'
    this.#next = undefined
    this.#startedThisTurn++
    const slot = { frameBytes: frame.length, pipelined: false, request, reply: undefined }
    this.#run(slot, () => this.#options.authenticator!.token(frame, this))
    return 'started'
  }

  /** Reads the next request frame. An invalid frame closes the connection after the earlier responses are sent. */
  #read(): Step {
    if (this.#produceHolds.length > 0 && this.#frames.peekApiKey() === API_KEY.PRODUCE) return 'blocked'
    const { authenticator, maxRequestBytes, mustWait } = this.#options
    const apiKey = mustWait && !this.awaitsLogin ? this.#frames.peekApiKey() : undefined
    if (apiKey !== undefined && mustWait!(apiKey)) return 'blocked'
    try {
      const saslBytes = authenticator?.maxFrameBytes
      if (saslBytes === undefined) this.#frames.limit(maxRequestBytes, 'socket.request.max.bytes')
      else this.#frames.limit(saslBytes, 'sasl.server.max.receive.size')
      const size = this.#frames.nextSize()
      if (size === undefined) return 'needs data'
      if (this.#frames.bufferedBytes < size) return this.#awaitRest(size)
      const budget = this.#budgetFor(size)
      // Each connection may read this much ahead anyway. So logins, heartbeats and most fetches never wait for memory.
      if (size <= MAX_BYTES_READ_AHEAD && this.#inFlight.length === 0) budget.admit(size, this)
      else if (!budget.take(size, this)) return 'blocked'
      this.#admittedBytes = size
      const frame = this.#frames.take()!
      this.#next = authenticator?.takesToken
        ? { frame, release: () => budget.release(size) }
        : new ReceivedRequest(frame, this, budget)
      this.#admittedBytes = 0
      this.#budget = undefined
      return 'started'
    } catch (error) {
      if (!(error instanceof FrameError || error instanceof DecodeError)) throw error
      this.#options.onProblem(this, error.message)
      this.#drain()
      return 'blocked'
    }
  }

  /**
   * Waits for the rest of a partly received request. The first MAX_BYTES_READ_AHEAD bytes are always read. To read
   * more, the connection must reserve memory from the budget that all connections share (queued.max.request.bytes).
   */
  #awaitRest(size: number): Step {
    const arrived = this.#frames.bufferedBytes
    if (arrived < MAX_BYTES_READ_AHEAD) return 'needs data'
    const bytes = size <= RESERVED_WHOLE_BYTES ? size : Math.min(size, arrived * MAX_ALLOCATION_FACTOR)
    return this.#budgetFor(size).reserve(bytes, this) ? 'needs data' : 'blocked'
  }

  #budgetFor(size: number): RequestBudget {
    if (this.#budget !== undefined) return this.#budget
    const { budgets, mayBeOfNode } = this.#options
    const isOfNode = size > MAX_BYTES_READ_AHEAD && !this.awaitsLogin && mayBeOfNode?.(this.#frames.apiKey(), this)
    this.#budget = isOfNode ? budgets.nodes : budgets.clients
    return this.#budget
  }

  #run(slot: Slot, answered: () => Reply | Promise<Reply>): void {
    this.#inFlight.push(slot)
    this.#bytesInFlight += slot.frameBytes
    let reply: Reply | Failure | Promise<Reply>
    try {
      reply = answered()
    } catch (error) {
      reply = this.#failure(error)
    }
    if ('kind' in reply) {
      this.#answer(slot, reply)
    } else {
      reply.then(
        (value) => this.#answer(slot, value),
        (error) => this.#answer(slot, this.#failure(error)),
      )
    }
  }

  #answer(slot: Slot, reply: Reply | Failure): void {
    // The buffer is not reused after a failure, because other code may still be using it.
    if (reply.kind === 'close') slot.request.isReusable = false
    slot.request.release()
    slot.reply = reply
    this.advance()
  }

  /**
   * Handles an exception from `dispatch`. Such an exception is always a bug, since `dispatch` handles invalid requests
   * without throwing.
   */
  #failure(error: unknown): Failure {
    // A failed assertion must stop the process, so rethrow the error in a separate task, where it will not be caught.
    if (error instanceof AssertionFailure) {
      this.#options.timers.soon(() => {
        throw error
      })
    }
    return { kind: 'close', reason: 'a request failed', error }
  }

  /**
   * Writes the queued responses at once if no request is in flight, or if their size has reached MAX_BYTES_UNSENT.
   * Otherwise the write is postponed, so that the responses from one turn of the event loop share one write.
   */
  #flushOrGather(): void {
    if (this.#outbox.pendingBytes === 0) return
    if (this.#inFlight.length > 0 && this.#outbox.pendingBytes < MAX_BYTES_UNSENT) {
      this.#scheduleTurn()
    } else {
      this.#touch()
      this.#outbox.flush()
    }
  }

  #scheduleTurn(): void {
    if (this.#turnScheduled) return
    this.#turnScheduled = true
    this.#options.timers.soon(() => {
      this.#turnScheduled = false
      this.#startedThisTurn = 0
      if (this.#outbox.flush()) this.#touch()
      this.advance()
    })
  }

  /**
   * Pauses or resumes reading from the socket, for backpressure. Reading pauses when too many bytes have piled up
   * behind a blocked request. It also pauses while the connection is throttled or closing.
   */
  #readOrPause(): void {
    if (this.#isGone) return
    const isFull = this.#isBlocked && this.#frames.bufferedBytes >= MAX_BYTES_READ_AHEAD
    const pause = !this.isOpen || isFull || this.isMuted
    if (pause === this.#paused) return
    this.#paused = pause
    if (pause) this.#socket.pause()
    else this.#socket.resume()
  }

  #drain(): void {
    if (this.#state === 'open' && this.#inFlight.length > 0) this.#state = 'draining'
    else if (this.isOpen) this.#end()
  }

  #end(): void {
    this.#stopLingering()
    this.#state = 'ending'
    this.#forget()
    this.#outbox.flush()
    this.#socket.end()
    this.#endTimer = this.#options.timers.after(MAX_ENDING_MS, () => this.#socket.destroy())
  }

  /**
   * Whether received requests of a producer wait to start. With acks=0, a producer may close its socket as soon as it
   * has sent them, and they must still run. So must any request that only waits for its turn.
   */
  get #hasBacklog(): boolean {
    if (this.#turn !== undefined) return true
    if (!this.#isBlocked || this.#frames.bufferedBytes === 0) return false
    return this.#hasProduced || this.#frames.peekApiKey() === API_KEY.PRODUCE
  }

  #linger(): void {
    this.#state = 'lingering'
    if (this.#turn === 'awaited' && this.#options.turns.admitsLast()) this.#grantTurn()
  }

  /** The socket of a lingering connection has closed already, and will not report that again. */
  #stopLingering(): void {
    if (this.#state === 'lingering') this.#options.timers.soon(() => this.#closed())
  }

  #closed(): void {
    if (this.#state === 'closed') return
    this.isEndedByClient = this.isOpen
    this.#state = 'closed'
    this.#endTimer?.cancel()
    const refusal = this.#options.authenticator?.refusal
    if (refusal !== undefined) this.#options.onProblem(this, refusal)
    this.#forget()
    this.#outbox.clear()
    this.#countUnsent()
    this.#options.onClosed(this)
    for (const task of this.#closeTasks.splice(0)) task()
  }

  #forget(): void {
    const [next, budget, admittedBytes] = [this.#next, this.#budget, this.#admittedBytes]
    this.#next = undefined
    this.#budget = undefined
    this.#admittedBytes = 0
    this.#muteTimer?.cancel()
    this.#muteTimer = undefined
    this.#frames.clear()
    budget?.forget(this)
    budget?.release(admittedBytes)
    next?.release()
  }
}
