import { assert } from '../base/assert.ts'
import { isLoopback } from '../base/loopback.ts'
import { attemptSpreadMs } from './arithmetic.ts'
import { Candidate } from './candidate.ts'
import { Channel } from './channel.ts'
import { Effects } from './effects.ts'
import { ElectionBackoff } from './election-backoff.ts'
import { Follower } from './follower.ts'
import { HistoryCheck } from './history-check.ts'
import { Leader } from './leader.ts'
import { LeaderRoute } from './leader-route.ts'
import { ParkedFetches } from './parked-fetches.ts'
import { Prospective } from './prospective.ts'
import { Resigned } from './resigned.ts'
import { NO_NODE, UNKNOWN_OFFSET } from './role.ts'
import { WHOLE } from './standing.ts'
import { StartWait } from './start-wait.ts'
import type {
  ElectionState,
  Leadership,
  Peer,
  RaftConfig,
  RaftOptions,
  ReplicaKey,
  Standing,
  Voter,
  VoterEndpoint,
  VoterSet,
} from './types.ts'
import { Unattached } from './unattached.ts'
import { endpointOf, isVoter, KRAFT_VERSIONS, matchesKey, otherVoters, voterOf } from './voters.ts'

export type Role = Unattached | Prospective | Candidate | Leader | Follower | Resigned

/** How long a leader that shuts down waits for a new leader; the same as in Apache Kafka. */
const SHUTDOWN_MS = 5000

/**
 * The Raft state of this node, which the handlers of all Raft requests and responses work on. It holds the node's
 * current role, and changes the role as follows.
 *
 * - A node that learns of a higher epoch becomes a follower if it knows the leader's endpoints, or else unattached.
 * - A node that discovers the leader of its current epoch becomes a follower.
 * - An unattached voter becomes prospective when its election timeout expires.
 * - A voter that is a follower becomes prospective when its fetch timeout expires or the leader is unreachable.
 * - A prospective node becomes a candidate if it wins the pre-vote, or if a voter does not support pre-votes.
 * - A prospective node that loses the pre-vote becomes a follower if it knows the leader, or else unattached.
 * - A candidate becomes the leader if it wins the vote, or prospective again when its election timeout expires.
 * - A leader resigns when it loses contact with a majority, when it shuts down, or when `resign` is called.
 * - A leader also resigns when its own removal from the voters is committed.
 * - A resigned node becomes unattached in the next epoch if no new leader appears within the election timeout.
 * - The only voter of a quorum becomes prospective at startup, unless it is already a candidate.
 *
 * Each transition, except those to prospective and resigned, is on disk before a message or client can depend on it.
 */
export class QuorumState {
  readonly options: RaftOptions
  readonly effects = new Effects()
  readonly channel: Channel
  readonly parked: ParkedFetches
  readonly history = new HistoryCheck(this)
  readonly route = new LeaderRoute(this)
  readonly backoff = new ElectionBackoff()
  readonly startWait: StartWait
  role: Role
  /** True while the Raft state machine has requested a change of the log that `RaftDriver` has not carried out yet. */
  isLogPending = false
  /** The epoch of the last response from a leader, and the time until which it shows that this leader is alive. */
  heard: { readonly epoch: number; readonly untilMs: number } | undefined
  #standing: Standing
  /** The election state that the quorum-state file will contain once all requested writes have been carried out. */
  #persisted: ElectionState | undefined
  #shutdownAtMs: number | undefined

  constructor(options: RaftOptions) {
    this.options = options
    this.#standing = options.standing
    const { requestTimeoutMs: timeoutMs, retryBackoffMs: backoffMs } = options.config
    this.channel = new Channel(this.effects, options.clock, { timeoutMs, backoffMs })
    this.parked = new ParkedFetches(this)
    // A new voter has no log to be outdated, and a wait of its own before it founds a cluster.
    this.startWait = new StartWait(options.standing.kind === 'new' ? 0 : (options.config.startWaitMs ?? 0), this.nowMs)
    this.role = this.#restored()
  }

  get local(): ReplicaKey {
    return this.options.local
  }

  get config(): RaftConfig {
    return this.options.config
  }

  get log(): RaftOptions['log'] {
    return this.options.log
  }

  get standing(): Standing {
    return this.#standing
  }

  setStanding(standing: Standing): void {
    this.#standing = standing
    this.effects.standing = standing
  }

  get nowMs(): number {
    return this.options.clock.monotonicMs()
  }

  /**
   * The current voters. They are the newest voter set in the log, even if it is not committed. If the log has no voter
   * set, they are the configured voters.
   */
  get voters(): VoterSet {
    return this.log.voterSet?.voters ?? this.options.staticVoters
  }

  get isVoter(): boolean {
    return isVoter(this.voters, this.local)
  }

  /**
   * Whether this node may start an election. Only voters may. A removed voter keeps this right until it knows that its
   * removal is committed.
   */
  get mayStartElection(): boolean {
    if (!this.options.controllerRole || this.#standing.kind === 'forgetful') return false
    if (this.isVoter) return true
    // A removed voter may still start elections until its removal is known to be committed. That voter might have the
    // longest log, in which case no other node could be elected (section 4.2.2 of Ongaro's Raft thesis).
    const { voterSet, previousVoters = [] } = this.log
    // `role` may still be undefined here, because the constructor calls this getter before it sets `role`.
    const highWatermark = this.role?.highWatermark ?? UNKNOWN_OFFSET
    const isCommitted = voterSet === undefined || voterSet.offset < highWatermark
    return !isCommitted && isVoter(previousVoters, this.local)
  }

  get otherVoters(): VoterSet {
    return otherVoters(this.voters, this.local)
  }

  /** The voters whose majority elects this node and keeps it the leader. */
  get electorate(): VoterSet {
    return this.#standing.kind === 'recovered' ? [this.localVoter] : this.voters
  }

  get isSoleVoter(): boolean {
    return this.isVoter && this.electorate.length === 1
  }

  /** This node as an entry of the voter set. */
  get localVoter(): Voter {
    return { ...this.local, endpoints: this.options.endpoints, kRaftVersionFeature: KRAFT_VERSIONS }
  }

  /**
   * Whether the local log is ready for the next fetch. A voter must have synced its log first, because its fetch
   * acknowledges all the records in that log.
   */
  get isLogReady(): boolean {
    if (this.isLogPending) return false
    return this.log.syncedOffset >= this.log.endOffset || !(this.options.controllerRole || this.isVoter)
  }

  /**
   * Returns the address of node `id` on the controller listener, or undefined if `endpoints` has no entry for that
   * listener.
   */
  peer(id: number, endpoints: readonly VoterEndpoint[]): Peer | undefined {
    const endpoint = endpointOf(endpoints, this.options.listenerName)
    return endpoint && { id, host: endpoint.host, port: endpoint.port }
  }

  /** Returns a leader's endpoints from a received message, or from the voter set if the message has no endpoints. */
  endpointsOf(id: number, received: readonly VoterEndpoint[]): readonly VoterEndpoint[] {
    const listed = voterOf(this.voters, id)?.endpoints ?? []
    // Voters on one machine may call each other localhost, while this node knows their real address.
    const isOnlyLocal = received.every(({ host }) => isLoopback(host)) && listed.some(({ host }) => !isLoopback(host))
    return received.length === 0 || isOnlyLocal ? listed : received
  }

  /** Returns the leader's endpoint that has the given listener name. */
  leaderEndpoint(listener: string): VoterEndpoint | undefined {
    return endpointOf(this.role.leaderEndpoints, listener)
  }

  get leadership(): Leadership {
    const { name, epoch, leaderId } = this.role
    const epochStartOffset = this.role.name === 'leader' ? this.role.epochStartOffset : undefined
    return { role: name, epoch, leaderId, endpoints: this.route.endpoints, epochStartOffset }
  }

  drawElectionAtMs(factor = 1): number {
    const { electionTimeoutMs } = this.config
    return this.nowMs + factor * electionTimeoutMs + factor * this.options.random.below(electionTimeoutMs)
  }

  /** Picks the time until which this node waits for the result of a round of votes. */
  drawRoundEndMs(): number {
    return this.drawElectionAtMs(this.backoff.factor)
  }

  /**
   * Picks a random time for an early election. When the leader is unreachable, this node starts such an election
   * instead of waiting for the usual timeout. The maximum delay doubles with each failed attempt.
   */
  drawAttemptAtMs(attempts: number): number {
    return this.nowMs + this.options.random.below(attemptSpreadMs(attempts))
  }

  /**
   * Moves to a higher epoch without following a leader. `leaderId` is given if the leader's id is known but its
   * endpoints are not.
   */
  becomeUnattached(epoch: number, leaderId = NO_NODE): void {
    assert(epoch > this.role.epoch, `epoch ${epoch} is not above the current epoch ${this.role.epoch}`)
    const { highWatermark } = this.role
    const electionAtMs = this.#nextElectionAtMs()
    this.#enter(new Unattached({ epoch, leaderId, votedKey: undefined, highWatermark, electionAtMs }))
    this.#persist()
  }

  /** Returns the time of the next election. A node that is already waiting for an election keeps its deadline. */
  #nextElectionAtMs(): number {
    if (!this.mayStartElection) return Number.POSITIVE_INFINITY
    const { role } = this
    if (role.name === 'leader' || role.name === 'follower') return this.drawElectionAtMs()
    if (role.name === 'prospective' && role.election.isLost) return this.drawElectionAtMs()
    return Number.isFinite(role.electionAtMs) ? role.electionAtMs : this.drawElectionAtMs()
  }

  becomeProspective(): void {
    assert(this.mayStartElection, 'an observer cannot start an election')
    this.#enter(new Prospective(this.role, this))
  }

  /**
   * Ends a failed pre-vote. The node follows the epoch's leader again if it knows that leader, and otherwise becomes
   * unattached.
   */
  endProspective(before: Prospective): void {
    const { epoch, leaderId, leaderEndpoints, votedKey, highWatermark } = before
    if (!before.election.isLost) this.backoff.preVoteTimedOut(this.channel.inFlightIds)
    if (leaderId !== NO_NODE && leaderId !== this.local.id && leaderEndpoints.length > 0) {
      const follower = new Follower({ epoch, leaderId, leaderEndpoints, votedKey, highWatermark }, this)
      follower.attempts = before.attempts
      this.#enter(follower)
    } else {
      const electionAtMs = this.#nextElectionAtMs()
      this.#enter(new Unattached({ epoch, leaderId, votedKey, highWatermark, electionAtMs }))
    }
    this.#persist()
  }

  becomeCandidate(): void {
    const { role } = this
    assert(role.name === 'prospective', `${role.name} cannot become candidate`)
    this.backoff.voting()
    this.#enter(new Candidate(role.epoch + 1, role.highWatermark, this, role.attempts))
    this.#persist()
  }

  becomeLeader(candidate: Candidate): void {
    assert(this.#standing.kind !== 'forgetful', 'a voter that may have lost records cannot lead')
    const leader = new Leader(candidate, this)
    if (this.#standing.kind === 'new') this.setStanding(WHOLE)
    this.startWait.end()
    this.#enter(leader)
    this.#persist()
    leader.begin(this)
  }

  becomeFollower(epoch: number, leaderId: number, leaderEndpoints: readonly VoterEndpoint[]): void {
    const { role } = this
    const isSameEpoch = epoch === role.epoch
    assert(epoch >= role.epoch, `epoch ${epoch} is below the current epoch ${role.epoch}`)
    assert(!isSameEpoch || role.leaderId === NO_NODE || role.leaderId === leaderId, `epoch ${epoch} has two leaders`)
    const votedKey = isSameEpoch ? role.votedKey : undefined
    const { highWatermark } = role
    this.#enter(new Follower({ epoch, leaderId, leaderEndpoints, votedKey, highWatermark }, this))
    this.#persist()
  }

  /** Makes this node a resigned leader. `successors` lists the preferred next leaders, best first. */
  becomeResigned(successors: readonly ReplicaKey[]): void {
    this.#enter(new Resigned(this.role.epoch, successors, this))
  }

  /**
   * Records this node's vote in the current epoch. Also restarts the election timeout, to give the candidate time to
   * win.
   */
  recordVote(voter: Unattached | Prospective, candidate: ReplicaKey): void {
    if (voter.votedKey !== undefined) return
    voter.votedKey = candidate
    if (this.#standing.kind === 'new') this.setStanding(WHOLE)
    this.backoff.voting()
    if (this.mayStartElection) voter.electionAtMs = this.drawRoundEndMs()
    this.#persist()
  }

  get isShuttingDown(): boolean {
    return this.#shutdownAtMs !== undefined
  }

  /** During shutdown, a leader resigns and waits for a successor. This is the deadline for that wait. */
  get shutdownAtMs(): number {
    return this.#shutdownAtMs ?? Number.POSITIVE_INFINITY
  }

  /**
   * Whether the node may finish shutting down. A leader that has resigned waits until its successor is elected or the
   * shutdown times out. All other nodes may finish at once, and so may a leader that is the only voter.
   */
  get isShutDown(): boolean {
    if (!this.isShuttingDown) return false
    const { leaderId, name } = this.role
    const isLed = leaderId !== NO_NODE && leaderId !== this.local.id
    return isLed || name !== 'resigned' || !this.isVoter || this.isSoleVoter || this.shutdownAtMs <= this.nowMs
  }

  shutDown(): void {
    this.#shutdownAtMs ??= this.nowMs + SHUTDOWN_MS
    if (this.role.name === 'leader') this.becomeResigned(this.role.successors)
  }

  #enter(role: Role): void {
    const before = this.role
    this.role = role
    this.channel.reset()
    if (before.name === 'leader') before.end(this)
    if (before.name === 'follower' && before.download) this.effects.snapshot({ step: 'drop', id: before.download.id })
  }

  #persist(): void {
    const { epoch, leaderId, votedKey } = this.role
    const known = this.#persisted
    if (known?.epoch === epoch && known.leaderId === leaderId && known.votedKey === votedKey) return
    this.#persisted = { epoch, leaderId, votedKey }
    this.effects.electionState = this.#persisted
  }

  /** Returns this node's role at startup, which follows from the quorum-state file and the last epoch of the log. */
  #restored(): Role {
    const { log, local } = this
    this.#persisted = this.options.stored
    const stored = this.options.stored ?? { epoch: 0, leaderId: NO_NODE, votedKey: undefined }
    const highWatermark = UNKNOWN_OFFSET
    const electionAtMs = this.mayStartElection ? this.drawElectionAtMs() : Number.POSITIVE_INFINITY
    if (log.lastEpoch > stored.epoch) {
      const state = { epoch: log.lastEpoch, leaderId: NO_NODE, votedKey: undefined }
      this.#persisted = state
      this.effects.electionState = state
      return new Unattached({ ...state, highWatermark, electionAtMs })
    }
    const { epoch, leaderId, votedKey } = stored
    if (leaderId === local.id) return new Resigned(epoch, [], this)
    if (this.mayStartElection && votedKey !== undefined && matchesKey(votedKey, local)) {
      return new Candidate(epoch, highWatermark, this)
    }
    const leaderEndpoints = this.endpointsOf(leaderId, [])
    if (leaderId !== NO_NODE && leaderEndpoints.length > 0) {
      return new Follower({ epoch, leaderId, leaderEndpoints, votedKey, highWatermark }, this)
    }
    return new Unattached({ epoch, leaderId, votedKey, highWatermark, electionAtMs })
  }
}
