import { API_KEY } from '../../protocol/api/index.ts'
import type { Client } from '../client/client.ts'
import { type BrokerInfo, clusterInfo, reassignmentKey, reassignments, topicInfos } from '../client/cluster-info.ts'
import type { PlanPartition, PlanView } from '../controller/balance/view.ts'
import { CommandError } from './command-error.ts'

export interface ViewOptions {
  /** Brokers to move all replicas away from. */
  readonly drain: readonly number[]
  /** Topics to move; all if empty. */
  readonly topics: readonly string[]
}

/** Reads brokers, replicas and their sizes as input for a plan. Fenced brokers lose replicas only if drained. */
export async function planView(client: Client, { drain, topics: wanted }: ViewOptions): Promise<PlanView> {
  const { brokers } = await clusterInfo(client)
  const topics = await topicInfos(client, null)
  const moving = new Map((await reassignments(client)).map((one) => [reassignmentKey(one), one]))
  const sizes = await replicaSizes(client, brokers)
  const partitions = topics.flatMap(({ name: topic, partitions }) =>
    partitions.map(({ partitionIndex: index, replicaNodes }): PlanPartition => {
      const key = `${topic}-${index}`
      const reassignment = moving.get(key)
      return {
        topic,
        index,
        replicas: replicaNodes.filter((id) => !reassignment?.removingReplicas.includes(id)),
        bytes: sizes.get(key) ?? 0,
        frozen: reassignment !== undefined || (wanted.length > 0 && !wanted.includes(topic)),
      }
    }),
  )
  const known = new Map(brokers.map((broker) => [broker.id, broker]))
  // An unregistered broker may still have replicas.
  const unknown = drain.find((id) => !known.has(id) && !partitions.some(({ replicas }) => replicas.includes(id)))
  if (unknown !== undefined) throw new CommandError(`Broker ${unknown} is not registered, and has no replicas.`)
  const ids = new Set([...known.keys(), ...drain])
  return { brokers: [...ids].map((id) => planBroker(id, known.get(id), drain)), partitions }
}

function planBroker(id: number, broker: BrokerInfo | undefined, drain: readonly number[]): PlanView['brokers'][number] {
  const live = broker !== undefined && !broker.isFenced
  return { id, rack: broker?.rack ?? null, role: drain.includes(id) ? 'drained' : live ? 'member' : 'kept' }
}

/** Returns the size of the largest replica of each partition in bytes, as far as brokers answer. */
async function replicaSizes(client: Client, brokers: readonly BrokerInfo[]): Promise<Map<string, number>> {
  const sizes = new Map<string, number>()
  await client.topics([])
  const answers = await Promise.allSettled(
    brokers
      .filter(({ isFenced }) => !isFenced)
      .map(async ({ id }) => (await client.broker(id)).send(API_KEY.DESCRIBE_LOG_DIRS, { topics: null })),
  )
  const dirs = answers.flatMap((answer) => (answer.status === 'fulfilled' ? answer.value.results : []))
  for (const { name, partitions } of dirs.flatMap(({ topics }) => topics)) {
    for (const { partitionIndex, partitionSize } of partitions) {
      const key = `${name}-${partitionIndex}`
      sizes.set(key, Math.max(Number(partitionSize), sizes.get(key) ?? 0))
    }
  }
  return sizes
}
