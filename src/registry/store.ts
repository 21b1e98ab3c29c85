import { BatchView } from '../../protocol/records/batch.ts'
import { buildBatch } from '../../protocol/records/build.ts'
import { OrderedTasks } from '../base/ordered-tasks.ts'
import type { System } from '../base/ports.ts'
import { pause } from '../base/time.ts'
import { CODE, RegistryError } from './errors.ts'
import { SCHEMAS_TOPIC } from './ports.ts'
import type { RegistryState } from './state.ts'
import { TopicCopy, type TopicCopyOptions } from './topic-copy.ts'
import { encodeRecords, type TopicRecord } from './topic-records.ts'

/**
 * The time limit for writing to `_schemas`, and for reading it if this node has not loaded the topic yet. The limit is
 * long enough for the controller to replace a partition leader that no longer answers.
 */
const GIVE_UP_MS = 15_000
/**
 * How long a read waits for the leader of `_schemas` before it falls back on this node's copy, which may be outdated.
 */
const STALE_AFTER_MS = 2000
const RETRY_MS = 20
/** A node pauses after this many writes to `_schemas`, so that other nodes get to write too. */
const WRITES_BETWEEN_PAUSES = 16
/**
 * The length of a pause that lets other nodes write, as a multiple of the duration of this node's last write. That
 * duration is capped at 100 ms.
 */
const PAUSE_IN_WRITES = 3

export interface Decision<T> {
  /** The records are written in one batch, so either all of them are stored or none is. */
  readonly records: readonly TopicRecord[]
  readonly result: T
}

export type Decide<T> = (state: RegistryState) => Decision<T> | Promise<Decision<T>>

/** Tracks one change to the registry across the attempts to write it to `_schemas`. */
interface Write<T> {
  readonly decide: Decide<T>
  readonly deadlineMs: number
  /**
   * Has an entry for each batch that was sent but got no response. The key consists of the batch's offset and CRC. The
   * value is the result to return if the batch is later found in `_schemas`.
   */
  readonly unanswered: Map<string, T>
  /**
   * An append can succeed although its response is lost. If the batch is later found in `_schemas`, this field holds
   * the value for `Store.write` to return, and the batch is not written again.
   */
  found?: { readonly result: T }
  /** The reason why the last attempt to write the change failed. */
  problem: string
}

const nameOf = (offset: number, { crc }: BatchView): string => `${offset} ${crc}`

/**
 * Reads and changes the state of the registry, on any node.
 *
 * A node computes the records of a change from its local copy of the `_schemas` topic. The leader of the partition
 * appends them only if its log still ends where that copy ended. Otherwise the node reads the newer records and
 * computes the change again. So each change takes all earlier changes into account, and no schema id is assigned twice.
 * ADR 16 describes this design.
 */
export class Store {
  readonly #system: Pick<System, 'clock' | 'timers'>
  readonly #topic: TopicCopyOptions['topic']
  readonly #copy: TopicCopy
  readonly #changes = new OrderedTasks<'all'>()
  #writes = 0
  #isClosed = false

  constructor(system: Pick<System, 'clock' | 'timers'>, options: TopicCopyOptions) {
    this.#system = system
    this.#topic = options.topic
    this.#copy = new TopicCopy(options)
  }

  /**
   * The registry state as this node most recently read it. It is undefined if the `_schemas` topic has been deleted or
   * created again since then.
   */
  get known(): RegistryState | undefined {
    return this.#copy.isLoaded ? this.#copy.last.state : undefined
  }

  /**
   * Calls `look` with a registry state that includes every change acknowledged by any node. If the leader of `_schemas`
   * does not answer, this node's possibly outdated copy is used instead. That copy cannot prove that an item does not
   * exist, so the read fails if the copy lacks the requested item.
   *
   * @throws RegistryError if `_schemas` cannot be read, or if `look` throws one
   */
  async read<T>(look: (state: RegistryState) => T | Promise<T>): Promise<T> {
    const copy = this.#copy
    if (copy.isCurrent) return look(copy.last.state)
    const problem = await this.#updateWithin(copy.isLoaded ? STALE_AFTER_MS : GIVE_UP_MS)
    if (problem === undefined) return look(copy.last.state)
    const unavailable = new RegistryError(CODE.NO_LEADER, `The topic ${SCHEMAS_TOPIC} cannot be read: ${problem}.`)
    if (!copy.isLoaded) throw unavailable
    try {
      return await look(copy.last.state)
    } catch (error) {
      throw error instanceof RegistryError && error.status === 404 ? unavailable : error
    }
  }

  /**
   * Changes the registry: calls `decide` to compute the records of the change, writes the records to `_schemas`, and
   * resolves when they are committed. `decide` may be called several times, so it should cache expensive work.
   *
   * @throws RegistryError if `decide` refuses the change, or if the records cannot be written
   */
  async write<T>(decide: Decide<T>): Promise<T> {
    const { clock } = this.#system
    let deadlineMs = clock.monotonicMs() + GIVE_UP_MS
    // Call `decide` once before this change joins the write queue, so that `decide` can cache its expensive work. The
    // queue runs one change at a time, so slow work there would hold up other changes.
    if (this.#copy.isCurrent || (await this.#updateWithin(STALE_AFTER_MS)) === undefined) {
      const { records, result } = await decide(this.#copy.last.state)
      if (records.length === 0) return result
      deadlineMs = clock.monotonicMs() + GIVE_UP_MS
    }
    const write: Write<T> = { decide, deadlineMs, unanswered: new Map(), problem: 'earlier changes took too long' }
    return this.#changes.run('all', () => this.#write(write))
  }

  /**
   * Tells the store that `_schemas` is about to be deleted on purpose. After such a deletion, schema ids start again at
   * 1.
   */
  expectDeletion(): void {
    this.#copy.expectDeletion()
  }

  /** Stops retrying reads and writes. */
  close(): void {
    this.#isClosed = true
  }

  #hasTime(deadlineMs: number): boolean {
    return !this.#isClosed && this.#system.clock.monotonicMs() < deadlineMs
  }

  /**
   * Brings this node's copy of `_schemas` up to date. Returns undefined on success, or else the reason for the failure.
   */
  #updateWithin(ms: number): Promise<string | undefined> {
    const { clock, timers } = this.#system
    const deadlineMs = clock.monotonicMs() + ms
    let problem = 'its leader has not answered in time'
    return new Promise((resolve) => {
      const timer = timers.after(ms, () => resolve(problem))
      const end = (outcome?: string) => {
        timer.cancel()
        resolve(outcome)
      }
      const attempt = () => {
        if (!this.#hasTime(deadlineMs)) return end(problem)
        this.#copy.update().then(
          () => end(),
          (error: Error) => {
            problem = error.message
            timers.after(RETRY_MS, attempt)
          },
        )
      }
      attempt()
    })
  }

  async #write<T>(write: Write<T>): Promise<T> {
    this.#copy.onBatch = (batch) => {
      const name = write.unanswered.size > 0 ? nameOf(batch.baseOffset, batch) : ''
      if (write.unanswered.has(name)) write.found = { result: write.unanswered.get(name)! }
    }
    try {
      while (this.#hasTime(write.deadlineMs)) {
        const done = await this.#attempt(write)
        if (done !== undefined) return done.result
      }
    } finally {
      this.#copy.onBatch = undefined
    }
    const outcome = write.unanswered.size > 0 ? 'may or may not be stored' : 'is not stored'
    throw new RegistryError(CODE.TIMEOUT, `The change ${outcome} in the topic ${SCHEMAS_TOPIC}: ${write.problem}.`)
  }

  /** Tries once to write a change. Returns undefined if another attempt is needed. */
  async #attempt<T>(write: Write<T>): Promise<{ readonly result: T } | undefined> {
    const { clock, timers } = this.#system
    if (!(await this.#orPause(write, () => this.#copy.update().then(() => true)))) return undefined
    if (write.found) return write.found
    const { topicId, offset, state } = this.#copy.last
    const decision = await write.decide(state)
    if (decision.records.length === 0) return decision
    if (!(await this.#orPause(write, () => this.#topic.prepare().then(() => true)))) return undefined
    if (topicId === undefined) return undefined
    const batch = this.#batchOf(state, decision.records)
    const name = nameOf(offset, BatchView.at(batch))
    const startMs = clock.monotonicMs()
    const isAppended = await this.#orPause(write, () => this.#topic.append({ topicId, offset }, batch))
    if (isAppended === undefined) write.unanswered.set(name, decision.result)
    if (isAppended === false) {
      write.problem = 'other writers were faster, or earlier records are not replicated yet'
      await pause(timers, 1)
    }
    if (!isAppended) return undefined
    // Read the appended records back now, so that this node remembers any schema id that they assign. The node then
    // will not reuse that id, even if someone deletes `_schemas`.
    this.#copy.update().catch(() => {})
    // Pause now and then to let other nodes write. Otherwise the node that leads `_schemas` would win every race to
    // append, since its writes need no network round trip.
    if (this.#topic.isShared && ++this.#writes % WRITES_BETWEEN_PAUSES === 0)
      await pause(timers, Math.ceil(PAUSE_IN_WRITES * Math.min(clock.monotonicMs() - startMs + 1, 100)))
    return decision
  }

  /**
   * Calls `step`, an operation that needs the leader of `_schemas`. If the operation fails with an error that may be
   * temporary, this method pauses and returns undefined.
   */
  async #orPause<T>(write: Write<unknown>, step: () => Promise<T>): Promise<T | undefined> {
    try {
      return await step()
    } catch (error) {
      if (error instanceof RegistryError) throw error
      write.problem = (error as Error).message
      await pause(this.#system.timers, RETRY_MS)
      return undefined
    }
  }

  #batchOf(state: RegistryState, records: readonly TopicRecord[]): Buffer {
    const timestamp = this.#system.clock.wallMs()
    return buildBatch({ records: encodeRecords(state, records).map((record) => ({ timestamp, ...record })) })
  }
}
