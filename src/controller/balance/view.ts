import { isCordoned } from '../../metadata/directory-id.ts'
import type { MetadataImage, PartitionImage } from '../../metadata/image.ts'
import { isReassigning } from '../reassign-partitions.ts'

/**
 * How a reassignment plan treats a broker. The plan spreads replicas evenly over the `member` brokers. A `kept` broker,
 * such as one that has only just gone offline or is cordoned, neither gains nor loses replicas. A `drained` broker
 * loses all its replicas.
 */
export type PlanRole = 'member' | 'kept' | 'drained'

export interface PlanBroker {
  readonly id: number
  readonly rack: string | null
  readonly role: PlanRole
  /** The replicas that the broker has memory for, if that is known. */
  readonly maxReplicas?: number
}

export interface PlanPartition {
  readonly topic: string
  readonly index: number
  /**
   * The broker ids of the replicas, with the preferred leader first. During a reassignment, these are the target
   * replicas.
   */
  readonly replicas: readonly number[]
  /** The size of one replica in bytes, or 0 if it is unknown. */
  readonly bytes: number
  /**
   * Whether the partition is already being reassigned. The plan does not move the replicas of such a partition, but
   * those replicas still count towards the loads of their brokers.
   */
  readonly frozen: boolean
}

/**
 * The state of the cluster from which reassignments are planned. The controller builds it from its metadata image, and
 * a client builds it from a broker's responses.
 */
export interface PlanView {
  /** The brokers that the plan takes into account. Replicas on any other broker stay where they are. */
  readonly brokers: readonly PlanBroker[]
  readonly partitions: readonly PlanPartition[]
}

/**
 * The reassignment of one partition. If `from` and `to` list the same brokers, only the order of the replicas changes
 * and no data is copied.
 */
export interface Move {
  readonly topic: string
  readonly index: number
  readonly from: readonly number[]
  readonly to: readonly number[]
}

/** Returns the replicas that a partition will have once its current reassignment, if any, has finished. */
export function targetOf({ replicas, removing }: PartitionImage): readonly number[] {
  return removing.length === 0 ? replicas : replicas.filter((id) => !removing.includes(id))
}

/**
 * Builds the input for the reassignment planner from a metadata image.
 *
 * @param bytes returns the size of one replica of a partition
 */
export function viewOf(
  image: MetadataImage,
  role: (brokerId: number) => PlanRole,
  bytes: (topic: string, index: number) => number = () => 0,
): PlanView {
  const partitions: PlanPartition[] = []
  const ids = new Set(image.cluster.brokers.keys())
  for (const { name: topic, partitions: all } of image.topics.byName.values()) {
    for (const partition of all.values()) {
      const replicas = targetOf(partition)
      for (const id of replicas) ids.add(id)
      const { index } = partition
      partitions.push({ topic, index, replicas, bytes: bytes(topic, index), frozen: isReassigning(partition) })
    }
  }
  const brokers = [...ids].map((id): PlanBroker => {
    const broker = image.cluster.brokers.get(id)
    const isKept = role(id) === 'member' && broker !== undefined && isCordoned(broker)
    return {
      id,
      rack: broker?.rack ?? null,
      role: isKept ? 'kept' : role(id),
      ...(broker?.maxReplicas !== undefined && { maxReplicas: broker.maxReplicas }),
    }
  })
  return { brokers, partitions }
}

export function byTopic<T extends { readonly topic: string }>(items: readonly T[]): Map<string, T[]> {
  const topics = new Map<string, T[]>()
  for (const item of items) {
    const ofTopic = topics.get(item.topic)
    if (ofTopic) ofTopic.push(item)
    else topics.set(item.topic, [item])
  }
  return topics
}
