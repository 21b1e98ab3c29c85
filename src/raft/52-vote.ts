import type { VoteRequest, VoteResponse } from '../../protocol/api/52-vote.ts'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import type { Candidate } from './candidate.ts'
import { endpointsIn, observeResponse } from './leader-info.ts'
import { isUpToDate } from './log-match.ts'
import { inMetadataTopic, metadataPartition } from './partition.ts'
import type { Prospective } from './prospective.ts'
import type { QuorumState } from './quorum-state.ts'
import { isMisaddressed, isOfOtherCluster, leaderOf, nodeEndpoints, voterRequestError } from './replies.ts'
import { NO_NODE } from './role.ts'
import { clusterExists, coversLoss } from './standing.ts'
import type { Peer, RaftReply, RaftRequestOf } from './types.ts'
import { sameKey, voterOf } from './voters.ts'

/**
 * This file handles Vote requests, of which there are two kinds:
 * - A real vote. `replicaEpoch` is the epoch that the candidate wants to lead.
 * - A pre-vote (KIP-996), which only asks whether a real vote would be granted. `replicaEpoch` is the sender's current
 *   epoch.
 * This node may vote for a candidate that is missing from its voter set, because that set may be out of date.
 */

type VotePartition = VoteRequest['topics'][number]['partitions'][number]

const NO_BATCH = { epoch: -1, endOffset: -1, timestamp: -1 }

export function handleVoteRequest(quorum: QuorumState, call: RaftRequestOf<typeof API_KEY.VOTE>): RaftReply {
  const { token, body } = call
  const reply = (response: VoteResponse): RaftReply => ({ token, apiKey: API_KEY.VOTE, body: response })
  const partition = metadataPartition(body.topics)
  if (isOfOtherCluster(quorum, body.clusterId)) return reply(refusal(ErrorCode.INCONSISTENT_CLUSTER_ID))
  if (partition === undefined) return reply(refusal(ErrorCode.INVALID_REQUEST))
  const { errorCode, voteGranted } = decide(quorum, body.voterId, partition)
  const committed = quorum.log.lastCommitted ?? NO_BATCH
  return reply({
    errorCode: ErrorCode.NONE,
    topics: inMetadataTopic({ errorCode, ...leaderOf(quorum), voteGranted, committed }),
    nodeEndpoints: nodeEndpoints(quorum, call.listener, call.version >= 1),
  })
}

const refusal = (errorCode: ErrorCode): VoteResponse => ({ errorCode, topics: [], nodeEndpoints: [] })

/**
 * Decides whether to grant the vote, with the checks in the same order as in Apache Kafka. This node adopts a higher
 * epoch even if it then refuses the vote.
 */
function decide(
  quorum: QuorumState,
  voterId: number,
  asked: VotePartition,
): { errorCode: ErrorCode; voteGranted: boolean } {
  const errorCode = isPossible(asked)
    ? voterRequestError(quorum, asked.replicaEpoch, asked.replicaId)
    : ErrorCode.INVALID_REQUEST
  const candidate = { id: asked.replicaId, directoryId: asked.replicaDirectoryId }
  if (errorCode !== ErrorCode.NONE) return { errorCode, voteGranted: false }
  if (sameKey(candidate, quorum.local)) return { errorCode: ErrorCode.INVALID_REQUEST, voteGranted: false }
  if (asked.replicaEpoch > quorum.role.epoch) quorum.becomeUnattached(asked.replicaEpoch)
  if (asked.lastOffset > 0) clusterExists(quorum)
  if (isMisaddressed(quorum, voterId, asked.voterDirectoryId)) {
    return { errorCode: ErrorCode.INVALID_VOTER_KEY, voteGranted: false }
  }
  const end = { epoch: asked.lastOffsetEpoch, endOffset: asked.lastOffset }
  const isEligible = isUpToDate(quorum.log, end) && coversLoss(quorum, end)
  const { role } = quorum
  const voteGranted = asked.preVote ? role.grantsPreVote(isEligible) : role.grantsVote(candidate, isEligible)
  const isPromise = voteGranted && !asked.preVote
  if (isPromise && (role.name === 'unattached' || role.name === 'prospective')) quorum.recordVote(role, candidate)
  return { errorCode, voteGranted }
}

/**
 * Returns false if the Vote request describes an impossible state. For example, a candidate's log cannot already have
 * records from the epoch that the candidate wants to lead.
 */
function isPossible({ lastOffset, lastOffsetEpoch, replicaEpoch, preVote }: VotePartition): boolean {
  const newestEpoch = preVote ? replicaEpoch : replicaEpoch - 1
  return lastOffset >= 0 && lastOffsetEpoch >= 0 && lastOffsetEpoch <= newestEpoch
}

/** Sends Vote to each voter that has not answered; returns the time of the next attempt. */
export function requestVotes(quorum: QuorumState, role: Prospective | Candidate): number {
  let nextMs = Number.POSITIVE_INFINITY
  const peers =
    role.name === 'prospective' && role.election.isWon && role.unheard.size > 0
      ? role.unheard.values()
      : role.election.outstanding.flatMap(({ id, endpoints }) => quorum.peer(id, endpoints) ?? [])
  for (const to of peers) {
    if (quorum.channel.isReady(to.id)) quorum.channel.send(to, API_KEY.VOTE, voteRequest(quorum, role, to))
    else nextMs = Math.min(nextMs, quorum.channel.readyAtMs(to.id))
  }
  return nextMs
}

const voteRequest = (quorum: QuorumState, role: Prospective | Candidate, to: Peer): VoteRequest => ({
  clusterId: quorum.options.clusterId,
  voterId: Math.max(to.id, NO_NODE),
  topics: inMetadataTopic({
    replicaEpoch: role.epoch,
    replicaId: quorum.local.id,
    replicaDirectoryId: quorum.local.directoryId,
    voterDirectoryId: voterOf(quorum.voters, to.id)?.directoryId ?? ZERO_UUID,
    lastOffsetEpoch: quorum.log.lastEpoch,
    lastOffset: quorum.log.endOffset,
    preVote: role.name === 'prospective',
  }),
})

/** Handles a Vote response. Returns false if the request failed and should be retried after a backoff. */
export function handleVoteResponse(
  quorum: QuorumState,
  from: Peer,
  { errorCode, topics, nodeEndpoints }: VoteResponse,
): boolean {
  if (errorCode !== ErrorCode.NONE) return handleVoteError(quorum, errorCode, from)
  if (quorum.role.name === 'prospective') quorum.role.unheard.delete(from.id)
  const partition = metadataPartition(topics)
  if (partition === undefined) return false
  const epoch = partition.leaderEpoch
  // A leader whose quorum-state was damaged has forgotten that it led. Its followers still name it.
  const isFormerSelf = quorum.role.name === 'prospective' && partition.leaderId === quorum.local.id
  const leaderId = isFormerSelf ? NO_NODE : partition.leaderId
  const info = { epoch, leaderId, endpoints: endpointsIn(quorum, nodeEndpoints, leaderId) }
  const outcome = observeResponse(quorum, partition.errorCode, info)
  const { role } = quorum
  if (outcome === 'current' && (role.name === 'prospective' || role.name === 'candidate')) {
    role.election.record(from.id, partition.voteGranted && quorum.history.mayLead(from.id, partition.committed))
    if (!partition.voteGranted) retryEarly(quorum, role)
    if (!partition.voteGranted) quorum.startWait.refused(quorum.nowMs)
    // A node refuses a pre-vote only if it has a longer log, or knows of one.
    if (!partition.voteGranted) clusterExists(quorum)
  }
  return outcome !== 'failed'
}

/**
 * Retries an election sooner than usual (ADR 10). This applies when the leader is unreachable, yet another voter has
 * refused to vote for this node. That voter has probably not noticed the leader's failure yet, or is a candidate
 * itself, so it may say yes a moment later.
 */
function retryEarly(quorum: QuorumState, role: Prospective | Candidate): void {
  if (role.attempts > 0) role.electionAtMs = Math.min(role.electionAtMs, quorum.drawAttemptAtMs(role.attempts))
}

/**
 * Starts the real election at once if a voter answers a pre-vote with UNSUPPORTED_VERSION, as Apache Kafka does.
 * Returns false for any other error.
 */
export function handleVoteError(quorum: QuorumState, errorCode: number, from: Peer): boolean {
  if (quorum.role.name !== 'prospective') return false
  if (errorCode === ErrorCode.REQUEST_TIMED_OUT && quorum.nowMs < quorum.role.awaitsSilentUntilMs) return false
  // A voter on an empty disk may also have lost the cluster id, so a node with another id may have the log.
  if (errorCode !== ErrorCode.INCONSISTENT_CLUSTER_ID) quorum.role.unheard.delete(from.id)
  if (errorCode !== ErrorCode.UNSUPPORTED_VERSION) return false
  quorum.becomeCandidate()
  return true
}
