import type { Clock } from '../base/time.ts'
import type { ReplicaConfig } from './config.ts'
import type { Partition } from './partition.ts'
import { FollowerQuota, LeaderQuota } from './replication-quota.ts'

/**
 * Counts the bytes of records that this broker replicates to and from other brokers, and holds the replication quotas.
 */
export class ReplicationTraffic {
  /** Bytes received from leaders (Kafka's metric ReplicationBytesInPerSec). */
  bytesIn = 0
  /** Bytes sent to followers (Kafka's metric ReplicationBytesOutPerSec). */
  bytesOut = 0
  /**
   * The number of bytes fetched for replicas that a reassignment is adding to this broker (Kafka's metric
   * ReassignmentBytesInPerSec).
   */
  reassignmentBytesIn = 0
  /** Bytes sent to new replicas during reassignments (Kafka's metric ReassignmentBytesOutPerSec). */
  reassignmentBytesOut = 0
  readonly leaderQuota: LeaderQuota
  readonly followerQuota: FollowerQuota
  readonly #brokerId: number

  constructor(options: { brokerId: number; clock: Clock; config: ReplicaConfig }) {
    this.#brokerId = options.brokerId
    this.leaderQuota = new LeaderQuota(options)
    this.followerQuota = new FollowerQuota(options)
  }

  /** Counts bytes that this broker has appended as a follower. */
  received(partition: Partition, bytes: number): void {
    this.bytesIn += bytes
    if (partition.adding.includes(this.#brokerId)) this.reassignmentBytesIn += bytes
    this.followerQuota.record(partition, bytes)
  }

  /** Counts bytes sent to a follower. */
  sent(partition: Partition, replicaId: number, bytes: number): void {
    this.bytesOut += bytes
    if (partition.adding.includes(replicaId)) this.reassignmentBytesOut += bytes
    this.leaderQuota.record(partition, bytes)
  }
}
