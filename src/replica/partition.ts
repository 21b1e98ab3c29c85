import { ErrorCode } from '../../protocol/errors.ts'
import type { BatchView } from '../../protocol/records/batch.ts'
import { assert } from '../base/assert.ts'
import type { BrokerEpoch, LeaderEpoch, Offset, PartitionEpoch } from '../base/brand.ts'
import { pushed } from '../base/short-lists.ts'
import type { Log } from '../log/log.ts'
import type { RemoteHistory } from '../log/operations/remote/remote-part.ts'
import type { TruncationOptions, TruncationTarget } from '../log/operations/truncate/truncation.ts'
import type { TopicConfig } from '../log/topic-config.ts'
import { LEADER_RECOVERY, NO_LEADER, type PartitionImage } from '../metadata/image.ts'
import type { IsrDecision, IsrProposal } from './isr/isr.ts'
import { LeaderState } from './leader-state.ts'

/**
 * The state of this broker's replica of a partition.
 * - It is `new` until the first metadata that assigns it to this broker makes it `leader` or `follower`.
 * - Each new leader epoch makes it `leader` or `follower` again.
 * - It becomes `offline` when its log directory fails (KIP-112), and does not serve again until the process restarts.
 * - It becomes `deleted`, which is final, when the topic is deleted or the replica is reassigned to another broker.
 */
export type PartitionState = 'new' | 'leader' | 'follower' | 'offline' | 'deleted'

/** Gives a partition the information that it needs from the broker and from the cluster metadata. */
export interface PartitionContext {
  readonly brokerId: number
  /** How long a follower may lag before it is removed from the ISR (`replica.lag.time.max.ms`). */
  readonly maxLagMs: number
  monotonicMs(): number
  /** Returns whether the broker is registered and unfenced. */
  isAlive(brokerId: number): boolean
  /**
   * Returns whether a broker may join an ISR. The broker must be registered and unfenced, and must not be in controlled
   * shutdown.
   */
  isActive(brokerId: number): boolean
  hasSteppedBack(brokerId: number): boolean
  /** Returns the epoch of the broker's registration, or undefined if the broker is not registered. */
  brokerEpochOf(brokerId: number): BrokerEpoch | undefined
  /** Tells the fetcher of a follower. Called in the middle of a change, so it must not read the partition. */
  changed?(partition: Partition): void
  /** Asks how far the other replicas have compacted. Returns undefined on a broker that does not replicate. */
  compactedElsewhere?(partition: Partition): Promise<number> | undefined
}

/**
 * Returns a key for a partition. The key contains the topic id, so it changes if the topic is deleted and created
 * again.
 */
export const topicIdPartitionKey = ({ topicId, index }: { topicId: string; index: number }): string =>
  `${topicId}:${index}`

/**
 * The copy of a partition's log that is built in another log directory while the replica is moving to that directory
 * (KIP-113).
 */
export interface FutureCopy {
  readonly log: Log
  readonly logStartOffset: Offset
  /**
   * While a replica is being copied to another log directory, this tells the copy that the original log was truncated
   * to `offset`.
   */
  truncated(offset: Offset): void
  /**
   * Resumes copying the partition's log to another log directory. Called when the log or the partition's metadata has
   * changed.
   */
  wake(): void
}

/**
 * A Fetch's interest in a partition. The watchers form a linked list, since a Fetch without a session joins and leaves
 * all its partitions each time.
 */
export interface PartitionWatcher {
  previousWatcher: PartitionWatcher | undefined
  nextWatcher: PartitionWatcher | undefined
  /** Called in the middle of a change, so it must not read the partition. It may remove this watcher. */
  makeDue(): void
  /** Called when a change is complete. */
  tryComplete(): void
}

/** The offsets that a Fetch response reports for a partition. */
export interface ReadOffsets {
  readonly highWatermark: Offset
  readonly lastStableOffset: Offset
  readonly logStartOffset: Offset
}

/** Receives the outcome of a write to the log. Either `written` or `failed` is called, exactly once. */
export interface WriteWaiter {
  written(partition: Partition): void
  failed(partition: Partition): void
}

/**
 * This broker's replica of a partition. The class holds the log, tracks which broker is the leader according to the
 * metadata, and decides how far the log may be read.
 *
 * The "ackable end" is the offset up to which the log has been written to its file, and synced if flush.messages
 * requires that. Records beyond it are not acknowledged yet. Consumers read up to the high watermark or the last stable
 * offset, and followers up to the ackable end. The offsets are always in this order:
 * log start <= last stable <= high watermark <= ackable end <= `Log.writtenEndOffset` <= log end.
 */
export class Partition {
  readonly topic: string
  readonly topicId: string
  readonly index: number
  /** The partition's `topicIdPartitionKey`, which is made of its topic id and index. */
  readonly key: string
  config: TopicConfig
  /** The copy of the log in the directory to which the replica is being moved. Undefined if no move is in progress. */
  future: FutureCopy | undefined
  /** All records below this offset were already in the log when this broker started. */
  loadedEnd: Offset
  /** True if the leader was elected uncleanly, and may lack committed records that this replica has (ADR 25). */
  mayExceedLeader = false
  /** True while a replica that was opened with damage has not tried to repair it. It does not fetch until then. */
  awaitsRepair: boolean
  /** True while a new leader compares its log with tiered storage, which may have more records. It serves no one then. */
  awaitsStore = false
  /** Set by a watcher that wants `makeDue` at the next change. Further appends then cost nothing for each watcher. */
  hasQuietWatcher = false
  #log: Log
  /**
   * The id of the log directory that the metadata names for this replica. It is undefined if the partition is not
   * assigned to this broker.
   */
  #directory: string | undefined
  #state: PartitionState = 'new'
  #leader = NO_LEADER
  #leaderEpoch: LeaderEpoch = -1
  #partitionEpoch: PartitionEpoch = -1
  #replicas: readonly number[] = []
  #adding: readonly number[] = []
  #removing: readonly number[] = []
  /** Last ISR that the controller committed. */
  #isr: readonly number[] = []
  #elr: readonly number[] = []
  #leaderState: LeaderState | undefined
  #epochStartOffset: Offset = 0
  /**
   * The records below this offset have been written to the log's files, including any fsync that flush.messages
   * requires.
   */
  #ackableEnd: Offset
  #writeWaiters: WriteWaiter[] = []
  #firstWatcher: PartitionWatcher | undefined
  #stableOffsets: ReadOffsets | undefined
  readonly #context: PartitionContext

  constructor(log: Log, config: TopicConfig, context: PartitionContext) {
    this.topic = log.topic
    this.topicId = log.topicId
    this.index = log.partition
    this.key = topicIdPartitionKey(this)
    this.#log = log
    this.config = config
    this.#ackableEnd = log.logEndOffset
    this.loadedEnd = log.logEndOffset
    this.awaitsRepair = log.repair.holeOffset !== undefined
    this.#context = context
    this.#attachLog()
  }

  #attachLog(): void {
    this.#log.compaction.mayPurge = (end) => this.#leaderState?.mayPurge(end) ?? true
    this.#log.compaction.compactedElsewhere = () => this.#context.compactedElsewhere?.(this)
    this.#log.onChange = () => this.#changed()
  }

  /** The one place where fetches learn that a read of this partition may have a new result (ADR 33). */
  #changed(): void {
    this.#stableOffsets = undefined
    if (!this.isLeader) this.#context.changed?.(this)
    if (!this.hasQuietWatcher) return
    this.hasQuietWatcher = false
    for (let watcher = this.#firstWatcher; watcher !== undefined;) {
      const { nextWatcher } = watcher
      watcher.makeDue()
      watcher = nextWatcher
    }
  }

  /** Called when requests begin to be refused, which may be long before the replica goes. */
  topicDeleted(): void {
    this.#changed()
  }

  /** Answers the waiting fetches that now have enough. They remove their watchers only after this call. */
  completeFetches(): void {
    for (let watcher = this.#firstWatcher; watcher !== undefined; watcher = watcher.nextWatcher) watcher.tryComplete()
  }

  addWatcher(watcher: PartitionWatcher): void {
    watcher.nextWatcher = this.#firstWatcher
    if (this.#firstWatcher !== undefined) this.#firstWatcher.previousWatcher = watcher
    this.#firstWatcher = watcher
  }

  removeWatcher(watcher: PartitionWatcher): void {
    const { previousWatcher, nextWatcher } = watcher
    if (previousWatcher === undefined) this.#firstWatcher = nextWatcher
    else previousWatcher.nextWatcher = nextWatcher
    if (nextWatcher !== undefined) nextWatcher.previousWatcher = previousWatcher
    watcher.previousWatcher = watcher.nextWatcher = undefined
  }

  /**
   * The partition's log. Read this property again after every await, because the Log object is replaced when the
   * replica moves to another log directory (KIP-113).
   */
  get log(): Log {
    return this.#log
  }

  /**
   * Switches to `log` after the partition has moved to another log directory. The new log has the same records as the
   * old log.
   */
  moveTo(log: Log): void {
    assert(
      log.logEndOffset === this.#log.logEndOffset,
      `${log.dir} ends at ${log.logEndOffset}, ${this.#log.dir} at ${this.#log.logEndOffset}`,
    )
    log.config = this.config
    log.damage.onFound = this.#log.damage.onFound
    this.#log = log
    this.#attachLog()
    this.#changed()
  }

  configure(config: TopicConfig): void {
    this.config = config
    this.#log.config = config
    if (this.future !== undefined) this.future.log.config = config
    this.#changed()
  }

  get directory(): string | undefined {
    return this.#directory
  }

  get state(): PartitionState {
    return this.#state
  }

  get isLeader(): boolean {
    return this.#state === 'leader'
  }

  /** The leader's view of its followers and ISR. It is undefined unless this broker leads the partition. */
  get leaderState(): LeaderState | undefined {
    return this.#leaderState
  }

  get leader(): number {
    return this.#leader
  }

  get leaderEpoch(): LeaderEpoch {
    return this.#leaderEpoch
  }

  /** Log end offset when this broker last became leader in a new epoch. */
  get epochStartOffset(): Offset {
    return this.#epochStartOffset
  }

  get partitionEpoch(): PartitionEpoch {
    return this.#partitionEpoch
  }

  get replicas(): readonly number[] {
    return this.#replicas
  }

  get isr(): readonly number[] {
    return this.#isr
  }

  get isInSync(): boolean {
    return this.#isr.includes(this.#context.brokerId)
  }

  /** Eligible leader replicas (KIP-966): they are outside of the ISR, but have all committed records. */
  get elr(): readonly number[] {
    return this.#elr
  }

  /** Replicas that a reassignment is adding. */
  get adding(): readonly number[] {
    return this.#adding
  }

  get isReassigning(): boolean {
    return this.#adding.length > 0 || this.#removing.length > 0
  }

  get highWatermark(): Offset {
    return this.log.highWatermark
  }

  get lastStableOffset(): Offset {
    return this.log.lastStableOffset(this.log.highWatermark)
  }

  get logStartOffset(): Offset {
    return this.log.logStartOffset
  }

  /**
   * Undefined while a transaction is open. The offsets are kept until the next change, because clients without a session
   * ask for those of all their partitions in each Fetch, and the way into each log misses the CPU's caches.
   */
  get stableOffsets(): ReadOffsets | undefined {
    if (this.#stableOffsets !== undefined) return this.#stableOffsets
    const { highWatermark, lastStableOffset, logStartOffset } = this
    if (lastStableOffset === highWatermark) this.#stableOffsets = { highWatermark, lastStableOffset, logStartOffset }
    return this.#stableOffsets
  }

  get ackableEnd(): Offset {
    return this.#ackableEnd
  }

  /**
   * Whether this leader may tell clients the partition's latest offset. The leader must first wait for the high
   * watermark to reach the start of the current leader epoch. Otherwise the leader could report a lower offset than its
   * predecessor did.
   */
  get knowsLatest(): boolean {
    return this.#epochStartOffset <= this.highWatermark
  }

  /** min.insync.replicas, or the number of replicas if that is lower. */
  get effectiveMinIsr(): number {
    return Math.min(this.config['min.insync.replicas'], this.#replicas.length)
  }

  get hasEnoughInSync(): boolean {
    return this.#isr.length >= this.effectiveMinIsr
  }

  /**
   * Applies new metadata to the partition, and returns whether the leader epoch has increased. Metadata with an
   * outdated partition epoch is ignored.
   */
  apply(image: PartitionImage): boolean {
    if (this.#state === 'offline' || this.#state === 'deleted') return false
    if (image.partitionEpoch < this.#partitionEpoch) return false
    const newEpoch = image.leaderEpoch > this.#leaderEpoch
    const wasLeader = this.isLeader
    const wasInSync = this.#leader !== NO_LEADER && this.#isr.includes(this.#context.brokerId)
    // A newer leader epoch or partition epoch makes any pending ISR change obsolete.
    if (newEpoch || image.partitionEpoch > this.#partitionEpoch) this.#leaderState?.dropProposal()
    if (image.leaderEpoch > this.#leaderEpoch + 1) this.#leaderState?.forgetCopies()
    this.#leader = image.leader
    this.#leaderEpoch = image.leaderEpoch
    this.#partitionEpoch = image.partitionEpoch
    this.#replicas = image.replicas
    this.#adding = image.adding
    this.#removing = image.removing
    this.#isr = image.isr
    this.#elr = image.elr
    this.mayExceedLeader =
      image.leaderRecoveryState === LEADER_RECOVERY.RECOVERING ||
      (image.leader !== this.#context.brokerId && image.lastKnownElr.includes(this.#context.brokerId))
    this.#directory = image.directories[image.replicas.indexOf(this.#context.brokerId)]
    if (image.leader === this.#context.brokerId) this.#becomeLeader(newEpoch, wasLeader)
    else this.#becomeFollower()
    if (this.isLeader && (newEpoch || !wasLeader) && this.#leaderEpoch > 0 && this.log.isTiered) {
      const isDoubtful = !wasInSync || this.mayExceedLeader || this.awaitsStore || this.log.sizeBytes === 0
      this.awaitsStore = isDoubtful && this.log.tiering.compareEnd()
    }
    this.#changed()
    return newEpoch
  }

  #becomeLeader(newEpoch: boolean, wasLeader: boolean): void {
    this.#state = 'leader'
    this.#leaderState ??= new LeaderState(this, this.#context)
    if (newEpoch || !wasLeader) {
      if (this.#replicas.length === 1 && !this.log.isTiered) this.#keepFormerOffsets()
      this.#epochStartOffset = this.log.logEndOffset
      this.log.assignEpoch(this.#leaderEpoch, this.#epochStartOffset)
      this.log.damage.losses.noteLeading(this.#epochStartOffset)
    }
    this.#leaderState.updateReplicas(newEpoch)
    this.#leaderState.advanceHighWatermark()
  }

  /** The only replica gives no offset out again. Those that were deleted before its files went missing are no loss. */
  #keepFormerOffsets(): void {
    const { log } = this
    const [end, formerStart] = [log.logEndOffset, log.damage.losses.former?.start ?? 0]
    if (end === 0 && formerStart > 0) log.truncateFullyAndStartAt(formerStart)
    log.repair.keepLostEnd()
    if (log.logEndOffset > end) this.#ackableEnd = log.logEndOffset
  }

  #becomeFollower(): void {
    this.#state = 'follower'
    this.awaitsStore = false
    this.#leaderState = undefined
  }

  /**
   * Returns an error code if a request's leader epoch differs from the current one, and NONE otherwise. An epoch of -1
   * skips the check.
   */
  checkEpoch(currentLeaderEpoch: LeaderEpoch): ErrorCode {
    if (currentLeaderEpoch < 0 || currentLeaderEpoch === this.#leaderEpoch) return ErrorCode.NONE
    return currentLeaderEpoch < this.#leaderEpoch ? ErrorCode.FENCED_LEADER_EPOCH : ErrorCode.UNKNOWN_LEADER_EPOCH
  }

  /** Returns NONE if this replica can serve a request with the given leader epoch, else the error. */
  check(currentLeaderEpoch: LeaderEpoch, leaderOnly: boolean): ErrorCode {
    if (this.#state === 'offline') return ErrorCode.KAFKA_STORAGE_ERROR
    if (this.#state === 'deleted') return ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    const code = this.checkEpoch(currentLeaderEpoch)
    if (code !== ErrorCode.NONE) return code
    return (leaderOnly && !this.isLeader) || this.awaitsStore ? ErrorCode.NOT_LEADER_OR_FOLLOWER : ErrorCode.NONE
  }

  /** Called when the log is written up to `end`. Returns whether the high watermark moved. */
  written(end: Offset): boolean {
    if (end > this.#ackableEnd) this.#ackableEnd = end
    return this.#leaderState?.advanceHighWatermark() ?? false
  }

  /** Removes a follower's records that its leader does not have, as `Log.truncate` does. A new leader epoch ends that. */
  truncate(target: TruncationTarget, options: TruncationOptions = {}): Promise<boolean> {
    assert(!this.isLeader || this.awaitsStore, `the leader of ${this.topic}-${this.index} must not truncate its log`)
    const { log, leaderEpoch, state } = this
    const isUnchanged = () => this.#log === log && this.#leaderEpoch === leaderEpoch && this.#state === state
    return log.truncate(target, {
      ...options,
      // The controller may elect this replica without a look at its log, which must have all committed offsets.
      keepsDamage: this.isInSync || this.#elr.includes(this.#context.brokerId),
      isWanted: () => isUnchanged() && options.isWanted?.() !== false,
      afterCut: () => this.#afterCut(target, options),
    })
  }

  /** Deletes all records at once, and makes `offset` the next offset to append. Meant for a log without records. */
  restartAt(offset: Offset, options: TruncationOptions = {}, history?: RemoteHistory): void {
    const target = { kind: 'restart', at: offset, history } as const
    this.log.truncateAtOnce(target, { ...options, afterCut: () => this.#afterCut(target, options) })
  }

  /** Every cut of the log ends here. */
  #afterCut(target: TruncationTarget, options: TruncationOptions): void {
    const end = this.log.logEndOffset
    this.future?.truncated(target.kind === 'cut' ? target.to : Math.min(target.at, end))
    this.loadedEnd = Math.min(this.loadedEnd, end)
    this.#ackableEnd = target.kind === 'cut' ? Math.min(this.#ackableEnd, end) : end
    options.afterCut?.()
  }

  /** Moves a leader's log behind the records in tiered storage. They are committed, and its own are set aside. */
  async continueAfter(stored: RemoteHistory): Promise<void> {
    const { offset, logStartOffset } = stored
    const { leaderEpoch } = this
    const history = logStartOffset < offset ? stored : undefined
    let end = this.log.logEndOffset
    const afterCut = () => {
      end = this.log.logEndOffset
    }
    // Only a leader that serves no one may be seen between two slices.
    const options = { keepAs: 'outdated', isWanted: () => this.awaitsStore, afterCut } as const
    const isDone = this.awaitsStore && (await this.truncate({ kind: 'restart', at: offset, history }, options))
    if (!this.isLeader || this.#leaderEpoch !== leaderEpoch || this.log.isClosed) return
    // The wait for the store has run out meanwhile, and the leader has taken records.
    if (this.log.logEndOffset !== end) return
    if (!isDone) this.restartAt(offset, { keepAs: 'outdated' }, history)
    this.#epochStartOffset = offset
    this.log.assignEpoch(this.#leaderEpoch, offset)
    this.log.highWatermark = offset
  }

  /**
   * Restores saved batches, such as those from `odradek dump`, into this leader's log at their original offsets. The
   * caller must then arrange for the log to be written to its file.
   * @param start the log start offset to use if the log is empty. If the first batch begins earlier, that batch's base
   *   offset is used instead.
   */
  fill(stored: readonly BatchView[], start: Offset): void {
    assert(this.isLeader, `${this.topic}-${this.index} has another leader`)
    const leaderEpoch = this.#leaderEpoch
    const begin = Math.min(stored[0]?.baseOffset ?? start, start) as Offset
    if (this.log.logEndOffset === 0 && begin > 0) {
      this.restartAt(begin)
      this.#epochStartOffset = begin
      this.log.assignEpoch(leaderEpoch, begin)
    }
    for (const batch of stored) {
      if (batch.magic === 2) batch.setPartitionLeaderEpoch(leaderEpoch)
      // The batch was imported from a dump or a test's snapshot. Its producer id and sequence number mean nothing in
      // this cluster, unless it is the marker of a transaction that a restored log has open.
      if (!batch.isControl || this.log.producers.producers.get(batch.producerId)?.txnFirstOffset === undefined)
        batch.clearProducer()
      this.log.appendAsFollower(batch.bytes, { leaderEpoch, isFilling: true })
    }
  }

  /**
   * Applies the high watermark and the log start offset from the leader's Fetch response. Call it after the records of
   * that response have been written to the log's file. The high watermark may go down. Returns whether either offset
   * changed.
   */
  applyLeaderOffsets(highWatermark: Offset, logStartOffset: Offset): boolean {
    const { log } = this
    const [oldHighWatermark, oldStart] = [log.highWatermark, log.logStartOffset]
    log.highWatermark = Math.min(highWatermark, this.#ackableEnd)
    // Adopt the leader's log start offset if this follower has replicated that far. If the follower is further behind,
    // its next fetch will be out of range, and the follower will then discard its whole log.
    if (logStartOffset <= log.logEndOffset) log.advanceLogStart(logStartOffset)
    return log.highWatermark !== oldHighWatermark || log.logStartOffset !== oldStart
  }

  /**
   * Applies an ISR change that the controller accepted. Returns false if newer metadata arrived before the response.
   */
  commitIsr(proposal: IsrProposal, decision: IsrDecision): boolean {
    if (this.#leaderState?.proposal !== proposal) return false
    if (decision.leaderEpoch !== this.#leaderEpoch || decision.partitionEpoch < this.#partitionEpoch) return false
    this.#leaderState.dropProposal()
    this.#isr = decision.isr
    this.#partitionEpoch = decision.partitionEpoch
    this.#changed()
    return true
  }

  /**
   * Calls `waiter` when all records appended so far have been written to the segment file, and synced if the topic's
   * flush settings require a sync.
   */
  whenWritten(waiter: WriteWaiter): void {
    this.#writeWaiters = pushed(this.#writeWaiters, waiter)
  }

  takeWriteWaiters(): WriteWaiter[] {
    const waiters = this.#writeWaiters
    this.#writeWaiters = []
    return waiters
  }

  /** Stops serving this replica after its log directory has failed. Pending writes fail. */
  goOffline(): void {
    this.#end('offline')
  }

  /** Stops serving this replica because it is no longer assigned to this broker. */
  delete(): void {
    this.#end('deleted')
  }

  #end(state: 'offline' | 'deleted'): void {
    if (this.#state === 'deleted') return
    this.#state = state
    this.#changed()
    this.#leaderState = undefined
    for (const waiter of this.takeWriteWaiters()) waiter.failed(this)
  }
}
