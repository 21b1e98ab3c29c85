import { KillableSystem } from '../base/killable-system.ts'
import type { Logger, LogLevel } from '../base/logger.ts'
import type { HostPort } from '../base/network.ts'
import type { System } from '../base/ports.ts'
import { randomUuid } from '../base/random.ts'
import { ClusterControls } from '../instruments/cluster-controls.ts'
import type { TestControls } from '../instruments/controls.ts'
import { formatHostPort, formatShifted, parseListeners } from '../net/listener.ts'
import { type BrokerConfig, ConfigError, resolveConfig } from '../node/config/config.ts'
import type { TopicToCreate } from '../node/config/config-sources.ts'
import { type NodeSetup, type StartOptions, setUp } from '../node/config/options.ts'
import type { NodeHooks } from '../node/hooks.ts'
import { loopbackHost } from '../node/loopback.ts'
import { parseAdminListener } from '../node/metrics/admin-server.ts'
import { Node } from '../node/node.ts'
import { nodeDirectory } from '../node/storage/data-dirs.ts'
import { NodeLinks } from './node-links.ts'

const CLIENT_LISTENER = 'PLAINTEXT'
const CONTROLLER_LISTENER = 'CONTROLLER'
/** Default replication factor of a cluster with at least as many brokers. */
const DEFAULT_REPLICATION_FACTOR = 3

/** How long a start waits until a node's metadata image has the new topics. */
const TOPICS_APPEAR_MS = 10_000

export interface ClusterSetup {
  /** Number of nodes, each a broker and a controller. Their ids are 1 to N. */
  readonly brokers: number
  /** Directory with one subdirectory for each node. */
  readonly dataDir: string
  readonly clusterId?: string | undefined
  /** Client port of node 1; the other nodes use the next ones. 0: the operating system chooses each. */
  readonly port: number
  readonly host?: string
  /** `broker.rack` of nodes 1 to N. */
  readonly racks?: readonly string[]
  /** Settings for all nodes. */
  readonly options: Pick<StartOptions, 'flags' | 'environment' | 'file'>
  readonly logLevel: LogLevel
  /** Asks for `Cluster.controls`, even if `odradek.controls.enable` is false; takes their warnings. */
  readonly controlsLogger?: Logger
}

/** A cluster in this process. Each node has its own ports and directory, and they are connected by TCP. */
export class Cluster {
  readonly #freshClusterId: string
  readonly nodes: readonly ClusterMember[]
  readonly dataDirs: readonly string[]
  readonly #controls: ClusterControls | undefined
  /** Topics of the start. */
  #topics: readonly TopicToCreate[] = []

  constructor(system: System, setup: ClusterSetup, logger: Logger, onFatal: (error: Error, nodeId: number) => void) {
    if (!(setup.brokers > 0)) throw new RangeError(`brokers must be at least 1, got ${setup.brokers}`)
    this.#freshClusterId = randomUuid(system.random)
    this.dataDirs = Array.from({ length: setup.brokers }, (_, i) => nodeDirectory(setup.dataDir, i + 1))
    const common = resolveConfig(setup.options).values
    const links = new NodeLinks(system.network, system.timers)
    if (setup.controlsLogger !== undefined || common['odradek.controls.enable']) {
      this.#controls = new ClusterControls(system, {
        logger: setup.controlsLogger ?? logger,
        topics: () => this.#topics,
        nodes: () => this.nodes.flatMap(({ broker }) => broker?.components ?? []),
      })
    }
    this.nodes = Array.from({ length: setup.brokers }, (_, i) => {
      const id = i + 1
      const make = (ports: Ports) => nodeSetup(setup, common, this.#freshClusterId, id, ports)
      const port = setup.port === 0 ? 0 : setup.port + i
      return new ClusterMember(id, port, {
        system: { ...system, network: links.of(id) },
        links,
        logger,
        setup: make,
        hooksOf: (killable) => this.#controls?.hooksOf(killable),
        onFatal: (error) => onFatal(error, id),
      })
    })
  }

  /** Test controls of all nodes together; undefined unless asked for. */
  get controls(): TestControls | undefined {
    return this.#controls?.controls
  }

  /** The given cluster id, that of the data directory, or a new one. */
  get clusterId(): string {
    return this.nodes.find(({ isRunning }) => isRunning)?.broker?.clusterId ?? this.#freshClusterId
  }

  /** Sum of `Node.flushedLogs`; undefined before the first node flushes. */
  get flushedLogs(): number | undefined {
    const counts = this.nodes.flatMap(({ broker }) => broker?.flushedLogs ?? [])
    return counts.length === 0 ? undefined : counts.reduce((sum, count) => sum + count, 0)
  }

  /** Resolves when all nodes serve clients and have the topics. */
  async start(topics: readonly TopicToCreate[]): Promise<void> {
    this.#topics = topics
    try {
      // Each node needs the controller ports of all nodes at its start.
      for (const node of this.nodes) await node.bind()
      const voters = this.nodes.map(
        ({ id, controllerPort }) => `${id}@${formatHostPort({ host: loopbackHost(), port: controllerPort })}`,
      )
      await Promise.all(this.nodes.map((node) => node.start(voters)))
      await this.nodes[0]!.createTopics(topics)
      await Promise.all(this.nodes.map((node) => node.hasTopics(topics)))
    } catch (error) {
      await this.stop()
      throw error
    }
  }

  /** Stops all brokers at once, since none could take over leadership for long. The controllers stop last. */
  async stop(): Promise<void> {
    this.controls?.faults.clear()
    await Promise.all(this.nodes.map((node) => node.broker?.stopBroker({ handOver: false })))
    await Promise.all(this.nodes.map((node) => node.stop({ handOver: false })))
  }
}

interface Ports {
  readonly client: number
  readonly controller: number
}

/** @param common the settings for all nodes, of which each node needs its own ports */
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
  const flags = {
    ...options.flags,
    'node.id': String(id),
    'process.roles': 'broker,controller',
    // Addresses of a quorum in the configuration are those of other processes.
    'controller.quorum.voters': '',
    'controller.quorum.bootstrap.servers': '',
    'controller.listener.names': CONTROLLER_LISTENER,
    listeners: `${CLIENT_LISTENER}://${clients},${CONTROLLER_LISTENER}://${controllers}`,
    ...advertisedListener(common, id),
    ...adminListener(common, id),
    ...(rack === undefined ? {} : { 'broker.rack': rack }),
  }
  // Defaults of a cluster: every source of settings overrides them.
  const file = { 'default.replication.factor': String(Math.min(brokers, DEFAULT_REPLICATION_FACTOR)), ...options.file }
  const made = setUp({ ...options, file, flags, dataDir: nodeDirectory(setup.dataDir, id), logLevel })
  return { ...made, topics: [], clusterId: setup.clusterId, freshClusterId }
}

/** Returns the address of node `id` if that of node 1 is given: the ports of the nodes follow each other. */
const addressOf = (first: HostPort, id: number): string => formatShifted(first, id - 1)

function adminListener(common: BrokerConfig, id: number) {
  const first = parseAdminListener(common['odradek.admin.listener'] ?? '')
  return first && { 'odradek.admin.listener': addressOf(first, id) }
}

/** Throws ConfigError. */
function advertisedListener(common: BrokerConfig, id: number) {
  if (common['advertised.listeners'] === null) return undefined
  const { listeners } = parseListeners({ ...common, listeners: common['advertised.listeners'] })
  const first = listeners.find(({ name }) => name === CLIENT_LISTENER)
  if (first === undefined)
    throw new ConfigError(`advertised.listeners has no ${CLIENT_LISTENER}, the listener of a cluster in one process.`)
  return { 'advertised.listeners': `${CLIENT_LISTENER}://${addressOf(first, id)}` }
}

interface ClusterMemberOptions {
  readonly system: System
  readonly links: NodeLinks
  readonly logger: Logger
  setup(ports: Ports): NodeSetup
  hooksOf(system: KillableSystem): NodeHooks | undefined
  onFatal(error: Error): void
}

/** One node of a cluster in this process. It can be stopped or killed, and started again. */
export class ClusterMember {
  readonly id: number
  readonly #options: ClusterMemberOptions
  #ports: Ports
  #voters: readonly string[] = []
  #running: { readonly system: KillableSystem; readonly broker: Node } | undefined

  constructor(id: number, port: number, options: ClusterMemberOptions) {
    this.id = id
    this.#options = options
    this.#ports = { client: port, controller: 0 }
  }

  get isRunning(): boolean {
    return this.#running !== undefined
  }

  get controllerPort(): number {
    return this.#ports.controller
  }

  get port(): number {
    return this.#ports.client
  }

  /** Undefined while the node is stopped. */
  get broker(): Node | undefined {
    return this.#running?.broker
  }

  async bind(): Promise<void> {
    const { links, logger, setup, hooksOf, onFatal } = this.#options
    const system = new KillableSystem(this.#options.system)
    const hooks = hooksOf(system)
    const broker = new Node(system, { ...setup(this.#ports), ...(hooks && { hooks }) }, logger, (error) => {
      if (system.alive) onFatal(error)
    })
    this.#running = { system, broker }
    await broker.bind()
    this.#ports = { ...this.#ports, controller: broker.controllerEndpoint!.port }
    links.register(this.#ports.controller, this.id)
  }

  /** Resolves when the node serves clients. After a stop or a kill it uses the same data and ports again. */
  async start(voters: readonly string[] = this.#voters): Promise<void> {
    this.#voters = voters
    if (this.#running === undefined) await this.bind()
    const { broker } = this.#running!
    await broker.start(voters)
    this.#ports = { ...this.#ports, client: broker.listeners[0]!.advertised.port }
    this.#options.links.register(this.#ports.client, this.id)
  }

  createTopics(topics: readonly TopicToCreate[]): Promise<void> {
    return this.#running!.broker.createTopics(topics)
  }

  /** Resolves when this node hosts its replicas of the topics. */
  async hasTopics(topics: readonly TopicToCreate[]): Promise<void> {
    const { watch, broker } = this.#running!.broker.components!
    await watch.until((image) => topics.every(({ name }) => image.topics.byName.has(name)), TOPICS_APPEAR_MS)
    await broker!.settled()
  }

  /** Stops the node cleanly: hands over leadership and flushes the logs. */
  async stop(options: { handOver?: boolean } = {}): Promise<void> {
    const running = this.#running
    this.#running = undefined
    await running?.broker.stop(options)
    running?.system.kill()
  }

  /** Stops the node as `kill -9` does: flushes nothing and hands over nothing. */
  kill(): void {
    const running = this.#running
    this.#running = undefined
    running?.system.kill()
    void running?.broker.closeAdmin()
  }

  /** Cuts the connections to all other nodes. Clients still reach the node. */
  isolate(): void {
    this.#options.links.isolate(this.id)
  }

  heal(): void {
    this.#options.links.heal(this.id)
  }
}
