import { ErrorCode } from '../../../protocol/errors.ts'
import type { Spender } from '../../base/budgets/spenders.ts'
import type { Holdings } from '../runtime/large-holders.ts'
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
import { hasUnownedPartition } from './consumer/downgrade.ts'
import type { ConsumerRecord } from './consumer/records.ts'
import { type GroupEnvironment, NOTHING } from './environment.ts'
import type { Group } from './group.ts'
import { BytesByGroup } from './memory/bytes-by-group.ts'
import { Meter } from './memory/meter.ts'
import { StoredBytes } from './memory/stored-bytes.ts'
import { OffsetStore } from './offsets/offset-store.ts'
import { expireOffsets } from './offsets/removal.ts'
import type { GroupMetadataRecord, GroupRecord, StoredGroup } from './records.ts'
import type { ShareGroupRecord } from './share/records.ts'
import { ShareGroup } from './share/share-group.ts'
import { simpleGroup } from './simple-group.ts'
import type { StreamsRecord } from './streams/records.ts'
import { StreamsGroup } from './streams/streams-group.ts'

type AnyModernGroup = ConsumerGroup | ShareGroup | StreamsGroup
type ModernRecord = ConsumerRecord | ShareGroupRecord | StreamsRecord

const ofType = <Type extends AnyModernGroup['type']>(type: Type, group: AnyModernGroup | undefined) =>
  group?.type === type ? (group as Extract<AnyModernGroup, { type: Type }>) : undefined

/**
 * The groups and committed offsets of one partition of `__consumer_offsets`, built by replaying the partition's
 * records. A group id has one type at a time: classic, consumer, share or streams. A classic group also has state that
 * is not stored in records: a ClassicGroup object tracks the group's connected members and waiting requests, even
 * before the group's first record is committed.
 */
export class GroupShard implements CoordinatorState<GroupRecord> {
  readonly env: GroupEnvironment
  readonly offsets: OffsetStore
  readonly #stored: TimelineMap<string, StoredGroup>
  readonly #live = new Map<string, ClassicGroup>()
  readonly #modern: TimelineMap<string, AnyModernGroup>
  /** The classic groups whose latest record has replaced a consumer group. It lacks the rebalance that may be due. */
  readonly #downgraded = new Set<string>()
  #lastRemoved: string | undefined
  readonly #timeline: Timeline
  readonly #fits: ShardContext<GroupRecord>['fits']
  readonly #bytes: BytesByGroup
  readonly #storedBytes: StoredBytes
  /** An estimate of the memory taken by classic groups' members and streams groups' task offsets. */
  readonly #liveBytes = new Meter()

  constructor({ timeline, timers, fits }: ShardContext<GroupRecord>, env: Omit<GroupEnvironment, 'timers'>) {
    this.env = { ...env, timers }
    this.#bytes = new BytesByGroup(timeline)
    this.offsets = new OffsetStore(timeline, this.#bytes)
    this.#stored = new TimelineMap(timeline)
    this.#modern = new TimelineMap(timeline)
    this.#timeline = timeline
    this.#fits = fits
    this.#storedBytes = new StoredBytes(timeline, this.#bytes)
  }

  /** The estimated memory, in bytes, used by the groups and offsets of this partition of `__consumer_offsets`. */
  get heldBytes(): number {
    return this.#bytes.total + this.offsets.pending.bytes + this.#liveBytes.bytes
  }

  readonly holdings: Holdings = (report) => {
    for (const [groupId, bytes] of this.#bytes.entries()) report(groupId, bytes)
    for (const { groupId, meter } of this.#live.values()) report(groupId, meter.bytes)
  }

  refusalOf(records: readonly GroupRecord[], isInTransaction: boolean, client?: Spender): ErrorCode {
    const offsets = records.filter((record) => record.type === 'offset')
    const others = records.filter((record) => record.type !== 'offset')
    const growth = this.offsets.growthOf(offsets, isInTransaction) + this.#storedBytes.growthOf(others)
    // Only deletions have records of several groups.
    const { groupId } = records[0]!
    const { budget } = this.env
    const isKnown = this.#stored.has(groupId) || this.#modern.has(groupId) || this.offsets.hasAny(groupId)
    if (isKnown ? budget.admits(groupId, growth, client) : budget.admitsNew(groupId, growth, client))
      return ErrorCode.NONE
    return others.length > 0 ? ErrorCode.GROUP_MAX_SIZE_REACHED : ErrorCode.INVALID_COMMIT_OFFSET_SIZE
  }

  /** Returns whether one write of the records would be accepted, for an operation that can do with less. */
  admits(records: readonly GroupRecord[]): boolean {
    return this.#fits(records) && this.refusalOf(records, false) === ErrorCode.NONE
  }

  replay(record: GroupRecord, origin: RecordOrigin): void {
    if (record.type !== 'offset') this.#storedBytes.replay(record)
    switch (record.type) {
      case 'offset':
        this.offsets.replay(record, origin)
        break
      case 'group':
        this.#replayGroup(record)
        break
      default:
        this.#replayModern(record)
    }
  }

  endTransaction(producer: TransactionalProducer, committed: boolean): void {
    this.offsets.endTransaction(producer, committed)
  }

  /**
   * Activates the groups once their partition of `__consumer_offsets` has been loaded. Each member then has one session
   * timeout in which to contact this coordinator.
   */
  loaded(): void {
    this.env.budget.loaded()
    for (const [groupId, value] of this.#stored.entries()) this.#restore(groupId, value)
    for (const group of this.#modern.values()) group.resume(this)
    this.#scheduleExpiry()
  }

  /**
   * Called after uncommitted records were reverted. Removes the classic groups that those records created, and restores
   * the classic groups that those records deleted.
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
    const group = this.#live.get(groupId) ?? this.#modern.get(groupId)
    return group ?? (this.offsets.hasAny(groupId) ? simpleGroup(groupId) : undefined)
  }

  /** Returns the committed state of the group with this id, ignoring records above the high watermark. */
  committedGroup(groupId: string): Group | undefined {
    const group = this.committedClassic(groupId) ?? this.#modern.getCommitted(groupId)
    return group ?? (this.offsets.hasAnyCommitted(groupId) ? simpleGroup(groupId) : undefined)
  }

  /** Returns the classic group with this id, if any. */
  classic(groupId: string): ClassicGroup | undefined {
    return this.#live.get(groupId)
  }

  /**
   * Returns the classic group with this id if it exists according to the committed records. An uncommitted creation or
   * deletion is ignored.
   */
  committedClassic(groupId: string): ClassicGroup | undefined {
    const committed = this.#stored.getCommitted(groupId)
    if (committed) return this.#live.get(groupId) ?? groupFromStored(groupId, committed)
    return this.#stored.has(groupId) ? undefined : this.#live.get(groupId)
  }

  consumer(groupId: string): ConsumerGroup | undefined {
    return ofType('consumer', this.#modern.get(groupId))
  }

  committedConsumer(groupId: string): ConsumerGroup | undefined {
    return ofType('consumer', this.#modern.getCommitted(groupId))
  }

  streams(groupId: string): StreamsGroup | undefined {
    return ofType('streams', this.#modern.get(groupId))
  }

  committedStreams(groupId: string): StreamsGroup | undefined {
    return ofType('streams', this.#modern.getCommitted(groupId))
  }

  share(groupId: string): ShareGroup | undefined {
    return ofType('share', this.#modern.get(groupId))
  }

  committedShare(groupId: string): ShareGroup | undefined {
    return ofType('share', this.#modern.getCommitted(groupId))
  }

  /** Returns the share group with this id. If there is none, returns a new empty group without storing it. */
  shareOrNew(groupId: string): ShareGroup {
    return this.share(groupId) ?? new ShareGroup(groupId, this.#timeline)
  }

  shareGroups(): ShareGroup[] {
    return [...this.#modern.values()].filter((group) => group.type === 'share')
  }

  /** Adds a classic group, and starts the sessions of its members. */
  addClassic(group: ClassicGroup): void {
    this.#live.set(group.groupId, group)
    group.meter.attachTo(this.#liveBytes)
    for (const member of group.members.values()) prolongSession(this.env, group, member)
  }

  /**
   * Returns the ids of all groups, of any type. The result may include ids of deleted groups, so the caller must check
   * that each group exists.
   */
  groupIds(): Iterable<string> {
    return new Set([...this.#live.keys(), ...this.#modern.keys(), ...this.offsets.groupIds()])
  }

  /**
   * Yields the id and the committed state of each group. Changes that are still being replicated in
   * `__consumer_offsets` are not included.
   */
  *committedGroups(): Iterable<readonly [string, Group]> {
    for (const groupId of this.groupIds()) {
      const group = this.committedGroup(groupId)
      if (group) yield [groupId, group]
    }
  }

  #hasOnlyOffsets(groupId: string): boolean {
    return !this.#modern.has(groupId) && this.offsets.hasAny(groupId)
  }

  #replayGroup({ groupId, value }: GroupMetadataRecord): void {
    if (value !== null && groupId === this.#lastRemoved) this.#downgraded.add(groupId)
    else this.#downgraded.delete(groupId)
    this.#lastRemoved = undefined
    if (value !== null) {
      this.#stored.set(groupId, value)
      // The id now belongs to a classic group, so any consumer group with this id is a leftover. Older Kafka releases
      // delete a consumer group but leave its regex subscription records, and replaying those records brings the group
      // back.
      if (this.consumer(groupId)) this.#modern.delete(groupId)
      return
    }
    this.#stored.delete(groupId)
    const group = this.#live.get(groupId)
    // A tombstone removes the classic group. A group that still has members at this point is being converted to a
    // consumer group, so tell the members to rejoin.
    if (group) this.#fail(group, ErrorCode.REBALANCE_IN_PROGRESS)
  }

  /**
   * Replays a record of a consumer, share or streams group. Any record but a tombstone creates the group if necessary.
   * An id can name only one group, so a new share group, for example, replaces a consumer group with the same id.
   */
  #replayModern(record: ModernRecord): void {
    const { type, groupId, part, value } = record
    if (value !== null && this.#modern.get(groupId)?.type !== type) this.#modern.set(groupId, this.#newGroup(record))
    const group: { replay(record: ModernRecord): void } | undefined = ofType(type, this.#modern.get(groupId))
    if (group && part === 'group' && value === null) {
      this.#modern.delete(groupId)
      this.#lastRemoved = groupId
    } else group?.replay(record)
  }

  #newGroup({ type, groupId }: ModernRecord): AnyModernGroup {
    if (type === 'consumer') return new ConsumerGroup(groupId, this.#timeline, this.env.topics)
    return type === 'share'
      ? new ShareGroup(groupId, this.#timeline)
      : new StreamsGroup(groupId, this.#timeline, this.#liveBytes)
  }

  #restore(groupId: string, value: StoredGroup): void {
    const group = groupFromStored(groupId, value)
    this.addClassic(group)
    const maxSize = this.env.config['group.max.size']
    if (group.members.size > maxSize) prepareRebalance(this.env, group, `the group has more than ${maxSize} members`)
    else if (this.#downgraded.has(groupId) && hasUnownedPartition(this.env, group))
      prepareRebalance(this.env, group, 'the group is classic again')
  }

  /** Removes a classic group, and answers its waiting JoinGroup and SyncGroup requests with the error `code`. */
  #fail(group: ClassicGroup, code: ErrorCode): void {
    for (const member of group.members.values()) {
      group.answerJoin(member, joinFailed(member.memberId, code))
      group.answerSync(member, syncFailed(code))
    }
    this.#live.delete(group.groupId)
    group.meter.attachTo(undefined)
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
