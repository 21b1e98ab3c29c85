// What administrators do beside the mixed clients. Each function returns false if its client needs new metadata.
import { ELECTION_TYPE } from '../../../protocol/api/43-elect-leaders.ts'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { isActive, type PartitionImage } from '../../../src/metadata/image.ts'
import type { ClusterClient } from '../cluster-client.ts'
import type { World } from '../world.ts'
import { type MixedTopics, REUSED, TRIMMED } from './topics.ts'

const TIMEOUT_MS = 1000
const MAX_PARTITIONS = 4

/** The new start often lies within a batch. */
export async function deleteRecords(world: World, client: ClusterClient, topics: MixedTopics): Promise<boolean> {
  const known = topics
    .ledFor(client)
    .filter(({ partition }) => partition.topic === TRIMMED && partition.written.length > 0)
  if (known.length === 0) return false
  const { partition, leader } = client.random.pick(known)
  const { offset } = client.random.pick(partition.written.filter((record) => record.offset >= partition.deletedBelow))
  partition.deletedBelow = offset
  world.trace.note(client.name, `deletes ${TRIMMED}-${partition.index} below ${offset} on ${leader.address.host}`)
  const wanted = [{ name: TRIMMED, partitions: [{ partitionIndex: partition.index, offset }] }]
  const answer = await client.request(leader.address, API_KEY.DELETE_RECORDS, { topics: wanted, timeoutMs: TIMEOUT_MS })
  return isCounted(world, 'deletions of records', answer.topics[0]!.partitions[0]!)
}

export async function moveReplica(world: World, client: ClusterClient): Promise<boolean> {
  const { name, index, replicas } = anyPartition(world, client)
  const { host, dirs } = world.nodes[client.random.pick(replicas) - 1]!
  const path = client.random.pick(dirs)
  world.trace.note(client.name, `moves ${name}-${index} on ${host} to ${path}`)
  const body = { dirs: [{ path, topics: [{ name, partitions: [index] }] }] }
  const { results } = await client.request({ host, port: 9092 }, API_KEY.ALTER_REPLICA_LOG_DIRS, body)
  return isCounted(world, 'requests to move a replica', results[0]!.partitions[0]!)
}

/** Replaces a live replica of a partition that also has a dead one, which stays. */
export async function moveBesideDeadReplica({ newestImage, trace }: World, client: ClusterClient): Promise<boolean> {
  const { cluster, topics } = newestImage!
  const live = [...cluster.brokers.keys()].filter((id) => isActive(newestImage!, id))
  const moves = [...topics.byName.values()].flatMap(({ name, partitions }) =>
    [...partitions.values()].flatMap(({ index, replicas, isr, adding, removing }) => {
      const spare = live.find((id) => !replicas.includes(id))
      const isDegraded = isr.length > 0 && replicas.some((id) => !live.includes(id))
      if (spare === undefined || !isDegraded || adding.length + removing.length > 0) return []
      return {
        name,
        partitions: [{ partitionIndex: index, replicas: replicas.map((id) => (id === isr.at(-1) ? spare : id)) }],
      }
    }),
  )
  if (moves.length === 0) return true
  const move = client.random.pick(moves)
  trace.note(client.name, 'moves a partition that has a dead replica', move)
  const body = { topics: [move], timeoutMs: TIMEOUT_MS }
  return (
    (await client.request(client.anyBroker(), API_KEY.ALTER_PARTITION_REASSIGNMENTS, body)).errorCode === ErrorCode.NONE
  )
}

/** Gives the partitions of a topic other preferred leaders and elects them, often several times in a row. */
export async function electOthers(world: World, client: ClusterClient): Promise<boolean> {
  const { name } = anyPartition(world, client)
  const broker = client.anyBroker()
  for (let left = client.random.pick([1, 2, 2, 4]); left > 0; left--) {
    const partitions = [...(world.newestImage!.topics.byName.get(name)?.partitions.values() ?? [])]
      .filter(({ index, adding, removing }) => index < MAX_PARTITIONS && adding.length + removing.length === 0)
      .map(({ index, replicas }) => ({ partitionIndex: index, replicas: replicas.toReversed() }))
    const topics = [{ name, partitions }]
    await client.request(broker, API_KEY.ALTER_PARTITION_REASSIGNMENTS, { topics, timeoutMs: TIMEOUT_MS })
    const body = { electionType: ELECTION_TYPE.PREFERRED, topicPartitions: null, timeoutMs: TIMEOUT_MS }
    await client.request(broker, API_KEY.ELECT_LEADERS, body)
    await client.sleep(client.random.below(300))
  }
  return true
}

export async function addPartition(world: World, client: ClusterClient): Promise<boolean> {
  const count = 1 + (world.newestImage!.topics.byName.get(REUSED)?.partitions.size ?? 0)
  if (count > MAX_PARTITIONS) return true
  const body = { topics: [{ name: REUSED, count, assignments: null }], timeoutMs: TIMEOUT_MS, validateOnly: false }
  const { results } = await client.request(client.anyBroker(), API_KEY.CREATE_PARTITIONS, body)
  return isCounted(world, 'added partitions', results[0]!)
}

export async function deleteReused(world: World, client: ClusterClient): Promise<void> {
  const topicId = world.newestImage!.topics.byName.get(REUSED)?.id
  if (topicId === undefined) return
  world.trace.note(client.name, `deletes ${REUSED} (${topicId})`)
  await client.request(client.anyBroker(), API_KEY.DELETE_TOPICS, {
    topics: [{ name: null, topicId }],
    timeoutMs: TIMEOUT_MS,
  })
}

function anyPartition({ newestImage }: World, { random }: ClusterClient): PartitionImage & { name: string } {
  const { name, partitions } = random.pick([...newestImage!.topics.byName.values()])
  return { name, ...random.pick([...partitions.values()]) }
}

function isCounted(world: World, event: string, { errorCode }: { errorCode: number }): boolean {
  if (errorCode === ErrorCode.NONE) world.count(event)
  return errorCode === ErrorCode.NONE
}
