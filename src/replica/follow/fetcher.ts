import type { FetchResponse } from '../../../protocol/api/01-fetch.ts'
import { ErrorCode, ProtocolError } from '../../../protocol/errors.ts'
import { type Partition, topicIdPartitionKey } from '../partition.ts'
import { FetchSchedule } from './fetch-schedule.ts'
import type { AskedPartition } from './fetch-session-client.ts'
import { type Answered, FetchState } from './fetch-state.ts'
import type { FetcherContext } from './fetcher-context.ts'
import { isDiverging, type Reaction, reactionTo } from './follower.ts'
import { FollowerAppender } from './follower-appender.ts'
import { FollowerTruncator } from './follower-truncator.ts'
import { LeaderConnection } from './leader-connection.ts'
import { WriteBarrier } from './write-barrier.ts'

/** A partition whose replication stands at `offset`, because the leader's records are damaged or missing there. */
export interface Refusal {
  readonly topic: string
  readonly partition: number
  readonly leaderId: number
  readonly offset: number
  readonly reason: string
}

/**
 * Replicates partitions from one leader. Only one Fetch request is in flight at a time. The next request is sent after
 * all records of the previous response have been written. `replica.fetch.response.max.bytes` limits the memory for a
 * response.
 */
export class Fetcher {
  readonly leaderId: number
  readonly #context: FetcherContext
  readonly #schedule: FetchSchedule
  readonly #leader: LeaderConnection
  readonly #appender: FollowerAppender
  readonly #truncator: FollowerTruncator
  /** The keys of the partitions that lack committed records. */
  readonly #lagging = new Set<string>()

  constructor(leaderId: number, index: number, context: FetcherContext) {
    this.leaderId = leaderId
    this.#context = { ...context, logger: context.logger.child({ leader: leaderId, fetcher: index }) }
    this.#schedule = new FetchSchedule(this.#context)
    this.#leader = new LeaderConnection(leaderId, this.#context)
    this.#appender = new FollowerAppender(this.#context, this.#schedule)
    this.#truncator = new FollowerTruncator(this.#context, this.#schedule)
    // The fetch loop is not awaited. A failed assertion in it becomes an unhandled rejection, which stops the process.
    void this.#run()
  }

  get isAnswered(): boolean | undefined {
    return this.#leader.isAnswered
  }

  get isIdle(): boolean {
    return this.#schedule.states.size === 0
  }

  get partitions(): Partition[] {
    return Array.from(this.#schedule.states.values(), ({ partition }) => partition)
  }

  /** The number of partitions that are being fetched. */
  get size(): number {
    return this.#schedule.states.size
  }

  /**
   * Yields each partition with its lag in records (Kafka's metric ConsumerLag). A partition is skipped until the leader
   * has sent a response for it.
   */
  *lags(): Generator<{ partition: Partition; lag: number }, void, undefined> {
    for (const { partition, lag } of this.#schedule.states.values()) if (lag !== undefined) yield { partition, lag }
  }

  *refusals(): Generator<Refusal, void, undefined> {
    for (const { partition, refusal, fetchOffset } of this.#schedule.states.values()) {
      if (refusal?.offset === fetchOffset)
        yield { topic: partition.topic, partition: partition.index, leaderId: this.leaderId, ...refusal }
    }
  }

  /** Largest lag of a partition, in records. */
  get maxLag(): number {
    let max = 0
    for (const { lag = 0 } of this.#schedule.states.values()) max = Math.max(max, lag)
    return max
  }

  /** Starts or restarts replication under the partition's current leader epoch. */
  add(partition: Partition): void {
    const state = new FetchState(partition)
    this.#schedule.add(state)
    this.#truncator.beforeFirstFetch(state)
    this.#leader.partitionAdded()
  }

  remove(partition: Partition): void {
    this.#schedule.remove(partition)
  }

  changed(partition: Partition): void {
    this.#schedule.changed(partition)
  }

  close(): void {
    this.#leader.close()
    this.#schedule.close()
  }

  async #run(): Promise<void> {
    const schedule = this.#schedule
    while (!this.#leader.isClosed) {
      const waitMs = this.#updateSession()
      if (this.#leader.session.isEmpty) {
        await schedule.wait(waitMs)
        continue
      }
      const outcome = await this.#leader.fetch(waitMs, this.#lagging.size === 0)
      if (typeof outcome === 'object') await this.#handleResponse(outcome)
      else if (outcome === 'after backoff') for (const state of schedule.states.values()) schedule.backOff(state)
    }
  }

  /** Passes the partitions that have changed to the fetch session. Returns how long the next Fetch may wait. */
  #updateSession(): number {
    const maxBytes = this.#context.config['replica.fetch.max.bytes']
    let isAnyThrottled = false
    for (const key of this.#schedule.takeChanged()) {
      const state = this.#schedule.states.get(key)
      const readiness = state && this.#prepare(state)
      isAnyThrottled ||= readiness === 'throttled'
      if (state && readiness === 'ready') this.#leader.session.want(key, askedOf(state, maxBytes))
      else this.#leader.session.forget(key)
      if (state?.lag) this.#lagging.add(key)
      else this.#lagging.delete(key)
    }
    return this.#schedule.untilReadyMs(isAnyThrottled)
  }

  /** Returns whether a partition can be fetched now, and starts the work that has to come first. */
  #prepare(state: FetchState): 'ready' | 'throttled' | 'not ready' {
    const { partition, fetchOffset, lag } = state
    const schedule = this.#schedule
    const quota = this.#context.traffic.followerQuota
    // A partition is no longer fetched if its log directory has failed, or if this broker is becoming its leader.
    if (partition.state !== 'follower') schedule.remove(partition)
    if (partition.state !== 'follower' || schedule.isPaused(state)) return 'not ready'
    // The rate changes with time and with the traffic of other partitions, so each Fetch has to check it.
    if (quota.appliesTo(partition, lag)) schedule.changed(partition)
    if (quota.throttles(partition, lag)) return 'throttled'
    if (hasUncheckedHistory(state)) schedule.hold(state, this.#truncator.checkHistory(state))
    // Records of the former leader may still wait to be written or synced. A fetch would report them as stored.
    else if (partition.ackableEnd < fetchOffset) schedule.hold(state, this.#appender.write(state))
    else return 'ready'
    return 'not ready'
  }

  async #handleResponse(response: FetchResponse): Promise<void> {
    const barrier = new WriteBarrier(this.#context.writer)
    const { answered, outOfRange } = this.#takeAnswers(response, barrier)
    await barrier.wait()
    answered.forEach((each) => void this.#appender.applyLeaderOffsets(each))
    if (outOfRange.length > 0) await this.#resolveOutOfRange(outOfRange)
  }

  #takeAnswers(response: FetchResponse, barrier: WriteBarrier): { answered: Answered[]; outOfRange: FetchState[] } {
    const answered: Answered[] = []
    const diverged: Answered[] = []
    const outOfRange: FetchState[] = []
    for (const each of this.#answersIn(response)) {
      const { state, answer } = each
      this.#schedule.changed(state.partition)
      if (answer.compactedTo >= 0) state.partition.log.noteOnceCompacted()
      if (answer.errorCode !== ErrorCode.NONE) {
        if (this.#handleError(state, answer.errorCode as ErrorCode) === 'out of range') outOfRange.push(state)
      } else if (isDiverging(answer)) {
        diverged.push(each)
      } else if (this.#appender.append(each, barrier)) {
        answered.push(each)
      }
    }
    this.#truncator.handleDivergences(diverged)
    return { answered, outOfRange }
  }

  async #resolveOutOfRange(states: readonly FetchState[]): Promise<void> {
    for (const state of states)
      if (this.#schedule.isCurrent(state))
        this.#truncator.resolveOutOfRange(state, await this.#leader.rangeOf(state.partition))
  }

  /**
   * Returns the partitions of a Fetch response, skipping any partition whose fetch offset or leader epoch has changed
   * since the request was sent.
   */
  #answersIn(response: FetchResponse): Answered[] {
    const answers: Answered[] = []
    for (const { topicId, partitions } of response.responses) {
      for (const answer of partitions) {
        const state = this.#stateFor(topicIdPartitionKey({ topicId, index: answer.partitionIndex }))
        if (state !== undefined) answers.push({ state, answer })
      }
    }
    return answers
  }

  /**
   * Returns the fetch state to which a partition's response should be applied, or undefined if the response is stale.
   * It is stale if the partition has since been removed, or has a new fetch offset or leader epoch.
   */
  #stateFor(key: string): FetchState | undefined {
    const state = this.#schedule.states.get(key)
    const asked = this.#leader.session.asked(key)
    if (state === undefined || asked === undefined || !this.#schedule.isCurrent(state)) return undefined
    const isSame = asked.fetchOffset === state.fetchOffset && asked.currentLeaderEpoch === state.leaderEpoch
    return isSame ? state : undefined
  }

  #handleError(state: FetchState, code: ErrorCode): Reaction {
    const { partition } = state
    const reaction = reactionTo(code, partition.leaderEpoch === state.leaderEpoch)
    if (reaction === 'fail') this.#schedule.fail(partition, new ProtocolError(code))
    else if (code === ErrorCode.CORRUPT_MESSAGE) this.#schedule.refuse(state, 'the leader has damage there')
    else if (code === ErrorCode.OFFSET_MOVED_TO_TIERED_STORAGE)
      this.#schedule.hold(state, this.#truncator.startFromStore(state))
    else if (LEADER_NOT_READY.has(code)) this.#schedule.retrySoon(state)
    else if (reaction === 'retry') this.#schedule.backOff(state)
    return reaction
  }
}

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

/** True while a follower outside the ISR has only records from before its start, and has not compared the last one. */
const hasUncheckedHistory = ({ partition, fetchOffset, checkedOffset }: FetchState): boolean =>
  fetchOffset <= partition.loadedEnd &&
  fetchOffset !== checkedOffset &&
  fetchOffset > partition.log.localLogStartOffset &&
  !partition.isInSync

function askedOf(
  { partition, fetchOffset, leaderEpoch, lastFetchedEpoch, rank }: FetchState,
  maxBytes: number,
): AskedPartition {
  const { topicId, index, log } = partition
  const { logStartOffset } = log
  return {
    topicId,
    index,
    fetchOffset,
    currentLeaderEpoch: leaderEpoch,
    lastFetchedEpoch,
    logStartOffset,
    maxBytes,
    rank,
  }
}
