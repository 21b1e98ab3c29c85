import type { FetchRequest, FetchResponse } from '../../protocol/api/01-fetch.ts'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { EMPTY_BYTES } from '../../protocol/schema/types.ts'
import { type FetchPosition, positionOf } from './log-match.ts'
import type { FetchCall } from './parked-fetches.ts'
import { METADATA_PARTITION, METADATA_TOPIC_ID, onlyPartition } from './partition.ts'
import type { QuorumState } from './quorum-state.ts'
import { isOfOtherCluster, leaderOf, leaderRequestError, nodeEndpoints } from './replies.ts'
import { UNKNOWN_OFFSET } from './role.ts'
import { clusterExists } from './standing.ts'
import type { LogRead, RaftReply, ReplicaKey } from './types.ts'
import { isVoter } from './voters.ts'

/**
 * This file handles Fetch requests for the metadata log. By fetching from an offset, a replica acknowledges all records
 * below that offset and asks for the records that follow.
 */

type FetchPartition = FetchRequest['topics'][number]['partitions'][number]
type PartitionAnswer = FetchResponse['responses'][number]['partitions'][number]

/** The first Fetch version whose response has the leader's endpoints. */
const ENDPOINTS_VERSION = 17
/**
 * The maximum number of bytes in one Fetch response, even if the request allows more. Apache Kafka has the same limit.
 */
const MAX_READ_BYTES = 8 * 1024 * 1024
const NO_EPOCH = { epoch: -1, endOffset: -1 }

const VALID: FetchPosition = { kind: 'valid' }

export function handleFetchRequest(quorum: QuorumState, call: FetchCall): RaftReply | undefined {
  const { body } = call
  const partition = partitionOf(body)
  if (isOfOtherCluster(quorum, body.clusterId)) return refuse(call, ErrorCode.INCONSISTENT_CLUSTER_ID)
  if (partition === undefined) return refuse(call, ErrorCode.INVALID_REQUEST)
  if (partition.lastFetchedEpoch > 0 && body.clusterId !== null) clusterExists(quorum)
  const isPossible = body.maxWaitMs >= 0 && partition.fetchOffset >= 0 && isKnownEpoch(partition)
  const errorCode = isPossible ? leaderRequestError(quorum, partition.currentLeaderEpoch) : ErrorCode.INVALID_REQUEST
  if (errorCode !== ErrorCode.NONE) return answer(quorum, call, partition, { errorCode, position: VALID })
  const position = positionOf(quorum.log, partition.fetchOffset, partition.lastFetchedEpoch)
  if (position.kind === 'valid') acknowledge(quorum, call, partition)
  const key = replicaOf(body, partition)
  completeFetches(quorum, quorum.parked.takeOf(key))
  if (!canWait(quorum, call, partition, position)) return answer(quorum, call, partition, { errorCode, position })
  quorum.parked.park(call, key, partition.fetchOffset)
  return undefined
}

/**
 * Returns the metadata log's partition in a Fetch request. Returns undefined below version 13, because those versions
 * identify topics by name, and the quorum requires the topic id.
 */
const partitionOf = ({ topics }: FetchRequest): FetchPartition | undefined =>
  topics[0]?.topicId === METADATA_TOPIC_ID
    ? onlyPartition(topics, ({ partition }) => partition === METADATA_PARTITION)
    : undefined

const isKnownEpoch = ({ lastFetchedEpoch, currentLeaderEpoch }: FetchPartition): boolean =>
  lastFetchedEpoch >= 0 && lastFetchedEpoch <= currentLeaderEpoch

/**
 * Returns the replica that sent a fetch. The replica id is a top-level field of the request below version 15, and is in
 * `replicaState` from version 15 on.
 */
function replicaOf({ replicaState, replicaId }: FetchRequest, { replicaDirectoryId }: FetchPartition): ReplicaKey {
  return { id: replicaState.replicaId >= 0 ? replicaState.replicaId : replicaId, directoryId: replicaDirectoryId }
}

/** Records that the fetching replica has all records below its fetch offset. */
function acknowledge(quorum: QuorumState, { body }: FetchCall, partition: FetchPartition): void {
  if (quorum.role.name === 'leader') quorum.role.acknowledge(replicaOf(body, partition), partition.fetchOffset, quorum)
}

/**
 * Returns whether the fetch may wait for new data. It may wait only if the replica already has the whole log and the
 * current high watermark.
 */
function canWait(
  quorum: QuorumState,
  { body }: FetchCall,
  partition: FetchPartition,
  { kind }: FetchPosition,
): boolean {
  return (
    kind === 'valid' &&
    body.maxWaitMs > 0 &&
    quorum.parked.hasRoomFor(replicaOf(body, partition)) &&
    partition.fetchOffset >= quorum.log.endOffset &&
    Number(partition.highWatermark) >= highWatermarkFor(quorum, replicaOf(body, partition))
  )
}

/**
 * A recovered leader commits alone, so no other voter may be elected meanwhile. It hides the high watermark from them,
 * without which they keep abstaining.
 */
const highWatermarkFor = ({ standing, voters, role }: QuorumState, replica: ReplicaKey): number =>
  standing.kind === 'recovered' && isVoter(voters, replica) ? UNKNOWN_OFFSET : role.highWatermark

/** Answers waiting fetches, because there is new data or their maximum wait has ended. */
export function completeFetches(quorum: QuorumState, calls: readonly FetchCall[]): void {
  for (const call of calls) {
    quorum.effects.reply(answer(quorum, call, partitionOf(call.body)!, { errorCode: ErrorCode.NONE, position: VALID }))
  }
}

/** Answers all waiting fetches with NOT_LEADER_OR_FOLLOWER, because this node is no longer the leader. */
export function refuseFetches(quorum: QuorumState): void {
  for (const call of quorum.parked.takeAll()) {
    const errorCode = ErrorCode.NOT_LEADER_OR_FOLLOWER
    quorum.effects.reply(answer(quorum, call, partitionOf(call.body)!, { errorCode, position: VALID }))
  }
}

function refuse({ token }: FetchCall, errorCode: ErrorCode): RaftReply {
  return {
    token,
    apiKey: API_KEY.FETCH,
    body: { throttleTimeMs: 0, errorCode, sessionId: 0, responses: [], nodeEndpoints: [] },
  }
}

interface Outcome {
  readonly errorCode: ErrorCode
  readonly position: FetchPosition
}

function answer(quorum: QuorumState, call: FetchCall, partition: FetchPartition, outcome: Outcome): RaftReply {
  const endpoints = nodeEndpoints(quorum, call.listener, call.version >= ENDPOINTS_VERSION)
  const replica = replicaOf(call.body, partition)
  const body: FetchResponse = {
    throttleTimeMs: 0,
    errorCode: ErrorCode.NONE,
    sessionId: 0,
    responses: [{ topic: '', topicId: METADATA_TOPIC_ID, partitions: [partitionAnswer(quorum, replica, outcome)] }],
    nodeEndpoints: endpoints.map((endpoint) => ({ ...endpoint, rack: null })),
  }
  const logRead = readOf(quorum, call, partition, outcome)
  const reply = { token: call.token, apiKey: API_KEY.FETCH, body }
  return logRead ? { ...reply, logRead } : reply
}

/**
 * Builds the partition entry of a Fetch response. An entry with an error has neither a high watermark nor a log start
 * offset.
 */
function partitionAnswer(quorum: QuorumState, replica: ReplicaKey, { errorCode, position }: Outcome): PartitionAnswer {
  const isServed = errorCode === ErrorCode.NONE
  const snapshotId =
    position.kind === 'snapshot' ? { endOffset: position.id.offset, epoch: position.id.epoch } : NO_EPOCH
  return {
    partitionIndex: METADATA_PARTITION,
    errorCode,
    highWatermark: isServed ? highWatermarkFor(quorum, replica) : UNKNOWN_OFFSET,
    lastStableOffset: -1,
    logStartOffset: isServed ? quorum.log.startOffset : -1,
    divergingEpoch: position.kind === 'diverging' ? position.end : NO_EPOCH,
    currentLeader: leaderOf(quorum),
    snapshotId,
    digest: { start: 0, end: -1, epoch: 0, sum: 0, isCompacted: false },
    compactedTo: -1,
    abortedTransactions: null,
    preferredReadReplica: -1,
    records: EMPTY_BYTES,
  }
}

/**
 * Returns the range of the log to send in the Fetch response, or undefined if there is nothing to send. The range may
 * include uncommitted records.
 */
function readOf(
  quorum: QuorumState,
  { body }: FetchCall,
  partition: FetchPartition,
  outcome: Outcome,
): LogRead | undefined {
  const { fetchOffset } = partition
  const isRead = outcome.errorCode === ErrorCode.NONE && outcome.position.kind === 'valid'
  if (!isRead || fetchOffset >= quorum.log.endOffset) return undefined
  return { offset: fetchOffset, maxBytes: Math.max(0, Math.min(body.maxBytes, MAX_READ_BYTES)) }
}
