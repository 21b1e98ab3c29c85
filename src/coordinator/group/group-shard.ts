import { ErrorCode } from '../../../protocol/errors.ts'
import type { CoordinatorState, RecordOrigin, TransactionalProducer } from '../runtime/ports.ts'
import type { ShardContext } from '../runtime/shard.ts'
import { storageErrorToResponse } from '../runtime/storage-error.ts'
import { type Timeline, TimelineMap } from '../runtime/timeline.ts'
import { joinTimer, sessionTimer, syncTimer } from './classic/generation.ts'
import type { ClassicGroup } from './classic/group.ts'
import { joinFailed, syncFailed } from './classic/member.ts'
import { prepareRebalance, prolongSession } from './classic/rebalance.ts'
import { groupFromStored } from './classic/stored.ts'
import { ConsumerGroup } from './consumer/consumer-group.ts'
import type { ConsumerRecord } from './consumer/records.ts'
import { awaitRevocation, renewSession } from './consumer/sessions.ts'
import { type GroupEnvironment, NOTHING } from './environment.ts'
import type { Group } from './group.ts'
import { OffsetStore } from './offsets/offset-store.ts'
import { expireOffsets } from './offsets/removal.ts'
import type { GroupMetadataRecord, GroupRecord, StoredGroup } from './records.ts'
import { renewShareSession } from './share/change.ts'
import { ShareGroups } from './share/share-groups.ts'
import { simpleGroup } from './simple-group.ts'
import type { StreamsRecord } from './streams/records.ts'
import { resumeStreamsGroup } from './streams/sessions.ts'
import { StreamsGroup } from './streams/streams-group.ts'

/**
 * State of the groups of one partition of `__consumer_offsets`.
 *
 * Offsets and the groups of all four kinds change only when records are replayed; an id belongs to one kind at a time.
 * In addition the leader keeps a ClassicGroup object for every stored classic group, and for those whose first record is
 * not committed yet, with state that is not in records: connected members and parked requests.
 */
export class GroupShard implements CoordinatorState<GroupRecord> {
  readonly env: GroupEnvironment
  readonly offsets: OffsetStore
  readonly shares: ShareGroups
  readonly #stored: TimelineMap<string, StoredGroup>
  readonly #live = new Map<string, ClassicGroup>()
  readonly #consumers: TimelineMap<string, ConsumerGroup>
  readonly #streams: TimelineMap<string, StreamsGroup>
  readonly #timeline: Timeline

  constructor({ timeline, timers }: ShardContext<GroupRecord>, env: Omit<GroupEnvironment, 'timers'>) {
    this.env = { ...env, timers }
    this.offsets = new OffsetStore(timeline)
    this.shares = new ShareGroups(timeline)
    this.#stored = new TimelineMap(timeline)
    this.#consumers = new TimelineMap(timeline)
    this.#streams = new TimelineMap(timeline)
    this.#timeline = timeline
  }

  replay(record: GroupRecord, origin: RecordOrigin): void {
    switch (record.type) {
      case 'offset':
        this.offsets.replay(record, origin)
        break
      case 'group':
        this.#replayGroup(record)
        break
      case 'share':
        this.shares.replay(record)
        break
      case 'streams':
        this.#replayStreams(record)
        break
      case 'consumer':
        this.#replayConsumer(record)
    }
  }

  endTransaction(producer: TransactionalProducer, committed: boolean): void {
    this.offsets.endTransaction(producer, committed)
  }

  /** Restores the groups after loading. Members have one session timeout to find this coordinator. */
  loaded(): void {
    for (const [groupId, value] of this.#stored.entries()) this.#restore(groupId, value)
    for (const { groupId, members } of this.#consumers.values()) {
      for (const member of members.values()) {
        renewSession(this, groupId, member)
        awaitRevocation(this, groupId, member)
      }
    }
    for (const { groupId, members } of this.shares.values()) {
      for (const member of members.values()) renewShareSession(this, groupId, member)
    }
    for (const group of this.#streams.values()) resumeStreamsGroup(this, group)
    this.#scheduleExpiry()
  }

  /**
   * Called after uncommitted records were reverted: removes groups that they created, and restores groups that they
   * deleted.
   */
  reverted(code: ErrorCode): void {
    for (const [groupId, group] of [...this.#live]) {
      const exists = this.#stored.has(groupId) || this.#hasOnlyOffsets(groupId)
      if (!exists) this.#fail(group, storageErrorToResponse(code))
    }
    for (const [groupId, value] of this.#stored.entries()) {
      if (!this.#live.has(groupId)) this.#restore(groupId, value)
    }
  }

  unloaded(code: ErrorCode): void {
    for (const group of [...this.#live.values()]) this.#fail(group, storageErrorToResponse(code))
  }

  /** Returns the group with this id, of any type. */
  group(groupId: string): Group | undefined {
    const group = this.#live.get(groupId) ?? this.consumer(groupId) ?? this.shares.get(groupId) ?? this.streams(groupId)
    return group ?? (this.offsets.hasAny(groupId) ? simpleGroup(groupId) : undefined)
  }

  /** Returns the group with this id as of the high watermark. */
  committedGroup(groupId: string): Group | undefined {
    const group =
      this.committedClassic(groupId) ??
      this.committedConsumer(groupId) ??
      this.shares.getCommitted(groupId) ??
      this.committedStreams(groupId)
    return group ?? (this.offsets.hasAnyCommitted(groupId) ? simpleGroup(groupId) : undefined)
  }

  /** Returns the classic group with this id, if any. */
  classic(groupId: string): ClassicGroup | undefined {
    return this.#live.get(groupId)
  }

  /** Returns the classic group with this id if its first record is committed, and its tombstone is not. */
  committedClassic(groupId: string): ClassicGroup | undefined {
    const committed = this.#stored.getCommitted(groupId)
    if (committed) return this.#live.get(groupId) ?? groupFromStored(groupId, committed)
    return this.#stored.has(groupId) ? undefined : this.#live.get(groupId)
  }

  consumer(groupId: string): ConsumerGroup | undefined {
    return this.#consumers.get(groupId)
  }

  committedConsumer(groupId: string): ConsumerGroup | undefined {
    return this.#consumers.getCommitted(groupId)
  }

  streams(groupId: string): StreamsGroup | undefined {
    return this.#streams.get(groupId)
  }

  committedStreams(groupId: string): StreamsGroup | undefined {
    return this.#streams.getCommitted(groupId)
  }

  /** Adds a classic group, and starts the sessions of its members. */
  addClassic(group: ClassicGroup): void {
    this.#live.set(group.groupId, group)
    for (const member of group.members.values()) prolongSession(this.env, group, member)
  }

  /** Returns the ids of all groups, of any type. Some of them may have been deleted. */
  groupIds(): Iterable<string> {
    return new Set([
      ...this.#live.keys(),
      ...this.#consumers.keys(),
      ...this.shares.keys(),
      ...this.#streams.keys(),
      ...this.offsets.groupIds(),
    ])
  }

  /** Yields the committed groups with their ids. */
  *committedGroups(): Iterable<readonly [string, Group]> {
    for (const groupId of this.groupIds()) {
      const group = this.committedGroup(groupId)
      if (group) yield [groupId, group]
    }
  }

  #hasOnlyOffsets(groupId: string): boolean {
    return (
      !this.#consumers.has(groupId) &&
      !this.shares.has(groupId) &&
      !this.#streams.has(groupId) &&
      this.offsets.hasAny(groupId)
    )
  }

  #replayGroup({ groupId, value }: GroupMetadataRecord): void {
    if (value !== null) {
      this.#stored.set(groupId, value)
      // Releases that did not serve consumer groups replaced them without deleting their regular expressions.
      this.#consumers.delete(groupId)
      return
    }
    this.#stored.delete(groupId)
    const group = this.#live.get(groupId)
    // Only a group that becomes a consumer group has members now.
    if (group) this.#fail(group, ErrorCode.REBALANCE_IN_PROGRESS)
  }

  #replayConsumer(record: ConsumerRecord): void {
    const { groupId, part, value } = record
    if (value !== null && !this.#consumers.has(groupId)) {
      this.#consumers.set(groupId, new ConsumerGroup(groupId, this.#timeline, this.env.topics))
    }
    if (part === 'group' && value === null) this.#consumers.delete(groupId)
    else this.#consumers.get(groupId)?.replay(record)
  }

  #replayStreams(record: StreamsRecord): void {
    const { groupId, part, value } = record
    if (value !== null && !this.#streams.has(groupId))
      this.#streams.set(groupId, new StreamsGroup(groupId, this.#timeline))
    if (part === 'group' && value === null) this.#streams.delete(groupId)
    else this.#streams.get(groupId)?.replay(record)
  }

  #restore(groupId: string, value: StoredGroup): void {
    const group = groupFromStored(groupId, value)
    this.addClassic(group)
    const maxSize = this.env.config['group.max.size']
    if (group.members.size > maxSize) prepareRebalance(this.env, group, `the group has more than ${maxSize} members`)
  }

  /** Removes a group and fails its parked requests. */
  #fail(group: ClassicGroup, code: ErrorCode): void {
    for (const member of group.members.values()) {
      group.answerJoin(member, joinFailed(member.memberId, code))
      group.answerSync(member, syncFailed(code))
    }
    this.#live.delete(group.groupId)
    group.transitionTo('Dead', this.env.nowMs())
    this.env.timers.cancel(joinTimer(group))
    this.env.timers.cancel(syncTimer(group))
    for (const memberId of [...group.members.keys(), ...group.pendingJoin]) {
      this.env.timers.cancel(sessionTimer(group, memberId))
    }
  }

  #scheduleExpiry(): void {
    this.env.timers.schedule('expiry', this.env.config['offsets.retention.check.interval.ms'], () => {
      this.#scheduleExpiry()
      this.offsets.prune()
      const records = expireOffsets(this, this.env.nowMs())
      return records.length === 0 ? NOTHING : { records, response: undefined, isDivisible: true }
    })
  }
}
