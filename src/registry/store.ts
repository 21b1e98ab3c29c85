import { BatchView } from '../../protocol/records/batch.ts'
import { buildBatch } from '../../protocol/records/build.ts'
import type { System } from '../base/ports.ts'
import { OrderedTasks } from '../base/scheduling/ordered-tasks.ts'
import { pause } from '../base/time.ts'
import { SCHEMAS_TOPIC } from './config.ts'
import { CODE, RegistryError } from './errors.ts'
import type { GivenId, GivenIds } from './given-ids.ts'
import type { RegistryState } from './state.ts'
import { TopicCopy, type TopicCopyOptions } from './topic-copy.ts'
import { encodeRecords, type TopicRecord, takenIdsRecord } from './topic-records.ts'

/**
 * The timeout for a write to `_schemas`, and for the initial load of that topic. The timeout is long enough for the
 * controller to replace an unresponsive leader.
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
 * A node pauses now and then so that other nodes can write to `_schemas`. The pause is the duration of the node's last
 * write multiplied by this factor, but at most 300 ms.
 */
const PAUSE_IN_WRITES = 3

export interface Decision<T> {
  /** The records are written in one batch, so either all of them are stored or none is. */
  readonly records: readonly TopicRecord[]
  readonly result: T
  /** The schema id that the result tells a client. */
  readonly given?: GivenId
  readonly publishesIds?: boolean
}

export type Decide<T> = (state: RegistryState, ids: GivenIds) => Decision<T> | Promise<Decision<T>>

/** Tracks one change to the registry across the attempts to write it to `_schemas`. */
interface Write<T> {
  readonly decide: Decide<T>
  readonly deadlineMs: number
  /**
   * The attempts to write to `_schemas` that got no response, and so may have succeeded. The key is the batch's offset
   * and CRC. The value is the decision to return if that batch turns up in the topic.
   */
  readonly unanswered: Map<string, Decision<T>>
  /**
   * Set when an append turns out to have succeeded although its response was lost. `Store.write` then returns this
   * result instead of writing the batch again.
   */
  found?: Decision<T> | undefined
  /** The reason why the last attempt to write the change failed. */
  problem: string
}

const nameOf = (offset: number, { crc }: BatchView): string => `${offset} ${crc}`

/**
 * Reads and changes the registry's state, from any node. Writes use optimistic concurrency (ADR 16). A node prepares a
 * change from its local copy of `_schemas` and sends the change to the partition leader. If the log has grown past the
 * node's copy, the leader refuses, and the node catches up and tries again. So every change sees all earlier ones, and
 * no schema id is assigned twice.
 */
export class Store {
  readonly ids: GivenIds
  readonly #system: Pick<System, 'clock' | 'timers'>
  readonly #topic: TopicCopyOptions['topic']
  readonly #copy: TopicCopy
  readonly #changes = new OrderedTasks<'all'>()
  #writes = 0
  #isClosed = false

  constructor(system: Pick<System, 'clock' | 'timers'>, options: TopicCopyOptions) {
    this.ids = options.ids
    this.#system = system
    this.#topic = options.topic
    this.#copy = new TopicCopy(options)
  }

  get heldBytes(): number {
    return this.#copy.heldBytes
  }

  /**
   * The registry state as this node most recently read it. It is undefined if the `_schemas` topic has been deleted or
   * created again since then.
   */
  get known(): RegistryState | undefined {
    return this.#copy.isLoaded ? this.#copy.last.state : undefined
  }

  /**
   * Calls `look` with the latest registry state, including changes made through other nodes.
   * If the leader of `_schemas` does not answer, `look` gets this node's cached state instead. A "not found" error then
   * becomes "unavailable", because the item may just be missing from the cache.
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
    const { given, result } = await this.#commit(decide)
    if (given !== undefined) this.ids.add({ given: [given] })
    return result
  }

  async #commit<T>(decide: Decide<T>): Promise<Decision<T>> {
    const { clock } = this.#system
    let deadlineMs = clock.monotonicMs() + GIVE_UP_MS
    // Compute the change once before joining the write queue, so that `decide` can cache its expensive work. The queue
    // runs one change at a time, so doing that work in the queue would hold up other writes.
    if (this.#copy.isCurrent || (await this.#updateWithin(STALE_AFTER_MS)) === undefined) {
      const decision = await decide(this.#copy.last.state, this.ids)
      if (decision.records.length === 0) return decision
      deadlineMs = clock.monotonicMs() + GIVE_UP_MS
    }
    const write: Write<T> = { decide, deadlineMs, unanswered: new Map(), problem: 'earlier changes took too long' }
    return this.#changes.run('all', () => this.#write(write))
  }

  update(): Promise<void> {
    return this.#copy.update()
  }

  /** Writes the taken ids that `_schemas` lacks, as each change does too. @throws RegistryError */
  async publishIds(): Promise<void> {
    // A write that cannot read the topic would hold up the changes of clients.
    await this.read(() => {})
    await this.write((state) => ({ records: this.#unpublished(state), result: undefined, publishesIds: true }))
  }

  #unpublished(state: RegistryState): TopicRecord[] {
    this.ids.add({ taken: state.taken.ranges })
    const { taken } = this.ids
    return taken.every((range) => state.taken.has(...range)) ? [] : [takenIdsRecord(taken)]
  }

  /** Tells the store that `_schemas` is about to be deleted on purpose, which needs no warning. */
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

  async #write<T>(write: Write<T>): Promise<Decision<T>> {
    this.#copy.onBatch = (batch) => {
      const name = write.unanswered.size > 0 ? nameOf(batch.baseOffset, batch) : ''
      if (write.unanswered.has(name)) write.found = write.unanswered.get(name)
    }
    try {
      while (this.#hasTime(write.deadlineMs)) {
        const done = await this.#attempt(write)
        if (done !== undefined) return done
      }
    } finally {
      this.#copy.onBatch = undefined
    }
    const outcome = write.unanswered.size > 0 ? 'may or may not be stored' : 'is not stored'
    throw new RegistryError(CODE.TIMEOUT, `The change ${outcome} in the topic ${SCHEMAS_TOPIC}: ${write.problem}.`)
  }

  /** Tries once to write a change. Returns undefined if another attempt is needed. */
  async #attempt<T>(write: Write<T>): Promise<Decision<T> | undefined> {
    const { clock, timers } = this.#system
    if (!(await this.#orPause(write, () => this.#copy.update().then(() => true)))) return undefined
    if (write.found) return write.found
    const { topicId, offset, state } = this.#copy.last
    const decision = await write.decide(state, this.ids)
    if (decision.records.length === 0) return decision
    const records = decision.publishesIds ? decision.records : [...this.#unpublished(state), ...decision.records]
    if (!(await this.#orPause(write, () => this.#topic.prepare().then(() => true)))) return undefined
    if (topicId === undefined) return undefined
    const batch = this.#batchOf(state, records)
    const name = nameOf(offset, BatchView.at(batch))
    const startMs = clock.monotonicMs()
    const isAppended = await this.#orPause(write, () => this.#topic.append({ topicId, offset }, batch))
    if (isAppended === undefined) write.unanswered.set(name, decision)
    if (isAppended === false) {
      write.problem = 'other writers were faster, or earlier records are not replicated yet'
      await pause(timers, 1)
    }
    if (!isAppended) return undefined
    // Read the appended records back at once, so that this node remembers imported ids even if `_schemas` is deleted.
    this.#copy.update().catch(() => {})
    // Pause now and then to let other nodes write. Otherwise the node that leads `_schemas` would win every race to
    // append, since its writes need no network round trip.
    if (this.#topic.isShared && ++this.#writes % WRITES_BETWEEN_PAUSES === 0)
      await pause(timers, Math.ceil(PAUSE_IN_WRITES * Math.min(clock.monotonicMs() - startMs + 1, 100)))
    return decision
  }

  /**
   * Runs one step of a write to `_schemas`. After a retriable error, this method backs off and returns undefined, so
   * that the caller can try again.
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
