// Offsets, sizes and health of partitions. A broker that does not answer leaves gaps, and does not fail a page.
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { groupBy } from '../base/group-by.ts'
import { type Client, check, type TopicMetadata } from '../client/client.ts'
import { reassignmentKey } from '../client/cluster-info.ts'
import { tryOffsetsAt } from '../client/offsets.ts'
import { topicConfigs } from '../client/topic-configs.ts'
import { type LedPartition, NO_LEADER, nestedInTopics, partitionKey } from '../client/topic-partitions.ts'
import type { Health } from './answers.ts'
import type { Call } from './endpoint.ts'

/** With this replica id, ListOffsets returns the log end of any replica. */
const DEBUGGING_REPLICA = -2

/** Returns offsets by partitionKey, and why others are missing. */
export async function knownOffsets(client: Client, partitions: readonly LedPartition[], timestamp: number) {
  const offsets = new Map<string, number>()
  const problems: string[] = []
  const ask = async (led: readonly LedPartition[]) => {
    const { found, failed } = await tryOffsetsAt(client, led, timestamp)
    for (const [key, { offset }] of found) offsets.set(key, offset)
    for (const problem of failed) problems.push(problem)
  }
  const byLeader = [...groupBy(partitions, ({ leaderId }) => leaderId).values()]
  await Promise.all(byLeader.map((led) => ask(led).catch((error: Error) => problems.push(error.message))))
  return { offsets, problems }
}

/** Numbers by node id and partitionKey. */
export type OfReplicas = ReadonlyMap<number, ReadonlyMap<string, number>>

async function ofBrokers(client: Client, ask: (nodeId: number) => Promise<[string, number][]>): Promise<OfReplicas> {
  const answers = await Promise.allSettled(
    [...client.brokers.keys()].map(async (nodeId) => [nodeId, new Map(await ask(nodeId))] as const),
  )
  return new Map(answers.flatMap((answer) => (answer.status === 'fulfilled' ? [answer.value] : [])))
}

/** @param partitions null for all */
export function replicaSizes(client: Client, partitions: readonly LedPartition[] | null): Promise<OfReplicas> {
  const nested = partitions && nestedInTopics(partitions, ({ partition }) => partition)
  const request = { topics: nested?.map(({ name: topic, partitions }) => ({ topic, partitions })) ?? null }
  return ofBrokers(client, async (nodeId) => {
    const { errorCode, results } = await (await client.broker(nodeId)).send(API_KEY.DESCRIBE_LOG_DIRS, request)
    check(errorCode, 'Log directories')
    return results
      .flatMap(({ topics }) => topics)
      .flatMap(({ name: topic, partitions }) =>
        partitions
          .filter(({ isFutureKey }) => !isFutureKey)
          .map(({ partitionIndex: partition, partitionSize }): [string, number] => [
            partitionKey({ topic, partition }),
            partitionSize,
          ]),
      )
  })
}

export function logEnds(client: Client, { name: topic, partitions }: TopicMetadata): Promise<OfReplicas> {
  return ofBrokers(client, async (nodeId) => {
    const hosted = partitions.filter(({ replicaNodes }) => replicaNodes.includes(nodeId))
    if (hosted.length === 0) return []
    const { topics } = await (await client.broker(nodeId)).send(API_KEY.LIST_OFFSETS, {
      replicaId: DEBUGGING_REPLICA,
      isolationLevel: 0,
      topics: [{ name: topic, partitions: hosted.map(({ partitionIndex }) => ({ partitionIndex, timestamp: -1n })) }],
    })
    return (topics[0]?.partitions ?? [])
      .filter(({ errorCode }) => errorCode === ErrorCode.NONE)
      .map(({ partitionIndex: partition, offset }) => [partitionKey({ topic, partition }), offset])
  })
}

type Partition = TopicMetadata['partitions'][number]

/** From the worst to the best. */
export const HEALTH_ORDER: readonly Health[] = ['offline', 'under-min-isr', 'under-replicated', 'healthy']

/** Returns a function that tells the health of the partitions of these topics, and min.insync.replicas where it matters. */
export async function judgeHealth({ client, controller }: Call, topics: readonly TopicMetadata[]) {
  const isShort = ({ isrNodes, replicaNodes }: Partition) => isrNodes.length < replicaNodes.length
  const names = topics.flatMap(({ name, partitions }) => (partitions.some(isShort) ? name : []))
  const configs = await topicConfigs(client, names, ['min.insync.replicas'])
  const moves = names.length === 0 ? [] : (await controller()).moves
  const adding = new Map(moves.map((move) => [reassignmentKey(move), move.addingReplicas]))
  const minIsrOf = (topic: string): number | null => Number(configs.get(topic)?.[0]?.value) || null
  const healthOf = (topic: string, partition: Partition): Health => {
    const { leaderId, isrNodes, replicaNodes, partitionIndex } = partition
    if (leaderId === NO_LEADER) return 'offline'
    if (!isShort(partition)) return 'healthy'
    const added = adding.get(reassignmentKey({ topic, partitionIndex })) ?? []
    if (replicaNodes.every((id) => isrNodes.includes(id) || added.includes(id))) return 'healthy'
    return isrNodes.length < (minIsrOf(topic) ?? 1) ? 'under-min-isr' : 'under-replicated'
  }
  return { healthOf, minIsrOf }
}
