import { missingPackages } from '../../../protocol/compression/packages.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { RecordLimitError } from '../../../protocol/records/failures.ts'
import { BROKER_LIMITS, REQUEST_LIMITS } from '../../../protocol/request-limits.ts'
import type { Steps } from '../../../protocol/steps.ts'
import type { Logger } from '../../base/logger.ts'
import { OrderedTasks } from '../../base/scheduling/ordered-tasks.ts'
import { SHARED_MS } from '../../base/scheduling/turn-times.ts'
import type { Clock, Timer, Timers } from '../../base/time.ts'
import { endOfTurn } from '../../base/time.ts'
import { type CheckedRecords, checkRecords, type SentRecords } from '../../log/operations/append/record-checks.ts'
import type { CodecThreads } from '../codec-threads/codec-threads.ts'
import type { Partition } from '../partition.ts'

type Check = Steps<CheckedRecords>
type Threads = Pick<CodecThreads, 'wants' | 'check' | 'close'>

/**
 * A batch that is too large to validate in one go is validated in slices, one slice per turn of the event loop. These
 * limits keep each slice short, so that other clients are served in between.
 */
const SLICE: { turnBytes: number; turnMs: number } = { turnBytes: 4 * 1024 * 1024, turnMs: SHARED_MS.largeBatch }
/** The limits on all validation in one turn. */
const TURN: typeof SLICE = { turnBytes: BROKER_LIMITS.turnBytes, turnMs: SHARED_MS.validation }

/** How long a stop waits in all for queued appends. `docker stop` allows 10 s, and the logs must still be flushed. */
const DRAIN_MS = 5000

/** The cost of validating the batches of one Produce request, in bytes and in time. */
export class RequestWork {
  /** The bytes that validation has processed so far. Compressed records count with their decompressed size. */
  bytes = 0
  /**
   * The validation of a request's batches may continue in later turns of the event loop. This callback receives the
   * time spent on validation in each of those turns.
   */
  onLaterWork: ((durationMs: number) => void) | undefined
  usesThread = false
}

/** Thrown when the validation of a batch has to continue in a later turn of the event loop. */
export class UnfinishedCheck {
  readonly records: SentRecords
  /**
   * - `busy`: the broker was just busy with other batches.
   * - `large`: the batch is too large to validate in one go.
   * - `thread`: a codec thread will validate it.
   */
  readonly reason: 'busy' | 'large' | 'thread'

  constructor(records: SentRecords, reason: UnfinishedCheck['reason']) {
    this.records = records
    this.reason = reason
  }
}

/**
 * Schedules the validation of produced batches, so that decompressing them does not block other clients. Each turn of
 * the event loop has a budget of bytes and time for validation. Batches that exceed the budget are validated in later
 * turns. Batches that cost much go to codec threads, if there are any (ADR 12).
 */
export class LargeAppends {
  /**
   * - `disconnecting`: a later response may not reach its client.
   * - `closed`: the logs may have written their last snapshots.
   */
  #state: 'open' | 'disconnecting' | 'closed' = 'open'
  readonly #clock: Clock
  readonly #timers: Timers
  readonly #logger: Logger
  readonly #threads: Threads
  readonly #appends = new OrderedTasks<Partition>()
  readonly #queues = new OrderedTasks<RequestWork | 'waiting' | 'large'>()
  /**
   * How many bytes have been validated in this turn of the event loop, and how long the validation took. Undefined
   * until the turn's first validation.
   */
  #turn: { bytes: number; ms: number } | undefined
  #reportedPackages = 0
  /** The queued appends with acks=0. */
  #unanswered = 0
  #drainLimit: { readonly timer: Timer; readonly reached: Promise<void> } | undefined

  constructor(options: { clock: Clock; timers: Timers; logger: Logger; threads: Threads }) {
    this.#clock = options.clock
    this.#timers = options.timers
    this.#logger = options.logger
    this.#threads = options.threads
  }

  get isEmpty(): boolean {
    return this.#appends.isEmpty
  }

  has(partition: Partition): boolean {
    return this.#appends.has(partition)
  }

  /** Runs `append` after the earlier appends to the partition. */
  add(partition: Partition, acks: number, append: () => Promise<void>): void {
    const ended = this.#appends.run(partition, append)
    if (acks !== 0) return
    this.#unanswered += 1
    void ended.finally(() => this.#unanswered--)
  }

  /** Only a producer with acks=0 takes a queued batch for stored. The others send theirs again. */
  get needsDrain(): boolean {
    return this.#unanswered > 0 && this.#state !== 'closed'
  }

  /** Whether a stop has begun to wait, which extends its time limit. */
  get isDraining(): boolean {
    return this.#drainLimit !== undefined
  }

  /** Ends the threads, and waits for the appends that are queued. */
  async drain(): Promise<void> {
    this.#threads.close()
    this.#drainLimit ??= this.#limitDrain()
    await Promise.race([this.#appends.ended(), this.#drainLimit.reached])
  }

  #limitDrain(): { timer: Timer; reached: Promise<void> } {
    let timer!: Timer
    const reached = new Promise<void>((resolve) => {
      timer = this.#timers.after(DRAIN_MS, () => {
        if (this.needsDrain)
          this.#logger.warn(`the stop has waited ${DRAIN_MS} ms for batches with acks=0, and may drop the rest`, {
            batches: this.#unanswered,
          })
        resolve()
      })
    })
    return { timer, reached }
  }

  /** Resolves when the appends that were stored from the queue are written and answered. */
  async beforeDisconnect(): Promise<void> {
    if (this.#state === 'closed') return
    this.#state = 'disconnecting'
    // One turn writes them, and the next sends the responses.
    if (this.isDraining || !this.isEmpty) await this.#nextTurn().then(() => this.#nextTurn())
  }

  /**
   * Whether a stop refuses an append. After a restart only a producer's last batch is known as a duplicate, so
   * one that will be sent again must not be stored without its response.
   */
  refuses(acks: number): boolean {
    return this.#state === 'closed' || (this.#state === 'disconnecting' && acks !== 0)
  }

  close(): void {
    this.#state = 'closed'
    this.#drainLimit?.timer.cancel()
    this.#threads.close()
  }

  /**
   * Tries to validate a batch synchronously, and throws if the batch is invalid.
   *
   * @throws UnfinishedCheck if validating now would block the event loop for too long. Catch this exception and pass
   * it to `finish`, which validates the batch later.
   */
  checkNow(records: SentRecords, request: RequestWork): CheckedRecords {
    if (this.#threads.wants(records, request.usesThread)) {
      request.usesThread = true
      throw new UnfinishedCheck(records, 'thread')
    }
    if (this.#isTurnOver()) throw new UnfinishedCheck(records, 'busy')
    const checked = this.#attempt(records, request)
    if (checked === undefined) throw new UnfinishedCheck(records, 'large')
    return checked
  }

  finish({ records, reason }: UnfinishedCheck, request: RequestWork): Promise<CheckedRecords> {
    // Validate the batches of each request one after another, so that a request with many batches cannot crowd out
    // other requests.
    return this.#queues.run(request, async () => {
      let state = reason === 'thread' ? await this.#attemptOnThread(records, request) : reason
      if (state === 'busy')
        state = (await this.#queues.run('waiting', () => this.#attemptLater(records, request))) ?? 'large'
      // Only one large batch is validated at a time, which bounds the memory for decompression.
      return state === 'large'
        ? this.#queues.run('large', () => this.#runInSlices(checkRecords(records), request))
        : state
    })
  }

  /**
   * A thread can only accept a batch. The event loop validates every other batch again, so each error and each limit
   * comes from the same code as without threads.
   */
  async #attemptOnThread(records: SentRecords, request: RequestWork): Promise<CheckedRecords | 'busy' | 'large'> {
    ensureWithinLimit(request)
    const outcome = await this.#threads.check(records)
    if (outcome === undefined) return 'busy'
    request.onLaterWork?.(outcome.ms)
    if (outcome.result === 'refused') return 'busy'
    request.bytes += outcome.bytes
    ensureWithinLimit(request)
    return outcome.result
  }

  #isTurnOver(): boolean {
    const turn = this.#turn
    return turn !== undefined && (turn.bytes >= TURN.turnBytes || turn.ms >= TURN.turnMs)
  }

  #nextTurn(): Promise<void> {
    return endOfTurn(this.#timers)
  }

  /**
   * Tries to validate a batch that was postponed because the broker was busy validating other batches. Returns
   * undefined if the batch proves too large to validate in one go.
   */
  async #attemptLater(records: SentRecords, request: RequestWork): Promise<CheckedRecords | undefined> {
    // If this turn of the event loop has no validation budget left, wait for the next turn. Wait only once, or new
    // requests could postpone this batch forever.
    if (this.#isTurnOver()) await this.#nextTurn()
    return this.#later(request, () => this.#attempt(records, request))
  }

  #later<T>(request: RequestWork, work: () => T): T {
    const startMs = this.#clock.monotonicMs()
    try {
      return work()
    } finally {
      request.onLaterWork?.(this.#clock.monotonicMs() - startMs)
    }
  }

  /**
   * Tries to validate a batch synchronously. Gives up and returns undefined if that would block the event loop for too
   * long.
   */
  #attempt(records: SentRecords, request: RequestWork): CheckedRecords | undefined {
    if (this.#turn === undefined) {
      this.#turn = { bytes: 0, ms: 0 }
      this.#timers.soon(() => {
        this.#turn = undefined
      })
    }
    const startBytes = request.bytes
    const startMs = this.#clock.monotonicMs()
    const check = checkRecords(records)
    try {
      return this.#advance(check, request, TURN)
    } finally {
      this.#turn.bytes += request.bytes - startBytes
      this.#turn.ms += this.#clock.monotonicMs() - startMs
      this.#end(check)
    }
  }

  async #runInSlices(check: Check, request: RequestWork): Promise<CheckedRecords> {
    try {
      for (;;) {
        ensureWithinLimit(request)
        await this.#nextTurn()
        const checked = this.#later(request, () => this.#advance(check, request, SLICE))
        if (checked !== undefined) return checked
      }
    } finally {
      this.#end(check)
    }
  }

  /**
   * Continues to validate a batch, and stops after `turnBytes` bytes or `turnMs` milliseconds. Returns the validated
   * records, or undefined if the validation is not finished.
   */
  #advance(check: Check, request: RequestWork, { turnBytes, turnMs }: typeof SLICE): CheckedRecords | undefined {
    const endBytes = request.bytes + turnBytes
    const endMs = this.#clock.monotonicMs() + turnMs
    do {
      ensureWithinLimit(request)
      const step = check.next()
      if (step.done) return step.value
      request.bytes += step.value
    } while (request.bytes < endBytes && this.#clock.monotonicMs() < endMs)
    return undefined
  }

  #end(check: Check): void {
    check.return(undefined as never)
    while (this.#reportedPackages < missingPackages.length) {
      const { codec, packageName, fallback } = missingPackages[this.#reportedPackages++]!
      const effect =
        fallback === undefined ? `batches with ${codec} are refused` : `${codec} uses the slower ${fallback}`
      this.#logger.warn(
        `the npm package ${packageName} cannot be loaded, so ${effect}; install odradek with its optional dependencies, and allow addons`,
      )
    }
  }
}

function ensureWithinLimit({ bytes }: RequestWork): void {
  const limit = REQUEST_LIMITS.decompressedBytes
  if (bytes <= limit) return
  const message = `the batches of the request decompress to more than ${limit} bytes; send fewer in one request`
  throw new RecordLimitError(ErrorCode.MESSAGE_TOO_LARGE, message)
}
