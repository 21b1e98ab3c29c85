import { EncodeError, ErrorCode } from '../../../protocol/errors.ts'
import { buildMarker } from '../../../protocol/records/control.ts'
import type { Spender } from '../../base/budgets/spenders.ts'
import type { Logger } from '../../base/logger.ts'
import type { Clock, Timer, Timers } from '../../base/time.ts'
import { endOfTurn } from '../../base/time.ts'
import { encodeIfFits, readBatches } from './batches.ts'
import type {
  BatchRules,
  CoordinatorLog,
  CoordinatorState,
  EncodedRecord,
  EndMarker,
  Outcome,
  RecordCodec,
  ShardTimers,
  TransactionalProducer,
  TransactionProof,
} from './ports.ts'
import { NamedTimers } from './shard-timers.ts'
import { Timeline } from './timeline.ts'
import { WriteQueue } from './write-queue.ts'

/**
 * The lifecycle status of a shard, which is the coordinator's state for one partition of its internal topic.
 *
 * - initial: this node has not led the partition yet
 * - loading: the log is being replayed
 * - active: requests are served
 * - failed: the log could not be replayed, and another attempt is scheduled
 * - closed: another node leads the partition, or this node stops
 *
 * Transitions: initial -> loading; loading -> active, failed, closed; active -> loading (reload), closed;
 * failed -> loading, closed; closed -> loading.
 */
type ShardStatus = 'initial' | 'loading' | 'active' | 'failed' | 'closed'

/**
 * The services, such as timers and record writing, that the runtime gives a coordinator for one partition of its
 * internal topic.
 */
export interface ShardContext<Record> {
  readonly partition: number
  readonly timeline: Timeline
  readonly timers: ShardTimers<Record>
  /**
   * Returns the partition's current leader epoch. The value can change between calls, because this node may be
   * re-elected as the partition's leader.
   */
  readonly leaderEpoch: () => number
  /**
   * Runs an operation that is initiated by the coordinator instead of by a request. Does nothing once the partition's
   * state has been unloaded.
   */
  readonly run: (operation: () => Outcome<Record, void>) => void
  /** Returns whether the records fit into one batch. This costs as much as their encoding. */
  readonly fits: (records: readonly Record[]) => boolean
}

export interface ShardOptions<State extends CoordinatorState<Record>, Record> {
  log: CoordinatorLog
  codec: RecordCodec<Record>
  createState: (context: ShardContext<Record>) => State
  clock: Clock
  timers: Timers
  logger: Logger
  lingerMs: number
  /** The id of the codec, unless the topic's compression.type names another. */
  compression: number
  writeTimeoutMs: number
}

/**
 * Everything that a coordinator keeps in memory for one partition, from the start of loading until the partition is
 * unloaded.
 */
interface Life<State, Record> {
  readonly state: State
  readonly timeline: Timeline
  readonly timers: NamedTimers<Record>
  readonly queue: WriteQueue
  position: number
}

/** Number of replayed bytes after which loading yields to the event loop. */
const LOAD_SLICE_BYTES = 1 << 20
/** The delay before a failed load is repeated. It doubles with each failure in a row. */
const RETRY_MS = { first: 100, longest: 5000 }

/**
 * Manages one partition of a coordinator's internal topic: it loads the partition's records into in-memory state, and
 * runs operations on that state.
 */
export class Shard<State extends CoordinatorState<Record>, Record> {
  readonly partition: number
  readonly #options: ShardOptions<State, Record>
  #status: ShardStatus = 'initial'
  #leaderEpoch = -1
  #life: Life<State, Record> | undefined
  /** Resolves when the most recent attempt to load the partition's records into memory has ended. */
  #loading: Promise<void> = Promise.resolve()
  /** The last failed load, until a load succeeds or the leadership ends. */
  #failure: { readonly message: string; readonly delayMs: number; readonly retry: Timer } | undefined

  constructor(partition: number, options: ShardOptions<State, Record>) {
    this.partition = partition
    this.#options = options
  }

  /** Whether this node leads the partition, even if it cannot serve it yet. */
  get isElected(): boolean {
    return this.#status !== 'initial' && this.#status !== 'closed'
  }

  /**
   * NONE if requests for this partition can be served, and otherwise the error code with which they must be answered.
   */
  get availability(): ErrorCode {
    if (this.#status === 'active') return ErrorCode.NONE
    if (this.#status === 'failed') return ErrorCode.COORDINATOR_NOT_AVAILABLE
    return this.#status === 'loading' ? ErrorCode.COORDINATOR_LOAD_IN_PROGRESS : ErrorCode.NOT_COORDINATOR
  }

  /**
   * The in-memory state of this partition, or undefined if the partition is still loading or is not served by this
   * node.
   */
  get state(): State | undefined {
    return this.#status === 'active' ? this.#life?.state : undefined
  }

  /**
   * Called when this node is elected leader of the partition. Loads the partition's records into memory, and resolves
   * when done, even on failure. A node that was already the leader skips the load, since its state is still valid.
   */
  async elect(leaderEpoch: number): Promise<void> {
    if (leaderEpoch < this.#leaderEpoch) return
    this.#leaderEpoch = leaderEpoch
    if (this.#status !== 'loading' && this.#status !== 'active') this.#loading = this.#load()
    await this.#loading
    this.state?.elected?.()
  }

  /**
   * Stops serving the partition when this node no longer leads it. The call is ignored if `leaderEpoch` is older than
   * the newest leader epoch known here.
   */
  resign(leaderEpoch?: number): void {
    if (leaderEpoch !== undefined) {
      if (leaderEpoch < this.#leaderEpoch) return
      this.#leaderEpoch = leaderEpoch
    }
    if (this.#status === 'closed') return
    this.#status = 'closed'
    this.#failure?.retry.cancel()
    this.#failure = undefined
    this.#end(ErrorCode.NOT_COORDINATOR)
  }

  /**
   * Runs an operation on the partition's state, provided that the partition is being served. Calls `reply` once: either
   * with NONE and the operation's response, or with an error code.
   */
  run<T>(
    operation: (state: State) => Outcome<Record, T>,
    reply: (code: ErrorCode, response: T | undefined) => void,
    client?: Spender,
  ): void {
    const life = this.#life
    if (this.#status === 'active' && life) this.#accept(life, operation(life.state), reply, client)
    else reply(this.availability, undefined)
  }

  /**
   * Writes the end marker of a transaction and applies it to the state. Calls `reply` with NONE when the marker is
   * committed, or with an error code if the write fails.
   */
  endTransaction(marker: EndMarker, reply: (code: ErrorCode) => void): void {
    const life = this.#life
    if (this.#status !== 'active' || !life) {
      reply(this.availability)
      return
    }
    const { isCommit, transactionVersion, ...header } = marker
    const batch = buildMarker({ ...header, isCommit, timestamp: this.#options.clock.wallMs() })
    this.#writeAlone(life, batch, { transactionVersion }, reply, () => life.state.endTransaction(marker, isCommit))
  }

  /**
   * Writes a transactional batch, after checking that the log will accept it. The check is needed because rolling back
   * a refused batch would undo other clients' writes too.
   */
  #writeAlone(
    life: Life<State, Record>,
    batch: Buffer,
    proof: TransactionProof,
    settle: (code: ErrorCode) => void,
    replay: () => void,
  ): void {
    const refusal = this.#options.log.refusalOf(this.partition, batch, proof)
    if (refusal === ErrorCode.NONE) life.queue.writeAlone(batch, proof, settle, replay)
    else settle(refusal)
  }

  #accept<T>(
    life: Life<State, Record>,
    outcome: Outcome<Record, T>,
    reply: (code: ErrorCode, response: T | undefined) => void,
    client?: Spender,
  ): void {
    const { records, settled } = outcome
    const settle = (code: ErrorCode) => {
      const further = settled?.(code)
      if (further && this.#life === life) this.#accept(life, further, () => {})
      if (code === ErrorCode.NONE) reply(code, outcome.response)
      else reply(code, undefined)
    }
    if (records.length === 0) {
      life.queue.afterWrites(settle)
      return
    }
    const { producer, isDivisible } = outcome
    const replay = (part: readonly Record[]) => {
      for (const record of part) life.state.replay(record, { position: life.position++, producer })
    }
    const refuse = (code: ErrorCode) => {
      life.state.reverted(code)
      settle(code)
    }
    const refusal = life.state.refusalOf?.(records, producer !== undefined, client) ?? ErrorCode.NONE
    if (refusal !== ErrorCode.NONE) {
      refuse(refusal)
      return
    }
    const encoded = this.#encode(records)
    if (encoded === undefined) {
      refuse(ErrorCode.UNKNOWN_SERVER_ERROR)
      return
    }
    if (producer) {
      this.#writeInTransaction(life, encoded, producer, settle, () => replay(records))
      return
    }
    for (let start = 0; start < records.length;) {
      const fitting = life.queue.fitting(encoded, start)
      const end = isDivisible ? start + Math.max(fitting, 1) : records.length
      const part = encoded.slice(start, end)
      const settlePart = end === records.length ? settle : undefined
      const replayPart = () => replay(records.slice(start, end))
      if (part.length <= fitting) life.queue.write(part, settlePart, replayPart)
      else {
        // As in Apache Kafka, a large write gets a batch of its own, of which the compressed size counts.
        const batch = this.#batchOf(part)
        if (batch === undefined) {
          refuse(ErrorCode.MESSAGE_TOO_LARGE)
          return
        }
        life.queue.writeAlone(batch, undefined, settlePart, replayPart)
      }
      start = end
    }
  }

  #writeInTransaction(
    life: Life<State, Record>,
    encoded: readonly EncodedRecord[],
    { proof, ...producer }: NonNullable<Outcome<Record, unknown>['producer']>,
    settle: (code: ErrorCode) => void,
    replay: () => void,
  ): void {
    const batch = this.#batchOf(encoded, producer)
    if (batch === undefined) settle(ErrorCode.MESSAGE_TOO_LARGE)
    else this.#writeAlone(life, batch, proof, settle, replay)
  }

  #rules(): BatchRules {
    return this.#options.log.rulesOf(this.partition, this.#options.compression)
  }

  /** Returns undefined if the batch is too large. */
  #batchOf(encoded: readonly EncodedRecord[], producer?: TransactionalProducer): Buffer | undefined {
    const timestamp = this.#options.clock.wallMs()
    const records = encoded.map((record) => ({ ...record, timestamp }))
    return encodeIfFits(records, this.#rules(), producer)
  }

  #fits(records: readonly Record[]): boolean {
    const encoded = this.#encode(records)
    return encoded !== undefined && this.#batchOf(encoded) !== undefined
  }

  /** Encodes records. Returns undefined if any cannot be encoded, for example because a string is too long. */
  #encode(records: readonly Record[]): EncodedRecord[] | undefined {
    try {
      return records.map((record) => this.#options.codec.encode(record))
    } catch (error) {
      if (!(error instanceof EncodeError)) throw error
      this.#options.logger.error('cannot encode a coordinator record', { partition: this.partition, error })
      return undefined
    }
  }

  async #load(): Promise<void> {
    this.#failure?.retry.cancel()
    const life = this.#begin()
    this.#life = life
    this.#status = 'loading'
    const { logger, clock, timers } = this.#options
    const startedMs = clock.monotonicMs()
    let slice = 0
    let bytes = 0
    try {
      for await (const buffer of this.#options.log.read(this.partition)) {
        if (this.#life !== life) return
        this.#replayAll(life, buffer)
        bytes += buffer.length
        slice += buffer.length
        if (slice < LOAD_SLICE_BYTES) continue
        slice = 0
        await endOfTurn(timers)
        if (this.#life !== life) return
      }
    } catch (error) {
      if (this.#life === life) this.#fail(error as Error)
      return
    }
    if (this.#life !== life) return
    if (this.#failure) logger.info('coordinator partition loaded after a failure', { partition: this.partition })
    this.#failure = undefined
    this.#status = 'active'
    life.state.loaded()
    if (bytes > 0) {
      const tookMs = Math.round(clock.monotonicMs() - startedMs)
      logger.debug('coordinator partition loaded', { partition: this.partition, bytes, tookMs })
    }
  }

  /** Drops the partial state and schedules another load, since a damaged log may be repaired from another replica. */
  #fail(error: Error): void {
    const { logger, timers } = this.#options
    const { message } = error
    if (message !== this.#failure?.message)
      logger.error('coordinator partition failed to load; retrying', { partition: this.partition, error })
    const delayMs = this.#failure ? Math.min(2 * this.#failure.delayMs, RETRY_MS.longest) : RETRY_MS.first
    this.#failure = { message, delayMs, retry: timers.after(delayMs, () => void this.elect(this.#leaderEpoch)) }
    this.#status = 'failed'
    this.#end(ErrorCode.NOT_COORDINATOR)
  }

  #replayAll(life: Life<State, Record>, buffer: Buffer): void {
    for (const batch of readBatches(buffer)) {
      if (batch.marker) life.state.endTransaction(batch.producer!, batch.marker === 'commit')
      for (const { offset, key, value } of batch.records) {
        const record = this.#options.codec.decode(key, value)
        if (record !== undefined) life.state.replay(record, { position: offset, producer: batch.producer })
      }
      life.position = batch.lastOffset + 1
    }
  }

  #begin(): Life<State, Record> {
    const { clock, timers, log, createState } = this.#options
    const { lingerMs, writeTimeoutMs } = this.#options
    const timeline = new Timeline()
    const run = (operation: () => Outcome<Record, void>) => {
      if (this.#life === life) this.run(operation, () => {})
    }
    const named = new NamedTimers<Record>(clock, timers, run)
    const queue = new WriteQueue(timeline, {
      clock,
      timers,
      lingerMs,
      rules: () => this.#rules(),
      writeTimeoutMs,
      append: (batch, proof) => log.append(this.partition, batch, proof),
      onCommitted: () => life.state.committed?.(),
      onReverted: (code) => this.#reverted(life, code),
      onUnknown: (code) => this.#reload(code),
    })
    const leaderEpoch = () => this.#leaderEpoch
    const fits = (records: readonly Record[]) => this.#fits(records)
    const state = createState({ partition: this.partition, timeline, timers: named, leaderEpoch, run, fits })
    const life: Life<State, Record> = { state, timeline, timers: named, queue, position: 0 }
    return life
  }

  #reverted(life: Life<State, Record>, code: ErrorCode): void {
    this.#options.logger.warn('coordinator append failed; reverted uncommitted records', {
      partition: this.partition,
      code,
    })
    life.state.reverted(code)
  }

  #reload(code: ErrorCode): void {
    this.#options.logger.warn('outcome of a coordinator append is unknown; reloading the partition', {
      partition: this.partition,
      code,
    })
    this.#end(code)
    this.#loading = this.#load()
  }

  #end(code: ErrorCode): void {
    const life = this.#life
    this.#life = undefined
    if (!life) return
    life.timers.cancelAll()
    life.queue.close(code)
    life.state.unloaded(code)
  }
}
