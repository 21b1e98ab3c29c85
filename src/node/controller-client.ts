import { CONFIG_OPERATION } from '../../protocol/api/44-incremental-alter-configs.ts'
import { API_KEY, type ApiKey, type ApiOf } from '../../protocol/api/index.ts'
import { ErrorCode, ProtocolError } from '../../protocol/errors.ts'
import type { Forwarded } from '../api/services.ts'
import type { Offset } from '../base/brand.ts'
import { addressBytes } from '../base/ip-address.ts'
import type { ClientConnection } from '../base/request.ts'
import type { TopicOnDemand } from '../controller/controller.ts'
import { type MetadataImage, RESOURCE } from '../metadata/image.ts'
import { PeerPool } from '../net/peer-pool.ts'
import { inMetadataTopic } from '../raft/partition.ts'
import type { Voter } from '../raft/types.ts'
import type { ReplicationPorts } from '../replica/ports.ts'
import { encodePrincipal } from '../security/principal.ts'
import { fewestReplicas, waitsForBrokers } from './config/internal-replicas.ts'
import { ControllerChannel } from './controller-channel.ts'
import type { ImageWatch } from './image-watch.ts'
import type { NodeResources } from './node-resources.ts'

/** After creating a topic, a broker waits at most this long for the topic to appear in its metadata image. */
const TOPIC_APPEARS_MS = 5000
const TOPIC_CREATION_MS = 30_000
const PRODUCER_IDS_MS = 5000
/**
 * The time limit for an AlterPartition request. If no response arrives within this time, the partition's leader
 * proposes the ISR change again. Apache Kafka has no such limit.
 */
const ALTER_PARTITION_MS = 30_000
/** Time limit for a forwarded request, including retries after a change of the controller, as in Apache Kafka. */
const FORWARDING_MS = 60_000
/** If one of these is repeated, the response says that the work was not done, as with TOPIC_ALREADY_EXISTS. */
const NOT_IDEMPOTENT: ReadonlySet<number> = new Set([
  API_KEY.CREATE_TOPICS,
  API_KEY.DELETE_TOPICS,
  API_KEY.CREATE_PARTITIONS,
  API_KEY.DELETE_ACLS,
  API_KEY.ALTER_USER_SCRAM_CREDENTIALS,
])

export interface TopicOutcome {
  readonly errorCode: ErrorCode
  readonly errorMessage: string | null
}

/** Sends this node's requests to the active controller, which may be in the same process. */
export class ControllerClient {
  readonly #resources: NodeResources
  readonly #watch: ImageWatch
  readonly #callLocal: (key: ApiKey, body: unknown) => Promise<unknown>
  readonly #channels = new Map<string, ControllerChannel>()
  readonly #toVoters: PeerPool
  /** The epoch of a controller that has denied this node DESCRIBE on the cluster. Each denial is a line in its log. */
  #deniedEpoch = -1
  /** The internal topics of which the log has said that they wait for brokers. */
  readonly #waiting = new Set<string>()

  /** Creates the client. `callLocal` sends a request to the controller in this process, without the network. */
  constructor(
    resources: NodeResources,
    watch: ImageWatch,
    callLocal: (key: ApiKey, body: unknown) => Promise<unknown>,
  ) {
    this.#resources = resources
    this.#watch = watch
    this.#callLocal = callLocal
    const clientId = `broker-${resources.setup.config.values['node.id']}-to-voters`
    this.#toVoters = new PeerPool(resources.connectors.toControllers, { clientId })
    resources.quorum.onLeaderChange(() => {
      for (const channel of this.#channels.values()) channel.dropFormerLeaders()
    })
  }

  /**
   * Returns the channel to the controller for one kind of request, which `purpose` names. Each kind has its own
   * connection, so that its requests do not wait behind requests of other kinds.
   */
  channel(purpose: string): ControllerChannel {
    const open = this.#channels.get(purpose)
    if (open !== undefined) return open
    const { system, setup, connectors, quorum } = this.#resources
    const nodeId = setup.config.values['node.id']
    const channel = new ControllerChannel({
      system,
      nodeId,
      clientId: `broker-${nodeId}-${purpose}`,
      connector: connectors.toControllers,
      leader: () => quorum.leader,
      callLocal: this.#callLocal,
    })
    this.#channels.set(purpose, channel)
    return channel
  }

  /** Resolves when at least `count` brokers are registered, or after `timeoutMs`. */
  async awaitBrokers(count: number, timeoutMs: number): Promise<void> {
    await this.#watch.until(({ cluster }) => cluster.brokers.size >= count, timeoutMs)
  }

  /**
   * Creates a topic, and then waits at most TOPIC_APPEARS_MS for the topic to appear in this node's metadata image. If
   * the controller refuses to create the topic, the result holds the controller's error.
   */
  async createTopic(
    { validateOnly = false, ...topic }: TopicOnDemand & { readonly validateOnly?: boolean },
    timeoutMs = TOPIC_CREATION_MS,
  ): Promise<TopicOutcome> {
    const wanted = {
      ...topic,
      numPartitions: this.#orOwn('num.partitions', topic.numPartitions),
      replicationFactor: this.#orOwn('default.replication.factor', topic.replicationFactor),
      configs: [...topic.configs],
      assignments: [],
    }
    const request = { topics: [wanted], timeoutMs, validateOnly }
    const { topics } = await this.channel('to-controller').send(API_KEY.CREATE_TOPICS, request, { timeoutMs })
    const { errorCode, errorMessage } = topics[0]!
    if (!validateOnly && (errorCode === ErrorCode.NONE || errorCode === ErrorCode.TOPIC_ALREADY_EXISTS))
      await this.#watch.until(({ topics }) => topics.byName.has(topic.name), TOPIC_APPEARS_MS)
    const reason = errorCode === ErrorCode.INVALID_REPLICATION_FACTOR ? this.#noteWaiting(wanted) : undefined
    return { errorCode: errorCode as ErrorCode, errorMessage: reason ?? errorMessage }
  }

  /** Returns the fewest replicas with which an internal topic may be created. */
  fewestReplicas(topic: string): number {
    return fewestReplicas(this.#resources.setup.config, this.#resources.quorum, topic)?.count ?? 1
  }

  /** If a refused topic is internal and may not have fewer replicas, returns why it waits, and logs that once. */
  #noteWaiting({ name, replicationFactor }: TopicOnDemand): string | undefined {
    const { setup, quorum, logger } = this.#resources
    const fewest = fewestReplicas(setup.config, quorum, name)
    if (fewest === undefined || replicationFactor > fewest.count) return undefined
    const reason = waitsForBrokers(name, replicationFactor, fewest.key)
    if (!this.#waiting.has(name)) logger.warn(reason)
    this.#waiting.add(name)
    return reason
  }

  /** Replaces -1 by this broker's setting. Only if it has none does the controller's apply, as in Apache Kafka. */
  #orOwn(key: 'num.partitions' | 'default.replication.factor', asked: number): number {
    const { given, values } = this.#resources.setup.config
    return asked === -1 && given.has(key) ? values[key] : asked
  }

  /** Reserves a block of producer ids for this broker. */
  async allocateProducerIds(brokerEpoch: bigint): Promise<{ first: number; length: number }> {
    const brokerId = this.#resources.setup.config.values['node.id']
    const { errorCode, producerIdStart, producerIdLen } = await this.channel('to-controller').send(
      API_KEY.ALLOCATE_PRODUCER_IDS,
      { brokerId, brokerEpoch },
      { timeoutMs: PRODUCER_IDS_MS },
    )
    if (errorCode !== ErrorCode.NONE) throw new ProtocolError(errorCode as ErrorCode)
    return { first: Number(producerIdStart), length: producerIdLen }
  }

  /**
   * Returns an image with every change that was committed before this call. A replaced controller still answers
   * queries, so this has a record committed: the one for a block of producer ids, which are plentiful.
   */
  async currentImage(brokerEpoch: bigint): Promise<MetadataImage> {
    const { first } = await this.allocateProducerIds(brokerEpoch)
    if (await this.#watch.until(({ producerIds }) => producerIds.next > first, PRODUCER_IDS_MS))
      return this.#resources.quorum.loader.image
    throw new ProtocolError(ErrorCode.REQUEST_TIMED_OUT, 'this node lags behind the metadata log')
  }

  /** Sets default configs of all brokers, or removes them with null. Resolves when this node's image has the change. */
  async setDefaultConfigs(changes: Readonly<Record<string, string | null>>): Promise<void> {
    const configs = Object.entries(changes).map(([name, value]) => ({
      name,
      value,
      configOperation: value === null ? CONFIG_OPERATION.DELETE : CONFIG_OPERATION.SET,
    }))
    const request = { resources: [{ resourceType: RESOURCE.BROKER, resourceName: '', configs }], validateOnly: false }
    const channel = this.channel('to-controller')
    const { responses } = await channel.send(API_KEY.INCREMENTAL_ALTER_CONFIGS, request, { timeoutMs: PRODUCER_IDS_MS })
    const { errorCode, errorMessage } = responses[0]!
    if (errorCode !== ErrorCode.NONE) throw new ProtocolError(errorCode as ErrorCode, errorMessage ?? undefined)
    const isApplied = (image: MetadataImage) =>
      configs.every(({ name, value }) => (image.configs.of(RESOURCE.BROKER, '').get(name) ?? null) === value)
    if (!(await this.#watch.until(isApplied, PRODUCER_IDS_MS)))
      throw new ProtocolError(ErrorCode.REQUEST_TIMED_OUT, 'this node lags behind the metadata log')
  }

  readonly alterPartition: ReplicationPorts['controller']['alterPartition'] = (request) =>
    this.channel('alter-partition').send(API_KEY.ALTER_PARTITION, request, { timeoutMs: ALTER_PARTITION_MS })

  /**
   * Forwards a client's request to the active controller in an Envelope (KIP-590). Resolves with the bytes of the
   * controller's response, including the response header. If forwarding fails, resolves with the error code to send to
   * the client.
   */
  async forward(frame: Buffer, { remote, principal }: ClientConnection): Promise<Forwarded | ErrorCode> {
    const apiKey = frame.readInt16BE(0)
    const envelope = {
      requestData: frame,
      requestPrincipal: encodePrincipal(principal),
      clientHostAddress: addressBytes(remote.host),
    }
    try {
      const { errorCode, responseData, committedEnd } = await this.channel('forwarding').send(
        API_KEY.ENVELOPE,
        envelope,
        {
          timeoutMs: FORWARDING_MS,
          awaitsFormer: NOT_IDEMPOTENT.has(apiKey),
        },
      )
      if (errorCode === ErrorCode.NONE && responseData !== null) return { response: responseData, committedEnd }
      return errorCode === ErrorCode.UNSUPPORTED_VERSION ? errorCode : ErrorCode.UNKNOWN_SERVER_ERROR
    } catch (error) {
      if (error instanceof ProtocolError) return error.code
      throw error
    }
  }

  /** Asks the active controller for the high watermark of the metadata log. Resolves with -1 if it refuses. */
  async committedEnd(timeoutMs: number): Promise<Offset> {
    const { epoch } = this.#resources.quorum
    if (epoch === this.#deniedEpoch) return -1
    const channel = this.channel('committed-end')
    const { errorCode, topics } = await channel.send(
      API_KEY.DESCRIBE_QUORUM,
      { topics: inMetadataTopic({}) },
      { timeoutMs },
    )
    if (errorCode === ErrorCode.CLUSTER_AUTHORIZATION_FAILED) this.#deniedEpoch = epoch
    return topics[0]?.partitions[0]?.highWatermark ?? -1
  }

  /** Sends a request to a voter, whether or not it is the active controller. The request is not repeated. */
  async askVoter<Key extends ApiKey>(
    { id, endpoints }: Voter,
    key: Key,
    body: ApiOf<Key>['request']['Input'],
    timeoutMs: number,
  ): Promise<ApiOf<Key>['response']['T']> {
    const listener = this.#resources.setup.config.values['controller.listener.names']?.split(',')[0]?.trim()
    const endpoint = endpoints.find(({ name }) => name === listener?.toUpperCase()) ?? endpoints[0]
    if (endpoint === undefined) throw new Error(`voter ${id} has no address`)
    return this.#toVoters.send({ ...endpoint, id }, key, body, timeoutMs)
  }

  close(): void {
    this.#toVoters.close()
    for (const channel of this.#channels.values()) channel.close()
  }
}
