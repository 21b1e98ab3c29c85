import type { RecordOrigin, TransactionalProducer } from '../../runtime/ports.ts'
import { type Timeline, TimelineMaps } from '../../runtime/timeline.ts'
import type { BytesByGroup } from '../memory/bytes-by-group.ts'
import { bytesOfOffset, bytesOfOffsetGroup } from '../memory/estimates.ts'
import type { OffsetRecord } from '../records.ts'
import { type CommittedOffset, committedOffset, keyOf } from './committed-offset.ts'
import { GroupsByTopic } from './groups-by-topic.ts'
import { PendingOffsets } from './pending-offsets.ts'

/**
 * Holds the committed offsets of all groups in one partition of `__consumer_offsets`. The offsets change only when
 * records of that partition are replayed.
 */
export class OffsetStore {
  /** Offsets committed in open transactions. */
  readonly pending: PendingOffsets
  /** The committed offsets, by group and then by partition. */
  readonly #offsets: TimelineMaps<string, string, CommittedOffset>
  readonly #byTopic: GroupsByTopic
  readonly #bytes: BytesByGroup
  #last: CommittedOffset | undefined

  constructor(timeline: Timeline, bytes: BytesByGroup) {
    this.#byTopic = new GroupsByTopic(timeline)
    this.pending = new PendingOffsets(timeline, this.#byTopic)
    this.#offsets = new TimelineMaps(timeline)
    this.#bytes = bytes
  }

  /**
   * Returns how many bytes of memory an offset commit would add. A normal commit replaces the old offsets, so only the
   * increase in size counts. A transactional commit counts in full, because the old offsets stay until the transaction
   * ends.
   */
  growthOf(records: readonly OffsetRecord[], isInTransaction: boolean): number {
    let growth = 0
    for (const { groupId, topic, partition, value } of records) {
      const old = isInTransaction ? undefined : this.get(groupId, topic, partition)
      // Never count negative growth, even if the new entry is smaller than the one it replaces. Otherwise a request
      // could evade the memory limit by listing one partition many times and getting credit for the same saving each
      // time.
      if (value)
        growth += Math.max(
          0,
          bytesOfOffset(isInTransaction ? topic + groupId : topic, value) - (old ? bytesOfOffset(topic, old) : 0),
        )
    }
    return growth
  }

  replay({ groupId, topic, partition, value }: OffsetRecord, { position, producer }: RecordOrigin): void {
    if (value === null) {
      const old = this.get(groupId, topic, partition)
      this.#offsets.get(groupId)?.delete(keyOf(topic, partition))
      if (old) this.#count(groupId, old, -1)
      this.pending.remove(groupId, topic, partition)
      return
    }
    // Add the group now, so that it is listed even while all of its offsets are still in open transactions.
    this.#offsets.create(groupId)
    const offset = committedOffset(value, topic, partition, position, this.#last)
    this.#last = offset
    if (producer === undefined) this.#set(groupId, offset)
    else this.pending.add(producer.producerId, groupId, offset)
  }

  /**
   * Applies a transaction's pending offsets on commit, or drops them on abort. A pending offset never overwrites an
   * offset that was written to `__consumer_offsets` more recently.
   */
  endTransaction({ producerId }: TransactionalProducer, committed: boolean): void {
    for (const { groupId, offset } of this.pending.take(producerId)) {
      const present = this.get(groupId, offset.topic, offset.partition)
      if (committed && (!present || present.position < offset.position)) this.#set(groupId, offset)
    }
  }

  #set(groupId: string, offset: CommittedOffset): void {
    const offsets = this.#offsets.create(groupId)
    const key = keyOf(offset.topic, offset.partition)
    const old = offsets.get(key)
    offsets.set(key, offset)
    if (old) this.#bytes.add(groupId, bytesOfOffset(offset.topic, offset) - bytesOfOffset(old.topic, old))
    else this.#count(groupId, offset, 1)
  }

  /** Updates the topic index and the memory estimate after an offset was added (1) or removed (-1). */
  #count(groupId: string, offset: CommittedOffset, change: 1 | -1): void {
    this.#byTopic.count(offset.topic, groupId, change)
    const isOnly = this.#offsets.get(groupId)!.size === (change > 0 ? 1 : 0)
    this.#bytes.add(
      groupId,
      change * (bytesOfOffset(offset.topic, offset) + (isOnly ? bytesOfOffsetGroup(groupId) : 0)),
    )
  }

  get(groupId: string, topic: string, partition: number): CommittedOffset | undefined {
    return this.#offsets.get(groupId)?.get(keyOf(topic, partition))
  }

  /**
   * Returns a group's offset for a partition, as of the high watermark of `__consumer_offsets`. Commits that are still
   * being replicated are not visible.
   */
  getCommitted(groupId: string, topic: string, partition: number): CommittedOffset | undefined {
    return this.#offsets.get(groupId)?.getCommitted(keyOf(topic, partition))
  }

  /** Returns a group's latest offsets, including offset commits that are not fully replicated yet. */
  of(groupId: string): Iterable<CommittedOffset> {
    return this.#offsets.get(groupId)?.values() ?? []
  }

  *committedOf(groupId: string): Iterable<CommittedOffset> {
    for (const [, offset] of this.#offsets.get(groupId)?.committedEntries() ?? []) yield offset
  }

  /** The total number of committed offsets in all groups. Offsets in open transactions are not counted. */
  get count(): number {
    let count = 0
    for (const { size } of this.#offsets.values()) count += size
    return count
  }

  /** Returns whether a group has any offsets, including offsets in open transactions. */
  hasAny(groupId: string): boolean {
    return (this.#offsets.get(groupId)?.size ?? 0) > 0 || this.pending.hasAny(groupId)
  }

  hasAnyCommitted(groupId: string): boolean {
    for (const _ of this.committedOf(groupId)) return true
    return this.pending.hasAnyCommitted(groupId)
  }

  /**
   * Returns the ids of the groups that have offsets. A group whose offsets have all been deleted may still be included
   * until `prune` removes the group.
   */
  groupIds(): Iterable<string> {
    return this.#offsets.keys()
  }

  /** Returns the ids of the groups that have offsets for a topic, including offsets in open transactions. */
  groupIdsOf(topic: string): Iterable<string> {
    return this.#byTopic.groupIds(topic)
  }

  /** Frees the map entries of groups that no longer have any offsets. */
  prune(): void {
    this.pending.prune()
    this.#byTopic.prune()
    this.#offsets.prune((groupId) => this.pending.hasAny(groupId))
  }
}
