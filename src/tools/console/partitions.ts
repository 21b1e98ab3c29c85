import type { Client, TopicMetadata } from '../client/client.ts'
import { reassignmentKey } from '../client/cluster-info.ts'
import { tryOffsetsAt } from '../client/offsets.ts'
import { minIsrsOf } from '../client/replicas.ts'
import { hasTimedOut } from '../client/retry.ts'
import { type LedPartition, NO_LEADER, partitionKey } from '../client/topic-partitions.ts'
import { listed, sentence } from '../findings/words.ts'
import type { Health } from './answers.ts'
import type { Call } from './endpoint.ts'

/**
 * Looks up the offset for a timestamp in each partition. Returns the offsets that were found, and error messages for
 * the partitions in which the lookup failed.
 */
export async function knownOffsets(
  client: Client,
  partitions: readonly LedPartition[],
  timestamp: number,
  silent = new Map<number, Error>(),
) {
  const offsets = new Map<string, number>()
  const problems: string[] = []
  const ask = async (led: readonly LedPartition[]) => {
    const { leaderId } = led[0]!
    if (silent.has(leaderId)) throw silent.get(leaderId)
    const { found, failed } = await tryOffsetsAt(client, led, timestamp).catch((error: Error) => {
      silent.set(leaderId, error)
      throw error
    })
    for (const [key, { offset }] of found) offsets.set(key, offset)
    for (const problem of failed) problems.push(problem)
  }
  const byLeader = [...Map.groupBy(partitions, ({ leaderId }) => leaderId).values()]
  const leaveOut = (led: readonly LedPartition[], { message }: Error) =>
    problems.push(`${listed(led.map(partitionKey))} on broker ${led[0]!.leaderId}. ${sentence(message)}`)
  await Promise.all(byLeader.map((led) => ask(led).catch((error: Error) => leaveOut(led, error))))
  return { offsets, problems }
}

type Partition = TopicMetadata['partitions'][number]

/** The health states of a partition, from the worst to the best. */
export const HEALTH_ORDER: readonly Health[] = ['offline', 'under-min-isr', 'under-replicated', 'healthy']

/** Returns false if a connection to the broker fails. A broker that does not answer in time may only be slow. */
export const mayBeAlive = (client: Client, id: number): Promise<boolean> => client.broker(id).then(Boolean, hasTimedOut)

/**
 * Returns the topic metadata, corrected so that no unreachable broker appears as a leader or in an ISR. Normally the
 * controller makes this correction when it fences a dead broker. But while no controller is active, the cluster keeps
 * reporting dead brokers as alive.
 */
export async function withoutDeadBrokers(client: Client, topics: readonly TopicMetadata[]): Promise<TopicMetadata[]> {
  const ids = [...client.brokers.keys()]
  const areAlive = await Promise.all(ids.map((id) => mayBeAlive(client, id)))
  const dead = new Set(ids.filter((_, at) => !areAlive[at]))
  if (dead.size === 0) return [...topics]
  const corrected = (partition: Partition): Partition => ({
    ...partition,
    leaderId: dead.has(partition.leaderId) ? NO_LEADER : partition.leaderId,
    isrNodes: partition.isrNodes.filter((id) => !dead.has(id)),
  })
  return topics.map((topic) => ({ ...topic, partitions: topic.partitions.map(corrected) }))
}

/**
 * Returns two lookup functions for these topics:
 * - `healthOf` gives a partition's health, such as 'under-replicated'.
 * - `minIsrOf` gives a topic's min.insync.replicas. This config is fetched only for topics with out-of-sync replicas,
 *   and is null for the others.
 */
export async function judgeHealth({ client, controller }: Call, topics: readonly TopicMetadata[]) {
  const isShort = ({ isrNodes, replicaNodes }: Partition) => isrNodes.length < replicaNodes.length
  const short = topics.filter(({ partitions }) => partitions.some(isShort))
  const minIsrs = await minIsrsOf(client, short)
  const moves = short.length === 0 ? [] : (await controller()).moves
  const adding = new Map(moves.map((move) => [reassignmentKey(move), move.addingReplicas]))
  const minIsrOf = (topic: string): number | null => minIsrs.get(topic) ?? null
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
