import type { CreateTopicsRequest, CreateTopicsResponse } from '../../protocol/api/19-create-topics.ts'
import type { DeleteTopicsRequest, DeleteTopicsResponse } from '../../protocol/api/20-delete-topics.ts'
import type { AlterConfigsRequest, AlterConfigsResponse } from '../../protocol/api/33-alter-configs.ts'
import type { CreatePartitionsRequest, CreatePartitionsResponse } from '../../protocol/api/37-create-partitions.ts'
import type { ElectLeadersRequest, ElectLeadersResponse } from '../../protocol/api/43-elect-leaders.ts'
import type {
  IncrementalAlterConfigsRequest,
  IncrementalAlterConfigsResponse,
} from '../../protocol/api/44-incremental-alter-configs.ts'
import type {
  AlterPartitionReassignmentsRequest,
  AlterPartitionReassignmentsResponse,
} from '../../protocol/api/45-alter-partition-reassignments.ts'
import type {
  ListPartitionReassignmentsRequest,
  ListPartitionReassignmentsResponse,
} from '../../protocol/api/46-list-partition-reassignments.ts'
import type { AlterPartitionRequest, AlterPartitionResponse } from '../../protocol/api/56-alter-partition.ts'
import type {
  BrokerRegistrationRequest,
  BrokerRegistrationResponse,
} from '../../protocol/api/62-broker-registration.ts'
import type { BrokerHeartbeatRequest, BrokerHeartbeatResponse } from '../../protocol/api/63-broker-heartbeat.ts'
import type { UnregisterBrokerRequest, UnregisterBrokerResponse } from '../../protocol/api/64-unregister-broker.ts'
import type {
  AllocateProducerIdsRequest,
  AllocateProducerIdsResponse,
} from '../../protocol/api/67-allocate-producer-ids.ts'
import type {
  ControllerRegistrationRequest,
  ControllerRegistrationResponse,
} from '../../protocol/api/70-controller-registration.ts'
import type {
  AssignReplicasToDirsRequest,
  AssignReplicasToDirsResponse,
} from '../../protocol/api/73-assign-replicas-to-dirs.ts'
import type { UnregisterControllerResponse } from '../../protocol/api/94-unregister-controller.ts'
import { ErrorCode, errorMessage, ProtocolError } from '../../protocol/errors.ts'
import type { KafkaRelease } from '../../protocol/kafka-releases.ts'
import type { MetadataRecord } from '../../protocol/metadata/index.ts'
import type { Logger } from '../base/logger.ts'
import type { HostPort } from '../base/network.ts'
import type { System } from '../base/ports.ts'
import type { ClientConnection } from '../base/request.ts'
import { Scheduler } from '../base/scheduling/scheduler.ts'
import type { BrokerImage, MetadataImage } from '../metadata/image.ts'
import { record } from '../metadata/record.ts'
import { alterConfigs, incrementalAlterConfigs } from './alter-configs.ts'
import { alterPartition } from './alter-partition.ts'
import { assignReplicasToDirs } from './assign-replicas.ts'
import { brokerHeartbeat, fenceBroker } from './broker-heartbeat.ts'
import { registerBroker } from './broker-registration.ts'
import { BrokerSessions } from './broker-sessions.ts'
import { ClusterSettings, type QuorumFeatures } from './cluster-settings.ts'
import { registerController, unregisterController } from './controller-registration.ts'
import { createPartitions } from './create-partitions.ts'
import { createTopics } from './create-topics.ts'
import { DecisionLog } from './decision-log.ts'
import { deleteTopics } from './delete-topics.ts'
import { balanceLeaders, type Elections, electLeaders, electUncleanly } from './elect-leaders.ts'
import { activationRecords } from './features.ts'
import { ControllerCounters } from './metrics.ts'
import type { Leaderless, LogEnd } from './most-complete.ts'
import { type ConfigRules, type Decision, type DecisionConfig, FULL_ACCESS, type RecordLog } from './ports.ts'
import { allocateProducerIds } from './producer-ids.ts'
import { alterPartitionReassignments, listPartitionReassignments } from './reassign-partitions.ts'
import { replayed } from './replayed.ts'
import { StepBacks } from './step-back/step-backs.ts'
import { UncleanRecovery, type WaitingPartition } from './unclean-recovery.ts'
import { unregisterBroker } from './unregister-broker.ts'

/** How many times per session timeout the controller checks for brokers that have stopped sending heartbeats. */
const SESSION_CHECKS = 8
const RECOVERY_CHECK_MS = 1000

type Input<Response extends { Input: unknown }> = Response['Input']

export interface ControllerOptions {
  readonly nodeId: number
  readonly clusterId: string
  /** The metadata image at the moment when this controller becomes active. */
  readonly image: MetadataImage
  readonly log: RecordLog
  readonly rules: ConfigRules
  /** True if this node keeps its logs on a file system with case-insensitive file names. */
  readonly ignoresCase?: boolean | undefined
  readonly config: DecisionConfig
  readonly system: Pick<System, 'clock' | 'timers' | 'random'>
  readonly logger: Logger
  /** Returns the current level of kraft.version. */
  readonly kraftVersion: () => number
  /** If set, feature levels are limited to those that this release of Apache Kafka supports. */
  readonly asRelease?: KafkaRelease | null
  /**
   * Upgrades kraft.version. If this function is omitted, upgrades are refused with INVALID_UPDATE_VERSION, which is the
   * correct response for a quorum with a fixed set of voters.
   */
  readonly upgradeKRaftVersion?: QuorumFeatures['upgradeKRaftVersion']
  /** Returns the ids of the quorum's voters. Default: only this node. */
  readonly voterIds?: () => readonly number[]
  /** Called if the metadata log fails. The controller can then no longer change the metadata, so the node must stop. */
  readonly onFault: (cause: unknown) => void
  /**
   * Called if a controller operation throws an unexpected error. The node must then resign, so that another controller
   * takes over.
   */
  readonly onUnexpectedError?: () => void
  /**
   * Returns the committed metadata image, from which read-only requests are answered. If this function is omitted, they
   * are answered from the newest image, which includes uncommitted records.
   */
  readonly committed?: () => MetadataImage
  /** True if this node is the only voter in the controller quorum. */
  readonly isOnlyVoter?: boolean
  /**
   * Checks whether a broker's previous process is dead. If so, a new process with the same broker id and log
   * directories may register right away. If this callback is omitted, the new process must wait for the old session to
   * expire.
   */
  readonly hasEnded?: (broker: BrokerImage, successor: readonly HostPort[]) => Promise<boolean>
  /** Returns whether a disk of this node is full. */
  readonly isDiskFull?: () => boolean
  /** Asks a broker for the log ends that its heartbeats do not report. */
  readonly askLogEnds?: (broker: BrokerImage, asked: readonly Leaderless[]) => Promise<LogEnd[]>
  /**
   * Metric counters that accumulate over all of this node's terms as controller. If omitted, counting starts at zero.
   */
  readonly counters?: ControllerCounters
}

/** The settings of a topic that a broker creates on its own behalf: an auto-created topic or an internal topic. */
export interface TopicOnDemand {
  readonly name: string
  /** The number of partitions. Here and in `replicationFactor`, -1 means the cluster's default. */
  readonly numPartitions: number
  readonly replicationFactor: number
  readonly configs: readonly { readonly name: string; readonly value: string | null }[]
}

/**
 * The active controller for one term of leadership. This class runs the controller's operations and periodic tasks. The
 * logic of each operation is in a separate file, and decision-log.ts writes the resulting records to the metadata log.
 */
export class Controller {
  /** The operations on features, quotas, SCRAM credentials, delegation tokens and ACLs. */
  readonly settings: ClusterSettings
  readonly counters: ControllerCounters
  readonly stepBacks: StepBacks
  readonly #options: ControllerOptions
  readonly #sessions: BrokerSessions
  readonly #decisions: DecisionLog
  readonly #recovery: UncleanRecovery
  readonly #tasks: Scheduler

  constructor(options: ControllerOptions) {
    this.#options = options
    this.counters = options.counters ?? new ControllerCounters()
    this.#decisions = new DecisionLog({ ...options, counters: this.counters, onFault: (cause) => this.#fault(cause) })
    const { nodeId, voterIds = () => [nodeId], asRelease = null } = options
    const { upgradeKRaftVersion = async () => ErrorCode.INVALID_UPDATE_VERSION } = options
    this.settings = new ClusterSettings(
      (decide) => this.#decisions.run((context) => decide(this.image, context)),
      () => ({ nodeId, kraftVersion: options.kraftVersion(), voterIds: voterIds(), asRelease, upgradeKRaftVersion }),
    )
    this.#sessions = new BrokerSessions(options.config['broker.session.timeout.ms'])
    this.#recovery = new UncleanRecovery(options.config, options.logger)
    this.stepBacks = new StepBacks(options.config, options.system.clock, options.logger)
    this.#tasks = new Scheduler(options.system.timers)
  }

  /** The metadata image with all records that this controller has appended, committed or not. */
  get image(): MetadataImage {
    return this.#decisions.image
  }

  /** Starts an operation, and also returns the records that it has appended before its first wait. */
  withRecords<Response>(start: () => Response): { response: Response; records: readonly MetadataRecord[] } {
    return this.#decisions.withRecords(start)
  }

  /**
   * Starts this controller's term by writing its first metadata records, and resolves when they are committed. It must
   * be called once, before any operation.
   *
   * @param bootstrap records of this node's bootstrap.checkpoint
   * @param transactionOpen whether the log ends within a metadata transaction
   */
  async activate(bootstrap: readonly MetadataRecord[], transactionOpen: boolean): Promise<void> {
    const { system, config, nodeId, isOnlyVoter = false } = this.#options
    // Give the registered brokers new sessions, since they may still be running. If this node is the only voter, leave
    // out the broker on this node. That broker was registered by this node's previous process, which must have exited,
    // because the current process holds the lock on the log directory.
    this.#sessions.activate(this.image, system.clock.monotonicMs(), isOnlyVoter ? nodeId : undefined)
    const records = activationRecords(this.image, bootstrap, config['min.insync.replicas'], transactionOpen)
    await this.#decisions.run(() => ({ records, response: undefined }))
    this.#startScheduler()
  }

  /** Stops acting as the active controller. Pending and later operations fail with NOT_CONTROLLER. */
  deactivate(): void {
    this.#tasks.stop()
    this.#decisions.deactivate()
  }

  /**
   * Stops the periodic tasks after a metadata log error, and reports the error. A ProtocolError is not reported,
   * because it only means that this node no longer leads the quorum.
   */
  #fault(cause: unknown): void {
    this.#tasks.stop()
    if (!(cause instanceof ProtocolError)) this.#options.onFault(cause)
  }

  #startScheduler(): void {
    const { config, isOnlyVoter = false } = this.#options
    const elections = (decide: (image: MetadataImage, config: DecisionConfig) => Elections) => async () => {
      let more = false
      await this.#decisions.run(() => {
        const decided = decide(this.image, config)
        more = decided.more
        return { records: decided.records, response: undefined, mayBeSplit: true }
      })
      return more
    }
    const noOp = async () => {
      // These records take 12 MB a day, which would use up the reserve of a full disk.
      if (this.#options.isDiskFull?.() || this.stepBacks.isAnyDiskFull(this.image)) return false
      await this.#decisions.run(() => ({ records: [record('NoOpRecord', 0, {})], response: undefined }))
      return false
    }
    const checkMs = config['broker.session.timeout.ms'] / SESSION_CHECKS
    // Errors can be dropped here, because DecisionLog logs each unexpected error and makes the controller resign.
    const every = (intervalMs: number, run: () => Promise<boolean>) =>
      this.#tasks.everyAsync(intervalMs, () => run().catch(() => false))
    every(checkMs, () => this.#checkSessions(checkMs))
    this.#tasks.every(RECOVERY_CHECK_MS, () => this.#electMostComplete())
    every(RECOVERY_CHECK_MS, () => this.#askLogEnds())
    // A sole voter has no followers, so it does not write NoOpRecords.
    every(isOnlyVoter ? 0 : config['metadata.max.idle.interval.ms'], noOp)
    every(config['unclean.leader.election.interval.ms'], elections(electUncleanly))
    if (config['delegation.token.secret.key']) {
      const { clock } = this.#options.system
      every(config['delegation.token.expiry.check.interval.ms'], () =>
        this.settings.removeExpiredTokens(clock.wallMs()),
      )
    }
    if (config['auto.leader.rebalance.enable']) {
      const balance = elections((image) => balanceLeaders(image, config, this.stepBacks.current?.brokerId))
      every(config['leader.imbalance.check.interval.seconds'] * 1000, balance)
    }
  }

  /** Handles CreateTopics. `access` holds the client's permissions. The default permits everything. */
  createTopics(request: CreateTopicsRequest, access = FULL_ACCESS): Promise<Input<typeof CreateTopicsResponse>> {
    return this.#decisions.withTimeout(
      request.timeoutMs,
      this.#decisions.run((context) => createTopics(this.image, request, context), access),
      (errorCode) => ({
        throttleTimeMs: 0,
        topics: request.topics.map(({ name }) => ({ name, errorCode, errorMessage: errorMessage(errorCode) })),
      }),
    )
  }

  /** Creates one topic without checking permissions and without a timeout. Only tests call this method. */
  async createTopic(topic: TopicOnDemand): Promise<{ errorCode: ErrorCode; errorMessage: string | null }> {
    const wanted = { ...topic, configs: [...topic.configs], assignments: [] }
    const { topics } = await this.#decisions.run((context) =>
      createTopics(this.image, { topics: [wanted], timeoutMs: 0, validateOnly: false }, context),
    )
    const [result] = topics
    return { errorCode: result!.errorCode as ErrorCode, errorMessage: result!.errorMessage ?? null }
  }

  deleteTopics(
    request: DeleteTopicsRequest,
    version: number,
    access = FULL_ACCESS,
  ): Promise<Input<typeof DeleteTopicsResponse>> {
    return this.#decisions.withTimeout(
      request.timeoutMs,
      this.#decisions.run((context) => deleteTopics(this.image, request, version, context), access),
      (errorCode) => ({
        throttleTimeMs: 0,
        responses: [...request.topics, ...request.topicNames.map((name) => ({ name }))].map((topic) => ({
          ...topic,
          errorCode,
          errorMessage: errorMessage(errorCode),
        })),
      }),
    )
  }

  createPartitions(request: CreatePartitionsRequest): Promise<Input<typeof CreatePartitionsResponse>> {
    return this.#decisions.withTimeout(
      request.timeoutMs,
      this.#decisions.run((context) => createPartitions(this.image, request, context)),
      (errorCode) => ({
        throttleTimeMs: 0,
        results: request.topics.map(({ name }) => ({ name, errorCode, errorMessage: errorMessage(errorCode) })),
      }),
    )
  }

  incrementalAlterConfigs(
    request: IncrementalAlterConfigsRequest,
  ): Promise<Input<typeof IncrementalAlterConfigsResponse>> {
    return this.#decisions.run((context) => incrementalAlterConfigs(this.image, request, context))
  }

  alterConfigs(request: AlterConfigsRequest): Promise<Input<typeof AlterConfigsResponse>> {
    return this.#decisions.run((context) => alterConfigs(this.image, request, context))
  }

  allocateProducerIds(request: AllocateProducerIdsRequest): Promise<Input<typeof AllocateProducerIdsResponse>> {
    return this.#decisions.run(() => allocateProducerIds(this.image, request, this.#options.system.clock.wallMs()))
  }

  registerController(request: ControllerRegistrationRequest): Promise<Input<typeof ControllerRegistrationResponse>> {
    return this.#decisions.run(() => registerController(this.image, request))
  }

  unregisterController(controllerId: number): Promise<Input<typeof UnregisterControllerResponse>> {
    const { nodeId, voterIds = () => [] } = this.#options
    // A leader that removes itself stays active until that is committed.
    return this.#decisions.run(() => unregisterController(this.image, controllerId, [nodeId, ...voterIds()]))
  }

  /**
   * Registers a broker. A restarted broker normally has to wait for its old session to expire. If its old process is
   * known to be dead, that session is ended at once.
   */
  async registerBroker(
    request: BrokerRegistrationRequest,
    version: number,
  ): Promise<Input<typeof BrokerRegistrationResponse>> {
    const { hasEnded, system, logger } = this.#options
    const askedMs = system.clock.monotonicMs()
    const former = this.#replacedRegistration(request, askedMs)
    // A paused process keeps its connection, even if a copy of it advertises the same addresses.
    const isDead =
      former && hasEnded && (await hasEnded(former, request.listeners)) && !this.#sessions.isConnected(former.id)
    if (isDead && this.#sessions.endStale(former, askedMs))
      logger.info(`broker ${former.id} has restarted; its former process has ended`)
    return this.#register(request, version)
  }

  /**
   * Detects a quick restart: a new broker process registers with the same log directories while the old process's
   * session is still live. Returns the old registration in that case.
   */
  #replacedRegistration(
    { brokerId, incarnationId, logDirs }: BrokerRegistrationRequest,
    nowMs: number,
  ): BrokerImage | undefined {
    const former = this.image.cluster.brokers.get(brokerId)
    if (former === undefined || former.incarnationId === incarnationId) return undefined
    // The same directory ids mean a restart, or a process that runs on a copy of the directories.
    const isSame = former.logDirs.length > 0 && former.logDirs.every((id) => logDirs.includes(id))
    const mayBeSame = isSame || this.#options.config['odradek.auto.recover.enable']
    return mayBeSame && this.#sessions.isLive(former, nowMs) ? former : undefined
  }

  #register(request: BrokerRegistrationRequest, version: number): Promise<Input<typeof BrokerRegistrationResponse>> {
    const { clusterId, kraftVersion, system } = this.#options
    const nowMs = system.clock.monotonicMs()
    return this.#decisions.run((context) => {
      const decision = registerBroker(this.image, request, version, {
        ...context,
        clusterId,
        kraftVersion: kraftVersion(),
        isLive: (broker) => this.#sessions.isLive(broker, nowMs),
      })
      const { records, response } = decision
      const onAppended = () => {
        this.#sessions.setRegistrationOffset(request.brokerId, context.nextOffset + records.length - 1)
        this.#sessions.contact(request.brokerId, Number(response.brokerEpoch), nowMs)
      }
      return records.length > 0 ? { ...decision, onAppended } : decision
    })
  }

  brokerHeartbeat(
    request: BrokerHeartbeatRequest,
    connection?: ClientConnection,
  ): Promise<Input<typeof BrokerHeartbeatResponse>> {
    const { brokerId } = request
    const { config, image, system, nodeId, logger } = this.#options
    if (BigInt(this.image.cluster.brokers.get(brokerId)?.epoch ?? -1) === request.brokerEpoch) {
      const nowMs = system.clock.monotonicMs()
      this.#sessions.contact(brokerId, Number(request.brokerEpoch), nowMs, request.currentMetadataOffset, connection)
    }
    const response = this.#decisions.run(({ nextOffset }) => {
      const wasLive = this.image.cluster.brokers.get(brokerId)?.fenced === false
      const decision = brokerHeartbeat(this.image, request, {
        config,
        registrationOffset: this.#sessions.registrationOffset(brokerId, image.offset),
        shutdownSeenByAll: this.#sessions.isShutdownSeen(this.image, brokerId),
      })
      const { length } = decision.records
      if (request.wantShutDown) this.#sessions.setShutdownOffset(brokerId, nextOffset + length - 1, length > 0)
      if (decision.response.shouldShutDown) {
        this.#sessions.endAfterShutdown(brokerId)
        if (wasLive && brokerId !== nodeId) logger.info(`broker ${brokerId} has shut down`)
      }
      return this.#withStepBack(decision, request, nextOffset + length)
    })
    if (request.logEnds.length > 0)
      this.#takeLogEnds({ id: brokerId, epoch: Number(request.brokerEpoch) }, request.logEnds)
    return response
  }

  /** Adds what follows from a broker's health to the decision about its heartbeat. */
  #withStepBack(
    decision: Decision<Input<typeof BrokerHeartbeatResponse>>,
    { brokerId, health }: BrokerHeartbeatRequest,
    nextOffset: number,
  ): typeof decision {
    const { records, response } = decision
    if (response.errorCode !== ErrorCode.NONE) return decision
    const image = () => (records.length === 0 ? this.image : replayed(this.image, records))
    const changes = health ? this.stepBacks.report(image(), brokerId, health, nextOffset) : []
    const steppedBack = this.stepBacks.current
    return {
      ...decision,
      records: [...records, ...changes],
      response: { ...response, ...(steppedBack && { steppedBack }) },
    }
  }

  get waitingPartitions(): WaitingPartition[] {
    return this.#recovery.waiting(this.image, this.#options.system.clock.monotonicMs())
  }

  async #askLogEnds(): Promise<boolean> {
    const { askLogEnds, system, logger } = this.#options
    const ask = async ([broker, asked]: [BrokerImage, Leaderless[]]) => {
      const ends = await askLogEnds?.(broker, asked).catch((error: Error) =>
        logger.debug(`cannot ask broker ${broker.id} for its logs`, { reason: error.message }),
      )
      // The broker may have lost a disk since it answered.
      if (ends && this.image.cluster.brokers.get(broker.id) === broker) this.#takeLogEnds(broker, ends)
    }
    await Promise.all([...this.#recovery.unreported(this.image, system.clock.monotonicMs())].map(ask))
    return false
  }

  #takeLogEnds(broker: Pick<BrokerImage, 'id' | 'epoch'>, ends: readonly LogEnd[]): void {
    this.#recovery.report(this.image, broker, ends)
    this.#electMostComplete()
  }

  #electMostComplete(): void {
    if (this.#tasks.isStopped) return
    const records = this.#recovery.elections(this.image, this.#options.system.clock.monotonicMs())
    // If the records are not committed, the next controller repeats the elections.
    if (records.length > 0)
      this.#decisions.run(() => ({ records, response: undefined, mayBeSplit: true })).catch(() => {})
  }

  unregisterBroker(request: UnregisterBrokerRequest): Promise<Input<typeof UnregisterBrokerResponse>> {
    return this.#decisions.run(({ config }) => unregisterBroker(this.image, request, config))
  }

  assignReplicasToDirs(request: AssignReplicasToDirsRequest): Promise<Input<typeof AssignReplicasToDirsResponse>> {
    return this.#decisions.run(({ config }) => assignReplicasToDirs(this.image, request, config))
  }

  #checkSessions(intervalMs: number): Promise<boolean> {
    this.#sessions.discountSuspension(this.#options.system.clock.monotonicMs(), intervalMs)
    return this.fenceSilentBroker()
  }

  /**
   * Fences the broker with the oldest expired session, and returns true. Returns false if no session has expired.
   * Several sessions may have expired, so the caller must repeat the call without delay until the result is false.
   */
  async fenceSilentBroker(): Promise<boolean> {
    const { config, system } = this.#options
    const silent = this.#sessions.silentBroker(this.image, system.clock.monotonicMs())
    if (silent === undefined) return false
    await this.#fence(silent, `no heartbeat for ${config['broker.session.timeout.ms']} ms`)
    return true
  }

  /**
   * Fences a broker that appears dead because its port refused a connection at the time `askedMs`. Also ends the
   * broker's session, so that the broker can register immediately after a restart. Does nothing if the broker shows
   * signs of life: an open connection to this controller, or a heartbeat or registration since `askedMs`.
   */
  async fenceEndedBroker({ id, epoch }: BrokerImage, askedMs: number): Promise<void> {
    const broker = this.image.cluster.brokers.get(id)
    if (broker?.epoch !== epoch || broker.fenced || this.#sessions.isConnected(id) || this.#sessions.isProxied(id))
      return
    if (this.#sessions.endStale(broker, askedMs)) await this.#fence(broker, 'its port refuses connections')
  }

  #fence(broker: BrokerImage, reason: string): Promise<void> {
    const { config, logger } = this.#options
    logger.warn(`fencing broker ${broker.id}: ${reason}`)
    return this.#decisions.run(() => ({
      records: fenceBroker(this.image, broker, config),
      response: undefined,
      mayBeSplit: true,
    }))
  }

  alterPartition(request: AlterPartitionRequest, version: number): Promise<Input<typeof AlterPartitionResponse>> {
    return this.#decisions.run(({ config }) => alterPartition(this.image, request, version, config))
  }

  electLeaders(request: ElectLeadersRequest): Promise<Input<typeof ElectLeadersResponse>> {
    return this.#decisions.withTimeout(
      request.timeoutMs,
      this.#decisions.run(({ config }) =>
        electLeaders(this.image, request, config, (topicId, partition) =>
          this.#recovery.ranking(this.image, topicId, partition),
        ),
      ),
      (errorCode) => ({ throttleTimeMs: 0, errorCode, replicaElectionResults: [] }),
    )
  }

  alterPartitionReassignments(
    request: AlterPartitionReassignmentsRequest,
  ): Promise<Input<typeof AlterPartitionReassignmentsResponse>> {
    return this.#decisions.withTimeout(
      request.timeoutMs,
      this.#decisions.run(({ config }) => alterPartitionReassignments(this.image, request, config)),
      (errorCode) => ({ throttleTimeMs: 0, errorCode, errorMessage: errorMessage(errorCode), responses: [] }),
    )
  }

  listPartitionReassignments(
    request: ListPartitionReassignmentsRequest,
  ): Input<typeof ListPartitionReassignmentsResponse> {
    this.#decisions.ensureActive()
    return listPartitionReassignments(this.#options.committed?.() ?? this.image, request)
  }
}
