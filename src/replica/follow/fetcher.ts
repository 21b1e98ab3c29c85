import type { FetchResponse } from '../../../protocol/api/01-fetch.ts'
import { ErrorCode, errorName, ProtocolError } from '../../../protocol/errors.ts'
import type { BatchView } from '../../../protocol/records/batch.ts'
import { AssertionFailure } from '../../base/assert.ts'
import { DiskError } from '../../base/disk.ts'
import type { Logger } from '../../base/logger.ts'
import { NetworkError } from '../../base/network.ts'
import type { Clock, Timers } from '../../base/time.ts'
import { writerOf } from '../../log/space/volume.ts'
import { isCompacted } from '../../log/topic-config.ts'
import { validateForFollower } from '../../log/validator.ts'
import type { ReplicaConfig } from '../config.ts'
import type { LogWriter } from '../log-writer.ts'
import { type Partition, partitionKey } from '../partition.ts'
import type { LeaderLink, ReplicationPorts } from '../ports.ts'
import type { PeerReader } from '../repair/peer-reader.ts'
import type { ReplicationTraffic } from '../replication-traffic.ts'
import type { DivergenceListener } from '../types.ts'
import { FetchDeadline } from './fetch-deadline.ts'
import { FetchInterrupter } from './fetch-interrupter.ts'
import { type AskedPartition, FetchSessionClient } from './fetch-session-client.ts'
import { FetchState } from './fetch-state.ts'
import {
  isDiverging,
  reactionTo,
  reasonToKeep,
  type Truncation,
  truncationForDivergence,
  truncationOutOfRange,
} from './follower.ts'
import { checkGaps, hasUnexplainedGap } from './gap-check.ts'
import { findOtherHistory } from './history-check.ts'
import { fetchVersion, REPLICA_STATE_SINCE } from './inter-broker-versions.ts'
import { leaderRange } from './leader-range.ts'
import { WriteBarrier } from './write-barrier.ts'

export interface FetcherContext {
  readonly brokerId: number
  /** The broker's configuration. Some values change at runtime, so they must be read at each use. */
  readonly config: ReplicaConfig
  readonly clock: Clock
  readonly timers: Timers
  readonly writer: LogWriter
  readonly ports: ReplicationPorts
  readonly peers: PeerReader
  readonly traffic: ReplicationTraffic
  readonly logger: Logger
  metadataVersion(): number
  /** Called when a follower's high watermark or log start offset moved, or its log was truncated. */
  changed(partition: Partition): void
  readonly onDivergence?: DivergenceListener | undefined
  /** Called when the replication of a partition has failed. Replication resumes in the next leader epoch. */
  failed(partition: Partition): void
  refused(): void
}

/** A partition whose replication stands at `offset`, because the leader's records are damaged or missing there. */
export interface Refusal {
  readonly topic: string
  readonly partition: number
  readonly leaderId: number
  readonly offset: number
  readonly reason: string
}

type PartitionAnswer = FetchResponse['responses'][number]['partitions'][number]

/** Pairs the fetch state of a partition with that partition's data in a Fetch response. */
interface Answered {
  readonly state: FetchState
  readonly answer: PartitionAnswer
}

/**
 * Replicates partitions from one leader. Only one Fetch request is in flight at a time. The next request is sent after
 * all records of the previous response have been written. `replica.fetch.response.max.bytes` limits the memory for a
 * response.
 */
export class Fetcher {
  readonly leaderId: number
  /** Whether the leader has answered the last request; undefined before the first one has ended. */
  isAnswered: boolean | undefined
  readonly #context: FetcherContext
  /**
   * The fetch state of each partition, in the order in which Fetch requests list the partitions. A partition that has
   * received records moves to the end, so that no partition is starved by the response's size limit.
   */
  readonly #states = new Map<string, FetchState>()
  readonly #session = new FetchSessionClient()
  readonly #interrupter: FetchInterrupter
  readonly #deadline = new FetchDeadline()
  readonly #logger: Logger
  #link: LeaderLink | undefined
  #wake: (() => void) | undefined
  #closed = false

  constructor(leaderId: number, index: number, context: FetcherContext) {
    this.leaderId = leaderId
    this.#context = context
    this.#logger = context.logger.child({ leader: leaderId, fetcher: index })
    this.#interrupter = new FetchInterrupter(context.timers, () => this.#link?.close())
    // The fetch loop is not awaited. A failed assertion in it becomes an unhandled rejection, which stops the process.
    void this.#run()
  }

  get isIdle(): boolean {
    return this.#states.size === 0
  }

  get partitions(): Partition[] {
    return Array.from(this.#states.values(), ({ partition }) => partition)
  }

  /** The number of partitions that are being fetched. */
  get size(): number {
    return this.#states.size
  }

  /**
   * Yields each partition with its lag in records (Kafka's metric ConsumerLag). A partition is skipped until the leader
   * has sent a response for it.
   */
  *lags(): Generator<{ partition: Partition; lag: number }, void, undefined> {
    for (const { partition, lag } of this.#states.values()) if (lag !== undefined) yield { partition, lag }
  }

  *refusals(): Generator<Refusal, void, undefined> {
    for (const { partition, refusal, fetchOffset } of this.#states.values()) {
      if (refusal?.offset === fetchOffset)
        yield { topic: partition.topic, partition: partition.index, leaderId: this.leaderId, ...refusal }
    }
  }

  /** Largest lag of a partition, in records. */
  get maxLag(): number {
    let max = 0
    for (const { lag = 0 } of this.#states.values()) max = Math.max(max, lag)
    return max
  }

  /** Starts or restarts replication under the partition's current leader epoch. */
  add(partition: Partition): void {
    try {
      const state = new FetchState(partition)
      this.#states.set(partition.key, state)
      if (!isWritten(state)) this.#writeBeforeFetch(state)
    } catch (error) {
      this.#fail(partition, error)
      return
    }
    this.#interrupter.partitionAdded()
    this.#wake?.()
  }

  /**
   * Stops fetching a partition until its pending appends are written to the log file. Right after a leader change,
   * records from the old leader may still be waiting to be written or synced. A fetch from the next offset would
   * wrongly tell the new leader that those records are already stored.
   */
  #writeBeforeFetch(state: FetchState): void {
    state.readyAtMs = Number.POSITIVE_INFINITY
    const barrier = new WriteBarrier(this.#context.writer)
    barrier.add(state.partition)
    void barrier.wait().then(() => {
      state.readyAtMs = Number.NEGATIVE_INFINITY
      this.#wake?.()
    })
  }

  /** Stops replicating a partition. Returns false if this fetcher was not replicating it. */
  remove(partition: Partition): boolean {
    return this.#states.delete(partition.key)
  }

  close(): void {
    this.#closed = true
    this.#states.clear()
    this.#link?.close()
    this.#link = undefined
    this.#wake?.()
  }

  async #run(): Promise<void> {
    while (!this.#closed) {
      const nowMs = this.#context.clock.monotonicMs()
      const wanted = this.#readyPartitions(nowMs)
      const waitMs = this.#untilReadyMs(wanted, nowMs)
      if (wanted.size === 0) await this.#pause(waitMs)
      else await this.#fetchOnce(wanted, waitMs)
    }
  }

  /** Returns the partitions that can be fetched now. */
  #readyPartitions(nowMs: number): Map<string, AskedPartition> {
    const { traffic } = this.#context
    const maxBytes = this.#context.config['replica.fetch.max.bytes']
    const wanted = new Map<string, AskedPartition>()
    for (const [key, state] of this.#states) {
      const { partition } = state
      // A partition is no longer fetched if its log directory has failed, or if this broker is becoming its leader.
      if (partition.state !== 'follower') this.#states.delete(key)
      else if (state.isAskingPeers || state.readyAtMs > nowMs || traffic.followerQuota.throttles(partition, state.lag))
        continue
      else if (hasUncheckedHistory(state)) void this.#checkHistory(state)
      else if (isWritten(state)) wanted.set(key, askedOf(state, maxBytes))
      else this.#writeBeforeFetch(state)
    }
    return wanted
  }

  /**
   * Returns the time until the next backed-off or throttled partition may be fetched again, or Infinity if there is
   * none.
   * @param wanted the partitions that can already be fetched
   */
  #untilReadyMs(wanted: ReadonlyMap<string, AskedPartition>, nowMs: number): number {
    let waitMs = Number.POSITIVE_INFINITY
    if (wanted.size === this.#states.size) return waitMs
    const backoffMs = Math.max(this.#context.config['replica.fetch.backoff.ms'], FIRST_BACKOFF_MS)
    for (const [key, { readyAtMs, isAskingPeers }] of this.#states) {
      if (isAskingPeers) waitMs = Math.min(waitMs, FIRST_BACKOFF_MS)
      // A partition that was left out of this fetch is either backing off or throttled by the replication quota. Try it
      // again at `readyAtMs` if it is backing off, and after `backoffMs` if it is throttled.
      if (!wanted.has(key)) waitMs = Math.min(waitMs, readyAtMs > nowMs ? Math.ceil(readyAtMs - nowMs) : backoffMs)
    }
    return waitMs
  }

  /**
   * Waits for `waitMs`. The wait ends early if a partition is added, if a partition's pending appends have been
   * written, or if this fetcher is closed.
   */
  #pause(waitMs: number): Promise<void> {
    const { timers } = this.#context
    return new Promise((resolve) => {
      const timer = waitMs === Number.POSITIVE_INFINITY ? undefined : timers.after(waitMs, () => this.#wake?.())
      this.#wake = () => {
        this.#wake = undefined
        timer?.cancel()
        resolve()
      }
    })
  }

  async #fetchOnce(wanted: ReadonlyMap<string, AskedPartition>, waitMs: number): Promise<void> {
    let response: FetchResponse
    // The first Fetch request on a connection does not long-poll. Partitions may be added while the connection is being
    // opened, and a long poll would delay fetching them.
    const maxWaitMs = this.#link === undefined ? 0 : Math.min(this.#context.config['replica.fetch.wait.max.ms'], waitMs)
    this.#interrupter.fetchStarted(maxWaitMs > 0 && this.maxLag === 0)
    try {
      response = await this.#send(wanted, maxWaitMs)
    } catch (error) {
      this.#connectionLost(error)
      return
    } finally {
      this.#interrupter.fetchEnded()
    }
    if (this.#closed) return
    this.isAnswered = true
    const code = this.#session.accept(response)
    if (code === ErrorCode.NONE) await this.#handleResponse(response)
    else if (!SESSION_ERRORS.has(code)) this.#backOffAll(`leader answered ${errorName(code)}`)
  }

  async #send(wanted: ReadonlyMap<string, AskedPartition>, maxWaitMs: number): Promise<FetchResponse> {
    const { brokerId, ports, metadataVersion, config, clock } = this.#context
    const timeoutMs = this.#deadline.limitMs(maxWaitMs, config['replica.socket.timeout.ms'])
    const link = await this.#connect(timeoutMs)
    const version = fetchVersion(metadataVersion())
    const hasState = version >= REPLICA_STATE_SINCE
    const { sessionId, sessionEpoch, topics, forgottenTopicsData } = this.#session.request(wanted)
    const sentMs = clock.monotonicMs()
    const response = await link.fetch(
      {
        replicaId: hasState ? -1 : brokerId,
        replicaState: hasState ? { replicaId: brokerId, replicaEpoch: BigInt(ports.brokerEpoch()) } : NO_REPLICA_STATE,
        maxWaitMs,
        minBytes: config['replica.fetch.min.bytes'],
        maxBytes: config['replica.fetch.response.max.bytes'],
        sessionId,
        sessionEpoch,
        topics,
        forgottenTopicsData,
      },
      version,
      timeoutMs,
    )
    this.#deadline.answered(clock.monotonicMs() - sentMs, maxWaitMs)
    return response
  }

  async #connect(timeoutMs: number): Promise<LeaderLink> {
    if (this.#link !== undefined) return this.#link
    const link = await this.#context.ports.links.connect(this.leaderId, timeoutMs)
    if (this.#closed) link.close()
    this.#link = link
    return link
  }

  /**
   * Closes the connection and resets the fetch session after a failed fetch, then backs off. The backoff is skipped if
   * the follower aborted the fetch on purpose, in order to add a partition.
   */
  #connectionLost(error: unknown): void {
    this.#link?.close()
    this.#link = undefined
    this.#session.failed()
    if (error instanceof AssertionFailure) throw error
    if (this.#closed || this.#interrupter.isInterrupted) return
    this.isAnswered = false
    if (error instanceof NetworkError && error.code === 'ETIMEDOUT')
      this.#deadline.timedOut(this.#context.config['replica.socket.timeout.ms'])
    // The connection has reported a wrong peer itself, and only once.
    const isReported = error instanceof NetworkError && error.code.startsWith('EWRONG')
    this.#backOffAll(error instanceof Error ? error.message : String(error), isReported ? 'debug' : 'warn')
  }

  #backOffAll(reason: string, level: 'debug' | 'warn' = 'warn'): void {
    this.#logger[level]('fetch from the leader failed', { reason })
    for (const state of this.#states.values()) this.#backOff(state)
  }

  #backOff(state: FetchState, atMostMs = Number.POSITIVE_INFINITY): void {
    const { clock, config } = this.#context
    state.readyAtMs = clock.monotonicMs() + Math.min(config['replica.fetch.backoff.ms'], atMostMs)
  }

  async #handleResponse(response: FetchResponse): Promise<void> {
    const barrier = new WriteBarrier(this.#context.writer)
    const answered: Answered[] = []
    const diverged: Answered[] = []
    const outOfRange: FetchState[] = []
    for (const each of this.#answersIn(response)) {
      const { state, answer } = each
      if (answer.errorCode !== ErrorCode.NONE) {
        if (this.#handleError(state, answer.errorCode as ErrorCode) === 'out of range') outOfRange.push(state)
      } else if (isDiverging(answer)) {
        diverged.push(each)
      } else if (this.#append(state, answer, barrier)) {
        answered.push(each)
      }
    }
    this.#handleDivergences(diverged)
    await barrier.wait()
    for (const each of answered) this.#applyLeaderOffsets(each)
    for (const state of outOfRange) if (this.#isCurrent(state)) await this.#resolveOutOfRange(state)
  }

  /**
   * Yields the partitions of a Fetch response, skipping any partition whose fetch offset or leader epoch has changed
   * since the request was sent.
   */
  *#answersIn(response: FetchResponse): Generator<Answered, void, undefined> {
    for (const { topicId, partitions } of response.responses) {
      for (const answer of partitions) {
        const state = this.#stateFor(partitionKey({ topicId, index: answer.partitionIndex }))
        if (state !== undefined) yield { state, answer }
      }
    }
  }

  /**
   * Returns the fetch state to which a partition's response should be applied, or undefined if the response is stale.
   * It is stale if the partition has since been removed, or has a new fetch offset or leader epoch.
   */
  #stateFor(key: string): FetchState | undefined {
    const state = this.#states.get(key)
    const asked = this.#session.asked(key)
    if (state === undefined || asked === undefined || !this.#isCurrent(state)) return undefined
    const isSame = asked.fetchOffset === state.fetchOffset && asked.currentLeaderEpoch === state.leaderEpoch
    return isSame ? state : undefined
  }

  #isCurrent(state: FetchState): boolean {
    const { partition } = state
    return this.#states.get(partition.key) === state && partition.state === 'follower'
  }

  #handleError(state: FetchState, code: ErrorCode) {
    const { partition } = state
    const reaction = reactionTo(code, partition.leaderEpoch === state.leaderEpoch)
    if (reaction === 'fail') this.#fail(partition, new ProtocolError(code))
    else if (code === ErrorCode.CORRUPT_MESSAGE) this.#refuse(state, 'the leader has damage there')
    else if (code === ErrorCode.OFFSET_MOVED_TO_TIERED_STORAGE) void this.#startFromStore(state)
    else if (LEADER_NOT_READY.has(code)) this.#backOff(state, FIRST_BACKOFF_MS * 2 ** state.earlyFetches++)
    else if (reaction === 'retry') this.#backOff(state)
    return reaction
  }

  /**
   * Truncates the logs for which a Fetch response reports a diverging epoch. The high watermark and the log start offset
   * of those answers are not applied.
   */
  #handleDivergences(diverged: readonly Answered[]): void {
    const cuts = diverged.map(({ state, answer }) => {
      const { log } = state.partition
      const truncation = truncationForDivergence(log, answer.divergingEpoch, state.fetchOffset)
      if (truncation.kind === 'cut') log.expectCut(truncation.to)
      return { state, truncation, isRefetched: seemsRefetched(log, answer) }
    })
    for (const { state, truncation, isRefetched } of cuts)
      if (this.#isCurrent(state)) this.#truncate(state, truncation, isRefetched ? 'refetched' : undefined)
  }

  #truncate(state: FetchState, truncation: Truncation, cause?: 'refetched' | 'diverged'): void {
    const isRefetched = cause === 'refetched'
    const { partition } = state
    const { highWatermark, logEndOffset } = partition.log
    const { isInSync } = partition
    const mayExceedLeader = partition.mayExceedLeader || cause === 'diverged'
    const keepAs = reasonToKeep(truncation, { highWatermark, isInSync, mayExceedLeader, isRefetched })
    const isCopiedAnew = truncation.kind === 'cut' && truncation.to === 0 && isCompacted(partition.log.config)
    try {
      if (truncation.kind === 'cut' && partition.log.repair.correctEpochsAt(truncation.to)) {
        state.lastFetchedEpoch = partition.log.latestEpoch
        return
      }
      if (truncation.kind === 'cut' && keepAs === 'diverged' && !partition.log.canSetAside(truncation.to)) {
        this.#refuse(state, 'the disk is too full to set aside the records that the leader lacks')
        return
      }
      // A follower that the leader makes fetch the whole log again has not diverged.
      if (truncation.kind === 'cut' && truncation.to < logEndOffset && !isRefetched)
        this.#context.onDivergence?.(partition, truncation.to)
      if (!state.truncate(truncation, keepAs)) return
    } catch (error) {
      this.#fail(partition, error)
      return
    }
    const { topic, index, log } = partition
    const fields = { topic, partition: index, from: logEndOffset, to: log.logEndOffset }
    if (isCopiedAnew && keepAs !== 'diverged')
      this.#logger.info('copying a compacted log anew: it may have missed tombstones or markers', fields)
    else if (log.logEndOffset < highWatermark) this.#logger.warn('log truncated below the high watermark', fields)
    else this.#logger.debug('log truncated', fields)
    this.#context.changed(partition)
  }

  /** Appends the fetched records of a partition. Returns false if they could not be appended. */
  #append(state: FetchState, { records, highWatermark }: PartitionAnswer, barrier: WriteBarrier): boolean {
    if (records === null || records.length === 0) return true
    const { partition } = state
    if (partition.log.volume?.admits(writerOf(partition.topic), records.length) === false) {
      this.#backOff(state)
      // The leader's offsets still apply, since they let this replica delete records.
      return true
    }
    try {
      if (hasUnexplainedGap(partition, records, highWatermark)) {
        // The buffer of the response is reused while the other replicas are asked.
        void this.#appendWithGaps(state, validateForFollower(Buffer.from(records), 0, state.leaderEpoch))
        return true
      }
      if (!state.append(records)) {
        this.#backOff(state)
        return false
      }
    } catch (error) {
      this.#appendFailed(state, error)
      return false
    }
    barrier.add(partition)
    const key = partition.key
    this.#states.delete(key)
    this.#states.set(key, state)
    this.#context.traffic.received(partition, records.length)
    return true
  }

  #appendFailed(state: FetchState, error: unknown): void {
    if (error instanceof ProtocolError && RETRIABLE_DAMAGE.has(error.code)) this.#refuse(state, error.message)
    else this.#fail(state.partition, error)
  }

  /** Backs off from records that cannot be copied, and reports each such place once. */
  #refuse(state: FetchState, reason: string): void {
    const { partition, fetchOffset: offset } = state
    this.#backOff(state)
    if (state.refusal?.offset === offset) return
    state.refusal = { offset, reason }
    this.#context.refused()
    const fields = { topic: partition.topic, partition: partition.index, offset, reason }
    this.#logger.error("cannot copy the leader's records", fields)
  }

  async #appendWithGaps(state: FetchState, fetched: readonly BatchView[]): Promise<void> {
    const { partition, fetchOffset } = state
    this.#backOff(state)
    const { records, refusal } = await checkGaps(this.#context.peers, state, fetched)
    if (!this.#isCurrent(state) || state.fetchOffset !== fetchOffset) return
    if (refusal !== undefined) this.#refuse(state, refusal)
    if (records === undefined) return
    try {
      if (state.append(records)) this.#writeBeforeFetch(state)
      this.#context.traffic.received(partition, records.length)
    } catch (error) {
      this.#appendFailed(state, error)
    }
  }

  /** Pauses one partition while its last batch is compared with the leader's. The next fetch may put it into the ISR. */
  async #checkHistory(state: FetchState): Promise<void> {
    const { fetchOffset } = state
    state.isAskingPeers = true
    const from = await findOtherHistory(state, this.#context.peers)
    state.isAskingPeers = false
    if (!this.#isCurrent(state) || state.fetchOffset !== fetchOffset) return
    if (from === 'later') this.#backOff(state, FIRST_BACKOFF_MS * 2 ** state.earlyFetches++)
    else if (from === undefined) state.checkedOffset = fetchOffset
    else if (typeof from === 'object') this.#handleDivergences([{ state, answer: from }])
    else this.#truncate(state, { kind: 'cut', to: from }, 'diverged')
    this.#wake?.()
  }

  /** Pauses one partition until its log can continue behind a segment in tiered storage (KIP-405). */
  async #startFromStore(state: FetchState): Promise<void> {
    const { partition } = state
    state.readyAtMs = Number.POSITIVE_INFINITY
    try {
      const history = await partition.log.tiering.historyFor(partition)
      const isWanted = this.#isCurrent(state) && partition.log.isTiered && history.offset > state.fetchOffset
      if (isWanted) this.#truncate(state, { kind: 'restart', at: history.offset, history })
      this.#backOff(state, isWanted ? 0 : undefined)
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error
      if (this.#isCurrent(state)) this.#refuse(state, error.message)
    }
    this.#wake?.()
  }

  /** Applies the leader's high watermark, then its log start offset. */
  #applyLeaderOffsets({ state, answer }: Answered): void {
    if (!this.#isCurrent(state)) return
    const { partition } = state
    state.advanced(answer.highWatermark)
    try {
      if (partition.applyLeaderOffsets(answer.highWatermark, answer.logStartOffset)) this.#context.changed(partition)
    } catch (error) {
      this.#fail(partition, error)
    }
  }

  async #resolveOutOfRange(state: FetchState): Promise<void> {
    const { brokerId, metadataVersion } = this.#context
    const { partition } = state
    const range = await leaderRange(this.#link, partition, { brokerId, metadataVersion: metadataVersion() })
    if (!this.#isCurrent(state)) return
    if (typeof range === 'object') {
      // The checksum omits a batch's leader epoch. One above the leader's is damage, and no fetch would ever pass it.
      const to = partition.log.epochs.entries.find(({ epoch }) => epoch > state.leaderEpoch)?.startOffset
      this.#truncate(state, to === undefined ? truncationOutOfRange(partition.log, range) : { kind: 'cut', to })
      state.advanced(range.end)
    } else if (reactionTo(range, partition.leaderEpoch === state.leaderEpoch) === 'fail') {
      this.#fail(partition, new ProtocolError(range))
    } else {
      this.#backOff(state)
    }
  }

  /**
   * Stops replicating one partition after an error, while the other partitions continue. An unexpected error is
   * rethrown, since it may affect the whole process.
   */
  #fail(partition: Partition, error: unknown): void {
    if (!(error instanceof ProtocolError || error instanceof DiskError)) throw error
    this.remove(partition)
    const { topic, index } = partition
    const fields = { topic, partition: index, reason: error.message }
    // FENCED_LEADER_EPOCH is logged only at debug level: it just means that a new leader was elected, and that the new
    // metadata has not arrived yet.
    if (error instanceof ProtocolError && error.code === ErrorCode.FENCED_LEADER_EPOCH)
      this.#logger.debug('replication paused until new metadata arrives', fields)
    else this.#logger.error('replication of a partition stopped', fields)
    this.#context.failed(partition)
  }
}

/**
 * The errors for a fetch session that is missing or out of step. The next request then starts a new session, without a
 * backoff.
 */
const SESSION_ERRORS: ReadonlySet<number> = new Set([
  ErrorCode.FETCH_SESSION_ID_NOT_FOUND,
  ErrorCode.INVALID_FETCH_SESSION_EPOCH,
])
/**
 * The errors that a new leader returns until it learns of its election. After such an error, the follower retries with
 * a short exponential backoff, because writes with acks=all cannot complete until the follower fetches. Apache Kafka,
 * by contrast, always waits the full replica.fetch.backoff.ms.
 */
const LEADER_NOT_READY: ReadonlySet<number> = new Set([
  ErrorCode.UNKNOWN_LEADER_EPOCH,
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.UNKNOWN_TOPIC_ID,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
])
const FIRST_BACKOFF_MS = 10
/** The errors for data that was damaged in transit or at the leader. Such data is fetched again after the backoff. */
const RETRIABLE_DAMAGE: ReadonlySet<number> = new Set([ErrorCode.CORRUPT_MESSAGE, ErrorCode.INVALID_RECORD])
const NO_REPLICA_STATE = { replicaId: -1, replicaEpoch: -1n }

/** True while a follower outside the ISR has only records from before its start, and has not compared the last one. */
const hasUncheckedHistory = ({ partition, fetchOffset, checkedOffset }: FetchState): boolean =>
  fetchOffset <= partition.loadedEnd &&
  fetchOffset !== checkedOffset &&
  fetchOffset > partition.log.localLogStartOffset &&
  !partition.isInSync

const isWritten = ({ partition, fetchOffset }: FetchState): boolean => partition.writtenEnd >= fetchOffset

function askedOf(
  { partition, fetchOffset, leaderEpoch, lastFetchedEpoch }: FetchState,
  maxBytes: number,
): AskedPartition {
  const { topicId, index, log } = partition
  const { logStartOffset } = log
  return { topicId, index, fetchOffset, currentLeaderEpoch: leaderEpoch, lastFetchedEpoch, logStartOffset, maxBytes }
}

/**
 * Guesses whether the leader is making this follower refetch the whole log. A leader forces a refetch if the follower
 * may have missed tombstones or lost its oldest segments (ADR 14). The follower can only guess, because the Fetch
 * response looks the same as for a diverged log.
 */
function seemsRefetched(log: Partition['log'], { divergingEpoch, highWatermark }: PartitionAnswer): boolean {
  const hasCause = isCompacted(log.config) || log.compactedTo !== undefined || log.logStartOffset > 0
  return divergingEpoch.endOffset === 0 && hasCause && log.highWatermark > 0 && highWatermark > 0
}
