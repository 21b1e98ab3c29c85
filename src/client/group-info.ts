import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { type Connection, check } from './client.ts'
import { partitionsOf } from './group-members.ts'
import { describeStreamsGroup } from './streams-group.ts'

interface Member {
  readonly memberId: string
  readonly clientId: string
  readonly clientHost: string
  readonly partitions: readonly { topic: string; partition: number }[]
}

export interface GroupInfo {
  readonly state: string
  readonly members: readonly Member[]
}

export interface CommittedOffset {
  readonly topic: string
  readonly partition: number
  readonly offset: number
}

/** Describes a group; one that does not exist is Dead and has no members. */
export async function describeGroup(coordinator: Connection, groupId: string): Promise<GroupInfo> {
  const { groups } = await coordinator.send(API_KEY.DESCRIBE_GROUPS, { groups: [groupId] })
  const { errorCode, errorMessage, groupState: state, members } = groups[0]!
  if (errorCode === ErrorCode.GROUP_ID_NOT_FOUND) {
    for (const describe of [describeConsumerGroup, describeStreamsGroup]) {
      const group = await describe(coordinator, groupId)
      if (group) return group
    }
    return { state: 'Dead', members: [] }
  }
  check(errorCode, `Group ${groupId}`, errorMessage)
  return { state, members: members.map((member) => ({ ...member, partitions: partitionsOf(member) })) }
}

/** Describes a group of KIP-848, which DescribeGroups does not know. */
async function describeConsumerGroup(coordinator: Connection, groupId: string): Promise<GroupInfo | undefined> {
  if (!coordinator.versions.has(API_KEY.CONSUMER_GROUP_DESCRIBE)) return undefined
  const request = { groupIds: [groupId], includeAuthorizedOperations: false }
  const { groups } = await coordinator.send(API_KEY.CONSUMER_GROUP_DESCRIBE, request)
  const { errorCode, errorMessage, groupState: state, members } = groups[0]!
  if (errorCode === ErrorCode.GROUP_ID_NOT_FOUND || errorCode === ErrorCode.UNSUPPORTED_VERSION) return undefined
  check(errorCode, `Group ${groupId}`, errorMessage)
  return {
    state,
    members: members.map((member) => ({
      ...member,
      partitions: member.assignment.topicPartitions.flatMap(({ topicName: topic, partitions }) =>
        partitions.map((partition) => ({ topic, partition })),
      ),
    })),
  }
}

/** Returns the committed offsets of a group, without the partitions that have none. */
export async function committedOffsets(coordinator: Connection, groupId: string): Promise<CommittedOffset[]> {
  const { groups } = await coordinator.send(
    API_KEY.OFFSET_FETCH,
    { groups: [{ groupId, topics: null }] },
    { version: 8 },
  )
  const [group] = groups
  check(group?.errorCode ?? ErrorCode.NONE, `Group ${groupId}`)
  return (group?.topics ?? []).flatMap(({ name: topic, partitions }) =>
    partitions
      .filter(({ committedOffset }) => committedOffset >= 0)
      .map(({ partitionIndex: partition, committedOffset: offset }) => ({ topic, partition, offset })),
  )
}
