import { metadataPartitionOf, SEGMENT_STATE } from '../../../protocol/tiered/index.ts'
import { assert } from '../../base/assert.ts'
import type { Log } from '../../log/log.ts'
import { RESTORED_AS } from '../../metadata/tiered-topics.ts'
import { REMOTE_METADATA_TOPIC } from '../../metadata/topic-names.ts'
import { unavailable } from '../failures.ts'
import type { TieringPorts } from '../ports.ts'
import type { StoredPartition } from '../store/segment-store.ts'
import { Catalog, type RemoteSegment, recordOf } from './catalog.ts'
import { restoreEpochs } from './lineage.ts'
import { MetadataPartition } from './metadata-partition.ts'
import { problemOfRetention, topicToCreate, USUAL_REPLICAS } from './topic-settings.ts'

const SEGMENTS_AT_A_TIME = 200

/** Reads and writes `__remote_log_metadata`: Apache Kafka's RemoteLogMetadataManager. */
export class MetadataTopic {
  readonly #ports: TieringPorts
  #partitions: MetadataPartition[] = []
  #creating: Promise<void> | undefined
  #hasWarnedOfReplicas = false

  constructor(ports: TieringPorts) {
    this.#ports = ports
  }

  /** It is random, and the same in a copy of the cluster. So it names the cluster in the store. */
  get id(): string | undefined {
    return this.#topic?.id
  }

  get #topic() {
    return this.#ports.cluster.image().topics.byName.get(REMOTE_METADATA_TOPIC)
  }

  get partitions(): readonly MetadataPartition[] {
    const topic = this.#topic
    const length = topic?.partitions.size ?? 0
    if (this.#partitions[0]?.topicId !== topic?.id || this.#partitions.length !== length)
      this.#partitions = Array.from({ length }, (_, index) => new MetadataPartition(this.#ports, topic!.id, index))
    return this.#partitions
  }

  partitionOf({ topicId, partition }: StoredPartition): MetadataPartition | undefined {
    const all = this.partitions
    return all[metadataPartitionOf(topicId, partition, all.length)]
  }

  /** Returns the segments as of the last refresh, and none before the first. */
  known(partition: StoredPartition): Catalog {
    return this.partitionOf(partition)?.catalog(partition) ?? new Catalog(partition)
  }

  async current(log: Log): Promise<Catalog> {
    await this.partitionOf(log)?.refresh()
    const catalog = this.known(log)
    restoreEpochs(catalog, log)
    return catalog
  }

  /** @param id is given by a restore */
  async create(id?: string): Promise<void> {
    const { cluster, topicSettings } = this.#ports
    if (this.#topic !== undefined) return
    const brokerCount = Math.max(cluster.fewestReplicas(REMOTE_METADATA_TOPIC), cluster.image().cluster.brokers.size)
    const topic = topicToCreate(topicSettings, brokerCount)
    const configs = id === undefined ? topic.configs : [...topic.configs, { name: RESTORED_AS, value: `${id}:0` }]
    this.#creating ??= cluster.createTopic({ ...topic, configs }).finally(() => {
      this.#creating = undefined
    })
    await this.#creating
    if (this.#topic === undefined) throw unavailable(`${REMOTE_METADATA_TOPIC} does not exist yet`)
  }

  /** Creates the topic only now, when the brokers of a new cluster have probably all registered. */
  async prepareFor(log: Log, replicaCount: number): Promise<void> {
    const { cluster, logger } = this.#ports
    await this.create()
    const replicas = this.#topic?.partitions.get(0)?.replicas.length
    if (replicas === undefined) throw unavailable(`${REMOTE_METADATA_TOPIC} does not exist yet`)
    const problem = problemOfRetention(cluster.topicConfig(cluster.image(), REMOTE_METADATA_TOPIC), log.config)
    if (problem !== undefined) throw unavailable(problem)
    if (this.#hasWarnedOfReplicas || replicas >= Math.min(replicaCount, USUAL_REPLICAS)) return
    this.#hasWarnedOfReplicas = true
    logger.warn(
      `${REMOTE_METADATA_TOPIC} has fewer replicas than a tiered topic, whose older records depend on it; add replicas with odradek reassign`,
      { replicas, topic: log.topic },
    )
  }

  /** Lists complete segments. Both states go in one batch, since a leader deletes an upload that stays unfinished. */
  async add(segments: readonly RemoteSegment[]): Promise<void> {
    for (let at = 0; at < segments.length; at += SEGMENTS_AT_A_TIME)
      await this.write(
        segments.slice(at, at + SEGMENTS_AT_A_TIME),
        SEGMENT_STATE.COPY_STARTED,
        SEGMENT_STATE.COPY_FINISHED,
      )
  }

  /** Gives segments of one partition a state. The catalog then tells whether another leader was faster. */
  async write(segments: readonly RemoteSegment[], ...states: number[]): Promise<void> {
    if (segments.length === 0) return
    const { brokerId, environment } = this.#ports
    const event = { brokerId, eventTimestampMs: Math.floor(environment.clock.wallMs()) }
    const partition = this.partitionOf(segments[0]!)
    if (partition === undefined) throw unavailable(`${REMOTE_METADATA_TOPIC} does not exist`)
    assert(
      segments.every((one) => this.partitionOf(one) === partition),
      'a record goes where its readers look for it',
    )
    await partition.append(segments.flatMap((segment) => states.map((state) => recordOf(segment, state, event))))
  }
}
