/**
 * The states of a classic group:
 * - Empty: the group has no members, but may still have committed offsets.
 * - PreparingRebalance: the group waits for its members to join. Heartbeat responses tell existing members to rejoin.
 * - CompletingRebalance: the members of the generation are known, and the group waits for the leader's assignment.
 * - Stable: every member has its assignment.
 * - Dead: the group has been removed, and never changes its state again.
 *
 * A group goes:
 * - from Empty to PreparingRebalance when the first member joins
 * - from Stable to PreparingRebalance when a member joins, leaves, expires or changes its metadata, or when the group
 *   leader rejoins
 * - from CompletingRebalance to PreparingRebalance when a member joins, leaves, expires or changes its metadata, or
 *   when the assignment cannot be written
 * - from PreparingRebalance to CompletingRebalance when all members have joined or the rebalance timeout has expired
 * - from PreparingRebalance to Empty when all members have left
 * - from CompletingRebalance to Stable when the leader's assignment has been committed
 * - from any state to Dead when the group is deleted or expires, or when its coordinator moves
 */
export type ClassicState = 'Empty' | 'PreparingRebalance' | 'CompletingRebalance' | 'Stable' | 'Dead'

const ENTERED_FROM: Readonly<Record<ClassicState, readonly ClassicState[]>> = {
  Empty: ['PreparingRebalance'],
  PreparingRebalance: ['Stable', 'CompletingRebalance', 'Empty'],
  CompletingRebalance: ['PreparingRebalance'],
  Stable: ['CompletingRebalance'],
  Dead: ['Stable', 'PreparingRebalance', 'CompletingRebalance', 'Empty', 'Dead'],
}

export const mayEnter = (from: ClassicState, to: ClassicState): boolean => ENTERED_FROM[to].includes(from)
