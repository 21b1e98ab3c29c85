import { adviceFor } from '../../base/budgets/warnings.ts'
import type { Logger } from '../../base/logger.ts'
import type { Clock } from '../../base/time.ts'

/** The memory of one producer's state in one partition, with five batches. A state with one batch takes under half. */
const STATE_BYTES = 768
/**
 * A producer that has not written for this long has no batch left to send again. This is the default of librdkafka's
 * message.timeout.ms; Java's delivery.timeout.ms is shorter.
 */
export const RETRY_WINDOW_SECONDS = 300
/** Above this fill level, states that are older than the retry window are dropped. */
const IDLE_LEVEL = 1 / 2
/** Above this fill level, idle states are dropped from every log, and leaders admit only a few new producers. */
export const SCARCE_LEVEL = 3 / 4
/** While no state is added, idle ones are looked for at this interval. */
const DROP_INTERVAL_SECONDS = 5
/** The part of the limit that may be added between two attempts to make room. */
const STEP = 1 / 64
/** This many states fit into any heap, so that a small broker need not ask for the heap's size. */
const FEW_STATES = 100
/** The states that `ProducerUndo` may keep besides, as a part of the limit. They share most of their batches. */
const UNDO_SHARE = 1 / 8
const WARNING_INTERVAL_SECONDS = 600

/** The producer states of one log. */
interface States {
  readonly producers: ReadonlyMap<number, unknown>
  dropOldest(count: number, activeUpToSeconds: number): void
}

/**
 * Bounds the producer states of all logs of a broker. Followers and recovery cannot refuse a batch, so the bound is kept
 * by dropping the oldest states of the fullest logs, as if they had expired. Leaders refuse a flood of new producers
 * before a state within the retry window has to go (see ProducerBudget).
 */
export class ProducerMemory {
  readonly #maxUndo: number
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #limitBytes: () => number
  readonly #logs = new Set<States>()
  #count = 0
  #undoCount = 0
  #addedSinceDrop = 0
  #droppedSeconds = Number.NEGATIVE_INFINITY
  #warnedSeconds = Number.NEGATIVE_INFINITY

  constructor(clock: Clock, logger: Logger, limitBytes: () => number, maxUndo = Number.POSITIVE_INFINITY) {
    this.#maxUndo = maxUndo
    this.#clock = clock
    this.#logger = logger
    this.#limitBytes = limitBytes
  }

  get limit(): number {
    return Math.floor(this.#limitBytes() / STATE_BYTES)
  }

  get heldBytes(): number {
    return this.#count * STATE_BYTES
  }

  /** The used part of the limit. */
  get level(): number {
    return this.#count < FEW_STATES ? 0 : this.#count / this.limit
  }

  /** The time in whole seconds, which V8 stores without an allocation. */
  get nowSeconds(): number {
    return Math.floor(this.#clock.monotonicMs() / 1000)
  }

  /** Returns whether any log has a state of this producer. */
  knows(producerId: number): boolean {
    for (const { producers } of this.#logs) if (producers.has(producerId)) return true
    return false
  }

  /** Call this before a state is added to a log. It may drop other states, also of that log. */
  adding(log: States): void {
    if (this.level > IDLE_LEVEL && ++this.#addedSinceDrop >= STEP * this.limit) this.#makeRoom()
    this.#logs.add(log)
    this.#count++
  }

  /** Call this when a state is removed from a log. */
  removed(): void {
    this.#count--
  }

  /** Call this before all states of a log are discarded. */
  release(log: States): void {
    if (this.#logs.delete(log)) this.#count -= log.producers.size
  }

  /** Call this when a log takes over states that another has released. */
  adopted(log: States): void {
    this.#logs.add(log)
    this.#count += log.producers.size
  }

  /** Returns false if there is no room for one more earlier state. */
  reserveUndo(): boolean {
    if (this.#undoCount >= this.#maxUndo) return false
    if (this.#undoCount >= FEW_STATES && this.#undoCount >= UNDO_SHARE * this.limit) return false
    this.#undoCount++
    return true
  }

  releaseUndo(count: number): void {
    this.#undoCount -= count
  }

  /** Call this when a producer is refused for lack of room, so that the refusals end once states have become idle. */
  maybeDropIdle(): void {
    if (this.nowSeconds - this.#droppedSeconds >= DROP_INTERVAL_SECONDS) this.#dropIdle()
  }

  #dropIdle(): void {
    const { nowSeconds, limit } = this
    const idleSeconds = nowSeconds - RETRY_WINDOW_SECONDS - 1
    const wanted = Math.floor(this.#count - 2 * STEP * limit)
    this.#droppedSeconds = nowSeconds
    this.#drop(this.#count - wanted, idleSeconds)
    if (this.level <= SCARCE_LEVEL) return
    // The fullest logs may have only active producers.
    for (const log of this.#logs) if (this.#count > wanted) log.dropOldest(this.#count - wanted, idleSeconds)
  }

  #makeRoom(): void {
    const { nowSeconds, limit } = this
    this.#addedSinceDrop = 0
    this.#dropIdle()
    const excess = this.#count - (1 - STEP) * limit
    if (excess <= 0) return
    this.#drop(excess, nowSeconds)
    if (nowSeconds - this.#warnedSeconds < WARNING_INTERVAL_SECONDS) return
    this.#warnedSeconds = nowSeconds
    this.#logger.warn(
      `the limit of ${limit} producer ids is reached, so the fullest partitions forget their oldest producers. If one ` +
        `of these sends a batch again, the batch is stored twice. ${adviceFor('producer ids')}`,
    )
  }

  /** Drops up to about `count` states, by cutting the fullest logs down to a common size. */
  #drop(count: number, activeUpToSeconds: number): void {
    const logs = [...this.#logs].sort((one, other) => other.producers.size - one.producers.size)
    let [sum, cut, size] = [0, 0, 0]
    do {
      sum += logs[cut++]!.producers.size
      size = Math.floor((sum - count) / cut)
    } while (cut < logs.length && size < logs[cut]!.producers.size)
    for (const log of logs.slice(0, cut)) log.dropOldest(log.producers.size - size, activeUpToSeconds)
  }
}
