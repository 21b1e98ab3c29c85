import { assert } from '../base/assert.ts'
import { DIRECTORY } from './directory-id.ts'
import type { PartitionImage, TopicImage, TopicsImage } from './image.ts'
import { PartitionList } from './partition-list.ts'
import type { PersistentMap } from './persistent-map.ts'
import type { RecordValue } from './record.ts'

/** Value of PartitionChangeRecord.Leader that changes neither the leader nor its epoch. */
export const LEADER_UNCHANGED = -2
const RECOVERY_UNCHANGED = -1

/** The changes to one topic that was created or modified. A deleted topic has no TopicDelta. */
export interface TopicDelta {
  readonly id: string
  readonly name: string
  /** True if the topic did not exist before. */
  readonly created: boolean
  /** The state of the topic before the changes. If the topic is newly created, `before` has no partitions. */
  readonly before: TopicImage
  /** New and changed partitions, in their new state. */
  readonly partitions: ReadonlyMap<number, PartitionImage>
}

export interface LocalPartition {
  readonly topicId: string
  readonly topic: string
  readonly partition: PartitionImage
}

/** The partition changes that affect the replicas of one broker, grouped by what that broker must do. */
export interface LocalChanges {
  /**
   * The replicas that this broker must delete. If `topicDeleted` is true, the whole topic was deleted. Otherwise the
   * replica was reassigned to another broker.
   */
  readonly deletes: readonly { topicId: string; topic: string; index: number; topicDeleted: boolean }[]
  /** Changed partitions that this broker leads. */
  readonly leaders: readonly LocalPartition[]
  /** The partitions that this broker leads and whose leader epoch has increased. */
  readonly electedLeaders: readonly LocalPartition[]
  /** The changed partitions of which this broker is a follower. They are led by another broker, or have no leader. */
  readonly followers: readonly LocalPartition[]
}

/** The topics and partitions that were created, changed or deleted since the previous metadata image. */
export class TopicsDelta {
  readonly #image: TopicsImage
  readonly #changed = new Map<string, ChangingTopic>()
  readonly #deleted = new Map<string, TopicImage>()
  /**
   * The newly created topics. If a topic was deleted and created again with the same name, this map holds the new
   * topic.
   */
  readonly #created = new Map<string, ChangingTopic>()

  constructor(image: TopicsImage) {
    this.#image = image
  }

  /** The topics that were created or whose partitions have changed, keyed by topic id. */
  get changed(): ReadonlyMap<string, TopicDelta> {
    return this.#changed
  }

  /** The deleted topics by id. Topics that were both created and deleted within this delta are not included. */
  get deleted(): ReadonlyMap<string, TopicImage> {
    return this.#deleted
  }

  get isEmpty(): boolean {
    return this.#changed.size === 0 && this.#deleted.size === 0
  }

  createTopic({ name, topicId }: RecordValue<'TopicRecord'>): void {
    assert(!this.#image.byId.has(topicId) && !this.#changed.has(topicId), `topic id ${topicId} is already in use`)
    const before: TopicImage = { id: topicId, name, partitions: PartitionList.EMPTY }
    const topic = new ChangingTopic(before, true)
    this.#changed.set(topicId, topic)
    this.#created.set(name, topic)
  }

  /** Replays the deletion of a topic, and returns the name of that topic. */
  removeTopic({ topicId }: RecordValue<'RemoveTopicRecord'>): string {
    const before = this.#image.byId.get(topicId)
    const topic = this.#changed.get(topicId) ?? before
    assert(topic && !this.#deleted.has(topicId), `RemoveTopicRecord for the unknown topic ${topicId}`)
    this.#changed.delete(topicId)
    if (this.#created.get(topic.name)?.id === topicId) this.#created.delete(topic.name)
    if (before) this.#deleted.set(topicId, before)
    return topic.name
  }

  setPartition(record: RecordValue<'PartitionRecord'>): void {
    this.#changing(record.topicId).partitions.set(record.partitionId, {
      index: record.partitionId,
      replicas: record.replicas,
      directories: directoriesOf(record.directories, record.replicas.length),
      isr: record.isr,
      elr: record.eligibleLeaderReplicas ?? [],
      lastKnownElr: record.lastKnownElr ?? [],
      adding: record.addingReplicas,
      removing: record.removingReplicas,
      leader: record.leader,
      leaderEpoch: record.leaderEpoch,
      partitionEpoch: record.partitionEpoch,
      leaderRecoveryState: record.leaderRecoveryState,
    })
  }

  changePartition(record: RecordValue<'PartitionChangeRecord'>): void {
    const topic = this.#changing(record.topicId)
    const old = topic.partition(record.partitionId)
    assert(old, `PartitionChangeRecord for the unknown partition ${topic.name}-${record.partitionId}`)
    topic.partitions.set(old.index, changedPartition(old, record))
  }

  /** Clears the eligible leader replicas (KIP-966) of one topic, or of all topics if the name is ''. */
  clearElr({ topicName }: RecordValue<'ClearElrRecord'>): void {
    if (topicName === '') {
      for (const topic of this.#image.byId.values()) if (!this.#deleted.has(topic.id)) this.#clearElrOf(topic.id)
      for (const topic of this.#created.values()) this.#clearElrOf(topic.id)
      return
    }
    const topic = this.#created.get(topicName) ?? this.#image.byName.get(topicName)
    assert(topic, `ClearElrRecord for the unknown topic ${topicName}`)
    if (!this.#deleted.has(topic.id)) this.#clearElrOf(topic.id)
  }

  apply(): TopicsImage {
    if (this.isEmpty) return this.#image
    // The casts are safe, because only this code creates a TopicsImage, and it always uses PersistentMap.
    let byName = this.#image.byName as PersistentMap<TopicImage>
    let byId = this.#image.byId as PersistentMap<TopicImage>
    let byCollidingName = this.#image.byCollidingName as PersistentMap<readonly string[]>
    for (const { id, name } of this.#deleted.values()) {
      byName = byName.without(name)
      byId = byId.without(id)
      byCollidingName = withoutCollision(byCollidingName, name)
    }
    for (const topic of this.#changed.values()) {
      const image = topic.apply()
      byName = byName.with(image.name, image)
      byId = byId.with(image.id, image)
      if (topic.created) byCollidingName = withCollision(byCollidingName, image.name)
    }
    return { byName, byId, byCollidingName }
  }

  localChanges(brokerId: number): LocalChanges {
    const leaders: LocalPartition[] = []
    const electedLeaders: LocalPartition[] = []
    const followers: LocalPartition[] = []
    for (const { id, name, before, partitions } of this.#changed.values()) {
      for (const partition of partitions.values()) {
        if (!partition.replicas.includes(brokerId)) continue
        const local = { topicId: id, topic: name, partition }
        if (partition.leader !== brokerId) {
          followers.push(local)
          continue
        }
        leaders.push(local)
        if (before.partitions.get(partition.index)?.leaderEpoch !== partition.leaderEpoch) electedLeaders.push(local)
      }
    }
    return { deletes: [...this.#localDeletes(brokerId)], leaders, electedLeaders, followers }
  }

  *#localDeletes(brokerId: number): Generator<LocalChanges['deletes'][number], void, undefined> {
    for (const { id: topicId, name: topic, partitions } of this.#deleted.values()) {
      for (const { index, replicas } of partitions.values())
        if (replicas.includes(brokerId)) yield { topicId, topic, index, topicDeleted: true }
    }
    for (const { id: topicId, name: topic, before, partitions } of this.#changed.values()) {
      for (const { index, replicas } of partitions.values()) {
        const wasHere = before.partitions.get(index)?.replicas.includes(brokerId)
        if (wasHere && !replicas.includes(brokerId)) yield { topicId, topic, index, topicDeleted: false }
      }
    }
  }

  #changing(topicId: string): ChangingTopic {
    const changing = this.#changed.get(topicId)
    if (changing) return changing
    const before = this.#image.byId.get(topicId)
    assert(before && !this.#deleted.has(topicId), `partition record for the unknown topic ${topicId}`)
    const topic = new ChangingTopic(before, false)
    this.#changed.set(topicId, topic)
    return topic
  }

  #clearElrOf(topicId: string): void {
    const known = this.#changed.get(topicId) ?? new ChangingTopic(this.#image.byId.get(topicId)!, false)
    for (const partition of known.all()) {
      if (partition.elr.length === 0 && partition.lastKnownElr.length === 0) continue
      const cleared = { ...partition, elr: [], lastKnownElr: [], partitionEpoch: partition.partitionEpoch + 1 }
      this.#changing(topicId).partitions.set(partition.index, cleared)
    }
  }
}

class ChangingTopic implements TopicDelta {
  readonly before: TopicImage
  readonly created: boolean
  readonly partitions = new Map<number, PartitionImage>()

  constructor(before: TopicImage, created: boolean) {
    this.before = before
    this.created = created
  }

  get id(): string {
    return this.before.id
  }

  get name(): string {
    return this.before.name
  }

  partition(index: number): PartitionImage | undefined {
    return this.partitions.get(index) ?? this.before.partitions.get(index)
  }

  all(): PartitionImage[] {
    const indexes = new Set([...this.before.partitions.keys(), ...this.partitions.keys()])
    return [...indexes].map((index) => this.partition(index)!)
  }

  apply(): TopicImage {
    return { ...this.before, partitions: (this.before.partitions as PartitionList).with(this.partitions) }
  }
}

/**
 * Applies a PartitionChangeRecord and returns the partition's new state. Any record that sets the leader bumps the
 * leader epoch, even if the leader stays the same.
 */
export function changedPartition(old: PartitionImage, record: RecordValue<'PartitionChangeRecord'>): PartitionImage {
  const leaderGiven = record.leader !== LEADER_UNCHANGED
  const replicas = record.replicas ?? old.replicas
  const directories = record.directories ?? directoriesAfter(old, replicas)
  return {
    index: old.index,
    replicas,
    directories,
    isr: record.isr ?? old.isr,
    elr: record.eligibleLeaderReplicas ?? old.elr,
    lastKnownElr: record.lastKnownElr ?? old.lastKnownElr,
    adding: record.addingReplicas ?? old.adding,
    removing: record.removingReplicas ?? old.removing,
    leader: leaderGiven ? record.leader : old.leader,
    leaderEpoch: leaderGiven ? old.leaderEpoch + 1 : old.leaderEpoch,
    partitionEpoch: old.partitionEpoch + 1,
    leaderRecoveryState:
      record.leaderRecoveryState === RECOVERY_UNCHANGED ? old.leaderRecoveryState : record.leaderRecoveryState,
  }
}

/**
 * Returns the log directory id of each replica. If metadata.version is below 17, partition records have no directory
 * ids, so each replica gets the placeholder `DIRECTORY.MIGRATING`.
 */
const directoriesOf = (given: readonly string[], replicas: number): readonly string[] =>
  given.length === replicas ? given : new Array<string>(replicas).fill(DIRECTORY.MIGRATING)

function directoriesAfter(old: PartitionImage, replicas: readonly number[]): readonly string[] {
  if (replicas === old.replicas) return old.directories
  return replicas.map((id) => old.directories[old.replicas.indexOf(id)] ?? DIRECTORY.UNASSIGNED)
}

export const NO_CHANGES: LocalChanges = { deletes: [], leaders: [], electedLeaders: [], followers: [] }

/**
 * Normalizes a topic name, to detect names that collide: `My.Topic` and `my_topic` both give `my_topic`. Returns
 * undefined if the name has no capital letter, dot or underscore. Such a name is already normalized, and is left out of
 * the index of colliding names.
 */
export const collidingName = (name: string): string | undefined =>
  /[._A-Z]/.test(name) ? name.toLowerCase().replaceAll('.', '_') : undefined

function withCollision(map: PersistentMap<readonly string[]>, name: string): PersistentMap<readonly string[]> {
  const key = collidingName(name)
  return key === undefined ? map : map.with(key, [...(map.get(key) ?? []), name].sort())
}

function withoutCollision(map: PersistentMap<readonly string[]>, name: string): PersistentMap<readonly string[]> {
  const key = collidingName(name)
  if (key === undefined) return map
  const rest = (map.get(key) ?? []).filter((other) => other !== name)
  return rest.length === 0 ? map.without(key) : map.with(key, rest)
}
