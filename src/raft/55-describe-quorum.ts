import type { DescribeQuorumRequest, DescribeQuorumResponse } from '../../protocol/api/55-describe-quorum.ts'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode, errorMessage } from '../../protocol/errors.ts'
import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import type { Leader } from './leader.ts'
import { inMetadataTopic, metadataPartition } from './partition.ts'
import { NEVER, type Progress } from './progress.ts'
import type { QuorumState } from './quorum-state.ts'
import { leaderOf } from './replies.ts'
import type { RaftReply, RaftRequestOf } from './types.ts'

/**
 * This file handles DescribeQuorum, which reports each replica's log end offset and fetch times. Only the leader can
 * answer the request, because no other node tracks these values.
 */

type ReplicaState = DescribeQuorumResponse['topics'][number]['partitions'][number]['observers'][number]

/** The first version of DescribeQuorum whose response has directory ids and node endpoints. */
const KEYS_VERSION = 2

export function handleDescribeQuorumRequest(
  quorum: QuorumState,
  call: RaftRequestOf<typeof API_KEY.DESCRIBE_QUORUM>,
): RaftReply {
  const { token, version, body: request } = call
  const { role } = quorum
  if (metadataPartition(request.topics) === undefined)
    return { token, apiKey: API_KEY.DESCRIBE_QUORUM, body: unknownTopic(request) }
  const body = role.name === 'leader' ? describe(quorum, role, version >= KEYS_VERSION) : notLeader()
  return { token, apiKey: API_KEY.DESCRIBE_QUORUM, body }
}

function notLeader(): DescribeQuorumResponse {
  const errorCode = ErrorCode.NOT_LEADER_OR_FOLLOWER
  return { errorCode, errorMessage: errorMessage(errorCode), topics: [], nodes: [] }
}

function unknownTopic({ topics }: DescribeQuorumRequest): DescribeQuorumResponse {
  const errorCode = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
  const partition = (partitionIndex: number) => ({
    partitionIndex,
    errorCode,
    errorMessage: errorMessage(errorCode),
    leaderId: 0,
    leaderEpoch: 0,
    highWatermark: 0,
    currentVoters: [],
    observers: [],
  })
  return {
    errorCode: ErrorCode.NONE,
    errorMessage: null,
    topics: topics.map(({ topicName, partitions }) => ({
      topicName,
      partitions: partitions.map(({ partitionIndex }) => partition(partitionIndex)),
    })),
    nodes: [],
  }
}

function describe(quorum: QuorumState, leader: Leader, hasKeys: boolean): DescribeQuorumResponse {
  const state = (progress: Progress) => replicaState(quorum, progress, hasKeys)
  // Static voters have no directory ids, although the leader knows its own.
  const voterState = (progress: Progress) =>
    state({ ...progress, key: quorum.voters.find(({ id }) => id === progress.key.id) ?? progress.key })
  const { replicas, highWatermark } = leader
  replicas.forgetSilent(quorum.nowMs)
  const partition = {
    errorCode: ErrorCode.NONE,
    errorMessage: null,
    ...leaderOf(quorum),
    highWatermark,
    currentVoters: [...(quorum.isVoter ? [ownProgress(quorum)] : []), ...replicas.voters].map(voterState),
    observers: [...(quorum.isVoter ? [] : [ownProgress(quorum)]), ...replicas.observers].map(state),
  }
  const nodes = quorum.voters.map(({ id, endpoints }) => ({ nodeId: id, listeners: [...endpoints] }))
  return {
    errorCode: ErrorCode.NONE,
    errorMessage: null,
    topics: inMetadataTopic(partition),
    nodes: hasKeys ? nodes : [],
  }
}

/** Progress of the leader itself, which is always caught up. */
const ownProgress = ({ local: key, log: { endOffset }, nowMs }: QuorumState): Progress => ({
  key,
  endOffset,
  lastFetchMs: nowMs,
  lastCaughtUpMs: nowMs,
  leaderEndOffset: endOffset,
})

function replicaState(
  quorum: QuorumState,
  { key, endOffset, lastFetchMs, lastCaughtUpMs }: Progress,
  hasKeys: boolean,
): ReplicaState {
  const { clock } = quorum.options
  const timestamp = (ms: number) => (ms === NEVER ? -1 : Math.round(clock.wallMs() - clock.monotonicMs() + ms))
  return {
    replicaId: key.id,
    replicaDirectoryId: hasKeys ? key.directoryId : ZERO_UUID,
    logEndOffset: endOffset,
    lastFetchTimestamp: timestamp(lastFetchMs),
    lastCaughtUpTimestamp: timestamp(lastCaughtUpMs),
  }
}
