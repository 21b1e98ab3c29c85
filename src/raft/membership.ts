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
 * Asks the leader to add this node to the voter set, or to update its entry there. The request takes the place of a
 * fetch, and is sent at most once per fetch timeout. Returns whether a request was sent.
 */
export function requestMembership(quorum: QuorumState, role: Follower, leader: Peer): boolean {
  if (!quorum.options.controllerRole || quorum.nowMs < role.reportAtMs) return false
  const isSent = quorum.isVoter ? report(quorum, role, leader) : join(quorum, leader)
  if (isSent) role.reportAtMs = quorum.nowMs + quorum.config.fetchTimeoutMs
  return isSent
}

/**
 * Sends UpdateRaftVoter if the log has outdated endpoints or kraft.version levels for this voter. A statically
 * configured voter has no entry in the log, and sends the request once to each new leader.
 */
function report(quorum: QuorumState, role: Follower, leader: Peer): boolean {
  const isKnown = quorum.log.kraftVersion === 0 ? role.hasReported : isDescribed(quorum.voters, quorum.localVoter)
  if (isKnown) return false
  requestUpdateRaftVoter(quorum, leader)
  return true
}

/**
 * Asks the leader to add this controller to the voters, if controller.quorum.auto.join.enable is set and kraft.version
 * is 1. If the voter set still lists this controller with an old directory id, as after a disk replacement, asks the
 * leader to remove that entry instead.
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
 * Handles an AddRaftVoter response. Returns false if the next request to the leader must wait for the retry backoff.
 * REQUEST_TIMED_OUT needs no backoff, because `requestMembership` already spaces out the attempts to join.
 */
export const handleAddRaftVoterResponse = (_: QuorumState, { errorCode }: AddRaftVoterResponse): boolean =>
  isTemporary(errorCode) || errorCode === ErrorCode.DUPLICATE_VOTER

export const handleRemoveRaftVoterResponse = (_: QuorumState, { errorCode }: RemoveRaftVoterResponse): boolean =>
  isTemporary(errorCode) || errorCode === ErrorCode.VOTER_NOT_FOUND

const isTemporary = (errorCode: number): boolean =>
  errorCode === ErrorCode.NONE || errorCode === ErrorCode.REQUEST_TIMED_OUT
