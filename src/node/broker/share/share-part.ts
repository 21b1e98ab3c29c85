import type { ShareStates } from '../../../../protocol/share/state.ts'
import { createMissingTopic } from '../../../api/auto-create.ts'
import { SHARE_STATE_TOPIC } from '../../../api/internal-topics.ts'
import type { Services } from '../../../api/services.ts'
import type { Clock, Timers } from '../../../base/time.ts'
import type { SharePorts } from '../../../coordinator/group/share/ports.ts'
import { ShareCoordinator } from '../../../coordinator/share/share-coordinator.ts'
import type { MetadataDelta } from '../../../metadata/delta.ts'
import type { ReplicaManager } from '../../../replica/replica-manager.ts'
import { SharePartitions } from '../../../replica/share/share-partitions.ts'
import type { BrokerClient } from '../broker-client.ts'
import { coordinatorLog } from '../coordinator-log.ts'
import type { CoordinatorPartitions } from '../coordinator-partitions.ts'
import { deadLetterTopics } from './dead-letter-topics.ts'
import { endOffsets } from './end-offsets.ts'
import { Retries } from './retries.ts'
import { shareSettings } from './settings.ts'
import { ShareStateClient } from './state-client.ts'

/**
 * The timeout for deleting obsolete records from all replicas of a `__share_group_state` partition. A follower that
 * misses the timeout still deletes the records after its next fetch.
 */
const PRUNE_TIMEOUT_MS = 30_000

export interface SharePartOptions {
  readonly services: Services
  readonly partitionCounts: CoordinatorPartitions
  readonly replicas: ReplicaManager
  /**
   * Sends the share groups' requests to other brokers. This client has its own connections, because these requests may
   * wait for replication and would hold up other traffic on a shared connection.
   */
  readonly client: BrokerClient
  /** The clock and timers that make record locks expire. A test may move this clock forward. */
  readonly time: { readonly clock: Clock; readonly timers: Timers }
  /** Returns the factor by which a small heap lowers the limits of share sessions and share partitions. */
  readonly scale: () => number
}

/**
 * The broker components that serve share groups (KIP-932). Group membership is not handled here, but in the group
 * coordinator.
 */
export class SharePart {
  readonly coordinator: ShareCoordinator
  readonly partitions: SharePartitions
  /**
   * Reads and writes the state of share partitions, whether their share coordinator is on this broker or on another
   * one.
   */
  readonly states: ShareStates
  /**
   * The functions through which the group coordinator accesses the state of share partitions and looks up end offsets.
   */
  readonly ports: SharePorts
  readonly #client: BrokerClient
  readonly #retries: Retries

  constructor({ services, replicas, client, time, scale, partitionCounts }: SharePartOptions) {
    const { nodeId, config, image, clock, timers } = services
    const logger = services.logger.child({}, 'odradek.share')
    const retries = new Retries(timers)
    this.#client = client
    this.#retries = retries
    this.coordinator = new ShareCoordinator({
      config,
      log: coordinatorLog(replicas, SHARE_STATE_TOPIC),
      clock,
      timers,
      logger,
      partitionCount: () => partitionCounts.countOf(SHARE_STATE_TOPIC),
      hasPartition: ({ topicId, partition }) => image().topics.byId.get(topicId)?.partitions.has(partition) === true,
      committedEnd: (partition) => replicas.partition(SHARE_STATE_TOPIC, partition)?.highWatermark ?? 0,
      deleteRecords: (partition, offset) =>
        void replicas.deleteRecords(PRUNE_TIMEOUT_MS, [{ topic: SHARE_STATE_TOPIC, partition, offset }]),
    })
    const createTopic = () => createMissingTopic(services, SHARE_STATE_TOPIC)
    const states = new ShareStateClient({ nodeId, client, local: this.coordinator, retries, image, createTopic })
    this.states = states
    this.ports = { states, endOffsets: (partitions) => endOffsets(client, image(), partitions) }
    const context = {
      replicas,
      states,
      deadLetters: deadLetterTopics(services, client, retries),
      clock: time.clock,
      timers: time.timers,
      logger,
      counters: { acknowledged: [0, 0, 0, 0, 0], expiredLocks: 0, deadLetters: 0, failedDeadLetters: 0 },
      settingsOf: (groupId: string) => shareSettings(services, groupId),
    }
    this.partitions = new SharePartitions(context, config['group.share.max.share.sessions'], scale)
  }

  /**
   * Cleans up after a metadata change: closes connections to dead brokers, forgets share partitions that are no longer
   * served, and deletes the share state of deleted topics. Call it after this broker's replicas have applied the
   * change.
   */
  apply({ cluster, topics }: MetadataDelta): void {
    if (cluster.brokers.size > 0) this.#client.brokersChanged()
    if (topics.changed.size + topics.deleted.size > 0) this.partitions.dropEnded()
    const deleted = new Set([...topics.deleted.values()].map(({ id }) => id))
    if (deleted.size > 0) void this.coordinator.onTopicsDeleted(deleted)
  }

  shutdown(): void {
    this.#retries.close()
    this.partitions.shutdown()
    this.coordinator.shutdown()
    this.#client.close()
  }
}
