import type { AddRaftVoterResponse } from '../../protocol/api/80-add-raft-voter.ts'
import type { RemoveRaftVoterResponse } from '../../protocol/api/81-remove-raft-voter.ts'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { requestUpdateRaftVoter } from './82-update-raft-voter.ts'
import type { Follower } from './follower.ts'
import type { QuorumState } from './quorum-state.ts'
import type { Peer, Voter } from './types.ts'
import { isDescribed, voterOf } from './voters.ts'

/**
 * This file sends the requests by which a follower updates its entry in the voter set, or adds itself to that set
 * (KIP-853, KIP-1186).
 */

/**
 * Asks the leader to add this node as a voter or, if this node is already a voter, to update its entry in the voter
 * set. At most one request is sent per fetch timeout. Returns true if a request was sent, in which case the caller
 * postpones its next fetch.
 */
export function requestMembership(quorum: QuorumState, role: Follower, leader: Peer): boolean {
  if (!quorum.options.controllerRole || quorum.nowMs < role.reportAtMs) return false
  const isSent = quorum.isVoter ? report(quorum, role, leader) : join(quorum, leader)
  if (isSent) role.reportAtMs = quorum.nowMs + quorum.config.fetchTimeoutMs
  return isSent
}

/**
 * Sends UpdateRaftVoter, which tells the leader this voter's endpoints and supported kraft.version range. In a dynamic
 * quorum, the request is sent when this voter's entry in the voter set is out of date. In a static quorum, the request
 * is sent once to each new leader.
 */
function report(quorum: QuorumState, role: Follower, leader: Peer): boolean {
  const isKnown = quorum.log.kraftVersion === 0 ? role.hasReported : isDescribed(quorum.voters, quorum.localVoter)
  if (isKnown) return false
  requestUpdateRaftVoter(quorum, leader)
  return true
}

/**
 * Asks the leader to make this controller a voter. This requires controller.quorum.auto.join.enable and
 * kraft.version=1. After a disk replacement, joining takes two calls: the first removes the voter entry with the old
 * directory id, and the second adds the new entry.
 */
function join(quorum: QuorumState, leader: Peer): boolean {
  const { clusterId, config } = quorum.options
  if (!config.autoJoin || quorum.log.kraftVersion === 0) return false
  const old: Voter | undefined = voterOf(quorum.voters, quorum.local.id)
  if (old) {
    quorum.channel.send(leader, API_KEY.REMOVE_RAFT_VOTER, {
      clusterId,
      voterId: old.id,
      voterDirectoryId: old.directoryId,
    })
  } else {
    quorum.channel.send(leader, API_KEY.ADD_RAFT_VOTER, {
      clusterId,
      timeoutMs: config.requestTimeoutMs,
      voterId: quorum.local.id,
      voterDirectoryId: quorum.local.directoryId,
      listeners: [...quorum.options.endpoints],
      ackWhenCommitted: false,
    })
  }
  return true
}

/**
 * Handles an AddRaftVoter response, and returns false if this node should back off. No backoff is needed after a
 * timeout, because attempts to join the quorum are spaced out anyway.
 */
export const handleAddRaftVoterResponse = (_: QuorumState, { errorCode }: AddRaftVoterResponse): boolean =>
  isTemporary(errorCode) || errorCode === ErrorCode.DUPLICATE_VOTER

export const handleRemoveRaftVoterResponse = (_: QuorumState, { errorCode }: RemoveRaftVoterResponse): boolean =>
  isTemporary(errorCode) || errorCode === ErrorCode.VOTER_NOT_FOUND

const isTemporary = (errorCode: number): boolean =>
  errorCode === ErrorCode.NONE || errorCode === ErrorCode.REQUEST_TIMED_OUT
