import type { MetadataDelta } from '../metadata/delta.ts'
import { LEADER_RECOVERY, type MetadataImage, NO_LEADER, type PartitionImage } from '../metadata/image.ts'

/** Cluster-wide counts that are reported as metrics. They are the same on active and standby controllers. */
export interface ClusterCounts {
  readonly activeBrokers: number
  readonly fencedBrokers: number
  readonly topics: number
  readonly partitions: number
  /** The number of partitions without a leader. */
  readonly offlinePartitions: number
  /** The number of partitions that are not led by their preferred replica. */
  readonly preferredReplicaImbalance: number
}

export function clusterCounts({ cluster, topics }: MetadataImage): ClusterCounts {
  const brokers = [...cluster.brokers.values()]
  let partitions = 0
  let offlinePartitions = 0
  let preferredReplicaImbalance = 0
  for (const topic of topics.byId.values()) {
    for (const { leader, replicas } of topic.partitions.values()) {
      partitions++
      if (leader === NO_LEADER) offlinePartitions++
      if (leader !== replicas[0]) preferredReplicaImbalance++
    }
  }
  return {
    activeBrokers: brokers.filter(({ fenced }) => !fenced).length,
    fencedBrokers: brokers.filter(({ fenced }) => fenced).length,
    topics: topics.byId.size,
    partitions,
    offlinePartitions,
    preferredReplicaImbalance,
  }
}

/**
 * The controller's metric counters. They keep counting across all the terms in which this node is the active
 * controller.
 */
export class ControllerCounters {
  /** The number of controller operations that have been started, whether by a request or by the controller itself. */
  operationsStarted = 0
  /** The number of operations that exceeded the timeout of their request. */
  operationsTimedOut = 0
  /** The number of unclean leader elections, in which the new leader may lack committed records. */
  uncleanElections = 0
  /**
   * The number of leaders that were elected from the eligible leader replicas (KIP-966). Those replicas are outside the
   * ISR but have all committed records.
   */
  electionsFromElr = 0

  /** Updates the election counters from a committed metadata delta. This method runs on standby controllers too. */
  count({ topics }: MetadataDelta): void {
    for (const { before, partitions } of topics.changed.values()) {
      for (const partition of partitions.values())
        this.#countElection(before.partitions.get(partition.index), partition)
    }
  }

  #countElection(before: PartitionImage | undefined, { leader, leaderRecoveryState }: PartitionImage): void {
    if (before === undefined || leader === NO_LEADER || leader === before.leader) return
    if (before.elr.includes(leader)) this.electionsFromElr++
    else if (leaderRecoveryState === LEADER_RECOVERY.RECOVERING && !before.isr.includes(leader)) this.uncleanElections++
  }
}
