import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { type Connection, check } from './client.ts'
import { assignedTo, partitionsOf } from './group-members.ts'
import { describeStreamsGroup } from './streams-group.ts'

/** OffsetFetch version for several groups that names topics. */
const OFFSET_FETCH_VERSION = 8

interface Member {
  readonly memberId: string
  readonly clientId: string
  readonly clientHost: string
  readonly partitions: readonly { topic: string; partition: number }[]
}

export interface GroupInfo {
  readonly state: string
  readonly members: readonly Member[]
  /** A share group has start offsets (see share-group.ts) in place of committed offsets. */
  readonly isShareGroup?: boolean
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
    for (const describe of [
      describer(API_KEY.CONSUMER_GROUP_DESCRIBE),
      describer(API_KEY.SHARE_GROUP_DESCRIBE),
      describeStreamsGroup,
    ]) {
      const group = await describe(coordinator, groupId)
      if (group) return group
    }
    return { state: 'Dead', members: [] }
  }
  check(errorCode, `Group ${groupId}`, errorMessage)
  return { state, members: members.map((member) => ({ ...member, partitions: partitionsOf(member) })) }
}

type DescribeKey = typeof API_KEY.CONSUMER_GROUP_DESCRIBE | typeof API_KEY.SHARE_GROUP_DESCRIBE

const describer = (key: DescribeKey) => (coordinator: Connection, groupId: string) =>
  describeWith(key, coordinator, groupId)

/** Describes a group of KIP-848 or a share group, which DescribeGroups does not know. */
async function describeWith(
  key: DescribeKey,
  coordinator: Connection,
  groupId: string,
): Promise<GroupInfo | undefined> {
  if (!coordinator.versions.has(key)) return undefined
  const request = { groupIds: [groupId], includeAuthorizedOperations: false }
  const { groups } = await coordinator.send(key, request)
  const { errorCode, errorMessage, groupState: state, members } = groups[0]!
  if (errorCode === ErrorCode.GROUP_ID_NOT_FOUND || errorCode === ErrorCode.UNSUPPORTED_VERSION) return undefined
  check(errorCode, `Group ${groupId}`, errorMessage)
  return {
    state,
    isShareGroup: key === API_KEY.SHARE_GROUP_DESCRIBE,
    members: members.map((member) => ({ ...member, partitions: assignedTo(member) })),
  }
}

/** Returns the committed offsets of groups that one broker coordinates, without the partitions that have none. */
export async function offsetsOfGroups(
  coordinator: Connection,
  groupIds: readonly string[],
): Promise<{ groupId: string; errorCode: number; offsets: CommittedOffset[] }[]> {
  const request = { groups: groupIds.map((groupId) => ({ groupId, topics: null })) }
  const { groups } = await coordinator.send(API_KEY.OFFSET_FETCH, request, { version: OFFSET_FETCH_VERSION })
  return groups.map(({ groupId, errorCode, topics }) => ({
    groupId,
    errorCode,
    offsets: topics.flatMap(({ name: topic, partitions }) =>
      partitions
        .filter(({ committedOffset }) => committedOffset >= 0)
        .map(({ partitionIndex: partition, committedOffset: offset }) => ({ topic, partition, offset })),
    ),
  }))
}

/** Like `offsetsOfGroups`, for one group. Throws ClientError. */
export async function committedOffsets(coordinator: Connection, groupId: string): Promise<CommittedOffset[]> {
  const [group] = await offsetsOfGroups(coordinator, [groupId])
  check(group?.errorCode ?? ErrorCode.NONE, `Group ${groupId}`)
  return group?.offsets ?? []
}
