import { FetchRequest, FetchResponse } from '../../protocol/api/01-fetch.ts'
import { ListOffsetsRequest, ListOffsetsResponse } from '../../protocol/api/02-list-offsets.ts'
import type { AlterPartitionRequest, AlterPartitionResponse } from '../../protocol/api/56-alter-partition.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { decodeMetadataRecord, encodeMetadataRecord, type MetadataRecordInput } from '../../protocol/metadata/index.ts'
import type { Message } from '../../protocol/schema/message.ts'
import { Reader } from '../../protocol/wire/reader.ts'
import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import { Writer } from '../../protocol/wire/writer.ts'
import { fetch } from '../../src/api/01-fetch.ts'
import { listOffsets } from '../../src/api/02-list-offsets.ts'
import { FetchWaits } from '../../src/api/fetch-waits.ts'
import type { Handler } from '../../src/api/handler.ts'
import type { Services } from '../../src/api/services.ts'
import { type ConfigOf, defaultsOf, mergeTables } from '../../src/base/config.ts'
import { silentLogger } from '../../src/base/logger.ts'
import { KillableSystem } from '../../src/entry/library/killable-system.ts'
import { LogManager } from '../../src/log/dirs/log-manager.ts'
import { logConfig } from '../../src/log/log-config.ts'
import { topicConfig } from '../../src/log/topic-config.ts'
import { MetadataDelta } from '../../src/metadata/delta.ts'
import { EffectiveConfig } from '../../src/metadata/effective-config.ts'
import { EMPTY_IMAGE, type MetadataImage, type PartitionImage, RESOURCE } from '../../src/metadata/image.ts'
import { replicaConfig } from '../../src/replica/config.ts'
import { FetchSessionCache } from '../../src/replica/fetch-session/fetch-session.ts'
import type { Partition } from '../../src/replica/partition.ts'
import type { LeaderLink, PartitionAnswer } from '../../src/replica/ports.ts'
import { ReplicaManager } from '../../src/replica/replica-manager.ts'
import { FetchSet } from '../../src/replica/serve/fetch-set.ts'
import type {
  FetchRequest as Fetch,
  FetchPartition,
  FetchPartitionResult,
  ProduceResult,
} from '../../src/replica/types.ts'
import { ANONYMOUS } from '../../src/security/principal.ts'
import { ManualTime } from '../../src/testing/manual-time.ts'
import { MemoryDisk } from '../../src/testing/memory-disk.ts'
import { MemoryNetwork } from '../../src/testing/memory-network.ts'
import { SeededRandom } from '../../src/testing/seeded-random.ts'
import { batch, FETCH_VERSION, PRODUCE_VERSION } from './world.ts'

const LISTENER = { listener: 'PLAINTEXT', remote: { host: '127.0.0.1', port: 1 }, principal: ANONYMOUS }

export type BrokerConfigValues = ConfigOf<typeof logConfig> & ConfigOf<typeof replicaConfig>

/**
 * A simulated broker in a replication test. It has logs, a replica manager, and handlers for the requests of other
 * brokers.
 */
export class Node {
  readonly id: number
  readonly disk: MemoryDisk
  /**
   * Whether new metadata records reach this broker. A test sets it to false to leave the broker with stale metadata.
   */
  receivesMetadata = true
  /**
   * Whether the broker's network works. While this is false, the broker neither sends requests nor receives responses.
   */
  isConnected = true
  /** The broker epoch that this broker got when it last registered. */
  epoch = -1
  image: MetadataImage = EMPTY_IMAGE
  /** The open connections to leaders. */
  readonly links = new Set<LeaderLink>()
  /** Sees each Fetch request of this broker, and returns the request that the other broker gets. */
  onFetch = (request: typeof FetchRequest.Input): typeof FetchRequest.Input => request
  /** Sees each partition of the Fetch responses to this broker, and returns the fields to replace. */
  onAnswer: ((answer: PartitionAnswer) => Partial<PartitionAnswer>) | undefined
  readonly #cluster: Cluster
  #parts: { system: KillableSystem; logs: LogManager; replicas: ReplicaManager; api: Map<number, Handler> } | undefined
  #applied = 0
  #death: { promise: Promise<never>; die: () => void } | undefined

  constructor(id: number, cluster: Cluster) {
    this.id = id
    this.#cluster = cluster
    this.disk = new MemoryDisk({ wallMs: () => cluster.time.wallMs() })
  }

  get isUp(): boolean {
    return this.#parts !== undefined
  }

  get replicas(): ReplicaManager {
    return this.#parts!.replicas
  }

  get logs(): LogManager {
    return this.#parts!.logs
  }

  partition(topic = 't', index = 0): Partition {
    return this.replicas.partition(topic, index)!
  }

  async start(): Promise<void> {
    const { time, values } = this.#cluster
    const network = new MemoryNetwork({ timers: time }).host(`b${this.id}`)
    const random = new SeededRandom(this.id)
    const system = new KillableSystem({ clock: time, timers: time, random, disk: this.disk, network })
    const logs = await LogManager.start({ system, dirs: ['/data'], config: values, logger: silentLogger })
    const configs = new EffectiveConfig(this.id, {
      topicTable: topicConfig,
      brokerTable: mergeTables(logConfig, replicaConfig),
      given: new Map(),
      values,
    })
    const replicas = new ReplicaManager({
      brokerId: this.id,
      system,
      config: values,
      logs,
      topicConfig: (image, topic) => configs.topicValues(topicConfig, image, topic),
      logger: silentLogger,
      replication: {
        links: { connect: (leaderId) => this.#connect(leaderId) },
        controller: { alterPartition: (request) => this.#cluster.alterPartition(this, request) },
        brokerEpoch: () => this.epoch,
      },
    })
    const services = {
      replicas,
      image: () => this.image,
      fetchWaits: new FetchWaits({ 'odradek.fetch.min.wait.ms': -1 }, () => false, time),
      fetchSessions: new FetchSessionCache({ clock: time, random, slots: 1000 }),
    } as unknown as Services
    const api = new Map([fetch(services), listOffsets(services)].map((handler) => [handler.key, handler]))
    let die = () => {}
    const promise = new Promise<never>((_, reject) => {
      die = () => reject(new Error(`broker ${this.id} is dead`))
    })
    promise.catch(() => {})
    this.#death = { promise, die }
    this.#parts = { system, logs, replicas, api }
    this.image = EMPTY_IMAGE
    this.#applied = 0
  }

  /**
   * Stops the broker abruptly, like kill -9. Data that the broker has written to its files survives, even without an
   * fsync.
   */
  kill(): void {
    const { system, replicas } = this.#parts!
    system.kill()
    replicas.fetchers?.close()
    this.#parts = undefined
    this.#death!.die()
  }

  /** Stops the broker and drops everything that was not synced. */
  losePower(): void {
    this.kill()
    this.disk.crash('synced')
  }

  /** Stops the broker after flushing its logs and writing the checkpoints. */
  async stop(): Promise<void> {
    const { replicas, logs } = this.#parts!
    replicas.shutdown()
    await logs.shutdown()
    this.#parts = undefined
    this.#death!.die()
  }

  /** Compacts without a look at the other replicas, as Apache Kafka and earlier releases do. */
  compactAlone(): Promise<void> {
    for (const { log } of this.replicas.partitions()) log.compaction.compactedElsewhere = () => undefined
    return this.logs.cleaner.compactNow()
  }

  /** Applies new records of the metadata log. */
  applyMetadata(): void {
    if (!this.isUp || !this.receivesMetadata) return
    const records = this.#cluster.records.slice(this.#applied)
    if (records.length === 0) return
    const delta = new MetadataDelta(this.image)
    for (const record of records) delta.replay(decodeMetadataRecord(encodeMetadataRecord(record)))
    this.#applied = this.#cluster.records.length
    this.image = delta.apply(this.#applied - 1, 0)
    this.replicas.applyChanges(delta.topics.localChanges(this.id), delta.configs, this.image)
  }

  /**
   * Handles a request from another broker. The request and the response are encoded and decoded, as they would be on a
   * real network.
   */
  async serve<Q extends Message<never>, S extends Message<never>>(
    request: Q,
    response: S,
    version: number,
    body: Q['Input'],
  ): Promise<S['T']> {
    const { api } = this.#parts!
    const handler = api.get(request.key)!
    const decoded = request.decode(new Reader(bytesOf(request, version, body)), version)
    const context = { apiVersion: version, clientId: 'broker', connection: LISTENER }
    const answer = await handler.handle(decoded, context)
    return response.decode(new Reader(bytesOf(response, version, answer as S['Input'])), version)
  }

  /**
   * Waits until `isConnected` is true. A test sets `isConnected` to false to pause the broker, and back to true to
   * resume the broker.
   */
  async #untilResumed(closed: Promise<never>): Promise<void> {
    while (!this.isConnected)
      await Promise.race([closed, new Promise<void>((resolve) => this.#cluster.held.push(resolve))])
  }

  async #connect(leaderId: number): Promise<LeaderLink> {
    const leader = this.#cluster.node(leaderId)
    if (!leader.isUp) throw new Error(`broker ${leaderId} cannot be reached`)
    const death = leader.#death!.promise
    let close = () => {}
    const closed = new Promise<never>((_, reject) => {
      close = () => reject(new Error('the link is closed'))
    })
    closed.catch(() => {})
    const life = leader.#death
    const send = async <Q extends Message<never>, S extends Message<never>>(
      request: Q,
      response: S,
      version: number,
      body: Q['Input'],
    ): Promise<S['T']> => {
      await this.#untilResumed(closed)
      if (leader.#death !== life || !leader.isUp) return death
      const answer = await Promise.race([closed, death, leader.serve(request, response, version, body)])
      await this.#untilResumed(closed)
      for (const { partitions } of (answer as Partial<FetchResponse>).responses ?? [])
        for (const partition of partitions) Object.assign(partition, this.onAnswer?.(partition))
      return answer
    }
    const link: LeaderLink = {
      fetch: (request, version) => {
        this.#cluster.fetches += 1
        return send(FetchRequest as never, FetchResponse as never, version, this.onFetch(request) as never)
      },
      listOffsets: (request, version) =>
        send(ListOffsetsRequest as never, ListOffsetsResponse as never, version, request as never),
      close: () => {
        this.links.delete(link)
        close()
      },
    }
    this.links.add(link)
    return link
  }
}

function bytesOf<M extends Message<never>>(message: M, version: number, value: M['Input']): Buffer {
  const writer = new Writer()
  message.encode(writer, version, value)
  return Buffer.concat(writer.finish())
}

interface TopicSpec {
  replicas?: number[]
  isr?: number[]
  leader?: number
  config?: Record<string, string>
}

/** Brokers that replicate from each other, with a minimal controller. All of them share one manual clock. */
export class Cluster {
  readonly time = new ManualTime()
  readonly values: BrokerConfigValues
  readonly nodes: Node[] = []
  /** The metadata log. */
  readonly records: MetadataRecordInput[] = []
  /** All AlterPartition requests that the controller has received. */
  readonly alterRequests: (typeof AlterPartitionRequest.Input)[] = []
  /** While this is false, the controller holds back its responses to AlterPartition. */
  controllerResponds = true
  /**
   * The errors that the controller will return in its next AlterPartition responses, one entry per response. `topLevel`
   * fails the whole request, and `partition` fails each partition in the request.
   */
  nextErrors: { topLevel?: ErrorCode; partition?: ErrorCode }[] = []
  fetches = 0
  held: (() => void)[] = []
  image: MetadataImage = EMPTY_IMAGE
  #topics = 0

  static async start(options: { brokers?: number; config?: Partial<BrokerConfigValues>; racks?: boolean } = {}) {
    const { brokers = 3, config = {}, racks = false } = options
    const cluster = new Cluster(config)
    for (let id = 1; id <= brokers; id++) {
      cluster.nodes.push(new Node(id, cluster))
      await cluster.start(id, racks ? `r${id}` : null)
    }
    return cluster
  }

  private constructor(config: Partial<BrokerConfigValues>) {
    this.values = { ...defaultsOf(mergeTables(logConfig, replicaConfig)), ...config }
    this.write({ type: 'FeatureLevelRecord', version: 0, value: { name: 'metadata.version', featureLevel: 30 } })
  }

  node(id: number): Node {
    return this.nodes[id - 1]!
  }

  /** Starts, registers and unfences a broker. */
  async start(id: number, rack: string | null = this.image.cluster.brokers.get(id)?.rack ?? null): Promise<void> {
    await this.node(id).start()
    this.register(id, rack)
    this.fence(id, false)
  }

  /** Registers a new incarnation of a broker. The broker starts out fenced. */
  register(id: number, rack: string | null = null): void {
    const node = this.node(id)
    node.epoch = this.records.length
    this.write({
      type: 'RegisterBrokerRecord',
      version: 3,
      value: {
        brokerId: id,
        incarnationId: `broker${String(node.epoch).padStart(15, '0')}A`,
        brokerEpoch: BigInt(node.epoch),
        endPoints: [{ name: 'PLAINTEXT', host: `b${id}`, port: 9092, securityProtocol: 0 }],
        features: [],
        rack,
        fenced: true,
        logDirs: [],
      },
    })
  }

  fence(id: number, fenced = true): void {
    const { epoch } = this.image.cluster.brokers.get(id)!
    const value = { brokerId: id, brokerEpoch: BigInt(epoch), fenced: fenced ? 1 : -1, logDirs: [] }
    this.write({ type: 'BrokerRegistrationChangeRecord', version: 1, value })
  }

  kill(id: number): void {
    this.node(id).kill()
  }

  /** Appends to the metadata log, and passes the records on to the brokers. */
  write(...records: MetadataRecordInput[]): void {
    const delta = new MetadataDelta(this.image)
    for (const record of records) delta.replay(decodeMetadataRecord(encodeMetadataRecord(record)))
    this.records.push(...records)
    this.image = delta.apply(this.records.length - 1, 0)
    for (const node of this.nodes) node.applyMetadata()
  }

  createTopic(name = 't', spec: TopicSpec = {}): void {
    const { replicas = [1, 2, 3], config = {} } = spec
    const topicId = `topic${String(++this.#topics).padStart(16, '0')}A`
    this.write(
      { type: 'TopicRecord', version: 0, value: { name, topicId } },
      ...Object.entries(config).map(([key, value]) => configRecord(RESOURCE.TOPIC, name, key, value)),
      {
        type: 'PartitionRecord',
        version: 1,
        value: {
          partitionId: 0,
          topicId,
          replicas,
          isr: spec.isr ?? replicas,
          removingReplicas: [],
          addingReplicas: [],
          leader: spec.leader ?? replicas[0]!,
          leaderEpoch: 0,
          partitionEpoch: 0,
          directories: replicas.map(() => ZERO_UUID),
        },
      },
    )
  }

  deleteTopic(name: string): void {
    this.write({ type: 'RemoveTopicRecord', version: 0, value: { topicId: this.topic(name).id } })
  }

  setConfig(type: number, resource: string, key: string, value: string): void {
    this.write(configRecord(type, resource, key, value))
  }

  change(
    fields: { leader?: number; isr?: number[]; replicas?: number[]; addingReplicas?: number[] },
    topic = 't',
  ): void {
    const value = { partitionId: 0, topicId: this.topic(topic).id, ...fields }
    this.write({ type: 'PartitionChangeRecord', version: 1, value })
  }

  topic(name = 't') {
    return this.image.topics.byName.get(name)!
  }

  registration(topic = 't'): PartitionImage {
    return this.topic(topic).partitions.get(0)!
  }

  leader(topic = 't'): Node {
    return this.node(this.registration(topic).leader)
  }

  /** Holds back all requests and responses of these brokers. */
  pause(...ids: number[]): void {
    for (const id of ids) this.node(id).isConnected = false
  }

  resume(...ids: number[]): void {
    for (const id of ids) this.node(id).isConnected = true
    this.release()
  }

  release(): void {
    for (const go of this.held.splice(0)) go()
  }

  /** Lets pending work run without advancing the simulated clock, and then returns the result of the promise. */
  async settled<T>(promise: Promise<T>): Promise<T> {
    await this.time.settle()
    return promise
  }

  run(ms: number): Promise<void> {
    return this.time.run(ms)
  }

  /**
   * Appends records to partition 0 through one broker, by default the leader. An append with acks=all waits for the
   * followers to fetch, so the returned promise might stay pending until the test advances the clock.
   */
  append(
    values: readonly string[],
    more: { acks?: number; timeoutMs?: number; via?: Node; topic?: string } = {},
  ): Promise<ProduceResult> {
    const { acks = -1, timeoutMs = 30_000, topic = 't', via = this.leader(topic) } = more
    const entry = { topic, topicId: ZERO_UUID, partition: 0, records: batch(values) }
    const request = { acks, timeoutMs, origin: 'client' as const, apiVersion: PRODUCE_VERSION, entries: [entry] }
    return via.replicas.append(request).then(([result]) => result!)
  }

  /** Fetches from a broker as a consumer. */
  async read(
    node: Node,
    fetchOffset: number,
    more: Partial<Fetch> & Partial<FetchPartition> = {},
  ): Promise<FetchPartitionResult> {
    const { replicaId = -1, maxWaitMs = 0, minBytes = 1, rackId = '', replicaEpoch = -1, ...partition } = more
    const results = await node.replicas.fetch(
      {
        replicaId,
        replicaEpoch,
        maxWaitMs,
        minBytes,
        maxBytes: 1024 * 1024,
        isolationLevel: 0,
        apiVersion: FETCH_VERSION,
        rackId,
      },
      FetchSet.of([
        {
          topic: 't',
          topicId: ZERO_UUID,
          partition: 0,
          fetchOffset,
          currentLeaderEpoch: -1,
          lastFetchedEpoch: -1,
          logStartOffset: -1,
          partitionMaxBytes: 1024 * 1024,
          ...partition,
        },
      ]),
    )
    return results[0]!
  }

  /** Returns the concatenated contents of the partition's segment files on a broker's disk. */
  bytes(id: number, topic = 't'): Buffer {
    const files = [...this.node(id).disk.files()].filter(
      ([path]) => path.startsWith(`/data/${topic}-0/`) && path.endsWith('.log'),
    )
    return Buffer.concat(files.map(([, content]) => content))
  }

  /**
   * Handles an AlterPartition request in place of the controller. It makes only the most important of the real
   * controller's checks.
   */
  async alterPartition(node: Node, request: typeof AlterPartitionRequest.Input): Promise<AlterPartitionResponse> {
    this.alterRequests.push(request)
    while (!this.controllerResponds) await new Promise<void>((resolve) => this.held.push(resolve))
    await Promise.resolve()
    const forced = this.nextErrors.shift() ?? {}
    if (forced.topLevel !== undefined) return { throttleTimeMs: 0, errorCode: forced.topLevel, topics: [] }
    const changes: MetadataRecordInput[] = []
    const topics = request.topics.map(({ topicId = ZERO_UUID, partitions }) => ({
      topicName: '',
      topicId,
      partitions: partitions.map((asked) => {
        const now = this.image.topics.byId.get(topicId)!.partitions.get(asked.partitionIndex)!
        const members = asked.newIsrWithEpochs ?? []
        const isr = members.map(({ brokerId }) => brokerId)
        const errorCode = forced.partition ?? this.#verdict(node, asked, now)
        if (errorCode === ErrorCode.NONE)
          changes.push({
            type: 'PartitionChangeRecord',
            version: 1,
            value: { partitionId: asked.partitionIndex, topicId, isr },
          })
        return {
          partitionIndex: asked.partitionIndex,
          errorCode,
          leaderId: now.leader,
          leaderEpoch: now.leaderEpoch,
          isr: errorCode === ErrorCode.NONE ? isr : [],
          leaderRecoveryState: 0,
          partitionEpoch: now.partitionEpoch + 1,
        }
      }),
    }))
    if (changes.length > 0) this.write(...changes)
    return { throttleTimeMs: 0, errorCode: ErrorCode.NONE, topics }
  }

  #verdict(
    node: Node,
    asked: (typeof AlterPartitionRequest.Input)['topics'][number]['partitions'][number],
    now: PartitionImage,
  ): ErrorCode {
    if (now.leader !== node.id || asked.leaderEpoch < now.leaderEpoch) return ErrorCode.FENCED_LEADER_EPOCH
    if (asked.partitionEpoch < now.partitionEpoch) return ErrorCode.INVALID_UPDATE_VERSION
    const isEligible = ({ brokerId, brokerEpoch = -1n }: { brokerId: number; brokerEpoch?: bigint | undefined }) => {
      const broker = this.image.cluster.brokers.get(brokerId)
      return broker !== undefined && !broker.fenced && (brokerEpoch === -1n || Number(brokerEpoch) === broker.epoch)
    }
    return (asked.newIsrWithEpochs ?? []).every(isEligible) ? ErrorCode.NONE : ErrorCode.INELIGIBLE_REPLICA
  }
}

const configRecord = (
  resourceType: number,
  resourceName: string,
  name: string,
  value: string,
): MetadataRecordInput => ({
  type: 'ConfigRecord',
  version: 0,
  value: { resourceType, resourceName, name, value },
})

/** A wait that is long enough for all followers to learn the high watermark, which takes several rounds of fetching. */
export const ROUNDS_MS = 2_000

/** Returns a cluster with topic t (three replicas, min.insync.replicas 2), led by broker 1 and fully in sync. */
export async function clusterWithTopic(
  options: Parameters<typeof Cluster.start>[0] & { topic?: TopicSpec } = {},
): Promise<Cluster> {
  const { topic = {}, ...rest } = options
  const cluster = await Cluster.start(rest)
  cluster.createTopic('t', { ...topic, config: { 'min.insync.replicas': '2', ...topic.config } })
  await cluster.run(ROUNDS_MS)
  return cluster
}
