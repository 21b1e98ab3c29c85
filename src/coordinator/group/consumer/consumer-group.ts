import { ErrorCode } from '../../../../protocol/errors.ts'
import { type Timeline, TimelineMap, TimelineValue } from '../../runtime/timeline.ts'
import { type Group, isAnonymous } from '../group.ts'
import { metadataHash } from '../metadata-hash.ts'
import type { CommitCommand, OffsetToCommit } from '../offsets/commit.ts'
import type { CommittedOffset } from '../offsets/committed-offset.ts'
import type { FetchCommand } from '../offsets/fetch.ts'
import type { TopicDirectory } from '../ports.ts'
import { isReconciled, type Member, NEW_MEMBER } from './member.ts'
import { MemberIndex } from './member-index.ts'
import type { Partitions } from './partitions.ts'
import {
  type ConsumerRecord,
  type GroupEpoch,
  groupTombstones,
  type ResolvedRegex,
  type TargetEpoch,
} from './records.ts'

/** The parts of a group that have one record each. */
export interface GroupHeader extends GroupEpoch, TargetEpoch {
  readonly hasPartitionsRecord: boolean
}

/** A group starts at epoch 1, because a member with epoch 0 is one that joins. */
const NEW_GROUP: GroupHeader = {
  epoch: 1,
  metadataHash: 0n,
  assignmentEpoch: 1,
  assignmentTimestamp: 0,
  hasPartitionsRecord: false,
}

/** The last search for topics that match the regular expressions of a group. */
interface RegexSearch {
  /** The counter of topic creations at its start. */
  readonly topicCreations: number
  readonly endedMs: number
  readonly tookMs: number
}

/**
 * A consumer group (KIP-848). The coordinator computes a target assignment for each group epoch, and each member moves
 * to its target in its own heartbeats, without a barrier for the whole group.
 *
 * Invariant: a partition is assigned to or being revoked by at most one member.
 */
export class ConsumerGroup implements Group {
  readonly type = 'consumer'
  readonly groupId: string
  readonly header: TimelineValue<GroupHeader>
  readonly members: TimelineMap<string, Member>
  /** By member id. */
  readonly targets: TimelineMap<string, Partitions>
  readonly regexes: TimelineMap<string, ResolvedRegex>
  /** Not in records. */
  lastSearch: RegexSearch | undefined
  readonly #timeline: Timeline
  readonly #topics: TopicDirectory
  #index: MemberIndex | undefined
  #hash: { readonly revision: number; readonly value: bigint } | undefined

  constructor(groupId: string, timeline: Timeline, topics: TopicDirectory) {
    this.groupId = groupId
    this.header = new TimelineValue(timeline, NEW_GROUP)
    this.members = new TimelineMap(timeline)
    this.targets = new TimelineMap(timeline)
    this.regexes = new TimelineMap(timeline)
    this.#timeline = timeline
    this.#topics = topics
  }

  /** Built at its first use, so that loading does not maintain it. */
  get index(): MemberIndex {
    this.#index ??= new MemberIndex(this.members.values())
    return this.#index
  }

  replay(record: ConsumerRecord): void {
    this.#timeline.noteBefore(this, undefined, undefined)
    switch (record.part) {
      case 'group':
      case 'assignment':
        this.header.set({ ...this.header.get(), ...record.value })
        break
      case 'partitions':
        this.header.set({ ...this.header.get(), hasPartitionsRecord: record.value !== null })
        break
      case 'regex':
        this.#hash = undefined
        put(this.regexes, record.regex, record.value)
        break
      case 'member target':
        put(this.targets, record.memberId, record.value)
        break
      case 'member':
        this.#hash = undefined
        this.#update(record.memberId, record.value && { metadata: record.value })
        break
      case 'member assignment':
        if (record.value || this.members.has(record.memberId)) {
          this.#update(record.memberId, { current: record.value ?? NEW_MEMBER.current })
        }
    }
  }

  /** Called by the timeline when records of this group are reverted. Drops what was derived from them. */
  restore(): void {
    this.#index = undefined
    this.#hash = undefined
    this.lastSearch = undefined
  }

  #update(memberId: string, part: Partial<Member> | null): void {
    const old = this.members.get(memberId)
    const member = part && { ...(old ?? NEW_MEMBER), ...part, memberId }
    put(this.members, memberId, member)
    if (this.members.size === 0) this.#index = undefined
    this.#index?.replace(old, member ?? undefined)
  }

  staticMember(instanceId: string | null): Member | undefined {
    const memberId = instanceId === null ? undefined : this.index.instances.get(instanceId)
    return memberId === undefined ? undefined : this.members.get(memberId)
  }

  /** Returns the hash of the subscribed topics as they are now. */
  currentHash(): bigint {
    const revision = this.#topics.revision()
    if (this.#hash?.revision !== revision) {
      const names = subscribedTopics(this.index.topicNames.keys(), this.regexes.values())
      this.#hash = { revision, value: metadataHash(this.#topics, names) }
    }
    return this.#hash.value
  }

  /** Returns the state as of the high watermark. */
  listed() {
    const { epoch, assignmentEpoch } = this.header.getCommitted()
    let groupState = 'Empty'
    for (const [, member] of this.members.committedEntries()) {
      groupState =
        epoch > assignmentEpoch ? 'Assigning' : isReconciled(member, assignmentEpoch) ? 'Stable' : 'Reconciling'
      if (groupState !== 'Stable') break
    }
    return { protocolType: 'consumer', groupState }
  }

  get isUnused(): boolean {
    return this.members.size === 0
  }

  /** A member with an outdated epoch may commit the partitions that it has owned since that epoch (KIP-1251). */
  checkCommit(command: CommitCommand): ErrorCode {
    const { generationId: epoch, producer, knowsMemberEpochs } = command
    if ((epoch < 0 && this.isUnused) || (producer && isAnonymous(command))) return ErrorCode.NONE
    const member = this.members.get(command.memberId)
    if (!member) return ErrorCode.UNKNOWN_MEMBER_ID
    const { current, metadata } = member
    if (!metadata.classic && !producer && !knowsMemberEpochs) return ErrorCode.UNSUPPORTED_VERSION
    if (epoch === current.epoch) return ErrorCode.NONE
    const isOwnedSince = ({ topicId, partition }: OffsetToCommit) => {
      const since = current.assigned.get(topicId)?.get(partition) ?? current.revoking.get(topicId)?.get(partition)
      return since !== undefined && since <= epoch
    }
    if (epoch < current.epoch && command.offsets.every(isOwnedSince)) return ErrorCode.NONE
    return metadata.classic || !knowsMemberEpochs ? ErrorCode.ILLEGAL_GENERATION : ErrorCode.STALE_MEMBER_EPOCH
  }

  checkFetch({ memberId, memberEpoch, requireStable }: FetchCommand): ErrorCode {
    if (memberId === null) return memberEpoch < 0 ? ErrorCode.NONE : ErrorCode.UNKNOWN_MEMBER_ID
    const member = requireStable ? this.members.get(memberId) : this.members.getCommitted(memberId)
    if (!member) return ErrorCode.UNKNOWN_MEMBER_ID
    if (memberEpoch === member.current.epoch) return ErrorCode.NONE
    return member.metadata.classic ? ErrorCode.ILLEGAL_GENERATION : ErrorCode.STALE_MEMBER_EPOCH
  }

  checkOffsetDelete(): ErrorCode {
    return ErrorCode.NONE
  }

  checkDelete(): ErrorCode {
    return this.isUnused ? ErrorCode.NONE : ErrorCode.NON_EMPTY_GROUP
  }

  isSubscribedTo(topic: string): boolean {
    if (this.isUnused) return false
    return this.index.topicNames.has(topic) || [...this.regexes.values()].some(({ topics }) => topics.has(topic))
  }

  expiryBase({ commitTimestamp }: CommittedOffset): number {
    return commitTimestamp
  }

  tombstones(): ConsumerRecord[] {
    return groupTombstones(this.groupId, [...this.members.keys()], this.regexes.keys())
  }
}

export function subscribedTopics(names: Iterable<string>, resolved: Iterable<ResolvedRegex>): Set<string> {
  const all = new Set(names)
  for (const { topics } of resolved) for (const name of topics) all.add(name)
  return all
}

function put<V extends NonNullable<unknown>>(map: TimelineMap<string, V>, key: string, value: V | null): void {
  if (value === null) map.delete(key)
  else map.set(key, value)
}
