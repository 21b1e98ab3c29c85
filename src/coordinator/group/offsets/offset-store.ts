import type { RecordOrigin, TransactionalProducer } from '../../runtime/ports.ts'
import { type Timeline, TimelineMaps } from '../../runtime/timeline.ts'
import type { OffsetRecord } from '../records.ts'
import { type CommittedOffset, keyOf } from './committed-offset.ts'
import { GroupsByTopic } from './groups-by-topic.ts'
import { PendingOffsets } from './pending-offsets.ts'

/** Offsets of all groups of one coordinator partition. They change only when records are replayed. */
export class OffsetStore {
  /** Offsets committed in open transactions. */
  readonly pending: PendingOffsets
  /** By group, then by partition. */
  readonly #offsets: TimelineMaps<string, string, CommittedOffset>
  readonly #byTopic: GroupsByTopic

  constructor(timeline: Timeline) {
    this.#byTopic = new GroupsByTopic(timeline)
    this.pending = new PendingOffsets(timeline, this.#byTopic)
    this.#offsets = new TimelineMaps(timeline)
  }

  replay({ groupId, topic, partition, value }: OffsetRecord, { position, producer }: RecordOrigin): void {
    if (value === null) {
      if (this.get(groupId, topic, partition)) this.#byTopic.count(topic, groupId, -1)
      this.#offsets.get(groupId)?.delete(keyOf(topic, partition))
      this.pending.remove(groupId, topic, partition)
      return
    }
    // `groupIds` includes a group whose only offsets are pending.
    this.#offsets.create(groupId)
    const offset: CommittedOffset = { ...value, topic, partition, position }
    if (producer === undefined) this.#set(groupId, offset)
    else this.pending.add(producer.producerId, groupId, offset)
  }

  /**
   * Applies or drops the pending offsets of a transaction. A pending offset does not replace one whose record is newer.
   */
  endTransaction({ producerId }: TransactionalProducer, committed: boolean): void {
    for (const { groupId, offset } of this.pending.take(producerId)) {
      const present = this.get(groupId, offset.topic, offset.partition)
      if (committed && (!present || present.position < offset.position)) this.#set(groupId, offset)
    }
  }

  #set(groupId: string, offset: CommittedOffset): void {
    const offsets = this.#offsets.create(groupId)
    const { size } = offsets
    offsets.set(keyOf(offset.topic, offset.partition), offset)
    if (offsets.size > size) this.#byTopic.count(offset.topic, groupId, 1)
  }

  get(groupId: string, topic: string, partition: number): CommittedOffset | undefined {
    return this.#offsets.get(groupId)?.get(keyOf(topic, partition))
  }

  /** Returns the offset as of the high watermark. */
  getCommitted(groupId: string, topic: string, partition: number): CommittedOffset | undefined {
    return this.#offsets.get(groupId)?.getCommitted(keyOf(topic, partition))
  }

  /** Returns all offsets of a group, including uncommitted changes. */
  of(groupId: string): Iterable<CommittedOffset> {
    return this.#offsets.get(groupId)?.values() ?? []
  }

  *committedOf(groupId: string): Iterable<CommittedOffset> {
    for (const [, offset] of this.#offsets.get(groupId)?.committedEntries() ?? []) yield offset
  }

  /** Number of offsets of all groups, without pending ones. */
  get count(): number {
    let count = 0
    for (const { size } of this.#offsets.values()) count += size
    return count
  }

  /** Returns whether a group has offsets, pending ones included. */
  hasAny(groupId: string): boolean {
    return (this.#offsets.get(groupId)?.size ?? 0) > 0 || this.pending.hasAny(groupId)
  }

  hasAnyCommitted(groupId: string): boolean {
    for (const _ of this.committedOf(groupId)) return true
    return this.pending.hasAnyCommitted(groupId)
  }

  /** Returns the ids of groups with offsets. Groups that `prune` has not removed yet may have none. */
  groupIds(): Iterable<string> {
    return this.#offsets.keys()
  }

  /** Returns the ids of the groups that have offsets of a topic, pending ones included. */
  groupIdsOf(topic: string): Iterable<string> {
    return this.#byTopic.groupIds(topic)
  }

  /** Removes groups without offsets. */
  prune(): void {
    this.pending.prune()
    this.#byTopic.prune()
    this.#offsets.prune((groupId) => this.pending.hasAny(groupId))
  }
}
