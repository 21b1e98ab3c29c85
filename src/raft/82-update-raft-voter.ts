import type { UpdateRaftVoterRequest, UpdateRaftVoterResponse } from '../../protocol/api/82-update-raft-voter.ts'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import type { Leader } from './leader.ts'
import { observeResponse } from './leader-info.ts'
import type { QuorumState } from './quorum-state.ts'
import { isOfOtherCluster, leaderOf, leaderRequestError } from './replies.ts'
import { UNKNOWN_OFFSET } from './role.ts'
import type { Peer, RaftReply, RaftRequestOf, Voter } from './types.ts'
import { appendVoters, changeRefusal, isReachable } from './voter-change.ts'
import { includes, isDescribed, sameKey, voterOf, withVoter } from './voters.ts'

/** UpdateRaftVoter: a voter reports its endpoints and the kraft.version levels that it supports (KIP-853). */

export function handleUpdateRaftVoterRequest(
  quorum: QuorumState,
  call: RaftRequestOf<typeof API_KEY.UPDATE_RAFT_VOTER>,
): RaftReply {
  const { token, body } = call
  const errorCode = update(quorum, body)
  const endpoint = quorum.leaderEndpoint(call.listener)
  const currentLeader = { ...leaderOf(quorum), host: endpoint?.host ?? '', port: endpoint?.port ?? 0 }
  return { token, apiKey: API_KEY.UPDATE_RAFT_VOTER, body: { throttleTimeMs: 0, errorCode, currentLeader } }
}

function update(quorum: QuorumState, request: UpdateRaftVoterRequest): ErrorCode {
  if (isOfOtherCluster(quorum, request.clusterId)) return ErrorCode.INCONSISTENT_CLUSTER_ID
  const errorCode = leaderRequestError(quorum, request.currentLeaderEpoch)
  if (errorCode !== ErrorCode.NONE || quorum.role.name !== 'leader') return errorCode
  if (!isPossible(quorum, request)) return ErrorCode.INVALID_REQUEST
  const { voterId: id, voterDirectoryId: directoryId, listeners: endpoints, kRaftVersionFeature } = request
  const voter: Voter = { id, directoryId, endpoints, kRaftVersionFeature }
  return quorum.log.kraftVersion === 0 ? report(quorum, quorum.role, voter) : record(quorum, quorum.role, voter)
}

function isPossible(
  quorum: QuorumState,
  { voterId, voterDirectoryId, listeners, kRaftVersionFeature }: UpdateRaftVoterRequest,
) {
  const { minSupportedVersion, maxSupportedVersion } = kRaftVersionFeature
  const isRange = minSupportedVersion >= 0 && minSupportedVersion <= maxSupportedVersion
  return voterId >= 0 && voterDirectoryId !== ZERO_UUID && isReachable(quorum, listeners) && isRange
}

/**
 * Stores the endpoints and supported versions that a statically configured voter has reported. The leader keeps these
 * values in memory, since an upgrade of kraft.version needs them.
 */
function report(quorum: QuorumState, leader: Leader, voter: Voter): ErrorCode {
  if (leader.highWatermark === UNKNOWN_OFFSET) return ErrorCode.REQUEST_TIMED_OUT
  if (voterOf(quorum.voters, voter.id) === undefined) return ErrorCode.VOTER_NOT_FOUND
  leader.reported.set(voter.id, voter)
  leader.recordContact(voter, quorum)
  return ErrorCode.NONE
}

function record(quorum: QuorumState, leader: Leader, voter: Voter): ErrorCode {
  const refusal = changeRefusal(quorum, leader)
  if (refusal !== undefined) return refusal.errorCode
  if (!includes(voter.kRaftVersionFeature, quorum.log.kraftVersion)) return ErrorCode.INVALID_REQUEST
  if (!quorum.voters.some((known) => sameKey(known, voter))) return ErrorCode.VOTER_NOT_FOUND
  leader.recordContact(voter, quorum)
  if (!isDescribed(quorum.voters, voter)) appendVoters(quorum, withVoter(quorum.voters, voter))
  return ErrorCode.NONE
}

export function requestUpdateRaftVoter(quorum: QuorumState, leader: Peer): void {
  const { id, directoryId, endpoints, kRaftVersionFeature } = quorum.localVoter
  quorum.channel.send(leader, API_KEY.UPDATE_RAFT_VOTER, {
    clusterId: quorum.options.clusterId,
    currentLeaderEpoch: quorum.role.epoch,
    voterId: id,
    voterDirectoryId: directoryId,
    listeners: [...endpoints],
    kRaftVersionFeature,
  })
}

/** Handles an UpdateRaftVoter response. Returns false if the request failed. */
export function handleUpdateRaftVoterResponse(
  quorum: QuorumState,
  { errorCode, currentLeader }: UpdateRaftVoterResponse,
): boolean {
  const { leaderId, leaderEpoch: epoch, host, port } = currentLeader
  if (leaderId < 0 && epoch < 0) return false
  const endpoints = host === '' ? [] : [{ name: quorum.options.listenerName, host, port }]
  const outcome = observeResponse(quorum, errorCode, { epoch, leaderId, endpoints })
  return outcome === 'current' ? accept(quorum) : outcome === 'moved'
}

/**
 * Marks this voter's UpdateRaftVoter request as accepted by the leader. The fetch timeout is restarted, because the
 * response shows that the leader is alive.
 */
function accept(quorum: QuorumState): boolean {
  if (quorum.role.name === 'follower') {
    quorum.role.hasReported = true
    quorum.role.resetFetchTimeout(quorum)
  }
  return true
}

/**
 * Handles a failed UpdateRaftVoter request. UNSUPPORTED_VERSION counts as success, because a leader that lacks this API
 * has no use for the update.
 */
export const handleUpdateRaftVoterError = (quorum: QuorumState, errorCode: ErrorCode): boolean =>
  errorCode === ErrorCode.UNSUPPORTED_VERSION && accept(quorum)
