import { ErrorCode } from '../../protocol/errors.ts'
import type { Offsets } from '../../protocol/offsets.ts'
import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import type { DiskError } from '../base/disk.ts'
import type { Logger } from '../base/logger.ts'
import type { System } from '../base/ports.ts'
import { OrderedTasks } from '../base/scheduling/ordered-tasks.ts'
import type { Clock, Timers } from '../base/time.ts'
import type { LogManager } from '../log/dirs/log-manager.ts'
import type { Log } from '../log/log.ts'
import type { Digest } from '../log/operations/scrub/digest.ts'
import type { ScrubPace } from '../log/operations/scrub/pace.ts'
import type { TopicConfig } from '../log/topic-config.ts'
import { METADATA_VERSION } from '../metadata/features.ts'
import type { TopicImage } from '../metadata/image.ts'
import { EMPTY_IMAGE, isActive, type MetadataImage, NO_LEADER } from '../metadata/image.ts'
import type { LocalChanges } from '../metadata/topics-delta.ts'
import { CodecThreads } from './codec-threads/codec-threads.ts'
import { CompactedElsewhere } from './compacted-elsewhere.ts'
import type { ReplicaConfig } from './config.ts'
import { FetcherManager } from './follow/fetcher-manager.ts'
import { HostedPartitions } from './hosted-partitions.ts'
import { IsrUpdates } from './isr/isr-updates.ts'
import { LeadershipChecks } from './isr/leadership-checks.ts'
import { LogWriter } from './log-writer.ts'
import { alterReplicaLogDir } from './move/alter-log-dir.ts'
import { type DirectoryReports, ReplicaMoves } from './move/replica-moves.ts'
import type { Partition } from './partition.ts'
import type { ReplicationPorts, TransactionPartitions } from './ports.ts'
import { Comparisons } from './repair/comparisons.ts'
import { PeerReader } from './repair/peer-reader.ts'
import { Repairs } from './repair/repairs.ts'
import { countReplicas, type ReplicaCounts } from './replica-metrics.ts'
import { ReplicationTraffic } from './replication-traffic.ts'
import { append } from './serve/append.ts'
import { appendInTransaction } from './serve/append-in-transaction.ts'
import { ClientTraffic } from './serve/client-traffic.ts'
import { deleteRecords } from './serve/delete-records.ts'
import { serveDigest } from './serve/digest.ts'
import { offsetForLeaderEpoch } from './serve/epoch-end.ts'
import { fetch } from './serve/fetch.ts'
import { FetchMemory } from './serve/fetch-memory.ts'
import type { FetchSet } from './serve/fetch-set.ts'
import { FirstBatchGuard, type Sender } from './serve/first-batch-guard.ts'
import { LargeAppends } from './serve/large-appends.ts'
import { listOffsets } from './serve/list-offsets.ts'
import { ProducerBudget } from './serve/producer-budget.ts'
import { Purgatory } from './serve/purgatory.ts'
import { readBatches } from './serve/read-batches.ts'
import { RecentRefusals } from './serve/recent-refusals.ts'
import { TransactionVerifier } from './transaction-verifier.ts'
import type {
  AppendListener,
  AppendRequest,
  ClearedOffsetOf,
  CurrentLeader,
  DeleteRecordsEntry,
  DeleteRecordsResult,
  DivergenceListener,
  EpochEndEntry,
  EpochEndResult,
  FetchPartitionResult,
  FetchRequest,
  ListOffsetsEntry,
  ListOffsetsRequest,
  ListOffsetsResult,
  PartitionName,
  ProduceEntry,
  ProduceResult,
  WantedDirectory,
} from './types.ts'

export type * from './ports.ts'
export type * from './types.ts'

export interface ReplicaManagerOptions {
  brokerId: number
  system: Pick<System, 'clock' | 'timers' | 'openThread' | 'limits'>
  config: ReplicaConfig
  /** Returns the number of codec threads if the configuration has none. The default is 0. */
  defaultCodecThreads?: () => number
  /** The log manager, which must already have loaded its logs. */
  logs: LogManager
  /** Returns the effective config of a partition on this broker. */
  topicConfig(image: MetadataImage, topic: string, partition: number): TopicConfig
  /** Returns the image that requests see, which is ahead while changes wait to be applied. Default: the applied one. */
  newestImage?: () => MetadataImage
  logger: Logger
  /**
   * Returns how many response bytes are still waiting to be sent to clients (default: 0). As this backlog grows, the
   * broker makes its Fetch responses smaller.
   */
  unsentBytes?: () => number
  /** Returns how many of those bytes are in memory, and meant for clients. */
  heldBytes?: () => number
  /**
   * Returns the object that tells the controller which log directory holds each replica. Without this option, the
   * controller is not told.
   */
  directoryReports?: () => DirectoryReports
  /** The connections to other brokers. If this option is omitted, only a replication factor of 1 is supported. */
  replication?: ReplicationPorts
  /**
   * Used to ask a transaction coordinator whether a partition is part of a transaction. Without this option, any append
   * that needs the check will fail.
   */
  transactionCoordinators?: TransactionPartitions
  /**
   * A callback that is called for each append to a partition that this broker leads. Tests use it to observe produced
   * records.
   */
  onAppend?: AppendListener | undefined
  clearedOffsetOf?: ClearedOffsetOf | undefined
  onDivergence?: DivergenceListener
  /** Returns whether a new partition of this topic with one replica gets its log only at its first use. */
  opensLate?: ((topic: string) => boolean) | undefined
}

/**
 * Manages the partition replicas on this broker: applies metadata changes to them, and serves appends, fetches and
 * other requests. The code for each request type is in the directory serve/, and gets its shared state from this
 * object.
 */
export class ReplicaManager {
  readonly config: ReplicaConfig
  readonly clock: Clock
  readonly timers: Timers
  readonly writer: LogWriter
  /** The Produce requests with acks=-1 that are waiting for the high watermark to pass their records. */
  readonly produces: Purgatory<Partition>
  /** The Fetch and ShareFetch requests that are waiting for records. */
  readonly fetches: Purgatory<Partition>
  /** DeleteRecords requests that wait for followers. */
  readonly deletions: Purgatory<Partition>
  readonly fetchMemory: FetchMemory
  readonly codecThreads: CodecThreads
  readonly largeAppends: LargeAppends
  readonly producerBudget: ProducerBudget
  readonly firstBatchGuard: FirstBatchGuard
  readonly recentRefusals = new RecentRefusals()
  /**
   * Queues that keep the transactional appends of each producer id in order. Their length is bounded by the number of
   * requests in flight.
   */
  readonly transactionalAppends = new OrderedTasks<number>()
  readonly verifier: TransactionVerifier
  /**
   * Proposes ISR changes to the controller. Undefined if this broker is set up without connections to other brokers.
   */
  readonly isr: IsrUpdates | undefined
  readonly clientTraffic = new ClientTraffic()
  /** Counts the bytes replicated to and from other brokers, and holds the replication quotas. */
  readonly traffic: ReplicationTraffic
  readonly fetchers: FetcherManager | undefined
  readonly leadership: LeadershipChecks | undefined
  readonly moves: ReplicaMoves
  readonly onAppend: AppendListener | undefined
  readonly clearedOffsetOf: ClearedOffsetOf | undefined
  readonly #logs: LogManager
  readonly #brokerId: number
  readonly #repairs: Repairs
  readonly #comparisons: Comparisons | undefined
  readonly #peers: PeerReader | undefined
  readonly #compactedElsewhere: CompactedElsewhere | undefined
  readonly #hosted: HostedPartitions
  readonly #newestImage: () => MetadataImage
  #image: MetadataImage = EMPTY_IMAGE
  #isLeaving = false
  #steppedBackId: number | undefined

  constructor(options: ReplicaManagerOptions) {
    const { brokerId, config, system } = options
    const { clock, timers } = system
    this.#brokerId = brokerId
    this.#newestImage = options.newestImage ?? (() => this.#image)
    this.config = config
    this.onAppend = options.onAppend
    this.clearedOffsetOf = options.clearedOffsetOf
    this.clock = clock
    this.timers = timers
    this.produces = new Purgatory(timers)
    this.fetches = new Purgatory(timers)
    this.deletions = new Purgatory(timers)
    this.codecThreads = new CodecThreads({
      system,
      memory: options.logs.environment.memory,
      slabs: options.logs.environment.slabs,
      logger: options.logger,
      count: () => config['odradek.codec.threads'] ?? options.defaultCodecThreads?.() ?? 0,
    })
    this.largeAppends = new LargeAppends({ clock, timers, logger: options.logger, threads: this.codecThreads })
    this.producerBudget = new ProducerBudget({
      clock,
      logger: options.logger,
      partitions: () => this.#hosted.all(),
      memory: options.logs.environment.producerMemory,
    })
    this.firstBatchGuard = new FirstBatchGuard({
      clock,
      logger: options.logger,
      isEnabled: () => config['odradek.first.batch.guard.enable'],
      image: () => this.#newestImage(),
      find: (name) => this.find(name),
    })
    this.verifier = new TransactionVerifier({
      config,
      coordinators: options.transactionCoordinators,
      find: (name) => this.find(name),
    })
    this.fetchMemory = new FetchMemory(
      options.unsentBytes ?? (() => 0),
      () => options.logs.environment.memory.limitOf('unsentResponses'),
      options.heldBytes,
    )
    this.writer = new LogWriter({
      timers,
      onWritten: (partition, highWatermarkMoved) => this.#written(partition, highWatermarkMoved),
      onFailure: (partition, error) => this.logFailed(partition, error),
    })
    this.#logs = options.logs
    this.#hosted = new HostedPartitions({
      logs: options.logs,
      logger: options.logger,
      timers,
      topicConfig: options.topicConfig,
      opensLate: options.opensLate,
      changed: (partition) => this.changed(partition),
      damaged: (partition) => this.#repairs.add(partition),
      context: {
        brokerId,
        maxLagMs: config['replica.lag.time.max.ms'],
        monotonicMs: () => clock.monotonicMs(),
        isAlive: (id) => this.#image.cluster.brokers.get(id)?.fenced === false,
        isActive: (id) => isActive(this.#image, id),
        hasSteppedBack: (id) => this.hasSteppedBack(id),
        brokerEpochOf: (id) => this.#image.cluster.brokers.get(id)?.epoch,
        changed: (partition) => this.fetchers?.changed(partition),
        compactedElsewhere: (partition) => this.#compactedElsewhere?.of(partition),
      },
    })
    this.traffic = new ReplicationTraffic({ brokerId, clock, config })
    this.moves = new ReplicaMoves({
      clock,
      timers,
      config,
      logger: options.logger,
      logs: options.logs,
      writer: this.writer,
      advanced: (partition) => this.deletions.check(partition),
      reports: () => (this.#tracksDirectories ? options.directoryReports?.() : undefined),
    })
    const { replication: ports, logger } = options
    this.#peers = ports && new PeerReader({ brokerId, ports, timers, image: () => this.#image })
    this.leadership = this.#peers && new LeadershipChecks(this.#peers, timers)
    this.#compactedElsewhere = this.#peers && new CompactedElsewhere(this.#peers, timers)
    this.#comparisons = this.#peers && new Comparisons(this.#peers, system)
    this.#repairs = new Repairs({
      clock,
      disk: options.logs.environment.disk,
      peers: this.#peers,
      timers,
      logger,
      config: options.logs.config,
      isRegistered: () =>
        ports === undefined || this.#image.cluster.brokers.get(brokerId)?.epoch === ports.brokerEpoch(),
      handOver: (partition, successors) => this.isr?.handOver(partition, successors),
      attempted: (partition) => this.#afterRepair(partition),
    })
    if (ports === undefined) return
    this.isr = new IsrUpdates({
      brokerId,
      ports,
      timers,
      logger,
      maxLagMs: config['replica.lag.time.max.ms'],
      partitions: () => this.#hosted.all(),
      changed: (partition) => this.changed(partition),
    })
    this.fetchers = new FetcherManager({
      brokerId,
      ports,
      config,
      clock,
      timers,
      writer: this.writer,
      traffic: this.traffic,
      peers: this.#peers!,
      logger,
      metadataVersion: () => this.#image.features.metadataVersion,
      changed: (partition) => this.changed(partition),
      onDivergence: options.onDivergence,
    })
  }

  get image(): MetadataImage {
    return this.#image
  }

  /**
   * Applies a metadata change by deleting, creating and updating replicas, in that order. A large change may be split
   * over several calls, in which case only the last call passes the changed configs.
   */
  applyChanges(changes: LocalChanges, configs: ReadonlySet<string>, image: MetadataImage): void {
    this.#image = image
    const restarted = this.#hosted.apply(changes, configs, image)
    // Resume any moves between log directories before the code below truncates logs. A paused move would miss the
    // truncation, so the copy in the target directory would keep the removed records.
    this.#resumeMoves(changes)
    this.#repairs.metadataChanged()
    for (const { topic, topicDeleted } of changes.deletes) if (topicDeleted) this.clientTraffic.topics.delete(topic)
    this.fetchers?.restart(restarted)
    if (this.#isLeaving) this.fetchers?.stop(this.#left(changes))
    this.fetchers?.resize(this.#hosted.all())
  }

  hasSteppedBack(brokerId: number): boolean {
    return brokerId === this.#steppedBackId
  }

  /** Names the broker that has stepped back, which leaders do not wait for (ADR 27). */
  setSteppedBack(brokerId: number | undefined): void {
    if (brokerId === this.#steppedBackId) return
    this.#steppedBackId = brokerId
    this.isr?.advanceHighWatermarks()
  }

  /** Tries again to create the logs for which there was no room. */
  retryBlocked(): void {
    if (this.#hosted.hasBlocked && !this.#logs.environment.volumes.isAnyFull)
      this.applyChanges({ deletes: [], leaders: [], electedLeaders: [], followers: [] }, new Set(), this.#image)
  }

  #afterRepair(partition: Partition): void {
    // A follower whose damage no replica can repair still has to store new records.
    if (partition.awaitsRepair) {
      partition.awaitsRepair = false
      if (!this.#isLeaving) this.fetchers?.restart([partition])
    }
    this.changed(partition)
  }

  /** Resumes moving replicas between log directories after a restart or a failure. */
  #resumeMoves({ leaders, followers }: LocalChanges): void {
    for (const { topic, partition } of [...leaders, ...followers]) {
      const future = this.#logs.future(topic, partition.index)
      const replica = future && this.#hosted.get(topic, partition.index)
      if (replica === undefined || replica.state === 'offline') continue
      if (future!.topicId === replica.topicId) this.moves.begin(replica, future!)
    }
  }

  /** Returns whether the controller tracks log directories (KIP-858). */
  get #tracksDirectories(): boolean {
    return this.#image.features.metadataVersion >= METADATA_VERSION.DIRECTORIES
  }

  /**
   * Called when controlled shutdown begins. From then on, as soon as this broker is removed from a partition's ISR, the
   * broker stops replicating that partition. Otherwise the leader would add the broker back to the ISR.
   */
  beginControlledShutdown(): void {
    this.#isLeaving = true
  }

  #left({ followers }: LocalChanges): Partition[] {
    return followers.flatMap(({ topic, partition: { index, leader, isr } }) => {
      if (leader !== NO_LEADER && isr.includes(this.#brokerId)) return []
      return this.#hosted.get(topic, index) ?? []
    })
  }

  /**
   * Appends records. The implementation is in serve/append.ts. Transactional appends of clients go through
   * serve/append-in-transaction.ts first.
   */
  append(request: AppendRequest): Promise<ProduceResult[]> {
    const { transactionalId } = request
    return transactionalId === undefined ? append(this, request) : appendInTransaction(this, request, transactionalId)
  }

  /** Notes that a batch of this connection is not stored, and returns the error that the client shall get. */
  refuseBatch(connection: Sender, entry: ProduceEntry, code: ErrorCode): ErrorCode {
    const partition = this.find(entry)
    let answer = code
    if (typeof partition !== 'number') {
      if (code !== ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER) this.recentRefusals.refused(connection, partition, code)
      else answer = this.recentRefusals.errorFor(connection, partition, entry.records)
    }
    this.firstBatchGuard.refused(connection, entry, answer)
    return answer
  }

  /** Reads records; see serve/fetch.ts. */
  fetch(request: FetchRequest, partitions: FetchSet): Promise<FetchPartitionResult[]> {
    return fetch(this, request, partitions)
  }

  /** Returns the digest of a range of offsets; see serve/digest.ts. */
  async digest(name: PartitionName, leaderEpoch: number, range: Offsets): Promise<Digest | ErrorCode> {
    const partition = this.find(name)
    return typeof partition === 'number' ? partition : serveDigest(partition, leaderEpoch, range)
  }

  /** Returns the offset below which a replica has no deleted value left, or 0 if this broker cannot tell. */
  compactedTo(name: PartitionName): number {
    const partition = this.find(name)
    return typeof partition === 'number' ? 0 : Math.max(partition.log.compactedTo ?? 0, partition.logStartOffset)
  }

  /** Compares a log with its other replicas; see repair/compare.ts. */
  async compare(log: Log, pace: ScrubPace): Promise<void> {
    const partition = this.#hosted.get(log.topic, log.partition)
    if (partition?.log === log) await this.#comparisons?.run(partition, pace)
  }

  /** Returns offsets by timestamp; see serve/list-offsets.ts. */
  listOffsets(request: ListOffsetsRequest, entries: readonly ListOffsetsEntry[]): Promise<ListOffsetsResult[]> {
    return listOffsets(this, request, entries)
  }

  /** Returns end offsets of leader epochs; see serve/epoch-end.ts. */
  offsetForLeaderEpoch(_request: { replicaId: number }, entries: readonly EpochEndEntry[]): EpochEndResult[] {
    return offsetForLeaderEpoch(this, entries)
  }

  /** Deletes records up to an offset; see serve/delete-records.ts. */
  deleteRecords(timeoutMs: number, entries: readonly DeleteRecordsEntry[]): Promise<DeleteRecordsResult[]> {
    return deleteRecords(this, timeoutMs, entries)
  }

  /**
   * Starts moving replicas to other log directories of this broker. Returns an error code for each replica, and does
   * not wait for the moves to finish.
   */
  alterLogDirs(wanted: readonly WantedDirectory[]): ErrorCode[] {
    const find = (topic: string, partition: number) => this.find({ topic, topicId: ZERO_UUID, partition })
    return wanted.map((each) => alterReplicaLogDir(each, { logs: this.#logs, moves: this.moves, find }))
  }

  /**
   * Returns the id of a replica's log directory. For a replica that is moving, this is the old directory until the
   * controller has been told of the move, and the new directory from then on.
   */
  directoryOf(topic: string, index: number): string | undefined {
    const partition = this.#hosted.opened(topic, index)
    if (partition === undefined) return undefined
    const move = this.moves.of(partition)
    return move?.isAssigned ? move.directory : this.#logs.dirOf(partition.log)?.id
  }

  /**
   * Yields the batches of a partition that this broker leads. Batches that are appended after reading has begun are
   * left out. Coordinators use this method to load their state.
   */
  async *readBatches(topic: string, partition: number): AsyncIterable<Buffer> {
    if (!this.#hosted.isUnopened(topic, partition)) yield* readBatches(this, { topic, topicId: ZERO_UUID, partition })
  }

  /**
   * Returns this broker's replica of a partition. If there is no such replica, returns the error code to send to the
   * client. If `name` includes a topic id, the topic is looked up by that id.
   */
  find(name: PartitionName): Partition | ErrorCode {
    let { topic } = name
    if (name.topicId !== ZERO_UUID) {
      const known = this.#image.topics.byId.get(name.topicId)
      // If the topic id is unknown but the caller also gave the topic's name, continue the lookup by name instead of
      // failing. This case arises when a fetch session still refers to a deleted topic.
      if (known === undefined && topic === '') return ErrorCode.UNKNOWN_TOPIC_ID
      topic = known?.name ?? topic
    }
    const hosted = this.partition(topic, name.partition)
    if (hosted !== undefined) return hosted
    const exists = this.#newestImage().topics.byName.get(topic)?.partitions.has(name.partition) === true
    if (!exists) return ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    return this.#hosted.isUnavailable(topic, name.partition)
      ? ErrorCode.KAFKA_STORAGE_ERROR
      : ErrorCode.NOT_LEADER_OR_FOLLOWER
  }

  /** Leaves out a replica whose deletion waits to be applied: its name may already be that of a new topic. */
  partition(topic: string, index: number): Partition | undefined {
    const hosted = this.#hosted.get(topic, index)
    return hosted === undefined || this.#isDeleted(hosted.topicId) ? undefined : hosted
  }

  /** Call this as soon as the newest image lacks these topics, so that fetch sessions are refused like other requests. */
  topicsDeleted(topics: Iterable<TopicImage>): void {
    for (const topic of topics) {
      this.firstBatchGuard.topicDeleted(topic)
      for (const index of topic.partitions.keys()) this.#hosted.opened(topic.name, index)?.topicDeleted()
    }
  }

  #isDeleted(topicId: string): boolean {
    return !this.#newestImage().topics.byId.has(topicId)
  }

  /** Leaves out empty replicas that have not been used yet. Call `openAll` first to list these too. */
  partitions(): IterableIterator<Partition> {
    return this.#hosted.all()
  }

  /** Gives each replica its log; see the option `opensLate`. */
  openAll(): void {
    this.#hosted.openAll()
  }

  /**
   * Counts replicas for metrics such as UnderReplicatedPartitions. Each call iterates over all replicas on this broker.
   */
  counts(): ReplicaCounts {
    this.openAll()
    return countReplicas(this.#hosted.all(), this.#hosted.unavailable)
  }

  /**
   * Returns the current leader, to be reported in an error response (KIP-951). Returns undefined if the partition is
   * unknown.
   */
  currentLeader({ topic, topicId, partition }: PartitionName): CurrentLeader | undefined {
    const { byId, byName } = this.#image.topics
    const known = topicId === ZERO_UUID ? byName.get(topic) : byId.get(topicId)
    if (known === undefined || this.#isDeleted(known.id)) return undefined
    const image = known.partitions.get(partition)
    return image && { leaderId: image.leader, leaderEpoch: image.leaderEpoch }
  }

  /**
   * Tries to complete the requests that are waiting on a partition. Call it when the partition's offsets or leader have
   * changed, or when the partition was deleted.
   */
  changed(partition: Partition): void {
    this.moves.changed(partition)
    this.produces.check(partition)
    partition.completeFetches()
    this.fetches.check(partition)
    this.deletions.check(partition)
  }

  #written(partition: Partition, highWatermarkMoved: boolean): void {
    partition.future?.wake()
    if (highWatermarkMoved) this.produces.check(partition)
    // Check the waiting fetches even if the high watermark has not moved, because followers can read past it.
    partition.completeFetches()
    this.fetches.check(partition)
  }

  /** Takes the partition's log directory offline after a disk operation failed. */
  logFailed(partition: Partition, error: DiskError): void {
    this.#hosted.logFailed(partition, error)
  }

  /**
   * Writes pending appends and answers all waiting requests. This method leaves the logs open, because the log manager
   * closes them.
   */
  shutdown(): void {
    this.#hosted.close()
    this.fetchers?.close()
    this.#repairs.close()
    this.#comparisons?.close()
    this.#peers?.close()
    this.moves.close()
    this.largeAppends.close()
    this.isr?.close()
    this.writer.flush()
    this.produces.close()
    this.fetches.close()
    this.deletions.close()
  }
}
