import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { type Connection, check } from '../client/client.ts'
import type { CommittedOffset } from '../client/group-info.ts'
import { partitionsOf, subscriptionOf } from '../client/group-members.ts'

/** OffsetFetch version for several groups that names topics. */
const OFFSET_FETCH_VERSION = 8

interface Member {
  readonly clientId: string
  /** Empty while a classic group rebalances. */
  readonly topics: readonly string[]
  readonly partitions: readonly { readonly topic: string; readonly partition: number }[]
}

export interface Group {
  readonly groupId: string
  readonly isStable: boolean
  /** Whether the members get partitions one by one. Kafka Streams assigns tasks, and has standbys. */
  readonly isPlain: boolean
  /** Empty for groups other than consumer groups. */
  readonly members: readonly Member[]
}

export const topicsOf = ({ members }: Group): Set<string> => new Set(members.flatMap(({ topics }) => topics))

/** Returns all groups that a broker coordinates, with three requests. */
export async function groupsOf(coordinator: Connection): Promise<Group[]> {
  const { errorCode, groups } = await coordinator.send(API_KEY.LIST_GROUPS, {})
  check(errorCode, 'Groups')
  const active = groups.filter(({ protocolType, groupState }) => protocolType === 'consumer' && groupState !== 'Empty')
  const idsOf = (...types: string[]) =>
    active.filter(({ groupType }) => types.includes(groupType.toLowerCase())).map(({ groupId }) => groupId)
  const described = [
    ...(await classicGroups(coordinator, idsOf('classic', ''))),
    ...(await consumerGroups(coordinator, idsOf('consumer'))),
  ]
  const byId = new Map(described.map((group) => [group.groupId, group]))
  return groups.map(({ groupId }) => byId.get(groupId) ?? { groupId, isStable: false, isPlain: false, members: [] })
}

async function classicGroups(coordinator: Connection, groups: readonly string[]): Promise<Group[]> {
  if (groups.length === 0) return []
  const response = await coordinator.send(API_KEY.DESCRIBE_GROUPS, { groups })
  return response.groups.map(({ groupId, groupState, protocolData, members }) => ({
    groupId,
    isStable: groupState === 'Stable',
    isPlain: protocolData !== 'stream',
    members: members.map((member) => ({
      clientId: member.clientId,
      topics: subscriptionOf(member.memberMetadata),
      partitions: partitionsOf(member),
    })),
  }))
}

async function consumerGroups(coordinator: Connection, groupIds: readonly string[]): Promise<Group[]> {
  if (groupIds.length === 0) return []
  const request = { groupIds, includeAuthorizedOperations: false }
  const { groups } = await coordinator.send(API_KEY.CONSUMER_GROUP_DESCRIBE, request)
  return groups.map(({ groupId, groupState, members }) => ({
    groupId,
    isStable: groupState === 'Stable',
    isPlain: true,
    members: members.map(({ clientId, subscribedTopicNames, assignment: { topicPartitions } }) => ({
      clientId,
      // The topics of a regular expression show only in the assignment.
      topics: [...subscribedTopicNames, ...topicPartitions.map(({ topicName }) => topicName)],
      partitions: topicPartitions.flatMap(({ topicName: topic, partitions }) =>
        partitions.map((partition) => ({ topic, partition })),
      ),
    })),
  }))
}

export type GroupOffset = CommittedOffset & { readonly groupId: string }

/** Returns the committed offsets of groups that one broker coordinates. */
export async function offsetsOf(coordinator: Connection, groupIds: readonly string[]): Promise<GroupOffset[]> {
  if (groupIds.length === 0) return []
  const request = { groups: groupIds.map((groupId) => ({ groupId, topics: null })) }
  const { groups } = await coordinator.send(API_KEY.OFFSET_FETCH, request, { version: OFFSET_FETCH_VERSION })
  return groups.flatMap(({ groupId, topics }) =>
    topics.flatMap(({ name: topic, partitions }) =>
      partitions
        .filter(({ errorCode, committedOffset }) => errorCode === ErrorCode.NONE && committedOffset >= 0)
        .map(({ partitionIndex: partition, committedOffset: offset }) => ({ groupId, topic, partition, offset })),
    ),
  )
}
