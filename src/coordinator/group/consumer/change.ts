import type { GroupEnvironment } from '../environment.ts'
import { metadataHash } from '../metadata-hash.ts'
import type { GroupRecord } from '../records.ts'
import { type ConsumerGroup, type GroupHeader, subscribedTopics } from './consumer-group.ts'
import { type CurrentAssignment, type Member, type MemberMetadata, NEW_MEMBER } from './member.ts'
import { KEYS_OF, Tally, type TallyName } from './member-index.ts'
import type { Partitions } from './partitions.ts'
import { type ConsumerPart, consumerRecord, groupTombstones, type ResolvedRegex } from './records.ts'

/** A map with changes laid over it; null stands for a deleted key. */
class Overlay<V> {
  readonly changes = new Map<string, V | null>()
  readonly #base: Pick<ReadonlyMap<string, V>, 'get'> & { entries(): Iterable<[string, V]> }

  constructor(base: Pick<ReadonlyMap<string, V>, 'get'> & { entries(): Iterable<[string, V]> }) {
    this.#base = base
  }

  get(key: string): V | undefined {
    return this.changes.has(key) ? (this.changes.get(key) ?? undefined) : this.#base.get(key)
  }

  /** Returns a copy with the changes. */
  toMap(): Map<string, V> {
    const map = new Map(this.#base.entries())
    for (const [key, value] of this.changes) {
      if (value === null) map.delete(key)
      else map.set(key, value)
    }
    return map
  }
}

/**
 * Collects the records of one operation on a consumer group, and shows the group as it will be when they are replayed.
 * The group itself does not change.
 */
export class GroupChange {
  readonly env: GroupEnvironment
  readonly group: ConsumerGroup
  readonly records: GroupRecord[]
  readonly members: Overlay<Member>
  readonly targets: Overlay<Partitions>
  readonly regexes: Overlay<ResolvedRegex>
  #header: GroupHeader

  /** @param records those that create the group, or replace another group by it */
  constructor(env: GroupEnvironment, group: ConsumerGroup, records: GroupRecord[] = []) {
    this.env = env
    this.group = group
    this.records = records
    this.members = new Overlay(group.members)
    this.targets = new Overlay(group.targets)
    this.regexes = new Overlay(group.regexes)
    this.#header = group.header.get()
  }

  get header(): GroupHeader {
    return this.#header
  }

  /** Returns a member, or a new one that has no records yet. */
  member(memberId: string): Member {
    return this.members.get(memberId) ?? { ...NEW_MEMBER, memberId }
  }

  setMetadata(memberId: string, metadata: MemberMetadata): void {
    this.members.changes.set(memberId, { ...this.member(memberId), metadata })
    this.#write({ part: 'member', memberId, value: metadata })
  }

  setCurrent(memberId: string, current: CurrentAssignment): void {
    this.members.changes.set(memberId, { ...this.member(memberId), current })
    this.#write({ part: 'member assignment', memberId, value: current })
  }

  setTarget(memberId: string, target: Partitions): void {
    this.targets.changes.set(memberId, target)
    this.#write({ part: 'member target', memberId, value: target })
  }

  removeMember(memberId: string): void {
    this.members.changes.set(memberId, null)
    this.targets.changes.set(memberId, null)
    for (const part of ['member assignment', 'member target', 'member'] as const) {
      this.#write({ part, memberId, value: null })
    }
  }

  setRegex(regex: string, value: ResolvedRegex | null): void {
    this.regexes.changes.set(regex, value)
    this.#write({ part: 'regex', regex, value })
  }

  /** Deletes the topics of those of the regular expressions that no member has any more. */
  dropUnusedRegexes(regexes: Iterable<string>): void {
    const used = this.tally('regexes')
    for (const regex of new Set(regexes)) if (regex !== '' && !used.has(regex)) this.setRegex(regex, null)
  }

  /** Returns the hash of the subscribed topics. */
  hash(): bigint {
    if (this.records.length === 0) return this.group.currentHash()
    const names = subscribedTopics(this.tally('topicNames').keys(), this.regexes.toMap().values())
    return metadataHash(this.env.topics, names)
  }

  setEpoch(epoch: number): void {
    const value = { epoch, metadataHash: this.hash() }
    this.#header = { ...this.#header, ...value }
    this.#write({ part: 'group', value })
  }

  /** Starts the next group epoch, for which a target assignment is due. */
  rebalance(reason: string): void {
    this.env.note({ groupId: this.group.groupId, event: 'rebalance', reason })
    this.env.counters.consumerRebalances++
    this.setEpoch(this.#header.epoch + 1)
    if (this.#header.hasPartitionsRecord) this.#write({ part: 'partitions', value: null })
  }

  /** Marks the targets as those of the current group epoch. */
  endAssignment(assignmentTimestamp: number): void {
    const value = { assignmentEpoch: this.#header.epoch, assignmentTimestamp }
    this.#header = { ...this.#header, ...value }
    this.#write({ part: 'assignment', value })
  }

  /** Deletes the whole group. */
  removeGroup(): void {
    const memberIds = [...this.members.toMap().keys()]
    for (const record of groupTombstones(this.group.groupId, memberIds, this.regexes.toMap().keys())) {
      this.records.push(record)
    }
  }

  /** Returns a tally of the group's index with the changed members. */
  tally(name: TallyName): ReadonlyMap<string, number> {
    if (this.members.changes.size === 0) return this.group.index[name]
    const tally = new Tally(this.group.index[name])
    for (const [memberId, member] of this.members.changes) {
      const old = this.group.members.get(memberId)
      if (old) tally.count(KEYS_OF[name](old.metadata), -1)
      if (member) tally.count(KEYS_OF[name](member.metadata), 1)
    }
    return tally
  }

  /** Returns the topics that a member subscribes to by name or by a regular expression that is resolved. */
  topicsOf({ metadata }: Member): Iterable<string> {
    const resolved = this.regexes.get(metadata.topicRegex)
    return resolved ? subscribedTopics(metadata.topicNames, [resolved]) : metadata.topicNames
  }

  #write(part: ConsumerPart): void {
    this.records.push(consumerRecord(this.group.groupId, part))
  }
}
