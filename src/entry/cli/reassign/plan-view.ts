import type { PlanBroker, PlanPartition, PlanView } from '../../../controller/balance/view.ts'
import { isCordoned } from '../../../metadata/directory-id.ts'
import type { Client } from '../../../tools/client/client.ts'
import {
  type BrokerInfo,
  clusterInfo,
  reassignmentKey,
  reassignments,
  topicInfos,
} from '../../../tools/client/cluster-info.ts'
import { logDirsOf, replicaSizes } from '../../../tools/client/replicas.ts'
import { CommandError } from '../common/command-error.ts'

export interface ViewOptions {
  /** Brokers to move all replicas away from. */
  readonly drain: readonly number[]
  /** The topics whose replicas may be moved. An empty list means all topics. */
  readonly topics: readonly string[]
}

/**
 * Fetches what the reassignment planner needs: the brokers, the replicas and the replica sizes. The planner is told to
 * leave the replicas of a fenced or cordoned broker in place, unless the user asked to drain that broker.
 */
export async function planView(client: Client, { drain, topics: wanted }: ViewOptions): Promise<PlanView> {
  const { brokers } = await clusterInfo(client)
  const topics = await topicInfos(client, null)
  const moving = new Map((await reassignments(client)).map((one) => [reassignmentKey(one), one]))
  const sizes = await partitionSizes(client)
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
  // Check that each broker to be drained exists. An unregistered broker is accepted as long as it still has replicas to
  // move away.
  const unknown = drain.find((id) => !known.has(id) && !partitions.some(({ replicas }) => replicas.includes(id)))
  if (unknown !== undefined) throw new CommandError(`Broker ${unknown} is not registered, and has no replicas.`)
  const ids = new Set([...known.keys(), ...drain])
  return { brokers: await Promise.all([...ids].map((id) => planBroker(client, id, known.get(id), drain))), partitions }
}

async function planBroker(
  client: Client,
  id: number,
  broker: BrokerInfo | undefined,
  drain: readonly number[],
): Promise<PlanBroker> {
  const takesReplicas = broker !== undefined && !broker.isFenced && !(await reportsCordon(client, id))
  return { id, rack: broker?.rack ?? null, role: drain.includes(id) ? 'drained' : takesReplicas ? 'member' : 'kept' }
}

/** A broker that does not answer counts as open. If it is not, the controller refuses the move. */
async function reportsCordon(client: Client, id: number): Promise<boolean> {
  const online = (await logDirsOf(client, id).catch(() => [])).filter(({ isOnline }) => isOnline)
  const cordonedLogDirs = online.flatMap((dir) => (dir.isCordoned ? dir.path : []))
  return isCordoned({ logDirs: online.map(({ path }) => path), cordonedLogDirs })
}

/**
 * Returns the size in bytes of the largest replica of each partition. Replicas on brokers that do not answer are
 * ignored.
 */
async function partitionSizes(client: Client): Promise<Map<string, number>> {
  const sizes = new Map<string, number>()
  await client.topics([])
  for (const ofBroker of (await replicaSizes(client, null)).values())
    for (const [key, bytes] of ofBroker) sizes.set(key, Math.max(bytes, sizes.get(key) ?? 0))
  return sizes
}
