/** Reports that a member has joined a group or that the group is rebalancing, and gives the reason. */
export interface GroupEvent {
  readonly groupId: string
  readonly event: 'join' | 'rebalance'
  /** What caused the event, such as `member app-1-… joined`, followed by any reason that the client gave. */
  readonly reason: string
}
