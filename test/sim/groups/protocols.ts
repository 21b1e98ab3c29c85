import { API_KEY } from '../../../protocol/api/index.ts'
import type { HostPort } from '../../../src/base/network.ts'
import type { ClusterClient } from '../cluster-client.ts'
import { GROUP_TOPICS, REBALANCE_TIMEOUT_MS } from './plan.ts'

/** Partitions or tasks, each as `topic id:partition` or `subtopology id:partition`. */
export type Items = readonly string[]

export interface Assignment {
  readonly active: Items
  readonly standby: Items
}

interface Heartbeat {
  readonly groupId: string
  readonly memberId: string
  readonly instanceId: string | null
  readonly memberEpoch: number
  /**
   * Whether the heartbeat carries all fields. A member's first heartbeat does, and so does the first one after an
   * error. Other heartbeats leave out the fields that have not changed.
   */
  readonly isFull: boolean
  readonly owned: Assignment | undefined
}

interface HeartbeatAnswer {
  readonly errorCode: number
  readonly memberEpoch: number
  /**
   * The assignment that the coordinator sent in the heartbeat response, or undefined if the member's assignment has not
   * changed.
   */
  readonly assignment: Assignment | undefined
}

/** Describes one kind of group (consumer, share or streams), and sends the heartbeat request of that kind. */
export interface GroupProtocol {
  readonly groupId: string
  /**
   * True if the group assigns each partition (or active task) to only one member at a time. The simulator uses static
   * members only in such groups.
   */
  readonly isExclusive: boolean
  readonly topics: readonly string[]
  heartbeat(client: ClusterClient, address: HostPort, heartbeat: Heartbeat): Promise<HeartbeatAnswer>
}

export const splitItem = (item: string): [id: string, partition: number] => {
  const [id, partition] = item.split(':')
  return [id!, Number(partition)]
}

export function byId(items: Items): [id: string, partitions: number[]][] {
  const parts = items.map(splitItem)
  return [...new Set(parts.map(([id]) => id))].map((id) => [
    id,
    parts.flatMap((part) => (part[0] === id ? part[1] : [])),
  ])
}

const toPartitions = (items: Items) => byId(items).map(([topicId, partitions]) => ({ topicId, partitions }))
const toTasks = (items: Items) => byId(items).map(([subtopologyId, partitions]) => ({ subtopologyId, partitions }))

const itemsOf = (id: string, partitions: readonly number[]): Items =>
  partitions.map((partition) => `${id}:${partition}`)

const fromPartitions = (assignment: { topicPartitions: ReturnType<typeof toPartitions> } | null) =>
  assignment === null
    ? undefined
    : {
        active: assignment.topicPartitions.flatMap(({ topicId, partitions }) => itemsOf(topicId, partitions)),
        standby: [],
      }

const fromTasks = (tasks: ReturnType<typeof toTasks> | null): Items =>
  (tasks ?? []).flatMap(({ subtopologyId, partitions }) => itemsOf(subtopologyId, partitions))

export const CONSUMER_GROUP = 'readers'

export const consumerProtocol = (
  serverAssignor: string,
  groupId = CONSUMER_GROUP,
  topics: readonly string[] = GROUP_TOPICS,
): GroupProtocol => ({
  groupId,
  isExclusive: true,
  topics,
  async heartbeat(client, address, { isFull, owned, ...member }) {
    const answer = await client.request(address, API_KEY.CONSUMER_GROUP_HEARTBEAT, {
      ...member,
      ...(isFull && {
        rebalanceTimeoutMs: REBALANCE_TIMEOUT_MS,
        subscribedTopicNames: [...topics],
        serverAssignor,
      }),
      topicPartitions: owned ? toPartitions(owned.active) : null,
    })
    return { ...answer, assignment: fromPartitions(answer.assignment) }
  },
})

export const SHARE_PROTOCOL: GroupProtocol = {
  groupId: 'workers',
  isExclusive: false,
  topics: [GROUP_TOPICS[0]],
  async heartbeat(client, address, { groupId, memberId, memberEpoch, isFull }) {
    const request = { groupId, memberId, memberEpoch, subscribedTopicNames: isFull ? [GROUP_TOPICS[0]] : null }
    const answer = await client.request(address, API_KEY.SHARE_GROUP_HEARTBEAT, request)
    return { ...answer, assignment: fromPartitions(answer.assignment) }
  },
}

/**
 * The topology of the streams group, with one subtopology for each topic. The first subtopology is stateful, so the
 * coordinator creates a changelog topic for it.
 */
const TOPOLOGY = {
  epoch: 0,
  subtopologies: GROUP_TOPICS.map((topic, index) => ({
    subtopologyId: String(index),
    sourceTopics: [topic],
    sourceTopicRegex: [],
    stateChangelogTopics:
      index === 0 ? [{ name: 'counters-changelog', partitions: 0, replicationFactor: 0, topicConfigs: [] }] : [],
    repartitionSinkTopics: [],
    repartitionSourceTopics: [],
    copartitionGroups: [],
  })),
}

export const STREAMS_PROTOCOL: GroupProtocol = {
  groupId: 'counters',
  isExclusive: true,
  topics: GROUP_TOPICS,
  async heartbeat(client, address, { isFull, owned, ...member }) {
    const { activeTasks, standbyTasks, ...answer } = await client.request(address, API_KEY.STREAMS_GROUP_HEARTBEAT, {
      ...member,
      endpointInformationEpoch: 0,
      ...(member.memberEpoch === 0 && { rebalanceTimeoutMs: REBALANCE_TIMEOUT_MS, topology: TOPOLOGY }),
      ...(isFull && { processId: client.name }),
      ...(owned && { activeTasks: toTasks(owned.active), standbyTasks: toTasks(owned.standby), warmupTasks: [] }),
    })
    const assignment = { active: fromTasks(activeTasks), standby: fromTasks(standbyTasks) }
    return { ...answer, assignment: activeTasks === null ? undefined : assignment }
  },
}
