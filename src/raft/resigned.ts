import { requestEndOfEpoch } from './54-end-quorum-epoch.ts'
import type { QuorumState } from './quorum-state.ts'
import { type RoleState, UNKNOWN_OFFSET } from './role.ts'
import type { ReplicaKey, VoterEndpoint } from './types.ts'

/**
 * The role of a leader that has resigned but is still in the epoch that it led. In this role, the node sends
 * EndQuorumEpoch to the other voters and reports no high watermark.
 */
export class Resigned implements RoleState {
  readonly name = 'resigned'
  readonly votedKey = undefined
  readonly highWatermark = UNKNOWN_OFFSET
  readonly epoch: number
  readonly leaderId: number
  readonly leaderEndpoints: readonly VoterEndpoint[]
  /**
   * The voters that this node prefers as the next leader, with the best candidate first. The list is empty after a
   * restart.
   */
  readonly successors: readonly ReplicaKey[]
  readonly electionAtMs: number
  /** Ids of voters that have acknowledged EndQuorumEpoch. */
  readonly acknowledged = new Set<number>()

  constructor(epoch: number, successors: readonly ReplicaKey[], quorum: QuorumState) {
    this.epoch = epoch
    this.leaderId = quorum.local.id
    this.leaderEndpoints = quorum.options.endpoints
    this.successors = successors
    this.electionAtMs = quorum.drawElectionAtMs()
  }

  grantsVote(): boolean {
    return false
  }

  grantsPreVote(isUpToDate: boolean): boolean {
    return isUpToDate
  }

  /** Moves to the next epoch after the election timeout, unless the node is shutting down. */
  poll(quorum: QuorumState): number {
    if (quorum.isShuttingDown) return requestEndOfEpoch(quorum, this)
    if (this.electionAtMs <= quorum.nowMs) {
      quorum.becomeUnattached(this.epoch + 1)
      return quorum.nowMs
    }
    return Math.min(this.electionAtMs, requestEndOfEpoch(quorum, this))
  }
}
