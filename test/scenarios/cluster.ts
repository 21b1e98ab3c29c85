import type { Test } from 'tap'
import type { ProduceResponse } from '../../protocol/api/00-produce.ts'
import type { FetchResponse } from '../../protocol/api/01-fetch.ts'
import { API_KEY, type ApiKey, type ApiOf } from '../../protocol/api/index.ts'
import type { MetadataImage, PartitionImage, TopicImage } from '../../src/metadata/image.ts'
import { PeerError, type SendOptions } from '../../src/net/peer.ts'
import type { SaslClientAuthenticator } from '../../src/net/sasl-client-authenticator.ts'
import { factorsFor } from '../../src/node/config/internal-replicas.ts'
import type { NodeComponents } from '../../src/node/node-components.ts'
import { decodeBatches, type MetadataBatch } from '../../src/quorum/batches.ts'
import type { Partition } from '../../src/replica/partition.ts'
import { batchOf, valuesOf } from '../api/harness.ts'
import { ImageChecker } from '../sim/checkers/image-checker.ts'
import { PartitionChecker } from '../sim/checkers/partition-checker.ts'
import { QuorumChecker } from '../sim/checkers/quorum-checker.ts'
import { RecoveryChecker } from '../sim/checkers/recovery-checker.ts'
import { firstVoters } from '../sim/cluster.ts'
import type { ClusterClient } from '../sim/cluster-client.ts'
import { findUnhealthy } from '../sim/progress.ts'
import type { SimNode, SimNodeOptions } from '../sim/sim-node.ts'
import { Workload } from '../sim/workload.ts'
import { World } from '../sim/world.ts'

export const CLIENT_PORT = 9092
export const CONTROLLER_PORT = 9093
const STEP_MS = 20
const LIMIT_MS = 60_000
/** The base for the node ids of controller-only nodes, which are numbered from 101. */
const CONTROLLERS = 100

export type Config = Readonly<Record<string, string>>
type ProduceAnswer = ProduceResponse['responses'][number]['partitionResponses'][number]
type FetchAnswer = FetchResponse['responses'][number]['partitions'][number]

export interface TopicSpec {
  readonly partitions?: number
  readonly replicationFactor?: number
  /** The broker ids of each partition's replicas. Set this field instead of `partitions` and `replicationFactor`. */
  readonly replicas?: readonly (readonly number[])[]
  readonly configs?: Config
}

export interface ClusterSpec {
  /** Number of brokers. Default 3. */
  readonly brokers?: number
  /**
   * The number of dedicated controller nodes, whose ids start at 101. By default there are none, and the first three
   * brokers are also controllers.
   */
  readonly controllers?: number
  /** If true, the quorum is dynamic (KIP-853): its voter set is stored in the metadata log and can be changed. */
  readonly dynamic?: boolean
  readonly config?: Config
  /** By default, fewer than three brokers get the replication factors for their internal topics. */
  readonly statesFactors?: boolean
  /** Additional settings of one node. */
  readonly nodeConfig?: (id: number) => Config
  /** The topics to create. The default is `t`, with one partition on brokers 1, 2 and 3. */
  readonly topics?: Readonly<Record<string, TopicSpec>>
  /** The SASL login with which the test's client starts. */
  readonly login?: SaslClientAuthenticator
  /**
   * Whether the simulator keeps checking the cluster's invariants while it runs. A scenario that loses committed
   * records on purpose sets this to false.
   */
  readonly isChecked?: boolean
  /** Called before the nodes start. */
  readonly prepare?: (world: World) => void
}

/** Runs complete nodes on simulated machines (test/sim) under the control of a test. */
export class ScenarioCluster {
  readonly world = new World(1)
  readonly workload: Workload
  readonly client: ClusterClient
  readonly #flags: Config
  readonly #spec: ClusterSpec
  readonly voters: readonly number[]

  constructor(spec: ClusterSpec) {
    const { brokers = 3, controllers, dynamic = false, isChecked = true } = spec
    this.#spec = spec
    const ids = Array.from({ length: brokers }, (_, i) => i + 1)
    const own = Array.from({ length: controllers ?? 0 }, (_, i) => CONTROLLERS + 1 + i)
    this.voters = controllers === undefined ? ids.slice(0, 3) : own
    const key = dynamic ? 'controller.quorum.bootstrap.servers' : 'controller.quorum.voters'
    this.#flags = {
      [key]: this.voters.map((id) => `${dynamic ? '' : `${id}@`}n${id}:${CONTROLLER_PORT}`).join(','),
      'controller.listener.names': 'CONTROLLER',
      'log.dirs': '/data',
      'default.replication.factor': String(Math.min(3, brokers)),
      ...(brokers < 3 && spec.statesFactors !== false && factorsFor(brokers)),
      'min.insync.replicas': '2',
      'offsets.topic.num.partitions': '1',
      'auto.create.topics.enable': 'false',
      ...spec.config,
    }
    for (const id of [...ids, ...own]) this.addNode(id)
    if (dynamic)
      for (const id of this.voters) this.node(id).format({ kind: 'listed', voters: firstVoters(this.voters) })
    if (isChecked)
      this.world.checkers.push(
        new QuorumChecker(this.world),
        new PartitionChecker(this.world),
        new ImageChecker(),
        new RecoveryChecker(this.world),
      )
    this.workload = new Workload(this.world, [])
    this.client = this.workload.client('client')
    if (spec.login) this.client.authenticate(spec.login)
  }

  /** Adds a simulated machine to the cluster. Its node does not run until the test calls `boot`. */
  addNode(id: number, options: SimNodeOptions = {}): SimNode {
    const isBroker = id < CONTROLLERS
    const isController = !isBroker || this.voters.includes(id)
    const roles = [...(isBroker ? ['broker'] : []), ...(isController ? ['controller'] : [])]
    const { host = `n${id}` } = options
    const listeners = [
      ...(isBroker ? [`PLAINTEXT://${host}:${CLIENT_PORT}`] : []),
      ...(isController ? [`CONTROLLER://${host}:${CONTROLLER_PORT}`] : []),
    ]
    const own = { 'node.id': String(id), 'process.roles': roles.join(','), listeners: listeners.join(',') }
    return this.world.addNode(id, { ...this.#flags, ...own, ...this.#spec.nodeConfig?.(id) }, options)
  }

  async start(): Promise<void> {
    this.#spec.prepare?.(this.world)
    for (const node of this.world.nodes) node.boot()
    await this.allInSync()
    const topics = this.#spec.topics ?? { t: { replicas: [[1, 2, 3]] } }
    for (const [name, spec] of Object.entries(topics)) await this.createTopic(name, spec)
    await this.allInSync()
  }

  node(id: number): SimNode {
    return this.world.nodes.find((node) => node.id === id)!
  }

  components(id: number): NodeComponents {
    return this.node(id).components!
  }

  /** The active controller. If several nodes consider themselves active, it is the node with the newest epoch. */
  get active(): SimNode {
    return this.world.nodes
      .filter((node) => node.components?.controller?.role.isActive)
      .sort((one, other) => other.components!.quorum.leader.epoch - one.components!.quorum.leader.epoch)[0]!
  }

  get hasController(): boolean {
    return this.active !== undefined
  }

  /** Metadata image of the active controller. */
  get image(): MetadataImage {
    return this.active.components!.loader.image
  }

  topic(name = 't'): TopicImage {
    return this.image.topics.byName.get(name)!
  }

  partition(name = 't', index = 0): PartitionImage {
    return this.topic(name).partitions.get(index)!
  }

  /** Returns a broker's replica of a partition. */
  replica(id: number, name = 't', index = 0): Partition {
    return this.components(id).broker!.replicas.partition(name, index)!
  }

  async run(ms: number): Promise<void> {
    await this.world.run(ms)
    if (this.world.violation) throw this.world.violation
  }

  /** Runs the simulation until a condition holds. Resolves with the simulated time that this took. */
  async until(holds: () => boolean, what: string, limitMs = LIMIT_MS): Promise<number> {
    const startMs = this.world.time.monotonicMs()
    for (;;) {
      const ms = this.world.time.monotonicMs() - startMs
      if (holds()) return ms
      if (ms > limitMs) throw new Error(`after ${limitMs} ms still not: ${what}`)
      await this.run(STEP_MS)
    }
  }

  /** Runs the simulation until a promise is settled. */
  async outcome<T>(work: Promise<T>, limitMs = 2 * LIMIT_MS): Promise<T> {
    let isSettled = false
    const settled = () => {
      isSettled = true
    }
    work.then(settled, settled)
    await this.until(() => isSettled, 'an outcome', limitMs)
    return work
  }

  /**
   * Runs the simulation until every node is up and has the metadata of the active controller, and every replica is in
   * sync.
   */
  async allInSync(): Promise<void> {
    await this.until(() => findUnhealthy(this.world).length === 0, 'a whole cluster').catch((error) => {
      throw new Error(`${error.message}: ${findUnhealthy(this.world).join('; ')}`)
    })
    await this.metadataApplied()
  }

  /** Runs the simulation until every running node has the metadata of the active controller. */
  async metadataApplied(): Promise<void> {
    const { offset } = this.image
    const running = this.world.nodes.filter(({ components, isPaused }) => components !== undefined && !isPaused)
    await this.until(
      () => running.every(({ components }) => components!.loader.image.offset >= offset),
      'all nodes have the metadata',
    )
  }

  async waitForController(): Promise<SimNode> {
    await this.until(() => this.hasController, 'an active controller')
    return this.active
  }

  async boot(id: number): Promise<void> {
    this.node(id).boot()
    await this.until(() => this.node(id).state === 'up', `node ${id} is up`)
  }

  /** Stops a node cleanly. */
  async stop(id: number): Promise<void> {
    const limitMs = 300_000
    this.node(id).stop(limitMs)
    await this.until(() => this.node(id).state === 'down', `node ${id} has stopped`, limitMs)
  }

  /** Cuts the network links between node `id` and each of the nodes in `others`. */
  cut(id: number, others: readonly number[]): void {
    for (const other of others) if (other !== id) this.world.network.cut(`n${id}`, `n${other}`)
  }

  heal(): void {
    this.world.network.healAll()
  }

  /**
   * Sends a request to a broker and runs the simulation until the response arrives. Rejects with a PeerError if there
   * is no response. The broker may have lost power since the connection was opened, so the request is retried once if
   * the connection is closed.
   */
  ask<Key extends ApiKey>(
    id: number,
    key: Key,
    body: ApiOf<Key>['request']['Input'],
    options: SendOptions & { port?: number } = {},
  ): Promise<ApiOf<Key>['response']['T']> {
    const send = () => this.send(id, key, body, options)
    const again = (error: unknown) => {
      if (error instanceof PeerError && error.code === 'ECLOSED') return send()
      throw error
    }
    return this.outcome(send().catch(again))
  }

  /**
   * Sends a request to a broker, but does not advance the simulation. The response arrives only after the caller has
   * advanced the simulation.
   */
  send<Key extends ApiKey>(
    id: number,
    key: Key,
    body: ApiOf<Key>['request']['Input'],
    { port = CLIENT_PORT, ...options }: SendOptions & { port?: number } = {},
  ): Promise<ApiOf<Key>['response']['T']> {
    return this.client.request({ host: `n${id}`, port }, key, body, { timeoutMs: 120_000, ...options })
  }

  /** Sends a Produce request to broker `id`, whether or not that broker leads the partition. */
  async produce(
    id: number,
    values: string[],
    { topic = 't', index = 0, acks = -1, timeoutMs = 30_000 } = {},
  ): Promise<ProduceAnswer> {
    const timestamp = Math.floor(this.world.time.wallMs())
    const topicData = [{ name: topic, partitionData: [{ index, records: batchOf(values, { timestamp }) }] }]
    const { responses } = await this.send(id, API_KEY.PRODUCE, { acks, timeoutMs, topicData }, { version: 12 })
    return responses[0]!.partitionResponses[0]!
  }

  /** Fetches from a broker as a consumer, from `offset`. */
  async fetch(id: number, offset = 0, { topic = 't', index = 0, rackId = '' } = {}): Promise<FetchAnswer> {
    const wanted = { partition: index, fetchOffset: offset, partitionMaxBytes: 1 << 20 }
    const body = {
      maxWaitMs: 0,
      minBytes: 0,
      rackId,
      topics: [{ topic, partitions: [wanted] }],
      forgottenTopicsData: [],
    }
    const { responses } = await this.ask(id, API_KEY.FETCH, body, { version: 12 })
    return responses[0]!.partitions[0]!
  }

  /** Returns all values that a consumer gets from a broker. */
  async read(id: number, topic = 't', index = 0): Promise<(string | null)[]> {
    const { records } = await this.fetch(id, 0, { topic, index })
    return records ? valuesOf(records) : []
  }

  /**
   * Reads a replica's log from its node's disk, and returns the bytes as hexadecimal text. This also works while the
   * node is down.
   */
  bytes(id: number, topic = 't', index = 0): string {
    const files = [...this.node(id).disk.files()].filter(
      ([path]) => path.startsWith(`/data/${topic}-${index}/`) && path.endsWith('.log'),
    )
    return Buffer.concat(files.map(([, content]) => content)).toString('hex')
  }

  /** Returns the batches in the metadata log of a node. */
  metadataLog(id: number): MetadataBatch[] {
    const { log } = this.components(id).quorum
    return [...log.batches(log.logStartOffset)].flatMap((bytes) => [...decodeBatches(bytes)])
  }

  /** The PartitionChangeRecords in the metadata log. */
  get partitionChanges() {
    return this.metadataLog(this.active.id).flatMap((batch) =>
      batch.control ? [] : batch.records.flatMap((one) => (one.type === 'PartitionChangeRecord' ? [one.value] : [])),
    )
  }

  /** Sends a Metadata request to a broker, and returns the entry for one partition from the response. */
  async describePartition(id: number, topic = 't', index = 0) {
    const { topics } = await this.ask(id, API_KEY.METADATA, { topics: [{ name: topic }] }, { version: 9 })
    return topics[0]!.partitions.find(({ partitionIndex }) => partitionIndex === index)
  }

  async createTopic(name: string, spec: TopicSpec = {}, via = 1): Promise<number> {
    const { replicas, partitions = 1, replicationFactor = -1, configs = {} } = spec
    const wanted = {
      name,
      numPartitions: replicas ? -1 : partitions,
      replicationFactor: replicas ? -1 : replicationFactor,
      assignments: (replicas ?? []).map((brokerIds, partitionIndex) => ({
        partitionIndex,
        brokerIds: [...brokerIds],
      })),
      configs: Object.entries(configs).map(([key, value]) => ({ name: key, value })),
    }
    const body = { topics: [wanted], timeoutMs: 30_000, validateOnly: false }
    return (await this.ask(via, API_KEY.CREATE_TOPICS, body)).topics[0]!.errorCode
  }

  /** Sets configs of a resource (type 2 is topic, 4 is broker). Null deletes a config. */
  async configure(
    type: number,
    name: string,
    values: Readonly<Record<string, string | null>>,
    via = 1,
  ): Promise<number> {
    const configs = Object.entries(values).map(([key, value]) => ({
      name: key,
      configOperation: value === null ? 1 : 0,
      value,
    }))
    const body = { resources: [{ resourceType: type, resourceName: name, configs }], validateOnly: false }
    return (await this.ask(via, API_KEY.INCREMENTAL_ALTER_CONFIGS, body)).responses[0]!.errorCode
  }

  close(): void {
    this.workload.close()
    for (const node of this.world.nodes) node.kill('written')
  }
}

/** Starts a cluster with its topics for one test. */
export async function scenario(t: Test, spec: ClusterSpec = {}): Promise<ScenarioCluster> {
  const cluster = new ScenarioCluster(spec)
  const onUnhandled = (error: unknown) => cluster.world.fail(error)
  process.on('unhandledRejection', onUnhandled)
  t.teardown(async () => {
    cluster.close()
    await cluster.world.run(1)
    process.off('unhandledRejection', onUnhandled)
  })
  await cluster.start()
  return cluster
}
