import { hostname } from 'node:os'
import type { ApiKey, ApiOf } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { Dispatcher } from '../../api/dispatch/dispatcher.ts'
import { FetchWaits } from '../../api/fetch-waits.ts'
import { GROUP_METADATA_TOPIC, INTERNAL_TOPICS, TRANSACTION_STATE_TOPIC } from '../../api/internal-topics.ts'
import type { JournalRecorder } from '../../api/journal/recorder.ts'
import type { Observer } from '../../api/observer/observer.ts'
import { isBootstrapApi, REFERRALS } from '../../api/referral.ts'
import type { Services } from '../../api/services.ts'
import type { Witness } from '../../api/witness/witness.ts'
import type { Offset } from '../../base/brand.ts'
import type { Clock, Timers } from '../../base/time.ts'
import type { ConnectedClients } from '../../clients/connected-clients.ts'
import { type Shortcuts, shortcutsOf } from '../../clients/shortcuts.ts'
import { GroupCoordinator } from '../../coordinator/group/group-coordinator.ts'
import { TransactionCoordinator } from '../../coordinator/transaction/transaction-coordinator.ts'
import { type TopicConfig, topicConfig } from '../../log/topic-config.ts'
import type { MetadataDelta } from '../../metadata/delta.ts'
import { FEATURE, SUPPORTED_FEATURES } from '../../metadata/features.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import { replicaCountsOf } from '../../metadata/replica-counts.ts'
import { type ListenerSpec, usesSasl } from '../../net/listener.ts'
import type { Peer } from '../../net/peer.ts'
import { NetServer } from '../../net/server.ts'
import { FetchSessionCache, MAX_CACHED_PARTITIONS } from '../../replica/fetch-session/fetch-session.ts'
import { ProducerIdManager } from '../../replica/producer-id-manager.ts'
import { ReplicaManager } from '../../replica/replica-manager.ts'
import { ANONYMOUS } from '../../security/principal.ts'
import type { Tiering } from '../../tiered/tiering.ts'
import { AWAIT_LOAD } from '../client-hold.ts'
import { ConfigError } from '../config/config.ts'
import type { TopicToCreate } from '../config/config-sources.ts'
import { isController } from '../config/listeners.ts'
import { isInOneProcess } from '../config/topology.ts'
import type { ControllerClient } from '../controller-client.ts'
import { reportFailedAssertions } from '../failed-assertions.ts'
import type { DiskWatch } from '../health/disk-watch.ts'
import { HealthReporter } from '../health/health-reporter.ts'
import type { Measurements } from '../metrics/measurements.ts'
import type { NodeResources } from '../node-resources.ts'
import { withHolds } from '../recovery/cleaning-holds.ts'
import { beforeHosting } from '../recovery/recovery.ts'
import { noteVersion } from '../sent-versions.ts'
import { BrokerClient, brokerAddress } from './broker-client.ts'
import { BrokerLifecycle } from './broker-lifecycle.ts'
import { brokerLinks } from './broker-links.ts'
import { BrokerMetadataPublisher } from './broker-metadata-publisher.ts'
import { ChangeVisibility } from './change-visibility.ts'
import { ClientReferral } from './client-referral.ts'
import { defaultCodecThreads } from './codec-thread-count.ts'
import { CoordinatorElections } from './coordinator-elections.ts'
import { coordinatorLog } from './coordinator-log.ts'
import { CoordinatorPartitions } from './coordinator-partitions.ts'
import { createDiagnostics } from './diagnostics.ts'
import { DirectoryAssignments } from './directory-assignments.ts'
import { awaitsElection, logEndsOf } from './log-ends.ts'
import { PORT_CHECK_KEY, PortChecks } from './port-checks.ts'
import { BrokerReplacedError } from './replaced-error.ts'
import { ReplacementWatch } from './replacement-watch.ts'
import { SharePart } from './share/share-part.ts'
import { topicDirectory } from './topic-directory.ts'
import { TransactionCoordinators } from './transaction-coordinators.ts'
import { markerPorts } from './transaction-markers.ts'

/**
 * The time limits for a controlled shutdown. `alone` applies if this is the only live broker, and `inCluster` if other
 * brokers are live.
 */
const CONTROLLED_SHUTDOWN_MS = { alone: 1000, inCluster: 30_000 }
/** Before creating its initial topics, a starting broker waits up to this long for the other brokers to register. */
const OTHER_BROKERS_MS = 60_000
/** Estimates for a partition in a session and for a share partition, at which their full limits fill `sessions`. */
const SESSION_BYTES = { partition: 320, sharePartition: 1500 }

export interface BrokerPartOptions {
  readonly resources: NodeResources
  readonly services: Services
  readonly client: ControllerClient
  readonly measurements: Measurements
  readonly disks: DiskWatch
}

/** The broker role of a node: replicas, coordinators, membership in the cluster, and the server for clients. */
export class BrokerPart {
  readonly replicas: ReplicaManager
  readonly groups: GroupCoordinator
  readonly transactions: TransactionCoordinator
  readonly shares: SharePart
  readonly elections: CoordinatorElections
  readonly lifecycle: BrokerLifecycle
  readonly assignments: DirectoryAssignments
  readonly fetchSessions: FetchSessionCache
  readonly clients: ConnectedClients
  readonly fetchWaits: FetchWaits
  readonly producerIds: ProducerIdManager
  readonly publisher: BrokerMetadataPublisher
  readonly visibility: ChangeVisibility
  readonly server: NetServer
  readonly referral: ClientReferral
  readonly observer: Observer
  readonly journal: JournalRecorder
  readonly witness: Witness
  readonly health: HealthReporter
  /** Undefined without `remote.log.storage.system.enable`. */
  tiering: Tiering | undefined
  /** Asks the leaders of partitions for their offsets, for the metrics of lag. */
  readonly offsetsClient: BrokerClient
  readonly #resources: NodeResources
  readonly #client: ControllerClient
  readonly #api: Dispatcher
  readonly #partitionCounts: CoordinatorPartitions
  readonly #replacement: ReplacementWatch
  #portChecks: PortChecks | undefined
  /** The client that sends transaction requests, such as WriteTxnMarkers, to other brokers. */
  readonly #peers: BrokerClient
  readonly #transactionCoordinators: TransactionCoordinators
  /** Becomes true during startup, when this broker has registered and is ready to host its partitions. */
  #isHosting = false
  #isClosed = false

  constructor({ resources, services, client, measurements, disks }: BrokerPartOptions) {
    this.#resources = resources
    this.#client = client
    const { clock, random, timers } = resources.system
    const { values } = resources.live
    this.#api = new Dispatcher(services, 'broker', values['odradek.as.version'])
    this.#peers = this.#brokerClient('transactions')
    this.offsetsClient = this.#brokerClient('offsets')
    const diagnostics = createDiagnostics(resources, services, this, this.#recordTime)
    this.observer = diagnostics.observer
    this.journal = diagnostics.journal
    this.witness = diagnostics.witness
    this.clients = diagnostics.clients
    const shortcuts = shortcutsOf(resources.setup.config.given)
    this.fetchWaits = new FetchWaits(values, shortcuts, clock)
    this.producerIds = new ProducerIdManager(() => client.allocateProducerIds(this.lifecycle.epoch))
    this.replicas = this.#replicaManager()
    const { replicas } = this
    const scale = () => resources.memory.scaleOf('sessions')
    this.#partitionCounts = new CoordinatorPartitions(services.image, resources.logger)
    this.shares = new SharePart({
      partitionCounts: this.#partitionCounts,
      services,
      scale,
      replicas,
      client: this.#brokerClient('shares'),
      time: this.#recordTime,
    })
    this.groups = this.#groupCoordinator(shortcuts)
    this.transactions = this.#transactionCoordinator()
    this.#transactionCoordinators = new TransactionCoordinators({
      nodeId: values['node.id'],
      client: this.#peers,
      local: this.transactions,
      image: () => resources.quorum.loader.image,
    })
    this.elections = new CoordinatorElections(
      this.groups,
      this.transactions.leadership,
      this.shares.coordinator.leadership,
    )
    this.lifecycle = this.#brokerLifecycle()
    this.assignments = new DirectoryAssignments({
      nodeId: values['node.id'],
      timers,
      directoryOf: (topic, index) => this.replicas.directoryOf(topic, index),
      image: () => resources.quorum.loader.image,
      channel: client.channel('directories'),
      brokerEpoch: () => this.lifecycle.epoch,
    })
    this.publisher = new BrokerMetadataPublisher({
      nodeId: values['node.id'],
      system: resources.system,
      applyToReplicas: (changes, configs, image) => this.replicas.applyChanges(changes, configs, image),
      renaming: () => resources.logs.renaming,
      applied: (delta, changes) => {
        this.journal.metadataChanged(delta)
        for (const { name } of delta.topics.deleted.values()) this.witness.topicDeleted(name)
        this.elections.apply(delta, changes)
        this.shares.apply(delta)
        this.tiering?.apply(delta)
        if (delta.cluster.brokers.size > 0)
          for (const peers of [this.#peers, this.offsetsClient]) peers.brokersChanged()
        this.assignments.apply(changes)
        if (changes.followers.some(({ partition }) => awaitsElection(partition)))
          timers.soon(() => this.lifecycle.reportNow())
      },
      onFatal: resources.onFatal,
    })
    this.visibility = new ChangeVisibility({
      nodeId: values['node.id'],
      system: resources.system,
      quorum: resources.quorum,
      publisher: this.publisher,
      peers: this.#brokerClient('changes'),
      awaitsAllBrokers: values['odradek.changes.await.all.brokers.enable'],
      askCommittedEnd: (timeoutMs) => client.committedEnd(timeoutMs),
    })
    const slots = values['max.incremental.fetch.session.cache.slots']
    this.fetchSessions = new FetchSessionCache({
      clock,
      random,
      slots,
      maxPartitions: () => scale() * MAX_CACHED_PARTITIONS,
    })
    this.server = this.#netServer(measurements)
    this.referral = this.#clientReferral()
    this.health = new HealthReporter(resources, { disks, replicas, referral: this.referral })
    this.#replacement = this.#replacementWatch()
    this.#meterBudgets()
  }

  #meterBudgets(): void {
    const { memory } = this.#resources
    memory.onFewerReplicas = () => this.#resources.system.timers.soon(() => this.lifecycle.reportNow())
    memory.meter('groups', () => this.groups.budget.heldBytes)
    memory.meter('transactionalIds', () => this.transactions.budget.heldBytes)
    memory.meter(
      'sessions',
      () => SESSION_BYTES.partition * (this.fetchSessions.partitions + this.shares.partitions.sessions.partitionCount),
    )
    memory.meter('sessions', () => SESSION_BYTES.sharePartition * this.shares.partitions.size)
  }

  /** Resolves when the broker has registered, has been unfenced, and has started to serve clients. */
  async start(caughtUp: Promise<void>, beforeServing: () => Promise<void>): Promise<void> {
    const { quorum, setup } = this.#resources
    const { publisher, lifecycle, server } = this
    const { loader } = quorum
    // Catch up on the metadata before hosting any partition. Stale metadata could show this broker as the leader of
    // partitions that now have another leader.
    await Promise.all([this.#openPorts().then(() => this.#maybeOpenTiering()), caughtUp])
    await beforeHosting(this.#resources, {
      register: () => lifecycle.register(server.listeners).then(() => lifecycle.epoch),
      host: () => {
        this.#isHosting = true
        // A new disk, or a kill during the creation of a topic, leaves fewer logs than the metadata assigns.
        this.#resources.memory.warnOfShortage(
          replicaCountsOf(loader.image.topics).get(this.nodeId) ?? 0,
          this.#resources.logger,
        )
        loader.subscribe((delta, image) => this.#publish(delta, image))
        return publisher.settled()
      },
    })
    await this.#portChecks?.end()
    await server.reopenPorts()
    await lifecycle.unfence()
    await this.awaitReplicasOf(setup.topics)
    await this.createTopics(setup.topics)
    await this.settled()
    // A load can take long. Meanwhile followers must fetch, and kafkajs must get its ApiVersions.
    if (setup.clientHold?.isHolding) server.serve()
    if (this.tiering !== undefined && this.#isLastLive()) await this.tiering.admitted()
    await beforeServing()
    server.serve()
    this.health.start()
    if (this.tiering !== undefined) this.tiering.start()
    else this.#warnOfTieredTopics()
  }

  /**
   * Binds the ports, which shows a conflict early. A broker that may wait long for other nodes closes them again, so
   * that clients try their next address, as with Apache Kafka.
   */
  async #openPorts(): Promise<void> {
    const { system, live, quorum, logger, lacksVoters } = this.#resources
    await this.server.open()
    const isOwnQuorum = isController(live.values) && quorum.voters.length === 1
    if (!live.values['odradek.refer.clients.enable'] || isOwnQuorum || !this.isOpenToClients) return
    const delayMs = live.values[PORT_CHECK_KEY]
    if (this.server.closePorts() && isController(live.values) && !this.#isClosed)
      this.#portChecks = new PortChecks(this.server, { timers: system.timers, logger, delayMs, lacksVoters })
  }

  async #maybeOpenTiering(): Promise<void> {
    if (!this.#resources.live.values['remote.log.storage.system.enable']) return
    const openTiering = this.#resources.setup.openTiering ?? (await import('./open-tiering.ts')).openTiering
    this.tiering = await openTiering(this.#resources, this, this.#client, this.#brokerClient('tiering'))
    if (this.#isClosed) this.tiering.close()
  }

  #warnOfTieredTopics(): void {
    const topic = [...this.replicas.partitions()].find(({ log }) => log.isTiered)?.topic
    if (topic === undefined) return
    this.#resources.logger.warn(
      'a topic uses tiered storage, which is off on this broker: its older records cannot be read, and its new segments stay on the disk; start with --tiered-storage',
      { topic },
    )
  }

  /** Applies metadata, unless another process has taken this broker's id: its partitions are not ours to lead. */
  #publish(delta: MetadataDelta, image: MetadataImage): void {
    this.#partitionCounts.apply(image)
    this.replicas.topicsDeleted(delta.topics.deleted.values())
    const registered = image.cluster.brokers.get(this.nodeId)
    if (registered === undefined || registered.epoch <= this.lifecycle.epoch) this.publisher.publish(delta, image)
    else if (delta.cluster.brokers.has(this.nodeId)) this.#resources.onFatal(new BrokerReplacedError(registered))
    if (delta.topics.deleted.size === 0) return
    const deleted = new Set(Array.from(delta.topics.deleted.values(), ({ name }) => name))
    void this.publisher.settled().then(() => {
      if (!this.#isClosed) this.#resources.logs.removePrecautions((topic) => deleted.has(topic))
    })
  }

  /**
   * Waits until the number of registered brokers reaches the highest replication factor among the topics to create. The
   * wait is needed because the brokers of a cluster start at different times.
   */
  async awaitReplicasOf(topics: readonly TopicToCreate[]): Promise<void> {
    const { live, quorum } = this.#resources
    if (isController(live.values) && quorum.voters.length === 1 && !this.awaitsLoad) return
    const factors = topics
      .filter(({ name }) => !quorum.loader.image.topics.byName.has(name))
      .map(({ replicationFactor: asked }) => (asked < 0 ? live.values['default.replication.factor'] : asked))
    const [needed, { size }] = [Math.max(0, ...factors), quorum.loader.image.cluster.brokers]
    if (size < needed)
      this.#resources.logger.info(
        `waiting up to ${OTHER_BROKERS_MS / 1000} s for ${needed} brokers, since a topic has that many replicas`,
        { registered: size },
      )
    await this.#client.awaitBrokers(needed, OTHER_BROKERS_MS)
  }

  get nodeId(): number {
    return this.#resources.live.values['node.id']
  }

  /** Whether the brokers of this cluster wait for word that a load is complete. */
  get awaitsLoad(): boolean {
    return this.#resources.live.values[AWAIT_LOAD]
  }

  get isOpenToClients(): boolean {
    return !this.#resources.setup.clientHold?.isHolding
  }

  get servedApis(): Dispatcher['served'] {
    return this.#api.served
  }

  /**
   * Handles a request that comes from code in this process, without the network. Rejects with a ProtocolError if the
   * request as a whole fails.
   */
  async call<Key extends ApiKey>(
    key: Key,
    request: ApiOf<Key>['request']['Input'],
    version?: number,
  ): Promise<ApiOf<Key>['response']['T']> {
    return (await this.#api.call(key, request, version)) as ApiOf<Key>['response']['T']
  }

  /**
   * Sends a request to the active controller on behalf of this node. The request is retried if the active controller
   * changes.
   */
  askController<Key extends ApiKey>(key: Key, request: ApiOf<Key>['request']['Input'], timeoutMs: number) {
    return this.#client.channel('admin').send(key, request, { timeoutMs })
  }

  /**
   * Opens a connection to the inter-broker listener of another broker, using this node's credentials. The caller must
   * close the connection.
   */
  connectTo(brokerId: number, clientId: string): Promise<Peer> {
    const { connectors, listeners, quorum } = this.#resources
    const address = brokerAddress(quorum.loader.image, brokerId, listeners.interBroker)
    return connectors.toBrokers.connect(address, { clientId })
  }

  /** Creates those of `topics` that do not exist yet. Throws a ConfigError if a topic cannot be created. */
  async createTopics(topics: readonly TopicToCreate[], { validateOnly = false } = {}): Promise<void> {
    const creating = topics.map(async ({ name, partitions, replicationFactor, configs }) => {
      const { errorCode, errorMessage } = await this.#client.createTopic({
        validateOnly,
        name,
        numPartitions: partitions,
        replicationFactor,
        configs: Object.entries(configs).map(([key, value]) => ({ name: key, value })),
      })
      if (errorCode !== ErrorCode.NONE && errorCode !== ErrorCode.TOPIC_ALREADY_EXISTS)
        throw new ConfigError(`Topic ${name} could not be created: ${errorMessage ?? errorCode}`)
    })
    await Promise.all(creating)
  }

  /** Resolves when replicas and coordinators match the newest metadata image. */
  async settled(): Promise<void> {
    await this.publisher.settled()
    await this.elections.settled()
  }

  /** Applies dynamic configs that have changed. */
  reconfigured(): void {
    const { live, system } = this.#resources
    this.server.reconfigure(live.values)
    // Defer the heartbeat. If it were sent right now, a controller in the same process could publish a new metadata
    // image while the current one is still being applied.
    system.timers.soon(() => this.lifecycle.reportNow())
  }

  /**
   * Hands over partition leadership, asks the controller to fence this broker, and stops serving clients. The logs stay
   * open.
   *
   * @param handOver false if all brokers stop together, so that no broker can take over from this one
   */
  async stop({ handOver }: { readonly handOver: boolean }): Promise<void> {
    const { server, lifecycle, replicas } = this
    const { live, quorum } = this.#resources
    const { largeAppends } = replicas
    const disconnect = async (): Promise<void> => {
      await largeAppends.beforeDisconnect()
      if (replicas.writer.needsDrain) await replicas.writer.drain()
      await server.close()
      if (largeAppends.needsDrain) await largeAppends.drain()
      this.#close()
    }
    const isAtOnce = (): boolean =>
      !handOver || (this.#isLastLive() && isController(live.values) && quorum.voters.length === 1)
    if (largeAppends.needsDrain && isAtOnce()) {
      if (this.#resources.setup.temporary) largeAppends.close()
      else await largeAppends.beforeDisconnect()
    }
    // The queued appends can succeed only while this broker leads.
    if (largeAppends.needsDrain) await largeAppends.drain()
    const isLastLive = !handOver || this.#isLastLive()
    const atOnce = isAtOnce()
    if (isLastLive && this.tiering !== undefined) await this.tiering.release()
    if (atOnce) {
      // Close the replica fetchers before anything else. The leaders that they fetch from are stopping at the same
      // time, so a running fetcher would log errors.
      replicas.fetchers?.close()
      // The whole cluster is stopping, so no broker can take over the partitions. Disconnect the clients before this
      // broker gives up leadership, so that they never see partitions without a leader.
      await disconnect()
      // No later start reads temporary data, so it need not record that the broker was fenced.
      if (this.#resources.setup.temporary) return lifecycle.stop()
    } else {
      replicas.beginControlledShutdown()
    }
    await lifecycle.controlledShutdown(isLastLive ? CONTROLLED_SHUTDOWN_MS.alone : CONTROLLED_SHUTDOWN_MS.inCluster, {
      atOnce,
    })
    if (!atOnce) await disconnect()
  }

  #close(): void {
    this.#isClosed = true
    this.tiering?.close()
    this.publisher.close()
    this.visibility.close()
    this.observer.close()
    this.health.close()
    this.#replacement.close()
    this.referral.close()
    void this.#portChecks?.end()
    this.groups.shutdown()
    this.transactions.shutdown()
    this.shares.shutdown()
    this.#peers.close()
    this.offsetsClient.close()
    this.replicas.shutdown()
  }

  /**
   * The metadata offset that heartbeats report to the controller. Early in startup, this is the offset of the last
   * record loaded into memory. Later, it is the offset of the last record applied to this broker's replicas.
   */
  get #metadataOffset(): Offset {
    const { image } = this.#resources.quorum.loader
    return this.#isHosting ? this.publisher.appliedOffset : image.offset
  }

  #isLastLive(): boolean {
    const { quorum, live } = this.#resources
    const nodeId = live.values['node.id']
    return [...quorum.loader.image.cluster.brokers.values()].every(({ id, fenced }) => id === nodeId || fenced)
  }

  #replicaManager(): ReplicaManager {
    const { system, live, logger, listeners, logs, quorum, connectors } = this.#resources
    const { values, effective } = live
    const nodeId = values['node.id']
    const { clock } = system
    const { wallMs } = this.#recordTime
    return new ReplicaManager({
      brokerId: nodeId,
      // If a test adjusts the clock, that affects only the wall-clock time, which is used for record timestamps.
      // Timeouts between brokers still use the real monotonic clock.
      system: { ...system, clock: { wallMs, monotonicMs: () => clock.monotonicMs() } },
      config: values,
      defaultCodecThreads: () =>
        this.#resources.setup.hasAllCores ? defaultCodecThreads(this.#resources.memory.household.bytes) : 0,
      logs,
      topicConfig: withHolds(cacheLast((image, topic) => effective.topicValues(topicConfig, image, topic))),
      newestImage: () => quorum.loader.image,
      logger: logger.child({}, 'odradek.replica'),
      unsentBytes: () => this.server.unsent.countedUnsentBytes,
      heldBytes: () => this.server.unsent.countedHeldBytes,
      directoryReports: () => this.assignments,
      onAppend: this.#resources.setup.hooks?.onAppend,
      clearedOffsetOf: this.#resources.setup.hooks?.clearedOffsetOf,
      opensLate: (topic) => this.#resources.setup.temporary && INTERNAL_TOPICS.some(({ name }) => name === topic),
      onDivergence: (follower, offset) => this.observer.diverged(follower, offset),
      replication: {
        links: brokerLinks({
          nodeId,
          listener: listeners.interBroker,
          config: values,
          connector: connectors.toBrokers,
          slabs: logs.environment.slabs,
          image: () => quorum.loader.image,
        }),
        controller: this.#client,
        brokerEpoch: () => Number(this.lifecycle.epoch),
      },
      transactionCoordinators: {
        add: (request) => this.#transactionCoordinators.add(request),
        verify: (request) => this.#transactionCoordinators.verify(request),
      },
    })
  }

  #clientReferral(): ClientReferral {
    const { system, live, logger, listeners } = this.#resources
    const hasLogins = ({ name, securityProtocol }: ListenerSpec) =>
      usesSasl(securityProtocol) || (this.#resources.tls?.listener(name)?.server.clientAuth ?? 'none') !== 'none'
    return new ClientReferral({
      nodeId: this.nodeId,
      isEnabled: live.values['odradek.refer.clients.enable'],
      listener: listeners.interBroker,
      timers: system.timers,
      logger: logger.child({}, 'odradek.broker'),
      client: this.#brokerClient(REFERRALS),
      server: this.server,
      decidesAccess: () => live.values['authorizer.class.name'] !== '' || listeners.clients.some(hasLogins),
      image: () => this.replicas.image,
    })
  }

  #replacementWatch(): ReplacementWatch {
    const { system, quorum } = this.#resources
    const watch = new ReplacementWatch({
      nodeId: this.nodeId,
      timers: system.timers,
      client: this.#brokerClient('leaders'),
      referral: this.referral,
      image: () => this.replicas.image,
    })
    quorum.contact.onChange(({ id }) => watch.contactChanged(id >= 0))
    return watch
  }

  #brokerClient(purpose: string): BrokerClient {
    const { live, listeners, connectors, quorum, onFatal } = this.#resources
    const nodeId = live.values['node.id']
    return new BrokerClient({
      nodeId,
      clientId: `broker-${nodeId}-${purpose}`,
      listener: listeners.interBroker,
      connector: connectors.toBrokers,
      image: () => quorum.loader.image,
      callLocal: reportFailedAssertions((key, body) => this.#api.call(key, body), onFatal),
    })
  }

  /**
   * The clock and timers that are used for record timestamps, transactions and the record locks of share groups. A test
   * may set this clock forward.
   */
  get #recordTime(): { readonly clock: Clock; readonly timers: Timers; wallMs(): number } {
    const { system, setup } = this.#resources
    const time = setup.hooks?.time
    const clock = time ?? system.clock
    return { clock, timers: time ?? system.timers, wallMs: () => clock.wallMs() }
  }

  #groupCoordinator(shortcuts: Shortcuts): GroupCoordinator {
    const { system, setup, live, logger, quorum } = this.#resources
    const time = setup.hooks?.groupTime
    const { clock, timers } = time ? { clock: time, timers: time } : system
    const image = () => quorum.loader.image
    return new GroupCoordinator({
      onEvent: (event) => {
        this.observer.groupEvent(event)
        setup.hooks?.onGroupEvent(event)
        if (event.event === 'rebalance') this.fetchWaits.hurry()
      },
      onExpelled: (expulsion) => this.journal.groups.expelled(expulsion, expulsion.clientId, expulsion.reason),
      shortcuts,
      clients: this.clients,
      breakpoints: live.values['odradek.breakpoints'],
      config: live.values,
      log: coordinatorLog(this.replicas, GROUP_METADATA_TOPIC),
      topics: topicDirectory(image, live.effective),
      limitBytes: () => this.#resources.memory.limitOf('groups'),
      inheritableBytes: () => this.#resources.memory.inheritableOf('groups'),
      shares: this.shares.ports,
      clock,
      timers,
      random: system.random,
      logger: logger.child({}, 'odradek.group'),
      partitionCount: () => this.#partitionCounts.countOf(GROUP_METADATA_TOPIC),
    })
  }

  #transactionCoordinator(): TransactionCoordinator {
    const { live, logger, quorum } = this.#resources
    const { clock, timers } = this.#recordTime
    const image = () => quorum.loader.image
    return new TransactionCoordinator({
      config: live.values,
      log: coordinatorLog(this.replicas, TRANSACTION_STATE_TOPIC),
      limitBytes: () => this.#resources.memory.limitOf('transactionalIds'),
      inheritableBytes: () => this.#resources.memory.inheritableOf('transactionalIds'),
      producerIds: this.producerIds,
      breakpoints: live.values['odradek.breakpoints'],
      isConnected: (transactionalId) => this.clients.transactionalIds.has(transactionalId),
      onTimedOut: (transactionalId) => this.journal.transactionTimedOut(transactionalId),
      markers: markerPorts(this.#peers, image),
      clock,
      timers,
      logger: logger.child({}, 'odradek.transaction'),
      partitionCount: () => this.#partitionCounts.countOf(TRANSACTION_STATE_TOPIC),
      transactionVersion: () => image().features.levels.get(FEATURE.TRANSACTION_VERSION) ?? 0,
    })
  }

  #brokerLifecycle(): BrokerLifecycle {
    const { system, setup, live, logger, logs } = this.#resources
    return new BrokerLifecycle({
      system,
      logger: logger.child({}, 'odradek.broker'),
      channel: this.#client.channel('heartbeat'),
      config: live.values,
      nodeId: live.values['node.id'],
      clusterId: logs.clusterId!,
      features: setup.features ?? SUPPORTED_FEATURES,
      rack: live.values['broker.rack'],
      logDirs: logs.dirs.flatMap(({ id }) => id ?? []),
      maxReplicas: () => this.#resources.memory.maxReplicas,
      previousBrokerEpoch: () => logs.lastBrokerEpoch ?? -1n,
      metadataOffset: () => this.#metadataOffset,
      logEnds: () => logEndsOf(this.replicas.partitions()),
      health: () => this.health.report(),
      onSteppedBack: (broker) => this.health.apply(broker),
      cordonedLogDirs: () => logs.cordonedDirs,
      offlineLogDirs: () => logs.dirs.flatMap(({ id, isOnline }) => (isOnline || id === undefined ? [] : [id])),
    })
  }

  #netServer(measurements: Measurements): NetServer {
    const { system, live, logger, listeners, saslServer, logs, onFatal } = this.#resources
    const api = this.#api
    const dispatch = reportFailedAssertions(api.dispatch, onFatal)
    const isMeasured = live.values['odradek.admin.listener'] !== null
    const measured = isMeasured ? measurements.requests.measured(dispatch) : dispatch
    if (isMeasured) api.onResponse = measurements.requests.countErrors
    return new NetServer({
      system,
      logger: logger.child({}, 'odradek.net'),
      config: live.values,
      listeners: listeners.clients,
      interBroker: listeners.interBroker,
      hostName: hostname(),
      advertisesPerClient:
        live.values['odradek.advertise.connected.address.enable'] && isInOneProcess(this.#resources.setup),
      principal: ANONYMOUS,
      dispatch: this.#resources.setup.clientHold?.wrap(measured) ?? measured,
      onRequest: noteVersion,
      onRefused: (connection, reason) => this.witness.turnedAway(connection.clientId, connection, reason),
      onFailedLogin: measurements.loginFailed,
      authenticator: (listener) => saslServer?.authenticator(listener),
      tls: (listener) => this.#resources.tls?.listener(listener),
      memory: { budgets: this.#resources.memory, requests: 'requests' },
      mayBeOfNode: (apiKey, connection) =>
        connection.listener === listeners.interBroker && api.mayBeOfNode(apiKey, connection),
      expectsNodes: (listener) => listener === listeners.interBroker && this.replicas.image.cluster.brokers.size > 1,
      guests: {
        areTaken: () => live.values['odradek.refer.clients.enable'] && this.replicas.image.cluster.brokers.size > 1,
        mayAsk: isBootstrapApi,
      },
      pipelined: api.pipelined,
      reusesRequestBuffer: api.reusesRequestBuffer,
      slabs: logs.environment.slabs,
    })
  }
}

/**
 * Wraps `configOf` so that it caches its most recent result. This helps because the partitions of a topic are created
 * one after the other, with the same configs.
 */
function cacheLast(configOf: (image: MetadataImage, topic: string) => TopicConfig): typeof configOf {
  let latest: { readonly image: MetadataImage; readonly topic: string; readonly config: TopicConfig } | undefined
  return (image, topic) => {
    if (latest?.image !== image || latest.topic !== topic) latest = { image, topic, config: configOf(image, topic) }
    return latest.config
  }
}
