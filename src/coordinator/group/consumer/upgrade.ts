import { ErrorCode } from '../../../../protocol/errors.ts'
import { Timeline } from '../../runtime/timeline.ts'
import type { ClassicGroup } from '../classic/group.ts'
import type { ClassicMember } from '../classic/member.ts'
import type { GroupEnvironment } from '../environment.ts'
import { existingTopics } from '../metadata-hash.ts'
import { MEMBER_STATE } from '../modern/group-types.ts'
import { fromList, NO_PARTITIONS, withEpoch, withoutEpochs } from '../modern/partitions.ts'
import { type Refusal, refusal } from '../modern/refusal.ts'
import { GroupChange } from './change.ts'
import { ConsumerGroup } from './consumer-group.ts'
import { byTopicId, decodeAssignment, decodeSubscription } from './embedded-protocol.ts'
import { type Member, NEW_MEMBER, sortedNames } from './member.ts'
import { mayConvert } from './migration-policy.ts'

/**
 * This file converts a classic group to a consumer group while the members keep their partitions. The generation of the
 * classic group becomes the group epoch of the consumer group.
 */

const MALFORMED = 'the embedded consumer protocol is malformed'
const CUSTOM_ASSIGNOR =
  'an unsupported custom assignor is in use. Please refer to the documentation or switch to a default assignor ' +
  'before re-attempting the upgrade'

/**
 * Returns an empty placeholder for a consumer group that does not exist yet. An operation uses the placeholder to
 * compute the records that it must write. The real group is created when those records are replayed.
 */
export const unstoredGroup = (env: GroupEnvironment, groupId: string): ConsumerGroup =>
  new ConsumerGroup(groupId, new Timeline(), env.topics)

/**
 * Converts a classic group to a consumer group with the same members. Returns a GroupChange with the records to write;
 * the caller can add more records. Returns a refusal if the group cannot be converted.
 */
export function upgrade(env: GroupEnvironment, classic: ClassicGroup): GroupChange | Refusal {
  const { groupId, generationId } = classic
  const members = convertMembers(env, classic)
  if (typeof members === 'string') {
    const message = `Cannot upgrade classic group ${groupId} to consumer group because ${members}.`
    return refusal(ErrorCode.GROUP_ID_NOT_FOUND, message)
  }
  const group = unstoredGroup(env, groupId)
  const creation = new GroupChange(env, group, classic.tombstones())
  for (const { memberId, metadata } of members) creation.setMetadata(memberId, metadata)
  creation.setEpoch(generationId)
  for (const { memberId, current } of members) creation.setTarget(memberId, withoutEpochs(current.assigned))
  creation.endAssignment(0)
  for (const { memberId, current } of members) creation.setCurrent(memberId, current)
  for (const record of creation.records) if (record.type === 'consumer') group.replay(record)
  return new GroupChange(env, group, creation.records)
}

/**
 * Starts a rebalance of a group that was just converted, unless its classic assignment was final and complete. A static
 * member that restarts with the same subscription starts none by itself.
 */
export function rebalanceIfUnsettled(change: GroupChange, classic: ClassicGroup): void {
  if (change.needsAssignment || (classic.state === 'Stable' && ownsAllPartitions(change))) return
  change.rebalance('the assignment of the classic group was not final')
}

function ownsAllPartitions({ env: { topics }, group: { index } }: GroupChange): boolean {
  return [...existingTopics(topics, index.topicLists.all())].every((name) => {
    const topicId = topics.topicIdOf(name)!
    for (let partition = topics.partitionCountOf(name) - 1; partition >= 0; partition--) {
      if (!index.isOwned(topicId, partition)) return false
    }
    return true
  })
}

/**
 * Converts the members of a classic group to members of a consumer group. If the group cannot be converted, returns a
 * string that explains why.
 */
function convertMembers(env: GroupEnvironment, classic: ClassicGroup): Member[] | string {
  if (!mayConvert(env, 'upgrade')) return 'online upgrade is disabled'
  if (!classic.usesConsumerProtocol) return 'the group does not use the consumer embedded protocol'
  if (classic.members.size > env.config['group.consumer.max.size']) {
    return 'the group size exceeds the consumer group maximum size'
  }
  const members: Member[] = []
  const owned = new Set<string>()
  for (const classicMember of classic.members.values()) {
    const member = convertMember(env, classic, classicMember)
    if (typeof member === 'string') return member
    for (const [topicId, partitions] of member.current.assigned) {
      const expected = owned.size + partitions.size
      for (const partition of partitions.keys()) owned.add(`${topicId}:${partition}`)
      // In a consumer group, each partition has one owner. A classic group that has assigned a partition to several
      // members therefore cannot be converted.
      if (owned.size < expected) return CUSTOM_ASSIGNOR
    }
    members.push(member)
  }
  return members
}

function convertMember({ topics }: GroupEnvironment, group: ClassicGroup, member: ClassicMember): Member | string {
  const { memberId, clientId, clientHost, rebalanceTimeoutMs, sessionTimeoutMs, protocols } = member
  // A member that has not completed its first rebalance may not support the group's protocol. In that case, use the
  // first protocol that the member lists.
  const protocol = protocols.find(({ name }) => name === group.protocolName) ?? protocols[0]
  const subscription = protocol && decodeSubscription(protocol.metadata)
  const assignment =
    member.assignment.length === 0 ? { assignedPartitions: [], userData: null } : decodeAssignment(member.assignment)
  if (!subscription || !assignment) return MALFORMED
  if (assignment.userData?.length) return CUSTOM_ASSIGNOR
  const epoch = group.generationId
  const assigned = withEpoch(fromList(byTopicId(topics, assignment.assignedPartitions)), epoch)
  return {
    memberId,
    metadata: {
      ...NEW_MEMBER.metadata,
      instanceId: member.groupInstanceId,
      rackId: subscription.rackId || null,
      clientId,
      clientHost,
      topicNames: sortedNames(subscription.topics),
      rebalanceTimeoutMs,
      classic: { sessionTimeoutMs, protocols },
    },
    current: { epoch, previousEpoch: epoch, state: MEMBER_STATE.STABLE, assigned, revoking: NO_PARTITIONS },
  }
}
