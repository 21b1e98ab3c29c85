import { requestVotes } from './52-vote.ts'
import { Election } from './election.ts'
import { bootstrapPeers } from './fetcher.ts'
import type { QuorumState, Role } from './quorum-state.ts'
import { NO_NODE, type RoleState } from './role.ts'
import type { Peer, ReplicaKey, VoterEndpoint } from './types.ts'
import { matchesKey } from './voters.ts'

/** How long a new voter waits for a node that accepts connections but is silent, as during its log recovery. */
const SILENCE_MS = 30_000

/**
 * The role of a voter that asks for pre-votes before it raises the epoch (KIP-996). Pre-votes prevent a node with a bad
 * connection from deposing a leader that the other nodes can reach. In this role, the node keeps the epoch, the leader
 * and the vote that it had in its previous role.
 */
export class Prospective implements RoleState {
  readonly name = 'prospective'
  readonly epoch: number
  readonly leaderId: number
  readonly leaderEndpoints: readonly VoterEndpoint[]
  readonly highWatermark: number
  readonly election: Election
  /**
   * How many elections this node has started since its leader became unreachable. It is 0 if the current election has
   * another cause.
   */
  readonly attempts: number
  /**
   * The nodes that must still answer, or prove unreachable, before a new voter founds a cluster. A majority is not
   * enough for that, because the remaining node may have the only log.
   */
  readonly unheard: Map<number, Peer>
  readonly awaitsSilentUntilMs: number
  votedKey: ReplicaKey | undefined
  electionAtMs: number

  constructor(before: Role, quorum: QuorumState) {
    this.epoch = before.epoch
    this.leaderId = before.leaderId
    this.leaderEndpoints = before.leaderEndpoints
    this.highWatermark = before.highWatermark
    this.votedKey = before.votedKey
    this.attempts = attemptAfter(before)
    this.election = new Election(quorum.electorate, quorum.local)
    this.unheard = new Map(quorum.standing.kind === 'new' ? knownPeers(quorum).map((peer) => [peer.id, peer]) : [])
    this.awaitsSilentUntilMs = quorum.nowMs + SILENCE_MS
    this.electionAtMs = quorum.drawRoundEndMs()
  }

  grantsVote(candidate: ReplicaKey, isUpToDate: boolean): boolean {
    if (this.votedKey !== undefined) return matchesKey(this.votedKey, candidate)
    return this.leaderId === NO_NODE && isUpToDate
  }

  grantsPreVote(isUpToDate: boolean): boolean {
    return isUpToDate
  }

  poll(quorum: QuorumState): number {
    const heldUntilMs = quorum.startWait.holdsUntilMs(this.election, quorum.nowMs)
    const isWon = this.election.isWon && heldUntilMs === undefined
    if (!quorum.mayStartElection) quorum.endProspective(this)
    else if (isWon && this.unheard.size > 0) return requestVotes(quorum, this)
    else if (isWon) quorum.becomeCandidate()
    else if (this.election.isLost || this.electionAtMs <= quorum.nowMs) quorum.endProspective(this)
    else return Math.min(this.electionAtMs, heldUntilMs ?? Number.POSITIVE_INFINITY, requestVotes(quorum, this))
    return quorum.nowMs
  }
}

/** Returns the other voters. A controller that was formatted as the only voter knows just its bootstrap servers. */
const knownPeers = (quorum: QuorumState): Peer[] =>
  quorum.isSoleVoter
    ? bootstrapPeers(quorum)
    : quorum.otherVoters.flatMap(({ id, endpoints }) => quorum.peer(id, endpoints) ?? [])

function attemptAfter(before: Role): number {
  if (before.name === 'follower') return before.isLeaderUnreachable ? before.attempts + 1 : 0
  return before.name === 'candidate' && before.attempts > 0 ? before.attempts + 1 : 0
}
