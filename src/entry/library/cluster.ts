import type { Logger, LogLevel } from '../../base/logger.ts'
import { loopbackHost } from '../../base/loopback.ts'
import type { HostPort } from '../../base/network.ts'
import type { System } from '../../base/ports.ts'
import { randomUuid } from '../../base/random.ts'
import { formatHostPort, formatShifted, parseListeners } from '../../net/listener.ts'
import { ClientHold } from '../../node/client-hold.ts'
import { type BrokerConfig, ConfigError, resolveConfig } from '../../node/config/config.ts'
import type { TopicToCreate } from '../../node/config/config-sources.ts'
import { type NodeSetup, type StartOptions, setUp, storageArguments } from '../../node/config/options.ts'
import { movedAdminListeners } from '../../node/metrics/admin-server.ts'
import type { Node } from '../../node/node.ts'
import type { NodeComponents } from '../../node/node-components.ts'
import { recoverIfNeeded } from '../../node/storage/auto-recovery.ts'
import {
  commonClusterId,
  nodeDirectory,
  refuseSingleNode,
  refuseTooFew,
  refuseTooManyEmpty,
} from '../../node/storage/data-dirs.ts'
import type { StartSchema } from '../../registry/schema-files.ts'
import { maybeOpenConsole, type OpenConsole } from '../../tools/console/open.ts'
import { refuseUnfinishedLoad } from '../../tools/initial-data/backup.ts'
import { type InitialData, startView, writeInitialData } from '../../tools/initial-data/initial-data.ts'
import type { TestControls } from '../../tools/instruments/controls.ts'
import { Instruments } from '../../tools/instruments/instruments.ts'
import type { ObservedCluster } from '../../tools/instruments/observed-cluster.ts'
import { ClusterChaos } from './cluster-chaos.ts'
import { ClusterMember, type Ports } from './cluster-member.ts'
import { withLoopbackAddress } from './loopback-address.ts'
import { NodeLinks } from './node-links.ts'

export const CLIENT_LISTENER = 'PLAINTEXT'
export const CONTROLLER_LISTENER = 'CONTROLLER'
/**
 * The name of an optional listener for traffic between nodes. To enable the listener, set inter.broker.listener.name to
 * this value.
 */
export const NODE_LISTENER = 'NODES'
/** The default replication factor. In a cluster with fewer brokers than this, the default is the number of brokers. */
const DEFAULT_REPLICATION_FACTOR = 3

/**
 * These timeouts are shorter than Apache Kafka's defaults, so that a test need not wait nine seconds for a killed
 * broker to be fenced.
 */
export const TEST_TIMES = {
  'broker.session.timeout.ms': '3000',
  'broker.heartbeat.interval.ms': '500',
  'controller.quorum.election.timeout.ms': '300',
}

export interface ClusterSetup {
  /** Number of nodes, each a broker and a controller. Their ids are 1 to N. */
  readonly brokers: number
  /** Directory with one subdirectory for each node. */
  readonly dataDir: string
  readonly clusterId?: string | undefined
  /**
   * The client port of node 1. Node 2 uses `port + 1`, and so on. If `port` is 0, the operating system chooses a port
   * for each node.
   */
  readonly port: number
  readonly host?: string
  /** Whether the nodes advertise the loopback address in place of `localhost`. */
  readonly advertisesAddress?: boolean
  /** The `broker.rack` setting of each node, in the order of the node ids. */
  readonly racks?: readonly string[]
  /** The schemas to register when the cluster starts. */
  readonly schemas?: readonly StartSchema[] | undefined
  readonly backup?: InitialData['backup']
  /** Settings for all nodes. */
  readonly options: Pick<StartOptions, 'flags' | 'environment' | 'file' | 'validateToken' | 'scramUsers'>
  readonly logLevel: LogLevel
  /** The most bytes of recent batches that each node keeps in memory. The default is MAX_TAIL_BYTES. */
  readonly maxTailBytes?: number | undefined
  /**
   * Enables the API through which tests control the cluster, regardless of `odradek.controls.enable`. The API's
   * warnings go to this logger.
   */
  readonly controlsLogger?: Logger
}

/**
 * A cluster that runs in this process. Each node has its own ports and directory. The nodes talk to each other over
 * TCP.
 */
export class Cluster {
  readonly #freshClusterId: string
  readonly nodes: readonly ClusterMember[]
  readonly dataDirs: readonly string[]
  /**
   * Manages this cluster's chaos runs (tests that inject failures). Chaos runs are possible only if the `TestControls`
   * API is enabled.
   */
  readonly chaos: ClusterChaos
  readonly #system: System
  readonly #warnings: Logger
  readonly #instruments: Instruments | undefined
  readonly #common: BrokerConfig
  readonly #clientHold = new ClientHold()
  /** All nodes share one console, which keeps running when a node stops. */
  #console: OpenConsole | undefined
  #initialData: InitialData
  /**
   * The nodes that `stop` shuts down. They are remembered so that the cluster can report how many logs they have
   * flushed.
   */
  #stoppedNodes: readonly Node[] | undefined

  constructor(system: System, setup: ClusterSetup, logger: Logger, onFatal: (error: Error, nodeId: number) => void) {
    if (!(setup.brokers > 0)) throw new RangeError(`brokers must be at least 1, got ${setup.brokers}`)
    this.#system = system
    this.#warnings = setup.controlsLogger ?? logger
    refuseSingleNode(setup.dataDir)
    refuseTooFew(setup.dataDir, setup.brokers)
    this.dataDirs = Array.from({ length: setup.brokers }, (_, i) => nodeDirectory(setup.dataDir, i + 1))
    this.#freshClusterId = commonClusterId(system.disk, this.dataDirs) ?? randomUuid(system.random)
    refuseUnfinishedLoad(this.dataDirs[0]!, setup.backup)
    const { schemas = [], backup } = setup
    this.#initialData = { topics: [], schemas, backup, dataDir: this.dataDirs[0] }
    const { values: common, given } = resolveConfig(setup.options)
    this.#common = common
    if (!common['odradek.auto.recover.enable']) refuseTooManyEmpty(system, setup.dataDir, this.dataDirs)
    const links = new NodeLinks(system.network, system.timers)
    this.chaos = new ClusterChaos(() => ({
      observed: this.observed!,
      faults: this.controls!.faults,
      nodes: this.nodes.map((node) => node.forTests()),
      hasOwnMinIsr: given.has('min.insync.replicas'),
    }))
    if (setup.controlsLogger !== undefined || common['odradek.controls.enable']) {
      this.#instruments = new Instruments(system, {
        logger: this.#warnings,
        initialData: () => this.#initialData,
        nodes: () => this.#components,
        members: () => this.nodes.map((node) => node.forTests()),
        chaos: this.chaos,
      })
    }
    this.nodes = Array.from({ length: setup.brokers }, (_, i) => {
      const id = i + 1
      const make = (ports: Ports) => ({
        ...nodeSetup(setup, common, this.#freshClusterId, id, ports),
        clientHold: this.#clientHold,
      })
      const port = setup.port === 0 ? 0 : setup.port + i
      return new ClusterMember(id, port, {
        system: { ...system, network: links.of(id) },
        links,
        logger,
        setup: make,
        hooksOf: (killable) => this.#instruments?.hooksOf(killable),
        onFatal: (error) => onFatal(error, id),
      })
    })
  }

  /** The API through which a test controls the whole cluster, or undefined if that API is not enabled. */
  get controls(): TestControls | undefined {
    return this.#instruments?.controls
  }

  /**
   * The interface through which a chaos run (a test that injects failures) observes the nodes. It is undefined unless
   * the `TestControls` API is enabled.
   */
  get observed(): ObservedCluster | undefined {
    return this.#instruments?.observed
  }

  get consoleUrl(): string | undefined {
    return this.#console?.url
  }

  get #components(): NodeComponents[] {
    return this.nodes.flatMap(({ broker }) => broker?.components ?? [])
  }

  /** The configured cluster id, or else the id in the data directory, or else a new id. */
  get clusterId(): string {
    return this.nodes.find(({ isRunning }) => isRunning)?.broker?.clusterId ?? this.#freshClusterId
  }

  /**
   * The total number of logs that the nodes have flushed to disk while stopping (see `Node.flushedLogs`). The value is
   * undefined until a stopping node begins to flush its logs.
   */
  get flushedLogs(): number | undefined {
    const counts = (this.#stoppedNodes ?? []).flatMap(({ flushedLogs }) => flushedLogs ?? [])
    return counts.length === 0 ? undefined : counts.reduce((sum, count) => sum + count, 0)
  }

  /** Starts the cluster. Resolves when all nodes serve clients, and the topics exist with their initial records. */
  async start(topics: readonly TopicToCreate[]): Promise<void> {
    this.#initialData = { ...this.#initialData, topics }
    try {
      // Bind the ports of all nodes first, since each node needs the controller ports of all nodes when it starts.
      for (const node of this.nodes) await node.bind()
      const voters = this.nodes.map(
        ({ id, controllerPort }) => `${id}@${formatHostPort({ host: loopbackHost(), port: controllerPort })}`,
      )
      const loaded = this.nodes.map(({ broker }) => broker!.loaded())
      recoverIfNeeded(this.#system, loaded, { ...this.#common, 'controller.quorum.voters': voters }, this.#warnings)
      await Promise.all(this.nodes.map((node) => node.start(voters)))
      await this.nodes[0]!.broker!.createTopics(topics)
      await Promise.all(this.nodes.map((node) => node.hasTopics(topics)))
      const view = startView(this.#system, () => this.#components)
      await writeInitialData(view, this.#system, this.#initialData, this.#warnings)
      this.#clientHold.release()
      const members = () => this.nodes.map((node) => node.forTests())
      const running = () => this.nodes.flatMap(({ broker }) => broker ?? [])
      this.#console = await maybeOpenConsole(
        this.#common,
        running,
        this.controls && { controls: this.controls, members, timeline: () => this.observed?.timeline?.() },
        () => this.nodes.flatMap(({ image, isRunning }) => (image ? { image, isRunning } : [])),
      )
    } catch (error) {
      await this.stop()
      throw error
    }
  }

  /**
   * Stops all brokers at once, and then the controllers. The brokers do not hand over leadership, since no broker would
   * remain to take it.
   */
  async stop(): Promise<void> {
    await this.chaos.close()
    this.#instruments?.close()
    await this.#console?.close()
    this.#stoppedNodes ??= this.nodes.flatMap(({ broker }) => broker ?? [])
    await Promise.all(this.nodes.map((node) => node.broker?.stopBroker({ handOver: false })))
    await Promise.all(this.nodes.map((node) => node.stop({ handOver: false })))
    await Promise.all(this.nodes.map((node) => node.closeAdmin()))
  }
}

/**
 * Returns the setup of node `id`. `common` holds the settings shared by all nodes. The ports in `common` are the ports
 * of node 1.
 */
function nodeSetup(
  setup: ClusterSetup,
  common: BrokerConfig,
  freshClusterId: string,
  id: number,
  ports: Ports,
): NodeSetup {
  const { brokers, host = 'localhost', racks, options, logLevel } = setup
  const rack = racks?.[id - 1]
  const clients = formatHostPort({ host, port: ports.client })
  const controllers = formatHostPort({ host: loopbackHost(), port: ports.controller })
  const ofNodes =
    common['inter.broker.listener.name'] === NODE_LISTENER
      ? `,${NODE_LISTENER}://${formatHostPort({ host: loopbackHost(), port: 0 })}`
      : ''
  const flags = {
    ...options.flags,
    'node.id': String(id),
    'process.roles': 'broker,controller',
    // Ignore any voters in the user's configuration. They would refer to other processes, and the nodes of this cluster
    // form their own controller quorum.
    'controller.quorum.voters': '',
    'controller.quorum.bootstrap.servers': '',
    'controller.listener.names': CONTROLLER_LISTENER,
    listeners: `${CLIENT_LISTENER}://${clients},${CONTROLLER_LISTENER}://${controllers}${ofNodes}`,
    ...advertisedListener(common, id),
    ...movedAdminListeners(common, (first) => addressOf(first, id)),
    ...(ports.registry === undefined ? {} : { 'odradek.schema.registry.listener': ports.registry }),
    ...(rack === undefined ? {} : { 'broker.rack': rack }),
  }
  // The replication factor set here is only a default. A flag, an environment variable or the user's configuration file
  // overrides the value.
  const file = { 'default.replication.factor': String(Math.min(brokers, DEFAULT_REPLICATION_FACTOR)), ...options.file }
  const made = setUp({ ...options, file, flags, dataDir: nodeDirectory(setup.dataDir, id), logLevel })
  return {
    ...(setup.advertisesAddress ? withLoopbackAddress(made) : made),
    topics: [],
    clusterId: setup.clusterId,
    freshClusterId,
    storageArguments: storageArguments([setup.dataDir]),
    maxTailBytes: setup.maxTailBytes,
    nodesInProcess: brokers,
  }
}

/** Returns the address of node `id`, given the address of node 1. The nodes have consecutive ports. */
const addressOf = (first: HostPort, id: number): string => formatShifted(first, id - 1)

/**
 * Returns the advertised listener setting for node `id`. Node 1 uses the configured port, node 2 uses that port plus 1,
 * and so on. Throws a ConfigError if the setting cannot be used.
 */
function advertisedListener(common: BrokerConfig, id: number) {
  if (common['advertised.listeners'] === null) return undefined
  const { listeners } = parseListeners({ ...common, listeners: common['advertised.listeners'] })
  const first = listeners.find(({ name }) => name === CLIENT_LISTENER)
  if (first === undefined)
    throw new ConfigError(`advertised.listeners has no ${CLIENT_LISTENER}, the listener of a cluster in one process.`)
  return { 'advertised.listeners': `${CLIENT_LISTENER}://${addressOf(first, id)}` }
}
