import { ErrorCode, ProtocolError } from '../../../protocol/errors.ts'
import { DiskError } from '../../base/disk.ts'
import type { Partition } from '../partition.ts'
import type { FetchState } from './fetch-state.ts'
import type { FetcherContext } from './fetcher-context.ts'

const FIRST_BACKOFF_MS = 10
/** A long poll ends after this share of the time since the last `hold`, so that the partition soon joins a Fetch again. */
const HOLD_POLL_SHARE = 0.25

/**
 * The partitions of one fetcher: which of them are paused, and which have changed since the last Fetch. The next Fetch
 * is built from the changed ones alone, so a partition without traffic costs nothing.
 */
export class FetchSchedule {
  readonly #context: FetcherContext
  readonly #states = new Map<string, FetchState>()
  #changed = new Set<string>()
  /** The monotonic time at which each backoff ends. */
  readonly #backoffs = new Map<FetchState, number>()
  #firstBackoffEndMs = Number.POSITIVE_INFINITY
  /** The number of operations that each partition waits for. */
  readonly #holds = new Map<FetchState, number>()
  #lastHoldMs = 0
  #lastRank = 0
  #wake: (() => void) | undefined

  constructor(context: FetcherContext) {
    this.#context = context
  }

  /** The fetch states by partition key. */
  get states(): ReadonlyMap<string, FetchState> {
    return this.#states
  }

  add(state: FetchState): void {
    this.#states.set(state.partition.key, state)
    this.moveToEnd(state)
    this.changed(state.partition)
    this.#wake?.()
  }

  remove(partition: Partition): void {
    const state = this.#states.get(partition.key)
    if (state === undefined) return
    this.#states.delete(partition.key)
    this.#backoffs.delete(state)
    this.changed(partition)
  }

  close(): void {
    this.#states.clear()
    this.#wake?.()
  }

  isCurrent(state: FetchState): boolean {
    const { partition } = state
    return this.#states.get(partition.key) === state && partition.state === 'follower'
  }

  /** Notes that the next Fetch may have to say something else about the partition. */
  changed({ key }: Partition): void {
    this.#changed.add(key)
  }

  /** Returns the keys of the partitions that were added, changed or removed since the last call. */
  takeChanged(): ReadonlySet<string> {
    this.#endBackoffs()
    const changed = this.#changed
    this.#changed = new Set()
    return changed
  }

  /** A partition that has received records is listed last, so that the size limit of a response starves no other. */
  moveToEnd(state: FetchState): void {
    state.rank = ++this.#lastRank
  }

  isPaused(state: FetchState): boolean {
    return this.#holds.has(state) || this.#backoffs.has(state)
  }

  /** Leaves a partition that has just changed out of the Fetch requests until `work` ends. A rejection stops the process. */
  hold(state: FetchState, work: Promise<unknown>): void {
    this.#holds.set(state, (this.#holds.get(state) ?? 0) + 1)
    this.#lastHoldMs = this.#context.clock.monotonicMs()
    void work.then(() => {
      const left = this.#holds.get(state)! - 1
      if (left > 0) this.#holds.set(state, left)
      else this.#holds.delete(state)
      this.changed(state.partition)
      this.#wake?.()
    })
  }

  /** Leaves a partition out for replica.fetch.backoff.ms. Replaces a backoff that is running. */
  backOff(state: FetchState, atMostMs = Number.POSITIVE_INFINITY): void {
    const { clock, config } = this.#context
    const endMs = clock.monotonicMs() + Math.min(config['replica.fetch.backoff.ms'], atMostMs)
    this.#backoffs.set(state, endMs)
    this.#firstBackoffEndMs = Math.min(this.#firstBackoffEndMs, endMs)
    this.changed(state.partition)
  }

  /** Backs off from a leader that is not ready yet: briefly at first, and then twice as long each time. */
  retrySoon(state: FetchState): void {
    this.backOff(state, FIRST_BACKOFF_MS * 2 ** state.earlyFetches++)
  }

  #endBackoffs(): void {
    const nowMs = this.#context.clock.monotonicMs()
    if (nowMs < this.#firstBackoffEndMs) return
    this.#firstBackoffEndMs = Number.POSITIVE_INFINITY
    for (const [state, endMs] of this.#backoffs) {
      if (endMs > nowMs) {
        this.#firstBackoffEndMs = Math.min(this.#firstBackoffEndMs, endMs)
      } else {
        this.#backoffs.delete(state)
        this.changed(state.partition)
      }
    }
  }

  /** Returns the time until a paused or throttled partition may be ready, or Infinity if there is none. */
  untilReadyMs(isAnyThrottled: boolean): number {
    const { clock, config } = this.#context
    const nowMs = clock.monotonicMs()
    let pollMs = isAnyThrottled ? config['replica.fetch.backoff.ms'] : Number.POSITIVE_INFINITY
    if (this.#holds.size > 0) pollMs = Math.min(pollMs, HOLD_POLL_SHARE * (nowMs - this.#lastHoldMs))
    return Math.ceil(Math.min(Math.max(pollMs, FIRST_BACKOFF_MS), Math.max(this.#firstBackoffEndMs - nowMs, 0)))
  }

  /** Waits for `waitMs`, or until a partition is added, a hold ends, or the schedule is closed. */
  wait(waitMs: number): Promise<void> {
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

  /** Backs off from records that cannot be copied, and reports each such place once. */
  refuse(state: FetchState, reason: string): void {
    const { partition, fetchOffset: offset } = state
    this.backOff(state)
    if (state.refusal?.offset === offset) return
    state.refusal = { offset, reason }
    this.#context.refused()
    const fields = { topic: partition.topic, partition: partition.index, offset, reason }
    this.#context.logger.error("cannot copy the leader's records", fields)
  }

  /**
   * Stops replicating one partition after an error, while the other partitions continue. An unexpected error is
   * rethrown, since it may affect the whole process.
   */
  fail(partition: Partition, error: unknown): void {
    if (!(error instanceof ProtocolError || error instanceof DiskError)) throw error
    this.remove(partition)
    const { topic, index } = partition
    const fields = { topic, partition: index, reason: error.message }
    // FENCED_LEADER_EPOCH is logged only at debug level: it just means that a new leader was elected, and that the new
    // metadata has not arrived yet.
    if (error instanceof ProtocolError && error.code === ErrorCode.FENCED_LEADER_EPOCH)
      this.#context.logger.debug('replication paused until new metadata arrives', fields)
    else this.#context.logger.error('replication of a partition stopped', fields)
    this.#context.failed(partition)
  }
}
