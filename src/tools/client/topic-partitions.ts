import { ErrorCode } from '../../../protocol/errors.ts'
import { partitionKey, type TopicPartition } from '../../../protocol/topic-partition.ts'
import { type Client, type Connection, check, type TopicMetadata } from './client.ts'
import { ClientError } from './client-error.ts'

export { partitionKey, type TopicPartition }

export const NO_LEADER = -1

/** A partition together with the id of its leader. The id is NO_LEADER if the partition has no leader. */
export interface LedPartition extends TopicPartition {
  readonly leaderId: number
}

export const partitionText = ({ topic, partition }: TopicPartition): string => `Topic ${topic}, partition ${partition}`

export const positionText = (position: TopicPartition & { readonly offset: number }): string =>
  `${partitionText(position)}, offset ${position.offset}`

/** Returns the connection to a partition's leader. Throws ClientError if the partition has no leader. */
export async function leaderOf(client: Client, partition: LedPartition): Promise<Connection> {
  if (partition.leaderId === NO_LEADER) check(ErrorCode.LEADER_NOT_AVAILABLE, partitionText(partition))
  return client.broker(partition.leaderId)
}

/** Asks for the present leaders of the partitions, and returns a function that looks up one of them. */
export async function findLeaders(
  client: Client,
  partitions: readonly TopicPartition[],
): Promise<(partition: TopicPartition) => number> {
  const topics = await client.topics([...new Set(partitions.map(({ topic }) => topic))])
  const leaders = new Map(ledPartitions(topics).map((one) => [partitionKey(one), one.leaderId]))
  return (partition) => leaders.get(partitionKey(partition)) ?? NO_LEADER
}

/**
 * Returns the partitions named by texts such as `orders` or `orders:0,2`, sorted by topic and partition. Throws
 * ClientError if a topic or a partition does not exist.
 */
export async function namedPartitions(client: Client, texts: readonly string[]): Promise<LedPartition[]> {
  const wanted = new Map<string, Set<number> | 'all'>()
  for (const text of texts) {
    const { topic, partitions } = parseTopicPartitions(text)
    const before = wanted.get(topic) ?? new Set()
    wanted.set(topic, partitions === 'all' || before === 'all' ? 'all' : new Set([...before, ...partitions]))
  }
  const topics = await client.topics([...wanted.keys()])
  for (const { name, partitions } of topics) {
    const chosen = wanted.get(name) ?? 'all'
    const missing = chosen === 'all' ? [] : [...chosen].filter((index) => !partitions.some(isPartition(index)))
    if (missing.length > 0)
      throw new ClientError(`Topic ${name} has no partition ${missing.join()}; it has ${partitions.length}.`)
  }
  return ledPartitions(topics).filter(({ topic, partition }) => {
    const chosen = wanted.get(topic)
    return chosen === 'all' || chosen?.has(partition)
  })
}

const isPartition =
  (index: number) =>
  ({ partitionIndex }: { partitionIndex: number }): boolean =>
    partitionIndex === index

export function ledPartitions(topics: readonly TopicMetadata[]): LedPartition[] {
  return topics
    .flatMap(({ name: topic, partitions }) =>
      partitions.map(({ partitionIndex: partition, leaderId }) => ({ topic, partition, leaderId })),
    )
    .sort(byTopicAndPartition)
}

export function byTopicAndPartition(one: TopicPartition, other: TopicPartition): number {
  if (one.topic !== other.topic) return one.topic < other.topic ? -1 : 1
  return one.partition - other.partition
}

/** Groups partitions by topic, which is the layout that most Kafka requests use. */
export const nestedInTopics = <T extends { readonly topic: string }, P>(
  items: readonly T[],
  partitionOf: (item: T) => P,
): { name: string; partitions: P[] }[] =>
  [...Map.groupBy(items, ({ topic }) => topic)].map(([name, ofTopic]) => ({
    name,
    partitions: ofTopic.map(partitionOf),
  }))

/**
 * Parses a topic name with an optional list of partitions, such as `orders` or `orders:0,2`. Throws ClientError if the
 * text is malformed.
 */
export function parseTopicPartitions(text: string): { topic: string; partitions: number[] | 'all' } {
  const [, topic, list] = /^([^:]+)(?::(\d+(?:,\d+)*))?$/.exec(text) ?? []
  if (topic === undefined)
    throw new ClientError(`${text}: write a topic, or some of its partitions such as orders:0,2.`)
  return { topic, partitions: list === undefined ? 'all' : list.split(',').map(Number) }
}
