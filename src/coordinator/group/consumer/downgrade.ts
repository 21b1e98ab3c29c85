import { ClassicGroup } from '../classic/group.ts'
import { type ClassicMember, metadataOf, NO_BYTES } from '../classic/member.ts'
import { prepareRebalance } from '../classic/rebalance.ts'
import { groupRecord } from '../classic/stored.ts'
import type { GroupEnvironment } from '../environment.ts'
import type { RebalanceReason } from '../group-event.ts'
import type { GroupShard } from '../group-shard.ts'
import { NO_PARTITIONS } from '../modern/partitions.ts'
import type { GroupChange } from './change.ts'
import { decodeAssignment, encodeAssignment } from './embedded-protocol.ts'
import type { Member } from './member.ts'
import { mayConvert } from './migration-policy.ts'

/**
 * Returns whether a consumer group should be downgraded to a classic group after a change of members. `remaining`
 * counts the members that stay. `classic` counts those among them that use the classic protocol.
 */
export const isDowngradeDue = (env: GroupEnvironment, remaining: number, classic: number): boolean =>
  remaining > 0 && classic === remaining && remaining <= env.config['group.max.size'] && mayConvert(env, 'downgrade')

/**
 * Replaces a consumer group by a classic group. Returns false, and changes nothing, if the classic group cannot be
 * stored: it needs one record for all its members.
 * @param members the members that stay in the group, all of which use the classic protocol
 * @param rebalanceReason why the classic group must rebalance, or undefined if the target assignment is up to date
 */
export function downgrade(
  shard: GroupShard,
  change: GroupChange,
  members: Iterable<Member>,
  rebalanceReason: RebalanceReason | undefined,
): boolean {
  const { env } = change
  const group = new ClassicGroup(change.group.groupId, env.nowMs())
  for (const member of members) group.add(toClassicMember(member), 'consumer')
  group.generationId = change.group.header.get().epoch
  group.protocolName = group.selectProtocol()
  group.restoreState('Stable', env.nowMs())
  group.refreshSubscriptions()
  for (const member of group.members.values()) {
    const target = change.targets.get(member.memberId) ?? NO_PARTITIONS
    member.assignment = encodeAssignment(env.topics, target, metadataOf(member, group.protocolName))
  }
  const records = [...change.tombstones(), groupRecord(group)]
  if (!shard.admits([...change.records, ...records])) return false
  for (const record of records) change.records.push(record)
  shard.addClassic(group)
  // It is safe to ignore the result of `prepareRebalance`. No record has to be written until the rebalance completes,
  // which cannot happen before the members have rejoined.
  if (rebalanceReason !== undefined) prepareRebalance(env, group, rebalanceReason)
  return true
}

/** Returns whether no member has been assigned some partition of the topics that the group subscribes to. */
export function hasUnownedPartition({ topics }: GroupEnvironment, group: ClassicGroup): boolean {
  const owned = new Map<string, number>()
  for (const { assignment } of group.members.values())
    for (const { topic, partitions } of decodeAssignment(assignment)?.assignedPartitions ?? [])
      owned.set(topic, (owned.get(topic) ?? 0) + partitions.length)
  return [...(group.subscriptions ?? [])].some((topic) => (owned.get(topic) ?? 0) < topics.partitionCountOf(topic))
}

function toClassicMember({ memberId, metadata }: Member): ClassicMember {
  const { instanceId: groupInstanceId, clientId, clientHost, rebalanceTimeoutMs, classic } = metadata
  const idle = { assignment: NO_BYTES, isNew: false, join: undefined, sync: undefined }
  return { memberId, groupInstanceId, clientId, clientHost, rebalanceTimeoutMs, ...classic!, ...idle }
}
