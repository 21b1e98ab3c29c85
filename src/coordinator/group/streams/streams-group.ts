import type { ErrorCode } from '../../../../protocol/errors.ts'
import type { MemoryBudget } from '../../runtime/memory-budget.ts'
import { type Timeline, TimelineValue } from '../../runtime/timeline.ts'
import type { Group } from '../group.ts'
import type { GroupShard } from '../group-shard.ts'
import type { Meter } from '../memory/meter.ts'
import { commonTombstones, FIRST_EPOCHS } from '../modern/group-types.ts'
import { ModernGroup } from '../modern/modern-group.ts'
import { checkCommit, checkFetch } from '../modern/offset-checks.ts'
import type { CommitCommand, OffsetToCommit } from '../offsets/commit.ts'
import type { FetchCommand } from '../offsets/fetch.ts'
import { type Member, NEW_MEMBER, type StreamsTypes } from './member.ts'
import { type StreamsPart, type StreamsRecord, streamsRecord } from './records.ts'
import { awaitRevocation, renewSession } from './sessions.ts'
import { TaskIndex } from './task-index.ts'
import { bytesOfOffsets, NO_OFFSETS, type ReportedOffsets } from './task-offsets.ts'
import type { Topology } from './topology.ts'

const NEW_GROUP: StreamsTypes['header'] = {
  ...FIRST_EPOCHS,
  validatedTopologyEpoch: -1,
  lastAssignmentConfigs: [],
  storedDescriptionTopologyEpoch: -1,
  failedDescriptionTopologyEpoch: -1,
}

/**
 * A streams group (KIP-1071). Its members are the threads of a Kafka Streams application. Each member is assigned tasks
 * of the application's topology, as active, standby or warm-up tasks. A task is active on at most one member, and two
 * members in the same process never hold the same task. A member that is giving up a task still counts as holding it.
 */
export class StreamsGroup extends ModernGroup<StreamsTypes> implements Group {
  readonly type = 'streams'
  readonly newMember = NEW_MEMBER
  readonly #topology: TimelineValue<{ readonly value: Topology | null }>
  readonly #timeline: Timeline
  readonly #meter: Meter
  #index: TaskIndex | undefined

  // As in Apache Kafka, the next three fields are not stored. A new coordinator starts without them.

  /** The changelog offsets that each member has reported, by member id. */
  readonly #reportedOffsets = new Map<string, ReportedOffsets>()
  /**
   * A counter that is incremented whenever a member's interactive query endpoint changes, or the tasks that an endpoint
   * serves change.
   */
  endpointEpoch = 0
  /** The member that has asked all members to stop. */
  shutdownRequester: string | undefined

  /** Creates an empty group. `meter` counts the memory of the task offsets that its members report. */
  constructor(groupId: string, timeline: Timeline, meter: Meter) {
    super(groupId, timeline, NEW_GROUP)
    this.#topology = new TimelineValue(timeline, { value: null })
    this.#timeline = timeline
    this.#meter = meter
  }

  offsetsOf(memberId: string): ReportedOffsets {
    return this.#reportedOffsets.get(memberId) ?? NO_OFFSETS
  }

  /**
   * Stores the task offsets that a member reports, unless that would exceed the memory limit. It is safe to drop the
   * offsets, because the assignor also works without them.
   */
  reportOffsets(memberId: string, offsets: ReportedOffsets, budget: MemoryBudget): void {
    const growth = bytesOfOffsets(offsets) - bytesOfOffsets(this.offsetsOf(memberId))
    if (!budget.admits(this.groupId, growth)) return
    this.#reportedOffsets.set(memberId, offsets)
    this.#meter.add(growth)
  }

  get topology(): Topology | null {
    return this.#topology.get().value
  }

  get committedTopology(): Topology | null {
    return this.#topology.getCommitted().value
  }

  /**
   * An index that counts the owners of each task, and finds static members by instance id. It is built on first use, so
   * that it need not be updated while the group is being loaded.
   */
  get index(): TaskIndex {
    this.#index ??= new TaskIndex(this.members.values())
    return this.#index
  }

  replay(record: StreamsRecord): void {
    this.#timeline.noteBefore(this, undefined, undefined)
    if (record.part === 'group') this.header.set({ ...this.header.get(), ...record.value })
    else if (record.part === 'topology') this.#topology.set({ value: record.value })
    else this.replayCommon(record)
  }

  /** Drops cached data when uncommitted records of this group are rolled back. */
  restore(): void {
    this.#index = undefined
  }

  protected memberReplayed(old: Member | undefined, member: Member | undefined): void {
    this.#index?.replace(old, member)
    if (old && !member) this.forget(old.memberId)
  }

  /** Drops the in-memory data of a member that has left, or whose join could not be written to the log. */
  forget(memberId: string): void {
    this.#meter.add(-bytesOfOffsets(this.offsetsOf(memberId)))
    this.#reportedOffsets.delete(memberId)
    if (this.isUnused) this.shutdownRequester = undefined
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

  override listed() {
    const listed = super.listed()
    const isReady = this.committedTopology?.epoch === this.header.getCommitted().validatedTopologyEpoch
    return isReady || listed.groupState === 'Empty' ? listed : { ...listed, groupState: 'NotReady' }
  }

  ownedSince({ current }: Member, { topic, partition }: OffsetToCommit): number | undefined {
    const id = this.topology?.readers.get(topic)
    if (id === undefined) return undefined
    return current.assigned.activeTasks.get(id)?.get(partition) ?? current.revoking.activeTasks.get(id)?.get(partition)
  }

  checkCommit(command: CommitCommand): ErrorCode {
    return checkCommit<StreamsTypes>(this, command)
  }

  checkFetch(command: FetchCommand): ErrorCode {
    return checkFetch<StreamsTypes>(this, command)
  }

  isSubscribedTo(topic: string): boolean {
    return !this.isUnused && this.topology?.readers.has(topic) === true
  }

  tombstones(): StreamsRecord[] {
    const parts: StreamsPart[] = [
      ...commonTombstones<StreamsTypes>([...this.members.keys()]),
      { part: 'group', value: null },
      { part: 'topology', value: null },
    ]
    return parts.map((part) => streamsRecord(this.groupId, part))
  }
}
