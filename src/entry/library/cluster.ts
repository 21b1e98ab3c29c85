import type { Logger } from '../../base/logger.ts'
import { loopbackHost } from '../../base/loopback.ts'
import type { System } from '../../base/ports.ts'
import { randomUuid } from '../../base/random.ts'
import { ConnectedClients } from '../../clients/connected-clients.ts'
import { formatHostPort } from '../../net/listener.ts'
import { ClientHold } from '../../node/client-hold.ts'
import { MAX_CONTROLLERS, nodeIdsOf } from '../../node/config/cluster-layout.ts'
import { type BrokerConfig, resolveConfig } from '../../node/config/config.ts'
import type { TopicToCreate } from '../../node/config/config-sources.ts'
import type { Node } from '../../node/node.ts'
import type { NodeComponents } from '../../node/node-components.ts'
import { withRecoveryDefault } from '../../node/recovery/production-mark.ts'
import { beforeLogsLoad, beforeQuorumOpens } from '../../node/recovery/recovery.ts'
import { httpListenersOf, refuseSharedPorts } from '../../node/recovery/taken-ports.ts'
import {
  commonClusterId,
  nodeDirectory,
  nodeIdsIn,
  refuseSingleNode,
  refuseTooManyEmpty,
} from '../../node/storage/data-dirs.ts'
import { refuseOwnVoters } from '../../node/storage/start-checks.ts'
import { refuseOtherLayout, storeLayout } from '../../node/storage/stored-layout.ts'
import { maybeOpenConsole, type OpenConsole } from '../../tools/console/open.ts'
import type { TestControls } from '../../tools/controls/controls.ts'
import { Instruments } from '../../tools/controls/instruments.ts'
import type { ObservedCluster } from '../../tools/controls/observed-cluster.ts'
import { refuseUnfinishedLoad } from '../../tools/initial-data/backup.ts'
import {
  type InitialData,
  refuseTieredTopics,
  startView,
  writeInitialData,
} from '../../tools/initial-data/initial-data.ts'
import { ClusterChaos } from './cluster-chaos.ts'
import { ClusterMember, type Ports } from './cluster-member.ts'
import { CLIENT_LISTENER, type ClusterSetup, nodeSetup, rolesOf } from './cluster-setup.ts'
import { NodeLinks } from './node-links.ts'
import { Restarts } from './restarts.ts'
import { fenced, followersInformed } from './take-down.ts'

/**
 * These timeouts are shorter than Apache Kafka's defaults, so that a test need not wait nine seconds for a killed
 * broker to be fenced.
 */
export const TEST_TIMES = {
  'broker.session.timeout.ms': '3000',
  'broker.heartbeat.interval.ms': '500',
  'controller.quorum.election.timeout.ms': '300',
}

/**
 * A cluster that runs in this process. Each node has its own ports and directory. The nodes talk to each other over
 * TCP.
 */
export class Cluster {
  readonly #freshClusterId: string
  /** The brokers come first. */
  readonly nodes: readonly ClusterMember[]
  readonly dataDirs: readonly string[]
  /**
   * Manages this cluster's chaos runs (tests that inject failures). Chaos runs are possible only if the `TestControls`
   * API is enabled.
   */
  readonly chaos: ClusterChaos
  readonly #system: System
  readonly #setup: ClusterSetup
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
  #hasWarnedOfQuorum = false

  constructor(system: System, setup: ClusterSetup, logger: Logger, onFatal: (error: Error, nodeId: number) => void) {
    checkLayout(setup)
    this.#system = system
    this.#setup = setup
    this.#warnings = setup.controlsLogger ?? logger
    refuseSingleNode(setup.dataDir)
    refuseOtherLayout(setup.dataDir, nodeIdsIn(setup.dataDir), setup)
    const ids = nodeIdsOf(setup)
    this.dataDirs = ids.map((id) => nodeDirectory(setup.dataDir, id))
    this.#freshClusterId = commonClusterId(system.disk, this.dataDirs) ?? randomUuid(system.random)
    const { schemas = [], backup } = setup
    this.#initialData = { topics: [], schemas, backup, dataDir: this.dataDirs[0] }
    refuseOwnVoters(system.disk, this.dataDirs)
    const options = withRecoveryDefault(system.disk, setup.options, this.dataDirs)
    const { values: common, given } = resolveConfig(options)
    refuseUnfinishedLoad(this.dataDirs[0]!, setup.backup, common)
    this.#common = common
    if (!common['odradek.auto.recover.enable']) {
      const firstVoter = setup.controllers === 0 ? 0 : setup.brokers
      refuseTooManyEmpty(system, setup.dataDir, this.dataDirs.slice(firstVoter), this.dataDirs.slice(0, firstVoter))
    }
    const links = new NodeLinks(system.network, system.timers)
    const clients = new ConnectedClients(system.clock, common)
    const restarts = new Restarts({
      hasNodeFaults: () => this.#instruments!.hasNodeFaults,
      links,
      timers: system.timers,
      warnings: this.#warnings,
      nodes: () => this.nodes,
      view: () => this.observed!.view,
    })
    this.chaos = new ClusterChaos(() => ({
      observed: this.observed!,
      faults: this.controls!.faults,
      nodes: this.nodes.map((node) => node.forTests({ isAbrupt: true })),
      hasOwnMinIsr: given.has('min.insync.replicas'),
    }))
    if (setup.controlsLogger !== undefined || common['odradek.controls.enable']) {
      this.#instruments = new Instruments(system, {
        logger: this.#warnings,
        waitTimeoutMs: setup.waitTimeoutMs,
        formats: setup.formats,
        dataDirs: this.dataDirs,
        initialData: () => this.#initialData,
        nodes: () => this.#components,
        members: () => this.nodes.map((node) => node.forTests()),
        faultyNodes: restarts,
        chaos: this.chaos,
      })
    }
    this.nodes = ids.map((id, i) => {
      const make = (ports: Ports) => ({
        ...nodeSetup({ ...setup, options }, common, { id, ports, voters: this.#voters }),
        freshClusterId: this.#freshClusterId,
        clientHold: this.#clientHold,
        // A node that starts again later must look for the leader first.
        standsAtOnce: this.#clientHold.isHolding && id === this.#controllers[0]!.id,
        clients,
      })
      const port = setup.port === 0 ? 0 : setup.port + i
      return new ClusterMember(id, rolesOf(setup, id), port, {
        system: { ...system, network: links.of(id) },
        links,
        logger,
        setup: make,
        hooksOf: (killable) => this.#instruments?.hooksOf(killable),
        onFatal: (error) => onFatal(error, id),
        bringBack: () => restarts.start(this.nodes[i]!),
        rejoined: () => restarts.rejoined(this.nodes[i]!),
        takeDown: (end) => this.#takeDown(this.nodes[i]!, end),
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

  get brokers(): ClusterMember[] {
    return this.nodes.filter(({ roles }) => roles.includes('broker'))
  }

  get #controllers(): ClusterMember[] {
    return this.nodes.filter(({ roles }) => roles.includes('controller'))
  }

  /** The value of controller.quorum.voters, once the controllers have bound their ports. */
  get #voters(): string[] {
    const host = loopbackHost()
    return this.#controllers.map(({ id, controllerPort: port }) => `${id}@${formatHostPort({ host, port })}`)
  }

  /** The brokers that are not controllers, which need the controllers' ports and stop before them. */
  get #observers(): ClusterMember[] {
    return this.nodes.filter(({ roles }) => !roles.includes('controller'))
  }

  async #takeDown({ id, broker: node }: ClusterMember, end: () => Promise<void>): Promise<void> {
    const broker = node?.components?.broker
    if (this.#setup.controllers === 0) this.#maybeWarnOfQuorum()
    if (this.#setup.controllers === 0 || broker === undefined) return end()
    const { view } = this.observed!
    await followersInformed(view, broker)
    await end()
    if (this.#common['odradek.fast.failover.enable']) await fenced(view, id)
  }

  /** Warns if the node that is about to go down ends the quorum. */
  #maybeWarnOfQuorum(): void {
    const running = this.nodes.filter(({ isRunning }) => isRunning).length - 1
    if (this.#hasWarnedOfQuorum || running === 0 || 2 * running > this.nodes.length) return
    this.#hasWarnedOfQuorum = true
    this.#warnings.warn(
      `only ${running} of ${this.nodes.length} nodes ${running === 1 ? 'runs' : 'run'}, which ends the controller quorum: no ISR shrinks, no leader is elected, and ` +
        'writes with acks=all time out. To let all brokers but one die, give --controllers 1 (in a test, controllers: 1)',
    )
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
      refuseTieredTopics(this.#initialData)
      const { host = 'localhost' } = this.#setup
      const addresses = this.brokers.map(({ port }) => ({ name: CLIENT_LISTENER, host, port }))
      const ofHttp = this.nodes.flatMap((node, at) => httpListenersOf(this.#common, this.brokers.includes(node), at))
      refuseSharedPorts([...addresses, ...ofHttp])
      const start = { system: this.#system, config: this.#common, logger: this.#warnings }
      await beforeLogsLoad(start, { dirs: this.dataDirs, addresses: [...addresses, ...ofHttp] })
      storeLayout(this.#system.disk, this.#setup.dataDir, this.#setup)
      // Bind the ports of all nodes first, since each node needs the ports of all controllers when it starts.
      for (const node of [...this.#controllers, ...this.#observers]) await node.bind()
      const voters = this.#voters
      const loaded = this.nodes.map(({ broker }) => broker!.loaded())
      beforeQuorumOpens({ ...start, config: { ...this.#common, 'controller.quorum.voters': voters } }, loaded)
      await Promise.all(this.nodes.map((node) => node.start(voters)))
      await this.nodes[0]!.broker!.createTopics(topics)
      await Promise.all(this.brokers.map((node) => node.hasTopics(topics)))
      const view = startView(this.#system, () => this.#components, this.#setup.formats)
      await writeInitialData(view, this.#system, this.#initialData, this.#warnings)
      this.#clientHold.release()
      const members = () => this.nodes.map((node) => node.forTests())
      const running = () => this.brokers.flatMap(({ broker }) => broker ?? [])
      this.#console = await maybeOpenConsole(
        this.#common,
        running,
        this.controls && { controls: this.controls, members, timeline: () => this.observed?.timeline?.() },
        this.#setup.formats,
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
    for (const nodes of [this.#observers, this.#controllers])
      await Promise.all(nodes.map((node) => node.stop({ handOver: false })))
    await Promise.all(this.nodes.map((node) => node.closeAdmin()))
  }
}

function checkLayout({ brokers, controllers }: ClusterSetup): void {
  if (!(brokers > 0)) throw new RangeError(`brokers must be at least 1, got ${brokers}`)
  if (!(Number.isInteger(controllers) && controllers >= 0 && controllers <= MAX_CONTROLLERS))
    throw new RangeError(`controllers must be from 0 to ${MAX_CONTROLLERS}, got ${controllers}`)
}
