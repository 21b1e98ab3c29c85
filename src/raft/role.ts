import type { Offset } from '../base/brand.ts'
import type { ReplicaKey, RoleName, VoterEndpoint } from './types.ts'

/** The placeholder node id that means "no leader" or "no vote". */
export const NO_NODE = -1
/** The placeholder for an offset or a high watermark that is not known. */
export const UNKNOWN_OFFSET = -1

/**
 * The interface that each Raft role, such as follower, candidate or leader, implements. A role object is used for at
 * most one epoch.
 */
export interface RoleState {
  readonly name: RoleName
  readonly epoch: number
  readonly leaderId: number
  readonly leaderEndpoints: readonly VoterEndpoint[]
  /** The candidate that this node has voted for in this epoch. The vote is stored on disk before it is sent. */
  readonly votedKey: ReplicaKey | undefined
  readonly highWatermark: Offset
  /**
   * Returns whether this node votes for the candidate. `isUpToDate` says whether the candidate's log is at least as
   * complete as this node's log.
   */
  grantsVote(candidate: ReplicaKey, isUpToDate: boolean): boolean
  grantsPreVote(isUpToDate: boolean): boolean
}
