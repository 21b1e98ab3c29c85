import { ErrorCode } from '../../../../protocol/errors.ts'
import { type Timeline, TimelineValue } from '../../runtime/timeline.ts'
import type { Group } from '../group.ts'
import type { GroupShard } from '../group-shard.ts'
import { commonTombstones, EPOCH, FIRST_EPOCHS, MEMBER_STATE } from '../modern/group-types.ts'
import { ModernGroup } from '../modern/modern-group.ts'
import { NO_PARTITIONS } from '../modern/partitions.ts'
import { TopicLists } from '../modern/topic-lists.ts'
import { renewShareSession } from './change.ts'
import { type ShareGroupRecord, type ShareMember, type SharePart, type ShareTypes, shareRecord } from './records.ts'
import { NO_STATE_PARTITIONS, type StatePartitions, statePartitionsOf } from './state-partitions.ts'

const NEW_MEMBER: Omit<ShareMember, 'memberId'> = {
  metadata: { rackId: null, clientId: '', clientHost: '', subscribedTopicNames: [] },
  current: { epoch: EPOCH.JOIN, previousEpoch: -1, state: MEMBER_STATE.STABLE, assigned: NO_PARTITIONS },
}

/**
 * A share group (KIP-932). Several members may read the same partition, so a member gets its target assignment at once,
 * without waiting for others to give up partitions. The partition leaders decide which member gets which record, and
 * the share coordinator stores the progress.
 */
export class ShareGroup extends ModernGroup<ShareTypes> implements Group {
  readonly type = 'share'
  readonly newMember = NEW_MEMBER
  readonly state: TimelineValue<StatePartitions>
  /**
   * Lets heartbeats skip the search for partitions to initialize or assign. When a search finds nothing, the revision
   * number of the topic metadata is saved here. Later heartbeats skip the search until the metadata or the group
   * changes. This field is kept only in memory.
   */
  settledAt: number | undefined
  readonly #timeline: Timeline
  #topicLists: TopicLists | undefined

  constructor(groupId: string, timeline: Timeline) {
    super(groupId, timeline, FIRST_EPOCHS)
    this.state = new TimelineValue(timeline, NO_STATE_PARTITIONS)
    this.#timeline = timeline
  }

  replay(record: ShareGroupRecord): void {
    this.#timeline.noteBefore(this, undefined, undefined)
    this.settledAt = undefined
    if (record.part === 'group') this.header.set({ ...this.header.get(), ...record.value })
    else if (record.part !== 'state') this.replayCommon(record)
    else this.state.set(record.value ? statePartitionsOf(record.value) : NO_STATE_PARTITIONS)
  }

  /** Drops cached data when uncommitted records of this group are rolled back. */
  restore(): void {
    this.#topicLists = undefined
    this.settledAt = undefined
  }

  /**
   * An index of the topics to which the members subscribe. It is built on first use, so that it need not be updated
   * while the group is being loaded.
   */
  get topicLists(): TopicLists {
    if (!this.#topicLists) {
      this.#topicLists = new TopicLists()
      for (const member of this.members.values()) this.memberReplayed(undefined, member)
    }
    return this.#topicLists
  }

  protected memberReplayed(old: ShareMember | undefined, member: ShareMember | undefined): void {
    if (member) this.#topicLists?.count(member.metadata.subscribedTopicNames, 1)
    if (old) this.#topicLists?.count(old.metadata.subscribedTopicNames, -1)
  }

  resume(shard: GroupShard): void {
    for (const member of this.members.values()) renewShareSession(shard, this.groupId, member)
  }

  staticMember(): undefined {
    return undefined
  }

  /**
   * Returns the group's protocol type and state for ListGroups. The state is Stable or Empty, the only two that clients
   * know for a share group. A join or leave affects the state only once its record is committed.
   */
  override listed() {
    const [member] = this.members.committedEntries()
    return { protocolType: this.type, groupState: member ? 'Stable' : 'Empty' }
  }

  /** Always false, because a share group never expires: only an admin client deletes it. */
  override get isUnused(): boolean {
    return false
  }

  /** Refuses every offset commit, because a share group has no committed offsets. */
  checkCommit(): ErrorCode {
    return ErrorCode.GROUP_ID_NOT_FOUND
  }

  override checkOffsetDelete(): ErrorCode {
    return ErrorCode.GROUP_ID_NOT_FOUND
  }

  isSubscribedTo(): boolean {
    return false
  }

  tombstones(): ShareGroupRecord[] {
    const parts: SharePart[] = [
      ...commonTombstones<ShareTypes>([...this.members.keys()]),
      { part: 'state', value: null },
      { part: 'group', value: null },
    ]
    return parts.map((part) => shareRecord(this.groupId, part))
  }
}
