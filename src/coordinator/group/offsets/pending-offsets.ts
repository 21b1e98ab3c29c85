import { type Timeline, TimelineMaps, TimelineValue } from '../../runtime/timeline.ts'
import { bytesOfOffset } from '../memory/estimates.ts'
import { type CommittedOffset, keyOf } from './committed-offset.ts'
import type { GroupsByTopic } from './groups-by-topic.ts'

interface PendingOffset {
  readonly groupId: string
  readonly offset: CommittedOffset
}

/**
 * Holds the offsets that were committed in open transactions (KIP-447), until a transaction marker applies or drops
 * them.
 */
export class PendingOffsets {
  /** The pending offsets, by producer id and then by partition and group. */
  readonly #offsets: TimelineMaps<number, string, PendingOffset>
  /**
   * For each group and partition, the producer ids of the open transactions that have committed an offset for that
   * partition.
   */
  readonly #producerIds: TimelineMaps<string, string, readonly number[]>
  readonly #byTopic: GroupsByTopic
  readonly #bytes: TimelineValue<number>

  constructor(timeline: Timeline, byTopic: GroupsByTopic) {
    this.#byTopic = byTopic
    this.#offsets = new TimelineMaps(timeline)
    this.#producerIds = new TimelineMaps(timeline)
    this.#bytes = new TimelineValue(timeline, 0)
  }

  /** The estimated memory of the pending offsets. */
  get bytes(): number {
    return this.#bytes.get()
  }

  add(producerId: number, groupId: string, offset: CommittedOffset): void {
    const key = keyOf(offset.topic, offset.partition)
    this.#put(producerId, inGroup(key, groupId), { groupId, offset })
    const partitions = this.#producerIds.create(groupId)
    const producerIds = partitions.get(key) ?? []
    if (producerIds.includes(producerId)) return
    partitions.set(key, [...producerIds, producerId])
    this.#byTopic.count(offset.topic, groupId, 1)
  }

  /** Removes and returns the offsets of a producer's transaction. */
  take(producerId: number): PendingOffset[] {
    const offsets = [...(this.#offsets.get(producerId)?.values() ?? [])]
    for (const { groupId, offset } of offsets) this.#remove(groupId, offset.topic, offset.partition, producerId)
    return offsets
  }

  /** Removes the group's pending offsets for one partition from all open transactions. */
  remove(groupId: string, topic: string, partition: number): void {
    const producerIds = this.#producerIds.get(groupId)?.get(keyOf(topic, partition)) ?? []
    for (const producerId of producerIds) this.#remove(groupId, topic, partition, producerId)
  }

  #remove(groupId: string, topic: string, partition: number, producerId: number): void {
    const key = keyOf(topic, partition)
    this.#byTopic.count(topic, groupId, -1)
    this.#put(producerId, inGroup(key, groupId), undefined)
    const partitions = this.#producerIds.create(groupId)
    const others = partitions.get(key)!.filter((id) => id !== producerId)
    if (others.length === 0) partitions.delete(key)
    else partitions.set(key, others)
  }

  #put(producerId: number, key: string, pending: PendingOffset | undefined): void {
    const offsets = this.#offsets.create(producerId)
    this.#bytes.set(this.bytes + bytesOf(pending) - bytesOf(offsets.get(key)))
    if (pending) offsets.set(key, pending)
    else offsets.delete(key)
  }

  has(groupId: string, topic: string, partition: number): boolean {
    return this.#producerIds.get(groupId)?.has(keyOf(topic, partition)) === true
  }

  hasAny(groupId: string): boolean {
    return (this.#producerIds.get(groupId)?.size ?? 0) > 0
  }

  hasAnyCommitted(groupId: string): boolean {
    for (const _ of this.#producerIds.get(groupId)?.committedEntries() ?? []) return true
    return false
  }

  /**
   * Yields a group's pending offset commits from all open transactions. The same partition can appear several times,
   * once per transaction.
   */
  *of(groupId: string): Iterable<CommittedOffset> {
    for (const [key, producerIds] of this.#producerIds.get(groupId)?.entries() ?? [])
      for (const producerId of producerIds) yield this.#offsets.get(producerId)!.get(inGroup(key, groupId))!.offset
  }

  prune(): void {
    this.#offsets.prune()
    this.#producerIds.prune()
  }
}

/** Estimates the memory of a pending offset, including the group id in its key. */
const bytesOf = (pending: PendingOffset | undefined): number =>
  pending ? bytesOfOffset(pending.offset.topic + pending.groupId, pending.offset) : 0

const inGroup = (key: string, groupId: string): string => `${key}:${groupId}`
