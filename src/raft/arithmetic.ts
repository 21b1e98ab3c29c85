import type { Offset } from '../base/brand.ts'

/** Returns the size of a majority of `voters`. */
export const majorityOf = (voters: number): number => Math.floor(voters / 2) + 1

/**
 * Returns the largest offset that a majority of the voters has reached. In `endOffsets`, -1 means that the offset of a
 * voter is unknown.
 */
export function majorityOffset(endOffsets: readonly Offset[]): Offset {
  return endOffsets.toSorted((one, other) => other - one)[majorityOf(endOffsets.length) - 1] ?? -1
}

/** Vote counts of an election. */
export interface Tally {
  readonly granted: number
  readonly rejected: number
  readonly voters: number
}

export const isWon = ({ granted, voters }: Tally): boolean => voters > 0 && granted >= majorityOf(voters)

/** Returns whether so many voters have rejected the candidate that it cannot reach a majority. */
export const isLost = ({ rejected, voters }: Tally): boolean => voters - rejected < majorityOf(voters)

/**
 * Returns how long a follower waits before it starts an election, after the leader has resigned. `candidates` is the
 * number of preferred successors that the leader has listed. `place` is the follower's index in that list, or -1 if the
 * follower is not listed.
 */
export function successionDelayMs(place: number, candidates: number, maxMs: number): number {
  if (candidates === 0 || place === 0) return 0
  if (place < 0) return maxMs
  return Math.min(maxMs, Math.floor(maxMs / 2 ** (candidates - 1)) * 2 ** (place - 1))
}

/**
 * When the leader becomes unreachable, each follower waits a random time, up to this long, before its first election.
 * If all started at once, they would split the vote.
 */
const ATTEMPT_SPREAD_MS = 150
const MAX_DOUBLINGS = 10

/**
 * A voter that cannot reach the leader waits a random time, up to this limit, before it starts an election. The limit
 * doubles after each failed election, so that a voter cut off from a healthy leader does not flood the others with Vote
 * requests.
 */
export const attemptSpreadMs = (attempts: number): number => ATTEMPT_SPREAD_MS * 2 ** Math.min(attempts, MAX_DOUBLINGS)
