import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import type { Int64 } from '../../protocol/records/integers.ts'
import { subscriptionOf } from '../client/group-members.ts'
import type { BrokerPart } from '../node/broker/broker-part.ts'
import { type ClusterView, expectNone } from './cluster-view.ts'
import type { GroupState } from './controls.ts'
import { removeShareMembers } from './share-groups.ts'

// The requests with which the controls read and delete groups. Only this file and share-groups.ts know the types
// of groups.

const RESET = 'the broker was reset'
/**
 * Errors of DeleteGroups in a reset. A group without offsets ends with its last member. A client that still runs may join
 * again before its group is deleted; that group loses its offsets with the topics.
 */
const HARMLESS: readonly number[] = [ErrorCode.GROUP_ID_NOT_FOUND, ErrorCode.NON_EMPTY_GROUP]

export interface DescribedGroup extends GroupState {
  /** The topics that the members subscribe to. */
  readonly topics: readonly string[]
}

/** Committed offsets of a group in one topic. */
export interface TopicOffsets {
  readonly topic: string
  readonly partitions: readonly {
    readonly partitionIndex: number
    readonly committedOffset: Int64
    readonly metadata: string | null
  }[]
}

/** Returns what the coordinator says about a group; undefined while the group has no coordinator. */
export async function findGroup(view: ClusterView, groupId: string): Promise<DescribedGroup | undefined> {
  const answers = await Promise.all(view.brokers.map((broker) => describeGroup(broker, groupId)))
  return answers.find((group) => group !== undefined)
}

async function describeGroup(broker: BrokerPart, groupId: string): Promise<DescribedGroup | undefined> {
  const consumers = broker.groups.consumers.describe(groupId)
  if (consumers.errorCode === ErrorCode.NONE) {
    const { groupState: state, members } = consumers
    const topics = members.flatMap(({ subscribedTopicNames, targetAssignment }) => [
      ...subscribedTopicNames,
      ...targetAssignment.topicPartitions.map(({ topicName }) => topicName),
    ])
    return described(groupId, state, members, topics)
  }
  const shares = broker.groups.shares.describe(groupId)
  if (shares.errorCode === ErrorCode.NONE) {
    const { groupState: state, members } = shares
    const topics = members.flatMap(({ subscribedTopicNames }) => subscribedTopicNames)
    return described(groupId, state, members, topics)
  }
  const streams = broker.groups.streams.describe(groupId)
  if (streams.errorCode === ErrorCode.NONE) {
    const { groupState: state, members, topology } = streams
    const topics = (topology?.subtopologies ?? []).flatMap(({ sourceTopics, repartitionSourceTopics }) => [
      ...sourceTopics,
      ...repartitionSourceTopics.map(({ name }) => name),
    ])
    return described(groupId, state, members, topics)
  }
  const request = { groups: [groupId], includeAuthorizedOperations: false }
  const { errorCode, groupState, members } = (await broker.call(API_KEY.DESCRIBE_GROUPS, request)).groups[0]!
  if (errorCode !== ErrorCode.NONE && errorCode !== ErrorCode.GROUP_ID_NOT_FOUND) return undefined
  return described(
    groupId,
    groupState,
    members,
    members.flatMap(({ memberMetadata }) => subscriptionOf(memberMetadata)),
  )
}

function described(groupId: string, state: string, members: GroupState['members'], topics: string[]): DescribedGroup {
  return { groupId, state, members: members.map(({ memberId, clientId }) => ({ memberId, clientId })), topics }
}

/** Returns the ids of the groups that a broker coordinates. */
export async function groupIdsOf(broker: BrokerPart): Promise<string[]> {
  const { groups } = await broker.call(API_KEY.LIST_GROUPS, { statesFilter: [], typesFilter: [] })
  return groups.map(({ groupId }) => groupId)
}

/** Returns the committed offsets of a group in the existing topics. */
export async function committedOffsets(view: ClusterView, groupId: string): Promise<TopicOffsets[]> {
  const request = { groups: [{ groupId, memberId: null, memberEpoch: -1, topics: null }], requireStable: false }
  const responses = await Promise.all(view.brokers.map((broker) => broker.call(API_KEY.OFFSET_FETCH, request)))
  const group = responses.flatMap(({ groups }) => groups).find(({ errorCode }) => errorCode === ErrorCode.NONE)
  return (group?.topics ?? []).flatMap(({ topicId, partitions }) => {
    const topic = view.image.topics.byId.get(topicId)?.name
    return topic === undefined ? [] : [{ topic, partitions }]
  })
}

/** Deletes the groups that a broker coordinates. */
export async function deleteGroups(broker: BrokerPart): Promise<void> {
  const groupsNames = await groupIdsOf(broker)
  if (groupsNames.length === 0) return
  await Promise.all(groupsNames.map((groupId) => removeMembers(broker, groupId)))
  const { results } = await broker.call(API_KEY.DELETE_GROUPS, { groupsNames })
  for (const { groupId, errorCode } of results) {
    if (!HARMLESS.includes(errorCode)) expectNone(errorCode, `group ${groupId} could not be deleted`)
  }
}

async function removeMembers(broker: BrokerPart, groupId: string): Promise<void> {
  const { members = [] } = (await describeGroup(broker, groupId)) ?? {}
  if (members.length === 0) return
  // LeaveGroup does not apply to streams groups and share groups.
  if ((await broker.groups.streams.removeAll(groupId, RESET)) || (await removeShareMembers(broker, groupId))) return
  const leaving = members.map(({ memberId }) => ({ memberId, groupInstanceId: null, reason: RESET }))
  await broker.call(API_KEY.LEAVE_GROUP, { groupId, members: leaving })
}
