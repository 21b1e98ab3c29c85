import type { EndQuorumEpochRequest, EndQuorumEpochResponse } from '../../protocol/api/54-end-quorum-epoch.ts'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { successionDelayMs } from './arithmetic.ts'
import { endpointsIn, isConsistent, observeLeader, observeResponse } from './leader-info.ts'
import { inMetadataTopic, metadataPartition } from './partition.ts'
import type { QuorumState } from './quorum-state.ts'
import { isOfOtherCluster, leaderOf, nodeEndpoints, voterRequestError } from './replies.ts'
import type { Resigned } from './resigned.ts'
import type { Peer, RaftReply, RaftRequestOf } from './types.ts'
import { matchesKey } from './voters.ts'

/** EndQuorumEpoch: a leader has resigned and lists its preferred successors, best first. */

type Partition = EndQuorumEpochRequest['topics'][number]['partitions'][number]

export function handleEndQuorumEpochRequest(
  quorum: QuorumState,
  call: RaftRequestOf<typeof API_KEY.END_QUORUM_EPOCH>,
): RaftReply {
  const { token, body } = call
  const reply = (response: EndQuorumEpochResponse): RaftReply => ({
    token,
    apiKey: API_KEY.END_QUORUM_EPOCH,
    body: response,
  })
  const partition = metadataPartition(body.topics)
  if (isOfOtherCluster(quorum, body.clusterId)) return reply(refusal(ErrorCode.INCONSISTENT_CLUSTER_ID))
  if (partition === undefined) return reply(refusal(ErrorCode.INVALID_REQUEST))
  const errorCode = scheduleElection(quorum, body, partition)
  return reply({
    errorCode: ErrorCode.NONE,
    topics: inMetadataTopic({ errorCode, ...leaderOf(quorum) }),
    nodeEndpoints: nodeEndpoints(quorum, call.listener, call.version >= 1),
  })
}

const refusal = (errorCode: ErrorCode): EndQuorumEpochResponse => ({ errorCode, topics: [], nodeEndpoints: [] })

/**
 * Schedules an election after the leader has resigned. The earlier this node is in the leader's list of preferred
 * successors, the shorter the delay.
 */
function scheduleElection(quorum: QuorumState, body: EndQuorumEpochRequest, partition: Partition): ErrorCode {
  const { leaderId, leaderEpoch } = partition
  const errorCode = voterRequestError(quorum, leaderEpoch, leaderId)
  if (errorCode !== ErrorCode.NONE) return errorCode
  const info = { epoch: leaderEpoch, leaderId, endpoints: body.leaderEndpoints }
  if (leaderId === quorum.local.id || !isConsistent(quorum, info)) return ErrorCode.INVALID_REQUEST
  observeLeader(quorum, info)
  if (quorum.role.name === 'follower' && quorum.role.leaderId === leaderId) {
    const { place, candidates } = successorPlace(quorum, partition)
    const delayMs = successionDelayMs(place, candidates, quorum.config.electionBackoffMaxMs)
    quorum.role.fetchAtMs = quorum.nowMs + delayMs
    // A successor needs the pre-votes of the followers that come after it.
    quorum.role.hasFetched = false
  }
  return ErrorCode.NONE
}

function successorPlace({ local }: QuorumState, { preferredCandidates, preferredSuccessors }: Partition) {
  if (preferredCandidates.length === 0) {
    return { place: preferredSuccessors.indexOf(local.id), candidates: preferredSuccessors.length }
  }
  const place = preferredCandidates.findIndex(({ candidateId: id, candidateDirectoryId: directoryId }) =>
    matchesKey({ id, directoryId }, local),
  )
  return { place, candidates: preferredCandidates.length }
}

/**
 * Sends EndQuorumEpoch to each voter that has not yet acknowledged the resignation. Returns the time of the next
 * attempt.
 */
export function requestEndOfEpoch(quorum: QuorumState, role: Resigned): number {
  let nextMs = Number.POSITIVE_INFINITY
  for (const voter of quorum.otherVoters) {
    const to = role.acknowledged.has(voter.id) ? undefined : quorum.peer(voter.id, voter.endpoints)
    if (to === undefined) continue
    if (quorum.channel.isReady(to.id)) quorum.channel.send(to, API_KEY.END_QUORUM_EPOCH, endRequest(quorum, role))
    else nextMs = Math.min(nextMs, quorum.channel.readyAtMs(to.id))
  }
  return nextMs
}

const endRequest = (
  quorum: QuorumState,
  { epoch, leaderId, leaderEndpoints, successors }: Resigned,
): EndQuorumEpochRequest => ({
  clusterId: quorum.options.clusterId,
  topics: inMetadataTopic({
    leaderId,
    leaderEpoch: epoch,
    preferredSuccessors: successors.map(({ id }) => id),
    preferredCandidates: successors.map(({ id, directoryId }) => ({
      candidateId: id,
      candidateDirectoryId: directoryId,
    })),
  }),
  leaderEndpoints: [...leaderEndpoints],
})

/** Handles an EndQuorumEpoch response. Returns false if the request failed. */
export function handleEndQuorumEpochResponse(
  quorum: QuorumState,
  from: Peer,
  response: EndQuorumEpochResponse,
): boolean {
  const partition = response.errorCode === ErrorCode.NONE ? metadataPartition(response.topics) : undefined
  if (partition === undefined) return false
  const { leaderId, leaderEpoch: epoch, errorCode } = partition
  const info = { epoch, leaderId, endpoints: endpointsIn(quorum, response.nodeEndpoints, leaderId) }
  const outcome = observeResponse(quorum, errorCode, info)
  if (outcome === 'current' && quorum.role.name === 'resigned') quorum.role.acknowledged.add(from.id)
  return outcome !== 'failed'
}
