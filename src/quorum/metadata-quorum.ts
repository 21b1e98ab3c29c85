import type { ApiKey } from '../../protocol/api/index.ts'
import { DecodeError, ErrorCode, ProtocolError } from '../../protocol/errors.ts'
import type { MetadataRecord } from '../../protocol/metadata/index.ts'
import { assert } from '../base/assert.ts'
import type { Offset } from '../base/brand.ts'
import type { HostPort } from '../base/network.ts'
import type { Log } from '../log/log.ts'
import type { LogEnvironment } from '../log/shared/environment.ts'
import type { MetadataLoader } from '../metadata/loader.ts'
import type { Raft } from '../raft/raft.ts'
import type { Leadership, RaftRequest, VoterEndpoint, VoterSet } from '../raft/types.ts'
import { type CommitListener, CommittedBatches } from './committed-batches.ts'
import type { QuorumConfig } from './config.ts'
import { DamagedMetadataError, type MetadataDamage } from './damage/metadata-damage.ts'
import { restoreElection } from './damage/restore-election.ts'
import { readBootstrap } from './format.ts'
import { LeaderContact } from './leader-contact.ts'
import { MetadataLog } from './metadata-log.ts'
import { type ListenerEndpoint, ownEndpoints } from './own-endpoints.ts'
import type { QuorumPeers } from './ports.ts'
import { QuorumError } from './quorum-error.ts'
import { QuorumStateStore } from './quorum-state-store.ts'
import { RaftDriver } from './raft-driver.ts'
import { LogCleaner } from './retention.ts'
import { type Addresses, addressesOf, formatIfEmpty, raftConfigOf, validateNode } from './setup.ts'
import { SnapshotGenerator } from './snapshot-generator.ts'
import type { SnapshotStore } from './snapshot-store.ts'

const NO_NODE = -1
/** A voter that joins a healthy quorum has usually copied the log by then. */
const ABSTENTION_WARNING_MS = 5000

export interface QuorumOptions {
  readonly environment: LogEnvironment
  /** The metadata directory (metadata.log.dir), which contains `__cluster_metadata-0` and bootstrap.checkpoint. */
  readonly dir: string
  readonly nodeId: number
  /** The `directory.id` from the meta.properties file in the metadata directory. */
  readonly directoryId: string
  readonly clusterId: string
  /** Whether the node has the controller role. Other nodes only follow the log. */
  readonly isController: boolean
  readonly config: QuorumConfig
  /** Whether `config` names a controller other than this node. */
  readonly hasOtherControllers: boolean
  /** This node's controller listeners. The list is empty if no other process needs to reach the controller. */
  readonly endpoints: readonly ListenerEndpoint[]
  /** Connections to other nodes; undefined if there are none. */
  readonly peers: QuorumPeers | undefined
  /** Returns the records to write into bootstrap.checkpoint when a directory without metadata is formatted. */
  readonly freshRecords: () => readonly MetadataRecord[]
  /**
   * Whether the node has partition data on disk. If it does and the metadata log is empty, the node must have lost its
   * metadata log.
   */
  readonly hasPartitions?: boolean
  /** Why the log is empty, if that is known. */
  readonly whyEmpty?: string | undefined
  readonly standsAtOnce?: boolean | undefined
  /** The arguments with which `odradek storage` finds the node. */
  readonly storageArguments?: string | undefined
  /** Called if the disk has failed or the log is damaged. The node must stop. */
  readonly onFailure: (cause: unknown) => void
}

/** The leader of the quorum, as far as this node knows it. */
export interface QuorumLeader {
  /** The leader's node id, or -1 if it is unknown. */
  readonly id: number
  readonly epoch: number
  /** The leader's controller listener, or undefined if it is unknown. */
  readonly endpoint: HostPort | undefined
}

interface Append {
  readonly lastOffset: Offset
  readonly resolve: (offset: Offset) => void
  readonly reject: (cause: unknown) => void
}

/**
 * This node's part in the KRaft metadata quorum. This class keeps a copy of the metadata log, votes if the node is a
 * voter, and appends the active controller's records. The file formats and requests are the same as Apache Kafka's.
 * When a batch is committed, notifications go out in this order:
 * 1. the metadata loader
 * 2. the `onCommit` listeners, in the order they were added
 * 3. the caller of `append`
 */
export class MetadataQuorum {
  readonly loader: MetadataLoader
  readonly contact: LeaderContact
  /** The addresses that this controller gives other nodes. */
  readonly endpoints: readonly VoterEndpoint[]
  /** The ids that controller.quorum.voters had before this start. */
  readonly formerStaticVoters: readonly number[]
  readonly #options: QuorumOptions
  readonly #log: MetadataLog
  readonly #committed: CommittedBatches
  readonly #generator: SnapshotGenerator
  readonly #cleaner: LogCleaner
  readonly #driver: RaftDriver
  readonly #stateStore: QuorumStateStore
  readonly #staticVoters: VoterSet
  readonly #storedEpoch: number
  readonly #listenerName: string
  readonly #claims: ((epoch: number) => void)[] = []
  readonly #resignations: (() => void)[] = []
  readonly #leaderListeners: ((leader: QuorumLeader) => void)[] = []
  readonly #loaded: (() => void)[] = []
  readonly #awaitingAdvance: (() => void)[] = []
  /**
   * Whether this node has caught up with the quorum since startup. Becomes true once the node has received a high
   * watermark from a leader and applied all records below that offset. Until then, the node's metadata may be out of
   * date.
   */
  #isLoaded = false
  readonly #appends: Append[] = []
  #claimedEpoch: number | undefined
  #warnAtMs: number | undefined
  #failure: unknown

  /**
   * Loads the metadata log and its snapshots, synchronously. If this node is a controller and its directory is empty,
   * the directory is formatted first. Other nodes are contacted only after `start`.
   *
   * @throws QuorumError if the metadata is damaged or does not fit the configured quorum
   * @throws DiskError if a disk operation fails
   */
  static open(options: QuorumOptions): MetadataQuorum {
    let log: MetadataLog | undefined
    try {
      const addresses = addressesOf(options.config)
      log = new MetadataLog(options)
      return new MetadataQuorum(options, addresses, log)
    } catch (error) {
      log?.log.abandon()
      if (!(error instanceof DecodeError || error instanceof ProtocolError)) throw error
      throw new QuorumError(`the cluster's metadata in ${options.dir} cannot be read: ${error.message}`, {
        cause: error,
      })
    }
  }

  private constructor(options: QuorumOptions, addresses: Addresses, log: MetadataLog) {
    const { environment, nodeId, directoryId, clusterId, isController, config, peers } = options
    const endpoints = ownEndpoints(nodeId, options.endpoints, addresses, log.voterSet?.voters)
    this.endpoints = endpoints
    this.#options = options
    this.contact = new LeaderContact(environment.clock)
    this.#listenerName = addresses.listenerName
    this.#staticVoters = addresses.staticVoters
    const { bootstrapServers } = addresses
    this.#log = log
    const unsynced = formatIfEmpty(log, { ...options, endpoints }, addresses)
    const stateStore = new QuorumStateStore(environment.disk, this.#log.dir)
    this.#stateStore = stateStore
    this.formerStaticVoters = this.#staticVoters.length > 1 ? stateStore.staticVoters() : []
    const stored = restoreElection(stateStore, log, { isController, isSoleVoter: this.#isSoleVoter() })
    this.#storedEpoch = Math.max(stored?.epoch ?? 0, this.#log.lastEpoch)
    const logged = this.#log.voterSet?.voters
    validateNode(options, {
      epoch: this.#storedEpoch,
      logged,
      configured: this.#staticVoters,
      bootstrapServers,
      recoverCommand: log.recoverCommand,
    })
    this.#committed = new CommittedBatches(this.#log)
    this.loader = this.#committed.loader
    const onFailure = (cause: unknown) => this.#fail(cause)
    const onDamage = (damage: MetadataDamage) => this.#replaceDamaged(damage)
    this.#generator = new SnapshotGenerator({
      environment,
      log: this.#log,
      committed: this.#committed,
      config,
      onFailure,
    })
    this.#cleaner = new LogCleaner({
      environment,
      log: this.#log,
      committed: this.#committed,
      config,
      onDamage,
      onFailure,
    })
    this.#driver = new RaftDriver({
      raft: {
        local: { id: nodeId, directoryId },
        endpoints,
        listenerName: this.#listenerName,
        clusterId,
        controllerRole: isController,
        standsAtOnce: options.standsAtOnce,
        staticVoters: this.#staticVoters,
        bootstrapServers,
        config: raftConfigOf(config),
        stored,
        standing: log.progress.current.standing,
      },
      environment,
      log: this.#log,
      stateStore,
      peers,
      unsynced,
      onLeadership: (leadership) => this.#onLeadership(leadership),
      onHighWatermark: (offset) => this.#onHighWatermark(offset),
      onInstalled: (id) => {
        this.#committed.reload(id)
        this.#generator.restart()
        this.#log.log.highWatermark = id.offset
        this.#noteAdvance()
      },
      onTurn: (raft) => {
        this.contact.update(raft.answeringLeaderId, this.epoch)
        this.#maybeClaim(raft)
        this.#maybeWarnOfAbstention()
        // Mark the metadata image as loaded only when it has all committed records. In a partial image, topics that
        // have not been replayed yet would look deleted.
        if (!this.#isLoaded && raft.hasAllCommitted) this.#noteLoaded()
      },
      onDamage,
      onFailure,
    })
    environment.logger.debug('loaded the metadata log', {
      snapshot: this.#log.latestSnapshot?.offset ?? 0,
      endOffset: this.#log.endOffset,
    })
  }

  /**
   * Starts elections. If this node is the only voter, it becomes the leader and calls the `onClaim` listeners before
   * this method returns.
   */
  start(): void {
    this.#log.progress.startSyncing({
      isUrgent: () => this.#options.isController && !this.#isSoleVoter(),
      onFailure: (cause) => this.#fail(cause),
    })
    this.#driver.start()
    this.#cleaner.start()
  }

  /** Epoch of the quorum, as far as this node knows it. */
  get epoch(): number {
    return this.#driver.raft?.leadership.epoch ?? this.#storedEpoch
  }

  /** State of this node, as in Kafka's metric current-state. A node that is not a voter is an observer. */
  get state(): string {
    const { raft } = this.#driver
    if (raft === undefined) return 'unattached'
    return raft.isVoter || raft.leadership.role === 'leader' ? raft.leadership.role : 'observer'
  }

  /** The node for which this one has voted in the current epoch, or -1. */
  get votedId(): number {
    return this.#driver.raft?.votedId ?? NO_NODE
  }

  get rates(): MetadataLog['rates'] {
    return this.#log.rates
  }

  /** Why this controller abstains from elections until it has copied the log, or undefined if it does not. */
  get mayHaveForgotten(): string | undefined {
    return this.#log.progress.abstention
  }

  get recoverCommand(): string {
    return this.#log.recoverCommand
  }

  get abstentionRemedy(): string {
    return `all controllers must run; if most of them have lost data, stop them and run "${this.recoverCommand}", or the same on the one with the newest log`
  }

  /** The latest damage that this node has found since its start, in its own files or in what the leader sent. */
  get damage(): readonly MetadataDamage[] {
    return this.#log.damage.found
  }

  /**
   * The level of kraft.version: 0 if the voters come from the configuration, and 1 if they are stored in the log
   * (KIP-853).
   */
  get kraftVersion(): 0 | 1 {
    return this.#log.kraftVersion
  }

  get voters(): VoterSet {
    return this.#log.voterSet?.voters ?? this.#staticVoters
  }

  /**
   * The initial records from bootstrap.checkpoint, which the cluster's first controller appends. The list is empty once
   * the log has a metadata.version.
   */
  get bootstrapRecords(): readonly MetadataRecord[] {
    if (this.loader.image.features.metadataVersion > 0) return []
    return readBootstrap(this.#options.environment.disk, this.#options.dir)
  }

  /** Offset of the first record of the next append. */
  get nextOffset(): Offset {
    return this.#log.endOffset
  }

  /** All records below this offset are committed. */
  get highWatermark(): Offset {
    return this.#log.log.highWatermark
  }

  /**
   * The number of committed records that have yet to be applied to the metadata image. It can be 0 while the image's
   * offset is still below the high watermark, because the image skips control records.
   */
  get imageLag(): number {
    const { transactionOpen, image } = this.loader
    return Math.max(0, this.highWatermark - (transactionOpen ? image.offset + 1 : this.#committed.nextOffset))
  }

  /** The loader has had all records below this offset. Unlike the offset of the image, it counts control records. */
  get loadedEndOffset(): Offset {
    return this.#committed.nextOffset
  }

  /** Resolves when more records are committed on this node. */
  advanced(): Promise<void> {
    return new Promise((resolve) => {
      this.#awaitingAdvance.push(resolve)
    })
  }

  /** The metadata log, for reading only. */
  get log(): Log {
    return this.#log.log
  }

  get snapshots(): Pick<SnapshotStore, 'ids' | 'has' | 'pathOf' | 'sizeOf' | 'damageOf'> {
    return this.#log.snapshots
  }

  /** Replaces damage that no reader waits for. Resolves with false while the image lacks records of the damaged file. */
  async replaceIfCommitted(damage: MetadataDamage): Promise<boolean> {
    const isReplaced = await this.#driver.run(() => {
      const { log, endOffset } = this.#log
      const { nextOffset } = this.#committed
      const fileEnd = log.segments.find(({ baseOffset }) => baseOffset > (damage.start ?? 0))?.baseOffset ?? endOffset
      const isInImage = this.#isLoaded && !this.loader.transactionOpen && fileEnd <= nextOffset
      if (!isInImage || nextOffset > log.highWatermark) return false
      this.#replaceDamaged(damage)
      return true
    })
    return isReplaced ?? false
  }

  get leader(): QuorumLeader {
    const leadership = this.#driver.raft?.leadership
    return leadership ? this.#leaderOf(leadership) : { id: NO_NODE, epoch: this.#storedEpoch, endpoint: undefined }
  }

  /** The id of the leader, or -1 if this node knows no leader or has lost its contact with the leader. */
  get answeringLeaderId(): number {
    return this.#driver.raft?.answeringLeaderId ?? NO_NODE
  }

  /** Whether this node has all records that were committed when the leader last answered. */
  get isCurrent(): boolean {
    return this.#isLoaded && this.#driver.raft?.hasAllCommitted === true
  }

  onLeaderChange(listener: (leader: QuorumLeader) => void): void {
    this.#leaderListeners.push(listener)
  }

  /**
   * Calls the listener when this node has become the leader and its metadata image has all records of earlier epochs.
   */
  onClaim(listener: (epoch: number) => void): void {
    this.#claims.push(listener)
  }

  /**
   * Calls the listener when this node stops being the leader. Batches whose `append` call has not resolved by then may
   * still be committed later.
   */
  onResign(listener: () => void): void {
    this.#resignations.push(listener)
  }

  /**
   * Registers a listener that is called for each batch committed from now on. Loading a snapshot does not trigger the
   * listener.
   */
  onCommit(listener: CommitListener): void {
    this.#committed.onCommit(listener)
  }

  /** Resolves when the metadata image has all committed records and is not empty. */
  caughtUp(): Promise<void> {
    if (this.#isLoaded) return Promise.resolve()
    return new Promise((resolve) => {
      this.#loaded.push(resolve)
    })
  }

  /**
   * Appends the records as one atomic batch. Once the batch is committed and all listeners have been called, resolves
   * with the batch's last offset. Rejects with ProtocolError NOT_CONTROLLER if this node is not the leader, or loses
   * leadership while waiting. In the second case, the next leader may still commit the batch.
   */
  append(records: readonly MetadataRecord[]): Promise<Offset> {
    assert(records.length > 0, 'nothing to append to the metadata log')
    const { raft, isHalted } = this.#driver
    if (this.#failure !== undefined) return Promise.reject(this.#failure)
    if (raft === undefined || isHalted || raft.leadership.role !== 'leader') {
      return Promise.reject(new ProtocolError(ErrorCode.NOT_CONTROLLER))
    }
    return new Promise((resolve, reject) => {
      try {
        const batch = this.#log.appendRecords(records, raft.leadership.epoch)
        this.#committed.appended(batch)
        this.#appends.push({ lastOffset: batch.lastOffset, resolve, reject })
        this.#driver.appended()
      } catch (cause) {
        reject(cause)
        this.#fail(cause)
      }
    })
  }

  /** Handles a request that arrived on a controller listener. Resolves with the response. */
  handle(apiKey: ApiKey, version: number, body: unknown, { listener }: { listener: string }): Promise<unknown> {
    return this.#driver.handle({ apiKey, version, body, listener } as Omit<RaftRequest, 'token'>)
  }

  /** Resigns if this node is the leader, and the voters that are in sync can elect another one. */
  handOver(): void {
    void this.#driver.run((raft) => raft.handOver())
  }

  /** Resigns if this node is the leader. The node stays a member of the quorum. */
  async resign(): Promise<void> {
    await this.#driver.run((raft) => raft.resign(raft.leadership.epoch))
  }

  /**
   * Gives up the leadership of the quorum before a shutdown. Resolves when another node has become the leader, when no
   * other node is able to take over, or when a time limit expires.
   */
  shutdown(): Promise<void> {
    return this.#driver.shutdown()
  }

  /**
   * Upgrades kraft.version to `level`, and resolves with an error code. The code is NONE if the upgrade succeeded, if
   * none was needed, or if `validateOnly` is set and the upgrade would be possible.
   */
  async upgradeKRaftVersion(level: number, { validateOnly }: { validateOnly: boolean }): Promise<ErrorCode> {
    const request = { epoch: this.epoch, level, validateOnly }
    return (await this.#driver.run((raft) => raft.upgradeKRaftVersion(request))) ?? ErrorCode.NOT_CONTROLLER
  }

  /** Flushes and closes the log. Rejects appends that are not committed. */
  async close(): Promise<void> {
    this.#cleaner.close()
    this.#generator.close()
    this.#log.progress.stopSyncing()
    await this.#driver.halt()
    this.#options.peers?.close()
    await this.#stateStore.settle()
    await this.#log.close()
    this.#failAppends(new QuorumError('the metadata quorum is closed'))
  }

  #leaderOf({ leaderId: id, epoch, endpoints }: Leadership): QuorumLeader {
    const endpoint = endpoints.find(({ name }) => name === this.#listenerName) ?? endpoints[0]
    return { id, epoch, endpoint: endpoint && { host: endpoint.host, port: endpoint.port } }
  }

  #onLeadership(leadership: Leadership): void {
    const { role, epoch, leaderId } = leadership
    this.#options.environment.logger.debug(
      'the metadata quorum has changed',
      { role, epoch, leaderId },
      'quorum-change',
    )
    const leads = role === 'leader' && epoch === this.#claimedEpoch
    if (!leads) this.#committed.forgetAppended()
    if (!leads) this.#failAppends(new ProtocolError(ErrorCode.NOT_CONTROLLER))
    if (!leads && this.#claimedEpoch !== undefined) {
      this.#claimedEpoch = undefined
      for (const listener of this.#resignations) listener()
    }
    const leader = this.#leaderOf(leadership)
    for (const listener of this.#leaderListeners) listener(leader)
  }

  #onHighWatermark(offset: Offset): void {
    this.#log.log.highWatermark = offset
    this.#committed.advance(offset)
    const { last } = this.#committed
    if (last) this.#log.noteCommitted(last)
    while (this.#appends.length > 0 && this.#appends[0]!.lastOffset < offset) {
      const { lastOffset, resolve } = this.#appends.shift()!
      resolve(lastOffset)
    }
    this.#noteAdvance()
    this.#generator.maybeGenerate()
  }

  #noteAdvance(): void {
    for (const resolve of this.#awaitingAdvance.splice(0)) resolve()
  }

  /** Replaces damaged files by a snapshot of the image in memory. A leader then hands over, as its disk is suspect. */
  #replaceDamaged(damage: MetadataDamage): void {
    const { log } = this.#log
    const isInImage = (damage.start ?? 0) < this.#committed.nextOffset
    // A new leader has no image yet when a follower asks for records that the start has not verified.
    const replacement = () => (isInImage && this.#generator.generateNow()) || this.#log.snapshotCovering(damage)
    const snapshot = log.failure === undefined ? replacement() : undefined
    if (snapshot === undefined) {
      // Without this index, the next start verifies every batch.
      if (log.segments.length > 1) log.segments[0]!.offsetIndex.discard()
      throw new DamagedMetadataError(damage)
    }
    this.#log.damage.add(damage, `replaced by a snapshot at offset ${snapshot.offset}`)
    this.#log.startAt(snapshot.offset, { rolls: true })
    this.handOver()
  }

  #maybeWarnOfAbstention(): void {
    const reason = this.mayHaveForgotten
    if (reason === undefined) return
    const { clock, logger } = this.#options.environment
    this.#warnAtMs ??= clock.monotonicMs() + ABSTENTION_WARNING_MS
    if (clock.monotonicMs() < this.#warnAtMs) return
    this.#warnAtMs = Number.POSITIVE_INFINITY
    logger.warn('this controller does not vote until it has copied the metadata log', {
      reason,
      remedy: this.abstentionRemedy,
    })
  }

  #noteLoaded(): void {
    if (this.loader.image.offset < 0) return
    this.#isLoaded = true
    for (const resolve of this.#loaded.splice(0)) resolve()
  }

  /**
   * Tells the `onClaim` listeners when this node is ready to act as leader. A new leader is ready once a record of its
   * own epoch is committed and applied. A sole voter is ready at once, because no other node can truncate its log.
   */
  #maybeClaim(raft: Raft): void {
    const { role, epoch, epochStartOffset } = raft.leadership
    if (role !== 'leader' || epochStartOffset === undefined || this.#claimedEpoch === epoch) return
    if (this.#isSoleVoter()) {
      this.#committed.advance(epochStartOffset)
      this.#noteLoaded()
    } else if (this.#committed.nextOffset <= epochStartOffset) {
      return
    }
    this.#claimedEpoch = epoch
    for (const listener of this.#claims) listener(epoch)
  }

  #isSoleVoter(): boolean {
    const { voters } = this
    return voters.length === 1 && voters[0]!.id === this.#options.nodeId
  }

  #failAppends(cause: unknown): void {
    for (const { reject } of this.#appends.splice(0)) reject(cause)
  }

  #fail(cause: unknown): void {
    this.#failure ??= cause
    void this.#driver.halt()
    this.#failAppends(cause)
    this.#options.onFailure(cause)
  }
}
