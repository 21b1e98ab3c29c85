import { ExpectedError } from '../../../protocol/expected-error.ts'
import type {
  LedTieredPartition,
  StoreEvidence,
  StoreScrubRound,
  StoreTask,
} from '../../../protocol/store-observations.ts'
import { randomUuid } from '../../base/random.ts'
import { pause } from '../../base/time.ts'
import type { Client, TopicMetadata } from './client.ts'
import { ClientError, NotOffered } from './client-error.ts'
import { topicConfigs } from './configs.ts'
import { observationsOf } from './observations.ts'
import { partitionKey, type TopicPartition } from './topic-partitions.ts'

/** Returns the tiered partitions that a broker leads. Apache Kafka tells a client of none. */
export async function tieredPartitions(
  client: Client,
  nodeId: number,
): Promise<(LedTieredPartition & { nodeId: number })[]> {
  try {
    return (await observationsOf(client, nodeId, 'tiering')).map((one) => ({ ...one, nodeId }))
  } catch (error) {
    if (error instanceof NotOffered) return []
    throw error
  }
}

/** Returns null for a broker without a store, and undefined for one that cannot tell. */
export async function askStore(
  client: Client,
  nodeId: number,
  task?: StoreTask,
): Promise<StoreEvidence | null | undefined> {
  try {
    return await (task
      ? observationsOf(client, nodeId, 'storeTask', JSON.stringify(task))
      : observationsOf(client, nodeId, 'store'))
  } catch (error) {
    if (error instanceof NotOffered) return undefined
    throw error
  }
}

export interface ClusterStoreScrub {
  readonly name: string
  readonly rounds: ReadonlyMap<number, StoreScrubRound>
  /** Sentences about the brokers and partitions that were not checked. */
  readonly unchecked: readonly string[]
}

type ScrubTask = Omit<Exclude<StoreTask, { kind: 'take-over' | 'purge' }>, 'id'>

/** Has each leader compare the store with its metadata. Returns undefined if no broker has a store. */
export async function scrubStore(
  client: Client,
  wanted: ScrubTask,
  onProgress: (rounds: readonly StoreScrubRound[]) => void,
): Promise<ClusterStoreScrub | undefined> {
  const task = { ...wanted, id: randomUuid(client.system.random) }
  const topics = await client.topics(null)
  const rounds = new Map<number, StoreScrubRound>()
  const unchecked: string[] = []
  let name: string | undefined
  const follow = async (nodeId: number) => {
    for (let pauseMs = 10; ; pauseMs = Math.min(2 * pauseMs, 500)) {
      // A broker that is busy with another scrub is asked again.
      const answer = await askStore(client, nodeId, rounds.has(nodeId) ? undefined : task)
      if (answer === undefined) throw new ClientError('It runs another Kafka, or an earlier release.')
      if (answer === null) return
      name = answer.name
      if (answer.scrub?.id === task.id) rounds.set(nodeId, answer.scrub)
      else if (rounds.has(nodeId)) throw new ClientError('It has restarted meanwhile, or begun another scrub.')
      if (rounds.get(nodeId)?.isRunning === false) return
      onProgress([...rounds.values()])
      await pause(client.system.timers, pauseMs)
    }
  }
  const noteFailure = (nodeId: number) => (error: unknown) => {
    if (!(error instanceof ExpectedError)) throw error
    unchecked.push(`the tiered partitions of broker ${nodeId}. ${error.message}`)
  }
  await Promise.all([...client.brokers.keys()].map((nodeId) => follow(nodeId).catch(noteFailure(nodeId))))
  if (name === undefined) return undefined
  const seen = [...rounds.values()].flatMap(({ partitions }) => partitions)
  const led = new Map(seen.filter(({ isLeader }) => isLeader).map((one) => [partitionKey(one), one]))
  const tiered = await tieredAmong(
    client,
    topics.filter((one) => one.name === (wanted.topic ?? one.name)),
  )
  for (const key of tiered.filter(({ partition }) => partition === (wanted.partition ?? partition)).map(partitionKey)) {
    const failure = led.has(key) ? led.get(key)!.failure : 'no leader has looked at it'
    if (failure !== undefined) unchecked.push(`${key} in ${name}: ${failure}.`)
  }
  return { name, rounds, unchecked }
}

async function tieredAmong(client: Client, topics: readonly TopicMetadata[]): Promise<TopicPartition[]> {
  const configs = await topicConfigs(
    client,
    topics.map(({ name }) => name),
  )
  return topics
    .filter((topic) =>
      configs.get(topic.name)?.some(({ name, value }) => name === 'remote.storage.enable' && value === 'true'),
    )
    .flatMap(({ name: topic, partitions }) => partitions.map(({ partitionIndex: partition }) => ({ topic, partition })))
}
