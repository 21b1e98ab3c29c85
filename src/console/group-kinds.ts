// Each kind of group has its own requests. These ask for many groups at a time.
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { type Client, type Connection, check } from '../client/client.ts'
import { type CommittedOffset, offsetsOfGroups } from '../client/group-info.ts'
import { assignedTo, partitionsOf } from '../client/group-members.ts'
import { commitOffsets } from '../client/offset-reset.ts'
import { nestedInTopics, partitionText } from '../client/topic-partitions.ts'
import type { Group } from './answers.ts'

export interface Described extends Pick<Group, 'id' | 'state' | 'assignor' | 'members'> {
  readonly errorCode: number
}

/** A share group tells its lag itself, since its members acknowledge records out of order. */
export type Position = CommittedOffset & { readonly lag?: number }

interface GroupKind {
  readonly describeKey: number
  describe(coordinator: Connection, ids: string[]): Promise<Described[]>
  /** Returns the positions by group id. */
  positions(coordinator: Connection, ids: string[]): Promise<Map<string, Position[]>>
  commit(client: Client, id: string, offsets: readonly CommittedOffset[]): Promise<void>
}

interface Member {
  readonly memberId: string
  readonly clientId: string
  readonly clientHost: string
}

function described<M extends Member>(
  group: { errorCode: number; groupId: string; groupState: string; members: readonly M[] },
  assignor: string,
  partitions: (member: M) => Group['members'][number]['partitions'],
): Described {
  const { errorCode, groupId: id, groupState: state } = group
  const members = group.members.map((member) => {
    return { id: member.memberId, clientId: member.clientId, host: member.clientHost, partitions: partitions(member) }
  })
  return { errorCode, id, state, assignor, members }
}

const pairs = (topic: string, partitions: readonly number[]) => partitions.map((partition) => ({ topic, partition }))

const request = (groupIds: string[]) => ({ groupIds, includeAuthorizedOperations: false })

const WITH_OFFSETS: Pick<GroupKind, 'positions' | 'commit'> = {
  positions: async (coordinator, ids) =>
    new Map((await offsetsOfGroups(coordinator, ids)).map(({ groupId, offsets }) => [groupId, offsets])),
  commit: commitOffsets,
}

const classic: GroupKind = {
  ...WITH_OFFSETS,
  describeKey: API_KEY.DESCRIBE_GROUPS,
  describe: async (coordinator, groups) =>
    (await coordinator.send(API_KEY.DESCRIBE_GROUPS, { groups })).groups.map((group) =>
      described(group, group.protocolData, group.protocolType === 'consumer' ? partitionsOf : () => []),
    ),
}

const consumer: GroupKind = {
  ...WITH_OFFSETS,
  describeKey: API_KEY.CONSUMER_GROUP_DESCRIBE,
  describe: async (coordinator, ids) =>
    (await coordinator.send(API_KEY.CONSUMER_GROUP_DESCRIBE, request(ids))).groups.map((group) =>
      described(group, group.assignorName, assignedTo),
    ),
}

const streams: GroupKind = {
  ...WITH_OFFSETS,
  describeKey: API_KEY.STREAMS_GROUP_DESCRIBE,
  describe: async (coordinator, ids) =>
    (await coordinator.send(API_KEY.STREAMS_GROUP_DESCRIBE, request(ids))).groups.map((group) => {
      const topicsOf = (id: string) => {
        const found = group.topology?.subtopologies?.find(({ subtopologyId }) => subtopologyId === id)
        return found ? [...found.sourceTopics, ...found.repartitionSourceTopics.map(({ name }) => name)] : []
      }
      return described(group, '', ({ assignment }) =>
        assignment.activeTasks.flatMap(({ subtopologyId, partitions }) =>
          topicsOf(subtopologyId).flatMap((topic) => pairs(topic, partitions)),
        ),
      )
    }),
}

const share: GroupKind = {
  describeKey: API_KEY.SHARE_GROUP_DESCRIBE,
  describe: async (coordinator, ids) =>
    (await coordinator.send(API_KEY.SHARE_GROUP_DESCRIBE, request(ids))).groups.map((group) =>
      described(group, group.assignorName, assignedTo),
    ),
  positions: async (coordinator, ids) => {
    const wanted = { groups: ids.map((groupId) => ({ groupId, topics: null })) }
    const { groups } = await coordinator.send(API_KEY.DESCRIBE_SHARE_GROUP_OFFSETS, wanted)
    return new Map(
      groups.map(({ groupId, topics }) => [
        groupId,
        topics.flatMap(({ topicName: topic, partitions }) =>
          partitions
            .filter(({ errorCode }) => errorCode === ErrorCode.NONE)
            .map(({ partitionIndex: partition, startOffset: offset, lag }) => {
              return { topic, partition, offset, ...(lag >= 0 && { lag }) }
            }),
        ),
      ]),
    )
  },
  commit: async (client, groupId, offsets) => {
    const topics = nestedInTopics(offsets, ({ partition, offset }) => ({
      partitionIndex: partition,
      startOffset: offset,
    }))
    const change = { groupId, topics: topics.map(({ name: topicName, partitions }) => ({ topicName, partitions })) }
    const response = await (await client.coordinator(groupId)).send(API_KEY.ALTER_SHARE_GROUP_OFFSETS, change)
    check(response.errorCode, `Group ${groupId}`, response.errorMessage)
    for (const { topicName: topic, partitions } of response.responses)
      for (const { partitionIndex: partition, errorCode, errorMessage } of partitions)
        check(errorCode, partitionText({ topic, partition }), errorMessage)
  },
}

/** By the type that ListGroups tells, in lower case. */
export const GROUP_KINDS: ReadonlyMap<string, GroupKind> = new Map(
  Object.entries({ classic, consumer, share, streams }),
)
