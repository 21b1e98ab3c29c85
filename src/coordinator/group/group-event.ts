/** Reports that a member has joined a group or that the group is rebalancing, and gives the reason. */
export interface GroupEvent {
  readonly groupId: string
  readonly event: 'join' | 'rebalance'
  /** What caused the event, such as `member app-1-… joined`, followed by any reason that the client gave. */
  readonly reason: string
  /** Set if the group rebalances because it has removed a member that missed a deadline. */
  readonly isLate?: true
}

/** Why a group rebalances. `late` is the text about members that were removed because they missed a deadline. */
export type RebalanceReason = string | { readonly late: string }

export const rebalanceEvent = (groupId: string, reason: RebalanceReason): GroupEvent =>
  typeof reason === 'string'
    ? { groupId, event: 'rebalance', reason }
    : { groupId, event: 'rebalance', reason: reason.late, isLate: true }

export interface Expulsion {
  readonly groupId: string
  readonly memberId: string
  readonly clientId: string
  /** What the member has done or failed to do, such as `sent no heartbeat for 45000 ms`. */
  readonly reason: string
  /** Whether its session has ended. */
  readonly isSilent?: boolean
  /** Further sentences for the log. */
  readonly note?: string
}
