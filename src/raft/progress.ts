import type { Offset } from '../base/brand.ts'
import { UNKNOWN_OFFSET } from './role.ts'
import type { ReplicaKey, VoterSet } from './types.ts'
import { matchesKey, sameKey } from './voters.ts'

/** The leader forgets an observer that has not fetched for this long. */
const OBSERVER_SESSION_MS = 300_000
/** A replica that has not fetched for this long does not count as caught up. */
const CAUGHT_UP_MS = 3_600_000
const MAX_OBSERVERS = 1000
/** The timestamp that stands for an event which has never happened. */
export const NEVER = Number.NEGATIVE_INFINITY

/**
 * How far a replica has replicated the leader's log, judging by the replica's Fetch requests. The times come from the
 * monotonic clock.
 */
export interface Progress {
  key: ReplicaKey
  endOffset: Offset
  lastFetchMs: number
  lastCaughtUpMs: number
  /** The leader's log end offset at the time of this replica's most recent fetch. */
  leaderEndOffset: Offset
}

const unknownProgress = (key: ReplicaKey): Progress => ({
  key,
  endOffset: UNKNOWN_OFFSET,
  lastFetchMs: NEVER,
  lastCaughtUpMs: NEVER,
  leaderEndOffset: UNKNOWN_OFFSET,
})

/**
 * Records a replica's fetch, and updates the time at which the replica was last caught up. Under constant writes, even
 * a healthy replica is always a little behind. So if the replica has reached the offset where the leader's log ended
 * during the previous fetch, the replica counts as caught up as of that previous fetch.
 */
export function recordFetch(progress: Progress, endOffset: Offset, leaderEndOffset: Offset, nowMs: number): void {
  if (endOffset >= leaderEndOffset) progress.lastCaughtUpMs = nowMs
  else if (progress.leaderEndOffset >= 0 && endOffset >= progress.leaderEndOffset) {
    progress.lastCaughtUpMs = Math.max(progress.lastCaughtUpMs, progress.lastFetchMs)
  }
  progress.endOffset = endOffset
  progress.lastFetchMs = nowMs
  progress.leaderEndOffset = leaderEndOffset
}

/**
 * Returns whether a replica has caught up with the leader's log at some point, and has fetched within the last hour.
 */
export const hasCaughtUp = (progress: Progress | undefined, nowMs: number): boolean =>
  progress !== undefined && progress.lastCaughtUpMs !== NEVER && nowMs - progress.lastFetchMs < CAUGHT_UP_MS

/** Progress of the other replicas, as the leader knows it. */
export class Replicas {
  /**
   * All voters except the leader. Statically configured voters have no directory id here, so their fetches are matched
   * by node id alone.
   */
  #voterSet: VoterSet = []
  /**
   * The replication progress of each voter, in the same order as the voter set. The directory id in each entry is the
   * one from that voter's latest Fetch request.
   */
  #voters: Progress[] = []
  /** Progress of observers, in the order of their last fetch. */
  #observers: Progress[] = []

  get voters(): readonly Progress[] {
    return this.#voters
  }

  get observers(): readonly Progress[] {
    return this.#observers
  }

  /**
   * Replaces the tracked voters with `voters`, which must not include the leader. A replica that changes from observer
   * to voter, or back, keeps its recorded progress.
   */
  update(voters: VoterSet): void {
    const known = [...this.#voters, ...this.#observers]
    this.#voterSet = voters
    this.#voters = voters.map((voter) => {
      const { id, directoryId } = voter
      return known.find(({ key }) => matchesKey(voter, key)) ?? unknownProgress({ id, directoryId })
    })
    this.#observers = known.filter((progress) => !this.#voters.includes(progress))
  }

  voter(key: ReplicaKey): Progress | undefined {
    return this.#voters[this.#voterSet.findIndex((voter) => matchesKey(voter, key))]
  }

  observer(key: ReplicaKey): Progress | undefined {
    return this.#observers.find((progress) => sameKey(progress.key, key))
  }

  /**
   * Marks an observer as the most recent one to fetch, and returns that observer's progress. An unknown observer is
   * added to the list.
   */
  recordObserver(key: ReplicaKey, nowMs: number): Progress {
    const progress = this.observer(key) ?? unknownProgress(key)
    this.forgetSilent(nowMs)
    this.#observers = [...this.#observers.filter((other) => other !== progress).slice(1 - MAX_OBSERVERS), progress]
    return progress
  }

  forgetSilent(nowMs: number): void {
    this.#observers = this.#observers.filter(({ lastFetchMs }) => nowMs - lastFetchMs < OBSERVER_SESSION_MS)
  }
}
