import type { ApiVersionsResponse } from '../../protocol/api/18-api-versions.ts'
import type { AddRaftVoterRequest, AddRaftVoterResponse } from '../../protocol/api/80-add-raft-voter.ts'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode, errorMessage } from '../../protocol/errors.ts'
import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import type { Leader } from './leader.ts'
import { hasCaughtUp } from './progress.ts'
import type { QuorumState } from './quorum-state.ts'
import { isOfOtherCluster, leaderRequestError } from './replies.ts'
import type { KRaftVersionRange, Peer, RaftReply, RaftRequestOf } from './types.ts'
import { changeError, isReachable, VoterChange } from './voter-change.ts'
import { includes, voterOf } from './voters.ts'

/** AddRaftVoter: an observer that has caught up and supports the current kraft.version becomes a voter (KIP-853). */

/** Client name and version in the ApiVersions request. */
const SOFTWARE = { clientSoftwareName: 'odradek', clientSoftwareVersion: 'raft', clusterId: null, nodeId: -1 }
const FEATURE = 'kraft.version'

export function handleAddRaftVoterRequest(
  quorum: QuorumState,
  { token, body }: RaftRequestOf<typeof API_KEY.ADD_RAFT_VOTER>,
): RaftReply | undefined {
  const reply = (errorCode: ErrorCode): RaftReply => ({
    token,
    apiKey: API_KEY.ADD_RAFT_VOTER,
    body: addRaftVoterResponse(errorCode),
  })
  const errorCode = errorOf(quorum, body)
  const { role } = quorum
  if (errorCode !== ErrorCode.NONE || role.name !== 'leader') return reply(errorCode)
  const change = new VoterChange(quorum.nowMs + quorum.config.requestTimeoutMs, (code) =>
    quorum.effects.reply(reply(code)),
  )
  role.change = change
  role.candidate = { request: body, isSent: false }
  return undefined
}

export const addRaftVoterResponse = (errorCode: ErrorCode): AddRaftVoterResponse => ({
  throttleTimeMs: 0,
  errorCode,
  errorMessage: errorMessage(errorCode),
})

function errorOf(
  quorum: QuorumState,
  { clusterId, voterId, voterDirectoryId, listeners }: AddRaftVoterRequest,
): ErrorCode {
  if (isOfOtherCluster(quorum, clusterId)) return ErrorCode.INCONSISTENT_CLUSTER_ID
  const errorCode = leaderRequestError(quorum, quorum.role.epoch)
  if (errorCode !== ErrorCode.NONE || quorum.role.name !== 'leader') return errorCode
  if (voterId < 0 || voterDirectoryId === ZERO_UUID || !isReachable(quorum, listeners)) return ErrorCode.INVALID_REQUEST
  const obstacle = changeError(quorum, quorum.role)
  if (obstacle !== ErrorCode.NONE) return obstacle
  return voterOf(quorum.voters, voterId) ? ErrorCode.DUPLICATE_VOTER : ErrorCode.NONE
}

/** Sends ApiVersions to the new voter; returns the time of the next attempt. */
export function requestApiVersions(quorum: QuorumState, leader: Leader): number {
  const { candidate } = leader
  if (candidate === undefined || candidate.isSent) return Number.POSITIVE_INFINITY
  const { voterId, listeners } = candidate.request
  const to = quorum.peer(voterId, listeners)!
  if (!quorum.channel.isReady(voterId)) return quorum.channel.readyAtMs(voterId)
  candidate.isSent = true
  quorum.channel.send(to, API_KEY.API_VERSIONS, SOFTWARE)
  return Number.POSITIVE_INFINITY
}

/** Returns false if the request failed. */
export function handleApiVersionsResponse(quorum: QuorumState, from: Peer, response: ApiVersionsResponse): boolean {
  const { role } = quorum
  if (role.name !== 'leader' || role.candidate?.request.voterId !== from.id) return true
  if (response.errorCode !== ErrorCode.NONE) return handleApiVersionsError(quorum)
  const feature = response.supportedFeatures.find(({ name }) => name === FEATURE)
  const range = feature && { minSupportedVersion: feature.minVersion, maxSupportedVersion: feature.maxVersion }
  add(quorum, role, role.candidate.request, range)
  return true
}

/** Ends the voter change: a node that does not answer could not vote either. */
export function handleApiVersionsError({ role }: QuorumState): boolean {
  if (role.name === 'leader' && role.candidate !== undefined) role.endChange(ErrorCode.REQUEST_TIMED_OUT)
  return false
}

function add(
  quorum: QuorumState,
  leader: Leader,
  request: AddRaftVoterRequest,
  range: KRaftVersionRange | undefined,
): void {
  const { voterId: id, voterDirectoryId: directoryId, listeners: endpoints, ackWhenCommitted } = request
  if (range === undefined || !includes(range, quorum.log.kraftVersion)) leader.endChange(ErrorCode.INVALID_REQUEST)
  else if (!hasCaughtUp(leader.replicas.observer({ id, directoryId }), quorum.nowMs)) {
    leader.endChange(ErrorCode.REQUEST_TIMED_OUT)
  } else {
    leader.appendChange(quorum, [...quorum.voters, { id, directoryId, endpoints, kRaftVersionFeature: range }])
    // A controller that adds itself learns from the log that it is a voter.
    if (!ackWhenCommitted) leader.change?.answer(ErrorCode.NONE)
  }
}
