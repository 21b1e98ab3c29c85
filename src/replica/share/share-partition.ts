import { ErrorCode } from '../../../protocol/errors.ts'
import { STATE_RANGES, STATE_TOO_LARGE } from '../../../protocol/share/limits.ts'
import {
  ACKNOWLEDGE_TYPE,
  DELIVERY_STATE,
  NO_START_OFFSET,
  type ShareKey,
  type StateResult,
} from '../../../protocol/share/state.ts'
import type { Timer } from '../../base/time.ts'
import type { Partition } from '../partition.ts'
import { type AcknowledgementBatch, byType, checkAcknowledgements, type Failure, failure } from './acknowledgements.ts'
import { type AcquiredRange, acquire, type Demand, type LogBatch, roomFor } from './acquire.ts'
import { writeDeadLetters } from './dead-letters.ts'
import { InFlightRecords, type Run, sizeOf } from './in-flight.ts'
import type { ShareContext, ShareSettings } from './ports.ts'
import { firstOffsetOf } from './start-offset.ts'

const { AVAILABLE, ACQUIRED, ACKNOWLEDGED, ARCHIVING, ARCHIVED } = DELIVERY_STATE

/** Maps the errors of the share coordinator to the errors for clients. Any other error becomes UNKNOWN_SERVER_ERROR. */
const CLIENT_ERRORS: ReadonlyMap<number, ErrorCode> = new Map<number, ErrorCode>([
  [ErrorCode.NOT_COORDINATOR, ErrorCode.COORDINATOR_NOT_AVAILABLE],
  [ErrorCode.COORDINATOR_NOT_AVAILABLE, ErrorCode.COORDINATOR_NOT_AVAILABLE],
  [ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, ErrorCode.COORDINATOR_NOT_AVAILABLE],
  [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION],
  [ErrorCode.FENCED_LEADER_EPOCH, ErrorCode.NOT_LEADER_OR_FOLLOWER],
  [ErrorCode.FENCED_STATE_EPOCH, ErrorCode.NOT_LEADER_OR_FOLLOWER],
])

const failureOf = ({ errorCode, errorMessage }: StateResult): Failure =>
  failure(CLIENT_ERRORS.get(errorCode) ?? ErrorCode.UNKNOWN_SERVER_ERROR, errorMessage)

/** What a share partition needs from the broker's share partition manager. */
export interface SharePartitionOwner {
  /** Called whenever `isIdle` may have become true. */
  onIdle(share: SharePartition): void
  /**
   * Returns the total number of runs in this broker's share partitions. A run is a range of consecutive offsets in the
   * same delivery state.
   */
  runCount(): number
}

/**
 * Tracks the delivery of one partition's records to one share group (KIP-932). Locks records while members process
 * them, and reports the outcomes to the share coordinator. An instance lives on the partition's leader, for one leader
 * epoch. The locks are only in memory, so a new leader redelivers all unfinished records.
 */
export class SharePartition {
  readonly key: ShareKey
  readonly partition: Partition
  /**
   * The ShareFetch request that is currently reading this partition's log for the group. Other requests wait, since
   * they would read the same records.
   */
  reader: object | undefined
  /** The average size of the most recently read records. It is used to choose the size of the next read. */
  bytesPerRecord = 128
  readonly #context: ShareContext
  readonly #leaderEpoch: number
  /**
   * The delivery state of the records in flight. It is undefined until it has been loaded from the share coordinator.
   */
  #records: InFlightRecords | undefined
  #stateEpoch = 0
  /** The share coordinator's start offset is at least the confirmed one, and at most the one that was sent. */
  readonly #storedStart = { confirmed: NO_START_OFFSET, sent: NO_START_OFFSET }
  #ended: Failure | undefined
  #lockTimer: { readonly dueMs: number; readonly timer: Timer } | undefined
  #isArchiving = false
  #isVerifying = false
  /** Number of writes to the share coordinator that have no response yet. */
  #writes = 0
  readonly #owner: SharePartitionOwner

  constructor(context: ShareContext, groupId: string, partition: Partition, owner: SharePartitionOwner) {
    this.#context = context
    this.key = { groupId, topicId: partition.topicId, partition: partition.index }
    this.partition = partition
    this.#leaderEpoch = partition.leaderEpoch
    this.#owner = owner
    void this.#load()
  }

  /** The reason why this share partition has stopped serving; undefined while it serves. */
  get ended(): Failure | undefined {
    if (this.#ended) return this.#ended
    const code = this.partition.check(-1, true)
    if (code !== ErrorCode.NONE) return failure(code)
    return this.partition.leaderEpoch === this.#leaderEpoch ? undefined : failure(ErrorCode.NOT_LEADER_OR_FOLLOWER)
  }

  /** Whether all changes have been written to the share coordinator. */
  get isIdle(): boolean {
    return this.#writes === 0 && !this.#isArchiving
  }

  get inFlightCount(): number {
    return this.#records ? this.#records.endOffset - this.#records.startOffset : 0
  }

  get runCount(): number {
    return this.#records?.runs.length ?? 0
  }

  end(why: Failure): void {
    this.#ended ??= why
    this.#lockTimer?.timer.cancel()
    this.wake()
  }

  /** Wakes the ShareFetch requests that wait on this partition, so that they check for records again. */
  wake(): void {
    this.#context.replicas.fetches.check(this.partition)
  }

  async #load(): Promise<void> {
    const { states, replicas } = this.#context
    const stored = await states.read(this.key, { leaderEpoch: this.#leaderEpoch })
    if (stored.errorCode !== ErrorCode.NONE) return this.#endLoading(failureOf(stored))
    this.#stateEpoch = stored.stateEpoch
    Object.assign(this.#storedStart, { confirmed: stored.startOffset, sent: stored.startOffset })
    const { start } = this.#settings
    const startOffset =
      stored.startOffset < 0 ? await firstOffsetOf(replicas, this.partition, start) : stored.startOffset
    if (typeof startOffset !== 'number') return this.end(startOffset)
    if (this.ended) return
    const records = new InFlightRecords(startOffset, stored.stateBatches)
    // With share.auto.offset.reset `latest` or `by_duration`, the start offset depends on the time at which it is
    // computed. Store the offset immediately. Otherwise the next leader would compute a later offset and skip records.
    const problem = stored.startOffset < 0 && start !== 'earliest' ? await this.#write(records, []) : undefined
    if (problem) return this.#endLoading(problem)
    this.#records = records
    this.#changed(records)
  }

  /**
   * Stops serving this share partition because its state could not be loaded. The Java client throws from `poll` if a
   * fetch gets COORDINATOR_NOT_AVAILABLE, so that error is replaced with an error that the client retries.
   */
  #endLoading(problem: Failure): void {
    if (this.ended || problem.errorCode !== ErrorCode.COORDINATOR_NOT_AVAILABLE) {
      this.end(problem)
      return
    }
    const { topic, index } = this.partition
    this.#context.logger.warn(
      `share group ${this.key.groupId} cannot read ${topic}-${index}: no share coordinator answers`,
    )
    this.end(failure(ErrorCode.NOT_LEADER_OR_FOLLOWER))
  }

  /**
   * Asks the share coordinator whether the group's offsets have been reset or deleted, and if so stops serving this share
   * partition. Deliveries pause during the check. Only an empty group can be reset. The check is still needed, because
   * a former member's share session can keep the outdated state in memory.
   */
  async verify(): Promise<void> {
    if (!this.#records || this.#isVerifying) return
    this.#isVerifying = true
    const { confirmed } = this.#storedStart
    const { errorCode, stateEpoch, startOffset } = await this.#context.states.summarize(this.key, {
      leaderEpoch: this.#leaderEpoch,
    })
    this.#isVerifying = false
    // A group that was deleted and created again repeats its epochs.
    const isOurs = stateEpoch === this.#stateEpoch && startOffset >= confirmed && startOffset <= this.#storedStart.sent
    if (errorCode === ErrorCode.NONE && !isOurs) this.end(failure(ErrorCode.NOT_LEADER_OR_FOLLOWER))
    else this.wake()
  }

  get #settings(): ShareSettings {
    return this.#context.settingsOf(this.key.groupId)
  }

  /**
   * Returns the offset at which the next fetch should read, and the number of records to read. Returns undefined if
   * there is nothing to deliver now.
   */
  nextRead(maxRecords: number, settings: ShareSettings): { offset: number; count: number } | undefined {
    const records = this.#records
    if (!records || this.#isVerifying || this.ended) return undefined
    records.dropBefore(this.partition.log.logStartOffset)
    const offset = records.nextOffset(settings.maxLocks)
    if (offset === undefined || offset >= this.readableEnd(settings)) return undefined
    return { offset, count: roomFor(records, offset, maxRecords, settings.maxLocks).count }
  }

  readableEnd({ isReadCommitted }: ShareSettings): number {
    return isReadCommitted ? this.partition.lastStableOffset : this.partition.highWatermark
  }

  /**
   * Acquires records for a member from the batches that were read at `fetchOffset`, and returns the locked offset
   * ranges.
   */
  acquire(fetchOffset: number, batches: readonly LogBatch[], demand: Demand, settings: ShareSettings): AcquiredRange[] {
    if (!this.#records || this.ended) return []
    const lockedUntilMs = this.#context.clock.monotonicMs() + settings.lockMs
    const ranges = acquire(this.#records, fetchOffset, batches, demand, settings, lockedUntilMs)
    if (ranges.length > 0) this.#watchLock(lockedUntilMs)
    return ranges
  }

  /** Unlocks records that were acquired for a member but never sent. These records do not count as delivered. */
  unacquire(memberId: string, ranges: readonly AcquiredRange[]): void {
    for (const run of ranges.flatMap((range) => this.#records?.isolate(range) ?? [])) {
      if (run.deliveryState !== ACQUIRED || run.owner !== memberId) continue
      this.#records!.setState(run, AVAILABLE)
      run.deliveryCount--
    }
    this.wake()
  }

  /** Applies a member's acknowledgements atomically. Resolves when the share coordinator has stored them. */
  async acknowledge(memberId: string, batches: readonly AcknowledgementBatch[]): Promise<Failure | undefined> {
    const settings = this.#settings
    const records = this.#records ?? new InFlightRecords(0)
    const problem = this.ended ?? checkAcknowledgements(records, memberId, batches, settings.mayRenew)
    if (problem) return problem
    const { clock, counters } = this.#context
    const changed: Run[] = []
    const ranges = byType(batches)
    const cuts = records.cutsFor(ranges)
    if (!this.#makeRoom(records, cuts.length)) return failure(ErrorCode.UNKNOWN_SERVER_ERROR, STATE_TOO_LARGE)
    records.split(cuts)
    for (const range of ranges) {
      for (const run of records.overlapping(range)) {
        counters.acknowledged[range.type]! += sizeOf(run)
        if (range.type === ACKNOWLEDGE_TYPE.RENEW) {
          run.lockedUntilMs = clock.monotonicMs() + settings.lockMs
          this.#watchLock(run.lockedUntilMs)
        } else {
          records.setState(run, ACQUIRED, stateAfter(range.type, run, settings))
          run.isRejected = range.type === ACKNOWLEDGE_TYPE.REJECT
          changed.push(run)
        }
      }
    }
    return this.#commit(records, changed)
  }

  /**
   * Tries to make room for `added` more offset ranges in the delivery state, and returns whether they fit. Each share
   * partition and each broker may track only a limited number of ranges. Room is made by merging adjacent ranges of
   * acknowledged or archived records.
   */
  #makeRoom(records: InFlightRecords, added: number): boolean {
    const { ofPartition, ofBroker, guaranteed } = STATE_RANGES
    if (added === 0 || this.runCount + added <= guaranteed) return true
    const limit = Math.max(guaranteed, Math.min(ofPartition, ofBroker - this.#owner.runCount() + this.runCount))
    if (this.runCount + added > limit) records.joinDoneRuns()
    return this.runCount + added <= limit
  }

  /** Releases all records that a member has acquired, after its session has ended. */
  async release(memberId: string): Promise<void> {
    const records = this.#records
    if (!records || this.ended) return
    const settings = this.#settings
    const held = records.runs.filter((run) => isLocked(run) && run.owner === memberId)
    for (const run of held) records.setState(run, ACQUIRED, stateAfter(ACKNOWLEDGE_TYPE.RELEASE, run, settings))
    await this.#commit(records, held)
  }

  /**
   * Writes the new delivery states of these offset ranges to the share coordinator, and then applies the new states in
   * memory. If the write fails, the records stay locked as before.
   */
  async #commit(records: InFlightRecords, runs: readonly Run[]): Promise<Failure | undefined> {
    if (runs.length === 0) return undefined
    const problem = await this.#write(records, runs)
    for (const run of runs) {
      if (problem) this.#watchLock(run.lockedUntilMs)
      run.isRejected &&= !problem
      records.setState(run, problem ? ACQUIRED : run.pending!)
    }
    this.#changed(records)
    return problem
  }

  async #write(records: InFlightRecords, runs: readonly Run[]): Promise<Failure | undefined> {
    const epochs = { stateEpoch: this.#stateEpoch, leaderEpoch: this.#leaderEpoch }
    this.#writes++
    const progress = records.progress(runs)
    const start = this.#storedStart
    start.sent = Math.max(start.sent, progress.startOffset)
    const result = await this.#context.states.write(this.key, { ...epochs, ...progress })
    this.#writes--
    if (result.errorCode === ErrorCode.NONE) {
      start.confirmed = Math.max(start.confirmed, progress.startOffset)
      return undefined
    }
    const problem = failureOf(result)
    // These errors mean that the in-memory state is stale: another broker leads the partition now, or the share
    // coordinator has reset or deleted its copy. Stop serving, so that the next fetch reloads the state.
    const isOutdated =
      problem.errorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER ||
      result.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION ||
      result.errorCode === ErrorCode.INVALID_REQUEST
    if (isOutdated) this.end(problem)
    return problem
  }

  #changed(records: InFlightRecords): void {
    records.advance()
    const hasDeadLetters = records.countOf(ARCHIVING) > 0 && records.runs.some(isArchiving)
    if (hasDeadLetters && !this.#isArchiving && !this.ended) void this.#archive(records)
    this.wake()
    this.#owner.onIdle(this)
  }

  /**
   * Copies records to the dead-letter topic, and then marks them as archived (KIP-1191). They are archived even if the
   * copying fails.
   */
  async #archive(records: InFlightRecords): Promise<void> {
    const runs = records.runs.filter(isArchiving)
    this.#isArchiving = true
    for (const run of runs) records.setState(run, ARCHIVING, ARCHIVING)
    await writeDeadLetters(this.#context, this, runs)
    for (const run of runs) records.setState(run, ARCHIVED)
    if (!this.ended) await this.#write(records, runs)
    this.#isArchiving = false
    this.#changed(records)
  }

  /**
   * Makes sure that a check for expired record locks runs no later than `dueMs`. All locks of the share partition use
   * the same timer.
   */
  #watchLock(dueMs: number): void {
    if (this.#ended || (this.#lockTimer && this.#lockTimer.dueMs <= dueMs)) return
    const { clock, timers } = this.#context
    this.#lockTimer?.timer.cancel()
    const timer = timers.after(Math.max(0, dueMs - clock.monotonicMs()), () => void this.#expireLocks())
    this.#lockTimer = { dueMs, timer }
  }

  /**
   * Releases the records whose locks have expired, without waiting for the share coordinator to store the change. If
   * storing it fails, the only harm is that the stored delivery counts are too low.
   */
  async #expireLocks(): Promise<void> {
    const records = this.#records
    this.#lockTimer = undefined
    if (!records || this.ended) return
    const { clock, counters } = this.#context
    const settings = this.#settings
    const nowMs = clock.monotonicMs()
    const locked = records.runs.filter(isLocked)
    const expired = locked.filter(({ lockedUntilMs }) => lockedUntilMs <= nowMs)
    for (const { lockedUntilMs } of locked) if (lockedUntilMs > nowMs) this.#watchLock(lockedUntilMs)
    if (expired.length === 0) return
    for (const run of expired) {
      counters.expiredLocks += sizeOf(run)
      records.setState(run, stateAfter(ACKNOWLEDGE_TYPE.RELEASE, run, settings))
    }
    const written = this.#write(records, expired)
    this.wake()
    await written
    this.#changed(records)
  }
}

const isLocked = (run: Run): boolean => run.deliveryState === ACQUIRED && run.pending === undefined

const isArchiving = (run: Run): boolean => run.deliveryState === ARCHIVING

function stateAfter(type: number, { deliveryCount }: Run, { deliveryLimit, deadLetterTopic }: ShareSettings): number {
  if (type === ACKNOWLEDGE_TYPE.ACCEPT) return ACKNOWLEDGED
  if (type === ACKNOWLEDGE_TYPE.RELEASE && deliveryCount < deliveryLimit) return AVAILABLE
  return type === ACKNOWLEDGE_TYPE.GAP || deadLetterTopic === '' ? ARCHIVED : ARCHIVING
}
