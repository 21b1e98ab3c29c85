import { ErrorCode } from '../../protocol/errors.ts'
import { directoryForNewReplica } from '../metadata/directory-id.ts'
import { isActive, LEADER_RECOVERY, type MetadataImage, type PartitionImage } from '../metadata/image.ts'
import type { DecisionContext } from './ports.ts'
import { Refusal } from './refusal.ts'
import { problemOfReplicas } from './replica-placement.ts'
import type { ReplicaRoom } from './replica-room.ts'

/**
 * The fields of a CreateTopics request that determine how many replicas a topic gets and where the replicas are placed.
 */
interface WantedTopic {
  readonly name: string
  readonly numPartitions: number
  readonly replicationFactor: number
  readonly assignments: readonly { readonly partitionIndex: number; readonly brokerIds: readonly number[] }[]
}

/**
 * Returns the new partitions for a request that has no manual replica assignments. The controller chooses the brokers
 * for these partitions.
 */
export function automaticPartitions(
  image: MetadataImage,
  { name, numPartitions, replicationFactor }: WantedTopic,
  { config, random }: DecisionContext,
  room: ReplicaRoom,
): PartitionImage[] | Refusal {
  if (replicationFactor === 0 || replicationFactor < -1) {
    return invalidFactor('the replication factor must be at least 1, or -1 for the default')
  }
  if (numPartitions === 0 || numPartitions < -1) {
    return new Refusal(
      ErrorCode.INVALID_PARTITIONS,
      'the number of partitions must be at least 1, or -1 for the default',
    )
  }
  const count = numPartitions === -1 ? config['num.partitions'] : numPartitions
  const factor = replicationFactor === -1 ? config['default.replication.factor'] : replicationFactor
  const placements = room.place(name, count, factor, random)
  // This message has the same wording as in Apache Kafka, because other programs match on the text.
  if ('reason' in placements)
    return invalidFactor(`Unable to replicate the partition ${factor} time(s): ${placements.reason}`)
  return placements.map((replicas, index) => newPartition(image, index, replicas))
}

const invalidFactor = (message: string): Refusal => new Refusal(ErrorCode.INVALID_REPLICATION_FACTOR, message)

/** Returns new partitions with the replicas that the request assigns. */
export function manualPartitions(image: MetadataImage, topic: WantedTopic): PartitionImage[] | Refusal {
  const { assignments } = topic
  if (topic.replicationFactor !== -1 || topic.numPartitions !== -1) {
    return new Refusal(
      ErrorCode.INVALID_REQUEST,
      'partition count and replication factor must be -1 if the request assigns replicas',
    )
  }
  const byIndex = new Map(assignments.map(({ partitionIndex, brokerIds }) => [partitionIndex, brokerIds]))
  if (byIndex.size < assignments.length) return invalidAssignment('the request assigns a partition more than once')
  const factor = assignments[0]!.brokerIds.length
  const partitions: PartitionImage[] = []
  for (let index = 0; index < assignments.length; index++) {
    const replicas = byIndex.get(index)
    if (!replicas) return invalidAssignment('the assigned partitions must be numbered from 0 without gaps')
    const problem = problemOfAssignment(image, replicas, factor)
    if (problem !== undefined) return invalidAssignment(`partition ${index}: ${problem}`)
    partitions.push(newPartition(image, index, replicas))
  }
  return partitions
}

export const invalidAssignment = (message: string): Refusal =>
  new Refusal(ErrorCode.INVALID_REPLICA_ASSIGNMENT, message)

/**
 * Validates the replicas that a request assigns to one partition. Returns an error message such as "broker 4 is not
 * registered", or undefined if the assignment is valid.
 */
export function problemOfAssignment(
  image: MetadataImage,
  replicas: readonly number[],
  factor: number,
): string | undefined {
  if (replicas.length === 0) return 'no replicas are assigned'
  if (new Set(replicas).size < replicas.length) return 'a broker is assigned more than once'
  const problem = problemOfReplicas(image.cluster, replicas)
  if (problem !== undefined) return problem
  if (replicas.length !== factor) return `${replicas.length} replicas are assigned, but ${factor} to other partitions`
  return replicas.some((id) => isActive(image, id)) ? undefined : 'all brokers are fenced or shutting down'
}

/** Returns a new partition. All live replicas are in sync, since there are no records yet. */
export function newPartition(image: MetadataImage, index: number, replicas: readonly number[]): PartitionImage {
  const isr = replicas.filter((id) => isActive(image, id))
  return {
    index,
    replicas,
    directories: replicas.map((id) => directoryForNewReplica(image.cluster.brokers.get(id))),
    isr,
    elr: [],
    lastKnownElr: [],
    adding: [],
    removing: [],
    leader: isr[0]!,
    leaderEpoch: 0,
    partitionEpoch: 0,
    leaderRecoveryState: LEADER_RECOVERY.RECOVERED,
  }
}
