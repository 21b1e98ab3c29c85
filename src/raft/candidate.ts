import type { Offset } from '../base/brand.ts'
import { requestVotes } from './52-vote.ts'
import { Election } from './election.ts'
import type { QuorumState } from './quorum-state.ts'
import { NO_NODE, type RoleState } from './role.ts'
import type { ReplicaKey } from './types.ts'

/** Role of a voter that has voted for itself in a new epoch, and asks the other voters for their votes. */
export class Candidate implements RoleState {
  readonly name = 'candidate'
  readonly leaderId = NO_NODE
  readonly leaderEndpoints = []
  readonly epoch: number
  readonly votedKey: ReplicaKey
  readonly highWatermark: Offset
  readonly election: Election
  /**
   * The number of elections that this node has started since its leader became unreachable. The number is 0 if the
   * current election was not caused by an unreachable leader.
   */
  readonly attempts: number
  electionAtMs: number

  constructor(epoch: number, highWatermark: Offset, quorum: QuorumState, attempts = 0) {
    this.epoch = epoch
    this.highWatermark = highWatermark
    this.votedKey = quorum.local
    this.attempts = attempts
    this.election = new Election(quorum.electorate, quorum.local)
    this.electionAtMs = quorum.drawRoundEndMs()
  }

  grantsVote(): boolean {
    return false
  }

  grantsPreVote(isUpToDate: boolean): boolean {
    return isUpToDate
  }

  /**
   * Advances the election. If this candidate has lost, it tries again as soon as its election timeout expires, with no
   * additional backoff.
   */
  poll(quorum: QuorumState): number {
    if (this.election.isWon) quorum.becomeLeader(this)
    else if (this.electionAtMs <= quorum.nowMs) quorum.becomeProspective()
    else return Math.min(this.electionAtMs, this.election.isLost ? this.electionAtMs : requestVotes(quorum, this))
    return quorum.nowMs
  }
}
