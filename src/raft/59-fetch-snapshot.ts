import type { FetchSnapshotRequest, FetchSnapshotResponse } from '../../protocol/api/59-fetch-snapshot.ts'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { EMPTY_BYTES } from '../../protocol/schema/types.ts'
import type { Follower } from './follower.ts'
import { endpointsIn, observeResponse } from './leader-info.ts'
import { METADATA_PARTITION, METADATA_TOPIC, onlyPartition } from './partition.ts'
import type { QuorumState } from './quorum-state.ts'
import { isOfOtherCluster, leaderOf, leaderRequestError, nodeEndpoints } from './replies.ts'
import type { Peer, RaftReply, RaftRequestOf, SnapshotId, SnapshotRead } from './types.ts'

/** FetchSnapshot: the leader sends a range of bytes of a snapshot (KIP-630). */

type Call = RaftRequestOf<typeof API_KEY.FETCH_SNAPSHOT>
type Partition = FetchSnapshotRequest['topics'][number]['partitions'][number]

/** The maximum number of snapshot bytes in one response, even if the request allows more. */
const MAX_READ_BYTES = 8 * 1024 * 1024

export function handleFetchSnapshotRequest(quorum: QuorumState, call: Call): RaftReply {
  const { body } = call
  if (isOfOtherCluster(quorum, body.clusterId)) return refuse(call, ErrorCode.INCONSISTENT_CLUSTER_ID)
  const partition = onlyPartition(body.topics, () => true)
  if (partition === undefined) return refuse(call, ErrorCode.INVALID_REQUEST)
  const id = { offset: partition.snapshotId.endOffset, epoch: partition.snapshotId.epoch }
  const size = quorum.log.snapshotSize(id)
  const errorCode = errorOf(quorum, call, partition, size)
  if (errorCode !== ErrorCode.NONE || size === undefined) return answer(quorum, call, partition, errorCode)
  if (quorum.role.name === 'leader') {
    // Record the contact, because a FetchSnapshot request shows that the voter is alive. The voter's replication
    // progress stays unchanged, since only a Fetch request acknowledges records.
    quorum.role.recordContact({ id: body.replicaId, directoryId: partition.replicaDirectoryId }, quorum)
  }
  const { position } = partition
  const length = Math.max(0, Math.min(body.maxBytes, size - position, MAX_READ_BYTES))
  return answer(quorum, call, partition, errorCode, size, { id, position, length })
}

function errorOf(quorum: QuorumState, { body }: Call, partition: Partition, size: number | undefined): ErrorCode {
  if (body.topics[0]!.name !== METADATA_TOPIC || partition.partition !== METADATA_PARTITION) {
    return ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
  }
  const errorCode = leaderRequestError(quorum, partition.currentLeaderEpoch)
  if (errorCode !== ErrorCode.NONE) return errorCode
  if (size === undefined) return ErrorCode.SNAPSHOT_NOT_FOUND
  const isWithin = partition.position >= 0 && partition.position < size
  return isWithin ? ErrorCode.NONE : ErrorCode.POSITION_OUT_OF_RANGE
}

function refuse({ token }: Call, errorCode: ErrorCode): RaftReply {
  return {
    token,
    apiKey: API_KEY.FETCH_SNAPSHOT,
    body: { throttleTimeMs: 0, errorCode, topics: [], nodeEndpoints: [] },
  }
}

function answer(
  quorum: QuorumState,
  call: Call,
  { partition: index, position, snapshotId }: Partition,
  errorCode: ErrorCode,
  size = 0,
  snapshotRead?: SnapshotRead,
): RaftReply {
  const part = { index, errorCode, snapshotId, currentLeader: leaderOf(quorum), size, position }
  const body: FetchSnapshotResponse = {
    throttleTimeMs: 0,
    errorCode: ErrorCode.NONE,
    topics: [{ name: call.body.topics[0]!.name, partitions: [{ ...part, unalignedRecords: EMPTY_BYTES }] }],
    nodeEndpoints: nodeEndpoints(quorum, call.listener, call.version >= 1),
  }
  const reply = { token: call.token, apiKey: API_KEY.FETCH_SNAPSHOT, body }
  return snapshotRead ? { ...reply, snapshotRead } : reply
}

export function requestSnapshot(quorum: QuorumState, leader: Peer, download: NonNullable<Follower['download']>): void {
  const { id, position } = download
  quorum.channel.send(leader, API_KEY.FETCH_SNAPSHOT, {
    clusterId: quorum.options.clusterId,
    replicaId: quorum.local.id,
    maxBytes: quorum.config.fetchSnapshotMaxBytes,
    topics: [
      {
        name: METADATA_TOPIC,
        partitions: [
          {
            partition: METADATA_PARTITION,
            currentLeaderEpoch: quorum.role.epoch,
            snapshotId: { endOffset: id.offset, epoch: id.epoch },
            position,
            replicaDirectoryId: quorum.local.directoryId,
          },
        ],
      },
    ],
  })
}

/** Handles a FetchSnapshot response. Returns false if the request failed. */
export function handleFetchSnapshotResponse(quorum: QuorumState, response: FetchSnapshotResponse): boolean {
  const partition = response.topics[0]?.partitions[0]
  if (response.errorCode !== ErrorCode.NONE || partition === undefined) return false
  const { leaderId, leaderEpoch: epoch } = partition.currentLeader
  const info = { epoch, leaderId, endpoints: endpointsIn(quorum, response.nodeEndpoints, leaderId) }
  const outcome = observeResponse(quorum, partition.errorCode, info)
  const { role } = quorum
  if (role.name !== 'follower' || role.download === undefined) return outcome !== 'failed'
  if (outcome === 'current') return accept(quorum, role, role.download, partition)
  if (outcome === 'failed' && partition.errorCode === ErrorCode.SNAPSHOT_NOT_FOUND) {
    // Drop the download, because the leader has replaced this snapshot with a newer one. The next Fetch response names
    // the new snapshot.
    quorum.effects.snapshot({ step: 'drop', id: role.download.id })
    role.download = undefined
    role.resetFetchTimeout(quorum)
    return true
  }
  return outcome !== 'failed'
}

function accept(
  quorum: QuorumState,
  role: Follower,
  { id, position }: { readonly id: SnapshotId; readonly position: number },
  part: FetchSnapshotResponse['topics'][number]['partitions'][number],
): boolean {
  const isNext =
    part.position === position && part.snapshotId.endOffset === id.offset && part.snapshotId.epoch === id.epoch
  const bytes = part.unalignedRecords
  if (!isNext || bytes.length === 0 || position + bytes.length > part.size) return false
  quorum.effects.snapshot({ step: 'write', id, position, bytes })
  role.download = { id, position: position + bytes.length }
  role.resetFetchTimeout(quorum)
  if (role.download.position < part.size) return true
  role.download = undefined
  quorum.effects.snapshot({ step: 'install', id })
  quorum.isLogPending = true
  return true
}
