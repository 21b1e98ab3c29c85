import type { FetchRequest, FetchResponse } from '../../protocol/api/01-fetch.ts'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { requestSnapshot } from './59-fetch-snapshot.ts'
import type { Follower } from './follower.ts'
import { endpointsIn, observeResponse } from './leader-info.ts'
import { truncationPoint } from './log-match.ts'
import { requestMembership } from './membership.ts'
import { METADATA_PARTITION, METADATA_TOPIC_ID } from './partition.ts'
import type { QuorumState } from './quorum-state.ts'
import { NO_NODE } from './role.ts'
import type { EpochEnd, Peer, SnapshotId } from './types.ts'

/**
 * This file sends the Fetch requests that replicate the metadata log. They go out one at a time, to the leader or to a
 * node that may know the leader.
 */

type PartitionAnswer = FetchResponse['responses'][number]['partitions'][number]

/**
 * The longest time for which the leader may hold a Fetch request while it waits for new records. Apache Kafka uses the
 * same time.
 */
const MAX_WAIT_MS = 500
const FIRST_BOOTSTRAP_ID = -2

/**
 * Fetches from the leader. If the leader's address is unknown, or requests to the leader are in a backoff after a
 * failure, this node fetches from a random node instead. Returns the time of the next attempt.
 */
export function fetchFromBestNode(quorum: QuorumState, role: Follower): number {
  const leader = quorum.route.next
  if (leader === undefined || quorum.channel.isBackingOff(leader.id)) return fetchFromAnyNode(quorum)
  if (!quorum.isLogReady || !quorum.channel.isIdle) return Number.POSITIVE_INFINITY
  quorum.route.sending(leader)
  if (requestMembership(quorum, role, leader)) return Number.POSITIVE_INFINITY
  if (role.download) requestSnapshot(quorum, leader, role.download)
  else quorum.channel.send(leader, API_KEY.FETCH, fetchRequest(quorum))
  return Number.POSITIVE_INFINITY
}

/**
 * Fetches from a random node, in order to learn from the response which node is the leader. Returns the time of the
 * next attempt.
 */
export function fetchFromAnyNode(quorum: QuorumState): number {
  if (!quorum.isLogReady || !quorum.channel.isIdle) return Number.POSITIVE_INFINITY
  const peers = bootstrapPeers(quorum)
  const ready = peers.filter(({ id }) => quorum.channel.isReady(id))
  const to = ready[ready.length > 1 ? quorum.options.random.below(ready.length) : 0]
  if (to === undefined)
    return Math.min(Number.POSITIVE_INFINITY, ...peers.map(({ id }) => quorum.channel.readyAtMs(id)))
  quorum.channel.send(to, API_KEY.FETCH, fetchRequest(quorum))
  return Number.POSITIVE_INFINITY
}

/**
 * Pauses fetching after corrupt data has arrived, so that a large corrupt snapshot is not downloaded in a tight loop.
 * The pause doubles each time, but is capped at half the fetch timeout so that no node times out. Fetches from the
 * bootstrap servers pause too, since the leader may be one of those servers.
 */
export function pauseFetches(quorum: QuorumState, role: Follower): void {
  const { retryBackoffMs, fetchTimeoutMs } = quorum.config
  const { endOffset } = quorum.log
  const times = role.damage?.endOffset === endOffset ? role.damage.times + 1 : 1
  role.damage = { endOffset, times }
  const pauseMs = Math.min(retryBackoffMs * 2 ** (times - 1), fetchTimeoutMs / 2)
  quorum.channel.backOff(role.leaderId, pauseMs)
  for (const { id } of bootstrapPeers(quorum)) quorum.channel.backOff(id, pauseMs)
}

/**
 * Called when a peer refuses a connection. If that peer is the leader, the leader is marked as unreachable. The check
 * compares addresses instead of node ids, because the id is unknown if the peer was contacted as a bootstrap server.
 */
export function connectionRefused(quorum: QuorumState, peer: Peer): void {
  const { role } = quorum
  if (role.name !== 'follower' || quorum.options.config.ignoresRefusals) return
  if (quorum.route.isTrusted(peer)) role.leaderUnreachable(quorum)
}

/**
 * Returns the nodes that may know the leader. These are the nodes in controller.quorum.bootstrap.servers, or the voters
 * if that setting is empty.
 */
export function bootstrapPeers(quorum: QuorumState): Peer[] {
  const { bootstrapServers, endpoints } = quorum.options
  const isOwn = ({ host, port }: { host: string; port: number }) =>
    endpoints.some((own) => own.host === host && own.port === port)
  if (bootstrapServers.length > 0) {
    const servers = bootstrapServers.map(({ host, port }, index) => ({ id: FIRST_BOOTSTRAP_ID - index, host, port }))
    return servers.filter((server) => !isOwn(server))
  }
  return quorum.voters.flatMap((voter) =>
    voter.id === quorum.local.id ? [] : (quorum.peer(voter.id, voter.endpoints) ?? []),
  )
}

/**
 * Builds the Fetch request. The leader uses `maxBytes` to limit the size of the response's records, and ignores
 * `partitionMaxBytes`. A fetch that only compares the history names no replica, because it acknowledges nothing.
 */
const fetchRequest = ({ options, local, config, log, role, history: { wanted } }: QuorumState): FetchRequest => ({
  clusterId: options.clusterId,
  replicaId: -1,
  replicaState: { replicaId: wanted ? NO_NODE : local.id, replicaEpoch: -1n },
  maxWaitMs: MAX_WAIT_MS,
  minBytes: 0,
  maxBytes: config.fetchMaxBytes,
  isolationLevel: 0,
  sessionId: 0,
  sessionEpoch: -1,
  topics: [
    {
      topic: '',
      topicId: METADATA_TOPIC_ID,
      partitions: [
        {
          partition: METADATA_PARTITION,
          currentLeaderEpoch: role.epoch,
          fetchOffset: wanted ? wanted.endOffset - 1 : log.endOffset,
          lastFetchedEpoch: wanted?.epoch ?? log.lastEpoch,
          logStartOffset: -1,
          partitionMaxBytes: 0,
          replicaDirectoryId: local.directoryId,
          highWatermark: BigInt(role.highWatermark),
          digestEnd: -1,
        },
      ],
    },
  ],
  forgottenTopicsData: [],
  rackId: '',
})

/** Handles a Fetch response. Returns false if the request failed. */
export function handleFetchResponse(
  quorum: QuorumState,
  from: Peer,
  { errorCode, responses, nodeEndpoints }: FetchResponse,
): boolean {
  const partition = responses[0]?.partitions[0]
  if (errorCode !== ErrorCode.NONE || partition === undefined) return false
  const { leaderId, leaderEpoch: epoch } = partition.currentLeader
  const info = { epoch, leaderId, endpoints: endpointsIn(quorum, nodeEndpoints, leaderId) }
  const outcome = observeResponse(quorum, partition.errorCode, info)
  const { role, history } = quorum
  if (outcome === 'failed') history.ignored(from, partition.errorCode, info)
  if (outcome !== 'current' || role.name !== 'follower') return outcome === 'moved'
  const { wanted } = history
  if (wanted === undefined) accept(quorum, role, partition)
  else if (!history.isShown(wanted, partition)) return false
  history.confirm()
  role.resetFetchTimeout(quorum)
  return true
}

function accept(
  quorum: QuorumState,
  role: Follower,
  { divergingEpoch, snapshotId, records, highWatermark }: PartitionAnswer,
): void {
  if (divergingEpoch.epoch >= 0 && divergingEpoch.endOffset >= 0) truncate(quorum, role, divergingEpoch)
  else if (snapshotId.epoch >= 0 && snapshotId.endOffset >= 0) {
    download(quorum, role, { offset: snapshotId.endOffset, epoch: snapshotId.epoch })
  } else {
    if (records !== null && records.length > 0) {
      quorum.effects.append = { records, leaderEpoch: role.epoch }
      quorum.isLogPending = true
    }
    role.leaderCommitted(highWatermark, quorum)
  }
}

/** Truncates this follower's log at the point where it diverges from the leader's log. */
function truncate(quorum: QuorumState, role: Follower, end: EpochEnd): void {
  const offset = truncationPoint(quorum.log, end)
  if (!quorum.history.allowsTruncation(offset)) return
  role.diverged()
  if (offset >= quorum.log.endOffset) return
  quorum.effects.truncateTo = offset
  quorum.isLogPending = true
}

/**
 * Starts to download the leader's snapshot. If the same snapshot is already being downloaded, that download continues.
 */
function download(quorum: QuorumState, role: Follower, id: SnapshotId): void {
  if (role.download?.id.offset === id.offset && role.download.id.epoch === id.epoch) return
  if (!quorum.history.allowsSnapshot(id)) return
  role.download = { id, position: 0 }
  quorum.effects.snapshot({ step: 'begin', id })
}
