import { API_KEY } from '../../protocol/api/index.ts'
import { DecodeError } from '../../protocol/errors.ts'
import type { DefaultPrincipalData } from '../../protocol/principal.ts'
import type { HostPort, Socket } from '../base/network.ts'
import type { ClientConnection, Dispatch, IncomingRequest, Reply } from '../base/request.ts'
import { giveBack, type SlabPool } from '../base/slabs.ts'
import type { Clock, Timer } from '../base/time.ts'
import { Admission, type AdmissionOptions, MAX_BYTES_READ_AHEAD, MAX_BYTES_UNSENT, type Wait } from './admission.ts'
import { FrameError, FrameReader } from './frames.ts'
import { type Failure, InFlight, type Slot, type Token } from './in-flight.ts'
import { Outbox } from './outbox.ts'
import type { ReceivedRequest } from './received-request.ts'
import type { UnsentResponses } from './unsent-responses.ts'

/** Time for the client to read the last responses before a closing connection is destroyed. */
const MAX_ENDING_MS = 10_000
/** Clients do not time out sooner than this. */
const LONG_PAUSE_MS = 1000

export interface ConnectionOptions extends AdmissionOptions {
  listener: string
  socket: Socket
  /** The principal that the connection has until the client has authenticated. */
  principal: Readonly<DefaultPrincipalData>
  clock: Clock
  /**
   * Whether the connection may send response bytes directly from a file. The option has no effect if the socket cannot
   * send from files.
   */
  sendsFiles?: boolean
  unsent: UnsentResponses
  /** The pool of buffers into which large requests are read. */
  slabs?: SlabPool | undefined
  dispatch: Dispatch
  /** Called for every request, including the requests that the authenticator handles. */
  onRequest?: ((header: IncomingRequest['header']) => void) | undefined
  /**
   * Returns whether, for this API, a request's buffer can go back to the buffer pool once the request has been
   * answered. A handler that still needs some of the bytes must retain them with `hold` (base/slabs.ts).
   */
  reusesRequestBuffer(apiKey: number): boolean
  /** Called when a write that waits for a free connection has been read beyond MAX_BYTES_READ_AHEAD. */
  onReadsOn?: ((connection: Connection) => void) | undefined
  /** Called before the connection is closed because of an invalid or failed request. */
  onProblem(connection: Connection, reason: string, error?: unknown): void
  onClosed(connection: Connection): void
}

/**
 * A connection goes through these states in order, and may skip any.
 * - `lingering`: the client has closed its socket, and the requests that it has not given up still start.
 * - `draining`: running requests finish, and no new ones start.
 * - `ending`: the last responses are sent.
 * - `destroyed`: nothing more is sent, and the socket has yet to report its close.
 */
type State = 'open' | 'lingering' | 'draining' | 'ending' | 'destroyed' | 'closed'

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
  hasSaslLogin = false
  /** Monotonic time of the last received or sent bytes. */
  lastActiveMs: number
  readonly #options: ConnectionOptions
  readonly #socket: Socket
  readonly #frames: FrameReader
  readonly #outbox: Outbox
  readonly #admission: Admission
  /** The number of unsent response bytes that this connection has added to the server-wide total. */
  #countedUnsent = 0
  #countedHeld = 0
  /** The bytes that were sent before the latest request, if that fetches records. */
  #bytesBeforeFetch: number | undefined
  #state: State = 'open'
  readonly #inFlight: InFlight
  readonly #closeTasks: (() => void)[] = []
  #turnScheduled = false
  #advancing = false
  #pausedSinceMs: number | undefined
  #hasRequest = false
  #lingersForWrites = false
  /** When the bytes last moved before the latest write started. */
  #producedMs = Number.NEGATIVE_INFINITY
  #endTimer: Timer | undefined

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
    this.#inFlight = new InFlight(options.timers, () => this.advance())
    this.#admission = new Admission(options, this, {
      frames: this.#frames,
      outbox: this.#outbox,
      inFlight: this.#inFlight,
    })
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
        if (error === undefined && this.#state === 'open') this.#maybeLinger()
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
    const slot = this.#inFlight.last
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
    return this.#admission.isMuted
  }

  /** Stops handling new requests on this connection for `durationMs`. Requests in flight still get their responses. */
  mute(durationMs: number): void {
    if (this.isOpen) this.#admission.mute(durationMs)
  }

  holdProduce(hold: Promise<void>): void {
    this.#admission.holdProduce(hold)
  }

  get isHeldUp(): boolean {
    return this.#admission.holdsClient || this.#inFlight.length > 0
  }

  get arrivedBytes(): number {
    return this.#frames.bufferedBytes
  }

  get sendProgress(): number {
    return this.#outbox.addedBytes - this.#outbox.bytes - (this.#socket.restOfWrite ?? 0)
  }

  abandon(reason: string): void {
    this.#options.onProblem(this, reason)
    this.destroy(this.#state === 'open' ? 'reset' : undefined)
  }

  resume(apiKey: number, task: () => void): void {
    this.#admission.resume(apiKey, task)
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
    return this.#frames.bufferedBytes + this.#inFlight.bytes + this.#outbox.bytes
  }

  /**
   * Sends the responses that are ready and closes the connection. As in Apache Kafka, requests in flight get no
   * response.
   */
  close(): void {
    if (this.#takesResponses) this.#end()
  }

  /** Closes at once, without sending responses. */
  destroy(how?: 'reset'): void {
    if (this.#isGone) return
    this.#stopLingering()
    this.#state = 'destroyed'
    this.#socket.destroy(how)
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
    let wait: Wait | 'closing' | undefined
    try {
      do {
        this.#sendReady()
        wait = this.#startNext()
      } while (wait === undefined)
    } finally {
      this.#advancing = false
    }
    this.#flushOrGather()
    this.#countUnsent()
    this.#readOrPause(wait)
    if (this.#state === 'lingering' && !this.#hasBacklog) this.#stopLingering()
  }

  #countUnsent(): void {
    const { unsent } = this.#options
    const bytes = this.#isGone ? 0 : this.#outbox.bytes
    unsent.queue(this, this.#countedUnsent, bytes)
    this.#countedUnsent = bytes
    const isExempt = this.#isGone || this.isOfNode
    const { addedBytes } = this.#outbox
    unsent.awaitConfirmation(this, isExempt ? 0 : addedBytes - (this.#bytesBeforeFetch ?? addedBytes))
    const heldBytes = isExempt ? 0 : this.#outbox.heldBytes
    if (heldBytes !== this.#countedHeld) unsent.hold(this, heldBytes)
    this.#countedHeld = heldBytes
  }

  /** Queues the finished responses for writing to the socket, in the order of their requests. */
  #sendReady(): void {
    for (let reply = this.#inFlight.takeReply(); reply; reply = this.#inFlight.takeReply()) this.#send(reply)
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

  /** Returns undefined if a request has started. An invalid frame closes the connection after the earlier responses. */
  #startNext(): Wait | 'closing' | undefined {
    if (!this.isOpen) return 'closing'
    let next: ReceivedRequest | Token | Wait
    try {
      next = this.#admission.take()
    } catch (error) {
      if (!(error instanceof FrameError || error instanceof DecodeError)) throw error
      this.#options.onProblem(this, error.message)
      this.#drain()
      return 'closing'
    }
    if (typeof next !== 'string') {
      if ('header' in next) this.#startRequest(next)
      else this.#startToken(next)
      return undefined
    }
    const last = this.#inFlight.last
    if (next === 'starts of this turn') this.#scheduleTurn()
    else if (next === 'requests in flight' && last?.pipelined === false) this.#reportNext(last)
    return next
  }

  #startRequest(request: ReceivedRequest): void {
    const { authenticator, dispatch } = this.#options
    const { apiKey, clientId } = request.header
    request.isReusable = this.#options.reusesRequestBuffer(apiKey)
    this.clientId = clientId
    this.#hasRequest = true
    if (apiKey === API_KEY.PRODUCE) this.#producedMs = this.lastActiveMs
    const isFetch = apiKey === API_KEY.FETCH || apiKey === API_KEY.SHARE_FETCH
    this.#bytesBeforeFetch = isFetch ? this.#outbox.addedBytes : undefined
    this.#options.unsent.awaitConfirmation(this, 0)
    this.#options.onRequest?.(request.header)
    const slot = { frameBytes: request.bytes, pipelined: this.#options.pipelined(apiKey), request, reply: undefined }
    this.#inFlight.run(slot, () =>
      authenticator === undefined ? dispatch(request) : authenticator.request(request, dispatch),
    )
  }

  #startToken(request: Token): void {
    const slot = { frameBytes: request.frame.length, pipelined: false, request, reply: undefined }
    this.#inFlight.run(slot, () => this.#options.authenticator!.token(request.frame, this))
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
      this.#admission.beginTurn()
      if (this.#outbox.flush()) this.#touch()
      this.advance()
    })
  }

  /**
   * Pauses or resumes reading from the socket, for backpressure. Reading pauses when too many bytes have piled up
   * behind a blocked request. It also pauses while the connection is throttled or closing.
   */
  #readOrPause(wait: Wait | 'closing'): void {
    if (this.#isGone) return
    const isFull = wait !== 'data' && this.#frames.bufferedBytes >= MAX_BYTES_READ_AHEAD
    // This wait may outlast many retries, and only a socket that is read shows that its client has given up.
    const readsOn = isFull && wait === 'free connection' && this.#admission.isBeforeAwaitedWrite
    if (readsOn) this.#options.onReadsOn?.(this)
    const pause = !this.isOpen || (isFull && !readsOn) || this.isMuted
    if (pause === (this.#pausedSinceMs !== undefined)) return
    const nowMs = this.#options.clock.monotonicMs()
    if (nowMs - (this.#pausedSinceMs ?? nowMs) >= LONG_PAUSE_MS) this.#admission.doubtClient()
    this.#pausedSinceMs = pause ? nowMs : undefined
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
    this.#admission.forget()
    this.#outbox.flush()
    this.#socket.end()
    this.#endTimer = this.#options.timers.after(MAX_ENDING_MS, () => this.#socket.destroy())
  }

  /**
   * Whether requests must still start after the client's close. With acks=0, a producer may close its socket as soon as
   * it has sent its writes. A consumer does so after its LeaveGroup, which may only wait for its turn.
   */
  get #hasBacklog(): boolean {
    return this.#admission.awaitsTurn || (this.#lingersForWrites && this.#admission.hasUnstarted)
  }

  #maybeLinger(): void {
    // A producer whose writes are still starting has not timed out. It has only left without its responses.
    const isUnderWay = this.#options.clock.monotonicMs() - this.#producedMs < LONG_PAUSE_MS
    this.#lingersForWrites = this.#admission.dropAbandoned(isUnderWay)
    if (this.#hasBacklog) {
      this.#state = 'lingering'
      this.#admission.hurry()
      this.advance()
    } else {
      this.#closed()
    }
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
    this.#admission.forget()
    this.#outbox.clear()
    this.#countUnsent()
    this.#options.onClosed(this)
    for (const task of this.#closeTasks.splice(0)) task()
  }
}
