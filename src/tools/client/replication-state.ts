import type { Client } from './client.ts'
import { currentLeaders } from './leader-watch.ts'
import { OFFSET_OF, tryOffsetsAt } from './offsets.ts'
import { logEnds, minIsrsOf, ofBrokers } from './replicas.ts'
import { byTopicAndPartition, ledPartitions, NO_LEADER, partitionKey, type TopicPartition } from './topic-partitions.ts'

/** How far the replicas of a partition have come. A number is null if the broker that has it does not tell. */
export interface ReplicationState extends TopicPartition {
  /** Null if the partition has no leader. */
  readonly leader: number | null
  readonly leaderEpoch: number
  readonly isr: readonly number[]
  readonly minInsyncReplicas: number | null
  readonly highWatermark: number | null
  /** `lag` is the distance to the leader's log end. */
  readonly replicas: readonly { readonly nodeId: number; readonly logEnd: number | null; readonly lag: number | null }[]
}

const ascending = (ids: readonly number[]) => ids.toSorted((one, other) => one - other)

/** Returns the state of each partition of the topics, in order. Dead brokers do not make it fail. */
export async function replicationStates(client: Client, names: readonly string[]): Promise<ReplicationState[]> {
  await currentLeaders(client, names)
  const topics = await client.topics(names)
  const partitions = ledPartitions(topics)
  const [minIsrs, watermarks] = await Promise.all([
    minIsrsOf(client, topics),
    ofBrokers(client, async (nodeId) => {
      const led = partitions.filter(({ leaderId }) => leaderId === nodeId)
      return [...(await tryOffsetsAt(client, led, OFFSET_OF.LATEST)).found]
    }),
  ])
  // The log ends are read last, so that none of the ISR appears to be below the high watermark.
  const ends = await logEnds(client, topics)
  const states = topics.flatMap(({ name: topic, partitions }) =>
    partitions.map(({ partitionIndex: partition, leaderId, leaderEpoch, replicaNodes, isrNodes }) => {
      const key = partitionKey({ topic, partition })
      const leaderEnd = ends.get(leaderId)?.get(key)
      return {
        topic,
        partition,
        leader: leaderId === NO_LEADER ? null : leaderId,
        leaderEpoch,
        isr: ascending(isrNodes),
        minInsyncReplicas: minIsrs.get(topic) ?? null,
        highWatermark: watermarks.get(leaderId)?.get(key)?.offset ?? null,
        replicas: ascending(replicaNodes).map((nodeId) => {
          const logEnd = ends.get(nodeId)?.get(key) ?? null
          return {
            nodeId,
            logEnd,
            lag: logEnd === null || leaderEnd === undefined ? null : Math.max(0, leaderEnd - logEnd),
          }
        }),
      }
    }),
  )
  return states.sort(byTopicAndPartition)
}
