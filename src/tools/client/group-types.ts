// Each type of group has its own describe API. This file converts the responses of those APIs to one common form.
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import type { Connection } from './client.ts'
import { partitionsOf, subscriptionOf } from './consumer-protocol.ts'
import type { Outcome } from './outcomes.ts'
import type { TopicPartition } from './topic-partitions.ts'
import { lookUpTopics } from './topics.ts'

export interface GroupMember {
  readonly memberId: string
  /** The member's group.instance.id, which only static members have (KIP-345). */
  readonly instanceId?: string
  readonly clientId: string
  readonly clientHost: string
  /**
   * The topics that the member subscribes to. While a classic group rebalances, the subscriptions are unknown, so this
   * list is empty.
   */
  readonly topics: readonly string[]
  /** The assigned partitions. For a member of a streams group, these are the partitions that its active tasks read. */
  readonly partitions: readonly TopicPartition[]
}

/** The description of a group of any type. If `errorCode` reports an error, the list of members is empty. */
export interface GroupInfo extends Outcome {
  readonly groupId: string
  /** The group type from ListGroups, in lower case: classic, consumer, share or streams. */
  readonly type: string
  readonly state: string
  /** The name of the group's assignor. It is empty for a streams group. */
  readonly assignor: string
  readonly members: readonly GroupMember[]
  /**
   * The topics that the group reads, which are all the topics that its members subscribe to. For a streams group, the
   * topics come from the topology instead.
   */
  readonly topics: readonly string[]
}

interface DescribedGroup<Member> {
  readonly groupId: string
  readonly errorCode: number
  readonly errorMessage: string | null
  readonly groupState: string
  readonly members: readonly Member[]
}

type DescribedMember = Pick<GroupMember, 'memberId' | 'clientId' | 'clientHost'> & {
  readonly instanceId?: string | null
  readonly groupInstanceId?: string | null
}

function groupInfo<Member extends DescribedMember>(
  group: DescribedGroup<Member>,
  { type, assignor }: Pick<GroupInfo, 'type' | 'assignor'>,
  readBy: (member: Member) => Pick<GroupMember, 'topics' | 'partitions'>,
): GroupInfo {
  const { groupId, errorCode, errorMessage, groupState: state } = group
  const members = group.members.map((member) => {
    const { memberId, clientId, clientHost } = member
    const instanceId = member.instanceId ?? member.groupInstanceId
    return { memberId, ...(instanceId ? { instanceId } : {}), clientId, clientHost, ...readBy(member) }
  })
  const topics = [...new Set(members.flatMap((member) => member.topics))]
  return { about: `Group ${groupId}`, errorCode, errorMessage, groupId, type, state, assignor, members, topics }
}

interface Assignment {
  readonly topicPartitions: readonly { readonly topicName: string; readonly partitions: readonly number[] }[]
}

const partitionsIn = ({ topicPartitions }: Assignment): TopicPartition[] =>
  topicPartitions.flatMap(({ topicName: topic, partitions }) => partitions.map((partition) => ({ topic, partition })))

const request = (groupIds: readonly string[]) => ({ groupIds, includeAuthorizedOperations: false })

async function classicGroups(coordinator: Connection, groupIds: readonly string[]): Promise<GroupInfo[]> {
  const { groups } = await coordinator.send(API_KEY.DESCRIBE_GROUPS, { groups: groupIds })
  return groups.map((group) => {
    // Before DescribeGroups v6, a broker reports a missing group with the state Dead and no error.
    const isMissing = group.errorCode === ErrorCode.NONE && group.groupState === 'Dead'
    const errorCode = isMissing ? ErrorCode.GROUP_ID_NOT_FOUND : group.errorCode
    return groupInfo({ ...group, errorCode }, { type: 'classic', assignor: group.protocolData }, (member) =>
      group.protocolType === 'consumer'
        ? { topics: subscriptionOf(member.memberMetadata), partitions: partitionsOf(member) }
        : { topics: [], partitions: [] },
    )
  })
}

async function consumerGroups(coordinator: Connection, groupIds: readonly string[]): Promise<GroupInfo[]> {
  const { groups } = await coordinator.send(API_KEY.CONSUMER_GROUP_DESCRIBE, request(groupIds))
  return groups.map((group) =>
    groupInfo(group, { type: 'consumer', assignor: group.assignorName }, (member) => {
      // Add the topics of the member's target assignment, because `subscribedTopicNames` omits topics that are
      // subscribed to by regular expression.
      const assigned = member.targetAssignment.topicPartitions.map(({ topicName }) => topicName)
      const topics = [...new Set([...member.subscribedTopicNames, ...assigned])]
      return { topics, partitions: partitionsIn(member.assignment) }
    }),
  )
}

async function shareGroups(coordinator: Connection, groupIds: readonly string[]): Promise<GroupInfo[]> {
  const { groups } = await coordinator.send(API_KEY.SHARE_GROUP_DESCRIBE, request(groupIds))
  return groups.map((group) =>
    groupInfo(group, { type: 'share', assignor: group.assignorName }, (member) => {
      return { topics: member.subscribedTopicNames, partitions: partitionsIn(member.assignment) }
    }),
  )
}

async function streamsGroups(coordinator: Connection, groupIds: readonly string[]): Promise<GroupInfo[]> {
  const { groups } = await coordinator.send(API_KEY.STREAMS_GROUP_DESCRIBE, request(groupIds))
  const described = groups.map((group) => {
    const inputs = new Map(
      group.topology?.subtopologies?.map(({ subtopologyId, sourceTopics, repartitionSourceTopics }) => [
        subtopologyId,
        [...sourceTopics, ...repartitionSourceTopics.map(({ name }) => name)],
      ]),
    )
    return { group, inputs, topics: [...new Set([...inputs.values()].flat())] }
  })
  // Task N of a subtopology reads partition N of each input topic. Some input topics may have fewer partitions than the
  // subtopology has tasks. Look up the partition counts, so that partitions that do not exist can be left out.
  const allTopics = described.flatMap(({ topics }) => topics)
  const counts = new Map((await lookUpTopics(coordinator, allTopics)).map((one) => [one.name, one.partitionCount]))
  return described.map(({ group, inputs, topics }) => {
    const readBy = (tasks: { subtopologyId: string; partitions: readonly number[] }): TopicPartition[] =>
      (inputs.get(tasks.subtopologyId) ?? []).flatMap((topic) =>
        tasks.partitions.flatMap((partition) => (partition < (counts.get(topic) ?? 0) ? { topic, partition } : [])),
      )
    const info = groupInfo(group, { type: 'streams', assignor: '' }, ({ assignment }) => {
      return { topics, partitions: assignment.activeTasks.flatMap(readBy) }
    })
    return { ...info, topics }
  })
}

interface GroupType {
  readonly apiKey: number
  describe(coordinator: Connection, groupIds: readonly string[]): Promise<GroupInfo[]>
}

export const GROUP_TYPES: ReadonlyMap<string, GroupType> = new Map([
  ['classic', { apiKey: API_KEY.DESCRIBE_GROUPS, describe: classicGroups }],
  ['consumer', { apiKey: API_KEY.CONSUMER_GROUP_DESCRIBE, describe: consumerGroups }],
  ['share', { apiKey: API_KEY.SHARE_GROUP_DESCRIBE, describe: shareGroups }],
  ['streams', { apiKey: API_KEY.STREAMS_GROUP_DESCRIBE, describe: streamsGroups }],
])
