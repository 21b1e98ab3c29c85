import type { BrokerEpoch, Offset } from '../../base/brand.ts'
import type { Purge } from '../../log/state/purge.ts'

/**
 * Stands for an unknown log end offset. It is below every real offset, so the high watermark cannot advance while an
 * ISR member has this value.
 */
const UNKNOWN_OFFSET = -1

/** Progress of a follower, as its Fetch request reports it. */
export interface FollowerProgress {
  /** The follower has all records below this offset. */
  fetchOffset: Offset
  logStartOffset: Offset
  /** Broker epoch (KIP-903); -1 if the follower did not send it. */
  brokerEpoch: BrokerEpoch
  /** Monotonic time of the request. */
  nowMs: number
  /** The leader's log end offset when the request arrived. */
  leaderEndOffset: Offset
}

/** A partition of a fetch session, in which the follower is at the log end. The session's fetches pass over it. */
export interface QuietFetch {
  readonly lastFetchMs: number
  /** Makes the next Fetch report the follower's progress again, and calls `endQuiet`. */
  makeDue(): void
}

/** A leader's view of one follower. The offsets in it change only when that follower fetches. */
export class RemoteReplica {
  readonly brokerId: number
  /** The follower's log end offset. It is UNKNOWN_OFFSET until the follower first fetches from this leader. */
  logEndOffset: Offset = UNKNOWN_OFFSET
  logStartOffset: Offset = UNKNOWN_OFFSET
  brokerEpoch: BrokerEpoch = -1
  /**
   * Set when this follower begins copying into an empty log. Holds the offset up to which the leader had removed
   * tombstones at that time. The follower does not need those tombstones, because it never had the deleted records.
   */
  copyBeganAt: Purge | undefined
  /** The state of the leader's check of its own log, before it makes this follower copy the log anew. */
  copyCheck: { readonly offset: Offset; hasPassed: boolean } | undefined
  /** The follower's log did not end in a gap before an epoch at this offset. Its later records are from this leader. */
  checkedEnd: Offset = Number.POSITIVE_INFINITY
  #quiet: QuietFetch | undefined
  #lastCaughtUpMs: number
  #lastFetchMs = Number.NEGATIVE_INFINITY
  #leaderEndAtLastFetch: Offset = 0

  constructor(brokerId: number, lastCaughtUpMs: number) {
    this.brokerId = brokerId
    this.#lastCaughtUpMs = lastCaughtUpMs
  }

  /** The most recent time at which the follower was fully caught up with the leader. */
  get lastCaughtUpMs(): number {
    return Math.max(this.#lastCaughtUpMs, this.#lastQuietFetchMs)
  }

  set lastCaughtUpMs(ms: number) {
    this.#quiet?.makeDue()
    this.#lastCaughtUpMs = ms
  }

  get #lastQuietFetchMs(): number {
    return this.#quiet?.lastFetchMs ?? Number.NEGATIVE_INFINITY
  }

  /** Counts each Fetch of a session as one from the log end, until `endQuiet`. */
  beginQuiet(quiet: QuietFetch): void {
    this.#quiet = quiet
  }

  endQuiet(): void {
    this.#lastCaughtUpMs = this.lastCaughtUpMs
    this.#lastFetchMs = Math.max(this.#lastFetchMs, this.#lastQuietFetchMs)
    this.#quiet = undefined
  }

  /** Applies a Fetch request. Returns whether the follower's log end offset changed. */
  update(progress: FollowerProgress): boolean {
    const { fetchOffset, leaderEndOffset, nowMs } = progress
    // This may be a late request from a former connection, whose offsets the session then has to correct.
    this.#quiet?.makeDue()
    if (fetchOffset >= leaderEndOffset) this.#lastCaughtUpMs = Math.max(this.#lastCaughtUpMs, nowMs)
    else if (fetchOffset >= this.#leaderEndAtLastFetch)
      this.#lastCaughtUpMs = Math.max(this.#lastCaughtUpMs, this.#lastFetchMs)
    const moved = fetchOffset !== this.logEndOffset
    this.logEndOffset = fetchOffset
    this.logStartOffset = progress.logStartOffset
    this.brokerEpoch = progress.brokerEpoch
    this.#leaderEndAtLastFetch = leaderEndOffset
    this.#lastFetchMs = nowMs
    return moved
  }

  /**
   * Called when this broker is re-elected as leader. Resets the timestamps that measure the follower's lag, but keeps
   * the follower's offsets. Pass the current time for a follower in the ISR, so that it starts the epoch as caught up.
   */
  newEpoch(lastCaughtUpMs: number, epochStartOffset: Offset): void {
    this.lastCaughtUpMs = lastCaughtUpMs
    this.#lastFetchMs = lastCaughtUpMs
    this.#leaderEndAtLastFetch = epochStartOffset
  }

  hasFetchedSince(sinceMs: number): boolean {
    return Math.max(this.#lastFetchMs, this.#lastQuietFetchMs) >= sinceMs
  }

  isCaughtUp(leaderEndOffset: Offset, nowMs: number, maxLagMs: number): boolean {
    return this.logEndOffset === leaderEndOffset || nowMs - this.lastCaughtUpMs <= maxLagMs
  }
}
