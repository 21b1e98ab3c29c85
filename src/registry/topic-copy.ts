import { type BatchView, batches } from '../../protocol/records/batch.ts'
import { readRecords } from '../../protocol/records/record.ts'
import type { Logger } from '../base/logger.ts'
import type { TimeSlicer } from '../base/scheduling/time-slicer.ts'
import { SCHEMAS_TOPIC } from './config.ts'
import type { GivenIds } from './given-ids.ts'
import type { SchemasTopic } from './ports.ts'
import { RegistryState, type StateOptions } from './state.ts'
import { replay } from './topic-records.ts'

export interface TopicCopyOptions extends StateOptions {
  readonly topic: SchemasTopic
  readonly ids: GivenIds
  readonly slicer: TimeSlicer
  readonly logger: Logger
}

/** The registry state that results from replaying the `_schemas` topic up to an offset. */
interface Copy {
  /** The id of the `_schemas` topic that was replayed, or undefined if that topic does not exist. */
  readonly topicId: string | undefined
  readonly state: RegistryState
  offset: number
  lastEpoch: number
}

/**
 * Holds this node's in-memory copy of the registry state, and reads new records from `_schemas` when a request needs
 * them.
 */
export class TopicCopy {
  /** Called for each batch of `_schemas` after its records have been applied to the registry state. */
  onBatch: ((batch: BatchView) => void) | undefined
  readonly #options: TopicCopyOptions
  #copy: Copy
  #running: Promise<unknown> = Promise.resolve()
  /** The queued read of `_schemas`, which starts when the read in progress has finished. */
  #next: Promise<void> | undefined
  /**
   * The id of the `_schemas` topic that a test is about to delete in order to reset the registry. The id is saved so
   * that the deletion is not mistaken for an accident.
   */
  #expectedToGo: string | undefined

  constructor(options: TopicCopyOptions) {
    this.#options = options
    this.#copy = this.#empty(undefined)
  }

  get heldBytes(): number {
    return this.#copy.state.heldBytes
  }

  get last(): Readonly<Copy> {
    return this.#copy
  }

  /**
   * Whether the in-memory state was loaded from the `_schemas` topic that exists now. Becomes false if the topic is
   * deleted or recreated. True does not mean that the newest records have been read.
   */
  get isLoaded(): boolean {
    return this.#copy.topicId === this.#options.topic.id
  }

  /**
   * True if this node knows, without asking the leader of `_schemas`, that it has read all of that topic's committed
   * records.
   */
  get isCurrent(): boolean {
    const { topicId, offset } = this.#copy
    return (
      this.isLoaded && (topicId === undefined ? !this.#options.topic.isShared : offset === this.#options.topic.knownEnd)
    )
  }

  expectDeletion(): void {
    this.#expectedToGo = this.#options.topic.id
    if (!this.isLoaded || this.#expectedToGo === undefined) this.#copy = this.#empty(undefined)
  }

  /** Reads all records that were committed before this call. Concurrent calls share one read of the topic. */
  update(): Promise<void> {
    if (this.isCurrent) return Promise.resolve()
    if (this.#next === undefined) {
      this.#next = this.#running.then(() => {
        this.#next = undefined
        return this.#update()
      })
      this.#running = this.#next.catch(() => {})
    }
    return this.#next
  }

  async #update(): Promise<void> {
    const { topic } = this.#options
    const topicId = topic.id
    if (topicId === undefined) {
      await topic.checkMissing()
      return this.#replace(this.#empty(undefined))
    }
    const end = await topic.end()
    if (this.#copy.topicId !== topicId || !(await this.#read(this.#copy, end, true))) {
      const copy = { ...this.#empty(topicId), offset: await topic.start() }
      if (!(await this.#read(copy, end, false))) throw new Error('the log has changed while it was read')
      this.#replace(copy)
    }
    this.#options.ids.add({ taken: this.#copy.state.taken.ranges })
    if (end === undefined) throw new Error('its new leader does not know yet which records are committed')
  }

  /** Replaces the registry's in-memory state with one newly loaded from `_schemas`. */
  #replace(copy: Copy): void {
    const { topicId, state } = this.#copy
    this.#copy = copy
    if ([undefined, this.#expectedToGo, copy.topicId].includes(topicId) || state.highestId === 0) return
    this.#options.logger.warn(
      `the topic ${SCHEMAS_TOPIC} was deleted, and the schema registry has lost its schemas; records that name their ids cannot be decoded`,
      { highestId: state.highestId },
    )
  }

  /**
   * Updates the in-memory copy of `_schemas` by replaying the topic's new records. Returns false if the copy must be
   * rebuilt from scratch.
   * @param end the offset at which to stop, or undefined to read all that is available
   * @param refusesGaps if true, a gap in the offsets forces a rebuild, because compaction may have removed a tombstone
   *   that the copy has not seen
   */
  async #read(copy: Copy, end: number | undefined, refusesGaps: boolean): Promise<boolean> {
    if (end !== undefined && copy.offset > end) return false
    while (end === undefined || copy.offset < end) {
      const { offset } = copy
      if (!(await this.#readOnce(copy, refusesGaps))) return false
      if (copy.offset > offset) continue
      if (end === undefined) break
      throw new Error(`its leader has no records from offset ${offset} on`)
    }
    return true
  }

  async #readOnce(copy: Copy, refusesGaps: boolean): Promise<boolean> {
    const { topic, slicer } = this.#options
    const read = () => topic.read({ topicId: copy.topicId!, offset: copy.offset }, refusesGaps ? copy.lastEpoch : -1)
    let bytes = await read()
    // A leader that sends straight from its file verifies checksums only if a read is repeated.
    if (bytes !== undefined && ![...batches(bytes)].every((batch) => batch.verifyCrc())) bytes = await read()
    if (bytes === undefined) return false
    for (const batch of batches(bytes)) {
      batch.ensureValid()
      const isWhole = batch.baseOffset === copy.offset && batch.recordCount === batch.nextOffset - copy.offset
      if (refusesGaps && !isWhole) return false
      await slicer.run(() => this.#replay(copy, batch))
    }
    return true
  }

  #replay(copy: Copy, batch: BatchView): void {
    for (const { offset, key, value } of batch.isControl ? [] : readRecords(batch)) {
      try {
        if (offset >= copy.offset) replay(copy.state, key, value)
      } catch (error) {
        const reason = (error as Error).message
        this.#options.logger.warn(`the schema registry skips a damaged record of ${SCHEMAS_TOPIC}`, { offset, reason })
      }
    }
    copy.offset = batch.nextOffset
    copy.lastEpoch = batch.partitionLeaderEpoch
    this.onBatch?.(batch)
  }

  #empty(topicId: string | undefined): Copy {
    return { topicId, state: new RegistryState(this.#options), offset: 0, lastEpoch: -1 }
  }
}
