// Reads and changes which log directory of its broker a replica is in (KIP-113).
import { API_KEY } from '../../../protocol/api/index.ts'
import { type Client, check } from './client.ts'
import type { Outcome } from './outcomes.ts'
import { nestedInTopics, partitionText, type TopicPartition } from './topic-partitions.ts'

export interface ReplicaInDir extends TopicPartition {
  readonly nodeId: number
  readonly dir: string
}

export interface StoredReplica extends ReplicaInDir {
  readonly bytes: number
  /** True for the copy that a move is still filling. */
  readonly isFuture: boolean
}

/** Returns the replicas in the online directories of a broker. */
export async function replicaDirsOf(client: Client, nodeId: number): Promise<StoredReplica[]> {
  const { errorCode, results } = await (await client.broker(nodeId)).send(API_KEY.DESCRIBE_LOG_DIRS, { topics: null })
  check(errorCode, 'Log directories')
  return results.flatMap(({ logDir: dir, topics }) =>
    topics.flatMap(({ name: topic, partitions }) =>
      partitions.map(({ partitionIndex: partition, partitionSize: bytes, isFutureKey: isFuture }) => {
        return { nodeId, dir, topic, partition, bytes, isFuture }
      }),
    ),
  )
}

/**
 * Starts moves, or cancels them if the present directory is named. A broker that lacks the replica answers
 * REPLICA_NOT_AVAILABLE, and creates it in that directory if it gets it. Apache Kafka answers INVALID_REPLICA_ASSIGNMENT
 * for a cordoned directory, even if it is the present one.
 */
export async function moveToDirs(client: Client, wanted: readonly ReplicaInDir[]): Promise<Outcome[]> {
  const outcomes: Outcome[] = []
  for (const [nodeId, ofBroker] of Map.groupBy(wanted, (one) => one.nodeId)) {
    for (const [path, ofDir] of Map.groupBy(ofBroker, ({ dir }) => dir)) {
      const dirs = [{ path, topics: nestedInTopics(ofDir, ({ partition }) => partition) }]
      const { results } = await (await client.broker(nodeId)).send(API_KEY.ALTER_REPLICA_LOG_DIRS, { dirs })
      for (const { topicName: topic, partitions } of results)
        for (const { partitionIndex: partition, errorCode } of partitions)
          outcomes.push({ errorCode, about: `${partitionText({ topic, partition })}, in ${path} of broker ${nodeId}` })
    }
  }
  return outcomes
}
