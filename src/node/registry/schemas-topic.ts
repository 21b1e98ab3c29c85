import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode, errorName } from '../../../protocol/errors.ts'
import { BatchView } from '../../../protocol/records/batch.ts'
import { REGISTRY_CLIENT_ID } from '../../clients/identity.ts'
import { topicConfig } from '../../log/topic-config.ts'
import { type MetadataImage, NO_LEADER, type PartitionImage } from '../../metadata/image.ts'
import type { NodeConnector } from '../../net/connector.ts'
import { SCHEMAS_TOPIC } from '../../registry/config.ts'
import { CODE, RegistryError } from '../../registry/errors.ts'
import type { Position, SchemasTopic } from '../../registry/ports.ts'
import { BrokerClient } from '../broker/broker-client.ts'
import type { BrokerPart } from '../broker/broker-part.ts'
import { partitionReads } from '../broker/partition-reads.ts'
import type { LiveConfig } from '../config/live-config.ts'
import type { NodeComponents } from '../node-components.ts'
import { confirmEpoch } from './confirm-epoch.ts'
import { SCHEMAS_CONFIGS } from './schemas-configs.ts'

const REQUEST_MS = 3000
const PRODUCE_VERSION = 13
const REPLICATION_FACTOR = 3
const OTHER_BROKERS_MS = 60_000

/** The error codes for which an append is not retried, because the retry would fail in the same way. */
const LASTING: readonly number[] = [ErrorCode.TOPIC_AUTHORIZATION_FAILED, ErrorCode.INVALID_RECORD]

export interface SchemasTopicOptions {
  readonly live: LiveConfig
  /** Name of the inter-broker listener. */
  readonly listener: string
  readonly connector: NodeConnector
  /** Returns the components of the node, or undefined while the node is not running. */
  components(): NodeComponents | undefined
}

/** Reads and writes `_schemas` through requests to its leader, which is this broker or another broker. */
export class NodeSchemasTopic implements SchemasTopic {
  readonly #options: SchemasTopicOptions
  readonly #nodeId: number
  readonly #brokers: BrokerClient
  readonly #reads: ReturnType<typeof partitionReads>

  constructor(options: SchemasTopicOptions) {
    const { live, listener, connector } = options
    this.#options = options
    this.#nodeId = live.values['node.id']
    this.#brokers = new BrokerClient({
      nodeId: this.#nodeId,
      clientId: REGISTRY_CLIENT_ID,
      listener,
      connector,
      image: () => this.#image,
      callLocal: (key, body) => this.#broker.call(key, body as never),
    })
    this.#reads = partitionReads(this.#brokers, REQUEST_MS)
  }

  get id(): string | undefined {
    return this.#topic?.id
  }

  get knownEnd(): number | undefined {
    const partition = this.#broker.replicas.partition(SCHEMAS_TOPIC, 0)
    const leads = partition?.check(-1, true) === ErrorCode.NONE && partition.topicId === this.id
    const isOnlyReplica = this.#topic?.partitions.get(0)?.replicas.length === 1
    return leads && isOnlyReplica && partition.knowsLatest ? partition.highWatermark : undefined
  }

  /** The high watermark of this node's replica, if it has one. */
  get replicaEnd(): number | undefined {
    return this.#broker.replicas.partition(SCHEMAS_TOPIC, 0)?.highWatermark
  }

  get isNodeRunning(): boolean {
    return this.#options.components() !== undefined
  }

  get isShared(): boolean {
    return this.#image.cluster.brokers.size > 1
  }

  async prepare(): Promise<void> {
    if (this.#topic === undefined) await this.#create()
    if (this.#topic === undefined) throw new Error('this node does not know the new topic yet')
    const policy = this.#config['cleanup.policy']
    const { size } = this.#topic.partitions
    if (size === 1 && policy.join() === 'compact') return
    throw new RegistryError(
      CODE.STORE,
      `The topic ${SCHEMAS_TOPIC} must have 1 partition and cleanup.policy=compact, but has ${size} and ` +
        `cleanup.policy=${policy.join()}: change the topic, or delete it if it holds no schemas.`,
    )
  }

  /** Whether the topic exists, or the cluster has the brokers for it. */
  get hasBrokers(): boolean {
    return this.#topic !== undefined || this.#image.cluster.brokers.size >= this.#replicationFactor
  }

  /** Resolves when `hasBrokers` holds, or after a minute. */
  async awaitBrokers(): Promise<void> {
    if (!this.hasBrokers) await this.#components.client.awaitBrokers(this.#replicationFactor, OTHER_BROKERS_MS)
  }

  get #replicationFactor(): number {
    const fewest = this.#components.client.fewestReplicas(SCHEMAS_TOPIC)
    return Math.min(REPLICATION_FACTOR, Math.max(fewest, this.#image.cluster.brokers.size))
  }

  async #create(): Promise<void> {
    const replicationFactor = this.#replicationFactor
    const configs = {
      ...SCHEMAS_CONFIGS,
      ...(replicationFactor === REPLICATION_FACTOR && { 'min.insync.replicas': 2 }),
    }
    const { errorCode, errorMessage } = await this.#components.client.createTopic({
      name: SCHEMAS_TOPIC,
      numPartitions: 1,
      replicationFactor,
      configs: Object.entries(configs).map(([name, value]) => ({ name, value: String(value) })),
    })
    if (errorCode !== ErrorCode.NONE && errorCode !== ErrorCode.TOPIC_ALREADY_EXISTS)
      throw new Error(`the topic could not be created: ${errorMessage ?? errorName(errorCode)}`)
    await this.#broker.publisher.settled()
  }

  async checkMissing(): Promise<void> {
    const others = [...this.#image.cluster.brokers].filter(([id, { fenced }]) => id !== this.#nodeId && !fenced)
    const answers = await Promise.all(others.map(([id]) => this.#listOffset(id, -1, 'latest')))
    if (answers.some(({ errorCode }) => errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION))
      throw new Error('other brokers know the topic, but this node does not')
  }

  async start(): Promise<number> {
    const { leader, leaderEpoch } = this.#partition
    const { errorCode, offset } = await this.#listOffset(leader, leaderEpoch, 'earliest')
    check(errorCode)
    return offset
  }

  async end(): Promise<number | undefined> {
    const partition = this.#partition
    const [{ errorCode, offset }] = await Promise.all([
      this.#listOffset(partition.leader, partition.leaderEpoch, 'latest'),
      this.#confirmEpoch(partition),
    ])
    if (errorCode === ErrorCode.OFFSET_NOT_AVAILABLE) return undefined
    check(errorCode)
    return offset
  }

  /**
   * Confirms that the partition's leader has not been replaced, by asking the followers whether they have seen a newer
   * leader epoch. Asking the leader is not enough: after a pause or a network partition, it may not know that it was
   * replaced.
   */
  #confirmEpoch(partition: PartitionImage): Promise<void> {
    return confirmEpoch(partition, this.#config['min.insync.replicas'], async (follower) => {
      const { errorCode } = await this.#listOffset(follower, partition.leaderEpoch, 'latest')
      if (errorCode === ErrorCode.FENCED_LEADER_EPOCH) return 'newer'
      return errorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER || errorCode === ErrorCode.UNKNOWN_LEADER_EPOCH
        ? 'notNewer'
        : 'unknown'
    })
  }

  #listOffset(broker: number, leaderEpoch: number, which: 'earliest' | 'latest') {
    return this.#reads.listOffset({ broker, topic: SCHEMAS_TOPIC, partition: 0, leaderEpoch }, which)
  }

  async read({ topicId, offset }: Position, lastFetchedEpoch: number): Promise<Buffer | undefined> {
    const { leader: broker, leaderEpoch } = this.#partition
    const asked = { broker, topic: SCHEMAS_TOPIC, partition: 0, leaderEpoch }
    const answer = await this.#reads.fetch(asked, topicId, { fetchOffset: offset, lastFetchedEpoch })
    if (answer !== undefined) check(answer.errorCode)
    return answer?.records
  }

  async append({ topicId, offset }: Position, records: Buffer): Promise<boolean> {
    const { leader } = this.#partition
    const { errorCode, errorMessage } = await (leader === this.#nodeId
      ? this.#appendHere(topicId, offset, records)
      : this.#appendAt(leader, topicId, offset, records))
    if (errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) return false
    if (errorCode === ErrorCode.MESSAGE_TOO_LARGE)
      throw new RegistryError(CODE.TOO_LARGE, `The change exceeds max.message.bytes of the topic ${SCHEMAS_TOPIC}.`)
    if (LASTING.includes(errorCode)) {
      const reason = errorMessage ?? errorName(errorCode)
      throw new RegistryError(CODE.STORE, `Broker ${leader} refuses the records for ${SCHEMAS_TOPIC}: ${reason}.`)
    }
    check(errorCode)
    return true
  }

  async #appendHere(topicId: string, expectedOffset: number, records: Buffer) {
    const entries = [{ topic: SCHEMAS_TOPIC, topicId, partition: 0, records, expectedOffset }]
    const request = { acks: -1, timeoutMs: REQUEST_MS, origin: 'client', apiVersion: PRODUCE_VERSION, entries } as const
    return (await this.#broker.replicas.append(request))[0]!
  }

  async #appendAt(leader: number, topicId: string, offset: number, records: Buffer) {
    BatchView.at(records).setBaseOffset(offset)
    const topicData = [{ name: SCHEMAS_TOPIC, topicId, partitionData: [{ index: 0, records }] }]
    const request = { transactionalId: null, acks: -1, timeoutMs: REQUEST_MS, topicData }
    const { responses } = await this.#brokers.sendAlone(leader, API_KEY.PRODUCE, request, 2 * REQUEST_MS)
    return responses[0]!.partitionResponses[0]!
  }

  close(): void {
    this.#brokers.close()
  }

  get #components(): NodeComponents {
    const components = this.#options.components()
    if (components === undefined) throw new RegistryError(CODE.STORE, 'This node is stopping.')
    return components
  }

  get #broker(): BrokerPart {
    return this.#components.broker!
  }

  get #image(): MetadataImage {
    return this.#components.loader.image
  }

  get #config() {
    return this.#options.live.effective.topicValues(topicConfig, this.#image, SCHEMAS_TOPIC)
  }

  get #topic() {
    return this.#image.topics.byName.get(SCHEMAS_TOPIC)
  }

  get #partition() {
    const partition = this.#topic?.partitions.get(0)
    if (partition === undefined || partition.leader === NO_LEADER) throw new Error('it has no leader')
    return partition
  }
}

function check(errorCode: number): void {
  if (errorCode !== ErrorCode.NONE) throw new Error(`its leader answers ${errorName(errorCode)}`)
}
