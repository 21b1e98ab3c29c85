import type { BeginQuorumEpochRequest, BeginQuorumEpochResponse } from '../../protocol/api/53-begin-quorum-epoch.ts'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import type { Leader } from './leader.ts'
import { endpointsIn, isConsistent, observeLeader, observeResponse } from './leader-info.ts'
import { inMetadataTopic, metadataPartition } from './partition.ts'
import { NEVER } from './progress.ts'
import type { QuorumState } from './quorum-state.ts'
import { isMisaddressed, isOfOtherCluster, leaderOf, nodeEndpoints, voterRequestError } from './replies.ts'
import type { RaftReply, RaftRequestOf } from './types.ts'

/**
 * A leader announces its leadership with BeginQuorumEpoch. The request goes to any voter that is not fetching from this
 * leader.
 */

type Partition = BeginQuorumEpochRequest['topics'][number]['partitions'][number]

export function handleBeginQuorumEpochRequest(
  quorum: QuorumState,
  call: RaftRequestOf<typeof API_KEY.BEGIN_QUORUM_EPOCH>,
): RaftReply {
  const { token, body } = call
  const reply = (response: BeginQuorumEpochResponse): RaftReply => ({
    token,
    apiKey: API_KEY.BEGIN_QUORUM_EPOCH,
    body: response,
  })
  const partition = metadataPartition(body.topics)
  if (isOfOtherCluster(quorum, body.clusterId)) return reply(refusal(ErrorCode.INCONSISTENT_CLUSTER_ID))
  if (partition === undefined) return reply(refusal(ErrorCode.INVALID_REQUEST))
  const errorCode = follow(quorum, body, partition)
  return reply({
    errorCode: ErrorCode.NONE,
    topics: inMetadataTopic({ errorCode, ...leaderOf(quorum) }),
    nodeEndpoints: nodeEndpoints(quorum, call.listener, call.version >= 1),
  })
}

const refusal = (errorCode: ErrorCode): BeginQuorumEpochResponse => ({ errorCode, topics: [], nodeEndpoints: [] })

/**
 * Makes this node a follower of the leader that sent the request. A request that was meant for another voter gets
 * INVALID_VOTER_KEY, but still takes effect, as in Apache Kafka.
 */
function follow(
  quorum: QuorumState,
  body: BeginQuorumEpochRequest,
  { leaderId, leaderEpoch, voterDirectoryId }: Partition,
) {
  const errorCode = voterRequestError(quorum, leaderEpoch, leaderId)
  if (errorCode !== ErrorCode.NONE) return errorCode
  const info = { epoch: leaderEpoch, leaderId, endpoints: body.leaderEndpoints }
  if (leaderId === quorum.local.id || !isConsistent(quorum, info)) return ErrorCode.INVALID_REQUEST
  observeLeader(quorum, info)
  return isMisaddressed(quorum, body.voterId, voterDirectoryId) ? ErrorCode.INVALID_VOTER_KEY : ErrorCode.NONE
}

/**
 * Sends BeginQuorumEpoch to each voter that has not fetched for half a fetch timeout. Returns the time at which the
 * next such request is due.
 */
export function requestBeginOfEpoch(quorum: QuorumState, leader: Leader): number {
  const periodMs = quorum.config.fetchTimeoutMs / 2
  let nextMs = Number.POSITIVE_INFINITY
  for (const voter of quorum.otherVoters) {
    const to = quorum.peer(voter.id, voter.endpoints)
    if (to === undefined) continue
    const lastMs = Math.max(leader.lastFetchMs(voter.id), leader.lastBeginMs.get(voter.id) ?? NEVER)
    const dueMs = Math.max(lastMs + periodMs, quorum.channel.readyAtMs(to.id))
    if (dueMs <= quorum.nowMs) {
      leader.lastBeginMs.set(voter.id, quorum.nowMs)
      quorum.channel.send(to, API_KEY.BEGIN_QUORUM_EPOCH, beginRequest(quorum, leader, voter.id, voter.directoryId))
    } else {
      nextMs = Math.min(nextMs, dueMs)
    }
  }
  return nextMs
}

const beginRequest = (
  quorum: QuorumState,
  { epoch, leaderId, leaderEndpoints }: Leader,
  voterId: number,
  voterDirectoryId: string,
): BeginQuorumEpochRequest => ({
  clusterId: quorum.options.clusterId,
  voterId,
  topics: inMetadataTopic({ voterDirectoryId, leaderId, leaderEpoch: epoch }),
  leaderEndpoints: [...leaderEndpoints],
})

/** Handles a BeginQuorumEpoch response. Returns false if the request failed. */
export function handleBeginQuorumEpochResponse(quorum: QuorumState, response: BeginQuorumEpochResponse): boolean {
  const partition = response.errorCode === ErrorCode.NONE ? metadataPartition(response.topics) : undefined
  if (partition === undefined) return false
  const { leaderId, leaderEpoch: epoch, errorCode } = partition
  return (
    observeResponse(quorum, errorCode, {
      epoch,
      leaderId,
      endpoints: endpointsIn(quorum, response.nodeEndpoints, leaderId),
    }) !== 'failed'
  )
}
