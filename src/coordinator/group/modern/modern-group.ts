import { ErrorCode } from '../../../../protocol/errors.ts'
import { type Timeline, TimelineMap, TimelineValue } from '../../runtime/timeline.ts'
import type { GroupType } from '../group.ts'
import type { GroupShard } from '../group-shard.ts'
import type { CommittedOffset } from '../offsets/committed-offset.ts'
import { type CommonPart, type GroupTypes, isReconciled, type MemberOf } from './group-types.ts'

/**
 * The base class of consumer, share and streams groups, like ModernGroup in Apache Kafka. For each group epoch, the
 * coordinator computes a target assignment. Each member converges on its target through heartbeats, so the group never
 * stops as a whole to rebalance.
 */
export abstract class ModernGroup<T extends GroupTypes> {
  abstract readonly type: Exclude<GroupType, 'classic'>
  /** The state of a new member, before any record about it has been written to `__consumer_offsets`. */
  abstract readonly newMember: Omit<MemberOf<T>, 'memberId'>
  readonly groupId: string
  readonly header: TimelineValue<T['header']>
  readonly members: TimelineMap<string, MemberOf<T>>
  /** The target assignment of each member, by member id. */
  readonly targets: TimelineMap<string, T['target']>

  constructor(groupId: string, timeline: Timeline, header: T['header']) {
    this.groupId = groupId
    this.header = new TimelineValue(timeline, header)
    this.members = new TimelineMap(timeline)
    this.targets = new TimelineMap(timeline)
  }

  /** Returns the member with this instance id, if any. */
  abstract staticMember(instanceId: string | null): MemberOf<T> | undefined

  /**
   * Starts the members' timers after the group was loaded. Each session timeout starts afresh, so that the members have
   * time to find this coordinator.
   */
  abstract resume(shard: GroupShard): void

  /** Called when a record has added, changed or removed a member. */
  protected abstract memberReplayed(old: MemberOf<T> | undefined, member: MemberOf<T> | undefined): void

  protected replayCommon(record: CommonPart<T>): void {
    switch (record.part) {
      case 'assignment':
        this.header.set({ ...this.header.get(), ...record.value })
        break
      case 'member target':
        put(this.targets, record.memberId, record.value)
        break
      case 'member':
        this.#update(record.memberId, record.value && { metadata: record.value })
        break
      case 'member assignment':
        if (record.value || this.members.has(record.memberId)) {
          this.#update(record.memberId, { current: record.value ?? this.newMember.current })
        }
    }
  }

  #update(memberId: string, part: Partial<MemberOf<T>> | null): void {
    const old = this.members.get(memberId)
    const member = part && { ...(old ?? this.newMember), ...part, memberId }
    put(this.members, memberId, member)
    this.memberReplayed(old, member ?? undefined)
  }

  /**
   * Returns the group's protocol type and state for ListGroups. Changes to the group that are still being replicated
   * are not shown.
   */
  listed(): { readonly protocolType: string; readonly groupState: string } {
    const { epoch, assignmentEpoch } = this.header.getCommitted()
    let groupState = 'Empty'
    for (const [, member] of this.members.committedEntries()) {
      groupState =
        epoch > assignmentEpoch ? 'Assigning' : isReconciled(member, assignmentEpoch) ? 'Stable' : 'Reconciling'
      if (groupState !== 'Stable') break
    }
    return { protocolType: this.type, groupState }
  }

  get isUnused(): boolean {
    return this.members.size === 0
  }

  checkOffsetDelete(): ErrorCode {
    return ErrorCode.NONE
  }

  checkDelete(): ErrorCode {
    return this.members.size === 0 ? ErrorCode.NONE : ErrorCode.NON_EMPTY_GROUP
  }

  expiryBase({ commitTimestamp }: CommittedOffset): number {
    return commitTimestamp
  }
}

/** Sets a key in the map, or deletes the key if the value is null. */
export function put<V extends NonNullable<unknown>>(map: TimelineMap<string, V>, key: string, value: V | null): void {
  if (value === null) map.delete(key)
  else map.set(key, value)
}
