import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { completeFetches, handleFetchRequest } from './01-fetch.ts'
import { handleVoteError, handleVoteRequest, handleVoteResponse } from './52-vote.ts'
import { handleBeginQuorumEpochRequest, handleBeginQuorumEpochResponse } from './53-begin-quorum-epoch.ts'
import { handleEndQuorumEpochRequest, handleEndQuorumEpochResponse } from './54-end-quorum-epoch.ts'
import { handleDescribeQuorumRequest } from './55-describe-quorum.ts'
import { handleFetchSnapshotRequest, handleFetchSnapshotResponse } from './59-fetch-snapshot.ts'
import { handleAddRaftVoterRequest, handleApiVersionsError, handleApiVersionsResponse } from './80-add-raft-voter.ts'
import { handleRemoveRaftVoterRequest } from './81-remove-raft-voter.ts'
import {
  handleUpdateRaftVoterError,
  handleUpdateRaftVoterRequest,
  handleUpdateRaftVoterResponse,
} from './82-update-raft-voter.ts'
import { connectionRefused, handleFetchResponse, pauseFetches } from './fetcher.ts'
import { upgradeKRaftVersion } from './kraft-version.ts'
import { handleAddRaftVoterResponse, handleRemoveRaftVoterResponse } from './membership.ts'
import { QuorumState } from './quorum-state.ts'
import { NO_NODE, UNKNOWN_OFFSET } from './role.ts'
import { updateStanding } from './standing.ts'
import type {
  Leadership,
  Peer,
  RaftOptions,
  RaftReply,
  RaftRequest,
  Ready,
  RequestResult,
  SentApi,
  SnapshotId,
  VoterSet,
} from './types.ts'

/**
 * The KRaft state machine (KIP-595, KIP-630, KIP-853, KIP-996). It does no I/O itself: the caller collects the pending
 * I/O by calling `ready()`. If this node is the only voter, it is already the leader after the first such call. See
 * types.ts for the inputs and outputs, and quorum-state.ts for the roles.
 */
export class Raft {
  readonly #quorum: QuorumState
  #nextMs = Number.POSITIVE_INFINITY

  constructor(options: RaftOptions) {
    const quorum = new QuorumState(options)
    this.#quorum = quorum
    const { name } = quorum.role
    // If this node is the only voter, it does not need to wait for an election timeout.
    const standsAtOnce = quorum.isSoleVoter || options.standsAtOnce
    if (standsAtOnce && quorum.mayStartElection && name !== 'candidate') quorum.becomeProspective()
    this.#poll()
  }

  /** Handles a request of another node or of a client. */
  receive(request: RaftRequest): void {
    const reply = REQUEST_HANDLERS[request.apiKey](this.#quorum, request as never)
    if (reply !== undefined) this.#quorum.effects.reply(reply)
    this.#poll()
  }

  /** Handles the outcome of a request that this node has sent, which is either a response or a failure. */
  handleResult(answer: RequestResult): void {
    const quorum = this.#quorum
    quorum.backoff.settled(answer.requestId, answer.error === undefined)
    const request = quorum.channel.settle(answer.requestId)
    if (request !== undefined) {
      const { apiKey, to } = request
      const isDone =
        answer.error === undefined
          ? RESPONSE_HANDLERS[apiKey](quorum, to, answer.body as never)
          : (ERROR_HANDLERS[apiKey]?.(quorum, answer.error, to) ?? false)
      if (!isDone) quorum.channel.backOff(to.id)
      else if (answer.error === undefined) quorum.route.answered(to)
      if (answer.error === ErrorCode.BROKER_NOT_AVAILABLE) connectionRefused(quorum, to)
    }
    this.#poll()
  }

  /** Handles the timeouts that have expired. Call this method at the time given by `nextDeadlineMs`. */
  tick(): void {
    const quorum = this.#quorum
    completeFetches(quorum, quorum.parked.takeExpired())
    this.#poll()
  }

  /** Handles a change of the log: records were appended, truncated or synced. */
  logChanged(): void {
    const quorum = this.#quorum
    quorum.isLogPending = false
    if (quorum.role.name === 'leader' || quorum.role.name === 'follower') quorum.role.logChanged(quorum)
    this.#poll()
  }

  /**
   * Called when fetched records could not be appended. Backs off before the next fetch, to avoid a busy loop if the
   * leader's copy is corrupt.
   */
  appendFailed(): void {
    const quorum = this.#quorum
    if (quorum.role.name === 'follower') pauseFetches(quorum, quorum.role)
    this.logChanged()
  }

  /** Called when a downloaded snapshot is installed. The log now starts and ends at the snapshot's end offset. */
  snapshotInstalled(id: SnapshotId): void {
    const quorum = this.#quorum
    quorum.isLogPending = false
    if (quorum.role.name === 'follower') {
      quorum.role.advance(id.offset, quorum)
      quorum.role.resetFetchTimeout(quorum)
    }
    this.#poll()
  }

  /**
   * Called when a downloaded snapshot was damaged and has been removed. After a pause this node fetches again, and the
   * leader's response starts a new download.
   */
  snapshotFailed(): void {
    const quorum = this.#quorum
    quorum.isLogPending = false
    if (quorum.role.name === 'follower') pauseFetches(quorum, quorum.role)
    this.#poll()
  }

  /** Resigns as the leader of `epoch`. No effect if this node does not lead that epoch. */
  resign(epoch: number): void {
    const quorum = this.#quorum
    if (quorum.role.name === 'leader' && quorum.role.epoch === epoch) quorum.becomeResigned(quorum.role.successors)
    this.#poll()
  }

  /** Resigns if this node leads, and enough voters are in sync to elect another one. */
  handOver(): void {
    const quorum = this.#quorum
    if (quorum.role.name === 'leader' && quorum.role.hasSuccessor(quorum)) this.resign(quorum.role.epoch)
  }

  /**
   * Upgrades kraft.version to `level`. This node must be the leader in `epoch`. With `validateOnly`, the method only
   * checks that the upgrade is possible. Asking for the current level is not an error.
   */
  upgradeKRaftVersion(request: { epoch: number; level: number; validateOnly: boolean }): ErrorCode {
    const errorCode = upgradeKRaftVersion(this.#quorum, request)
    this.#poll()
    return errorCode
  }

  /** Starts the shutdown; `isShutDown` says when it is complete. */
  shutdown(): void {
    this.#quorum.shutDown()
    this.#poll()
  }

  get isShutDown(): boolean {
    return this.#quorum.isShutDown
  }

  /** The monotonic time at which `tick` must be called next. It is Infinity if no timeout is pending. */
  get nextDeadlineMs(): number {
    return this.#nextMs
  }

  get leadership(): Leadership {
    return this.#quorum.leadership
  }

  /**
   * The id of this node if it leads, or of a leader that has answered within the fetch timeout; otherwise -1. The role
   * alone does not tell: after each lost pre-vote a voter follows its dead leader again.
   */
  get answeringLeaderId(): number {
    const { role, heard, nowMs } = this.#quorum
    return role.name === 'leader' || (heard?.epoch === role.epoch && nowMs < heard.untilMs) ? role.leaderId : NO_NODE
  }

  /**
   * Whether this node is sure to have all committed records. For a follower, this is true if it has caught up to the
   * leader's last reported high watermark. For a leader, this is true once the high watermark is known.
   */
  get hasAllCommitted(): boolean {
    const { role } = this.#quorum
    return role.name === 'leader'
      ? role.highWatermark !== UNKNOWN_OFFSET
      : role.name === 'follower' && role.hasAllCommitted
  }

  get votedId(): number {
    const { role, local } = this.#quorum
    return role.name === 'leader' ? local.id : (role.votedKey?.id ?? NO_NODE)
  }

  get voters(): VoterSet {
    return this.#quorum.voters
  }

  get isVoter(): boolean {
    return this.#quorum.isVoter
  }

  /** Returns the I/O actions that have been queued since the last call. The caller must carry them out. */
  ready(): Ready {
    return this.#quorum.effects.take(this.#quorum.leadership)
  }

  /**
   * Lets the node's current role, such as leader or follower, handle expired timeouts and send the requests that are
   * due. If the node changes its role as a result, the step is repeated for the new role.
   */
  #poll(): void {
    const quorum = this.#quorum
    updateStanding(quorum)
    if (quorum.isShuttingDown) {
      const nextMs = quorum.role.name === 'resigned' ? quorum.role.poll(quorum) : Number.POSITIVE_INFINITY
      this.#nextMs = quorum.isShutDown ? Number.POSITIVE_INFINITY : Math.min(nextMs, quorum.shutdownAtMs)
      return
    }
    for (let { role } = quorum; ; role = quorum.role) {
      this.#nextMs = role.poll(quorum)
      if (quorum.role === role) return
    }
  }
}

type RequestHandlers = {
  readonly [Call in RaftRequest as Call['apiKey']]: (quorum: QuorumState, call: Call) => RaftReply | undefined
}

const REQUEST_HANDLERS: RequestHandlers = {
  [API_KEY.FETCH]: handleFetchRequest,
  [API_KEY.VOTE]: handleVoteRequest,
  [API_KEY.BEGIN_QUORUM_EPOCH]: handleBeginQuorumEpochRequest,
  [API_KEY.END_QUORUM_EPOCH]: handleEndQuorumEpochRequest,
  [API_KEY.DESCRIBE_QUORUM]: handleDescribeQuorumRequest,
  [API_KEY.FETCH_SNAPSHOT]: handleFetchSnapshotRequest,
  [API_KEY.ADD_RAFT_VOTER]: handleAddRaftVoterRequest,
  [API_KEY.REMOVE_RAFT_VOTER]: handleRemoveRaftVoterRequest,
  [API_KEY.UPDATE_RAFT_VOTER]: handleUpdateRaftVoterRequest,
}

/**
 * The handlers of responses. A handler returns false if the request failed. The next request to the same node is then
 * delayed by the retry backoff.
 */
type ResponseHandlers = {
  readonly [A in SentApi as A['apiKey']]: (quorum: QuorumState, from: Peer, response: A['response']) => boolean
}

const RESPONSE_HANDLERS: ResponseHandlers = {
  [API_KEY.FETCH]: handleFetchResponse,
  [API_KEY.API_VERSIONS]: handleApiVersionsResponse,
  [API_KEY.VOTE]: handleVoteResponse,
  [API_KEY.BEGIN_QUORUM_EPOCH]: (quorum, _, response) => handleBeginQuorumEpochResponse(quorum, response),
  [API_KEY.END_QUORUM_EPOCH]: handleEndQuorumEpochResponse,
  [API_KEY.FETCH_SNAPSHOT]: (quorum, _, response) => handleFetchSnapshotResponse(quorum, response),
  [API_KEY.ADD_RAFT_VOTER]: (quorum, _, response) => handleAddRaftVoterResponse(quorum, response),
  [API_KEY.REMOVE_RAFT_VOTER]: (quorum, _, response) => handleRemoveRaftVoterResponse(quorum, response),
  [API_KEY.UPDATE_RAFT_VOTER]: (quorum, _, response) => handleUpdateRaftVoterResponse(quorum, response),
}

/** The handlers for failed requests, for those APIs where the kind of failure matters. */
const ERROR_HANDLERS: {
  readonly [apiKey: number]: (quorum: QuorumState, errorCode: ErrorCode, from: Peer) => boolean
} = {
  [API_KEY.API_VERSIONS]: (quorum, _, from) => handleApiVersionsError(quorum, from),
  [API_KEY.VOTE]: handleVoteError,
  [API_KEY.UPDATE_RAFT_VOTER]: handleUpdateRaftVoterError,
}
