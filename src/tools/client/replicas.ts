// Sends the requests that reassign replicas, elect leaders, and read the sizes and log end offsets of replicas.

import { ANY_REPLICA_ID } from '../../../protocol/api/01-fetch.ts'
import { ELECTION_TYPE } from '../../../protocol/api/43-elect-leaders.ts'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { type Client, check, type Sender, type TopicMetadata } from './client.ts'
import { topicConfigs } from './configs.ts'
import { ISOLATION, OFFSET_OF } from './offsets.ts'
import type { Outcome } from './outcomes.ts'
import { tieredPartitions } from './tiering.ts'
import { nestedInTopics, partitionKey, partitionText, type TopicPartition } from './topic-partitions.ts'

export interface ReplicaAssignment extends TopicPartition {
  /** The target replicas, or null to cancel the partition's reassignment. */
  readonly replicas: readonly number[] | null
}

/**
 * Starts or cancels reassignments, and does not wait for them to finish. Throws ClientError if the request fails as a
 * whole. The error of a single partition is returned in its outcome.
 */
export async function reassignPartitions(sender: Sender, targets: readonly ReplicaAssignment[]): Promise<Outcome[]> {
  const topics = nestedInTopics(targets, ({ partition, replicas }) => ({ partitionIndex: partition, replicas }))
  const response = await sender.send(API_KEY.ALTER_PARTITION_REASSIGNMENTS, { timeoutMs: sender.timeoutMs, topics })
  check(response.errorCode, 'Reassignment', response.errorMessage)
  return response.responses.flatMap(({ name: topic, partitions }) =>
    partitions.map(({ partitionIndex: partition, ...result }) => {
      return { ...result, about: partitionText({ topic, partition }) }
    }),
  )
}

/** Returns whether the bootstrap server supports ElectLeaders v1, which adds the election type to the request. */
export const canElectLeaders = (client: Client): boolean => client.serves(API_KEY.ELECT_LEADERS, 1)

/**
 * Runs a preferred or unclean leader election, and returns the outcome for each partition.
 * @param partitions the partitions to include, or null for all. With null, partitions that need no election are left
 *   out of the result instead of getting ELECTION_NOT_NEEDED.
 * @throws ClientError if the election fails as a whole
 */
export async function electLeaders(
  sender: Sender,
  type: keyof typeof ELECTION_TYPE,
  partitions: readonly TopicPartition[] | null,
): Promise<Outcome[]> {
  const topicPartitions = partitions && indexesByTopic(partitions)
  const request = { electionType: ELECTION_TYPE[type], topicPartitions, timeoutMs: sender.timeoutMs }
  const { errorCode, replicaElectionResults } = await sender.send(API_KEY.ELECT_LEADERS, request)
  check(errorCode, 'Election')
  return replicaElectionResults.flatMap(({ topic, partitionResult }) =>
    partitionResult.map(({ partitionId: partition, ...result }) => {
      return { ...result, about: partitionText({ topic, partition }) }
    }),
  )
}

const indexesByTopic = (partitions: readonly TopicPartition[]): { topic: string; partitions: number[] }[] =>
  nestedInTopics(partitions, ({ partition }) => partition).map(({ name, partitions }) => ({ topic: name, partitions }))

/**
 * Holds one number, such as a size or an offset, for each replica. It is keyed by broker id and then by partition.
 * Brokers that did not answer have no entry.
 */
export type OfReplicas = ReadonlyMap<number, ReadonlyMap<string, number>>

/** Calls `ask` for each broker in the most recent Metadata response, and collects the answers by node id. */
export async function ofBrokers<T>(
  client: Client,
  ask: (nodeId: number) => Promise<(readonly [string, T])[]>,
): Promise<ReadonlyMap<number, ReadonlyMap<string, T>>> {
  const answers = await Promise.allSettled(
    [...client.brokers.keys()].map(async (nodeId) => [nodeId, new Map(await ask(nodeId))] as const),
  )
  return new Map(answers.flatMap((answer) => (answer.status === 'fulfilled' ? [answer.value] : [])))
}

/** Returns the size in bytes of each replica of the given partitions, or of all partitions if `partitions` is null. */
export function replicaSizes(client: Client, partitions: readonly TopicPartition[] | null): Promise<OfReplicas> {
  const request = { topics: partitions && indexesByTopic(partitions) }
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

/** Returns what the store has of the tiered partitions, under their leaders. */
export const storedParts = (client: Client) =>
  ofBrokers(client, async (nodeId) =>
    (await tieredPartitions(client, nodeId)).flatMap(({ remoteBytes: bytes, unstoredMs = 0, ...one }) =>
      bytes === undefined ? [] : [[partitionKey(one), { bytes, unstoredMs }] as const],
    ),
  )

export interface LogDir {
  readonly path: string
  readonly isOnline: boolean
  readonly isCordoned?: boolean
  /** The size of the directory's volume, or -1 if the broker does not report it (KIP-827). */
  readonly totalBytes: number
  readonly usableBytes: number
}

/** Returns the log directories of a broker, without listing their replicas. Throws ClientError if the request fails. */
export async function logDirsOf(client: Client, nodeId: number): Promise<LogDir[]> {
  const { errorCode, results } = await (await client.broker(nodeId)).send(API_KEY.DESCRIBE_LOG_DIRS, { topics: [] })
  check(errorCode, 'Log directories')
  return results.map(({ logDir: path, errorCode, totalBytes, usableBytes, isCordoned }) => {
    return {
      path,
      ...(isCordoned && { isCordoned }),
      isOnline: errorCode === ErrorCode.NONE,
      totalBytes: Number(totalBytes),
      usableBytes: Number(usableBytes),
    }
  })
}

/** Returns the log end offsets of all replicas of the topics. */
export function logEnds(client: Client, topics: readonly TopicMetadata[]): Promise<OfReplicas> {
  return ofBrokers(client, (nodeId) => logEndsAt(client, nodeId, topics))
}

/** Returns the log end offsets of one broker's replicas of the topics, by partition. */
export async function logEndsAt(
  client: Client,
  nodeId: number,
  topics: readonly TopicMetadata[],
): Promise<(readonly [string, number])[]> {
  const hosted = topics.flatMap(({ name: topic, partitions }) =>
    partitions.filter(({ replicaNodes }) => replicaNodes.includes(nodeId)).map((one) => ({ ...one, topic })),
  )
  if (hosted.length === 0) return []
  const response = await (await client.broker(nodeId)).send(API_KEY.LIST_OFFSETS, {
    replicaId: ANY_REPLICA_ID,
    isolationLevel: ISOLATION.READ_UNCOMMITTED,
    topics: nestedInTopics(hosted, ({ partitionIndex }) => ({ partitionIndex, timestamp: BigInt(OFFSET_OF.LATEST) })),
  })
  return response.topics.flatMap(({ name: topic, partitions }) =>
    partitions
      .filter(({ errorCode }) => errorCode === ErrorCode.NONE)
      .map(({ partitionIndex: partition, offset }) => [partitionKey({ topic, partition }), offset] as const),
  )
}

export const MIN_ISR = 'min.insync.replicas'

/** Returns min.insync.replicas by topic name, for the topics whose configs the client may describe. */
export async function minIsrsOf(client: Client, topics: readonly TopicMetadata[]): Promise<Map<string, number>> {
  const names = topics.map(({ name }) => name)
  const found = new Map<string, number>()
  for (const [topic, configs] of await topicConfigs(client, names, [MIN_ISR])) {
    const config = configs.find(({ name }) => name === MIN_ISR)
    if (config !== undefined) found.set(topic, Number(config.value))
  }
  return found
}
