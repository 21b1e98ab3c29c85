import { hostname } from 'node:os'
import { API_KEY } from '../../protocol/api/index.ts'
import type { NodeMemory } from '../base/budgets/node-memory.ts'
import { type DiskError, isDiskFull, REPLACED } from '../base/disk.ts'
import type { Logger } from '../base/logger.ts'
import type { HostPort } from '../base/network.ts'
import type { System } from '../base/ports.ts'
import type { Dispatch } from '../base/request.ts'
import { Scheduler } from '../base/scheduling/scheduler.ts'
import type { Timer } from '../base/time.ts'
import { freshFeatureRecords } from '../controller/features.ts'
import { LogManager } from '../log/dirs/log-manager.ts'
import { DiskWorker } from '../log/files/disk-work.ts'
import type { Volumes } from '../log/shared/space/volumes.ts'
import { isWildcard } from '../net/listener.ts'
import { NetServer, type OpenListener } from '../net/server.ts'
import { storedTopicIds } from '../quorum/damage/stored-topic-ids.ts'
import { MetadataQuorum } from '../quorum/metadata-quorum.ts'
import { QuorumError } from '../quorum/quorum-error.ts'
import { ANONYMOUS } from '../security/principal.ts'
import type { SaslServer } from '../security/sasl-server.ts'
import { type ClientHold, ownHoldOf, releaseAfterLoad } from './client-hold.ts'
import { otherClusterAdvice } from './config/cluster-id.ts'
import type { TopicToCreate } from './config/config-sources.ts'
import { withTestDefaults } from './config/defaults.ts'
import { isBroker, isController, type NodeListeners, nodeListeners } from './config/listeners.ts'
import { LiveConfig } from './config/live-config.ts'
import type { NodeSetup } from './config/options.ts'
import { checkAndReadConfigs } from './config/stored-values.ts'
import { warnUnlessSuper } from './config/super-nodes.ts'
import { tlsUses } from './config/tls-uses.ts'
import { namesOtherControllers, topologyOf } from './config/topology.ts'
import { type NodeConnectors, nodeConnectors } from './connectors.ts'
import type { OpenAdmin } from './hooks.ts'
import { maxSchemasBytesOf, memoryOfNode } from './memory.ts'
import { openAdmin } from './metrics/admin-server.ts'
import { Measurements } from './metrics/measurements.ts'
import { causeOfNoLeader } from './mismatches/voters.ts'
import { createComponents, type NodeComponents } from './node-components.ts'
import { type NodeQuorumPeers, quorumPeers } from './quorum-peers.ts'
import { markProduction, maybeWithoutRecovery } from './recovery/production-mark.ts'
import type { LoadedNode } from './recovery/rebuild-metadata.ts'
import { beforeLogsLoad, beforeQuorumOpens } from './recovery/recovery.ts'
import { httpListenersOf } from './recovery/taken-ports.ts'
import type { NodeRegistry } from './registry/node-registry.ts'
import { type NodeSasl, nodeSasl, saslServer, warnOfKeySets } from './sasl.ts'
import { noteVersion } from './sent-versions.ts'
import { allDirsOf, metadataDirOf, SeparateMetadataDir, volumesOf } from './storage/data-dirs.ts'
import { otherMetadataDir } from './storage/other-metadata-dir.ts'
import { refuseUnusableDirs } from './storage/start-checks.ts'
import type { NodeTls } from './tls.ts'

/**
 * How long the node keeps running after a fatal disk failure. During that time, the node answers requests with the disk
 * error.
 */
const DISKS_FAILED_MS = 1000
/** A node that has not caught up with the quorum logs a warning at this interval. */
const STILL_WAITING_MS = 5000

/**
 * One node, which is a broker, a controller, or both, depending on `process.roles`. `start` performs these steps:
 *
 * 1. Lock and load the log directories.
 * 2. Bind the controller ports and open the metadata quorum.
 * 3. Bind the client ports and catch up with the metadata log.
 * 4. Register the broker and wait until it is unfenced.
 * 5. Load the group coordinators and create the initial topics.
 * 6. Begin to serve clients.
 */
export class Node {
  readonly nodeId: number
  readonly memory: NodeMemory
  readonly #system: System
  readonly #setup: NodeSetup
  readonly #logger: Logger
  readonly #onFatal: (error: Error) => void
  readonly #roles: { readonly broker: boolean; readonly controller: boolean }
  readonly #live: LiveConfig
  readonly #ownHold: ClientHold | undefined
  readonly #measurements: Measurements
  #listeners: NodeListeners | undefined
  #sasl: NodeSasl | undefined
  #tls: NodeTls | undefined
  #connectors: NodeConnectors | undefined
  #saslServer: SaslServer | undefined
  #logs: LogManager | undefined
  /**
   * The separate directory that holds the metadata log. Undefined if the metadata log is stored in a directory listed
   * in log.dirs.
   */
  #separateDir: SeparateMetadataDir | undefined
  #controllerServer: NetServer | undefined
  /**
   * Handles requests on the controller listeners. It is briefly undefined during startup, because the node binds the
   * ports before it sets up the controller.
   */
  #controllerDispatch: Dispatch | undefined
  #quorum: MetadataQuorum | undefined
  #components: NodeComponents | undefined
  #failing: Timer | undefined
  /** The error that halts the node, and the first one that has taken a log directory offline. */
  #diskFailure: Error | undefined
  #dirFailure: Error | undefined
  #stopping = false
  #isBrokerStopped = false
  #appendsAtStop: { readonly isDraining: boolean } | undefined
  #serves = false
  #admin: OpenAdmin | undefined
  #registry: NodeRegistry | undefined

  /**
   * Creates the node without starting it.
   *
   * @param onFatal called if the node must stop, for example because an assertion has failed or the metadata log is
   *   damaged. If the node's disks have failed, the error is a DiskError.
   */
  constructor(system: System, given: NodeSetup, logger: Logger, onFatal: (error: Error) => void) {
    const setup = maybeWithoutRecovery(system.disk, given)
    this.#system = system
    this.#ownHold = ownHoldOf(setup)
    this.#setup = this.#ownHold ? { ...setup, clientHold: this.#ownHold } : setup
    this.#logger = logger
    this.#measurements = new Measurements(system.clock)
    this.#onFatal = onFatal
    const { values } = setup.config
    this.nodeId = values['node.id']
    const schemasBytes = () => this.#registry?.heldBytes() ?? 0
    this.memory = memoryOfNode(setup, schemasBytes, system.clock)
    this.#live = new LiveConfig(setup.hooks ? withTestDefaults(setup.config) : setup.config, logger)
    this.#roles = { broker: isBroker(values), controller: isController(values) }
  }

  get clusterId(): string {
    return this.#logs?.clusterId ?? ''
  }

  get profile(): string | null {
    return this.#live.values['odradek.profile']
  }

  /** The open listeners on which this node accepts connections from clients. */
  get listeners(): readonly OpenListener[] {
    return this.#components?.broker?.server.listeners ?? []
  }

  /** The address of this node's first controller listener, or undefined if it has none. */
  get controllerEndpoint(): HostPort | undefined {
    return this.#controllerServer?.listeners[0]?.advertised
  }

  /** Once the quorum is open, these have the addresses that it has chosen. */
  get #controllerListeners(): OpenListener[] {
    return (this.#controllerServer?.listeners ?? []).map((listener) => {
      const { host, port } = this.#quorum?.endpoints.find(({ name }) => name === listener.name) ?? listener.advertised
      return { ...listener, advertised: { host, port } }
    })
  }

  /**
   * Whether this node's configuration implies that the cluster has other nodes. Quorum voters that are passed to
   * `start()` instead of being configured do not count.
   */
  get hasOtherNodes(): boolean {
    return topologyOf(this.#setup.config.values) !== 'alone'
  }

  /**
   * The number of logs that `stop` has flushed so far, or undefined if it has neither begun to flush nor had appends
   * to wait for. This number shows whether a shutdown is making progress.
   */
  get flushedLogs(): number | undefined {
    return this.#logs?.flushed ?? (this.#appendsAtStop?.isDraining ? 0 : undefined)
  }

  /**
   * The address at which the node serves metrics and health checks, or undefined if `odradek.admin.listener` is not
   * set.
   */
  get adminAddress(): HostPort | undefined {
    return this.#admin?.address
  }

  /** The node's schema registry. It is undefined if the registry is not enabled or the node has stopped. */
  get registry(): NodeRegistry | undefined {
    return this.#registry
  }

  /**
   * The TLS settings and SASL mechanisms with which the web console connects to this node. Unlike `components`, this
   * property can still be used after the node has stopped.
   */
  get security(): { readonly tls: NodeTls | undefined; mechanismsOf(listener: string): readonly string[] } {
    return { tls: this.#tls, mechanismsOf: (listener) => this.#sasl?.listeners.get(listener)?.mechanisms ?? [] }
  }

  /** The names of the SCRAM users that the configuration has, and not the cluster's metadata. */
  get configuredScramUsers(): readonly string[] {
    return Object.keys(this.#setup.config.scramUsers ?? {})
  }

  get #servesClients(): boolean {
    return this.#serves && !this.#setup.clientHold?.isHolding
  }

  /** Parts of the running node; undefined before the start and after the stop. */
  get components(): NodeComponents | undefined {
    return this.#components
  }

  /**
   * Opens the log directories and binds the controller ports. Normally `start` calls this method. When a whole cluster
   * runs in one process, all nodes bind before any of them starts. A node needs the others' ports to start, and a port
   * chosen by the OS is not known until it is bound.
   */
  async bind(): Promise<void> {
    if (this.#logs) return
    this.#listeners = nodeListeners(this.#setup.config.values)
    // Prometheus sees the first failure as an increase only if the counter was 0 before.
    for (const { name } of [...this.#listeners.clients, ...this.#listeners.controllers])
      this.#measurements.failedLogins.set(name, 0)
    const sasl = nodeSasl(this.#setup.config, this.#listeners, !this.hasOtherNodes)
    this.#sasl = sasl
    await warnOfKeySets(this.#system, sasl, this.#logger)
    const metadataDir = metadataDirOf(this.#setup)
    this.#live.assume(checkAndReadConfigs(this.#system.disk, metadataDir))
    this.#tls = await this.#openTls(this.#listeners)
    this.#connectors = nodeConnectors(this.#system, this.#listeners, {
      sasl,
      tls: this.#tls,
      logger: this.#logger,
      nodeId: this.nodeId,
      detectsProxies: this.#setup.config.values['odradek.proxy.detection.enable'],
      clusterId: () => this.clusterId,
    })
    this.#saslServer = saslServer(this.#system, sasl, () => this.#quorum?.loader.image, this.#logger)
    refuseUnusableDirs(this.#system, this.#setup)
    await this.#beforeLogsLoad(this.#listeners)
    const volumes = volumesOf(this.#system, this.#setup, this.memory, this.#logger)
    if (!this.#setup.dataDirs.includes(metadataDir)) {
      const disk = volumes.guard(this.#system.disk)
      this.#separateDir = new SeparateMetadataDir({ ...this.#system, disk }, metadataDir, this.#logger)
    }
    // Log recovery can take long, and empty voters found a new cluster if this port refuses connections (ADR 24).
    // A liveness probe needs its answer during the recovery too.
    const bound = [this.#bindControllers(this.#listeners), this.#openAdmin()]
    // A failure is thrown last, because a locked directory explains more than a port in use.
    await Promise.allSettled(bound)
    this.#logs = await this.#openLogs(volumes)
    if (!this.#live.values['odradek.auto.recover.enable'] && !this.#setup.temporary)
      for (const { path, isOnline } of this.#logs.dirs) if (isOnline) markProduction(this.#system.disk, path)
    await Promise.all(bound)
    this.#registry = await this.#openRegistry()
  }

  #beforeLogsLoad({ clients, controllers }: NodeListeners): Promise<void> {
    const setup = this.#setup
    const config = setup.config.values
    const triesPorts = setup.nodesInProcess === undefined && !setup.temporary
    const addresses = triesPorts ? [...controllers, ...clients, ...httpListenersOf(config, this.#roles.broker)] : []
    return beforeLogsLoad(
      { system: this.#system, config, logger: this.#logger },
      { dirs: allDirsOf(setup), addresses, setup },
    )
  }

  async #openAdmin(): Promise<void> {
    this.#admin = await (this.#setup.hooks?.openAdmin ?? openAdmin)({
      config: this.#live.values,
      clock: this.#system.clock,
      hooks: this.#setup.hooks,
      tls: this.#tls,
      components: () => this.#components,
      status: () => (this.#stopping || this.#isBrokerStopped ? 'stopping' : this.#servesClients ? 'ok' : 'starting'),
    })
  }

  async #bindControllers({ controllers }: NodeListeners): Promise<void> {
    if (controllers.length === 0) return
    this.#controllerServer = new NetServer({
      system: this.#system,
      logger: this.#logger.child({}, 'odradek.net'),
      config: this.#live.values,
      listeners: controllers,
      hostName: hostname(),
      principal: ANONYMOUS,
      dispatch: (request) => this.#controllerDispatch!(request),
      memory: { budgets: this.memory, requests: 'controllerRequests' },
      mayBeOfNode: (apiKey, connection) => this.#components?.controller?.mayBeOfNode(apiKey, connection) ?? false,
      expectsNodes: () => true,
      onRequest: noteVersion,
      onFailedLogin: this.#measurements.loginFailed,
      authenticator: (listener) => this.#saslServer?.authenticator(listener),
      tls: (listener) => this.#tls?.listener(listener),
      // Envelope and CreateTopics requests on one connection are handled concurrently. A broker sends these requests
      // for all its clients over a single connection, and each request waits for the quorum to commit. Handling one
      // request at a time would make the clients wait for each other.
      pipelined: (apiKey) => apiKey === API_KEY.ENVELOPE || apiKey === API_KEY.CREATE_TOPICS,
    })
    this.#limitControllerPorts()
    await this.#controllerServer.open()
  }

  /** A dynamic limit that keeps the nodes apart could never be changed again, so it can only raise the configured one. */
  #limitControllerPorts(): void {
    this.#controllerServer?.reconfigure(this.#live.values, this.#setup.config.values)
  }

  /**
   * Starts the node, and resolves when the node serves requests. If the start fails, everything that was opened is
   * closed.
   *
   * @param voters the value of controller.quorum.voters for a cluster that runs in one process. It is passed here
   *   because the voters' ports are known only after `bind`.
   */
  async start(voters?: readonly string[]): Promise<void> {
    try {
      await this.bind()
      await this.#start(voters)
    } catch (error) {
      if (
        error instanceof QuorumError &&
        this.profile === 'development' &&
        !this.#live.values['odradek.auto.recover.enable']
      )
        this.#logger.warn('this directory has run in production: only --profile development lets a start recover it')
      await this.stop()
      throw error
    }
  }

  async #start(voters: readonly string[] | undefined): Promise<void> {
    const logs = this.#logs!
    const hasOtherNodes = this.hasOtherNodes || (voters !== undefined && voters.length > 1)
    if (hasOtherNodes)
      warnUnlessSuper(this.#setup.config.values, this.#listeners!, {
        sasl: this.#sasl!,
        tls: this.#tls,
        logger: this.#logger,
      })
    const peers = quorumPeers(this.#connectors!.toControllers, this.nodeId, this.#measurements.raftTraffic)
    // Newer metadata may no longer tell which topic a log belongs to, but it may also replace what is damaged here.
    const restoreTopicIds = (isFetched: boolean) =>
      logs.topicIds.restore(() =>
        storedTopicIds(logs.environment.disk, metadataDirOf(this.#setup), { brokerId: this.nodeId, isFetched }),
      )
    restoreTopicIds(false)
    this.#quorum = this.#openQuorum(voters, peers)
    const components = createComponents({
      system: this.#system,
      setup: this.#setup,
      live: this.#live,
      logger: this.#logger,
      listeners: this.#listeners!,
      saslServer: this.#saslServer,
      tls: this.#tls,
      registry: this.#registry,
      memory: this.memory,
      connectors: this.#connectors!,
      logs,
      quorum: this.#quorum,
      lacksVoters: () => 2 * peers.absentCount() >= Math.max(this.#quorum!.voters.length, 1),
      isStopping: () => this.#stopping,
      measurements: this.#measurements,
      controllerListeners: this.#controllerListeners,
      onFatal: (cause) => this.#fatal(cause),
    })
    this.#components = components
    const { quorum, controller, broker, disks } = components
    this.#controllerDispatch = controller?.dispatch
    this.#live.onChange(() => this.#limitControllerPorts())
    this.#controllerServer?.serve()
    controller?.start()
    quorum.start()
    disks.start(() => {
      this.#checkFiles('due')
      broker?.replicas.retryBlocked()
      controller?.handOverIfSlow(disks)
    })
    const { schemas = [] } = this.#setup
    const caughtUp = this.#catchUp(quorum, peers)
    await broker?.start(
      caughtUp.then(() => restoreTopicIds(true)),
      async () => {
        if (!hasOtherNodes) await this.#registry?.prepare(schemas, true)
        await this.#setup.beforeServing?.(components)
      },
    )
    // In a cluster, the initial schemas can be registered only after this node has begun to serve requests. The write
    // to `_schemas` cannot complete until followers can fetch from this node.
    if (hasOtherNodes) await this.#registry?.prepare(schemas, false)
    this.#registry?.load()
    components.scrubber.start()
    this.#serves = true
    if (this.#ownHold) releaseAfterLoad(this.#ownHold, this.#live, quorum.loader, this.#logger)
  }

  /**
   * Waits until the node has caught up with the metadata log, and logs why it is waiting. There is no time limit, since
   * controllers may start after brokers.
   */
  async #catchUp(quorum: MetadataQuorum, peers: NodeQuorumPeers): Promise<void> {
    const { values } = this.#setup.config
    const waiting = new Scheduler(this.#system.timers).every(STILL_WAITING_MS, () => {
      if (this.#stopping) return waiting.cancel()
      const { answeringLeaderId: id, epoch } = quorum
      const unreachable = peers.failures().join(' | ')
      const problem =
        id < 0 ? 'no controller leads the quorum yet' : `the metadata log of controller ${id} is not copied yet`
      const ofVoters = id < 0 ? causeOfNoLeader(values, quorum) : undefined
      const cause = peers.hasMetOtherCluster() ? otherClusterAdvice(values, this.clusterId) : ofVoters
      this.#logger.warn(`still waiting to catch up with the cluster: ${problem}`, {
        epoch,
        voters: values['controller.quorum.voters'].join(),
        bootstrapServers: values['controller.quorum.bootstrap.servers'].join(),
        ...(unreachable ? { unreachable } : {}),
        ...(cause ? { advice: cause } : {}),
        ...(quorum.mayHaveForgotten && !cause
          ? { reason: quorum.mayHaveForgotten, remedy: quorum.abstentionRemedy }
          : {}),
      })
      if (id < 0) this.#tls?.tryOtherSettings(this.#listeners!.controller)
    })
    await quorum.caughtUp()
    waiting.cancel()
  }

  /** Creates those of `topics` that do not exist yet. Throws a ConfigError if a topic cannot be created. */
  async createTopics(topics: readonly TopicToCreate[]): Promise<void> {
    await this.#components!.broker!.createTopics(topics)
  }

  /**
   * Stops the broker role: hands over leadership and stops serving clients. The controller role keeps running.
   *
   * @param handOver false if all brokers stop together. No broker can take over in that case, so no warnings are logged
   *   about partitions that go offline.
   */
  async stopBroker({ handOver = true }: { handOver?: boolean } = {}): Promise<void> {
    if (!handOver) this.#components?.events.close()
    if (this.#isBrokerStopped || !this.#components?.broker) return
    this.#isBrokerStopped = true
    this.#appendsAtStop = this.#components.broker.replicas.largeAppends
    void this.#closeRegistry()
    await this.#components.broker.stop({ handOver })
  }

  /**
   * Stops this node's broker and controller, flushes the logs, and closes every socket, timer and file.
   *
   * @param handOver whether to pass the leadership of the KRaft quorum to another controller. Use false if all
   *   controllers stop together.
   */
  async stop({ handOver = true }: { handOver?: boolean } = {}): Promise<void> {
    if (this.#stopping) return
    this.#stopping = true
    this.#failing?.cancel()
    this.#components?.scrubber.close()
    this.#components?.disks.close()
    this.#tls?.close()
    await this.stopBroker()
    const components = this.#components
    this.#components = undefined
    if (components) {
      const { controller, client, events } = components
      events.close()
      client.close()
      controller?.stop()
      if (handOver) await this.#quorum!.shutdown()
    }
    await this.#controllerServer?.close()
    if (components) this.#checkFiles('all')
    await this.#quorum?.close()
    // The broker epoch goes into the clean shutdown marker. A broker that stops before it has registered has no epoch
    // yet (-1), so the marker then gets the epoch from the broker's previous run.
    const epoch = components?.broker?.lifecycle.epoch ?? -1n
    // Shut down the logs only after the quorum has closed the metadata log. `shutdown` unlocks the log directories, and
    // another process could then open the metadata log.
    await this.#logs?.shutdown(epoch < 0n ? this.#logs.lastBrokerEpoch : epoch)
    this.#separateDir?.release()
    await this.closeAdmin()
  }

  /** Closes the node's HTTP servers. Called both on a clean stop and when the node is killed. */
  async closeAdmin(): Promise<void> {
    const admin = this.#admin
    this.#admin = undefined
    await Promise.all([admin?.close(), this.#closeRegistry()])
  }

  async #openRegistry(): Promise<NodeRegistry | undefined> {
    if (!this.#roles.broker || this.#live.values['odradek.schema.registry.listener'] === null) return undefined
    const { openRegistry } = await import('./registry/node-registry.ts')
    return openRegistry({
      system: this.#system,
      live: this.#live,
      logger: this.#logger.child({}, 'odradek.registry'),
      tls: this.#tls,
      listener: this.#listeners!.interBroker,
      connector: this.#connectors!.toBrokers,
      components: () => this.#components,
      dirs: this.#logs!.dirs,
      maxBytes: () => maxSchemasBytesOf(this.#setup, this.memory),
      serves: () => this.#servesClients,
    })
  }

  async #closeRegistry(): Promise<void> {
    const registry = this.#registry
    this.#registry = undefined
    await registry?.close()
  }

  async #openTls(listeners: NodeListeners): Promise<NodeTls | undefined> {
    const { values, given, ofListeners } = this.#setup.config
    const hasOtherBrokers = () =>
      [...(this.#quorum?.loader.image.cluster.brokers.keys() ?? [])].some((id) => id !== this.nodeId)
    const uses = tlsUses(values, listeners, this.hasOtherNodes, hasOtherBrokers)
    if (uses.length === 0) return undefined
    const { NodeTls } = await import('./tls.ts')
    const logger = this.#logger.child({}, 'odradek.net')
    const dynamic = this.#live.ownTexts
    return new NodeTls({ system: this.#system, logger, given: new Map([...given, ...ofListeners]), dynamic, uses })
  }

  async #openLogs(volumes: Volumes): Promise<LogManager> {
    const { dataDirs, clusterId, freshClusterId, hooks } = this.#setup
    const time = hooks && { clock: hooks.time, timers: hooks.time }
    const logs = await LogManager.start({
      system: { ...this.#system, ...time },
      dirs: dataDirs,
      volumes,
      memory: this.memory,
      config: this.#live.values,
      awaitsConfig: true,
      logger: this.#logger.child({}, 'odradek.log'),
      identity: {
        nodeId: this.nodeId,
        clusterId: this.#separateDir?.storedClusterId(clusterId) ?? clusterId,
        freshClusterId,
        storageArguments: this.#setup.storageArguments,
      },
    })
    logs.onDirFailure((dir, error) => {
      const isMetadata = dir === metadataDirOf(this.#setup)
      this.#dirFailure ??= error
      if (isMetadata || error.code === REPLACED || logs.dirs.every(({ isOnline }) => !isOnline))
        this.#disksFailed(error)
      else this.#components?.broker?.lifecycle.reportNow()
    })
    return logs
  }

  /** Returns the logs of a node that is bound, and where its metadata log is. */
  loaded(): LoadedNode {
    const logs = this.#logs!
    const dir = metadataDirOf(this.#setup)
    const shared = logs.dirs.find(({ path }) => path === dir)
    if (shared?.failure !== undefined) throw shared.failure
    if (shared === undefined) logs.environment.setAside.load(dir)
    const directoryId =
      this.#separateDir?.identify(this.nodeId, logs.clusterId!, (cause) => this.#fatal(cause)) ?? shared!.id!
    return { id: this.nodeId, directoryId, dir, logs, isObserver: !this.#roles.controller }
  }

  #openQuorum(voters: readonly string[] | undefined, peers: NodeQuorumPeers): MetadataQuorum {
    const loaded = this.loaded()
    const { dir, directoryId, logs } = loaded
    const config = this.#setup.config.values
    const guessed = this.#listeners!.controllers.filter(({ host, advertised }) => isWildcard(host) && !advertised)
    const endpoints = this.#controllerListeners.map(({ name, advertised }) => {
      return { name, ...advertised, isGuessed: guessed.some((one) => one.name === name) }
    })
    const withVoters = { ...config, ...(voters && { 'controller.quorum.voters': voters }) }
    if (voters === undefined && topologyOf(config) !== 'has-others')
      beforeQuorumOpens({ system: this.#system, config, logger: this.#logger }, [loaded])
    const former = otherMetadataDir(this.#system.disk, this.#setup.dataDirs, dir)
    return MetadataQuorum.open({
      environment: {
        ...logs.environment,
        // A truncation of the metadata log must not queue behind the syncs of partitions.
        worker: new DiskWorker(this.#system.clock, this.#system.timers),
        clock: this.#system.clock,
        timers: this.#system.timers,
        logger: this.#logger.child({}, 'odradek.quorum'),
      },
      dir,
      nodeId: this.nodeId,
      directoryId,
      clusterId: logs.clusterId!,
      storageArguments: this.#setup.storageArguments,
      isController: this.#roles.controller,
      config: { ...withVoters, ...(logs.wasShutDownCleanly && { 'odradek.quorum.start.wait.ms': 0 }) },
      hasOtherControllers: namesOtherControllers(withVoters),
      endpoints,
      freshRecords: () => freshFeatureRecords(config['odradek.as.version']),
      standsAtOnce: this.#setup.standsAtOnce,
      hasPartitions: !logs.all().next().done,
      whyEmpty: former && `the metadata log lay in ${former} before metadata.log.dir or the first of log.dirs changed`,
      peers,
      onFailure: (cause) => this.#fatal(cause),
    })
  }

  #checkFiles(scope: 'due' | 'all'): void {
    this.#separateDir?.check((error) => this.#disksFailed(error))
    // A removed directory must not come back for the sake of records that are set aside.
    const error = this.#logs?.checkDirs(scope, this.#diskFailure ? undefined : this.#quorum?.log)
    if (error) this.#disksFailed(error)
  }

  /**
   * Before a stop, returns the error that rules out an orderly one. After it, returns the error that has kept the node
   * from saving all that it had acknowledged.
   */
  unsavedBecause(): Error | undefined {
    if (this.#setup.temporary) return undefined
    if (!this.#stopping) this.#checkFiles('all')
    const error = this.#diskFailure ?? (this.#stopping ? this.#dirFailure : undefined)
    if (!isDiskFull(error)) return error
    // A full disk may have refused only a checkpoint.
    const isUnsynced = [...this.#logs!.all()].some((log) => log.recoveryPoint < log.writtenEndOffset)
    return this.#stopping && isUnsynced ? error : undefined
  }

  #fatal(cause: unknown): void {
    this.#onFatal(cause instanceof Error ? cause : new Error(String(cause)))
  }

  /** Halts the node, as Apache Kafka does when the metadata directory or all log directories have failed. */
  #disksFailed(error: DiskError): void {
    this.#diskFailure ??= error
    // Metadata that the controller wrote meanwhile would be missing at the next start.
    const delayMs = error.code === REPLACED ? 0 : DISKS_FAILED_MS
    if (!this.#stopping) this.#failing ??= this.#system.timers.after(delayMs, () => this.#onFatal(error))
  }
}
