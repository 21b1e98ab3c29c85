import { API_KEY } from '../../protocol/api/index.ts'
import type { Authenticator, ClientConnection } from '../base/request.ts'
import type { Timer, Timers } from '../base/time.ts'
import { dropAbandoned, kindOf } from './abandoned.ts'
import type { BudgetWaiter, RequestBudget, RequestBudgets } from './budget.ts'
import type { ClientTurns } from './client-turns.ts'
import { type FrameReader, MAX_ALLOCATION_FACTOR } from './frames.ts'
import type { InFlight, Token } from './in-flight.ts'
import type { Outbox } from './outbox.ts'
import { ReceivedRequest } from './received-request.ts'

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
/** Time for the close of a client to arrive behind the bytes that have just been read. */
const CLOSE_ARRIVES_MS = 50
/** Enough for the header of a Produce request, with ids of usual lengths. */
const PRODUCE_START_BYTES = 1024

export interface AdmissionOptions {
  timers: Timers
  maxRequestBytes: number
  budgets: RequestBudgets
  /** Returns whether a request of this API on this connection may come from another node. */
  mayBeOfNode?: ((apiKey: number, connection: ClientConnection) => boolean) | undefined
  turns: ClientTurns
  /** Authenticates the client. Only listeners with SASL have an authenticator. */
  authenticator?: Authenticator | undefined
  /** Returns whether the next request may start while a request of this API is still waiting for its response. */
  pipelined(apiKey: number): boolean
  /** Returns whether a request of this API must stay unread. Call `advance` when that changes. */
  mustWait?: ((apiKey: number) => boolean) | undefined
}

/** Why a connection's next request does not start, in the order of the checks. src/README.md explains each. */
export type Wait =
  | 'quota'
  | 'starts of this turn'
  | 'requests in flight'
  | 'unsent responses'
  | 'disk'
  | 'free connection'
  | 'data'
  | 'memory'
  | 'close of client'
  | 'turn of clients'

interface AdmittingConnection extends ClientConnection, BudgetWaiter {
  readonly awaitsLogin: boolean
  /** Asks for the next request again. */
  advance(): void
}

/** Decides whether the next request of one connection may start, and reads it. */
export class Admission {
  readonly #options: AdmissionOptions
  readonly #connection: AdmittingConnection
  readonly #frames: FrameReader
  readonly #outbox: Outbox
  readonly #inFlight: InFlight
  #next: ReceivedRequest | Token | undefined
  /** Whether `#next` is in the queue of clients, or has just come out of it. */
  #turn: 'awaited' | 'granted' | undefined
  /** The budget of the frame that is arriving, once it has been chosen. */
  #budget: RequestBudget | undefined
  /**
   * The bytes reserved in `#budget` for the request whose header is being decoded. If the header is invalid, they stay
   * reserved until the connection closes.
   */
  #admittedBytes = 0
  #startedThisTurn = 0
  /** The timer that ends the throttling of this client. It is undefined while the client is not throttled. */
  #muteTimer: Timer | undefined
  /** One for each volume that holds this producer. */
  #produceHolds: readonly Promise<void>[] = []
  #mayBeClosed = false
  #closeTimer: Timer | undefined

  constructor(
    options: AdmissionOptions,
    connection: AdmittingConnection,
    parts: { frames: FrameReader; outbox: Outbox; inFlight: InFlight },
  ) {
    this.#options = options
    this.#connection = connection
    this.#frames = parts.frames
    this.#outbox = parts.outbox
    this.#inFlight = parts.inFlight
  }

  /**
   * Returns the next request, which the caller must start, or the reason for which it waits.
   *
   * @throws FrameError or DecodeError if its frame is invalid
   */
  take(): ReceivedRequest | Token | Wait {
    const { length, bytes, last } = this.#inFlight
    if (this.isMuted) return 'quota'
    if (this.#startedThisTurn >= MAX_STARTS_A_TURN) return 'starts of this turn'
    if (last?.pipelined === false || length >= MAX_REQUESTS_IN_FLIGHT || bytes >= MAX_BYTES_IN_FLIGHT)
      return 'requests in flight'
    if (this.#outbox.bytes > MAX_BYTES_UNSENT) this.#outbox.flush()
    if (this.#outbox.bytes > MAX_BYTES_UNSENT) return 'unsent responses'
    const request = this.#next ?? this.#read()
    if (typeof request === 'string') return request
    this.#next = request
    const apiKey = 'header' in request ? request.header.apiKey : undefined
    if (length > 0 && (apiKey === undefined || !this.#options.pipelined(apiKey))) return 'requests in flight'
    if (this.#mayBeClosed && this.#awaitsClose(request.frame)) return 'close of client'
    if (!this.#takeTurn(apiKey ?? API_KEY.SASL_AUTHENTICATE)) return 'turn of clients'
    this.#next = undefined
    this.#startedThisTurn++
    return request
  }

  /** Called in a later turn of the event loop. */
  beginTurn(): void {
    this.#startedThisTurn = 0
  }

  get isMuted(): boolean {
    return this.#muteTimer !== undefined
  }

  get awaitsTurn(): boolean {
    return this.#turn !== undefined
  }

  /** True while the broker itself keeps the client waiting. */
  get holdsClient(): boolean {
    return this.isMuted || this.#produceHolds.length > 0 || this.awaitsTurn
  }

  mute(durationMs: number): void {
    this.#muteTimer?.cancel()
    this.#muteTimer = this.#options.timers.after(durationMs, () => {
      this.#muteTimer = undefined
      this.#connection.advance()
    })
  }

  holdProduce(hold: Promise<void>): void {
    if (this.#produceHolds.includes(hold)) return
    this.#produceHolds = [...this.#produceHolds, hold]
    void hold.then(() => {
      this.#produceHolds = this.#produceHolds.filter((other) => other !== hold)
      this.#connection.advance()
    })
  }

  resume(apiKey: number, task: () => void): void {
    if (this.#goesFirst(apiKey)) task()
    else this.#options.turns.resume(apiKey, task)
  }

  #goesFirst(apiKey: number): boolean {
    return this.#connection.isOfNode === true && this.#options.mayBeOfNode?.(apiKey, this.#connection) === true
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
    this.#connection.advance()
  }

  /** The socket has not been read for so long that the client may have given up unseen. */
  doubtClient(): void {
    this.#mayBeClosed = true
  }

  /** A smaller write starts at once: a client that has only half-closed gets its response before the close is seen. */
  #awaitsClose(frame: Buffer): boolean {
    this.#mayBeClosed = frame.length > 2 * MAX_BYTES_READ_AHEAD && kindOf(frame) === 'awaited write'
    if (!this.#mayBeClosed) return false
    this.#closeTimer ??= this.#options.timers.after(CLOSE_ARRIVES_MS, () => {
      this.#closeTimer = undefined
      this.#mayBeClosed = false
      this.#connection.advance()
    })
    return true
  }

  /** Whether the first unread request is a write that its client repeats if no response comes. */
  get isBeforeAwaitedWrite(): boolean {
    return kindOf(this.#frames.peekStart(PRODUCE_START_BYTES)) === 'awaited write'
  }

  get hasUnstarted(): boolean {
    return this.#next !== undefined || this.#frames.bufferedBytes > 0
  }

  /** The client has closed its socket. Drops what it has given up, and returns whether a write is left. */
  dropAbandoned(keepsWrites: boolean): boolean {
    const [next, budget] = [this.#next, this.#budget]
    const kind = next && kindOf(next.frame)
    const dropsNext = kind === 'awaited write' && !keepsWrites
    if (dropsNext) this.#next = this.#turn = undefined
    this.#budget = undefined
    const hasWrite = dropAbandoned(this.#frames, { others: this.awaitsTurn, awaitedWrites: keepsWrites })
    budget?.forget(this.#connection)
    // Wakes the connections that wait for what this one had reserved.
    budget?.release(0)
    if (dropsNext) next!.release()
    return hasWrite || (this.#next !== undefined && kind !== 'other')
  }

  /** The client has closed its socket, so its request skips the queue of clients if that is allowed. */
  hurry(): void {
    if (this.#turn === 'awaited' && this.#options.turns.admitsLast()) this.#grantTurn()
  }

  #read(): ReceivedRequest | Token | Wait {
    if (this.#produceHolds.length > 0 && this.#frames.peekApiKey() === API_KEY.PRODUCE) return 'disk'
    const connection = this.#connection
    const { authenticator, maxRequestBytes, mustWait } = this.#options
    const apiKey = mustWait && !connection.awaitsLogin ? this.#frames.peekApiKey() : undefined
    if (apiKey !== undefined && mustWait!(apiKey)) return 'free connection'
    const saslBytes = authenticator?.maxFrameBytes
    if (saslBytes === undefined) this.#frames.limit(maxRequestBytes, 'socket.request.max.bytes')
    else this.#frames.limit(saslBytes, 'sasl.server.max.receive.size')
    const size = this.#frames.nextSize()
    if (size === undefined) return 'data'
    if (this.#frames.bufferedBytes < size) return this.#awaitRest(size)
    const budget = this.#budgetFor(size)
    // Each connection may read this much ahead anyway. So logins, heartbeats and most fetches never wait for memory.
    if (size <= MAX_BYTES_READ_AHEAD && this.#inFlight.length === 0) budget.admit(size, connection)
    else if (!budget.take(size, connection)) return 'memory'
    this.#admittedBytes = size
    const frame = this.#frames.take()!
    const request = authenticator?.takesToken
      ? { frame, release: () => budget.release(size) }
      : new ReceivedRequest(frame, connection, budget)
    this.#admittedBytes = 0
    this.#budget = undefined
    return request
  }

  /**
   * Waits for the rest of a partly received request. The first MAX_BYTES_READ_AHEAD bytes are always read. To read
   * more, the connection must reserve memory from the budget that all connections share (queued.max.request.bytes).
   */
  #awaitRest(size: number): Wait {
    const arrived = this.#frames.bufferedBytes
    if (arrived < MAX_BYTES_READ_AHEAD) return 'data'
    const bytes = size <= RESERVED_WHOLE_BYTES ? size : Math.min(size, arrived * MAX_ALLOCATION_FACTOR)
    return this.#budgetFor(size).reserve(bytes, this.#connection) ? 'data' : 'memory'
  }

  #budgetFor(size: number): RequestBudget {
    if (this.#budget !== undefined) return this.#budget
    const { budgets, mayBeOfNode } = this.#options
    const isOfNode =
      size > MAX_BYTES_READ_AHEAD &&
      !this.#connection.awaitsLogin &&
      mayBeOfNode?.(this.#frames.apiKey(), this.#connection)
    this.#budget = isOfNode ? budgets.nodes : budgets.clients
    return this.#budget
  }

  /** Drops what has arrived and not started, and gives its memory back. */
  forget(): void {
    const [next, budget, admittedBytes] = [this.#next, this.#budget, this.#admittedBytes]
    this.#next = undefined
    this.#budget = undefined
    this.#admittedBytes = 0
    this.#muteTimer?.cancel()
    this.#muteTimer = undefined
    this.#closeTimer?.cancel()
    this.#frames.clear()
    budget?.forget(this.#connection)
    budget?.release(admittedBytes)
    next?.release()
  }
}
