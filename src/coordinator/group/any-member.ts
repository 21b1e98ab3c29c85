import type { TopicPartitions } from '../../../protocol/journal.ts'
import { metadataOf } from './classic/member.ts'
import { afterRemoval, forget } from './classic/rebalance.ts'
import { decodeAssignment, decodeSubscription } from './consumer/embedded-protocol.ts'
import * as consumers from './consumer/sessions.ts'
import type { Decision } from './environment.ts'
import type { GroupShard } from './group-shard.ts'
import { EPOCH, type GroupTypes, type MemberOf } from './modern/group-types.ts'
import type { ModernGroup } from './modern/modern-group.ts'
import type { OwnedPartitions, Partitions } from './modern/partitions.ts'
import { removeShareMember } from './share/change.ts'
import * as streams from './streams/sessions.ts'

/** A member of a group of any type, or a member id that a classic group has handed out. */
export interface AnyMember {
  /** Null for a dynamic member. */
  readonly instanceId: string | null
  /** Whether a rebalance needs a request of this member before it can end. */
  readonly isAwaited: boolean
  /** Undefined until the client has joined with its member id. */
  readonly sessionTimeoutMs: number | undefined
  readonly clientId: string
  /** Returns the assigned partitions that exist. */
  partitions(): TopicPartitions[]
  /** Returns the names of its topics. Undefined if a pattern, a topology or another protocol decides. */
  subscription(): readonly string[] | undefined
  readonly groupSize: number
  remove(reason: string): Decision
  /** Frees the instance id, as a static member does when it closes. Undefined if a successor can take the id anyway. */
  readonly release?: (() => Decision) | undefined
}

export function anyMember(shard: GroupShard, groupId: string, memberId: string): AnyMember | undefined {
  return (
    classicMember(shard, groupId, memberId) ??
    consumerMember(shard, groupId, memberId) ??
    streamsMember(shard, groupId, memberId) ??
    shareMember(shard, groupId, memberId)
  )
}

function existing({ env }: GroupShard, topic: string | undefined, indexes: Iterable<number>): TopicPartitions[] {
  const count = topic === undefined ? 0 : env.topics.partitionCountOf(topic)
  const partitions = [...new Set(indexes)].filter((index) => index >= 0 && index < count)
  return partitions.length > 0 ? [{ topic: topic!, partitions }] : []
}

const named = (shard: GroupShard, assigned: Partitions | OwnedPartitions): TopicPartitions[] =>
  [...assigned].flatMap(([topicId, indexes]) =>
    existing(
      shard,
      shard.env.topics.topicNameOf(topicId),
      indexes instanceof Map ? indexes.keys() : (indexes as number[]),
    ),
  )

function classicMember(shard: GroupShard, groupId: string, memberId: string): AnyMember | undefined {
  const group = shard.classic(groupId)
  const member = group?.members.get(memberId)
  if (!group || !(member || group.pendingJoin.has(memberId))) return undefined
  return {
    instanceId: member?.groupInstanceId ?? null,
    isAwaited: group.state === 'PreparingRebalance' || group.pendingSync.has(memberId),
    sessionTimeoutMs: member?.sessionTimeoutMs,
    clientId: member?.clientId ?? '',
    partitions: () =>
      ((member && decodeAssignment(member.assignment))?.assignedPartitions ?? []).flatMap(({ topic, partitions }) =>
        existing(shard, topic, partitions),
      ),
    subscription: () =>
      member && group.protocolType === 'consumer'
        ? decodeSubscription(metadataOf(member, group.protocolName))?.topics
        : undefined,
    groupSize: group.members.size,
    remove(reason) {
      forget(shard.env, group, memberId)
      return afterRemoval(shard.env, group, reason)
    },
  }
}

/** A member reaches the group's epoch when it has given up the partitions that others are to get. */
const isBehind = <T extends GroupTypes>(group: ModernGroup<T>, member: MemberOf<T>): boolean =>
  member.current.epoch !== EPOCH.STATIC_LEAVE && member.current.epoch < group.header.get().epoch

const holdsInstanceId = ({
  metadata,
  current,
}: {
  metadata: { instanceId: string | null }
  current: { epoch: number }
}): boolean => metadata.instanceId !== null && current.epoch !== EPOCH.STATIC_LEAVE

function consumerMember(shard: GroupShard, groupId: string, memberId: string): AnyMember | undefined {
  const group = shard.consumer(groupId)
  const member = group?.members.get(memberId)
  if (!group || !member) return undefined
  return {
    instanceId: member.metadata.instanceId,
    isAwaited: isBehind(group, member),
    sessionTimeoutMs: consumers.sessionTimeoutOf(shard, groupId, member),
    clientId: member.metadata.clientId,
    partitions: () => named(shard, member.current.assigned),
    subscription: () => (member.metadata.topicRegex === '' ? member.metadata.topicNames : undefined),
    groupSize: group.members.size,
    remove: (reason) => consumers.removeMembers(shard, group, [member], reason),
    release:
      holdsInstanceId(member) && !member.metadata.classic
        ? () => consumers.releaseInstanceId(shard, group, member)
        : undefined,
  }
}

function streamsMember(shard: GroupShard, groupId: string, memberId: string): AnyMember | undefined {
  const group = shard.streams(groupId)
  const member = group?.members.get(memberId)
  if (!group || !member) return undefined
  return {
    instanceId: member.metadata.instanceId,
    isAwaited: isBehind(group, member),
    sessionTimeoutMs: shard.env.setting(groupId, 'streams.session.timeout.ms'),
    clientId: member.metadata.clientId,
    partitions: () =>
      [...(group.topology?.readers ?? [])].flatMap(([topic, subtopologyId]) =>
        existing(shard, topic, member.current.assigned.activeTasks.get(subtopologyId)?.keys() ?? []),
      ),
    subscription: () => undefined,
    groupSize: group.members.size,
    remove: (reason) => streams.removeMember(shard, group, member, reason),
    release: holdsInstanceId(member) ? () => streams.releaseInstanceId(shard, group, member) : undefined,
  }
}

function shareMember(shard: GroupShard, groupId: string, memberId: string): AnyMember | undefined {
  const group = shard.share(groupId)
  const member = group?.members.get(memberId)
  if (!group || !member) return undefined
  return {
    instanceId: null,
    isAwaited: isBehind(group, member),
    sessionTimeoutMs: shard.env.setting(groupId, 'share.session.timeout.ms'),
    clientId: member.metadata.clientId,
    partitions: () => named(shard, member.current.assigned),
    subscription: () => member.metadata.subscribedTopicNames,
    groupSize: group.members.size,
    remove: (reason) => removeShareMember(shard, group, member, reason),
  }
}
