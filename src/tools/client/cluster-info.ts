import { API_KEY } from '../../../protocol/api/index.ts'
import { type Client, check, type Sender } from './client.ts'

export interface BrokerInfo {
  readonly id: number
  readonly host: string
  readonly port: number
  readonly rack: string | null
  readonly isFenced: boolean
}

export interface ClusterInfo {
  readonly clusterId: string
  /**
   * The controller id that DescribeCluster reports. Despite the name, this id belongs to a broker that forwards
   * requests to the controller. The id is -1 if there is no such broker.
   */
  readonly controllerId: number
  readonly brokers: readonly BrokerInfo[]
}

export interface PartitionInfo {
  readonly partitionIndex: number
  readonly leaderId: number
  readonly replicaNodes: readonly number[]
  readonly isrNodes: readonly number[]
  /** Eligible leader replicas (KIP-966); null if the broker does not report them. */
  readonly eligibleLeaderReplicas: readonly number[] | null
  readonly lastKnownElr: readonly number[] | null
}

export interface TopicInfo {
  readonly name: string
  readonly topicId: string
  readonly isInternal: boolean
  readonly partitions: readonly PartitionInfo[]
}

export interface Reassignment {
  readonly topic: string
  readonly partitionIndex: number
  readonly replicas: readonly number[]
  readonly addingReplicas: readonly number[]
  readonly removingReplicas: readonly number[]
}

/** First version of DescribeCluster that can include fenced brokers (KIP-1073). */
const FENCED_SINCE = 2

/** Lists all registered brokers, including fenced ones if the cluster can report them. The request goes to `broker`. */
export async function clusterInfo(client: Client, broker: Sender = client): Promise<ClusterInfo> {
  const canIncludeFenced = client.serves(API_KEY.DESCRIBE_CLUSTER, FENCED_SINCE)
  const { errorCode, errorMessage, clusterId, controllerId, brokers } = await broker.send(API_KEY.DESCRIBE_CLUSTER, {
    includeClusterAuthorizedOperations: false,
    ...(canIncludeFenced ? { includeFencedBrokers: true } : {}),
  })
  check(errorCode, 'Cluster', errorMessage)
  const all = brokers.map(({ brokerId: id, host, port, rack, isFenced }) => ({ id, host, port, rack, isFenced }))
  return { clusterId, controllerId, brokers: all.sort((one, other) => one.id - other.id) }
}

/**
 * Asks `broker` for the list of registered brokers. Fenced brokers are included only if the cluster supports
 * DescribeCluster v2.
 */
export async function brokersAt(client: Client, broker: Sender): Promise<readonly BrokerInfo[]> {
  if (client.serves(API_KEY.DESCRIBE_CLUSTER)) return (await clusterInfo(client, broker)).brokers
  const { brokers } = await broker.send(API_KEY.METADATA, { topics: [], allowAutoTopicCreation: false })
  return brokers.map(({ nodeId: id, host, port, rack }) => ({ id, host, port, rack, isFenced: false }))
}

/**
 * Returns the cluster operations that this client is authorized to perform, as a bit mask with one bit for each ACL
 * operation code.
 */
export async function clusterOperations(client: Client): Promise<number> {
  const response = await client.send(API_KEY.DESCRIBE_CLUSTER, { includeClusterAuthorizedOperations: true })
  return response.clusterAuthorizedOperations
}

/** Permanently removes the registration of a broker. Throws ClientError if the request fails. */
export async function unregisterBroker(client: Client, brokerId: number): Promise<void> {
  const { errorCode, errorMessage } = await client.send(API_KEY.UNREGISTER_BROKER, { brokerId })
  check(errorCode, `Broker ${brokerId}`, errorMessage)
}

/** Permanently removes the registration of a controller. Throws ClientError if the request fails. */
export async function unregisterController(client: Client, controllerId: number): Promise<void> {
  const { errorCode, errorMessage } = await client.send(API_KEY.UNREGISTER_CONTROLLER, { controllerId })
  check(errorCode, `Controller ${controllerId}`, errorMessage)
}

/**
 * Describes the named topics, or all topics if `names` is null, sorted by name. Throws ClientError if a named topic
 * does not exist.
 */
export async function topicInfos(client: Client, names: readonly string[] | null): Promise<TopicInfo[]> {
  const topics = client.serves(API_KEY.DESCRIBE_TOPIC_PARTITIONS)
    ? await describedTopics(client, names)
    : (await client.topics(names)).map((topic) => ({ ...topic, partitions: topic.partitions.map(withoutElr) }))
  return topics
    .map((topic) => ({ ...topic, partitions: topic.partitions.toSorted(byIndex) }))
    .sort((one, other) => (one.name < other.name ? -1 : 1))
}

type Cursor = { topicName: string; partitionIndex: number } | null

/**
 * Reads all pages of DescribeTopicPartitions (KIP-966). The partitions of one topic may be spread over several pages,
 * so the pages are merged by topic name.
 */
async function describedTopics(client: Client, names: readonly string[] | null): Promise<TopicInfo[]> {
  const topics = new Map<string, TopicInfo & { partitions: PartitionInfo[] }>()
  const wanted = names?.map((name) => ({ name })) ?? []
  let cursor: Cursor = null
  do {
    const page: { topics: PageTopic[]; nextCursor: Cursor } = await client.send(API_KEY.DESCRIBE_TOPIC_PARTITIONS, {
      topics: wanted,
      cursor,
    })
    for (const { errorCode, name, topicId, isInternal, partitions } of page.topics) {
      check(errorCode, `Topic ${name}`)
      const known = topics.get(name ?? '')
      if (known) known.partitions.push(...partitions)
      else topics.set(name ?? '', { name: name ?? '', topicId, isInternal, partitions: [...partitions] })
    }
    cursor = page.nextCursor
  } while (cursor !== null)
  return [...topics.values()]
}

interface PageTopic {
  readonly errorCode: number
  readonly name: string | null
  readonly topicId: string
  readonly isInternal: boolean
  readonly partitions: readonly PartitionInfo[]
}

const withoutElr = (partition: Omit<PartitionInfo, 'eligibleLeaderReplicas' | 'lastKnownElr'>): PartitionInfo => ({
  ...partition,
  eligibleLeaderReplicas: null,
  lastKnownElr: null,
})

const byIndex = (one: PartitionInfo, other: PartitionInfo): number => one.partitionIndex - other.partitionIndex

/**
 * Returns the reassignments in progress. The list is empty if the bootstrap server does not support
 * ListPartitionReassignments.
 */
export async function reassignments(client: Client): Promise<Reassignment[]> {
  if (!client.serves(API_KEY.LIST_PARTITION_REASSIGNMENTS)) return []
  const request = { timeoutMs: client.timeoutMs, topics: null }
  const { errorCode, errorMessage, topics } = await client.send(API_KEY.LIST_PARTITION_REASSIGNMENTS, request)
  check(errorCode, 'Reassignments', errorMessage)
  return topics.flatMap(({ name: topic, partitions }) => partitions.map((partition) => ({ topic, ...partition })))
}

export const reassignmentKey = ({ topic, partitionIndex }: { topic: string; partitionIndex: number }): string =>
  `${topic}-${partitionIndex}`
