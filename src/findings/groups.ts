import { API_KEY } from '../../protocol/api/index.ts'
import { type Client, type Connection, check } from '../client/client.ts'
import { type CommittedOffset, offsetsOfGroups } from '../client/group-info.ts'
import { assignedTo, partitionsOf, subscriptionOf } from '../client/group-members.ts'
import { inParts } from '../client/in-parts.ts'

interface Member {
  readonly clientId: string
  /** Empty while a classic group rebalances. */
  readonly topics: readonly string[]
  readonly partitions: readonly { readonly topic: string; readonly partition: number }[]
}

export interface Group {
  readonly groupId: string
  readonly isStable: boolean
  /** Whether the members get partitions one by one. Kafka Streams assigns tasks, and a share group shares partitions. */
  readonly isPlain: boolean
  /** Empty for groups other than consumer groups and share groups. */
  readonly members: readonly Member[]
}

export const topicsOf = ({ members }: Group): Set<string> => new Set(members.flatMap(({ topics }) => topics))

/** Returns all groups that a broker coordinates. */
export async function groupsOf(client: Client, coordinator: Connection): Promise<Group[]> {
  const { errorCode, groups } = await coordinator.send(API_KEY.LIST_GROUPS, {})
  check(errorCode, 'Groups')
  const active = groups.filter(
    ({ protocolType, groupState }) => ['consumer', 'share'].includes(protocolType) && groupState !== 'Empty',
  )
  const idsOf = (...types: string[]) =>
    active.filter(({ groupType }) => types.includes(groupType.toLowerCase())).map(({ groupId }) => groupId)
  const described: Group[] = []
  for await (const ids of inParts(client, idsOf('classic', '')))
    described.push(...(await classicGroups(coordinator, ids)))
  for await (const ids of inParts(client, idsOf('consumer')))
    described.push(...(await consumerGroups(coordinator, ids)))
  for await (const ids of inParts(client, idsOf('share'))) described.push(...(await shareGroups(coordinator, ids)))
  const byId = new Map(described.map((group) => [group.groupId, group]))
  return groups.map(({ groupId }) => byId.get(groupId) ?? { groupId, isStable: false, isPlain: false, members: [] })
}

async function classicGroups(coordinator: Connection, groups: readonly string[]): Promise<Group[]> {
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
  const request = { groupIds, includeAuthorizedOperations: false }
  const { groups } = await coordinator.send(API_KEY.CONSUMER_GROUP_DESCRIBE, request)
  return groups.map(({ groupId, groupState, members }) => ({
    groupId,
    isStable: groupState === 'Stable',
    isPlain: true,
    members: members.map(({ clientId, subscribedTopicNames, assignment }) => ({
      clientId,
      // The topics of a regular expression show only in the assignment.
      topics: [...subscribedTopicNames, ...assignment.topicPartitions.map(({ topicName }) => topicName)],
      partitions: assignedTo({ assignment }),
    })),
  }))
}

async function shareGroups(coordinator: Connection, groupIds: readonly string[]): Promise<Group[]> {
  const request = { groupIds, includeAuthorizedOperations: false }
  const { groups } = await coordinator.send(API_KEY.SHARE_GROUP_DESCRIBE, request)
  return groups.map(({ groupId, groupState, members }) => ({
    groupId,
    isStable: groupState === 'Stable',
    isPlain: false,
    members: members.map((member) => ({
      clientId: member.clientId,
      topics: member.subscribedTopicNames,
      partitions: assignedTo(member),
    })),
  }))
}

export type GroupOffset = CommittedOffset & { readonly groupId: string }

/** Returns the committed offsets of groups that one broker coordinates. */
export async function offsetsOf(
  client: Client,
  coordinator: Connection,
  groupIds: readonly string[],
): Promise<GroupOffset[]> {
  const found: GroupOffset[] = []
  for await (const ids of inParts(client, groupIds))
    for (const { groupId, offsets } of await offsetsOfGroups(coordinator, ids))
      for (const offset of offsets) found.push({ groupId, ...offset })
  return found
}
