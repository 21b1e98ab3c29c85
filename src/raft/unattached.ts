import type { Offset } from '../base/brand.ts'
import { fetchFromAnyNode } from './fetcher.ts'
import type { QuorumState } from './quorum-state.ts'
import { NO_NODE, type RoleState } from './role.ts'
import type { ReplicaKey } from './types.ts'
import { matchesKey } from './voters.ts'

/** The role of a node that does not know the leader, or does not know the leader's endpoints. */
export class Unattached implements RoleState {
  readonly name = 'unattached'
  readonly leaderEndpoints = []
  readonly epoch: number
  readonly leaderId: number
  readonly highWatermark: Offset
  votedKey: ReplicaKey | undefined
  /** End of the election timeout; Infinity for an observer. */
  electionAtMs: number

  constructor(state: Pick<Unattached, 'epoch' | 'leaderId' | 'votedKey' | 'highWatermark' | 'electionAtMs'>) {
    this.epoch = state.epoch
    this.leaderId = state.leaderId
    this.votedKey = state.votedKey
    this.highWatermark = state.highWatermark
    this.electionAtMs = state.electionAtMs
  }

  /**
   * Returns whether this node votes for `candidate`. A vote cannot be changed within an epoch. `isUpToDate` means that
   * the candidate's log is at least as complete as this node's log.
   */
  grantsVote(candidate: ReplicaKey, isUpToDate: boolean): boolean {
    if (this.votedKey !== undefined) return matchesKey(this.votedKey, candidate)
    return this.leaderId === NO_NODE && isUpToDate
  }

  grantsPreVote(isUpToDate: boolean): boolean {
    return isUpToDate
  }

  /** Looks for the leader by sending Fetch requests to other nodes, until the election timeout expires. */
  poll(quorum: QuorumState): number {
    if (!quorum.mayStartElection) return fetchFromAnyNode(quorum)
    if (this.electionAtMs <= quorum.nowMs) {
      quorum.becomeProspective()
      return quorum.nowMs
    }
    return Math.min(this.electionAtMs, fetchFromAnyNode(quorum))
  }
}
