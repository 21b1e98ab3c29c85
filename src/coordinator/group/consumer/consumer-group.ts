import type { ErrorCode } from '../../../../protocol/errors.ts'
import { type Timeline, TimelineMap } from '../../runtime/timeline.ts'
import type { Group } from '../group.ts'
import type { GroupShard } from '../group-shard.ts'
import { existingTopics, metadataHash } from '../metadata-hash.ts'
import { FIRST_EPOCHS } from '../modern/group-types.ts'
import { ModernGroup, put } from '../modern/modern-group.ts'
import { checkCommit, checkFetch } from '../modern/offset-checks.ts'
import type { CommitCommand, OffsetToCommit } from '../offsets/commit.ts'
import type { FetchCommand } from '../offsets/fetch.ts'
import type { TopicDirectory } from '../ports.ts'
import { type ConsumerTypes, type Member, NEW_MEMBER } from './member.ts'
import { MemberIndex } from './member-index.ts'
import { type ConsumerRecord, groupTombstones, type ResolvedRegex } from './records.ts'
import { awaitRevocation, renewSession } from './sessions.ts'

/** Describes the most recent search for topics that match the regular expressions of a group. */
interface RegexSearch {
  /**
   * The value of the topic creation counter when the group's regular expressions were last matched against the topic
   * names. If the counter has risen since, there are new topics that may match.
   */
  readonly topicCreations: number
  readonly endedMs: number
  readonly tookMs: number
}

/**
 * A consumer group (KIP-848). Each partition has at most one owner at any time. A member owns the partitions that are
 * assigned to it, and also those that it is still giving up.
 */
export class ConsumerGroup extends ModernGroup<ConsumerTypes> implements Group {
  readonly type = 'consumer'
  readonly newMember = NEW_MEMBER
  readonly regexes: TimelineMap<string, ResolvedRegex>
  /**
   * Describes the most recent search for topics that match the group's regular expressions. This information is kept
   * only in memory, so a new coordinator searches again.
   */
  lastSearch: RegexSearch | undefined
  readonly #timeline: Timeline
  readonly #topics: TopicDirectory
  #index: MemberIndex | undefined

  constructor(groupId: string, timeline: Timeline, topics: TopicDirectory) {
    super(groupId, timeline, { ...FIRST_EPOCHS, hasPartitionsRecord: false })
    this.regexes = new TimelineMap(timeline)
    this.#timeline = timeline
    this.#topics = topics
  }

  /**
   * The index of the members' subscriptions and partitions. It is built on first use, to avoid updating it for every
   * record while the group is loaded from __consumer_offsets.
   */
  get index(): MemberIndex {
    this.#index ??= new MemberIndex(this.members.values())
    return this.#index
  }

  replay(record: ConsumerRecord): void {
    this.#timeline.noteBefore(this, undefined, undefined)
    switch (record.part) {
      case 'group':
        this.header.set({ ...this.header.get(), ...record.value })
        break
      case 'partitions':
        this.header.set({ ...this.header.get(), hasPartitionsRecord: record.value !== null })
        break
      case 'regex':
        if (this.#index) this.#index.hash = undefined
        put(this.regexes, record.regex, record.value)
        break
      default:
        this.replayCommon(record)
    }
  }

  /**
   * Called after uncommitted records of this group were rolled back. Clears two caches that may now be wrong: the
   * member index, and the last search for topics that match regex subscriptions.
   */
  restore(): void {
    this.#index = undefined
    this.lastSearch = undefined
  }

  protected memberReplayed(old: Member | undefined, member: Member | undefined): void {
    if (this.members.size === 0) this.#index = undefined
    this.#index?.replace(old, member)
  }

  resume(shard: GroupShard): void {
    for (const member of this.members.values()) {
      renewSession(shard, this.groupId, member)
      awaitRevocation(shard, this.groupId, member)
    }
  }

  staticMember(instanceId: string | null): Member | undefined {
    const memberId = instanceId === null ? undefined : this.index.instances.get(instanceId)
    return memberId === undefined ? undefined : this.members.get(memberId)
  }

  /**
   * Returns the hash of the current metadata of the subscribed topics. The group rebalances when this hash changes
   * (KIP-1101).
   */
  currentHash(): bigint {
    const { index } = this
    const revision = this.#topics.revision()
    if (index.hash?.revision !== revision) {
      index.hash = { revision, value: this.hashOf(index.topicLists.all(), this.regexes.values()) }
    }
    return index.hash.value
  }

  /**
   * Hashes the metadata of all subscribed topics. `lists` holds the topics that members have named explicitly.
   * `resolved` holds the topics that match the members' regular expressions.
   */
  hashOf(lists: readonly Iterable<string>[], resolved: Iterable<ResolvedRegex>): bigint {
    const matches = [...resolved].map(({ topics }) => topics)
    return metadataHash(this.#topics, existingTopics(this.#topics, [...lists, ...matches]))
  }

  isClassic({ metadata }: Member): boolean {
    return metadata.classic !== null
  }

  ownedSince({ current }: Member, { topicId, partition }: OffsetToCommit): number | undefined {
    return current.assigned.get(topicId)?.get(partition) ?? current.revoking.get(topicId)?.get(partition)
  }

  checkCommit(command: CommitCommand): ErrorCode {
    return checkCommit<ConsumerTypes>(this, command)
  }

  checkFetch(command: FetchCommand): ErrorCode {
    return checkFetch<ConsumerTypes>(this, command)
  }

  isSubscribedTo(topic: string): boolean {
    if (this.isUnused) return false
    return this.index.topicLists.has(topic) || [...this.regexes.values()].some(({ topics }) => topics.has(topic))
  }

  tombstones(): ConsumerRecord[] {
    return groupTombstones(this.groupId, [...this.members.keys()], this.regexes.keys())
  }
}
